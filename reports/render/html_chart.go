package render

import (
	"fmt"
	"math"
	"slices"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// chart is the JSON data that page.js draws. Absent numbers are null.
type chart struct {
	Series []curve        `json:"series"`
	Dist   []distribution `json:"dist"`
}

// curve is the results of one scope and algorithm, by size.
type curve struct {
	Name   string       `json:"name"`
	Scope  string       `json:"scope"`
	Points []curvePoint `json:"points"`
	Limits [][2]float64 `json:"limits"` // bytes, GB/s
}

type curvePoint struct {
	Bytes  int64       `json:"bytes"`
	Size   string      `json:"size"`
	Time   float64     `json:"time"` // seconds
	Range  *[2]float64 `json:"range"`
	Bus    *float64    `json:"bus"` // GB/s
	BusLo  *float64    `json:"busLo"`
	BusHi  *float64    `json:"busHi"`
	Text   string      `json:"text"` // tooltip
	Unsure bool        `json:"unsure"`
}

// distribution holds the box plots of one size.
type distribution struct {
	Size string    `json:"size"`
	Rows []boxPlot `json:"rows"`
}

type boxPlot struct {
	Name string     `json:"name"`
	N    int        `json:"n"`
	Box  [5]float64 `json:"box"`  // whisker, quartile, median, quartile, whisker, in seconds
	Dots []float64  `json:"dots"` // beyond the whiskers, at most maxDots
}

// maxDots keeps the page of a large run small.
const maxDots = 60

func (s *resultTable) chart(samples map[string][]float64) chart {
	c := chart{Series: []curve{}, Dist: []distribution{}}
	at := map[string]int{}
	for _, ofSize := range s.bySize() {
		d := distribution{Size: textfmt.Size(ofSize[0].NominalBytes())}
		for _, m := range ofSize {
			key := textfmt.SanitizeCell(m.Scope) + " " + s.algorithm(m)
			switch { // auto is one curve per scope, whichever algorithms it chose
			case s.auto:
				key = textfmt.SanitizeCell(m.Scope)
			case m.Auto:
				key = textfmt.SanitizeCell(m.Scope) + " auto"
			}
			i, ok := at[key]
			if !ok {
				i = len(c.Series)
				at[key] = i
				c.Series = append(c.Series, curve{Name: key, Scope: textfmt.SanitizeCell(m.Scope)})
			}
			if p, ok := newCurvePoint(m, s.algorithm(m)); ok {
				c.Series[i].Points = append(c.Series[i].Points, p)
			}
			if m.ReliableLimit() != nil {
				c.Series[i].Limits = append(c.Series[i].Limits, [2]float64{float64(m.RequestedBytes()), m.Ceiling().GBps})
			}
			if m.Timed && !m.IsPrediction() && !m.IsSummary() { // a single number has no distribution
				b := newBoxPlot(samples[m.Key()])
				b.Name = key
				d.Rows = append(d.Rows, b)
			}
		}
		if len(d.Rows) > 0 {
			c.Dist = append(c.Dist, d)
		}
	}
	c.Series = slices.DeleteFunc(c.Series, func(v curve) bool { return len(v.Points) == 0 })
	if !slices.ContainsFunc(c.Series, func(v curve) bool { return len(v.Points) > 1 }) {
		c.Series = []curve{} // a curve needs two sizes
	}
	return c
}

func newCurvePoint(m *record.Measurement, algorithm string) (p curvePoint, ok bool) {
	if !m.Timed || m.HasWrongData() || m.Stats.Median <= 0 {
		return p, false
	}
	p = curvePoint{Bytes: m.NominalBytes(), Size: m.SizeText(), Time: roundForChart(m.Stats.Median)}
	c := formatCells(m, false)
	p.Text = fmt.Sprintf("%s, %s: %s, busbw %s GB/s", algorithm, p.Size, c.time, c.busbw)
	if c.interval != textfmt.None {
		p.Text += " ± " + c.interval
	}
	if c.share != textfmt.None {
		p.Text += ", " + c.share + " of the ceiling"
	}
	p.Unsure = m.Unsettled() || m.Skewed()
	if p.Unsure {
		p.Text += " (noisy)"
	}
	bus, valid := m.Busbw()
	if valid {
		p.Bus = new(roundForChart(bus))
	}
	if r := m.Stats.Interval; r != nil && r[0] > 0 {
		p.Range = &[2]float64{roundForChart(r[0]), roundForChart(r[1])}
		if valid {
			p.BusLo, p.BusHi = new(roundForChart(bus*m.Stats.Median/r[1])), new(roundForChart(bus*m.Stats.Median/r[0]))
		}
	}
	return p, true
}

// newBoxPlot returns Tukey's box plot. The whiskers reach the last sample within 1.5 interquartile ranges.
func newBoxPlot(sample []float64) (b boxPlot) {
	sorted := slices.Sorted(slices.Values(sample))
	b.N, b.Dots = len(sorted), []float64{}
	if b.N == 0 {
		return b
	}
	q1, q3 := stats.NearestRank(sorted, 0.25), stats.NearestRank(sorted, 0.75)
	fence := 1.5 * (q3 - q1)
	lo := slices.IndexFunc(sorted, func(x float64) bool { return x >= q1-fence })
	hi := len(sorted) - 1
	for sorted[hi] > q3+fence {
		hi--
	}
	for i, v := range []float64{sorted[lo], q1, stats.MedianOfSorted(sorted), q3, sorted[hi]} {
		b.Box[i] = roundForChart(v)
	}
	out := append(slices.Clone(sorted[:lo]), sorted[hi+1:]...)
	step := max(1, (len(out)+maxDots-1)/maxDots)
	for i := len(out) - 1; i >= 0; i -= step { // always include the slowest
		b.Dots = append(b.Dots, roundForChart(out[i]))
	}
	return b
}

// roundForChart rounds to four significant digits, which keeps the page of a large run small.
func roundForChart(v float64) float64 {
	if v == 0 || math.IsInf(v, 0) || math.IsNaN(v) {
		return v
	}
	scale := math.Pow(10, 3-math.Floor(math.Log10(math.Abs(v))))
	return math.Round(v*scale) / scale
}
