package runner

import (
	"errors"
	"fmt"
	"strings"

	"busbw/collectives/transport"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/reports/nccllog"
	"busbw/reports/record"
	"busbw/worker/nccl"
)

// fault converts an error to a Fault. An error about a vanished peer is marked as a consequence.
func (r *runner) fault(err error) *launch.Fault {
	if child, ok := errors.AsType[*childError](err); ok {
		return &child.Fault
	}
	f := &launch.Fault{Node: r.spec.Node, Rank: -1, Peer: -1, Text: causeOf(err), Chain: err.Error()}
	if link, ok := errors.AsType[*transport.LinkError](err); ok {
		f.Rank, f.Peer, f.Link = link.Rank, link.Peer, link.Link
		f.Consequence = link.Consequence()
	} else if at, ok := errors.AsType[*transport.RankError](err); ok {
		f.Rank = at.Rank
	}
	if errors.Is(err, transport.ErrNoConnection) {
		f.Remedy = "check the interface (--iface) and its cable; behind a firewall, " + cluster.FirewallRemedy
	}
	if errors.As(err, new(*nccl.Error)) || f.Link == record.LinkNCCL && !errors.Is(err, nccl.ErrGone) {
		warnings := r.nccl.log.recentWarnings(f.Text)
		f.Text, f.Chain = f.Text+warnings, f.Chain+warnings
	}
	if call, ok := errors.AsType[*nccl.Error](err); ok {
		if to, failed := nccllog.FailedConnect(f.Text); failed { // the coordinator knows whose address it is, and the remedy
			f.Connect = &launch.ConnectFault{To: to}
			f.Text = strings.TrimSuffix(call.Error(), call.Guess()) + r.nccl.log.recentWarnings(call.Error())
		}
	}
	if p := r.progress(); p != nil && f.Rank >= 0 && p.Step >= 0 {
		f.Chain += fmt.Sprintf(" (at iteration %d, step %d)", p.Iteration, p.Step)
	}
	return f
}

// causeOf returns the text of err without its ranks, link and steps. What other wrappers add, such as a hint, stays.
func causeOf(err error) string {
	text := err.Error()
	if at, ok := errors.AsType[*transport.RankError](err); ok {
		return strings.Replace(text, at.Error(), causeOf(at.Err), 1)
	}
	link, ok := errors.AsType[*transport.LinkError](err)
	if !ok {
		return text
	}
	cause := link.Err.Error()
	switch {
	case errors.Is(link.Err, transport.ErrPeerClosed):
		cause = "the peer " + cause
	case link.Link == transport.LinkVerbs && !strings.Contains(cause, link.Addr): // it tells which of the peer's ports
		cause += " (peer address " + link.Addr + ")"
	}
	return strings.Replace(text, link.Error(), cause, 1)
}
