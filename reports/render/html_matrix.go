package render

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/stats/straggler"
)

// The pair matrix is a heat map with senders in rows and receivers in columns. Its heading and the highlighted
// nodes come from a straggler.PairVerdict. Without a verdict, it shows the range of values and flags nothing.

// pageMatrix is a pair matrix as the template draws it, without a script.
type pageMatrix struct {
	Title  string
	What   string // what a cell measures
	From   string // heading of the rows
	To     string // heading of the columns
	Side   int    // cells per row
	Rails  int    // rails per node; a cell shows the slowest
	Many   bool   // too many cells to show numbers on a small screen
	Bands  string // SVG path behind the rows and columns of flagged nodes
	Wide   int    // length of the longest label, in characters
	Heat   []pageHeat
	Rows   []pageTick
	Cols   []pageTick
	Values []pageTick
	Key    []pageHeat
	Worst  *pageTable // the shaded cells, slowest first; nil if there are none
}

// pageHeat is the SVG path of all cells of one shade, or the legend entry for that shade.
type pageHeat struct{ Class, Text string }

// pageTick is a label. At and Down are percentages of the side, from the left and from the top.
type pageTick struct {
	At, Down float64
	Text     string
	Slow     bool
}

const (
	maxNumbered     = 16   // nodes up to which cells show their values
	maxNamed        = 20   // nodes up to which every row has a label
	maxCells        = 256  // cells per row; with more nodes, a cell shows the slowest of several pairs
	maxLabelWidth   = 20   // characters
	maxSlowPaths    = 20   // rows in the table of the slowest paths
	maxLatencyBytes = 4096 // messages up to this size measure latency
)

const (
	oneWayCaption   = "GB/s, one direction at a time"
	bothWaysCaption = "GB/s each way, both directions at once"
	perPairCaption  = "GB/s per pair"
	latencyCaption  = "small-message latency"
)

// matrixCell is the slowest rail between a sender and a receiver.
type matrixCell struct {
	pairPath
	value float64
	shade int // 0 to 3
}

// pageMatrices returns the matrices of all pair tests. Those with shaded cells come first. Among them, the
// unidirectional test leads, because it separates senders from receivers.
func pageMatrices(results []record.Result, a *conclusion.Attachments) []*pageMatrix {
	failed := a.Conclude(results).Verdict == record.Fail
	var out []*pageMatrix
	for _, q := range append(measuredMatrices(results), attachedMatrices(a)...) {
		verdict := q.findVerdict(a.PairVerdicts)
		if failed && verdict.Passed {
			// The pairs were judged against each other. A stored acceptance may have failed them against a profile.
			verdict.Summary = ""
		}
		if len(a.Accepted) > 0 && verdict.Nodes == nil && !q.latency {
			verdict.Nodes = q.flaggedNodes(a.Findings)
		}
		out = append(out, q.page(verdict))
	}
	order := func(m *pageMatrix) int {
		captions := []string{oneWayCaption, bothWaysCaption, perPairCaption, latencyCaption}
		i := slices.Index(captions, m.What)
		if m.Worst == nil {
			i += len(captions)
		}
		return i
	}
	slices.SortStableFunc(out, func(a, b *pageMatrix) int { return order(a) - order(b) })
	return out
}

// colorScale maps values to the four shades of a matrix.
type colorScale struct {
	label     string // of the reference value
	reference float64
	limits    []float64 // a value slower than limits[i] has at least shade i+1
}

// colorScale starts the first shade where the verdict calls a pair slow. All other limits are only colors.
func (q *pairMatrix) colorScale(verdict straggler.PairVerdict) colorScale {
	if typical, slow := verdict.Typical, verdict.SlowBelow; typical > 0 {
		return colorScale{"typical", typical, []float64{slow, min(slow, 0.75*typical), min(slow, 0.5*typical)}}
	}
	median := stats.Median(slices.Collect(maps.Values(q.best)))
	if q.latency {
		return colorScale{"median", median, []float64{1.25 * median, 1.75 * median, 3 * median}}
	}
	return colorScale{"median", median, []float64{0.9 * median, 0.75 * median, 0.5 * median}}
}

// cells returns the slowest rail of each pair, sorted by sender and receiver.
func (q *pairMatrix) cells(scale colorScale) []matrixCell {
	var cells []matrixCell
	for path, value := range q.best {
		c := matrixCell{pairPath: path, value: value}
		for _, limit := range scale.limits {
			if q.compare(value, limit) < 0 {
				c.shade++
			}
		}
		cells = append(cells, c)
	}
	slices.SortFunc(cells, func(a, b matrixCell) int {
		return cmp.Or(a.from-b.from, a.to-b.to, q.compare(a.value, b.value), a.rail-b.rail)
	})
	return slices.CompactFunc(cells, func(a, b matrixCell) bool { return a.from == b.from && a.to == b.to })
}

func (q *pairMatrix) page(verdict straggler.PairVerdict) *pageMatrix {
	m := &pageMatrix{What: oneWayCaption, From: "from (sender)", To: "to (receiver)"}
	if q.bidirectional {
		m.What, m.From, m.To = bothWaysCaption, "between this node", "and this one"
	}
	if q.bidirectional && q.undirected {
		m.What = perPairCaption
	}
	if q.latency {
		m.What = latencyCaption
	}
	for path := range q.best {
		m.Rails = max(m.Rails, path.rail+1)
	}
	m.Title = cmp.Or(textfmt.SanitizeText(verdict.Summary), q.rangeTitle())
	if q.title != "" {
		m.Title = textfmt.SanitizeCell(q.title) + ": " + m.Title
	}

	scale := q.colorScale(verdict)
	cells := q.cells(scale)
	m.drawCells(q, cells, scale)
	m.drawNodes(q, verdict.Nodes)
	shaded := q.shadedCells(cells)
	m.Worst = q.slowestPaths(m, shaded, scale)

	printed := shaded[:min(len(shaded), maxSlowPaths)]
	if len(q.hosts) <= maxNumbered {
		printed = cells
	}
	m.Key = q.legend(scale, printed)
	if marks := q.contentionMarks(shaded); marks != "" {
		m.Heat = append(m.Heat, pageHeat{contendedClass, marks})
		m.Key = append(m.Key, pageHeat{contendedClass, "slow while other pairs ran; other slow cells were measured alone"})
	}
	if n := len(q.hosts); len(cells) < n*(n-1) {
		m.Key = append(m.Key, pageHeat{"blank", "not measured"})
	}
	if m.Bands != "" {
		m.Key = append(m.Key, pageHeat{"band", "row or column of a slow node"})
	}
	return m
}

const contendedClass = "contended"

// contentionMarks returns the SVG path of a corner in each of the cells that was measured while other pairs ran. Such a
// pair may have shared an uplink. A fast one has not suffered from that, so only slow cells need the mark.
func (q *pairMatrix) contentionMarks(slow []matrixCell) string {
	var path strings.Builder
	drawn, each := map[pairPath]bool{}, q.nodesPerCell()
	for _, c := range slow { // slowest first, so the one that a cell shows decides
		at := pairPath{from: c.from / each, to: c.to / each}
		if !drawn[at] && q.contended[c.pairPath] {
			fmt.Fprintf(&path, "M%d %dh.3l-.3.3z", at.to, at.from)
		}
		drawn[at] = true
	}
	return path.String()
}

// rangeTitle returns a heading that states the range of the values and no verdict.
func (q *pairMatrix) rangeTitle() string {
	values := slices.Collect(maps.Values(q.best))
	what := "Pair bandwidth"
	if q.latency {
		what = "Pair latency"
	}
	low, high := q.number(slices.Min(values)), q.number(slices.Max(values))
	title := fmt.Sprintf("%s: %s to %s %s", what, low, high, q.unit())
	if low == high {
		title = fmt.Sprintf("%s: %s %s", what, high, q.unit())
	}
	if !q.latency && straggler.SinglePair.Slow(q.slowest, slices.Min(values)) {
		title += fmt.Sprintf(" at best, and %s in the slowest test", q.number(q.slowest))
	}
	return title
}

// nodesPerCell returns how many nodes share a row of the drawing.
func (q *pairMatrix) nodesPerCell() int { return (len(q.hosts) + maxCells - 1) / maxCells }

func (m *pageMatrix) drawCells(q *pairMatrix, cells []matrixCell, scale colorScale) {
	n, each := len(q.hosts), q.nodesPerCell()
	m.Side = (n + each - 1) / each
	m.Many = m.Side > maxNumbered/2
	shades := slices.Repeat([]int{-1}, m.Side*m.Side) // row-major; -1 is not measured
	for _, c := range cells {
		i := c.from/each*m.Side + c.to/each
		shades[i] = max(shades[i], c.shade)
		if n <= maxNumbered {
			label := pageTick{At: cellCenter(c.to, n), Down: cellCenter(c.from, n), Text: q.numberUnlike(c.value, scale.limits), Slow: c.shade > 1}
			m.Values = append(m.Values, label)
		}
	}
	size := "1"
	if m.Side <= 4*maxNumbered {
		size = ".94" // leave a gap between large cells
	}
	for shade := range 4 {
		var path strings.Builder
		for i, s := range shades {
			if s == shade {
				fmt.Fprintf(&path, "M%d %dh%sv%sh-%sz", i%m.Side, i/m.Side, size, size, size)
			}
		}
		if path.Len() > 0 {
			m.Heat = append(m.Heat, pageHeat{fmt.Sprintf("h%d", shade), path.String()})
		}
	}
}

// drawNodes labels the rows and columns, and highlights those of the flagged nodes.
func (m *pageMatrix) drawNodes(q *pairMatrix, flagged []straggler.SlowNode) {
	var senders, receivers []int
	var bands strings.Builder
	for _, node := range flagged {
		if node.Index < 0 || node.Index >= len(q.hosts) {
			continue
		}
		if node.Sending {
			senders = append(senders, node.Index)
			fmt.Fprintf(&bands, "M0 %dh%dv1H0z", node.Index/q.nodesPerCell(), m.Side)
		}
		if node.Receiving {
			receivers = append(receivers, node.Index)
			fmt.Fprintf(&bands, "M%d 0h1v%dh-1z", node.Index/q.nodesPerCell(), m.Side)
		}
	}
	m.Bands = bands.String()
	m.Rows = q.ticks(senders)
	m.Cols = q.ticks(receivers)
	for _, t := range slices.Concat(m.Rows, m.Cols) {
		m.Wide = max(m.Wide, min(utf8.RuneCountInString(t.Text), maxLabelWidth))
	}
}

func cellCenter(i, n int) float64 { return percent(float64(i)+0.5, float64(n)) }

// ticks returns the labels of one axis. If there are too many nodes to name all, it names the ends of each range of
// flagged nodes, and others for orientation where there is room.
func (q *pairMatrix) ticks(flagged []int) []pageTick {
	const minDistance = 4.5 // between two labels, in percent of the side
	var out []pageTick
	n := len(q.hosts)
	add := func(i int) {
		t := pageTick{At: cellCenter(i, n), Text: q.hosts[i], Slow: slices.Contains(flagged, i)}
		if !slices.ContainsFunc(out, func(o pageTick) bool { return math.Abs(o.At-t.At) < minDistance }) {
			out = append(out, t)
		}
	}
	if n <= maxNamed {
		for i := range n {
			add(i)
		}
		return out
	}
	for _, r := range textfmt.Ranges(slices.Sorted(slices.Values(flagged))) {
		add(r.First)
		add(r.Last)
	}
	for i := 0; i < n; i += (n + 7) / 8 {
		add(i)
	}
	add(n - 1)
	return out
}

// legend returns the key to the shades. printed are the cells whose values the page shows.
func (q *pairMatrix) legend(scale colorScale, printed []matrixCell) []pageHeat {
	values := append([]float64{scale.reference}, scale.limits...)
	for _, c := range printed {
		values = append(values, c.value)
	}
	side := "below"
	if q.latency {
		side = "above"
	}
	key := []pageHeat{{"h0", fmt.Sprintf("%s: %s %s", scale.label, q.numberUnlike(scale.reference, scale.limits), q.unit())}}
	for i, limit := range scale.limits {
		if i+1 < len(scale.limits) && scale.limits[i+1] == limit {
			continue // no cell has this shade
		}
		key = append(key, pageHeat{fmt.Sprintf("h%d", i+1), fmt.Sprintf("%s %s %s", side, q.numberUnlike(limit, values), q.unit())})
	}
	return key
}

// shadedCells returns the cells that have a shade, slowest first.
func (q *pairMatrix) shadedCells(cells []matrixCell) []matrixCell {
	shaded := slices.DeleteFunc(slices.Clone(cells), func(c matrixCell) bool { return c.shade == 0 })
	slices.SortStableFunc(shaded, func(a, b matrixCell) int { return q.compare(a.value, b.value) })
	return shaded
}

// slowestPaths lists the first of the shaded cells. It returns nil if there are none.
func (q *pairMatrix) slowestPaths(m *pageMatrix, shaded []matrixCell, scale colorScale) *pageTable {
	if len(shaded) == 0 {
		return nil
	}
	t := &pageTable{Name: "Slowest paths", Heads: []string{"from", "to", "port", q.unit()}}
	for _, c := range shaded[:min(len(shaded), maxSlowPaths)] {
		t.Rows = append(t.Rows, []string{q.hosts[c.from], q.hosts[c.to], q.port(c.from, c.rail), q.numberUnlike(c.value, scale.limits)})
	}
	t.Caption = fmt.Sprintf("%d of the %s in the matrix", len(t.Rows), textfmt.Count(len(shaded), "shaded path"))
	t.Label = t.Name + ", " + m.What
	return t
}

func (q *pairMatrix) unit() string {
	if q.latency {
		return "µs"
	}
	return "GB/s"
}

// numberUnlike is like number, with more digits if v would look equal to one of the others that differs from it.
func (q *pairMatrix) numberUnlike(v float64, others []float64) string {
	const roundingError = 1e-9 // relative; a limit is a product
	factor := 1.0
	if q.latency {
		factor = 1e6
	}
	short := q.number(v)
	text := short
	for _, o := range others {
		if math.Abs(v-o) <= roundingError*v || q.number(o) != short {
			continue
		}
		if long, _ := textfmt.Distinct(factor*v, factor*o); len(long) > len(text) {
			text = long
		}
	}
	return text
}

// number formats a value in q's unit, short enough for a cell.
func (q *pairMatrix) number(v float64) string {
	if q.latency {
		v *= 1e6
	}
	switch {
	case v >= 99.95:
		return fmt.Sprintf("%.0f", v)
	case v >= 9.995:
		return fmt.Sprintf("%.1f", v)
	}
	return textfmt.Rate(v)
}
