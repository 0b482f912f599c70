package compare

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// CompareOptions are the options of Compare.
type CompareOptions struct {
	Margin  float64 // smallest change of speed that counts as a difference; 0.02 is 2 %
	Wire    float64 // line rate per rank in GB/s, for records without a rated limit; 0 if unknown
	Gated   bool    // a gate needs a verdict, so hosts are pooled even if each input has one launch on each of the same hosts
	History History // nil unless the baseline is a directory of earlier results
}

// Comparison is the result of Compare. The first side is the baseline, and the others are variants.
type Comparison struct {
	Sides         []SideInfo `json:"sides"`
	Margin        float64    `json:"margin"`
	Differ        []Differ   `json:"differ,omitempty"`   // what differs between the sides
	Warnings      []string   `json:"warnings,omitempty"` // why a difference may be missed or misattributed
	Rows          []Row      `json:"rows"`
	Nodes         []NodeRow  `json:"nodes,omitempty"` // per-node comparison of jobs with tests
	importTimings []string   // how the imported tools measure their times
	averaged      bool       // some side was measured with -a
	sequential    bool       // a variant was measured before or after the baseline, not interleaved with it
	hasJob        bool       // a side is a training job
	gaps          []gap      // one per side; nil with a job
	wrongAlone    []Row      // the cases with wrong data that are no rows, because the other sides lack them
	faults        []conclusion.Reason
	carriers      []carrierChange
	methods       [][]methodChange // by variant
	clues         []clues          // likewise
	pooling       string           // says that hosts were pooled
	byHost        *Comparison      // for a gate: the pooled hosts that the baseline has too, each on its own
	past          *past            // for a gate against a History
}

// Row is one case: an operation at one size in one scope.
type Row struct {
	Op      string            `json:"op"`
	Scope   string            `json:"scope"`
	Dtype   string            `json:"dtype"`
	Redop   string            `json:"redop,omitempty"`
	Root    *int              `json:"root,omitempty"`
	InPlace bool              `json:"in_place"`
	Bytes   int64             `json:"bytes"` // requested size; 0 if no side knows it
	With    map[string]string `json:"with,omitempty"`
	Cells   []Cell            `json:"cells"` // one per side
	key     string            // of its case
	unsized bool              // Bytes is unknown, because the test failed before its first row
	byBusbw bool              // its speeds are bandwidths, not inverse times
	split   string            // the rule that formed the groups of the first side, if any
	shape   string            // see record.Result.GroupShape
	calls   float64           // in a job's log; 0 unless it is a case of a workload

	alsoScope string // the scope that has only copies of its results, if any
}

// Cell is the measurement of one side in a row. Change is the change of speed against the baseline: 0.05 is 5 %
// faster.
type Cell struct {
	Launches int         `json:"launches"`
	Runs     int         `json:"runs"`
	Seconds  *float64    `json:"seconds,omitempty"`  // median of the launches' medians
	Interval *[2]float64 `json:"interval,omitempty"` // 95% CI of the median, in s; needs 6 launches
	Busbw    *float64    `json:"busbw_gb_per_s,omitempty"`
	Change   *float64    `json:"change,omitempty"`
	Between  *[2]float64 `json:"change_interval,omitempty"` // 95% CI of Change, by bootstrap
	P        *float64    `json:"p,omitempty"`               // Mann–Whitney test over launches, Holm-adjusted over the rows
	Verdict  string      `json:"verdict,omitempty"`         // against the baseline: Faster, Slower, ...
	Why      string      `json:"why,omitempty"`             // the reason for the verdict, if it needs one
	// Inconclusive qualifies the verdict Same: noise hides differences of more than 20 %.
	Inconclusive   bool       `json:"inconclusive,omitempty"`
	MeanLoss       *MeanLoss  `json:"mean_loss,omitempty"`
	means          *Cell      // the same by the launches' means
	underpowered   bool       // the verdict is Same, and with so few launches for so many rows it could be no other
	hasOtherMethod bool       // its timing or layout is not the baseline's
	hasFewerRanks  bool       // than the baseline
	speeds         []float64  // one per launch
	launches       []launchID // parallel to speeds
	runMedians     []float64  // median speed of each run
}

// invalid reports whether the cell has no measurement to compare.
func (c *Cell) invalid() bool { return len(c.speeds) == 0 || c.Verdict == Wrong || c.Verdict == Beyond }

// lacksLaunches reports whether the cell has too few launches for any difference to be significant.
func (c *Cell) lacksLaunches() bool { return c.Verdict == TooFew || c.underpowered }

// maxTimings limits the number of timing methods that the legend lists.
const maxTimings = 4

// ErrNothingInCommon means that the baseline shares no case with any variant.
var ErrNothingInCommon = errors.New("nothing in common")

// Compare compares each side with the first, case by case. Anything that varies within one case of one side, such
// as an algorithm or a setting, splits that case into several rows. Hosts do so only if they have enough launches.
// What differs only between sides is the subject of the comparison, and is listed in Differ.
// Compare fails with ErrNothingInCommon, or if a side has no results.
func Compare(sides []Input, o CompareOptions) (*Comparison, error) {
	c := &Comparison{Margin: o.Margin, faults: faultsOf(sides, o)}
	sides = sliceutil.Map(sides, func(s Input) Input { return Input{Label: s.Label, Samples: slices.Clone(s.Samples)} }) // changed below
	for _, s := range sides {
		for _, run := range sliceutil.GroupBy(s.Samples, func(r Sample) string { return r.Run }) {
			c.addTimings(record.Measurements(sliceutil.Map(run, Sample.record)))
		}
	}
	for _, s := range sides {
		if len(s.Samples) == 0 {
			return nil, fmt.Errorf("%s has no results", s.Label)
		}
	}
	if base := sides[0]; !slices.ContainsFunc(base.Samples, showsTest) {
		return nil, fmt.Errorf("%w: %s failed: %s", ErrNothingInCommon, base.Label, textfmt.Sanitize(base.Samples[0].Error, 200))
	}
	alignNames(sides)
	alignTerms(sides)
	c.Nodes = nodeRows(sides)
	sides, c.Warnings = alignJobs(withScopes(withLoopback(sides)))
	varying := varyingWithinSide(sides)
	apart := sliceutil.Filter(varying, func(d string) bool { return d != hostsDimension })
	cases, order := groupByCase(sides, apart)
	hostsVary := slices.Contains(varying, hostsDimension)
	hosts := matchHosts(cases, order, hostsVary, o.Gated)
	if o.Gated {
		c.byHost = hosts.comparePooled(sides, apart, o)
	}
	if o.Gated && o.History != nil {
		c.past = newPast(sides, cases, order, apart, hostsVary, o)
	}
	cases, order, sides = hosts.cases, hosts.order, hosts.withoutUnusedRuns(sides)
	c.pooling = hosts.poolingNote()
	measured := sliceutil.Map(sides, func(s Input) map[string]bool { return measuredOps(s.Samples) })
	tested, copied := withoutCopies(cases, order, apart)
	for _, k := range tested {
		isUnrelated := o.History != nil && firstOf(cases[k][1:], anyRecord) == nil // a directory may hold any tests
		switch row := hosts.newRow(k, apart, o); {
		case row.comparable() && !isEarlyCrash(cases[k], measured):
			row.alsoScope = copied[k]
			c.Rows = append(c.Rows, row)
		case hasWrongData(row) && !isUnrelated:
			c.wrongAlone = append(c.wrongAlone, row)
		}
	}
	c.hasJob = anySide(sides, func(r Sample) bool { return r.Source == record.FromTraining })
	if !c.hasJob { // a job has its own sizes
		c.gaps = findGaps(sides, cases, order, apart)
	}
	if len(c.Rows) == 0 {
		if parts := splitBySetting(sides, apart); parts != nil {
			return c.compareParts(parts, o)
		}
		return nil, c.noOverlapError(sides, apart)
	}
	c.judgeRows(sides, cases)
	for i := range sides {
		c.Sides[i] = sideInfo(sides[i], i, cases)
		if i > 0 {
			carriers := carrierChanges(sides, i, cases, order)
			c.carriers, c.clues = append(c.carriers, carriers...), append(c.clues, findClues(sides, i, carriers))
			c.methods = append(c.methods, methodChanges(sides, i, cases, order))
		}
	}
	c.findDifferences(sides, cases, order, apart)
	return c, nil
}

func (c *Comparison) addTimings(measurements []record.Measurement) {
	for _, m := range sliceutil.Pointers(measurements) {
		c.averaged = c.averaged || m.Average != ""
		if m.Stated != nil && m.Timed && len(c.importTimings) <= maxTimings {
			c.importTimings = textfmt.AppendUnique(c.importTimings, m.Timing())
		}
	}
}

// judgeRows sorts the rows, names the sides, and sets the verdicts of the variants.
func (c *Comparison) judgeRows(sides []Input, cases map[string][][]Sample) {
	sortRows(c.Rows)
	c.Sides = sliceutil.Map(sides, func(s Input) SideInfo { return SideInfo{Label: s.Label} })
	for side := 1; side < len(sides) && len(c.Rows) > 0; side++ {
		c.judge(side)
		c.judgeMeans(side)
		c.markOtherMethods(sides, side, cases)
	}
}

// showsTest is false for the record of a log that failed before it showed a test. That record names no tool.
func showsTest(r Sample) bool { return r.Source != record.ImportedSource || r.Error == "" }

// comparable reports whether the baseline and at least one variant have the case.
func (r *Row) comparable() bool {
	present := func(c Cell) bool { return c.Launches > 0 || c.Verdict != "" }
	return present(r.Cells[0]) && slices.ContainsFunc(r.Cells[1:], present)
}

// sortRows orders rows by table, then by size.
func sortRows(rows []Row) {
	type titled struct {
		title string
		row   *Row
	}
	all := sliceutil.Map(sliceutil.Pointers(slices.Clone(rows)), func(r *Row) titled { return titled{r.title(), r} })
	slices.SortStableFunc(all, func(a, b titled) int {
		return cmp.Or(strings.Compare(a.title, b.title), cmp.Compare(a.row.Bytes, b.row.Bytes))
	})
	for i := range all {
		rows[i] = *all[i].row
	}
}

// title returns the title of the row's table, which covers all sizes.
func (r *Row) title() string {
	return r.titleWith(", " + r.placement())
}

// caseName identifies the row's case, whatever its hosts and settings.
func (r *Row) caseName() string {
	bare := *r
	bare.With = nil
	return fmt.Sprint(bare.title(), " ", r.Bytes)
}

func (r *Row) placement() string {
	if r.InPlace {
		return "in place"
	}
	return "out of place"
}

// titleWith returns the title with another text for the placement.
func (r *Row) titleWith(place string) string {
	text := textfmt.Words(r.Op, r.Dtype, r.Redop) + place
	if r.Root != nil {
		text += fmt.Sprintf(", root %d", *r.Root)
	}
	if r.Scope != "" {
		text += ", scope " + textfmt.SanitizeCell(r.Scope)
	}
	if r.shape != "" {
		text += ", " + r.shape
	}
	for _, k := range slices.Sorted(maps.Keys(r.With)) {
		text += ", " + textfmt.Setting(k, r.With[k])
	}
	return text
}

// tableKey returns the same key for records that measure the same thing at any size. apart lists further dimensions that separate cases.
func tableKey(r *Sample, apart []string) string {
	root := "-"
	if r.Root != nil {
		root = strconv.Itoa(*r.Root)
	}
	key := make([]byte, 0, 128)
	for _, text := range []string{r.Op, r.Scope, r.GroupShape(), r.Dtype, r.Redop, root, strconv.FormatBool(r.InPlace)} {
		key = append(strconv.AppendQuote(key, text), ' ')
	}
	for _, d := range apart {
		key = append(append(key, 0), dimension(r, d)...)
	}
	return string(key)
}

// rowKey is tableKey for one size.
func rowKey(r *Sample, apart []string) string {
	return strconv.FormatInt(record.UnroundedBytes(r.Result), 10) + tableKey(r, apart)
}

// caseKey returns the same key for records that measure the same thing, with any settings.
func caseKey(r *Sample) string { return rowKey(r, nil) }

// groupByCase groups all records by case, then by side. apart lists further dimensions that separate cases.
func groupByCase(sides []Input, apart []string) (cases map[string][][]Sample, order []string) {
	cases = map[string][][]Sample{}
	for i, s := range sides {
		for _, same := range sliceutil.GroupBy(sliceutil.Pointers(s.Samples), func(r *Sample) string { return rowKey(r, apart) }) {
			k := rowKey(same[0], apart)
			if cases[k] == nil {
				cases[k] = make([][]Sample, len(sides))
				order = append(order, k)
			}
			cases[k][i] = sliceutil.Values(same)
		}
	}
	return cases, order
}

// An Input is one side of a comparison, the baseline or a variant: the records of one or more files.
type Input struct {
	Label     string
	Samples   []Sample
	LostNodes []string // says which nodes or GPUs its runs went on without
}

// NewInput returns an input whose samples refer to results. Those of a [Pool] take less memory.
func NewInput(label string, results []record.Result) Input {
	return Input{Label: label, Samples: samplesOf(results)}
}

// SideInfo summarizes a side.
type SideInfo struct {
	Label    string `json:"label"`
	Results  int    `json:"results"`
	Launches int    `json:"launches"`
	Runs     int    `json:"runs"`
	Only     int    `json:"only,omitempty"` // cases that no other side has

	Cost *SettingCost `json:"cost,omitempty"`
}

// maxSettingSides is the most sides that splitBySetting creates.
const maxSettingSides = 16

// splitBySetting makes a side of each setting of each side. apart lists the dimensions in which settings differ. It
// returns nil if the first setting still shares no case with another of the given sides.
func splitBySetting(sides []Input, apart []string) (parts []Input) {
	first, common := map[string]bool{}, false
	for i, s := range sides {
		at := map[string]int{}
		for _, r := range s.Samples {
			k := ""
			for _, d := range apart {
				k += "\x00" + dimension(&r, d)
			}
			if _, ok := at[k]; !ok {
				if len(parts) == maxSettingSides {
					return nil
				}
				at[k] = len(parts)
				parts = append(parts, Input{Label: fmt.Sprintf("%s:%d", s.Label, len(at))})
			}
			r.edit().Planned = 0 // it counts the results of all settings
			parts[at[k]].Samples = append(parts[at[k]].Samples, r)
			if at[k] == 0 {
				first[caseKey(&r)] = true
			}
			common = common || i > 0 && first[caseKey(&r)]
		}
		if len(at) == 1 {
			parts[len(parts)-1].Label = s.Label
		}
	}
	if !common || len(parts) == len(sides) {
		return nil
	}
	return parts
}

// compareParts compares the sides from splitBySetting, and adds a warning that explains them.
func (c *Comparison) compareParts(parts []Input, o CompareOptions) (*Comparison, error) {
	o.History = nil // the first part is only one of its settings
	split, err := Compare(parts, o)
	if err == nil {
		split.Nodes, split.faults = c.Nodes, c.faults
		split.Warnings = slices.Insert(split.Warnings, 0,
			"the inputs have no setting in common: each setting is a separate variant, numbered in file order")
	}
	return split, err
}

// withLoopback turns perftest's loopback results into a setting of its two-port tests, so that they can be
// compared.
func withLoopback(sides []Input) []Input {
	across := func(r Sample) bool { return r.Engine == record.PerftestEngine && r.Scope == record.CrossScope }
	if !anySide(sides, across) {
		return sides
	}
	sides = slices.Clone(sides)
	for i := range sides {
		sides[i].Samples = slices.Clone(sides[i].Samples)
		for j := range sides[i].Samples {
			if r := &sides[i].Samples[j]; r.Engine == record.PerftestEngine && r.Scope == record.IntraScope {
				config := map[string]string{"loopback": "true"}
				maps.Copy(config, r.Config)
				own := r.edit()
				own.Scope, own.Config = record.CrossScope, config
			}
		}
	}
	return sides
}

// lacksScope reports whether r is from an MPI log, which does not say where the ranks ran.
func lacksScope(r Sample) bool { return r.Engine == record.MPIEngine && r.Scope == "" }

func anySide(sides []Input, is func(Sample) bool) bool {
	return slices.ContainsFunc(sides, func(s Input) bool { return slices.ContainsFunc(s.Samples, is) })
}

// withScopes copies each record that lacks a scope into every scope that has its operation with the same rank
// count, or else with any.
func withScopes(sides []Input) []Input {
	if !anySide(sides, lacksScope) {
		return sides
	}
	type group struct {
		op    string
		ranks int // 0 for any
	}
	scopes := map[group][]string{}
	for _, s := range sides {
		for i := range s.Samples {
			if r := &s.Samples[i]; r.Scope != "" {
				for _, g := range []group{{r.Op, r.Ranks}, {r.Op, 0}} {
					scopes[g] = textfmt.AppendUnique(scopes[g], r.Scope)
				}
			}
		}
	}
	out := slices.Clone(sides)
	for i, s := range sides {
		out[i].Samples = nil
		for _, r := range s.Samples {
			places := scopes[group{r.Op, r.Ranks}]
			if places == nil {
				places = scopes[group{r.Op, 0}]
			}
			if places == nil || !lacksScope(r) {
				out[i].Samples = append(out[i].Samples, r)
				continue
			}
			for _, scope := range places {
				r.edit().Scope = scope
				out[i].Samples = append(out[i].Samples, r)
			}
		}
	}
	return out
}

// warnOfMPI warns of what makes MPI's and busbw's results hard to compare.
func (c *Comparison) warnOfMPI(sides []Input) {
	if !anySide(sides, func(r Sample) bool { return r.Engine == record.MPIEngine }) {
		return
	}
	for i, s := range sides {
		if slices.ContainsFunc(s.Samples, func(r Sample) bool {
			return r.UsesLink(record.LinkTCP) && r.Limit != nil && r.Limit.Name == record.LoopbackLimit
		}) {
			c.Warnings = append(c.Warnings,
				c.Sides[i].Label+": its nodes share a machine and use TCP, where MPI uses shared memory by default: "+
					"measure one node (--local 1x2 for two ranks), or make sure that MPI used TCP "+
					"(Open MPI: --mca pml ob1 --mca btl tcp,self)")
		}
		if slices.ContainsFunc(s.Samples, func(r Sample) bool { return r.Engine == record.MPIEngine && r.Scope != "" }) {
			c.Warnings = append(c.Warnings, c.Sides[i].Label+" does not say where its ranks ran: use the rows of the matching scope")
		}
	}
}
