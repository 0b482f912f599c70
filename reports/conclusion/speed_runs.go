package conclusion

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"busbw/collectives"
	"busbw/reports/record"
	"busbw/reports/sliceutil"
	"busbw/reports/textfmt"
)

// Limits of the speed line of several runs.
const (
	maxRuns    = 4 // per test; of more, only the slowest and the fastest are named
	maxTests   = 8
	maxRunName = 100 // characters; the names of logs often differ only at their end
)

// evenSpread is the ratio of the slowest to the fastest time up to which the runs of a test count as alike. It only orders the list.
const evenSpread = 1.1

// describeRuns returns the speeds of all runs and the limit line, because the last run alone could hide a slow one. Both are ""
// unless there are several runs, and all are imported or each is of one node among several.
func describeRuns(measurements []record.Measurement) (speed, limit string) {
	all := sliceutil.Pointers(measurements)
	if !sliceutil.All(all, (*record.Measurement).IsImported) && !areOfSeparateNodes(all) {
		return "", ""
	}
	runs := sliceutil.GroupBy(all, func(m *record.Measurement) string { return m.Run })
	if len(runs) < 2 {
		return "", ""
	}
	var fastest []*record.Measurement
	for _, run := range runs {
		for _, h := range headlines(sliceutil.Values(run)) {
			fastest = append(fastest, sliceutil.Pointers(sliceutil.Values(h.fastest))...) // copies, so that the run's can be freed
		}
	}
	name := func(m *record.Measurement) string {
		test := joinWords(testName(m), textfmt.SanitizeCell(m.Scope))
		if m.Ranks > 2 {
			test += fmt.Sprintf(", %d ranks", m.Ranks)
		}
		return test
	}
	var parts []string
	prefix := commonPrefix(sliceutil.Map(runs, func(run []*record.Measurement) string { return run[0].Run }))
	tests := sliceutil.GroupBy(fastest, name)
	if i := slices.IndexFunc(tests, func(runs []*record.Measurement) bool { return runs[0].Op == collectives.AllReduce.String() }); i > 0 {
		tests = slices.Concat(tests[i:i+1], tests[:i], tests[i+1:])
	}
	// Uneven tests come first, so that a shortened list keeps the slow run.
	slices.SortStableFunc(tests, func(a, b []*record.Measurement) int { return cmp.Compare(spreadOf(b), spreadOf(a)) })
	for _, test := range tests {
		parts = append(parts, name(test[0])+": "+runSpeeds(test, prefix))
	}
	return strings.Join(parts, "; "), limitOfRuns(fastest, prefix)
}

// areOfSeparateNodes reports whether busbw ran on each of several nodes alone, with the same engine and memory.
func areOfSeparateNodes(all []*record.Measurement) bool {
	isAlike := func(m *record.Measurement) bool {
		return onlyNodeOf(m) != "" && m.Engine == all[0].Engine && m.Memory == all[0].Memory
	}
	return sliceutil.All(all, isAlike) && slices.ContainsFunc(all, func(m *record.Measurement) bool { return m.Hosts[0] != all[0].Hosts[0] })
}

// onlyNodeOf returns the node of a busbw run that had no other, or "".
func onlyNodeOf(m *record.Measurement) string {
	if m.Verb != record.RunVerb || m.Nodes != 1 || len(m.Hosts) != 1 {
		return ""
	}
	return textfmt.SanitizeNode(m.Hosts[0])
}

func byMedianTime(a, b *record.Measurement) int { return cmp.Compare(a.Stats.Median, b.Stats.Median) }

func spreadOf(runs []*record.Measurement) float64 {
	return max(evenSpread, slices.MaxFunc(runs, byMedianTime).Stats.Median/slices.MinFunc(runs, byMedianTime).Stats.Median)
}

// firstTests shortens a speed line to n tests.
func firstTests(speed string, n int) string {
	tests := SpeedLines(speed)
	if len(tests) <= n {
		return speed
	}
	return strings.Join(tests[:n], "; ") + ", and " + textfmt.Count(len(tests)-n, "more test")
}

// limitOfRuns compares one run with its narrowest link: the slowest at the largest size of all_reduce, or else of the first operation.
func limitOfRuns(runs []*record.Measurement, prefix string) string {
	runs = sliceutil.Filter(runs, showsUtilization)
	if len(runs) == 0 {
		return ""
	}
	first := max(0, slices.IndexFunc(runs, func(m *record.Measurement) bool { return m.Op == collectives.AllReduce.String() }))
	ofOp := sliceutil.Filter(runs, func(m *record.Measurement) bool { return m.Op == runs[first].Op })
	m := slices.MinFunc(ofOp, func(a, b *record.Measurement) int {
		shareA, _ := a.Utilization()
		shareB, _ := b.Utilization()
		return cmp.Or(cmp.Compare(b.RequestedBytes(), a.RequestedBytes()), cmp.Compare(shareA, shareB))
	})
	return utilizationText(m, textfmt.Words(m.Op, m.Scope)+runSuffix(m, prefix))
}

func runSuffix(m *record.Measurement, prefix string) string {
	name := textfmt.Sanitize(strings.TrimPrefix(m.Run, prefix), maxRunName)
	if node := onlyNodeOf(m); node != "" { // unlike the name of a log, the id of a run does not show it
		name += " on " + node
	}
	return " (" + name + ")"
}

// runSpeeds lists the runs of one test by their names without prefix.
func runSpeeds(runs []*record.Measurement, prefix string) string {
	format := func(m *record.Measurement) string { return speedText(m) + runSuffix(m, prefix) }
	if len(runs) > maxRuns {
		return runRange(slices.MaxFunc(runs, byMedianTime), slices.MinFunc(runs, byMedianTime), len(runs), prefix)
	}
	return strings.Join(sliceutil.Map(runs, format), ", ")
}

func runRange(slowest, fastest *record.Measurement, runs int, prefix string) string {
	return fmt.Sprintf("%s to %s in %d runs",
		speedText(slowest)+runSuffix(slowest, prefix), speedText(fastest)+runSuffix(fastest, prefix), runs)
}

// commonPrefix returns the file or directory that all runs come from, or "" if there is none.
func commonPrefix(runs []string) string {
	all := func(prefix string) bool {
		return !slices.ContainsFunc(runs, func(run string) bool { return !strings.HasPrefix(run, prefix) })
	}
	if file, _, _ := strings.Cut(runs[0], "#"); all(file + "#") {
		return file
	}
	if dir, _ := path.Split(runs[0]); all(dir) {
		return dir
	}
	return ""
}
