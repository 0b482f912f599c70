package launch

import (
	"cmp"
	"errors"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

// A Suspicion is what an error of a launch says about the node that has the fault.
type Suspicion struct {
	Kind  SuspicionKind
	Nodes []int // one or two; the reporter is first
}

// A SuspicionKind says how the nodes of a Suspicion relate to the fault.
type SuspicionKind int

// The kinds of suspicions.
const (
	OwnFault   SuspicionKind = iota // the node failed by itself, as when its runner crashed
	BrokenLink                      // the connection between the nodes broke or stalled; either end may report it
	Witnessed                       // the nodes noticed a fault that may be another's: a time-out, or an error of NCCL
)

// Suspicions returns what an error of a launch is evidence against, if all workers still answer. No node is in two of them.
// There are none if the coordinator was silent, or lost contact with several nodes at once. There is one for each node
// if each has failed by itself.
func Suspicions(err error) []Suspicion {
	if e, ok := errors.AsType[*StartError](err); ok && !IsTransient(err) {
		return ownFaults(e.Nodes...)
	}
	f, ok := errors.AsType[*Failure](err)
	if !ok || f.WasOrphaned() || f.Node < 0 {
		return nil
	}
	if f.Unreachable && (len(f.Nodes) == 1 || slices.ContainsFunc(f.Witnesses, func(w Fault) bool { return w.Unreachable })) {
		return nil
	}
	if len(f.stalled) > 0 { // the node that waits may be the healthy end
		return disjointLinks(f.stalled)
	}
	faults := append([]Fault{f.Fault}, f.Witnesses...)
	var alone []int
	for _, x := range faults {
		if !x.Consequence && x.Peer < 0 {
			alone = append(alone, x.Node)
		}
	}
	slices.Sort(alone)
	if alone = slices.Compact(alone); len(alone) == len(f.Nodes) {
		return ownFaults(alone...)
	}
	if f.Suspect >= 0 {
		faults = slices.DeleteFunc(faults, func(x Fault) bool { return f.peerNode(x) != f.Suspect })
	}
	switch {
	case len(faults) == 0:
		return ownFaults(f.Suspect)
	case f.peerNode(faults[0]) >= 0:
		return f.brokenLinks(faults)
	case f.Consequence && len(f.Witnesses) > 0: // NCCL names no peer, but both ends of a connection notice its end
		return []Suspicion{{Witnessed, []int{f.Node, f.Witnesses[0].Node}}}
	case f.Consequence, f.TimedOut, f.Link == record.LinkNCCL:
		return []Suspicion{{Witnessed, []int{f.Node}}}
	}
	return ownFaults(f.Node)
}

func ownFaults(nodes ...int) []Suspicion {
	return sliceutil.Map(nodes, func(node int) Suspicion { return Suspicion{OwnFault, []int{node}} })
}

// peerNode returns the other node that a fault names, or -1.
func (f *Failure) peerNode(x Fault) int {
	if x.Peer < 0 || NodeOf(f.Nodes, x.Peer) == x.Node {
		return -1
	}
	return NodeOf(f.Nodes, x.Peer)
}

// brokenLinks returns the link of the first fault, and others that broke by themselves.
func (f *Failure) brokenLinks(faults []Fault) []Suspicion {
	var links []flow
	for i, x := range faults {
		if peer := f.peerNode(x); peer >= 0 && (i == 0 || !x.Consequence) {
			links = append(links, flow{x.Node, peer})
		}
	}
	return disjointLinks(links)
}

// disjointLinks suspects links. Those that share a node count once, because one bad port breaks its connections to all peers.
func disjointLinks(links []flow) (out []Suspicion) {
	named := map[int]bool{}
	for _, l := range links {
		if !named[l.from] && !named[l.to] {
			named[l.from], named[l.to] = true, true
			out = append(out, Suspicion{BrokenLink, []int{l.from, l.to}})
		}
	}
	return out
}

// WhileConnecting reports whether a launch failed while it started or connected, and not while it moved data.
func WhileConnecting(err error) bool {
	f, ok := errors.AsType[*Failure](err)
	if !ok {
		return errors.As(err, new(*StartError))
	}
	switch cmp.Or(f.During, f.timedOutIn) {
	case KindOpen, KindRails, KindLimits, KindProcesses, KindNCCL, KindListen, KindDial,
		KindNeeds, KindCase, KindJoin, KindStreamOpen, KindStreamJoin:
		return true
	}
	return false
}
