package settings

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/document"
	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/base/textio"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// Limits on a matrix, which is untrusted input.
const (
	maxMatrix   = 256 << 10 // bytes of YAML
	maxVariants = 64        // not counting the baseline
	maxName     = 64        // bytes of a name in a message
	maxAxis     = 64        // values per variable
)

// A Matrix describes the settings that a sweep compares.
type Matrix struct {
	Engine  string
	Base    map[string]string   // applies to every variant, including the baseline
	Axes    []Axis              // every combination of their values is a variant
	Exclude []map[string]string // a combination that has all values of an entry is skipped
	Named   []Variant           // in addition to the combinations
	Options map[string]string   // the values of RegisterName and GraphsName that the flags give to the baseline
	// NodesSet names the variables that the nodes set themselves. A variant that sets one differs from a variant that
	// does not, even if its value is the default.
	NodesSet []string
	// TryAlone adds the combinations of the other axes without those of NCCL_ALGO and NCCL_PROTO. A forced algorithm
	// loses at some sizes, which would hide the gain of another variable.
	TryAlone bool
	notes    []string // remarks on the input
}

// An Axis is a variable and the values to try.
type Axis struct {
	Name   string
	Values []string
}

// A Variant is one set of settings to measure. Variant 0 of a sweep is the baseline.
type Variant struct {
	Name     string            `json:"name"`
	Env      map[string]string `json:"env,omitempty"` // requested changes to the baseline
	Settings map[string]string `json:"settings"`      // effective value of every supported variable
	// Given names the variables that it sets for the native engine. The nodes may set the others.
	Given []string `json:"given,omitempty"`
}

// BaseName is the name of variant 0.
const BaseName = "base"

// matrixFile is the YAML form of a Matrix.
type matrixFile struct {
	Engine   string              `yaml:"engine"`
	Base     map[string]string   `yaml:"base"`
	Matrix   yaml.MapSlice       `yaml:"matrix"`
	Exclude  []map[string]string `yaml:"exclude"`
	Variants []struct {
		Name string            `yaml:"name"`
		Env  map[string]string `yaml:"env"`
		File string            `yaml:"file"`
	} `yaml:"variants"`
}

// ReadMatrix parses the YAML of a matrix. It calls read for the files that variants name, and lookup for variables
// that those files pass on without a value. engine applies if the matrix names none.
func ReadMatrix(r io.Reader, engine string, read func(name string) ([]byte, error), lookup func(string) (string, bool)) (*Matrix, error) {
	text, err := textio.ReadAll(r, maxMatrix)
	if err != nil {
		return nil, err
	}
	var f matrixFile
	if err := document.Decode(text, &f); err != nil && !errors.Is(err, document.ErrEmpty) {
		return nil, err
	}
	m := &Matrix{Engine: cmp.Or(f.Engine, engine), Base: f.Base, Exclude: f.Exclude}
	for _, item := range f.Matrix {
		name, ok := item.Key.(string)
		values, list := item.Value.([]any)
		if !ok || !list {
			return nil, fmt.Errorf("matrix: %v: expected a list of values, for example NCCL_ALGO: [Ring, Tree]", item.Key)
		}
		a := Axis{Name: name}
		for _, v := range values {
			switch v.(type) {
			case string, uint64, int64, float64, bool:
				a.Values = append(a.Values, fmt.Sprint(v))
			case nil:
				a.Values = append(a.Values, "")
			default:
				return nil, fmt.Errorf("matrix: %s: a value is neither a string nor a number", name)
			}
		}
		m.Axes = append(m.Axes, a)
	}
	for i, v := range f.Variants {
		if v.Name == "" {
			return nil, fmt.Errorf("variants: entry %d has no name", i+1)
		}
		named := Variant{Name: textfmt.Clean(v.Name, maxName), Env: v.Env}
		if v.File == "" {
			m.Named = append(m.Named, named)
			continue
		}
		text, err := read(v.File)
		if err != nil {
			return nil, fmt.Errorf("variants: %s: %w", v.Name, err)
		}
		if err := m.AddFile(named, v.File, text, lookup); err != nil {
			return nil, fmt.Errorf("variants: %s: %s: %w", v.Name, v.File, err)
		}
	}
	return m, nil
}

// ParseAxis parses an argument such as "NCCL_ALGO=Ring,Tree".
func ParseAxis(s string) (a Axis, err error) {
	name, values, ok := strings.Cut(s, "=")
	a.Name = strings.TrimSpace(name)
	if !ok || a.Name == "" {
		return a, fmt.Errorf("%q: expected NAME=VALUE,VALUE, for example NCCL_ALGO=Ring,Tree", s)
	}
	a.Values = sliceutil.Map(strings.Split(values, ","), strings.TrimSpace)
	return a, nil
}

// Variants expands the matrix, baseline first. All variants start from env ("NAME=VALUE" strings). A variable that
// the engine does not support is an error, because it would falsely appear to make no difference. Variants with
// equal effective settings are measured once, with a note.
func (m *Matrix) Variants(env []string) (all []Variant, notes []string, err error) {
	if err := m.validate(); err != nil {
		return nil, nil, err
	}
	base := map[string]string{}
	for _, kv := range env {
		if k, v, _ := strings.Cut(kv, "="); m.takesFromEnvironment(k) {
			base[m.variableName(k)] = v
		}
	}
	m.overlay(base, m.Base)
	if err := m.checkNoSecretVaries(base); err != nil {
		return nil, nil, err
	}
	combos, notes, err := m.combinations()
	if err != nil {
		return nil, nil, err
	}
	notes = append(slices.Clip(m.notes), notes...)
	asked := slices.Concat([]Variant{{Name: BaseName}}, combos, m.Named)
	var added []string
	for at, v := range slices.Concat(asked, m.unforcedCombinations()) {
		with := maps.Clone(base)
		m.overlay(with, v.Env)
		if v.Settings, err = m.effective(with); err != nil {
			return nil, nil, fmt.Errorf("%s: %w", v.Name, err)
		}
		maps.DeleteFunc(v.Settings, func(name, value string) bool {
			isOptionOfBaseline := IsOption(name) && value == m.Options[name]
			unsetsNothing := m.Engine == record.NCCLEngine && value == "" && !m.mayBeSetOnNodes(name, with)
			return isOptionOfBaseline || unsetsNothing
		})
		if m.Engine != record.NCCLEngine {
			v.Given = slices.DeleteFunc(slices.Sorted(maps.Keys(with)), IsOption)
		}
		if i := slices.IndexFunc(all, func(o Variant) bool { return m.equal(o, v) }); i >= 0 {
			if at < len(asked) {
				notes = append(notes, fmt.Sprintf("%s has the same settings as %s and is measured once", v.Name, all[i].Name))
			}
			continue
		}
		if i := slices.IndexFunc(all, func(o Variant) bool { return o.Name == v.Name }); i >= 0 {
			return nil, nil, fmt.Errorf("two variants are named %q", v.Name)
		}
		all = append(all, v)
		if at >= len(asked) {
			added = append(added, v.Name)
		}
	}
	switch what := textfmt.List(added, 4) + " with the baseline's choice of algorithm and protocol"; {
	case added == nil:
	case len(all)-1 > maxVariants:
		all = all[:len(all)-len(added)]
		notes = append(notes, fmt.Sprintf("not trying %s, because that exceeds the limit of %d variants: sweep them alone", what, maxVariants))
	default:
		notes = append(notes, "also trying "+what+", because a forced one can hide a gain")
	}
	if len(all) < 2 {
		return nil, nil, fmt.Errorf("nothing to compare: give settings with --env NAME=VALUE,VALUE or --matrix FILE%s", parenthesize(notes))
	}
	return all, notes, nil
}

// takesFromEnvironment reports whether the variants start with the value that a variable has in the sweep's environment.
func (m *Matrix) takesFromEnvironment(name string) bool {
	isFixed := m.Engine == record.NCCLEngine && isSameInAllVariants(name)
	return IsVariable(name) && (isFixed || m.checkName(name) == nil)
}

// isSameInAllVariants reports whether a sweep on NCCL takes a variable from its environment, although it cannot vary it.
func isSameInAllVariants(name string) bool {
	return isSplitVariable(name) || name == ncclenv.ConfFileName
}

// mayBeSetOnNodes reports whether an empty value in a variant's env may unset something. NodesSet does not cover a file
// that the job names.
func (m *Matrix) mayBeSetOnNodes(name string, env map[string]string) bool {
	return slices.Contains(m.NodesSet, name) || env[ncclenv.ConfFileName] != ""
}

// Names returns the names of the settings that the matrix varies.
func (m *Matrix) Names() (names []string) {
	for _, a := range m.Axes {
		names = append(names, a.Name)
	}
	for _, v := range m.Named {
		names = slices.AppendSeq(names, maps.Keys(v.Env))
	}
	return names
}

// equal reports whether two variants run with the same settings.
func (m *Matrix) equal(a, b Variant) bool {
	return maps.Equal(a.Settings, b.Settings) && !slices.ContainsFunc(m.NodesSet, func(name string) bool {
		return slices.Contains(a.Given, CurrentName(name)) != slices.Contains(b.Given, CurrentName(name))
	})
}

func parenthesize(notes []string) string {
	if len(notes) == 0 {
		return ""
	}
	return " (" + strings.Join(notes, "; ") + ")"
}

// validate checks everything that does not depend on the environment.
func (m *Matrix) validate() error {
	if !slices.Contains(Engines(), m.Engine) {
		return fmt.Errorf("unknown engine %q; the engines are %s", m.Engine, strings.Join(Engines(), ", "))
	}
	total := 1
	var axes []string
	for _, a := range m.Axes {
		if len(a.Values) == 0 || len(a.Values) > maxAxis {
			return fmt.Errorf("%s has %d values: expected 1 to %d", a.Name, len(a.Values), maxAxis)
		}
		if slices.Contains(axes, m.variableName(a.Name)) {
			return fmt.Errorf("%s is given twice: put all its values in one list", a.Name)
		}
		axes = append(axes, m.variableName(a.Name))
		total *= len(a.Values)
		if total > 1<<20 {
			return fmt.Errorf("the matrix has over a million combinations; at most %d variants can be compared", maxVariants)
		}
	}
	sets := slices.Concat([]map[string]string{m.Base}, m.Exclude)
	for _, v := range m.Named {
		sets = append(sets, v.Env)
	}
	names := slices.Clone(axes)
	for _, s := range sets {
		names = slices.AppendSeq(names, maps.Keys(s))
	}
	var foreign []string
	var why, err error
	for _, n := range names {
		if err = m.checkName(n); err != nil && !slices.Contains(foreign, n) {
			foreign, why = append(foreign, n), err
		}
	}
	if foreign != nil {
		slices.Sort(foreign)
		return fmt.Errorf("%s: %w", textfmt.Clean(strings.Join(foreign, ", "), 300), why)
	}
	for _, e := range m.Exclude {
		for _, k := range slices.Sorted(maps.Keys(e)) {
			if !slices.Contains(axes, m.variableName(k)) {
				return fmt.Errorf("exclude: %s is not in the matrix", k)
			}
		}
	}
	return nil
}

// combinations returns the Cartesian product of the axes, without the exclusions.
func (m *Matrix) combinations() (all []Variant, notes []string, err error) {
	if len(m.Axes) == 0 {
		return nil, nil, nil
	}
	used := make([]bool, len(m.Exclude))
	at := make([]int, len(m.Axes))
	for {
		env := map[string]string{}
		var label []string
		for i, a := range m.Axes {
			env[m.variableName(a.Name)] = a.Values[at[i]]
			label = append(label, m.variableName(a.Name)+"="+a.Values[at[i]])
		}
		out := slices.IndexFunc(m.Exclude, func(e map[string]string) bool { return m.excludedBy(env, e) })
		if out >= 0 {
			used[out] = true
		} else {
			all = append(all, Variant{Name: strings.Join(label, " "), Env: env})
		}
		if len(all)+len(m.Named) > maxVariants {
			return nil, nil, fmt.Errorf("the matrix has more than %d variants: remove some; each is launched at least 6 times", maxVariants)
		}
		i := len(at) - 1
		for ; i >= 0; i-- {
			at[i]++
			if at[i] < len(m.Axes[i].Values) {
				break
			}
			at[i] = 0
		}
		if i < 0 {
			break
		}
	}
	for i, u := range used {
		if !u {
			notes = append(notes, fmt.Sprintf("exclude: entry %d matches no combination", i+1))
		}
	}
	return all, notes, nil
}

// unforcedCombinations returns the combinations that TryAlone adds.
func (m *Matrix) unforcedCombinations() (all []Variant) {
	if m.TryAlone {
		others := *m
		others.Axes = slices.DeleteFunc(slices.Clone(m.Axes), func(a Axis) bool { return isChoice(a.Name) })
		all, _, _ = others.combinations() // the whole matrix has reported its notes and errors
	}
	return all
}

// excludedBy reports whether env has all values of an exclusion.
func (m *Matrix) excludedBy(env, exclude map[string]string) bool {
	for k, v := range exclude {
		if env[m.variableName(k)] != v {
			return false
		}
	}
	return len(exclude) > 0
}

func (m *Matrix) overlay(env, more map[string]string) {
	for k, v := range more {
		env[m.variableName(k)] = v
	}
}

// The meaning of a matrix depends on the engine. The native engine supports a fixed list of variables with
// defaults. NCCL accepts any variable, and its log shows which ones took effect.

// variableName returns the current name of a variable. Names for NCCL stay as given, because older versions know
// only the old ones.
func (m *Matrix) variableName(name string) string {
	if m.Engine == record.NCCLEngine {
		return name
	}
	return CurrentName(name)
}

// checkName returns an error if the variable cannot be set for the engine.
func (m *Matrix) checkName(name string) error {
	switch {
	case name == GraphsName:
	case isSplitVariable(name):
		return errors.New("it forms the groups of all variants alike: use --split")
	case ncclpath.IsOfInstallation(name):
		return errors.New("no library reads it: choose the NCCL library with --library")
	case m.Engine != record.NCCLEngine && (IsOption(name) || IsPassed(name) && !strings.HasPrefix(name, "NCCL_")):
		return fmt.Errorf("not a setting of the %s engine: add --engine nccl", m.Engine)
	case m.Engine != record.NCCLEngine && !IsSupported(name):
		return fmt.Errorf("not a setting of the %s engine, which supports %s; --engine nccl accepts every NCCL variable",
			m.Engine, strings.Join(Names(), ", "))
	case m.Engine != record.NCCLEngine, name == RegisterName, name == LibraryName, name == LibraryPathName, name == connectionsName:
	case slices.Contains(Reserved, name):
		return errors.New("reserved: busbw sets it to read the effective settings from NCCL's log")
	case name == "LD_PRELOAD":
		return errors.New("not passed to the nodes: choose the NCCL library with --library")
	case !IsVariable(name) || !variableSyntax.MatchString(name):
		return fmt.Errorf("not an NCCL variable: expected NCCL_, %s followed by capitals, digits and underscores, or %s, %s, %s, %s or %s",
			strings.Join(pluginPrefixes, ", "), connectionsName, LibraryPathName, LibraryName, RegisterName, GraphsName)
	}
	return nil
}

// Reserved lists the variables that busbw sets itself, to read the effective settings from NCCL's log.
var Reserved = []string{"NCCL_DEBUG", "NCCL_DEBUG_FILE", "NCCL_DEBUG_LEVELS", "NCCL_DEBUG_SUBSYS", "NCCL_CONF_FILE"}

var variableSyntax = lazyregexp.New(`^[A-Z]+_[A-Z0-9_]{1,80}$`)

// effective returns the effective settings for an environment. On NCCL, an empty value unsets a node's default.
func (m *Matrix) effective(env map[string]string) (values map[string]string, err error) {
	values = map[string]string{}
	if m.Engine != record.NCCLEngine {
		var list []string
		for k, v := range env {
			list = append(list, k+"="+v)
		}
		slices.Sort(list)
		if values, _, err = Parse(list); err != nil {
			return nil, err
		}
	}
	for _, k := range slices.Sorted(maps.Keys(env)) {
		switch v := env[k]; {
		case m.Engine != record.NCCLEngine && !IsOption(k), v == "" && !IsVariable(k):
		case len(v) >= maxNCCLValue || strings.Contains(v, "\x00"):
			return nil, fmt.Errorf("%s has a value of %d bytes: expected fewer than %d, and no NUL byte", k, len(v), maxNCCLValue)
		default:
			if values[k], err = m.normalize(k, v); err != nil {
				return nil, err
			}
		}
	}
	return values, nil
}

// Effective validates the stored settings of a variant and returns their effective values.
func Effective(engine string, settings map[string]string) (map[string]string, error) {
	m := &Matrix{Engine: engine}
	for _, k := range slices.Sorted(maps.Keys(settings)) {
		if err := m.checkName(k); err != nil && engine == record.NCCLEngine && !isSameInAllVariants(k) {
			return nil, fmt.Errorf("%s: %w", textfmt.Clean(k, 64), err)
		}
	}
	return m.effective(settings)
}

// exportLines returns the shell lines that apply an engine's settings. Comments come last, so that the lines can be joined.
func exportLines(engine string, effective map[string]string) (lines []string) {
	if engine != record.NCCLEngine {
		lines = nativeExports(effective)
	}
	var comments []string
	for _, name := range slices.Sorted(maps.Keys(effective)) {
		switch {
		case IsOption(name):
			comments = append(comments, exportLine(name, effective[name]))
		case engine == record.NCCLEngine:
			lines = append(lines, exportLine(name, effective[name]))
		}
	}
	return append(lines, comments...)
}

// Exports returns the shell lines that select a variant in a job that has the settings of baseline.
func (v Variant) Exports(engine string, baseline Variant) []string {
	var unset, comments []string
	for _, name := range slices.Sorted(maps.Keys(v.Env)) {
		switch value, isKept := v.Settings[name]; {
		case engine != record.NCCLEngine || v.Env[name] != "" || value != "":
		case isKept:
			comments = append(comments, "# remove "+name+" from the nodes' nccl.conf files, if they set it")
		case baseline.Settings[name] != "" && IsVariable(name):
			unset = append(unset, exportLine(name, ""))
		}
	}
	return slices.Concat(unset, exportLines(engine, v.Settings), comments)
}
