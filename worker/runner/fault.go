package runner

import (
	"errors"
	"fmt"
	"strings"

	"busbw/collectives/transport"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/reports/imports/nccllog"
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
		r.explainNCCL(f, err)
	}
	if p := r.progress(); p != nil && f.Rank >= 0 && p.Step >= 0 {
		f.Chain += fmt.Sprintf(" (at iteration %d, step %d)", p.Iteration, p.Step)
	}
	return f
}

// explainNCCL adds NCCL's warnings to a fault, and their cause if it is known. Otherwise the guess from the result code stays.
func (r *runner) explainNCCL(f *launch.Fault, err error) {
	warnings := r.nccl.log.recentWarnings(f.Text)
	f.Text, f.Chain = f.Text+warnings, f.Chain+warnings
	call, isCall := errors.AsType[*nccl.Error](err)
	if !isCall {
		call = new(nccl.Error)
	}
	cause, line := r.nccl.log.causeOfFailure(call.Last)
	_, isCauseAConnect := nccllog.FailedConnect(line)
	to, hasFailedConnect := nccllog.FailedConnect(f.Text)
	switch {
	case isCall && hasFailedConnect && (cause == nil || isCauseAConnect || cause.IsConsequence()):
		f.Connect = &launch.ConnectFault{To: to} // the coordinator knows whose address it is, and the remedy
		f.Text = strings.TrimSuffix(call.Error(), call.Guess()) + r.nccl.log.recentWarnings(call.Error())
	case cause != nil:
		f.Diagnosis, f.Remedy = cause.What, cause.Remedy
		f.Consequence = f.Consequence || cause.IsConsequence()
		f.Text = strings.Replace(f.Text, call.Guess(), "", 1) + "; " + cause.What
		f.Chain = strings.Replace(f.Chain, call.Guess(), "", 1)
	}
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
