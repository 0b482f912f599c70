package compare

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// Timing and layout are the method of a measurement. They change the time of a small collective severalfold, so a difference in
// them can feign a loss, or hide one.

// The values of timingDimension.
const (
	timedAtEnds = "the ends of a batch"
	timedEach   = "each iteration"
)

// timingOf returns what was timed for the mean of queued iterations on NCCL, and "" for any other result.
func timingOf(r *Sample) string {
	isMean := r.Average != "" || r.IsOfNCCLTests()
	switch {
	case !isMean || !r.OnNCCL() || r.Mode != record.Pipelined || r.GraphLaunches > 0:
		return ""
	case r.EndsOnly || r.IsImported() && (r.Stated == nil || !r.Stated.TimedEach):
		return timedAtEnds
	}
	return timedEach
}

// layoutOf describes how the ranks of a node were run, or returns "" if that is unknown.
func layoutOf(r *Sample) string {
	switch {
	case r.TotalRanks() == r.Nodes:
		return "" // with one rank on each node, all are the same
	case r.Layout == record.SharedThreads && r.Stated != nil:
		return fmt.Sprintf("%d GPUs per thread", r.Stated.GPUsPerThread)
	}
	return r.Layout
}

// hasMethod reports whether r was measured by busbw or nccl-tests, which have the same flags.
func hasMethod(r *Sample) bool {
	return isMeasured(r) && !r.IsPrediction() && !r.LinkTest() && (!r.IsImported() || r.IsOfNCCLTests())
}

// A methodChange says that a variant was not measured in the same way as the baseline.
type methodChange struct {
	what  string // "timing" or "layout"
	sides string // "B and A"
	step  string // how to make them equal
}

func (m methodChange) text() string {
	return fmt.Sprintf("%s differ in %s, which can feign or hide a change at small sizes: %s", m.sides, m.what, m.step)
}

// A methodSample is one record of a side.
type methodSample struct {
	label         string
	hasFixedCount bool // see runsWithFixedCount
	*Sample
}

// A methodPair is one case of two sides: the one to measure again if their methods differ, and the one to follow.
type methodPair struct {
	again, like methodSample
	key         string // of the case
}

// methodPairs returns the cases that a variant shares with the baseline.
func methodPairs(sides []Input, side int, cases map[string][][]Sample, order []string) (pairs []methodPair) {
	fixed := map[int]map[string]bool{0: runsWithFixedCount(sides[0]), side: runsWithFixedCount(sides[side])}
	labels := sliceutil.Map(sides, func(s Input) string { return textfmt.SanitizeCell(s.Label) })
	sample := func(k string, side int) methodSample {
		r := firstOf(cases[k][side:side+1], hasMethod)
		return methodSample{labels[side], r != nil && fixed[side][r.Run], r}
	}
	for _, k := range order {
		again, like := sample(k, side), sample(k, 0)
		if like.Sample == nil || again.Sample == nil {
			continue
		}
		if again.IsImported() && !like.IsImported() { // busbw can follow a log
			again, like = like, again
		}
		pairs = append(pairs, methodPair{again, like, k})
	}
	return pairs
}

// methodChanges returns the first difference in timing and the first in layout, in the cases that a variant shares with the baseline.
func methodChanges(sides []Input, side int, cases map[string][][]Sample, order []string) (all []methodChange) {
	both := textfmt.SanitizeCell(sides[side].Label) + " and " + textfmt.SanitizeCell(sides[0].Label)
	pairs := methodPairs(sides, side, cases, order)
	for _, aspect := range []struct {
		what string
		step func(again, like methodSample) string
	}{{"timing", timingStep}, {"layout", layoutStep}} {
		for _, p := range pairs {
			if step := aspect.step(p.again, p.like); step != "" {
				all = append(all, methodChange{aspect.what, both, step})
				break
			}
		}
	}
	return all
}

// markOtherMethods marks the cells of a variant that differ from the baseline's in timing or layout.
func (c *Comparison) markOtherMethods(sides []Input, side int, cases map[string][][]Sample) {
	differs := map[string]bool{}
	for _, p := range methodPairs(sides, side, cases, sliceutil.Map(c.Rows, func(r Row) string { return r.key })) {
		differs[p.key] = timingStep(p.again, p.like) != "" || layoutStep(p.again, p.like) != ""
	}
	for i := range c.Rows {
		c.Rows[i].Cells[side].hasOtherMethod = differs[c.Rows[i].key]
	}
}

// timingStep says which flags give one side the timing of another, or returns "" if it has that.
func timingStep(again, like methodSample) string {
	var with, without []string
	differs := func(flag string, has, needs int, isUnset bool) {
		switch {
		case has == needs:
		case isUnset:
			without = append(without, flag)
		default:
			with = append(with, flag+" "+strconv.Itoa(needs))
		}
	}
	modes := []string{record.Pipelined, record.BarrierTimed, record.Blocking, record.Barrier}
	if has, needs := slices.Index(modes, again.Mode), slices.Index(modes, like.Mode); min(has, needs) >= 0 {
		differs("-z", has, needs, false)
	}
	switch has, needs := slices.Index(record.Averages(), again.Average), slices.Index(record.Averages(), like.Average); {
	case !like.IsImported():
		differs("-a", has, needs, needs < 0)
	case !again.IsImported() && has < 0: // a log does not show its -a
		with = append(with, "-a 1")
	}
	differs("-m", max(again.Aggregate, 1), max(like.Aggregate, 1), false)
	differs("-G", again.GraphLaunches, like.GraphLaunches, like.GraphLaunches == 0)
	switch has, needs := timingOf(again.Sample), timingOf(like.Sample); {
	case needs == timedEach && has != timedEach:
		with = append(with, "-I 1")
	case needs == timedAtEnds && has == timedEach:
		without = append(without, "-I", "-J")
	}
	switch {
	case needsIterations(again, like):
		with = append(with, fmt.Sprintf("-n %d", like.Iterations()))
	case with == nil && without == nil && needsIterations(like, again): // no -n follows the counts of --time
		return measureAgain(like.label, fmt.Sprintf("-n %d", again.Iterations()), nil)
	}
	return measureAgain(again.label, strings.Join(with, " "), without)
}

// layoutStep says which flags give one side the layout of another, or returns "" if it has that.
func layoutStep(again, like methodSample) string {
	if has, needs := layoutOf(again.Sample), layoutOf(like.Sample); has == "" || needs == "" || has == needs {
		return ""
	}
	// busbw has a thread for each GPU, as jobs do, and a log may be its saved table.
	if like.Layout == record.SharedThreads && again.Layout != record.SharedThreads {
		again, like = like, again
	}
	perNode := like.TotalRanks() / max(like.Nodes, 1) // a log may not show its nodes
	if again.Nodes > 0 {
		perNode = again.TotalRanks() / again.Nodes
	}
	switch layout := like.Layout; {
	case layout == record.Processes && again.IsImported():
		return measureAgain(again.label, "-t 1 -g 1 and a process for each GPU", nil)
	case layout == record.Processes:
		return measureAgain(again.label, "", []string{"-g", "-t"})
	case layout == record.SharedThreads && like.Stated != nil:
		return measureAgain(again.label, fmt.Sprintf("-t %d -g %d", like.Stated.Threads, like.Stated.GPUsPerThread), nil)
	}
	return measureAgain(again.label, fmt.Sprintf("-t %d -g 1", perNode), nil)
}

// measureAgain returns a text such as "measure B again with -z 3, without -a", or "" if no flag changes.
func measureAgain(label, with string, without []string) string {
	var changes []string
	if with != "" {
		changes = append(changes, "with "+with)
	}
	if without != nil {
		changes = append(changes, "without "+textfmt.And(without))
	}
	if changes == nil {
		return ""
	}
	return "measure " + label + " again " + strings.Join(changes, ", ")
}

// methodTexts returns a note for each difference in timing or layout.
func (c *Comparison) methodTexts() []string {
	return sliceutil.Map(slices.Concat(c.methods...), methodChange.text)
}

// methodsOf returns how a variant's method differs from the baseline's.
func (c *Comparison) methodsOf(side int) []methodChange {
	if c.methods == nil { // a comparison that was decoded from JSON has none
		return nil
	}
	return c.methods[side-1]
}

// methodAdvice returns how to make the method of the first variant that differs in it equal to the baseline's, or "".
func (c *Comparison) methodAdvice(all []outcome) string {
	for _, o := range all {
		if changes := c.methodsOf(o.side); changes != nil {
			return textfmt.Clauses(sliceutil.Map(changes, func(m methodChange) string { return m.step })...)
		}
	}
	return ""
}
