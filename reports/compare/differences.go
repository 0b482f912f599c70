package compare

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"busbw/collectives/schedule"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/record/migrate"
	"busbw/reports/record/ncclpath"
)

// Differ is one dimension in which the sides differ.
type Differ struct {
	What    string   `json:"what"`
	Values  []string `json:"values"`            // one per side; several values of a side are joined by commas
	Follows bool     `json:"follows,omitempty"` // a consequence of something else, not a choice
}

// chosenDimensions are the dimensions that a user chooses, besides the settings in Config. They split a case into
// rows if they vary within one side.
var chosenDimensions = []string{"algorithm", "engine", layoutDimension, "memory", "mode", timingDimension, "aggregate", "options",
	"ranks", "nodes", "groups", hostsDimension}

// nodeDimensions describe which nodes took part. Together they count as one difference.
var nodeDimensions = []string{"ranks", "nodes", "groups", spanDimension, hostsDimension}

// derivedDimensions are the version, and the dimensions that follow from others.
var derivedDimensions = []string{"version", "link", "chosen algorithm", scheduleDimension}

const (
	scheduleDimension = "schedule"
	layoutDimension   = "layout"
	timingDimension   = "timing"
	spanDimension     = "nodes per group" // of a split; it stands for the rule, which a log does not show
	libraryDimension  = "library"         // the setting that names NCCL's file
)

// lacks reports whether a dimension does not apply to r, was not stored, or r failed before it was known.
func lacks(r *Sample, d string) bool {
	if d == hostsDimension {
		return record.IsUnnamed(r.Hosts)
	}
	if !migrate.WouldShow(r.Result, d) {
		return true
	}
	neverRan := r.Error != "" && slices.Contains(derivedDimensions, d)
	isOptional := d == scheduleDimension || d == layoutDimension || d == timingDimension || d == spanDimension
	return (isOptional || neverRan) && dimension(r, d) == ""
}

// heading is the Config key for a title written above a log. It is a name, not a setting.
const heading = "heading"

// unset is the value of a setting that a record lacks.
const unset = "(unset)"

// dimension returns the value of a dimension of r. Any name that is not a known dimension is looked up in Config.
func dimension(r *Sample, what string) string {
	switch what {
	case "algorithm":
		return r.RequestedAlgorithm()
	case "engine":
		return r.Engine
	case layoutDimension:
		return layoutOf(r)
	case timingDimension:
		return timingOf(r)
	case "memory":
		return r.Memory
	case "mode":
		return r.Mode
	case "aggregate":
		if r.Aggregate > 1 && r.GPUWait == record.WaitPerCollective {
			return strconv.Itoa(r.Aggregate) + " with a wait after each"
		}
		return strconv.Itoa(r.Aggregate)
	case "options":
		return cmp.Or(strings.ReplaceAll(r.Variant(), ", ", " "), "none")
	case "ranks":
		return strconv.Itoa(r.Ranks)
	case "nodes":
		return strconv.Itoa(r.Nodes)
	case "groups":
		return strconv.Itoa(r.Groups)
	case spanDimension:
		if r.Scope != record.GlobalScope || r.Groups <= 1 || spanOf(r) <= 0 {
			return ""
		}
		return strconv.Itoa(spanOf(r))
	case hostsDimension:
		return strings.Join(r.Hosts, " ")
	case "version":
		return r.Source
	case "link":
		return r.Link
	case "chosen algorithm":
		if r.Auto {
			return r.Algorithm
		}
		return ""
	case scheduleDimension:
		return scheduleOf(r)
	}
	if _, ok := r.Config[what]; ok || strings.HasPrefix(what, "NCCL_") && r.Setting(what) != "" {
		return settingText(r, what)
	}
	switch what { // busbw's own results have these elsewhere
	case loggedNCCLVersion:
		return cmp.Or(r.Effective[record.NCCLVersion], unset)
	case record.ImportedGPU:
		return cmp.Or(r.Effective[record.GPUModel], unset)
	}
	return unset
}

// settingText returns the value of a setting. If the nodes differ, it counts those with each value, so that a change on some shows.
func settingText(r *Sample, name string) string {
	value := r.Setting(name)
	if value != record.DiffersByNode {
		return record.RedactValue(name, value)
	}
	var parts []string
	counts := r.NodesByValue(name)
	for _, own := range slices.Sorted(maps.Keys(counts)) {
		if own != "" {
			parts = append(parts, record.RedactValue(name, own)+" on "+textfmt.Count(counts[own], "node"))
		}
	}
	if n := counts[""]; n > 0 {
		parts = append(parts, unset+" on "+textfmt.Count(n, "node"))
	}
	return cmp.Or(strings.Join(parts, " / "), value)
}

// scheduleOf returns which form of a native ring, tree or chain ran, or "" for any other result. Earlier releases had
// fewer forms; see record.ScheduleVersion.
func scheduleOf(r *Sample) string {
	op, err := schedule.ParseOp(r.Op)
	switch {
	case err != nil || r.Engine != record.NativeEngine || r.IsPrediction() || !schedule.TakesRails(op, r.Algorithm):
		return ""
	case r.NICs != nil && r.NICs.Rails > 1:
		return fmt.Sprintf("one for each of %d NICs", r.NICs.Rails)
	case r.TreeOfNodes:
		return "one tree of nodes"
	}
	return "one through all ranks"
}

// settingNames returns the sorted names of the settings of all records.
func settingNames(sides []Input) []string {
	names := map[string]string{}
	for _, s := range sides {
		for i := range s.Samples {
			maps.Copy(names, s.Samples[i].Config)
		}
	}
	delete(names, heading)
	maps.DeleteFunc(names, ncclpath.IsNoSetting)
	return slices.Sorted(maps.Keys(names))
}

// varyingWithinSide returns the dimensions that vary within one case of one side.
func varyingWithinSide(sides []Input) (apart []string) {
	var first [][]int // by side and record: the index of the first record of the same case
	for _, s := range sides {
		at := map[string]int{}
		of := make([]int, len(s.Samples))
		for i := range s.Samples {
			k := caseKey(&s.Samples[i])
			if _, ok := at[k]; !ok {
				at[k] = i
			}
			of[i] = at[k]
		}
		first = append(first, of)
	}
	for _, d := range slices.Concat(chosenDimensions, settingNames(sides)) {
		for i, s := range sides {
			if varies(s.Samples, first[i], d) {
				apart = append(apart, d)
				break
			}
		}
	}
	return apart
}

func varies(results []Sample, first []int, d string) bool {
	for i := range results {
		a, b := &results[i], &results[first[i]]
		if !lacks(a, d) && !lacks(b, d) && dimension(a, d) != dimension(b, d) {
			return true
		}
	}
	return false
}

// findDifferences lists the dimensions in which the sides differ, and warns if a change cannot be attributed to one
// of them.
func (c *Comparison) findDifferences(sides []Input, cases map[string][][]Sample, order, apart []string) {
	all := slices.Concat(chosenDimensions, []string{spanDimension}, settingNames(sides), derivedDimensions)
	all = slices.DeleteFunc(all, func(d string) bool { return slices.Contains(apart, d) })
	inCase := make([][]string, len(sides))
	differs := make([]bool, len(all))
	for _, k := range order { // case by case, so that its results stay in the CPU's cache
		results := cases[k]
		for i, d := range all {
			differs[i] = differs[i] || !sameSets(c.valuesInCase(inCase, results, d))
		}
	}
	for i, d := range all {
		if !differs[i] {
			continue
		}
		one := Differ{What: d, Follows: slices.Contains(derivedDimensions[1:], d)}
		values := make([][]string, len(sides))
		for _, k := range order {
			if isSame := sameSets(c.valuesInCase(inCase, cases[k], d)); isSame && one.Follows {
				continue // each size has its own algorithm, and the unchanged ones would hide the change
			}
			for i := range inCase {
				values[i] = textfmt.AppendUnique(values[i], inCase[i]...)
			}
		}
		for _, v := range values {
			one.Values = append(one.Values, strings.Join(v, ", "))
		}
		c.Differ = append(c.Differ, one)
	}
	c.addIterationsDifference(sides, cases, order)
	c.addInventoryDifferences(sliceutil.Map(sides, func(s Input) record.Inventory { return inventoryOf(s.Samples) }))
	c.findLoggedDifferences(sides)
	c.warnOfConfounders(sides)
}

// valuesInCase returns the distinct values of dimension d that each side has in the results of one case. It overwrites values,
// which has a list for each side.
func (c *Comparison) valuesInCase(values [][]string, results [][]Sample, d string) [][]string {
	for i := range values {
		values[i] = values[i][:0]
	}
	log := firstOf(results, (*Sample).IsOfNCCLTests)
	if log != nil && firstOf(results, isOwnOnNCCL) != nil && isOnlyNaming(log, d) {
		return values
	}
	if log == nil && d == spanDimension { // the options have the rule
		return values
	}
	for i, rs := range results {
		for j := range rs {
			r := &rs[j]
			if r.Engine == record.MPIEngine && strings.HasPrefix(d, "NCCL_") {
				continue // MPI does not read NCCL's settings
			}
			if lacks(r, d) {
				continue
			}
			if d == "options" && len(c.importTimings) > 0 {
				r = withoutUnloggedOptions(r, log)
			}
			values[i] = textfmt.AppendUnique(values[i], dimension(r, d))
		}
	}
	return values
}

func isOwnOnNCCL(r *Sample) bool { return r.OnNCCL() && !r.IsImported() }

// isOnlyNaming reports whether a log of nccl-tests differs in dimension d even from the run that reproduces it.
func isOnlyNaming(log *Sample, d string) bool {
	return d == loggedTestsVersion || (d == "algorithm" || d == "link") && dimension(log, d) == ""
}

// withoutUnloggedOptions returns r without what a log does not show: its -a, and the rule of a split if spanDimension stands for it.
// log is nil for an import of another tool.
func withoutUnloggedOptions(r, log *Sample) *Sample {
	r = new(*r)
	r.edit()
	if log != nil || r.Average == record.AverageMean {
		r.Average = ""
	}
	if log != nil && log.Groups > 1 && spanOf(log) > 0 && spanOf(r) > 0 {
		r.Split = nil
	}
	return r
}

// sameSets reports whether all lists that are not empty have the same values, in any order.
func sameSets(lists [][]string) bool {
	var first []string
	for _, sorted := range lists {
		if !slices.IsSorted(sorted) { // most have one value
			sorted = slices.Sorted(slices.Values(sorted))
		}
		if len(first) == 0 {
			first = sorted
		} else if len(sorted) > 0 && !slices.Equal(sorted, first) {
			return false
		}
	}
	return true
}

// respects names the independent differences between a variant and the baseline.
func (c *Comparison) respects(side int) (set []string) {
	for _, d := range c.Differ {
		what := textfmt.SanitizeCell(d.What)
		if slices.Contains(nodeDimensions, d.What) {
			what = "nodes"
		}
		if d.What == "NCCL_ALGO" && slices.Contains(set, "algorithm") {
			continue // the same difference as the algorithm
		}
		isRecorded := d.Values[0] != notRecorded && d.Values[side] != notRecorded
		if !d.Follows && isRecorded && d.Values[0] != d.Values[side] {
			set = textfmt.AppendUnique(set, what)
		}
	}
	return set
}

// warnOfConfounders warns of anything that keeps a change from being attributed to one cause.
func (c *Comparison) warnOfConfounders(sides []Input) {
	c.warnOfMPI(sides)
	if c.pooling != "" {
		c.Warnings = append(c.Warnings, c.pooling)
	}
	for i := 1; i < len(sides); i++ {
		if set := c.respects(i); len(set) > 1 {
			c.Warnings = append(c.Warnings,
				fmt.Sprintf("%s differs from %s in %d respects (%s): a change cannot be attributed to any one of them",
					c.Sides[i].Label, c.Sides[0].Label, len(set), strings.Join(set, ", ")))
		}
		if n := sharedLaunches(sides[0].Samples, sides[i].Samples); n > 0 {
			c.Warnings = append(c.Warnings, fmt.Sprintf("%s and %s have %s in common, which hides any difference",
				c.Sides[0].Label, c.Sides[i].Label, textfmt.Count(n, "launch")))
		}
		if gap := timeBetween(sides[0].Samples, sides[i].Samples); gap != "" && !allPredicted(sides[0].Samples) &&
			!allPredicted(sides[i].Samples) {
			c.sequential = true
			c.Warnings = append(c.Warnings,
				fmt.Sprintf("%s and %s were measured %s apart: a change in the machine would look the same; "+
					"busbw sweep interleaves settings",
					c.Sides[0].Label, c.Sides[i].Label, gap))
		}
	}
	for i, s := range sides {
		for _, off := range disabledTransports(s.Samples[0].Config) {
			c.Warnings = append(c.Warnings, fmt.Sprintf("%s: %s", c.Sides[i].Label, off))
		}
	}
}

// sharedLaunches returns the number of launches that are in both a and b.
func sharedLaunches(a, b []Sample) int {
	type launch struct {
		run    string
		number int
		begun  time.Time
		bytes  int64
		time   float64 // of its first iteration
	}
	of := func(r *Sample) launch {
		l := launch{r.Run, r.Launch, r.Time, r.Bytes, 0}
		if len(r.Seconds) > 0 {
			l.time = r.Seconds[0]
		}
		return l
	}
	in := map[launch]bool{}
	for i := range a {
		in[of(&a[i])] = true
	}
	seen := map[launchID]bool{}
	for i := range b {
		if len(b[i].Seconds) > 0 && in[of(&b[i])] {
			seen[launchID{b[i].Run, b[i].Launch}] = true
		}
	}
	return len(seen)
}

// timeBetween returns the time from the end of one set of records to the start of the other, or "" if they overlap
// or have no times.
func timeBetween(a, b []Sample) string {
	alo, ahi := period(a)
	blo, bhi := period(b)
	if alo.IsZero() || blo.IsZero() {
		return ""
	}
	gap := max(blo.Sub(ahi), alo.Sub(bhi))
	const day = 24 * time.Hour
	switch {
	case gap < 0:
		return ""
	case gap < time.Minute:
		return gap.Round(time.Second).String()
	case gap >= 2*day:
		return textfmt.Count(int(gap.Round(day)/day), "day")
	}
	return strings.TrimSuffix(gap.Round(time.Minute).String(), "0s")
}

// transportSwitches are the values of NCCL variables that disable a transport (NCCL user guide, "Environment
// Variables").
var transportSwitches = []struct{ name, values, what string }{
	{"NCCL_P2P_DISABLE", "1", "P2P between GPUs"},
	{"NCCL_P2P_LEVEL", "LOC 0", "P2P between GPUs"},
	{"NCCL_SHM_DISABLE", "1", "shared memory within a node"},
	{"NCCL_IB_DISABLE", "1", "RDMA"},
	{"NCCL_NET_GDR_LEVEL", "LOC 0", "GPUDirect RDMA"},
}

// disabledTransports describes the settings in config that disable a transport.
func disabledTransports(config map[string]string) (all []string) {
	for _, s := range transportSwitches {
		if v := config[s.name]; v != "" && slices.Contains(strings.Fields(s.values), v) {
			all = append(all, fmt.Sprintf("%s=%s disables %s", s.name, v, s.what))
		}
	}
	return all
}

// allPredicted reports whether all results are predictions.
func allPredicted(results []Sample) bool {
	return !slices.ContainsFunc(results, func(r Sample) bool { return !r.IsPrediction() })
}
