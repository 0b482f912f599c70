package compare

import (
	"cmp"
	"fmt"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// Trial is one setting of a sweep, with the records of its launches.
type Trial struct {
	Name    string
	Lines   []string // shell lines that set it; none for the defaults
	Results []record.Result
	Caution string // a risk of using the lines, or ""
	Unsafe  bool   // the lines force an algorithm that some groups, types or reductions cannot run

	WhyUnsafe string // what the variable does instead, if Unsafe has another reason
}

// Tuning is the result of a sweep: which setting is better at which sizes, and with what confidence. Setting 0 is
// the baseline.
type Tuning struct {
	Settings []Tried   `json:"settings"`
	Margin   float64   `json:"margin"`
	Tests    int       `json:"tests"` // number of tests in Holm's correction
	Bands    []Band    `json:"bands"`
	Workload *Workload `json:"workload,omitempty"`
	One      []Choice  `json:"one_for_all,omitempty"` // candidates for a single setting, best first
	Advice   *Advice   `json:"advice,omitempty"`      // set by Advise
	Drift    *Drift    `json:"drift,omitempty"`
	Warnings []string  `json:"warnings,omitempty"`
	// Cures are the settings that always work where the baseline always fails, the safest and shortest first.
	Cures []int `json:"cures,omitempty"`
	// Incomplete says what the sweep lacks for a verdict. The caller sets it.
	Incomplete string `json:"incomplete,omitempty"`
	// FollowUp is the next step if there is an UnusedGain. The caller sets it.
	FollowUp string `json:"-"`
	wanted   int    // if sizes are pooled for lack of launches, the number that would judge each
	baseline []record.Result

	withoutBaseline []Row  // the cases in which the baseline has no valid result
	baselineLosses  string // see describeLosses
	carriers        []carrierChange
	resumeNote      string // see record.Result.ResumeNote
	gpuProcesses    string // see conclusion.GPUProcesses
	channelsWarning string // one of Warnings, for JSON only: other formats have the line "cost"
}

// Tried is a setting and its outcome.
type Tried struct {
	Name     string   `json:"name"`
	Lines    []string `json:"lines,omitempty"`
	Launches int      `json:"launches"`
	Out      string   `json:"out,omitempty"`     // Wrong or Beyond if it is disqualified
	Why      string   `json:"why,omitempty"`     // why it is disqualified or has no result
	Effects  []string `json:"effects,omitempty"` // what the ranks report differently from the baseline
	Inert    bool     `json:"inert,omitempty"`   // the ranks report no difference
	Unheard  []string `json:"unheard,omitempty"` // its variables that NCCL's log never mentions
	Unsafe   bool     `json:"unsafe,omitempty"`  // its lines can make a job fail
	opaque   []string // its variables that NCCL read, and whose effect the log need not show
	caution  string   // of its Trial
	failed   bool     // in some case
	changed  []string // the variables of NCCL in which it differs from the baseline

	onlyUnsets bool
	whyUnsafe  string            // of its Trial
	cause      record.ErrorCause // of a failure, if it is known

	Cost *SettingCost `json:"cost,omitempty"`
}

// Band is a range of sizes of one operation in one scope. A launch is scored by the geometric mean of its speed
// over these sizes, relative to the baseline. In a workload, it is scored by its sum of calls × time.
type Band struct {
	Head    string   `json:"head"` // the title of its table: operation, type and scope
	From    int64    `json:"from_bytes"`
	To      int64    `json:"to_bytes"`
	Noise   *float64 `json:"noise,omitempty"` // difference between two sets of baseline launches (A/A); 0.03 is 3 %
	Entries []Entry  `json:"entries"`         // the baseline, then the fastest first
	Winner  int      `json:"winner"`          // index of a setting; 0 if none is significantly faster than the baseline
	Tied    []int    `json:"tied,omitempty"`  // settings that are not significantly slower than the winner
	// Inconclusive is true if the band has no winner, and noise hides differences of more than 20 %.
	Inconclusive bool    `json:"inconclusive,omitempty"`
	TimeShare    float64 `json:"time_share,omitempty"` // in a workload: of the baseline's calls × time
	firstRow     Row     // has the operation, type, placement and scope of all its rows
	rows         []Row
}

// Entry is one setting in a band.
type Entry struct {
	Setting  int         `json:"setting"`
	Launches int         `json:"launches"`
	Change   *float64    `json:"change,omitempty"`
	Between  *[2]float64 `json:"change_interval,omitempty"`
	P        *float64    `json:"p,omitempty"`
	Verdict  string      `json:"verdict,omitempty"`
	Channels int         `json:"channels,omitempty"` // the most that the ranks report
	MeanLoss *MeanLoss   `json:"mean_loss,omitempty"`
	scores   []float64

	underpowered bool // the verdict is Same, and with so few launches for so many tests it could be no other
}

// Choice is a candidate for a single setting at all sizes, with its cost against each band's winner. 0.02 is 2 % of
// the speed.
type Choice struct {
	Setting int     `json:"setting"`
	Mean    float64 `json:"mean_cost"`
	Worst   float64 `json:"worst_cost"`
	Where   string  `json:"worst_where"`
}

// Drift compares the second half of a sweep's launches with the first. It pools all settings, each relative to its
// own median.
type Drift struct {
	Change float64 `json:"change"` // of speed
	P      float64 `json:"p"`
}

// Tune judges a sweep. twice holds extra launches of the baseline that measure the noise (an A/A test). margin is
// the smallest change that counts.
func Tune(trials []Trial, twice []record.Result, margin float64) (*Tuning, error) {
	t := &Tuning{Margin: margin}
	var sides []Input
	for _, tr := range trials {
		side := NewInput(tr.Name, tr.Results)
		t.Settings = append(t.Settings, Tried{Name: tr.Name, Lines: tr.Lines, Unsafe: tr.Unsafe, caution: tr.Caution,
			Cost: costOf(side.Samples), changed: changedVariables(trials[0].Results, tr.Results),
			onlyUnsets: onlyUnsets(trials[0].Results, tr.Results), whyUnsafe: tr.WhyUnsafe})
		sides = append(sides, side)
	}
	sides = append(sides, NewInput("A/A", twice))
	apart := slices.DeleteFunc(varyingWithinSide(sides), func(d string) bool { return slices.Contains(nodeDimensions, d) })
	cases, order := groupByCase(sides, apart)
	var rows []Row
	for _, k := range order {
		row := newRow(cases[k], apart, CompareOptions{})
		if len(cases[k][0]) > 0 {
			rows = append(rows, row)
		}
		if row.Cells[0].invalid() {
			t.withoutBaseline = append(t.withoutBaseline, row)
		}
	}
	if len(rows) == 0 {
		return nil, fmt.Errorf("the sweep has no result for %s", trials[0].Name)
	}
	sortRows(rows)
	t.baseline = trials[0].Results
	for i := range t.Settings {
		t.inspectSetting(i, rows, cases, order)
		s, why := &t.Settings[i], firstError(trials[i].Results)
		s.failed, s.cause = why != "", record.FirstErrorCause(trials[i].Results)
		t.gpuProcesses = cmp.Or(t.gpuProcesses, conclusion.GPUProcessesIn(trials[i].Results))
		for k := range trials[i].Results {
			t.resumeNote = cmp.Or(t.resumeNote, trials[i].Results[k].ResumeNote())
		}
		if s.Launches == 0 && s.Out == "" {
			s.Why = why
		}
		if i > 0 {
			t.carriers = append(t.carriers, carrierChanges(sides, i, cases, order)...)
		}
	}
	t.findCures(slices.Concat(t.baseline, twice))
	t.baselineLosses = describeLosses(slices.Concat(t.baseline, twice))
	rangeOf := t.resolution(rows)
	sameBand := func(a, b Row) bool { return a.title() == b.title() && rangeOf(a.Bytes) == rangeOf(b.Bytes) }
	for _, band := range sliceutil.Runs(rows, sameBand) {
		if b, ok := t.scoreBand(band, len(sides)-1); ok {
			for i := range b.Entries {
				b.Entries[i].Channels = b.channels(trials[i].Results)
			}
			t.Bands = append(t.Bands, b)
		}
	}
	if t.wanted > 0 && slices.ContainsFunc(t.Bands, func(b Band) bool { return b.From < b.To }) {
		t.Warnings = append(t.Warnings,
			fmt.Sprintf("sizes are pooled into ranges, in which gains and losses can cancel: judging each size takes %d launches",
				t.wanted))
	} else {
		t.wanted = 0
	}
	t.addWorkload(rows, len(sides)-1)
	t.judge()
	t.rankOverall()
	t.findDrift(rows, sides)
	return t, nil
}

// firstError returns the first error among results, or "".
func firstError(results []record.Result) string {
	for _, r := range results {
		if r.Error != "" {
			return r.Error
		}
	}
	return ""
}
