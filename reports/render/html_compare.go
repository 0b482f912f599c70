package render

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/compare"
	"busbw/reports/conclusion"
)

// pageComparison is the part of a page that shows a comparison or a sweep.
type pageComparison struct {
	Lines, Notes []string
	Affects      pageTable
	Sections     []pageSection
}

type pageSection struct {
	Table pageTable
	Foot  []string
	Chart *sidesChart // nil if there is nothing to draw
}

// sidesChart is the JSON data of a section's charts. Each side keeps its color in all of them.
type sidesChart struct {
	Series  []curve       `json:"series"`
	Changes []changePoint `json:"changes"`
}

type changePoint struct {
	Side        int         `json:"side"` // index of Series
	From        int64       `json:"from"` // bytes
	To          int64       `json:"to"`
	Change      float64     `json:"change"`
	Range       *[2]float64 `json:"range"`
	Significant bool        `json:"significant"`
	Untested    bool        `json:"untested,omitempty"`
	Text        string      `json:"text"`
}

// WriteComparison writes a comparison or a sweep as one self-contained HTML page.
func WriteComparison(w io.Writer, o *compare.Overview) error {
	c := &pageComparison{Lines: o.Lines, Notes: o.Notes}
	p := &page{Class: verdictClass(o.Conclusion.Verdict), About: []string{"compared with " + o.Sides[0]}, Comparison: c}
	c.Affects = pageTable{Name: o.Affects.Title, Label: "Rules", Heads: o.Affects.Heads, Rows: o.Affects.Rows, Words: true}
	if o.MeasuredOn != "" {
		p.About = append(p.About, o.MeasuredOn)
	}
	p.Title = "busbw, comparison with " + o.Sides[0]
	p.Heading, p.Summary = comparisonHeadline(o.Conclusion)
	for i := range o.Sections {
		s := &o.Sections[i]
		section := pageSection{Table: pageTable{Name: s.Title, Label: s.Title, Heads: s.Heads, Rows: s.Rows}, Foot: s.Foot}
		if len(s.Speeds)+len(s.Changes) > 0 {
			section.Chart, p.Charts = newSidesChart(s, o.Sides, o.TunerSide), true
		}
		c.Sections = append(c.Sections, section)
	}
	var b bytes.Buffer
	if err := p.write(&b); err != nil {
		return err
	}
	_, err := b.WriteTo(w)
	return err
}

// comparisonHeadline returns the heading of a page and the rows below it. Unless something failed, the heading is the title,
// with which the speed or the advice begins.
func comparisonHeadline(c conclusion.Conclusion) (heading string, summary []headerRow) {
	if c.Title != "" && c.Nodes == "" && c.Data == "" {
		rest := func(line string) string { return strings.TrimPrefix(strings.TrimPrefix(line, c.Title), "; ") }
		c.Speed, c.Advice = rest(c.Speed), rest(c.Advice)
		return headline(slices.Insert(c.Rows(), 0, [2]string{conclusion.SpeedLabel, c.Title}))
	}
	heading, summary = headline(c.Rows())
	if first, rest, ok := strings.Cut(heading, "; "); ok && c.Nodes == "" { // many sides make a long sentence
		return first, slices.Insert(summary, 0, headerRow{"also", rest})
	}
	return heading, summary
}

func newSidesChart(s *compare.Section, sides []string, tunerSide int) *sidesChart {
	colors := []string{"intra", "cross", "pairs", "global", "bad", "warn"} // of style.css
	c := &sidesChart{}
	for i, name := range sides {
		color := "ink"
		if i > 0 && i != tunerSide { // the file follows the winners' curves, so it is dashed, as the second series of this color
			color = colors[(i-1)%len(colors)]
		}
		c.Series = append(c.Series, curve{Name: name, Scope: color, Points: []curvePoint{}})
	}
	for _, v := range s.Speeds {
		p := curvePoint{Bytes: v.Bytes, Size: textfmt.Size(v.Bytes), Time: v.Seconds, Range: v.Interval, Bus: v.Busbw}
		p.Text = fmt.Sprintf("%s, %s: %s", sides[v.Side], p.Size, textfmt.Time(v.Seconds))
		if v.Busbw != nil {
			p.Text += ", busbw " + textfmt.Rate(*v.Busbw) + " GB/s"
			if r := v.Interval; r != nil && r[0] > 0 {
				p.BusLo, p.BusHi = new(*v.Busbw*v.Seconds/r[1]), new(*v.Busbw*v.Seconds/r[0])
			}
		}
		c.Series[v.Side].Points = append(c.Series[v.Side].Points, p)
	}
	for _, v := range s.Changes {
		c.Changes = append(c.Changes, changePoint{
			Side: v.Side, From: v.From, To: v.To, Change: v.Change, Range: v.Interval,
			Significant: v.Significant, Untested: v.Untested, Text: sides[v.Side] + ", " + v.Text,
		})
	}
	return c
}

// HasInsignificant reports whether any change was tested, and is not significant.
func (c *sidesChart) HasInsignificant() bool {
	return slices.ContainsFunc(c.Changes, func(p changePoint) bool { return !p.Significant && !p.Untested })
}

// HasUntested reports whether any change could not be tested.
func (c *sidesChart) HasUntested() bool {
	return slices.ContainsFunc(c.Changes, func(p changePoint) bool { return p.Untested })
}

// HasCurves reports whether any side has a speed to draw.
func (c *sidesChart) HasCurves() bool {
	return slices.ContainsFunc(c.Series, func(v curve) bool { return len(v.Points) > 0 })
}
