package render

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// runPages returns the section of each run.
func runPages(runs [][]record.Result) (out []pageRun) {
	for _, run := range runs {
		out = append(out, runPage(run, len(out)))
	}
	for i := range out {
		for j := range out[i].Groups {
			if g := &out[i].Groups[j]; len(out) > 1 { // several runs may have the same operation
				g.Detail += ", run " + out[i].Name
				for _, t := range []*pageTable{g.Versus, g.All} {
					if t != nil {
						t.Label += ", run " + out[i].Name
					}
				}
			}
		}
	}
	return out
}

// onlyCollectives removes the successful pair and device tests, which the matrices and the table of devices show.
func onlyCollectives(run []record.Result) []record.Result {
	return slices.DeleteFunc(slices.Clone(run), func(r record.Result) bool {
		return r.Error == "" && !r.HasWrongData() && (len(r.Pairs) > 0 || r.Scope == record.DeviceScope)
	})
}

func runPage(run []record.Result, index int) pageRun {
	r := pageRun{Name: textfmt.Sanitize(run[0].Run, 80), Settings: settingPairs(run)}
	r.Header = headerRows(run)
	r.Facts = runFacts(run)
	notes := commonNotes(run)
	r.Notes = sliceutil.Map(notes, textfmt.SanitizeText)
	r.Devices = devicesTable(run)
	run = onlyCollectives(run)
	measurements := withoutNotes(run, notes)
	all := map[string][]float64{}
	for i := range run {
		k := run[i].Key()
		all[k] = append(all[k], run[i].Seconds...)
	}
	varying := varyingSettings(run)
	for i, s := range resultTables(measurements) {
		g := s.page(varying, all)
		g.ID = fmt.Sprintf("g%d-%d", index, i)
		r.Groups = append(r.Groups, g)
		for _, f := range s.findings(g.Heading) {
			same := slices.IndexFunc(r.Findings, func(o pageFinding) bool { return o.Text == f.Text && o.Class == f.Class })
			if same < 0 {
				r.Findings = append(r.Findings, f)
			} else {
				r.Findings[same].Rows = append(r.Findings[same].Rows, f.Rows...)
			}
		}
	}
	slices.SortStableFunc(r.Findings, func(a, b pageFinding) int {
		order := []string{"bad", "warn", "info"}
		return slices.Index(order, a.Class) - slices.Index(order, b.Class)
	})
	return r
}

// runFacts returns the rows of the section "How it was measured".
func runFacts(run []record.Result) []headerRow {
	launches, hosts, mostNodes := map[int]bool{}, map[string]bool{}, 0
	var sources, engines, links, modes []string
	var iterations []int64
	for i := range run {
		r := &run[i]
		launches[r.Launch], mostNodes = true, max(mostNodes, r.Nodes)
		for _, host := range r.Hosts {
			hosts[host] = true
		}
		sources = textfmt.AppendUnique(sources, textfmt.SanitizeCell(r.Source))
		engines = textfmt.AppendUnique(engines, textfmt.SanitizeCell(r.Engine))
		modes = textfmt.AppendUnique(modes, textfmt.SanitizeCell(r.Mode))
		if r.Link != "" {
			links = textfmt.AppendUnique(links, textfmt.SanitizeCell(r.Link))
		}
		if n := r.Iterations(); n > 0 {
			iterations = append(iterations, n)
		}
	}
	nodes := "unknown"
	if n := max(mostNodes, len(hosts)); n > 0 {
		nodes = strconv.Itoa(n)
		if len(hosts) == n {
			nodes += ": " + nodeList(slices.Sorted(maps.Keys(hosts)))
		}
	}
	rows := []headerRow{
		{"Run", strings.TrimSuffix(textfmt.SanitizeCell(run[0].Run)+", "+textfmt.List(sources, maxVariants), ", ")},
		{"When", cmp.Or(periodText(run), "unknown")},
		{"Nodes", nodes},
		{"Engine", strings.Join(engines, ", ")},
		{"Links", strings.Join(links, ", ")},
	}
	if len(iterations) > 0 {
		rows = append(rows, headerRow{"Samples", fmt.Sprintf("%s iterations per size in %s, %s",
			rangeText(iterations), textfmt.Count(len(launches), "launch"), strings.Join(modes, ", "))})
	}
	if slices.ContainsFunc(run, func(r record.Result) bool { return len(r.Seconds) > 0 }) {
		timing := describeTiming(record.Measurements(run))
		if timing == record.NativeTiming {
			timing = "an iteration lasts until its slowest rank is done; a result is the median with its 95% confidence interval"
		}
		rows = append(rows, headerRow{"Time", timing})
	}
	return rows
}

func settingPairs(run []record.Result) (out []headerRow) {
	config := record.Redact(run[0].Config)
	varying := varyingSettings(run)
	for _, k := range slices.Sorted(maps.Keys(config)) {
		if !slices.Contains(varying, k) {
			out = append(out, headerRow{textfmt.SanitizeCell(k), textfmt.SanitizeCell(config[k])})
		}
	}
	return out
}

// findings returns the remarks on the rows of the table. A remark that several rows share is listed once.
func (s *resultTable) findings(heading string) []pageFinding {
	var out []pageFinding
	index := map[string]int{}
	rows := map[string][]string{}
	for _, m := range s.measurements {
		for _, remark := range classifiedRemarks(m) {
			if _, ok := index[remark.Text]; !ok {
				index[remark.Text] = len(out)
				out = append(out, newPageFinding(m, remark))
			}
			rows[remark.Text] = append(rows[remark.Text], s.rowName(m))
		}
		if m.HasWrongData() {
			where := []string{heading + ": " + s.rowName(m)}
			const remedy = "The times of this row are invalid. The conclusion says how to find the cause."
			out = append(out, pageFinding{"bad", m.WrongElementsText(), where, remedy})
		}
	}
	for text, i := range index {
		out[i].Rows = []string{heading + ": " + s.listRows(rows[text], 6)}
	}
	return out
}

// newPageFinding gives a remark on m its severity and its remedy.
func newPageFinding(m *record.Measurement, remark record.Remark) pageFinding {
	f := pageFinding{Class: "info", Text: remark.Text}
	invalid := m.HasWrongData() || !m.Timed && len(m.Faults) > 0
	switch remark.Kind {
	case record.RemarkUnsettled:
		f.Class, f.Remedy = "warn", "Look for other load on the nodes, or allow more time with --time."
	case record.RemarkSkewed:
		f.Class, f.Remedy = "warn", "The ranks started too far apart for so short an operation. Use larger sizes, or aggregate with -m."
	case record.RemarkAboveRatedLimit:
		f.Class, f.Remedy = "warn", "The link cannot carry this much. Check the data and the byte counts."
	case record.RemarkUnreliableLimit:
		f.Remedy = "No share of the ceiling is shown. Measure on an idle machine."
	case record.RemarkFewSamples:
		f.Remedy = "Take more samples with -n, --time or --launches."
	default:
		if invalid {
			f.Class, f.Remedy = "bad", "Correct what the error names, and measure this size again."
		}
	}
	if invalid && m.IsImported() {
		f.Remedy = "" // the flags are busbw's
	}
	return f
}

// page returns the section of one operation.
func (s *resultTable) page(varying []string, samples map[string][]float64) pageGroup {
	m := s.measurements[0]
	place := m.Placement()
	g := pageGroup{Heading: textfmt.SanitizeCell(m.Op), Detail: strings.TrimPrefix(textfmt.Words(m.Dtype, m.Redop)+", "+place, ", ")}
	if m.Root != nil {
		g.Detail += fmt.Sprintf(", root %d", *m.Root)
	}
	if m.Nodes > 0 { // an acceptance drops nodes that failed, so the number varies
		g.Detail += fmt.Sprintf(", %d node%s", m.Nodes, textfmt.Plural(m.Nodes))
	}
	if m.Aggregate > 1 {
		g.Detail += fmt.Sprintf(", %d at a time", m.Aggregate)
	}
	g.Detail += variantSuffix(m)
	if engines := s.engineNames(); engines != record.NativeEngine {
		g.Detail += ", " + engines
	}
	for _, k := range varying {
		if v, ok := record.Redact(m.Config)[k]; ok {
			g.Detail += ", " + textfmt.Setting(k, v)
		}
	}
	for _, scope := range s.scopes {
		for _, text := range s.groupTexts(scope) {
			g.Kinds = append(g.Kinds, strings.TrimPrefix(textfmt.SanitizeCell(scope)+": "+text, ": "))
		}
	}
	g.Curves = "Median with its 95% confidence interval. The dashed line is the hardware's ceiling."
	if times := s.timing(); times != record.NativeTiming {
		g.Curves = "Time: " + times + "."
	}
	g.Bars, g.Versus, g.All = s.bars(), s.comparisonTable(), s.allTable()
	for _, t := range []*pageTable{g.Versus, g.All} {
		if t != nil { // screen readers need a unique label for each region
			t.Label = t.Name + ", " + g.Heading + ", " + g.Detail
		}
	}
	g.Chart = s.chart(samples)
	for _, d := range g.Chart.Dist {
		g.Sizes = append(g.Sizes, d.Size)
	}
	return g
}

// bars compares the scopes and series at the largest size that most of them have.
func (s *resultTable) bars() *pageBars {
	var out *pageBars
	maxBars, all := 0, s.byAlgorithm()
	for _, ofSize := range s.bySize() {
		var best []*record.Measurement
		var labels []string // of their series
		for _, scope := range s.scopes {
			for _, v := range all {
				if m := v.fastest(ofSize)[scope]; m != nil {
					best, labels = append(best, m), append(labels, all.label(v))
				}
			}
		}
		if len(best) == 0 || len(best) < maxBars {
			continue
		}
		maxBars = len(best)
		out = &pageBars{Name: "Bus bandwidth by scope", Size: textfmt.Size(ofSize[0].NominalBytes())}
		if len(s.engines) > 1 {
			out.Name = s.engineNames() + " side by side"
		}
		out.Ratios = s.ratioSentences(ofSize, all)
		full := 0.0
		for _, m := range best {
			bus, _ := m.Busbw()
			full = max(full, bus)
			if l := m.Ceiling(); m.ReliableLimit() != nil {
				full = max(full, l.GBps)
			}
		}
		for i, m := range best {
			bus, _ := m.Busbw()
			b := pageBar{
				Label: textfmt.SanitizeCell(m.Scope), Meaning: scopeText(m.Scope),
				Transport: s.transport([]*record.Measurement{m}), Scope: textfmt.Words(m.Scope, labels[i]),
				Algorithm: chosenAlgorithm(&m.Result), Busbw: textfmt.PreciseRate(bus),
				Share: textfmt.OptionalPercent(m.Utilization()), Width: percent(bus, full),
			}
			if labels[i] != "" {
				b.Label += ", " + labels[i]
			}
			if l := m.Ceiling(); m.ReliableLimit() != nil {
				b.Limit, b.LimitName, b.Mark = textfmt.PreciseRate(l.GBps), l.Label(), percent(l.GBps, full)
			}
			out.Bars = append(out.Bars, b)
		}
	}
	return out
}

// ratioSentences returns the intra/cross ratio of each series at one size.
func (s *resultTable) ratioSentences(ofSize []*record.Measurement, all seriesList) []string {
	var sentences []string
	for _, v := range all {
		best := v.fastest(ofSize)
		ratio := scopeRatio(best)
		if ratio == textfmt.None {
			continue
		}
		text := fmt.Sprintf("%s / %s = %s", s.ratioOperand(best[record.IntraScope]),
			s.ratioOperand(best[record.CrossScope]), record.SpellNoisy(ratio))
		if label := all.label(v); label != "" {
			text = label + ": " + text
		}
		sentences = append(sentences, text)
	}
	return sentences
}

// ratioOperand names one side of the ratio, such as "intra (NVLink)".
func (s *resultTable) ratioOperand(m *record.Measurement) string {
	text := textfmt.SanitizeCell(m.Scope)
	if links := s.links([]*record.Measurement{m}); links != "" {
		text += " (" + links + ")"
	}
	return text
}

func percent(part, whole float64) float64 { return math.Round(1000*part/whole) / 10 }

// comparisonTable returns the result of each scope and series by size, or nil if there is nothing to compare.
func (s *resultTable) comparisonTable() *pageTable {
	if !s.isComparison() {
		return nil
	}
	t := &pageTable{Name: "Scopes compared", Caption: "Algorithm, time, busbw in GB/s and share of the hardware's ceiling",
		Heads: []string{"Size"}}
	all := s.byAlgorithm()
	if len(all) > 1 {
		t.Heads = append(t.Heads, all.heading())
	}
	if len(s.engines) > 1 {
		t.Name = "Engines compared"
		if all.hasAlgorithms() {
			t.Caption += ". " + engineRatioMeaning
		}
	}
	for _, scope := range s.scopes {
		n := textfmt.SanitizeCell(scope)
		t.Heads = append(t.Heads, n, n+" time", n+" busbw", n+" share")
	}
	if len(s.scopes) > 1 {
		t.Heads = append(t.Heads, "intra / cross")
	}
	for _, ofSize := range s.bySize() {
		rows, _ := s.comparisonRows(ofSize, all, false)
		for _, row := range rows {
			row[0] = rows[0][0] // screen readers need a heading in every row
		}
		t.Rows = append(t.Rows, rows...)
	}
	return t
}

// allTable returns a table with a row for every measurement.
func (s *resultTable) allTable() *pageTable {
	t := &pageTable{
		Name: "All results",
		Caption: "Time: " + s.timing() + "; " + intervalLegend(s.intervalHeading()) +
			"; tail: p99, or the maximum of fewer than 100 samples; bandwidths in GB/s",
		Heads: []string{"Size", "Scope", "Algorithm", "Time", s.intervalHeading(), "Min", "Tail", "Max",
			"Outliers", "algbw", "busbw", "Limit", "Share", "Predicted", "Wrong"},
	}
	staged := slices.ContainsFunc(s.measurements, hasStaged)
	if staged {
		t.Heads = append(t.Heads, "Staged")
		t.Caption += "; staged: " + stagedMeaning
	}
	for _, m := range s.measurements {
		c := formatCells(m, false)
		row := []string{
			m.SizeText(), c.scope, s.algorithm(m), c.time, c.interval, c.min, c.tail, c.max, c.outliers,
			c.algbw, c.busbw, c.limit, c.share, c.predicted, c.wrong,
		}
		if staged {
			row = append(row, stagedCell(m))
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}
