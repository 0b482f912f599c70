package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"busbw/collectives/schedule"
	"busbw/coordinator/plan"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// maxListed is the number of files or sizes that a suggested command lists.
const maxListed = 12

// advisePlan gives a healthy series that needs no other step the command that extends its table to two and four times its nodes.
func advisePlan(c *conclusion.Conclusion, results []record.Result, files []string) {
	if !c.OK() || c.Step().Kind > conclusion.StepPlan || !conclusion.IsSeries(results) {
		return
	}
	results = sliceutil.View(results, func(r record.Result) bool {
		_, err := schedule.ParseOp(r.Op)
		return err == nil && r.IsPlain() && r.Ranks > 1 && r.Bytes > 0 // what a plan can fit
	})
	usesNetwork := slices.ContainsFunc(results, func(r record.Result) bool { return r.NodesPerGroup() > 1 })
	if !usesNetwork || endsEarlyOnMostNodes(results) || !conclusion.ScalesEvenly(results) {
		return
	}
	ops := sliceutil.Distinct(sliceutil.Map(results, func(r record.Result) string { return r.Op }))
	counts := sliceutil.Distinct(sliceutil.Map(results, func(r record.Result) int { return r.Nodes }))
	slices.Sort(counts)
	counts = append(counts, 2*slices.Max(counts), 4*slices.Max(counts))
	command := fmt.Sprintf("busbw plan --like %s --op %s --nodes %s%s", textfmt.ShellQuote(likeArgument(files)),
		textfmt.ShellQuote(strings.Join(ops, ",")),
		textfmt.ShellQuote(strings.Join(sliceutil.Map(counts, strconv.Itoa), ",")), sizeFlags(results))
	if c.Step().Kind == conclusion.StepHardware { // a network that is slow throughout looks like one with fewer ports
		command += "  # assumes that the measured rates are normal; nothing has judged them"
	}
	c.Propose(conclusion.StepPlan, command)
}

// endsEarlyOnMostNodes reports whether the largest node count lacks the large sizes that a plan would take from the others.
func endsEarlyOnMostNodes(results []record.Result) bool {
	largest := slices.MaxFunc(results, func(a, b record.Result) int { return cmp.Compare(a.NominalBytes(), b.NominalBytes()) })
	last := slices.MaxFunc(results, func(a, b record.Result) int {
		return cmp.Or(a.Nodes-b.Nodes, cmp.Compare(a.NominalBytes(), b.NominalBytes()))
	})
	return !isLarge(&last) && last.NominalBytes() < largest.NominalBytes()
}

// likeArgument returns the value of --like or --workload, or a placeholder.
func likeArgument(files []string) string {
	if len(files) > maxListed || slices.Contains(files, "-") {
		return "DIRECTORY"
	}
	return plan.LikeArgument(files)
}

// sizeFlags returns the flags for the sizes of results, or "" if those are many and irregular.
func sizeFlags(results []record.Result) string {
	sizes := sliceutil.Distinct(sliceutil.Map(results, func(r record.Result) int64 { return r.NominalBytes() }))
	slices.Sort(sizes)
	words := sliceutil.Map(sizes, func(bytes int64) string {
		return strings.ReplaceAll(strings.TrimRight(textfmt.Size(bytes), "iB"), " ", "")
	})
	switch {
	case len(sizes) > 2 && isGeometric(sizes):
		return fmt.Sprintf(" -b %s -e %s -f %d", words[0], words[len(words)-1], sizes[1]/sizes[0])
	case len(sizes) <= maxListed:
		return " --sizes " + textfmt.ShellQuote(strings.Join(words, ","))
	}
	return ""
}

func isGeometric(sizes []int64) bool {
	for i := 1; i < len(sizes); i++ {
		if sizes[i] != sizes[i-1]*(sizes[1]/sizes[0]) {
			return false
		}
	}
	return true
}
