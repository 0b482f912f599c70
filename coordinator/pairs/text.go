package pairs

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/terminal"
)

// The most nodes that fit on a screen, as a matrix of numbers and as a heat map.
const (
	maxNumericNodes = 16
	maxHeatMapNodes = 160
)

// WriteText writes the report as text: the levels, the matrices, and the culprits with their evidence. If color is set,
// it uses ANSI colors.
func (r *Report) WriteText(w io.Writer, t *Table, color bool) error {
	var b strings.Builder
	if !r.HasOtherTraffic { // the disturbed pairs are its evidence
		t = cmp.Or(r.judged, t)
	}
	for _, lv := range r.Levels {
		fmt.Fprintf(&b, "%s: %s, typical %s, noise %s%.1f %%; slow means %s",
			lv.Label(), textfmt.Count(lv.Samples, "measurement"), formatGBps(lv.Typical), terminal.For(w).Text("±"),
			100*lv.Noise/lv.Typical, lv.Reasoning)
		if lv.Absolute > 0 && lv.Slow != lv.Absolute { // the threshold is not the limit
			fmt.Fprintf(&b, "; the limit is %s (%s)", formatGBps(lv.Absolute), lv.source)
		}
		if lv.singlePair != "" {
			b.WriteString("; " + lv.singlePair)
		}
		b.WriteByte('\n')
	}
	screen := terminal.OnScreen(w)
	var top strings.Builder
	top.WriteString(screen.WrapLongLines(b.String()))
	for _, lv := range r.Levels {
		for rail := range t.Rails {
			if lv.HasRail(rail) {
				t.writeMatrix(&top, lv, rail, color)
			}
		}
	}
	b.Reset()
	b.WriteByte('\n')
	for i := range r.Culprits {
		c := &r.Culprits[i]
		who := c.Subject()
		if c.Kind != All {
			who = c.What() + ": " + who
		}
		fmt.Fprintf(&b, "%s  %s: %s, expected %s (confidence: %s)\n", verdictWord(c.Verdict, color), who, c.got(), c.want(), c.Confidence)
		for _, why := range c.Why {
			fmt.Fprintf(&b, "      %s\n", why)
		}
		if c.Cause != "" {
			fmt.Fprintf(&b, "      cause: %s (confidence: %s)\n", c.Cause, c.CauseConfidence)
		}
		fmt.Fprintf(&b, "      fix: %s\n", c.Remedy())
	}
	for _, f := range r.Fabric {
		writeFinding(&b, f, color)
	}
	switch {
	case len(r.Culprits) == 0 && len(r.Good()) == 0:
		fmt.Fprintf(&b, "unknown: no straggler, but %s\n", cmp.Or(r.Doubt, "no node passed"))
	case len(r.Culprits) > 0 && !r.Found():
		b.WriteString("unknown: these measurements neither confirm nor rule out a fault\n")
	case len(r.Culprits) == 0 && r.Open != nil:
		fmt.Fprintf(&b, "nothing is flagged, but %s\n", r.Open)
	case len(r.Culprits) == 0:
		what := "node, NIC, cable or path"
		if t.GPUs {
			what = "GPU or link"
		}
		fmt.Fprintf(&b, "no slow %s was found\n", what)
	}
	if len(r.Good()) > 0 && len(r.Good()) < len(t.Nodes) {
		fmt.Fprintf(&b, "passed: %s\n", strings.Join(r.Good(), " "))
	}
	for _, n := range r.Notes {
		fmt.Fprintf(&b, "note: %s\n", n)
	}
	if len(r.Next) > 0 && !t.GPUs {
		what := "to confirm, measure each of these alone:"
		if slices.ContainsFunc(r.Culprits, func(c Culprit) bool { return c.Verdict == record.Unknown }) || len(r.Culprits) == 0 {
			what = "to decide, measure each of these alone:"
		}
		fmt.Fprintln(&b, what)
		for i, p := range r.Next {
			if i == 10 {
				fmt.Fprintf(&b, "  … and %d more\n", len(r.Next)-i)
				break
			}
			fmt.Fprintf(&b, "  %s\n", p.Name)
		}
	}
	_, err := io.WriteString(w, top.String()+screen.WrapLongLines(b.String()))
	return err
}

// writeFinding writes a finding about the fabric in the layout of a culprit.
func writeFinding(b *strings.Builder, f record.Finding, color bool) {
	fmt.Fprintf(b, "%s  %s: %s", verdictWord(f.Verdict, color), f.Subject, f.Got)
	if f.Want != "" {
		fmt.Fprintf(b, ", expected %s", f.Want)
	}
	b.WriteByte('\n')
	for _, e := range f.Evidence {
		fmt.Fprintf(b, "      %s\n", e.Value)
	}
	if f.Remedy != "" {
		fmt.Fprintf(b, "      fix: %s\n", f.Remedy)
	}
}

// PageTables returns the bandwidths of each direction for the HTML report.
func (t *Table) PageTables() (out []conclusion.PairTable) {
	for _, w := range directions() {
		p := conclusion.PairTable{Title: t.Title, Nodes: t.Nodes, Both: w == Both, Undirected: t.Undirected, GBps: cellsOf(t.routes(w), w)}
		if len(p.GBps) > 0 {
			out = append(out, p)
		}
	}
	return out
}

// cellsOf returns the GB/s by row, column and rail.
func cellsOf(routes []route, w Direction) map[[3]int]float64 {
	cells := map[[3]int]float64{}
	for _, r := range routes {
		cells[[3]int{r.a, r.b, r.rail}] = r.value()
		if w == Both {
			cells[[3]int{r.b, r.a, r.rail}] = r.value()
		}
	}
	return cells
}

func verdictWord(v record.Verdict, color bool) string {
	word := strings.ToUpper(string(v))
	if color && v != record.Pass {
		return colorize(word, v == record.Fail)
	}
	return word
}

func colorize(s string, fail bool) string {
	if fail {
		return "\x1b[1;31m" + s + "\x1b[0m"
	}
	return "\x1b[33m" + s + "\x1b[0m"
}

// writeMatrix writes the matrix of one rail and direction: as numbers if they fit, else as a heat map.
func (t *Table) writeMatrix(b *strings.Builder, lv Level, rail int, color bool) {
	n := len(t.Nodes)
	if n > maxHeatMapNodes {
		if rail == 0 {
			fmt.Fprintf(b, "%s: %d nodes do not fit on a screen; --format json has every pair\n", lv.Label(), n)
		}
		return
	}
	routes := sliceutil.Filter(t.routes(lv.Direction), func(r route) bool { return r.rail == rail })
	cells := cellsOf(routes, lv.Direction)
	if len(cells) == 0 {
		return
	}
	b.WriteByte('\n')
	if t.Rails > 1 {
		fmt.Fprintf(b, "rail %d, ", rail)
	}
	fmt.Fprintf(b, "%s, GB/s", lv.Label())
	if lv.Direction == OneWay {
		b.WriteString(" (row sends to column)")
	}
	if slices.ContainsFunc(routes, func(r route) bool { return r.timesAlone > 0 && r.concurrent > 0 }) {
		b.WriteString(", best of repeated measurements")
	}
	if t.uncontended {
		b.WriteString(", without pairs that shared a link")
	}
	wide := 0
	for _, name := range t.Nodes {
		wide = max(wide, utf8.RuneCountInString(name))
	}
	pad := func(s string) string { return s + strings.Repeat(" ", wide-utf8.RuneCountInString(s)) }
	switch {
	case n <= maxNumericNodes:
		b.WriteString("\n" + pad(""))
		cell := max(7, wide+1)
		for _, v := range cells {
			cell = max(cell, len(strings.TrimSuffix(formatGBps(v), " GB/s"))+1)
		}
		for _, name := range t.Nodes {
			fmt.Fprintf(b, "%*s", cell, name)
		}
		for i, name := range t.Nodes {
			b.WriteString("\n" + pad(name))
			for j := range t.Nodes {
				v, ok := cells[[3]int{i, j, rail}]
				text := "—"
				if i == j {
					text = ""
				} else if ok {
					text = strings.TrimSuffix(formatGBps(v), " GB/s")
					if v <= FailedGBps {
						text = "0"
					}
				}
				text = strings.Repeat(" ", max(0, cell-utf8.RuneCountInString(text))) + text
				if ok && v < lv.Slow && color {
					text = colorize(text, v < 0.8*lv.Typical)
				}
				b.WriteString(text)
			}
		}
	default:
		b.WriteString("; · normal, - slow, ░ under 85 % of typical, ▒ under 65 %, █ under 40 %, blank: not measured\n")
		for i, name := range t.Nodes {
			b.WriteString("\n" + pad(name) + " ")
			for j := range t.Nodes {
				v, ok := cells[[3]int{i, j, rail}]
				m := heatSymbol(v, ok, lv)
				if color && ok && v < lv.Slow {
					m = colorize(m, v < 0.8*lv.Typical)
				}
				b.WriteString(m)
			}
		}
	}
	b.WriteByte('\n')
}

// heatSymbol returns a cell of the heat map. Slower is darker.
func heatSymbol(v float64, ok bool, lv Level) string {
	switch {
	case !ok:
		return " "
	case v >= lv.Slow:
		return "·"
	case v >= 0.85*lv.Typical:
		return "-"
	case v >= 0.65*lv.Typical:
		return "░"
	case v >= 0.40*lv.Typical:
		return "▒"
	}
	return "█"
}
