package render

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// resultTable holds the measurements of one table. They differ only in size, scope, algorithm and engine.
type resultTable struct {
	measurements []*record.Measurement
	scopes       []string // in display order
	engines      []string // native first
	auto         bool     // busbw chose all algorithms, so the heading says so once
}

// splitRuns splits results by run, in order of appearance. The runs may share their memory with results.
func splitRuns(results []record.Result) [][]record.Result {
	return sliceutil.GroupViews(results, func(r *record.Result) string { return r.Run })
}

func resultTables(measurements []record.Measurement) []*resultTable {
	at := map[string]*resultTable{}
	var out []*resultTable
	together := multiEngineRuns(measurements)
	for i := range measurements {
		m := &measurements[i]
		k := m.Result
		k.Algorithm, k.Auto, k.Scope, k.Ranks, k.Groups, k.Pairs, k.Bytes, k.Asked = "", false, "", 0, 0, nil, 0, 0
		if together[m.Run] {
			k.Engine, k.Config = "", nil
		}
		key := k.Key()
		s := at[key]
		if s == nil {
			s = &resultTable{auto: true}
			at[key] = s
			out = append(out, s)
		}
		s.measurements = append(s.measurements, m)
		s.auto = s.auto && m.Auto
		s.scopes, s.engines = textfmt.AppendUnique(s.scopes, m.Scope), textfmt.AppendUnique(s.engines, m.Engine)
	}
	for _, s := range out {
		s.sort()
	}
	return out
}

// multiEngineRuns returns the runs that measured several engines, each with a single configuration. Their engines
// share a table.
func multiEngineRuns(measurements []record.Measurement) map[string]bool {
	configs := map[string]map[string][]string{} // by run and engine
	for i := range measurements {
		m := &measurements[i]
		if configs[m.Run] == nil {
			configs[m.Run] = map[string][]string{}
		}
		byEngine := configs[m.Run]
		byEngine[m.Engine] = textfmt.AppendUnique(byEngine[m.Engine], fmt.Sprint(m.Config))
	}
	out := map[string]bool{}
	for run, byEngine := range configs {
		out[run] = len(byEngine) > 1
		for _, c := range byEngine {
			out[run] = out[run] && len(c) == 1
		}
	}
	return out
}

func (s *resultTable) engineNames() string {
	return textfmt.SanitizeCell(strings.Join(s.engines, " and "))
}

// sort orders by size, then scope, then algorithm as first measured.
func (s *resultTable) sort() {
	slices.SortStableFunc(s.scopes, func(a, b string) int { return record.ScopeOrder(a) - record.ScopeOrder(b) })
	if i := slices.Index(s.engines, record.NativeEngine); i > 0 {
		s.engines[0], s.engines[i] = s.engines[i], s.engines[0]
	}
	slices.SortStableFunc(s.measurements, func(a, b *record.Measurement) int {
		return cmp.Or(cmp.Compare(a.RequestedBytes(), b.RequestedBytes()), record.ScopeOrder(a.Scope)-record.ScopeOrder(b.Scope))
	})
}

// writeDetailHeading writes the settings that all rows share, and describes each scope.
func (s *resultTable) writeDetailHeading(b *bytes.Buffer, varying []string) {
	m := s.measurements[0]
	place := m.Placement()
	fmt.Fprintf(b, "%s, %s", operationTitle(m), place)
	if m.Root != nil {
		fmt.Fprintf(b, ", root %d", *m.Root)
	}
	if m.Mode != "" {
		fmt.Fprintf(b, ", %s", textfmt.SanitizeCell(m.Mode))
	}
	fmt.Fprintf(b, ", %s engine%s", s.engineNames(), textfmt.Plural(max(len(s.engines), 1)))
	if m.Memory != "" {
		fmt.Fprintf(b, ", %s memory", textfmt.SanitizeCell(m.Memory))
	}
	if m.Nodes > 0 {
		fmt.Fprintf(b, ", %d node%s", m.Nodes, textfmt.Plural(m.Nodes))
	}
	if m.Aggregate > 1 {
		fmt.Fprintf(b, ", %d at a time", m.Aggregate)
	}
	b.WriteString(variantSuffix(m))
	if s.auto {
		b.WriteString(", algorithm auto")
	}
	for _, k := range varying {
		fmt.Fprintf(b, ", %s", textfmt.Setting(k, record.Redact(m.Config)[k]))
	}
	b.WriteByte('\n')
	for _, scope := range s.scopes {
		for _, w := range s.groupTexts(scope) {
			fmt.Fprintf(b, "  %s\n", strings.TrimLeft(fmt.Sprintf("%-6s  %s", textfmt.SanitizeCell(scope), w), " "))
		}
	}
}

// maxVariants bounds lists that normally have one entry, such as the lines that describe a scope.
const maxVariants = 4

// describeGroups returns the groups, the link and the limit of m.
func describeGroups(m *record.Measurement) string {
	w := textfmt.Count(max(m.Groups, 1), "group") + " of " + m.GroupSizeText()
	if m.Ranks == 0 {
		w = "an unknown number of ranks"
	}
	if m.Link != "" {
		w += " over " + textfmt.SanitizeCell(m.Link)
	}
	switch {
	case m.Limit == nil:
	case m.LineRate().GBps > 0:
		w += fmt.Sprintf("; ceiling: %s; from %s", m.LimitText(), textfmt.SanitizeText(m.Limit.How))
	default:
		w += fmt.Sprintf("; ceiling %s GB/s: %s (%s)", textfmt.Rate(m.Limit.GBps), m.Limit.Label(), textfmt.SanitizeText(m.Limit.How))
	}
	return w
}

// algorithm returns the algorithm of m for its row.
func (s *resultTable) algorithm(m *record.Measurement) string {
	if m.Auto && !s.auto {
		return "auto: " + textfmt.SanitizeCell(m.Algorithm)
	}
	return textfmt.SanitizeCell(m.Algorithm)
}

// writeModelError writes the median and the largest error of the predictions.
func (s *resultTable) writeModelError(b *bytes.Buffer) {
	var factors []float64
	var worst *record.Measurement
	maxError, sign := 0.0, 0.0
	for _, m := range s.measurements {
		factor, ok := m.PredictionRatio()
		if !ok {
			continue
		}
		off := math.Abs(math.Log(factor))
		factors = append(factors, math.Exp(off))
		if worst == nil || off > maxError {
			worst, maxError, sign = m, off, math.Log(factor)
		}
	}
	if worst == nil {
		return
	}
	direction := "slower"
	if sign > 0 {
		direction = "faster"
	}
	fmt.Fprintf(b, "  predictions are off by a factor of %s (median), at most %s: %s %s %s was %s than predicted\n",
		textfmt.Rate(stats.Median(factors)), textfmt.Rate(math.Exp(maxError)), textfmt.Size(worst.RequestedBytes()),
		textfmt.SanitizeCell(worst.Scope), s.algorithm(worst), direction)
}

// writeRemarks writes each remark once, with the rows that it concerns.
func (s *resultTable) writeRemarks(b *bytes.Buffer) {
	rows := map[string][]string{}
	var order []string
	for _, m := range s.measurements {
		row := s.rowName(m)
		for _, r := range remarkTexts(m) {
			if rows[r] == nil {
				order = append(order, r)
			}
			rows[r] = append(rows[r], row)
		}
	}
	outliers, samples := 0, 0
	for _, m := range s.measurements {
		if n := m.Outliers(); n != nil {
			outliers += *n
			samples += m.Stats.N
		}
	}
	for _, r := range order {
		fmt.Fprintf(b, "  %s: %s\n", r, s.listRows(rows[r], 3))
	}
	for _, line := range s.slowestGroupLines() {
		fmt.Fprintf(b, "  %s\n", line)
	}
	s.writeModelError(b)
	if outliers > 0 {
		fmt.Fprintf(b, "  %d of %d samples are outliers; they are included in the statistics\n", outliers, samples)
	}
}

// bySize returns the measurements of each size, smallest first.
func (s *resultTable) bySize() [][]*record.Measurement {
	return sliceutil.Runs(s.measurements, func(a, b *record.Measurement) bool { return a.RequestedBytes() == b.RequestedBytes() })
}

// groupTexts describes the different groups of a scope.
func (s *resultTable) groupTexts(scope string) (texts []string) {
	for _, m := range s.measurements {
		if m.Scope == scope && len(texts) < maxVariants {
			texts = textfmt.AppendUnique(texts, describeGroups(m))
		}
	}
	return texts
}

// rowName identifies a row in a sentence.
func (s *resultTable) rowName(m *record.Measurement) string {
	size := "unknown size"
	if m.HasSize() {
		size = m.SizeText()
	}
	return strings.Join(strings.Fields(size+" "+textfmt.SanitizeCell(m.Scope)+" "+s.algorithm(m)), " ")
}

func (s *resultTable) timing() string {
	measurements := sliceutil.Map(s.measurements, func(m *record.Measurement) record.Measurement { return *m })
	return describeTiming(measurements)
}

// listRows names at most limit rows, or returns "all rows".
func (s *resultTable) listRows(names []string, limit int) string {
	if n := len(names); n == len(s.measurements) && n > 1 {
		return "all rows"
	}
	return textfmt.List(names, limit)
}

// Headings of the column that holds the interval of a time. A prediction has a range, not a confidence interval.
const (
	ciHeading    = "95% CI"
	rangeHeading = "RANGE"
)

func (s *resultTable) intervalHeading() string {
	if slices.ContainsFunc(s.measurements, func(m *record.Measurement) bool { return !m.IsPrediction() }) {
		return ciHeading
	}
	return rangeHeading
}

// intervalLegend explains an intervalHeading.
func intervalLegend(heading string) string {
	if heading == rangeHeading {
		return heading + ": half-width of the model's range from best to worst case"
	}
	return heading + ": half-width of the median's confidence interval"
}
