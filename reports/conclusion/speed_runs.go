package conclusion

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"busbw/collectives/schedule"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion/scaling"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/stats/curve"
)

// Limits of the speed line of several runs.
const (
	maxRuns    = 4 // per test; of more, only the slowest and the fastest are named
	maxTests   = 8
	maxRunName = 100 // characters; the names of logs often differ only at their end
)

// A speedPart is what the speed line says about one test.
type speedPart struct {
	text, title string
	spread      float64 // see spreadOf
}

// runHeadlines holds the headlines of each node count of each run.
type runHeadlines struct {
	runs             []string
	inGrids          int // the counts whose tables a grid can replace
	fastest, limited []*record.Measurement
}

func (s *runHeadlines) add(measurements []record.Measurement) {
	own := sliceutil.View(measurements, func(m record.Measurement) bool { return m.IsOfRunOrImport() })
	for _, ms := range sliceutil.GroupViews(own, runCountOf) {
		s.runs = append(s.runs, ms[0].Run)
		s.inGrids += stats.Bit(!comparesScopes(sliceutil.Pointers(ms)))
		for _, h := range headlines(ms) {
			copies := sliceutil.Pointers(sliceutil.Values(h.fastest)) // so that the run's can be freed
			s.fastest = append(s.fastest, copies...)
			if i := slices.IndexFunc(copies, showsUtilization); i >= 0 {
				s.limited = append(s.limited, copies[i])
			}
		}
	}
}

// setSpeedOfRuns replaces the title and the lines about speed if there are several runs, logs or node counts, because the last alone
// could hide a slow one. speeds are those of results.
func (c *Conclusion) setSpeedOfRuns(results []record.Result, speeds *runHeadlines) {
	runs, fastest, limited := sliceutil.Distinct(speeds.runs), speeds.fastest, speeds.limited
	isSeries := IsSeries(results)
	if len(runs) < 2 && !isSeries {
		return
	}
	tests := gridTests(sliceutil.Filter(sliceutil.Pointers(results), (*record.Result).IsOfRunOrImport))
	hasSeveralColumns := isSeries || slices.ContainsFunc(tests, func(t *gridTest) bool { return len(t.Columns) > 1 })
	if !hasSeveralColumns && speeds.inGrids < 2 { // the report has no grid
		return
	}
	prefix := commonPrefix(runs)
	if len(runs) > 1 {
		c.Limit = cmp.Or(limitOfRuns(limited, prefix), portShareText(fastest, prefix))
	}
	parts := sliceutil.Map(tests, func(t *gridTest) speedPart { return t.describe(prefix) })
	parts = append(parts, describeRuns(sliceutil.Filter(fastest, func(m *record.Measurement) bool {
		isStartOfSeries := isSeries && m.Ranks == 1 // it moves no data
		return !scaling.Takes(&m.Result) && !isStartOfSeries
	}), prefix)...)
	if len(parts) == 0 {
		return
	}
	// Uneven tests come first, so that the title and a shortened list keep the slow run.
	slices.SortStableFunc(parts, func(a, b speedPart) int { return cmp.Compare(b.spread, a.spread) })
	all := sliceutil.Map(parts, func(p speedPart) string { return p.text })
	c.Speed, c.Title = firstTests(all, maxTests), parts[0].title
	if !isSeries {
		c.allTests = all
	}
}

// comparesScopes reports whether a busbw run has measured within each of several nodes, so that no grid replaces its table.
func comparesScopes(run []*record.Measurement) bool {
	return slices.ContainsFunc(run, func(m *record.Measurement) bool { return !m.IsImported() && scaling.IsOfEachNode(&m.Result) })
}

// describeRuns lists the runs of tests that have no grid, such as those of links, or of an unknown operation.
func describeRuns(headlines []*record.Measurement, prefix string) []speedPart {
	name := func(m *record.Measurement) string {
		test := joinWords(testName(m), textfmt.SanitizeCell(m.Scope))
		if m.Ranks > 2 {
			test += fmt.Sprintf(", %d ranks", m.Ranks)
		}
		return test
	}
	return sliceutil.Map(sliceutil.GroupBy(headlines, name), func(runs []*record.Measurement) speedPart {
		return speedPart{text: name(runs[0]) + ": " + runSpeeds(runs, prefix), spread: spreadOf(runs)}
	})
}

// onlyNodeOf returns the node of a busbw run that had no other, or "".
func onlyNodeOf(m *record.Measurement) string {
	if m.Verb != record.RunVerb || m.Nodes != 1 || len(m.Hosts) != 1 {
		return ""
	}
	return textfmt.SanitizeNode(m.Hosts[0])
}

func byMedianTime(a, b *record.Measurement) int { return cmp.Compare(a.Stats.Median, b.Stats.Median) }

// spreadOf returns the time of the slowest run over that of the fastest, or 0 if none is slow. The reference is the upper quartile of
// the speeds, so that a few fast runs do not make the others slow, unless they are far ahead.
func spreadOf(runs []*record.Measurement) float64 {
	sorted := slices.SortedFunc(slices.Values(runs), byMedianTime)
	fastest, quartile, slowest := sorted[0], sorted[(len(sorted)-1)/4], sorted[len(sorted)-1]
	low, _ := slowest.Busbw()
	high, _ := fastest.Busbw()
	if slowest.Stats.Median <= (1+scaling.MaxSpread)*quartile.Stats.Median && !curve.IsLow(low, high) {
		return 0
	}
	return slowest.Stats.Median / fastest.Stats.Median
}

// firstTests returns a speed line with at most n tests.
func firstTests(tests []string, n int) string {
	if len(tests) <= n {
		return strings.Join(tests, "; ")
	}
	return strings.Join(tests[:n], "; ") + ", and " + textfmt.Count(len(tests)-n, "more test")
}

// limitOfRuns compares one run with its narrowest link: the slowest at the largest size of all_reduce, or else of the first operation.
func limitOfRuns(runs []*record.Measurement, prefix string) string {
	if len(runs) == 0 {
		return ""
	}
	first := max(0, slices.IndexFunc(runs, func(m *record.Measurement) bool { return m.Op == schedule.AllReduce.String() }))
	ofOp := sliceutil.Filter(runs, func(m *record.Measurement) bool { return m.Op == runs[first].Op })
	m := slices.MinFunc(ofOp, func(a, b *record.Measurement) int {
		shareA, _ := a.Utilization()
		shareB, _ := b.Utilization()
		return cmp.Or(cmp.Compare(b.RequestedBytes(), a.RequestedBytes()), cmp.Compare(shareA, shareB))
	})
	return utilizationText(m, textfmt.Words(m.Op, m.Scope)+runSuffix(m, prefix))
}

// portShareText compares the slowest of perftest's tests with its port, or returns "". prefix is that of several runs.
func portShareText(tests []*record.Measurement, prefix string) string {
	shareOf := func(m *record.Measurement) float64 {
		share, _ := m.PortShare()
		return share
	}
	rated := sliceutil.Filter(tests, func(m *record.Measurement) bool { return m.IsImported() && shareOf(m) > 0 })
	if len(rated) == 0 {
		return ""
	}
	m := slices.MinFunc(rated, func(a, b *record.Measurement) int { return cmp.Compare(shareOf(a), shareOf(b)) })
	subject := textfmt.SanitizeCell(m.Op)
	if len(rated) > 1 {
		subject += runSuffix(m, prefix)
	}
	return fmt.Sprintf("%s: %s reaches %s", m.Limit, subject, textfmt.Percent(shareOf(m)))
}

func runName(m *record.Measurement, prefix string) string {
	return textfmt.Sanitize(strings.TrimPrefix(m.Run, prefix), maxRunName)
}

func runSuffix(m *record.Measurement, prefix string) string {
	name := runName(m, prefix)
	if node := onlyNodeOf(m); node != "" { // unlike the name of a log, the id of a run does not show it
		name += " on " + node
	}
	return " (" + name + ")"
}

// runSpeeds lists the runs of one test by their names without prefix.
func runSpeeds(runs []*record.Measurement, prefix string) string {
	format := func(m *record.Measurement) string { return speedText(m) + runSuffix(m, prefix) }
	if len(runs) > maxRuns {
		slowest, fastest := slices.MaxFunc(runs, byMedianTime), slices.MinFunc(runs, byMedianTime)
		return fmt.Sprintf("%s to %s in %d runs", format(slowest), format(fastest), len(runs))
	}
	return strings.Join(sliceutil.Map(runs, format), ", ")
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
