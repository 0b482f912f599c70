package accept

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"busbw/coordinator/pairs"
	"busbw/reports/record"
)

// nodeTable returns the worst result of each node in each test, or nil if nothing was measured.
func (in *Input) nodeTable(r *Report) *record.NodeTable {
	t := &record.NodeTable{}
	column := map[string]int{}
	ports := in.slowestPorts()
	for _, n := range r.Nodes {
		row := record.NodeRow{Node: n.Node, Verdict: n.Verdict}
		for _, f := range slices.Concat(ports[n.Node], n.Findings) {
			m := f.Measured
			if !(m.Value > 0) || math.IsInf(m.Value, 0) {
				continue
			}
			k, ok := column[m.Test]
			if !ok {
				k = len(t.Tests)
				column[m.Test] = k
				t.Tests = append(t.Tests, record.NodeTest{Name: m.Test, Unit: m.Unit, AtMost: m.AtMost, Expected: f.Want})
			}
			row.Cells = padCells(row.Cells, k+1)
			cell := &record.NodeCell{Value: m.Value, Limit: m.Limit, Verdict: f.Verdict, Part: m.Part}
			if old := row.Cells[k]; old == nil || isWorse(cell, old, m.AtMost) {
				row.Cells[k] = cell
			}
		}
		t.Rows = append(t.Rows, row)
	}
	if len(t.Tests) == 0 {
		return nil
	}
	for i := range t.Rows {
		t.Rows[i].Cells = padCells(t.Rows[i].Cells, len(t.Tests))
	}
	return t
}

func padCells(cells []*record.NodeCell, n int) []*record.NodeCell {
	return append(cells, make([]*record.NodeCell, max(0, n-len(cells)))...)
}

// isWorse reports whether a has the more severe verdict or, if they are equal, the worse value.
func isWorse(a, b *record.NodeCell, atMost bool) bool {
	if a.Verdict != b.Verdict {
		return slices.Index(record.Verdicts, a.Verdict) < slices.Index(record.Verdicts, b.Verdict)
	}
	return a.Value != b.Value && (a.Value > b.Value) == atMost
}

// slowestPorts returns, by node, a finding about its slowest port in each kind of pair test. A port's bandwidth is
// the best with any partner, so that a slow partner or a shared uplink does not count against it.
func (in *Input) slowestPorts() map[string][]record.Finding {
	out := map[string][]record.Finding{}
	if in.Table == nil || in.Pairs == nil {
		return out
	}
	t := in.Table
	for _, lv := range in.Pairs.Levels {
		best := bestOfPorts(t, lv.Direction)
		for i, node := range t.Nodes {
			m := record.Measured{Test: "pairs, " + lv.Label(), Unit: "GB/s"}
			if lv.Relative || lv.Absolute > 0 {
				m.Limit = lv.Slow
			}
			for port, v := range best[i] {
				if v > 0 && (m.Value == 0 || v < m.Value) {
					m.Value, m.Part = v, fmt.Sprintf("rail %d", port/2)
				}
			}
			f := record.Finding{Verdict: in.portVerdict(node, m), Want: "slow is " + lv.Reasoning, Measured: m}
			out[node] = append(out[node], f)
		}
	}
	return out
}

// bestOfPorts returns the best bandwidth of each node's ports: that of rail r at 2r when it sends, and at 2r+1 when
// it receives. In tests of both ways, only the former is set.
func bestOfPorts(t *pairs.Table, direction pairs.Direction) [][]float64 {
	best := make([][]float64, len(t.Nodes))
	for i := range best {
		best[i] = make([]float64, 2*t.Rails)
	}
	receives := bit(direction == pairs.OneWay)
	for _, s := range t.Bandwidth {
		if s.Direction == direction {
			from, to := &best[s.A][2*s.Rail], &best[s.B][2*s.Rail+receives]
			*from, *to = max(*from, s.Value), max(*to, s.Value)
		}
	}
	return best
}

// portVerdict returns the verdict on a node's slowest port. A low value alone does not fail it, because the pair
// tests may have found the cause elsewhere.
func (in *Input) portVerdict(node string, m record.Measured) record.Verdict {
	if m.Value >= m.Limit {
		return record.Pass
	}
	var verdict record.Verdict
	for _, c := range in.Pairs.Culprits {
		if (c.Kind == pairs.All || c.Kind != pairs.Undecided && slices.Contains(c.Nodes, node)) && verdict != record.Fail {
			verdict = c.Verdict
		}
	}
	return cmp.Or(verdict, record.Unknown)
}

// measured returns v, in GB/s or seconds, beside the limit.
func (l *Limit) measured(v float64) record.Measured {
	if l.AtMost > 0 {
		return record.Measured{Test: l.describe(), Unit: "µs", Value: v * 1e6, Limit: l.value() * 1e6, AtMost: true}
	}
	return record.Measured{Test: l.describe(), Unit: "GB/s", Value: v, Limit: l.value()}
}

// measured returns bandwidth v beside the limit that the peers set, if they set one.
func (g peerGroup) measured(test string, v float64) record.Measured {
	m := record.Measured{Test: test, Unit: "GB/s", Value: v}
	if len(g.gbps) >= minPeers && !g.isNoisy() {
		m.Limit = g.limit()
	}
	return m
}

// deviceMeasured returns a device's bandwidth beside the profile's limit, which may be nil. The limit that its peers
// set replaces that if it is the only one, or the only one that is missed.
func deviceMeasured(r *record.Result, limit *Limit, peers peerGroup) record.Measured {
	m := peers.measured(deviceTestName(r), deviceGBps(r))
	m.Part = r.Config[record.DeviceName]
	if limit != nil && (m.Value < limit.value() || !peers.isSlow(m.Value)) {
		m.Limit = limit.value()
	}
	return m
}

// deviceTestName returns the name of a device test, without the device.
func deviceTestName(r *record.Result) string {
	name := strings.ReplaceAll(r.Op, "_", " ")
	if r.Op == record.NICLoopback && r.InGPU() {
		name += ", GPU memory"
	}
	return name
}
