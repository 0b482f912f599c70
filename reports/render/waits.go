package render

import (
	"bytes"
	"fmt"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/terminal"
)

// waitsLegend explains the table of writeWaits.
const waitsLegend = "NIC, STREAM, PEER: share of a rank's time in which it waited for the network, its GPU, " +
	"or another rank of its node.\n" +
	"DRIVER: the remainder, mostly driver calls. The slowest rank has the most time outside PEER."

func hasWaits(m *record.Measurement) bool { return m.Waits != nil && !m.HasWrongData() }

// writeWaits writes where the ranks' time went, for the measurements that have recorded it.
func (s *resultTable) writeWaits(b *bytes.Buffer, term terminal.Terminal) error {
	t := &terminal.Table{KeepAll: true, Columns: []terminal.Column{{Heading: "SIZE"}, {Heading: "SCOPE"}, {Heading: "ALGORITHM"}}}
	const slowest = "slowest rank"
	for _, group := range []string{"median rank", slowest} {
		for _, heading := range []string{"NIC", "STREAM", "PEER", "DRIVER"} {
			t.Columns = append(t.Columns, terminal.Column{Heading: heading, Group: group, AlignRight: true})
		}
	}
	t.Columns = append(t.Columns, terminal.Column{Heading: "RANK", Group: slowest})
	for _, ofSize := range s.bySize() {
		size := ofSize[0].SizeText()
		for _, m := range ofSize {
			if !hasWaits(m) {
				continue
			}
			row := []string{size, textfmt.SanitizeCell(m.Scope), s.algorithm(m)}
			for _, w := range []record.RankWaits{m.Waits.Median, m.Waits.Slowest} {
				for _, seconds := range []float64{w.NIC, w.Stream, w.Peer, w.Driver} {
					row = append(row, waitShare(seconds, w.Total()))
				}
			}
			who := fmt.Sprintf("%d (%s)", m.Waits.Slowest.Rank, textfmt.SanitizeNode(m.Waits.Slowest.Host))
			t.Rows, size = append(t.Rows, append(row, who)), ""
		}
	}
	if len(t.Rows) == 0 {
		return nil
	}
	b.WriteString("\nwhere the ranks' time went\n")
	return t.Draw(b, term)
}

func waitShare(seconds, total float64) string {
	if total == 0 {
		return textfmt.None
	}
	return fmt.Sprintf("%.0f %%", 100*seconds/total)
}

// minDriverBoundBytes is the size from which a result is read as the fabric's bandwidth. Smaller ones are expected to be
// bound by latency.
const minDriverBoundBytes = 16 << 20

const driverBoundRemark = "driver calls took most of the time, so this is not the bandwidth of the links; compare with --engine nccl"

// rowNotes returns the problems of a measurement, and a remark if the CPU has bound a large one.
func rowNotes(m *record.Measurement) []string {
	bound := func(w record.RankWaits) bool { return w.Driver > w.Total()/2 }
	if hasWaits(m) && m.RequestedBytes() >= minDriverBoundBytes && (bound(m.Waits.Median) || bound(m.Waits.Slowest)) {
		return append(m.Problems(), driverBoundRemark)
	}
	return m.Problems()
}
