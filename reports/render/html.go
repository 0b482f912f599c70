package render

import (
	"bytes"
	"cmp"
	"embed"
	"fmt"
	"html/template"
	"maps"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/conclusion/findingmerge"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/terminal"
)

// pageFiles holds the template, style and script of the page, and the part of Apache ECharts (Apache-2.0) that
// "make echarts" bundles.
//
//go:embed page
var pageFiles embed.FS

// writeHTML writes one self-contained page. It makes no requests, and its Content-Security-Policy would block them.
// html/template escapes all text from the results.
func writeHTML(b *bytes.Buffer, results []record.Result, _ terminal.Terminal) error {
	return writePage(b, results, conclusion.Attachments{})
}

func writePage(b *bytes.Buffer, results []record.Result, a conclusion.Attachments) error {
	return newPage(results, &a).write(b)
}

func (page *page) write(b *bytes.Buffer) error {
	var err error
	part := func(name string) string {
		text, e := pageFiles.ReadFile("page/" + name)
		if e != nil {
			err = e
		}
		return string(text)
	}
	page.Style = template.CSS(part("style.css"))
	if page.Charts {
		page.Script = template.JS(part("page.js"))
		page.Library = template.JS(part("echarts.min.js"))
	}
	if err != nil {
		return fmt.Errorf("embedded page files: %w", err)
	}
	t, err := template.New("page.tmpl").Funcs(template.FuncMap{"prose": prose, "lines": summaryLines}).ParseFS(pageFiles, "page/page.tmpl")
	if err != nil {
		return err
	}
	return t.Execute(b, page)
}

// page is the data of the template, in display order: the conclusion, the diagnoses, the matrices, and then the
// evidence.
type page struct {
	Title    string
	About    []string // time, nodes and profile
	Class    string   // of the verdict: "good", "warn", "bad"
	Heading  string   // the conclusion's first line
	Summary  []headerRow
	Details  details
	Causes   []pageCause
	Matrices []*pageMatrix
	Accept   []pageAccept // verdicts of busbw accept
	Checks   *pageChecks  // nil if there are no findings
	Calls    *pageTable   // of a job; may be nil
	Plans    []pagePlan   // measured grids, and predictions of busbw plan
	Runs     []pageRun
	Folded   bool // collapse the runs, which are only evidence for the verdict

	Comparison *pageComparison // of busbw compare or sweep

	Topologies     []pageTopology
	MoreTopologies int      // topologies that are not drawn
	Odd            []string // differences between the nodes

	Charts  bool
	Style   template.CSS
	Script  template.JS
	Library template.JS
}

// pageCause is a slow or broken part, with its cause and remedy.
type pageCause struct {
	Who, What, Do, Confidence string
	IsDiagnosis               bool // Confidence refers to the cause, not to the part being slow
	Because                   []string
}

type pageRun struct {
	Name     string
	Header   []headerRow // engine, memory, and how to compare with nccl-tests
	Facts    []headerRow // how the run was measured
	Settings []headerRow
	Notes    []string
	Findings []pageFinding
	Devices  *pageTable // nil if there are no device tests
	Groups   []pageGroup
}

// pageFinding is a remark and the rows that it concerns.
type pageFinding struct {
	Class  string // "bad", "warn", "info"
	Text   string
	Rows   []string // one entry per operation
	Remedy string
}

// pageGroup is the section of one operation: bars, charts and tables.
type pageGroup struct {
	ID      string
	Heading string
	Detail  string
	Kinds   []string
	Curves  string // caption of the curves
	Bars    *pageBars
	Versus  *pageTable
	All     *pageTable
	Chart   chart
	Sizes   []string // that the distribution chart offers
}

// pageBars compares the scopes and engines at one size. The track is as long as the largest busbw or limit.
type pageBars struct {
	Name, Size string
	Bars       []pageBar
	Ratios     []string // intra/cross, one for each engine
}

type pageBar struct {
	Label, Meaning, Transport                        string
	Scope, Algorithm, Busbw, Limit, LimitName, Share string
	Width                                            float64 // % of the track
	Mark                                             float64 // position of the limit, in % of the track; 0 if there is none
}

// pageTable is a table whose first column holds the row headings.
type pageTable struct {
	Name    string
	Label   string // unique on the page
	Caption string
	Heads   []string
	Rows    [][]string
	Words   bool // cells are text, not numbers
}

// newPage builds the data of the template.
func newPage(results []record.Result, a *conclusion.Attachments) *page {
	c := a.Conclude(results)
	plans := pagePlans(results)
	results = sliceutil.View(results, func(r record.Result) bool { return !r.IsPrediction() })
	grids, runs := splitGrids(results)
	if grids != nil {
		plans = slices.Insert(plans, 0, grids.page())
	}
	hasCharts := len(plans) > 0
	ports, runs := splitPortGrids(runs)
	if ports != nil {
		plans = append(plans, ports.page())
	}
	p := &page{
		Plans: plans, Charts: hasCharts,
		Class: verdictClass(c.Verdict), About: describeRun(results, a), Causes: pageCauses(a), Matrices: pageMatrices(results, a),
		Accept: pageAcceptances(a.Accepted, a.WorstAcceptance()), Checks: newPageChecks(otherFindings(a)), Runs: runPages(runs),
		Odd: textfmt.PrintableAll(a.Odd), Details: detailsOf(results, a), Calls: pageCalls(a.Calls),
	}
	p.Title = strings.Join(append([]string{"busbw"}, p.About...), ", ")
	p.Heading, p.Summary = headline(acceptanceRows(pageRows(&c, grids != nil), a))
	if len(plans) > 0 && len(results) == 0 && a.Empty() {
		p.headPlans()
	}
	if p.Class == verdictClass(record.Pass) && c.Slow {
		p.Class = verdictClass(record.Warn)
	}
	p.Folded = len(p.Matrices)+len(p.Accept) > 0
	p.Topologies, p.MoreTopologies = pageTopologies(a.Topologies)
	for _, r := range p.Runs {
		for _, g := range r.Groups {
			p.Charts = p.Charts || len(g.Chart.Series) > 0
		}
	}
	return p
}

// pageRows returns the rows of a conclusion. If the data was valid, the speed against the limit comes first. Above a grid, it
// does so also if the data was not checked.
func pageRows(c *conclusion.Conclusion, hasGrid bool) [][2]string {
	rows := c.Rows()
	isUncheckedGrid := hasGrid && c.Verdict == record.Unknown && c.Nodes == ""
	if c.Speed == "" || !c.OK() || c.Verdict != record.Pass && !isUncheckedGrid {
		return rows
	}
	if c.Title != "" {
		return slices.Insert(rows, 0, [2]string{conclusion.SpeedLabel, c.Title})
	}
	if rows[0][0] != conclusion.ValidationLabel {
		return rows
	}
	speeds, rest := conclusion.SpeedLines(c.Speed), *c // the limit is about the first operation
	rest.Speed, rest.Limit = strings.Join(speeds[1:], "; "), ""
	return slices.Insert(rest.Rows(), 0, [2]string{conclusion.SpeedLabel, textfmt.Clauses(speeds[0], c.Limit)})
}

// acceptanceRows adapts the rows of a conclusion to the acceptances, if there are any. Each of several has its own.
// A certificate has the speeds in its table.
func acceptanceRows(rows [][2]string, a *conclusion.Attachments) [][2]string {
	worst := a.WorstAcceptance()
	if len(a.Accepted) > 1 {
		heading := fmt.Sprintf("%d acceptances; the tables show the worst, the %s", len(a.Accepted), worst.Title())
		if rows[0][1] != worst.Conclusion.Nodes { // other files or a profile add to them
			heading = rows[0][1] + "; " + heading
		}
		ofAll := sliceutil.Filter(rows, func(r [2]string) bool {
			isStepOfOtherFile := r[0] == conclusion.NextLabel && r[1] != worst.Conclusion.Next
			return r[0] == conclusion.UnjudgedLabel || isStepOfOtherFile
		})
		rows = append([][2]string{{conclusion.ResultLabel, heading}}, ofAll...)
		for _, each := range conclusion.OfEach(a.Accepted) {
			own := each.Rows()
			own[0][1] = each.Title + ": " + own[0][1]
			rows = append(rows, own...)
		}
	}
	if worst == nil || worst.Details.Health == nil {
		return rows
	}
	return slices.DeleteFunc(rows, func(r [2]string) bool { return r[0] == conclusion.SpeedLabel || r[0] == conclusion.CeilingLabel })
}

// headline returns the first of a conclusion's rows and the remaining ones.
func headline(rows [][2]string) (first string, rest []headerRow) {
	for i, r := range rows {
		text := textfmt.Printable(r[1])
		switch {
		case i > 0:
			rest = append(rest, headerRow{r[0], text})
		case r[0] == conclusion.ValidationLabel:
			first = "Validation: " + text
		default:
			first = text
		}
	}
	return first, rest
}

// describeRun returns the time, the number of nodes, and what identifies an acceptance, as far as they are known.
func describeRun(results []record.Result, a *conclusion.Attachments) (out []string) {
	first, _ := record.Period(results)
	worst := a.WorstAcceptance()
	if worst != nil && !worst.Time.IsZero() {
		first = worst.Time
	}
	if !first.IsZero() {
		out = append(out, first.UTC().Format("2006-01-02 15:04 UTC"))
	}
	nodes := 0
	for i := range results {
		nodes = max(nodes, results[i].Nodes)
	}
	if worst != nil {
		nodes = len(worst.Nodes)
	}
	if nodes > 0 {
		out = append(out, textfmt.Count(nodes, "node"))
	}
	if worst != nil {
		for _, fact := range []headerRow{{"profile", worst.Profile}, {"run", worst.Run}, {"release", worst.Details.Release}} {
			if fact.Text != "" {
				out = append(out, fact.Label+" "+textfmt.SanitizeCell(fact.Text))
			}
		}
		if worst.Details.Seconds > 0 {
			out = append(out, "took "+wholeSeconds(worst.Details.Seconds))
		}
	}
	return out
}

// maxCauses bounds the diagnoses on a page.
const maxCauses = 40

// pageCauses returns the diagnoses, and the findings of pair tests on nodes that have no diagnosis. It leaves out the nodes
// that the failures of an acceptance explain.
func pageCauses(a *conclusion.Attachments) (out []pageCause) {
	diagnosed := map[string]bool{}
	if worst := a.WorstAcceptance(); worst != nil {
		diagnosed = worst.Details.ExplainedNodes()
	}
	open := slices.DeleteFunc(slices.Clone(a.Diagnoses), func(d record.Diagnosis) bool { return diagnosed[d.Node] })
	for _, d := range open {
		diagnosed[d.Node] = true
	}
	for _, d := range findingmerge.Diagnoses(open) {
		c := pageCause{Who: diagnosisSubject(&d), What: textfmt.Printable(d.Cause), Do: textfmt.Printable(d.Do),
			Confidence: textfmt.SanitizeCell(d.Sure), IsDiagnosis: true}
		c.Because = append(textfmt.PrintableAll(d.Because), textfmt.PrintableAll(d.Not)...)
		out = append(out, c)
	}
	for i := range a.Findings {
		f := &a.Findings[i]
		if !isPairFinding(f) || diagnosed[f.Node] && f.Node != "" {
			continue
		}
		c := pageCause{Who: textfmt.Printable(f.Subject), What: textfmt.Printable(f.Got), Do: textfmt.Printable(f.Remedy)}
		if f.Want != "" {
			c.What += ", expected " + textfmt.Printable(f.Want)
		}
		for _, e := range f.Evidence {
			if e.From == record.ConfidenceEvidence {
				c.Confidence = textfmt.SanitizeCell(e.Value)
				continue
			}
			c.Because = append(c.Because, textfmt.Printable(e.Value))
		}
		// A leaf switch has a finding for each of its nodes.
		if !slices.ContainsFunc(out, func(o pageCause) bool { return o.Who == c.Who && o.What == c.What }) {
			out = append(out, c)
		}
	}
	return out[:min(len(out), maxCauses)]
}

// isPairFinding reports whether f is a part that pair tests flagged.
func isPairFinding(f *record.Finding) bool {
	return f.ID == findingid.Pairs && (f.Verdict == record.Fail || f.Verdict == record.Warn)
}

// otherFindings returns the findings that neither pageCauses nor the failures of the only acceptance cover.
func otherFindings(a *conclusion.Attachments) []record.Finding {
	return slices.DeleteFunc(slices.Clone(a.Findings), func(f record.Finding) bool {
		return isPairFinding(&f) || f.Explained && len(a.Accepted) == 1
	})
}

// devicesTable summarizes the tests of single devices. It returns nil if there are none.
func devicesTable(run []record.Result) *pageTable {
	byDevice := map[string][]*record.Result{}
	for i := range run {
		r := &run[i]
		if r.Scope != record.DeviceScope || len(r.Hosts) != 1 || len(r.Seconds) == 0 || stats.Median(r.Seconds) <= 0 {
			continue
		}
		key := strings.ReplaceAll(textfmt.SanitizeCell(r.Op), "_", " ") + "\x00" +
			textfmt.SanitizeCell(r.Config[record.DeviceName]) + "\x00" + textfmt.SanitizeCell(r.Memory)
		byDevice[key] = append(byDevice[key], r)
	}
	if len(byDevice) == 0 {
		return nil
	}
	t := &pageTable{Name: "Device tests", Label: "Device tests, " + run[0].Run,
		Caption: "GB/s of single devices. No traffic leaves the node.",
		Heads:   []string{"test", "device", "memory", "median", "slowest", "slowest node"}}
	gbps := func(r *record.Result) float64 { return float64(r.Bytes) / stats.Median(r.Seconds) / 1e9 }
	for _, key := range slices.Sorted(maps.Keys(byDevice)) {
		median := stats.Median(sliceutil.Map(byDevice[key], gbps))
		slowest := slices.MinFunc(byDevice[key], func(a, b *record.Result) int { return cmp.Compare(gbps(a), gbps(b)) })
		t.Rows = append(t.Rows, append(strings.Split(key, "\x00"),
			textfmt.Rate(median), textfmt.Rate(gbps(slowest)), textfmt.SanitizeNode(slowest.Hosts[0])))
	}
	return t
}

// diagnosisSubject names the faulty part, with its port if known: "gpu005 mlx5_2:1 (rail 2), sending".
func diagnosisSubject(d *record.Diagnosis) string {
	about := strings.Trim(strings.TrimPrefix(d.Subject, d.Node), " ,")
	if d.Port != "" {
		rail, rest, more := strings.Cut(about, ",")
		about = d.Port + " (" + rail + ")"
		if more {
			about += "," + rest
		}
	}
	return strings.TrimSpace(textfmt.SanitizeNode(d.Node) + " " + textfmt.Printable(about))
}
