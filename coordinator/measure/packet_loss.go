package measure

import (
	"slices"
	"time"

	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// noteLosses remembers the packet loss of a launch that has ended, once for each node or link. A lossy node explains its links.
func (l *launcher) noteLosses(losses []launch.Loss, nodes []launch.Node, verb string) {
	host := func(node int) string { return nodes[node].Host }
	explains := func(cause, other record.Result) bool {
		return sliceutil.All(cause.Incident.Nodes, func(n string) bool { return slices.Contains(other.Incident.Nodes, n) })
	}
	for _, loss := range losses {
		r := l.stamp(record.NewIncident(record.PacketLoss, time.Now(), loss.Describe(host), sliceutil.Map(loss.Nodes, host)...), verb)
		r.Incident.Verdict, r.Incident.Remedy = record.Warn, launch.LossRemedy
		if !slices.ContainsFunc(l.losses, func(known record.Result) bool { return explains(known, r) }) {
			l.losses = append(slices.DeleteFunc(l.losses, func(known record.Result) bool { return explains(r, known) }), r)
		}
	}
}

// storeLosses writes the packet loss of all launches to a file that has results.
func (l *launcher) storeLosses(file *resultFile) error {
	if len(l.losses) == 0 || file.Records == 0 || file.failed {
		return nil
	}
	return file.write(l.losses...)
}

// moveLossesTo adds the packet loss to the notes of a launch's last result, for commands that judge each launch apart.
func (l *launcher) moveLossesTo(results []record.Result) {
	if len(results) > 0 {
		last := &results[len(results)-1]
		for _, loss := range l.losses[:min(len(l.losses), maxLossNotes)] {
			last.Notes = append(slices.Clip(last.Notes), "warning: "+loss.Error)
		}
	}
	l.losses = nil
}

// maxLossNotes bounds the size of a result.
const maxLossNotes = 8

// IsPacketLoss reports whether r records packet loss.
func IsPacketLoss(r *record.Result) bool {
	return r.IsIncident() && r.Incident.Kind == record.PacketLoss
}

// LossFindings returns a warning for each node that a record of packet loss names.
func LossFindings(records ...record.Result) (out []record.Finding) {
	for i := range records {
		r := &records[i]
		if !IsPacketLoss(r) {
			continue
		}
		for _, node := range r.Incident.Nodes {
			out = append(out, record.Finding{ID: findingid.PacketLoss, Verdict: record.Warn, Node: node, Subject: "TCP",
				Got: r.Error, Want: launch.LossLimit(), Remedy: r.Incident.Remedy})
		}
	}
	return out
}
