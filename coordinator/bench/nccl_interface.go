package bench

import (
	"fmt"
	"slices"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// NCCL's ranks meet through the first interface that has an address, even if that leads only to the BMC. The workers'
// interface is known to work, and over RDMA it carries no measured data, so busbw gives it to NCCL. Over sockets, the
// interface decides the result, so NCCL keeps its choice.

// A bootstrap is where NCCL's ranks meet in a launch. It is zero without NCCL, and on one machine.
type bootstrap struct {
	nodes     []launch.Bootstrap
	isGiven   bool // all nodes give NCCL the worker's interface
	onSockets bool // NCCL has sent data through the given interface

	unreached []bool // by node; nil until tryBootstrap
}

func newBootstrap(opened []launch.OpenReply) bootstrap {
	onOneMachine := sliceutil.All(opened, func(r launch.OpenReply) bool { return r.Machine == opened[0].Machine })
	isKnown := sliceutil.All(opened, func(r launch.OpenReply) bool { return len(r.Bootstrap.Chosen) > 0 })
	if onOneMachine || !isKnown {
		return bootstrap{}
	}
	nodes := sliceutil.Map(opened, func(r launch.OpenReply) launch.Bootstrap { return r.Bootstrap })
	mayGive := func(n launch.Bootstrap) bool { return !n.IsSet && n.OnRDMA && n.Worker.Iface != "" }
	return bootstrap{nodes: nodes, isGiven: sliceutil.All(nodes, mayGive)}
}

// given returns the interface that a node gives to NCCL, or "".
func (s *bootstrap) given(node int) string {
	if !s.isGiven {
		return ""
	}
	return s.nodes[node].Worker.Iface
}

// used returns the addresses of NCCL's sockets on a node. The ranks meet through the first.
func (s *bootstrap) used(node int) []cluster.DataAddr {
	if s.isGiven {
		return []cluster.DataAddr{s.nodes[node].Worker}
	}
	return s.nodes[node].Chosen
}

// names lists the distinct names that are not empty.
func (s *bootstrap) names(of func(launch.Bootstrap) string) string {
	names := sliceutil.Filter(sliceutil.Map(s.nodes, of), func(name string) bool { return name != "" })
	slices.Sort(names)
	return textfmt.Clean(strings.Join(slices.Compact(names), ","), 100)
}

func (s *bootstrap) workersInterfaces() string {
	return s.names(func(n launch.Bootstrap) string { return n.Worker.Iface })
}

// otherInterfaces lists NCCL's own choices, where they are not the worker's.
func (s *bootstrap) otherInterfaces() string {
	return s.names(func(n launch.Bootstrap) string {
		if n.Chosen[0].Iface == n.Worker.Iface {
			return ""
		}
		return n.Chosen[0].Iface
	})
}

// NCCLInterfaceNotes says where the interface that busbw gave to NCCL has made this launch differ from a job, so far.
func (b *Bench) NCCLInterfaceNotes() (notes []string) {
	s := &b.bootstrap
	if !s.isGiven {
		return nil
	}
	given := s.workersInterfaces()
	if other := s.otherInterfaces(); other != "" {
		notes = append(notes, fmt.Sprintf("NCCL would connect through %s, so busbw gave it the workers' interface; jobs may need %s=%s",
			other, ncclenv.SocketIfnameName, textfmt.ShellQuote("="+given)))
	}
	if s.onSockets {
		notes = append(notes, fmt.Sprintf("NCCL sent its data over sockets instead of RDMA, through %s, which busbw chose; "+
			"jobs may use another interface, and --iface selects one", given))
	}
	return notes
}

// noteGivenInterface turns the given interface from a variable in the replies into notes: it is not a setting of the user.
func (b *Bench) noteGivenInterface(res *record.Result, replies []launch.PortsReply) {
	if !b.bootstrap.isGiven {
		return
	}
	for _, r := range replies {
		delete(r.Effective, ncclenv.SocketIfnameName)
		b.bootstrap.onSockets = b.bootstrap.onSockets || ncclpath.Of(r.Effective).Sockets
	}
	res.Notes = slices.Concat(res.Notes, b.NCCLInterfaceNotes())
}
