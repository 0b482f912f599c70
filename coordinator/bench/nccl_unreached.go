package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
)

// If NCCL cannot connect, its error does not tell one faulty node from a wrong interface on all: every rank fails to reach the
// first. If packets are dropped, there is no error at all. So the nodes try each other's addresses before NCCL does.
// The outcome only explains a failure, and never causes one.

// An UnreachedError is a failure of NCCL to connect that most nodes share. Leaving out nodes does not cure it.
type UnreachedError struct {
	*launch.Failure
	Reason string // without NCCL's own message
	Flag   string // " --iface NAME" to append to the command, if an interface is known to work
}

func (e *UnreachedError) Unwrap() error { return e.Failure }

// connectingNodes reports for each node whether NCCL connects it with another in a case.
func (b *Bench) connectingNodes(c Case) []bool {
	connects := make([]bool, len(b.Nodes))
	for _, group := range c.groups {
		if nodes := slices.Compact(nodesOf(group, b.Nodes)); len(nodes) > 1 {
			for _, node := range nodes {
				connects[node] = true
			}
		}
	}
	return connects
}

// An addressOwners lists the nodes on which NCCL uses an address.
type addressOwners struct {
	nodes       []int
	iface       string
	isAmbiguous bool // they are on several machines, so a connection never leaves its own
}

func (b *Bench) ownersByAddress() map[netip.Addr]addressOwners {
	all := map[netip.Addr]addressOwners{}
	for node := range b.bootstrap.nodes {
		for _, at := range b.bootstrap.used(node) {
			o := all[at.Addr]
			o.nodes, o.iface = append(o.nodes, node), at.Iface
			o.isAmbiguous = o.isAmbiguous || b.machines[node] != b.machines[o.nodes[0]]
			all[at.Addr] = o
		}
	}
	return all
}

// tryBootstrap finds the nodes that their neighbors cannot reach where NCCL will listen, once for a launch.
func (b *Bench) tryBootstrap(ctx context.Context, c Case) error {
	s := &b.bootstrap
	if s.nodes == nil || s.unreached != nil || !slices.Contains(b.connectingNodes(c), true) {
		return nil
	}
	listeners, err := ask[launch.ListenReply](ctx, b, launch.KindListen,
		func(node int) any { return launch.ListenBody{At: s.used(node)[0]} }, commandGrace)
	if err != nil {
		return err
	}
	owners := b.ownersByAddress()
	listenerOf := func(node int) netip.AddrPort { return netip.AddrPortFrom(s.used(node)[0].Addr, listeners[node].Port) }
	dialed, err := ask[launch.DialReply](ctx, b, launch.KindDial, func(node int) any {
		var body launch.DialBody
		for step := range min(launch.MaxDials, len(s.nodes)-1) {
			if to := listenerOf((node + 1 + step) % len(s.nodes)); to.Port() != 0 && !owners[to.Addr()].isAmbiguous {
				body.To = append(body.To, to)
			}
		}
		return body
	}, commandGrace)
	if err != nil {
		return err
	}
	reached := map[netip.AddrPort]bool{}
	for _, reply := range dialed {
		for _, at := range reply.Reached {
			reached[at] = true
		}
	}
	for node := range s.nodes {
		s.unreached = append(s.unreached, !reached[listenerOf(node)])
	}
	return nil
}

// explainUnreached adds the address and the remedy to the error of a case in which NCCL could not connect.
func (b *Bench) explainUnreached(c Case, err error) error {
	f, isFailure := errors.AsType[*launch.Failure](err)
	if !isFailure || !c.nccl {
		return err
	}
	owners, connects := b.ownersByAddress(), b.connectingNodes(c)
	var unreached []int
	var to netip.Addr
	for node, isUnreached := range b.bootstrap.unreached {
		if isUnreached {
			unreached = append(unreached, node)
		}
		if isUnreached && connects[node] {
			to = cmp.Or(to, b.bootstrap.used(node)[0].Addr)
		}
	}
	hungWhileConnecting := f.TimedOut && launch.WhileConnecting(f) && to.IsValid()
	switch {
	case f.Connect != nil:
		to = cmp.Or(f.Connect.To, to)
	case !hungWhileConnecting:
		return err
	}
	target := owners[to]
	if target.isAmbiguous && len(target.nodes) > len(unreached) { // it may be on a further interface, which only data takes
		unreached = target.nodes
	}
	reason, isShared := b.describeTarget(to, target), 2*len(unreached) > len(b.Nodes)
	if isShared {
		reason += fmt.Sprintf("; %d of %d nodes are unreachable for it", len(unreached), len(b.Nodes))
	}
	remedy, flag := b.unreachedRemedy(target)
	f.Text, f.Remedy = f.Text+"; "+reason, remedy
	if isShared || len(unreached) == 0 && noNodeConnects(f) {
		return &UnreachedError{f, reason, flag}
	}
	isSuspect := func(node int) bool { // its predecessor has tried it, which shows nothing if that is cut off too
		return connects[node] && !slices.Contains(unreached, (node+len(b.Nodes)-1)%len(b.Nodes))
	}
	if i := slices.IndexFunc(unreached, isSuspect); i >= 0 {
		f.Suspect = unreached[i]
	}
	return err
}

// noNodeConnects reports whether each of several nodes has reported that NCCL cannot connect.
func noNodeConnects(f *launch.Failure) bool {
	reported := map[int]bool{f.Node: true}
	for _, w := range sliceutil.Filter(f.Witnesses, func(w launch.Fault) bool { return w.Connect != nil }) {
		reported[w.Node] = true
	}
	return len(f.Nodes) > 1 && len(reported) == len(f.Nodes)
}

func (b *Bench) describeTarget(to netip.Addr, target addressOwners) string {
	switch {
	case !to.IsValid():
		return "NCCL cannot connect its sockets"
	case len(target.nodes) == 0:
		return "NCCL cannot reach " + to.String()
	}
	hosts := sliceutil.Map(target.nodes, func(node int) string { return b.Nodes[node].Host })
	return fmt.Sprintf("NCCL cannot reach %s, which is %s of %s", to, textfmt.Clean(target.iface, 40), textfmt.Some(hosts))
}

// unreachedRemedy names an interface that may work in place of the target's. flag is as in UnreachedError.
func (b *Bench) unreachedRemedy(target addressOwners) (remedy, flag string) {
	s := &b.bootstrap
	instead := ""
	switch {
	case s.isGiven: // a firewall may let only busbw's ports through
		instead = s.otherInterfaces()
	case len(target.nodes) == 0 || target.iface != s.nodes[target.nodes[0]].Worker.Iface:
		instead = s.workersInterfaces()
	}
	option := "--iface"
	if instead != "" {
		option += " " + textfmt.ShellQuote(instead)
	}
	variable := "in jobs, with " + ncclenv.SocketIfnameName
	if b.req.NCCL[ncclenv.SocketIfnameName] != "" {
		variable = "unset " + ncclenv.SocketIfnameName + ", which overrides it"
	} else if instead != "" && !s.isGiven {
		flag = " " + option
	}
	return fmt.Sprintf("name an interface that all nodes can reach, with %s (%s); a firewall must allow all TCP ports between the nodes",
		option, variable), flag
}
