package parse

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"busbw/coordinator/pairs"
	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/textio"
)

// columns holds the index of each known column of a table, or -1 if the table lacks it.
type columns struct {
	a, b, pair, rail, value, bytes, op, unit, status, reverse, gpus, wrong int

	title string // of the bandwidth column, if it is one of several tests
}

// test returns the name of the test that a row belongs to. Different tests are not compared.
func (c columns) test(t *textio.Table, row textio.Row) string {
	name := cell(row, c.op)
	if c.gpus >= 0 {
		name += " " + t.Columns[c.gpus] + "=" + row.Cells[c.gpus]
	}
	if c.title != "" {
		name += " " + c.title
	}
	return strings.TrimSpace(name)
}

// normalizeHeader returns a column name in lower case, without separators.
func normalizeHeader(s string) string {
	return strings.ToLower(strings.NewReplacer("_", "", "-", "", " ", "", ".", "").Replace(s))
}

func headerIn(names ...string) func(string) bool {
	return func(s string) bool { return slices.Contains(names, normalizeHeader(s)) }
}

// parseHeaded parses a table with a header. known is false if the header names no bandwidth and is really a title.
func (p *textParser) parseHeaded(t *textio.Table) (known bool, err error) {
	c := columns{
		a: t.Column(headerIn("a", "src", "source", "from", "sender", "client", "nodea", "node1", "hosta",
			"host1", "node", "host", "srcnode", "srchost", "sourcenode", "sourcehost", "hostname1", "left")),
		b: t.Column(headerIn("b", "dst", "dest", "destination", "to", "target", "receiver", "server", "nodeb", "node2",
			"hostb", "host2", "peer", "dstnode", "dsthost", "destnode", "desthost", "hostname2", "right", "partner")),
		pair:   t.Column(headerIn("pair", "nodes", "hosts", "nodepair", "hostpair", "nodelist", "hostlist", "link", "path")),
		rail:   t.Column(headerIn("rail", "hca", "nic", "dev", "device", "port", "ibdev")),
		bytes:  t.Column(func(s string) bool { return sizeColumn.MatchString(normalizeHeader(s)) }),
		wrong:  t.Column(headerIn("wrong", "#wrong", "nwrong", "numwrong", "wrongcount", "outofbounds")),
		op:     t.Column(headerIn("op", "test", "operation", "collective", "benchmark")),
		gpus:   t.Column(headerIn("g", "gpus", "ngpus", "numgpus", "gpuspernode", "ranks", "nranks", "ppn")),
		value:  bandwidthColumn(t.Columns),
		unit:   t.Column(headerIn("unit", "units", "bwunit", "bandwidthunit")),
		status: t.Column(headerIn("status", "state", "result", "outcome", "verdict")),
	}
	if c.value < 0 && (c.a >= 0 && c.b >= 0 || c.pair >= 0) && !p.inLatencies {
		c.value = t.Column(isSeriesHeader)
	}
	if c.value < 0 {
		return p.rejectLatencies(t), nil
	}
	if p.dropTotals(t, c); len(t.Rows) == 0 {
		return true, nil
	}
	if !slices.ContainsFunc(t.Rows, func(row textio.Row) bool { return cell(row, c.gpus) != cell(t.Rows[0], c.gpus) }) {
		c.gpus = -1
	}
	c.reverse = p.reverseColumn(t, c.value)
	if (c.a < 0 || c.b < 0) && c.pair >= 0 && !slices.ContainsFunc(t.Rows, func(row textio.Row) bool {
		_, _, ok := splitPair(row.Cells[c.pair])
		return !ok
	}) {
		c.a, c.b = c.pair, c.pair
	}
	p.hasHeader = p.hasHeader || c.a >= 0 && c.b >= 0
	if c.a < 0 || c.b < 0 {
		c.a, c.b = guessNodeColumns(t, c)
	}
	if c.a < 0 || c.b < 0 {
		p.missing = fmt.Errorf(
			"line %d: the columns %s have a bandwidth but no two nodes: expected two columns such as src and dst: %w",
			max(1, t.Rows[0].Line-1), strings.Join(t.Columns, ", "), ErrNoTable)
		return true, nil
	}
	if err := checkMergedNodes(t, c); err != nil {
		return true, err
	}
	if err := checkShiftedColumns(t, c); err != nil {
		return true, err
	}
	return true, p.parseBandwidthColumns(t, c)
}

// checkMergedNodes refuses a table in which many rows lack one of their nodes, as merged cells and pivot tables are saved.
func checkMergedNodes(t *textio.Table, c columns) error {
	for _, column := range []int{c.a, c.b} {
		line, blanks := 0, 0
		for _, row := range t.Rows {
			if row.Cells[column] == "" && row.Cells[c.value] != "" {
				line, blanks = cmp.Or(line, row.Line), blanks+1
			}
		}
		if blanks > 1 && 4*blanks > len(t.Rows) {
			return fmt.Errorf("the column %s, line %d: no node in %d rows: unmerge the cells, and repeat the name in each row",
				t.Columns[column], line, blanks)
		}
	}
	return nil
}

// bandwidthColumn returns the index of the bandwidth column, or -1. It prefers bus bandwidth to other kinds, means
// to extremes, and current values to baselines.
func bandwidthColumn(names []string) int {
	best, most := -1, 0
	for i, s := range names {
		if k := bandwidthRank(s); k > most {
			best, most = i, k
		}
	}
	return best
}

// bandwidthRank returns how well a column's name fits a measured bandwidth, or 0 if it does not.
func bandwidthRank(name string) (k int) {
	n := normalizeHeader(name)
	_, unit := unitOf("x " + name)
	switch {
	case strings.Contains(n, "busbw"):
		k = 8
	case strings.Contains(n, "algbw"):
		k = 5
	case unit, strings.Contains(n, "bandwidth"), strings.Contains(n, "bw"), strings.Contains(n, "gbps"),
		strings.Contains(n, "throughput"), n == "gb" || n == "gbs":
		k = 6
	case headerIn("value", "result", "rate", "speed")(name):
		k = 3
	}
	if baselineColumn.MatchString(n) {
		k = min(k, 4)
	}
	for _, extreme := range []string{"min", "max", "peak", "limit", "want", "expected", "threshold", "theoretical", "std", "dev"} {
		if k > 1 && strings.Contains(n, extreme) {
			k = 1
		}
	}
	return k
}

// guessNodeColumns returns two columns whose cells are names of the same pattern, whatever their headers, or -1,
// -1.
func guessNodeColumns(t *textio.Table, c columns) (a, b int) {
	taken := append(dateColumns(t), c.value, c.rail, c.bytes, c.op)
	for i := range t.Columns {
		for j := i + 1; j < len(t.Columns); j++ {
			if !slices.Contains(taken, i) && !slices.Contains(taken, j) &&
				!slices.ContainsFunc(t.Rows, func(row textio.Row) bool {
					x, y := row.Cells[i], row.Cells[j]
					return t.IsValue(x) || x == "" || textio.NamePattern(x) != textio.NamePattern(y)
				}) {
				return i, j
			}
		}
	}
	return -1, -1
}

// parseRows parses the rows of a table with known columns. It keeps the largest size, and makes a table of each
// test.
func (p *textParser) parseRows(t *textio.Table, c columns) error {
	p.seen += len(t.Rows)
	ends, err := p.rowEnds(t, c)
	if err != nil {
		return err
	}
	old, err := p.outdatedRows(t, c, ends)
	if err != nil {
		return err
	}
	largest, smaller, most := map[string]float64{}, 0, 0.0
	for i, row := range t.Rows {
		if c.bytes >= 0 && !old[i] {
			v, _ := parseSize(t, row.Cells[c.bytes])
			test := c.test(t, row)
			largest[test], most = max(largest[test], v), max(most, v)
		}
	}
	wrong := p.wrongRows(t, c, ends, old)
	for i, row := range t.Rows {
		if isDateHeading(row) && p.markDate(row.Line) {
			continue
		}
		v, d := ends[i], p.table(c.test(t, row))
		if old[i] {
			p.taken++
			continue
		}
		corrupt := wrong[rowTest(t, c, row, v)]
		if c.bytes >= 0 && !corrupt {
			if size, ok := parseSize(t, row.Cells[c.bytes]); ok && size < largest[c.test(t, row)] {
				d.drop(v.from, v.to)
				smaller++
				p.taken++
				continue
			}
		}
		_, remark, _ := strings.Cut(row.Cells[c.value], "#")
		v.annotation, v.failed = strings.TrimSpace(remark), textio.IsFailure(cell(row, c.status))
		var ok bool
		if v.gbps, ok = p.rowBandwidth(row, c); !ok && !corrupt || v.from == "" || v.to == "" {
			d.drop(v.from, v.to)
			d.loseErrorCell(v.from, v.to, row.Cells[c.value])
			p.skipLine(row.Line, strings.Join(row.Cells, " "), "not a bandwidth")
			continue
		}
		if c.rail >= 0 {
			n, err := strconv.Atoi(lastNumber.FindString(row.Cells[c.rail]))
			if err != nil {
				return fmt.Errorf("line %d: rail %q: expected a number up to %d", row.Line, row.Cells[c.rail], pairs.MaxRails-1)
			}
			v.rail = n
		}
		p.taken++
		add := d.add
		if corrupt {
			v.gbps = pairs.FailedGBps
		} else if v.gbps == 0 {
			add = func(v entry) error { return p.addFailed(d, v) }
		}
		if err := add(v); err != nil {
			return fmt.Errorf("line %d: %w", row.Line, err)
		}
	}
	if smaller > 0 {
		p.notes = append(p.notes, fmt.Sprintf("skipped %d rows with sizes below %.0f: only the largest size is used", smaller, most))
	}
	return nil
}

var (
	sizeColumn     = lazyregexp.New(`^(?:msg|message)?(?:size|[#n]?bytes)[(\[]?(?:bytes|b|[kmg]i?b)?[)\]]?$`)
	sizeCell       = lazyregexp.New(`^([\d.,]+) ?([KMG]?)I?B?$`)
	baselineColumn = lazyregexp.New(`baseline|reference|previous|before|^old|[^h]old$`)
	emphasis       = lazyregexp.New("\\*\\*|[`\u2600-\u2793\ufe0f\U0001f300-\U0001faff]")
	timeColumn     = lazyregexp.New(`(?i)latency|(?:^|[\W_])(?:lat|rtt|[uµμmn\x{fffd}]s(?:ec)?)(?:$|[\W_])`)
)

// cell returns a cell of row, or "" if column is -1.
func cell(row textio.Row, column int) string {
	if column < 0 {
		return ""
	}
	return row.Cells[column]
}

// parseSize parses a size such as "65536", "128M" or "8 GiB".
func parseSize(t *textio.Table, text string) (float64, bool) {
	if v, ok := t.Number(text); ok {
		return v, true
	}
	m := sizeCell.FindStringSubmatch(strings.ToUpper(text))
	if m == nil {
		return 0, false
	}
	v, ok := t.Number(m[1])
	return v * map[string]float64{"": 1, "K": 1 << 10, "M": 1 << 20, "G": 1 << 30}[m[2]], ok
}

// rejectLatencies reports whether a table without a bandwidth column has latencies, and if so records why it is
// unusable.
func (p *textParser) rejectLatencies(t *textio.Table) bool {
	i := t.Column(timeColumn.MatchString)
	if i < 0 || len(t.Rows) == 0 || slices.ContainsFunc(t.Rows[0].Cells, func(c string) bool {
		return strings.HasSuffix(c, "/s") || strings.HasSuffix(c, "ps")
	}) {
		return false
	}
	p.missing = fmt.Errorf("line %d: the column %s has latencies, and pairs are judged by bandwidth: %w",
		max(1, t.Rows[0].Line-1), t.Columns[i], ErrNoTable)
	return true
}

// reverseColumn returns the column with the opposite direction of a bandwidth, such as rx_gbps for tx_gbps, or -1.
// A column that stays below a tenth of the other is ignored: it counts the acknowledgements of a one-way test.
func (p *textParser) reverseColumn(t *textio.Table, value int) int {
	name := normalizeHeader(t.Columns[value])
	other := strings.NewReplacer("tx", "rx", "rx", "tx", "forward", "reverse", "reverse", "forward", "fwd",
		"rev", "rev", "fwd", "send", "recv", "recv", "send").Replace(name)
	back := t.Column(headerIn(other))
	if other == name || back < 0 || !slices.ContainsFunc(t.Rows, func(row textio.Row) bool {
		there, _ := p.cellBandwidth(row.Cells[value], "")
		v, _ := p.cellBandwidth(row.Cells[back], "")
		return there > 0 && v > there/10
	}) {
		return -1
	}
	p.notes = append(p.notes, fmt.Sprintf("using the slower of %s and %s", t.Columns[value], t.Columns[back]))
	return back
}

// rowBandwidth returns the GB/s of a row, or 0 if its test failed.
func (p *textParser) rowBandwidth(row textio.Row, c columns) (float64, bool) {
	v, ok := p.cellBandwidth(row.Cells[c.value], cell(row, c.unit))
	if c.reverse >= 0 {
		if back, has := p.cellBandwidth(row.Cells[c.reverse], cell(row, c.unit)); has && (!ok || back < v) {
			return back, true
		}
	}
	if !ok {
		return 0, textio.IsFailure(cell(row, c.status))
	}
	return v, true
}

// cellBandwidth returns the GB/s in a cell, or 0 for a failure. unit is the cell of the unit column, if any.
func (p *textParser) cellBandwidth(text, unit string) (float64, bool) {
	text, _, _ = strings.Cut(text, "#")
	bare := strings.TrimSpace(text)
	if v, ok := p.form.Number(bare); ok && unit != "" {
		if f, known := unitOf("x " + unit); known || timeColumn.MatchString(unit) {
			p.hasUnit = p.hasUnit || known
			return v * f, known && v >= 0
		}
	}
	if v, ok := p.parseGBps(bare); ok {
		return v, v >= 0
	}
	return 0, textio.IsFailure(text)
}

var (
	hostlist   = lazyregexp.New(`^([\w.-]+)\[(\d{1,9})([,-])(\d{1,9})\]([\w.-]*)$`)
	nodeDevice = lazyregexp.New(`^([^:]+):([A-Za-z].*)$`)
)

// deviceColumn returns the column with the NIC at one end, such as "server_hca" or "nic_a", or -1.
func deviceColumn(t *textio.Table, ends ...string) int {
	var names []string
	for _, end := range ends {
		for _, device := range []string{"hca", "nic", "dev", "device", "ibdev", "rail"} {
			names = append(names, end+device, device+end)
		}
	}
	return t.Column(headerIn(names...))
}

// rowEnds returns the two nodes of each row. If both ends always use the same device, that is the rail. Otherwise
// there are no rails, and each port is treated as a node.
func (p *textParser) rowEnds(t *textio.Table, c columns) ([]entry, error) {
	a := deviceColumn(t, "a", "src", "source", "from", "sender", "client", "local")
	b := deviceColumn(t, "b", "dst", "dest", "destination", "to", "target", "receiver", "server", "remote", "peer")
	devices := a >= 0 && b >= 0 && c.rail < 0
	crossed := devices && slices.ContainsFunc(t.Rows, func(row textio.Row) bool { return row.Cells[a] != row.Cells[b] })
	rails := map[string]int{}
	if devices && !crossed {
		for _, row := range t.Rows {
			rails[row.Cells[a]] = 0
		}
		if !p.numberRails(rails) {
			return nil, fmt.Errorf("the column %s has %d devices: expected at most %d", t.Columns[a], len(rails), pairs.MaxRails)
		}
	}
	ends := make([]entry, len(t.Rows))
	for i, row := range t.Rows {
		v := entry{from: row.Cells[c.a], to: row.Cells[c.b], rail: p.rail}
		if c.a == c.b {
			v.from, v.to, _ = splitPair(row.Cells[c.a])
		}
		if crossed && v.from != "" && v.to != "" {
			v.from, v.to = v.from+":"+row.Cells[a], v.to+":"+row.Cells[b]
		} else if devices {
			v.rail = rails[row.Cells[a]]
		}
		ends[i] = v
	}
	return ends, nil
}

// rowTest returns the key shared by the rows of all sizes of one pair's test.
func rowTest(t *textio.Table, c columns, row textio.Row, v entry) [4]string {
	return [4]string{c.test(t, row), cell(row, c.rail), v.from, v.to}
}

// wrongRows returns the tests that report wrong elements at any size.
func (p *textParser) wrongRows(t *textio.Table, c columns, ends []entry, old map[int]bool) map[[4]string]bool {
	if c.wrong < 0 {
		return nil
	}
	wrong := map[[4]string]bool{}
	for i, row := range t.Rows {
		test := rowTest(t, c, row, ends[i])
		if n, _ := t.Number(row.Cells[c.wrong]); n >= 1 && !old[i] && !wrong[test] {
			d := p.table(test[0])
			wrong[test], d.WrongData = true, append(d.WrongData, [2]string{ends[i].from, ends[i].to})
		}
	}
	return wrong
}
