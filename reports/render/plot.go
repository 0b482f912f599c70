package render

import (
	"bytes"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/guptarohit/asciigraph"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/terminal"
)

// Size of a plot without its axes. It fits a terminal of 80 by 24.
const (
	plotWidth  = 64
	plotHeight = 12
)

// maxPlotCurves is the number of colors and of symbols in plotOptions.
const maxPlotCurves = 6

// Plot draws busbw and time against size for a terminal. Both axes are logarithmic. There is a curve for each scope
// and engine. If the run compared algorithms, each scope has its own plots, with a curve for each.
func Plot(w io.Writer, results []record.Result) error {
	var b bytes.Buffer
	color := terminal.Colours(w)
	draw := func(head string, all []plotCurve) {
		for curves := range slices.Chunk(all, maxPlotCurves) {
			plotSizes(&b, head+": busbw, GB/s, against size", curves, color, (*record.Measurement).Busbw, textfmt.Rate)
			plotSizes(&b, head+": time against size", curves, color, func(m *record.Measurement) (float64, bool) {
				return m.Stats.Median, m.Timed && !m.HasWrongData() && m.Stats.Median > 0
			}, textfmt.Time)
		}
	}
	for _, s := range resultTables(record.Measurements(results)) {
		op, all := s.measurements[0].Op, s.byAlgorithm()
		var curves []plotCurve
		for _, scope := range s.scopes {
			if all.hasAlgorithms() {
				draw(textfmt.Words(op, scope), s.plotCurves(scope, "", all))
			} else {
				curves = append(curves, s.plotCurves(scope, scope, all)...)
			}
		}
		draw(textfmt.SanitizeCell(op), curves)
	}
	if b.Len() == 0 {
		b.WriteString("\nNothing to plot: an operation needs at least two sizes.\n")
	}
	_, err := w.Write(b.Bytes())
	return err
}

// plotCurve holds the fastest measurement of one scope and series at each size.
type plotCurve struct {
	name    string
	figures []*record.Measurement
}

// plotCurves returns the curves of a scope. Their names begin with prefix.
func (s *resultTable) plotCurves(scope, prefix string, all seriesList) []plotCurve {
	var out []plotCurve
	for _, v := range all {
		c := plotCurve{name: textfmt.Words(prefix, all.label(v))}
		for _, ofSize := range s.bySize() {
			if m := v.fastest(ofSize)[scope]; m != nil && m.RequestedBytes() > 0 && len(m.Pairs) == 0 {
				c.figures = append(c.figures, m)
			}
		}
		if len(c.figures) > 0 {
			out = append(out, c)
		}
	}
	return out
}

// plotSizes draws value against size. It draws nothing for fewer than two sizes.
func plotSizes(b *bytes.Buffer, title string, curves []plotCurve, color bool,
	value func(*record.Measurement) (float64, bool), text func(float64) string) {
	lo, hi := math.Inf(1), math.Inf(-1)
	for _, c := range curves {
		for _, m := range c.figures {
			x := math.Log2(float64(m.RequestedBytes()))
			lo, hi = min(lo, x), max(hi, x)
		}
	}
	if !(hi > lo) {
		return
	}
	var lines [][]float64
	var names []string
	for _, c := range curves {
		var xs, ys []float64
		for _, m := range c.figures {
			if v, ok := value(m); ok && v > 0 {
				xs, ys = append(xs, math.Log2(float64(m.RequestedBytes()))), append(ys, math.Log10(v))
			}
		}
		if len(xs) > 0 {
			lines, names = append(lines, resample(xs, ys, lo, hi, plotWidth)), append(names, c.name)
		}
	}
	if len(lines) == 0 {
		return
	}
	options := append(plotOptions(names, color),
		asciigraph.XAxisRange(lo, hi), asciigraph.XAxisTickCount(5),
		asciigraph.XAxisValueFormatter(func(x float64) string { return roundSize(math.Exp2(x)) }),
		asciigraph.YAxisValueFormatter(func(y float64) string { return text(math.Pow(10, y)) }))
	fmt.Fprintf(b, "\n%s\n%s\n", title, asciigraph.PlotMany(lines, options...))
}

// plotOptions distinguishes the curves by color, or by symbols if color is disabled.
func plotOptions(names []string, color bool) []asciigraph.Option {
	signs := []string{"*", "o", "+", "x", "#", "@"}
	options := []asciigraph.Option{asciigraph.Height(plotHeight)}
	if color {
		return append(options, asciigraph.SeriesColors(asciigraph.Blue, asciigraph.Orange, asciigraph.Purple,
			asciigraph.Green, asciigraph.Red, asciigraph.Teal),
			asciigraph.SeriesLegends(names...))
	}
	var sets []asciigraph.CharSet
	var key []string
	for i, n := range names {
		sign := signs[i%len(signs)]
		sets, key = append(sets, asciigraph.CreateCharSet(sign)), append(key, sign+" "+n)
	}
	return append(options, asciigraph.SeriesChars(sets...), asciigraph.Caption(strings.Join(key, "   ")))
}

// resample interpolates the points linearly at n positions from lo to hi. Positions outside the points get NaN.
func resample(xs, ys []float64, lo, hi float64, n int) []float64 {
	out := make([]float64, n)
	for i := range out {
		x := lo + (hi-lo)*float64(i)/float64(n-1)
		out[i] = math.NaN()
		for k := range xs {
			switch {
			case math.Abs(x-xs[k]) < 1e-9:
				out[i] = ys[k]
			case k > 0 && xs[k-1] < x && x < xs[k]:
				out[i] = ys[k-1] + (ys[k]-ys[k-1])*(x-xs[k-1])/(xs[k]-xs[k-1])
			}
		}
	}
	return out
}

// roundSize formats an approximate size for an axis label.
func roundSize(n float64) string {
	units := []string{"B", "KiB", "MiB", "GiB", "TiB"}
	u := 0
	for n >= 1000 && u < len(units)-1 {
		n, u = n/1024, u+1
	}
	return fmt.Sprintf("%.3g %s", n, units[u])
}
