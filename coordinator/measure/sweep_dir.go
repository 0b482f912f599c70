package measure

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"busbw/coordinator/settings"
	"busbw/reports/base/atomicfile"
	"busbw/reports/base/textfmt"
	"busbw/reports/compare"
	"busbw/reports/record"
	"busbw/reports/record/migrate"
	jobs "busbw/reports/record/workload"
	"busbw/reports/store"
)

// Manifest is the content of sweep.json, from which a sweep can be resumed. Launches are numbered in the order in
// which they run, starting with the A/A launches (the baseline against itself).
type Manifest struct {
	Format     int                 `json:"format"`
	Revision   int                 `json:"revision,omitempty"` // see record.Revision
	Engine     string              `json:"engine,omitempty"`   // empty: native
	Run        string              `json:"run"`
	Seed       uint64              `json:"seed"`
	Variants   []settings.Variant  `json:"variants"`
	Launches   int                 `json:"launches"` // per variant
	AALaunches int                 `json:"aa"`
	Budget     string              `json:"budget,omitempty"`   // the initial --budget
	Confirms   bool                `json:"confirms,omitempty"` // it ends by measuring its advice; earlier releases did not
	Flags      map[string][]string `json:"flags"`
	Workload   []jobs.Test         `json:"workload,omitempty"` // the logs need not outlive the start of the sweep
	Job        *Job                `json:"job,omitempty"`      // of Workload
	Hosts      []string            `json:"hosts"`
	Dead       []string            `json:"dead,omitempty"` // hosts whose worker had died before it began
	Version    string              `json:"version"`
	Began      time.Time           `json:"began"`
}

// The files that a sweep derives from its results.
const (
	TunerName      = "nccl_tuner.conf" // the default of NCCL's CSV tuner plugin
	NextMatrixName = "next.yaml"       // the variants of its follow-up; flags could express neither a baseline nor a value with a comma
)

// checkNewDir returns an error if the directory of a new sweep has a name that the sweep may write.
func (s *SweepResult) checkNewDir() error {
	if checkUnused(s.Dir, "--output", []string{store.SweepManifest}) != nil {
		return UsageError{fmt.Errorf("%s already holds a sweep: continue it with --resume %s, or choose another --output",
			s.Dir, textfmt.ShellQuote(s.Dir))}
	}
	names := append([]string{store.PageFile, TunerName, NextMatrixName}, variantPaths("", s.Manifest.Variants)...)
	entries, err := os.ReadDir(s.Dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if store.IsConfirmation(e.Name()) {
			names = append(names, e.Name())
		}
	}
	return checkUnused(s.Dir, "--output", names)
}

// ReadManifest reads and validates the manifest of the sweep in dir.
func ReadManifest(dir string) (*Manifest, error) {
	text, err := settings.ReadFile(filepath.Join(dir, store.SweepManifest))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s holds no sweep (no %s)", dir, store.SweepManifest)
	}
	if err != nil {
		return nil, err
	}
	return parseManifest(dir, text)
}

func parseManifest(dir string, text []byte) (_ *Manifest, err error) {
	var m Manifest
	if err := json.Unmarshal(text, &m); err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(dir, store.SweepManifest), err)
	}
	if m.Format != 1 || len(m.Variants) < 2 || m.Launches < 1 || m.Launches > 1000 || m.AALaunches < 0 || m.AALaunches > 1000 {
		return nil, fmt.Errorf("%s is not a manifest that this release can read", filepath.Join(dir, store.SweepManifest))
	}
	if (len(m.Workload) > 0) != (m.Flags["workload"] != nil) {
		return nil, fmt.Errorf("%s has only one of the flag --workload and its cases", filepath.Join(dir, store.SweepManifest))
	}
	if m.Engine != "" && !slices.Contains(settings.Engines(), m.Engine) {
		return nil, fmt.Errorf("%s: unknown engine %.40q; the engines are %s",
			filepath.Join(dir, store.SweepManifest), m.Engine, strings.Join(settings.Engines(), ", "))
	}
	for i, v := range m.Variants {
		if m.Variants[i].Settings, err = settings.Effective(m.Engine, v.Settings); err != nil {
			return nil, fmt.Errorf("%s: %s: %w", filepath.Join(dir, store.SweepManifest), v.Name, err)
		}
	}
	m.migrate()
	return &m, nil
}

func (m *Manifest) write(dir string) error {
	stored := *m
	stored.Revision = record.Revision
	stored.Variants = replaceInherited(m.Variants, record.RedactValue)
	text, err := json.MarshalIndent(stored, "", "  ")
	if err != nil {
		return err
	}
	return atomicfile.Create(filepath.Join(dir, store.SweepManifest), atomicfile.Text(append(text, '\n')))
}

// variantFile holds the results of one variant, or of the A/A launches.
type variantFile struct {
	path    string
	results []record.Result
	done    map[int]bool  // by launch number
	w       *store.Writer // nil until the file gets a launch, because opening it rewrites it
}

// variantPaths returns the results file of each variant, followed by that of the A/A launches.
func variantPaths(dir string, variants []settings.Variant) (paths []string) {
	for i, v := range variants {
		paths = append(paths, filepath.Join(dir, fmt.Sprintf("%02d-%s.jsonl.zst", i, slug(v.Name))))
	}
	return append(paths, filepath.Join(dir, "aa.jsonl.zst"))
}

func newVariantFile(path string, kept []record.Result) *variantFile {
	t := &variantFile{path: path, results: kept, done: map[int]bool{}}
	for _, r := range kept {
		t.done[r.Launch] = true
	}
	t.dropLostWorkers()
	return t
}

// slug converts a variant's name to a file name.
func slug(s string) string {
	s = strings.Map(func(c rune) rune {
		switch {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9', c == '=', c == '.':
			return c
		}
		return '-'
	}, strings.ReplaceAll(s, "NCCL_", ""))
	return strings.Trim(s[:min(len(s), 60)], "-.")
}

// add stores the results of a launch.
func (t *variantFile) add(number int, results []record.Result) (err error) {
	if t.w == nil {
		if t.w, err = store.Append(t.path); err != nil {
			return err
		}
	}
	if err := t.w.WriteAll(results); err != nil {
		return err
	}
	t.results, t.done[number] = append(t.results, results...), true
	return nil
}

// discard is the resultSink of a sweep, which stores a launch only when it is complete.
type discard struct{}

func (discard) has(string) bool { return false }

func (discard) write(...record.Result) error { return nil }

// SweepResult is a sweep's directory with its stored launches.
type SweepResult struct {
	Dir      string
	Manifest Manifest
	Measured bool           // this command has stored a launch
	files    []*variantFile // one per variant, then A/A

	confirmations map[string]store.Confirmation // by their path
}

// SweepOf returns the sweep in a directory that has been read.
func SweepOf(o *store.Output) (*SweepResult, error) {
	m, err := parseManifest(o.Path, o.Manifest)
	if err != nil {
		return nil, err
	}
	s := &SweepResult{Dir: o.Path, Manifest: *m, confirmations: o.Confirmations}
	s.setFiles(o.Path, o.Records)
	return s, nil
}

// setFiles gives each variant the records of its file in dir. A missing file counts as empty.
func (s *SweepResult) setFiles(dir string, byPath map[string][]record.Result) {
	for _, path := range variantPaths(dir, s.Manifest.Variants) {
		s.files = append(s.files, newVariantFile(path, byPath[path]))
	}
}

// reopen reads what a resumed sweep has stored. Unlike a report, it reads only its own files, and each must be one that it can continue.
func (s *sweep) reopen() error {
	dir, err := store.ReadDirectory(s.Dir)
	if err != nil {
		return err
	}
	byPath := map[string][]record.Result{}
	for _, path := range variantPaths(s.Dir, s.Manifest.Variants) {
		if byPath[path], _, err = store.ReadFile(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	s.setFiles(s.Dir, byPath)
	s.confirmations = dir.ReadConfirmations()
	return nil
}

// Launches returns the number of stored and of planned launches.
func (s *SweepResult) Launches() (done, planned int) {
	for _, f := range s.files {
		done += len(f.done)
	}
	return done, s.Manifest.AALaunches + s.Manifest.Launches*len(s.Manifest.Variants)
}

// CanMeasure reports whether this release may add launches to the sweep.
func (s *SweepResult) CanMeasure() bool { return migrate.CheckMethod(s.Manifest.Version) == nil }

// CheckResumable returns an error if --resume can neither continue the sweep nor show it as complete. t is its comparison, or nil.
func (s *SweepResult) CheckResumable(t *compare.Tuning) error {
	if err := migrate.CheckMethod(s.Manifest.Version); err != nil && (s.LacksLaunches() || t.AwaitsConfirmation()) {
		return methodError(s.Dir, "start a new sweep", err)
	}
	return nil
}

// LacksLaunches reports whether launches are missing, other than those of variants that failed too often.
func (s *SweepResult) LacksLaunches() bool {
	waits := func(x sweepLaunch) bool { return len(failedLaunches(s.files[x.file].results)) < maxFailedLaunches }
	return slices.ContainsFunc(s.missingLaunches(), waits)
}

// Unfinished says how many launches are stored, if it lacks some that no budget has cut. Otherwise it returns "".
func (s *SweepResult) Unfinished() string {
	if s.Manifest.Budget != "" || !s.LacksLaunches() {
		return ""
	}
	done, planned := s.Launches()
	return fmt.Sprintf("the sweep has %d of its %d launches", done, planned)
}

// maxFailedLaunches is the number of failures after which a command does not launch a variant again.
const maxFailedLaunches = 2

// failedLaunches returns the numbers of the launches that have an error.
func failedLaunches(results []record.Result) map[int]bool {
	failed := map[int]bool{}
	for _, r := range results {
		if r.Error != "" {
			failed[r.Launch] = true
		}
	}
	return failed
}

// Compare compares the variants, and judges the advice that follows. It returns nil if the baseline has no results.
func (s *SweepResult) Compare(margin float64) (*compare.Tuning, error) {
	if len(s.files[0].results) == 0 {
		return nil, nil
	}
	trials := s.Trials()
	t, err := compare.Tune(trials, s.files[len(s.Manifest.Variants)].results, margin)
	if err != nil {
		return nil, err
	}
	if t.Advise(trials); t.Advice != nil {
		if err = s.setOutcome(t); err == nil {
			err = s.fallBack(t)
		}
	}
	t.SetJobDifferences(s.Manifest.jobDifferences(s.files[0].results))
	return t, err
}

// advisedVariant returns variant i as its lines set it.
func (s *SweepResult) advisedVariant(i int) settings.Variant {
	if s.Manifest.Engine != record.NCCLEngine || i == 0 {
		return s.Manifest.Variants[i]
	}
	return s.Manifest.Variants[i].LimitedTo(s.files[i].results, s.files[0].results)
}

// Trials returns the variants with their results.
func (s *SweepResult) Trials() (trials []compare.Trial) {
	for i := range s.Manifest.Variants {
		v := s.advisedVariant(i)
		trial := compare.Trial{Name: v.Name, Results: s.files[i].results}
		if s.Manifest.Engine == record.NCCLEngine {
			trial.Caution = v.Caution()
		}
		trial.Unsafe = s.Manifest.Engine == record.NCCLEngine && v.LacksFallback(trial.Results)
		trial.Lines = v.Exports(cmp.Or(s.Manifest.Engine, record.NativeEngine), s.Manifest.Variants[0])
		if i > 0 {
			s.Manifest.adaptToJob(&trial, v)
		}
		trials = append(trials, trial)
	}
	return trials
}

// HasComparison reports whether at least two variants have results.
func (s *SweepResult) HasComparison() bool {
	n := 0
	for i := range s.Manifest.Variants {
		n += min(1, len(s.files[i].results))
	}
	return n > 1
}

// WhyIncomplete says what the sweep lacks for a verdict, or returns "". t is its comparison.
func (s *SweepResult) WhyIncomplete(t *compare.Tuning) string {
	switch {
	case s.Unfinished() != "":
		return s.Unfinished()
	case t.AwaitsConfirmation() && s.Manifest.Budget == "":
		return "the sweep has not yet measured its advice"
	case !s.HasComparison():
		return "no setting was compared with another: resume the sweep with a larger --budget"
	case len(s.Manifest.Dead) > 0:
		return DeadText(s.Manifest.Dead)
	}
	return ""
}
