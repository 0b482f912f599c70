package render

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/terminal"
)

// Live prints a line for each result as it is measured.
type Live struct {
	w       io.Writer
	skip    int // leading samples that the columns of the iterations leave out
	term    terminal.Terminal
	columns []liveColumn
	heading string          // of the previous row
	printed map[string]bool // remarks that were already printed
}

// liveColumn is a column of Live. Those with the highest dropOrder are dropped first to fit the terminal.
type liveColumn struct {
	heading   string
	width     int // negative aligns left
	dropOrder int
	cell      func(c *cells) string
}

func liveColumns() []liveColumn {
	return []liveColumn{
		{"SCOPE", -6, 0, func(c *cells) string { return c.scope }},
		{"ALGORITHM", -18, 0, func(c *cells) string { return c.algorithm }},
		{"TIME", 10, 0, func(c *cells) string { return c.time }},
		{"95% CI", 6, 3, func(c *cells) string { return c.interval }},
		{"TAIL", 10, 5, func(c *cells) string { return c.tail }},
		{"MIN", 10, 6, func(c *cells) string { return c.min }},
		{"MAX", 10, 6, func(c *cells) string { return c.max }},
		{"OUTLIERS", 8, 7, func(c *cells) string { return c.outliers }},
		{"ALGBW", 8, 4, func(c *cells) string { return c.algbw }},
		{"BUSBW", 8, 0, func(c *cells) string { return c.busbw }},
		{"SHARE", 6, 1, func(c *cells) string { return c.share }},
		{"#WRONG", 7, 2, func(c *cells) string { return c.wrong }},
	}
}

// NewLive returns a Live that prints to w. PerIteration adds the minimum, maximum and outliers of the iterations.
func NewLive(w io.Writer, o NCCLTestsOptions) *Live {
	l := &Live{w: w, skip: o.Skip, term: terminal.For(w), columns: liveColumns(), printed: map[string]bool{}}
	if !o.PerIteration {
		l.columns = slices.DeleteFunc(l.columns,
			func(c liveColumn) bool { return slices.Contains([]string{"MIN", "MAX", "OUTLIERS"}, c.heading) })
	}
	if o.Timestamps {
		l.columns = append(l.columns, liveColumn{"TIMESTAMP", -len(time.DateTime), 0, func(c *cells) string { return c.ended }})
	}
	for {
		width, maxOrder := sizeWidth+2, 0 // 2 for the mark " ?"
		for _, c := range l.columns {
			width, maxOrder = width+1+max(c.width, -c.width), max(maxOrder, c.dropOrder)
		}
		if width <= l.term.Width || maxOrder == 0 {
			return l
		}
		l.columns = slices.DeleteFunc(l.columns, func(c liveColumn) bool { return c.dropOrder == maxOrder })
	}
}

// sizeWidth is the width of the first column, enough for "1048577 B".
const sizeWidth = 9

// Row prints one result, after a heading if its operation or settings differ from the previous row. A remark is
// printed once, below the first row that it concerns.
func (l *Live) Row(r record.Result) error {
	var b bytes.Buffer
	m := record.MergeLaunches([]record.Result{r})
	place := m.Placement()
	if m.Root != nil && *m.Root > 0 {
		place += fmt.Sprintf(", root %d", *m.Root)
	}
	head := fmt.Sprintf("%s %s, %s, %s%s, launch %d", textfmt.SanitizeCell(m.Op), textfmt.Words(m.Dtype, m.Redop), place,
		textfmt.SanitizeCell(m.Mode), variantSuffix(&m), m.Launch)
	if head != l.heading {
		if l.heading != "" {
			b.WriteByte('\n')
		}
		l.heading = head
		l.term.Wrap(&b, "", "  ", head+"; BUSBW: GB/s")
		l.writeLine(&b, "SIZE", func(c liveColumn) string { return c.heading }, "")
	}
	c := formatCells(&m, l.term.Colour)
	c.ended = timestamp(r.Ended)
	if skip := skippable(l.skip, r.Seconds); skip > 0 {
		r.Seconds = r.Seconds[skip:]
		rest := formatCells(new(record.MergeLaunches([]record.Result{r})), false)
		c.tail, c.min, c.max, c.outliers = rest.tail, rest.min, rest.max, rest.outliers
	}
	if m.Auto {
		c.algorithm = "auto: " + c.algorithm
	}
	sign := ""
	if m.MarkedNoisy() {
		sign = " ?"
	}
	l.writeLine(&b, textfmt.Size(m.RequestedBytes()), func(col liveColumn) string { return col.cell(&c) }, sign)
	for _, text := range rowNotes(&m) {
		if !l.printed[text] {
			l.printed[text] = true
			l.term.Wrap(&b, "           ", "             ", text)
		}
	}
	if sign != "" && !l.printed[noisyMeaning] {
		l.printed[noisyMeaning] = true
		l.term.Wrap(&b, "           ", "             ", "?: "+noisyMeaning)
	}
	_, err := l.w.Write(b.Bytes())
	return err
}

// writeLine writes one row. Color codes do not count toward the width.
func (l *Live) writeLine(b *bytes.Buffer, size string, cell func(liveColumn) string, sign string) {
	pad := func(text string, width int) string {
		text = l.term.Text(text)
		if room := max(width, -width); !strings.HasPrefix(text, "\x1b") {
			text = terminal.Shorten(text, room)
		}
		blank := strings.Repeat(" ", max(0, max(width, -width)-terminal.Width(text)))
		if width < 0 {
			return text + blank
		}
		return blank + text
	}
	s := pad(size, sizeWidth)
	for _, c := range l.columns {
		s += " " + pad(cell(c), c.width)
	}
	b.WriteString(strings.TrimRight(s+sign, " ") + "\n")
}
