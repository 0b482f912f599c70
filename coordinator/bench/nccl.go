package bench

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"busbw/collectives/schedule"
	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// engine returns the Engine of the case's results.
func (c Case) engine() string {
	switch {
	case !c.nccl:
		return record.NativeEngine
	case c.register == launch.RegisterLocal:
		return record.NCCLLocal
	case c.register == launch.RegisterSymmetric:
		return record.NCCLSymmetry
	}
	return record.NCCLEngine
}

// ncclInitTimeout is how long the ranks of a communicator may wait for each other; thousands need more than a
// minute. --timeout overrides it.
const ncclInitTimeout = 2 * time.Minute

// prepareOnNCCL is prepare for a case on NCCL. If a node cannot use its communicators for the case, all get new ones.
func (b *Bench) prepareOnNCCL(ctx context.Context, c Case, body launch.CaseBody, timeout time.Duration) ([]launch.CaseReply, error) {
	try := func() (_ []launch.CaseReply, err error) {
		if body.NCCL, err = b.ncclUniqueIDs(ctx, c); err != nil {
			return nil, err
		}
		return b.prepare(ctx, c, body, timeout)
	}
	replies, err := try()
	if err != nil || !slices.ContainsFunc(replies, func(r launch.CaseReply) bool { return r.NeedsCommunicators }) {
		return replies, err
	}
	b.ncclKey = ""
	return try()
}

// ncclUniqueIDs returns an ncclUniqueId for each group of a case, created by the node of the group's first rank.
// The IDs are reused until the groups change. sendrecv has communicators of its own (nccl.Use).
func (b *Bench) ncclUniqueIDs(ctx context.Context, c Case) ([][]byte, error) {
	key := fmt.Sprint(c.groups, c.op == schedule.SendRecv)
	if b.ncclKey == key {
		return b.ncclIDs, nil
	}
	if err := b.tryBootstrap(ctx, c); err != nil {
		return nil, err
	}
	replies, err := ask[launch.NCCLReply](ctx, b, launch.KindNCCL,
		func(node int) any { return launch.NCCLBody{Groups: c.groups, Iface: b.bootstrap.given(node)} }, commandGrace)
	if err != nil {
		return nil, err
	}
	ids := make([][]byte, len(c.groups))
	for i, r := range replies {
		if r.Version != replies[0].Version {
			return nil, fmt.Errorf("%s has NCCL %s and %s has %s: install the same version on all nodes",
				launch.NodeName(b.Nodes, i), textfmt.Clean(r.Version, 40), launch.NodeName(b.Nodes, 0),
				textfmt.Clean(replies[0].Version, 40))
		}
		if len(r.IDs) != len(ids) {
			return nil, fmt.Errorf("%s answered with %d ids for %d groups", launch.NodeName(b.Nodes, i), len(r.IDs), len(ids))
		}
		for g, id := range r.IDs {
			if len(id) > 0 && launch.NodeOf(b.Nodes, c.groups[g][0]) == i {
				ids[g] = id
			}
		}
		for _, n := range r.Notes {
			n = textfmt.Clean(launch.NodeName(b.Nodes, i)+": "+n, 300)
			if len(b.ncclNotes) < 16 && !slices.Contains(b.ncclNotes, n) {
				b.ncclNotes = append(b.ncclNotes, n)
			}
		}
	}
	for g, id := range ids {
		if len(id) != ncclIDBytes {
			return nil, fmt.Errorf("%s returned no ncclUniqueId for group %d",
				launch.NodeName(b.Nodes, launch.NodeOf(b.Nodes, c.groups[g][0])), g)
		}
	}
	b.ncclKey, b.ncclIDs = key, ids
	return ids, nil
}

// WhyNoFP8 returns why some node's NCCL cannot reduce 8-bit floats, or "".
func (b *Bench) WhyNoFP8(ctx context.Context) (string, error) {
	replies, err := ask[launch.NCCLReply](ctx, b, launch.KindNCCL, func(int) any { return launch.NCCLBody{Probe: true} }, commandGrace)
	if err != nil {
		return "", err
	}
	for i, r := range replies {
		if r.NoFP8 != "" {
			return launch.NodeName(b.Nodes, i) + ": " + textfmt.Clean(r.NoFP8, 200), nil
		}
	}
	return "", nil
}

// maxMTU gives the highest payload rate.
const maxMTU = 4096

// setNCCLWireLimit sets NCCL's inter-node limit and returns header lines. NCCL may use every active port that its
// settings allow, regardless of the number of ranks.
func (b *Bench) setNCCLWireLimit(nodes []launch.OpenReply) []string {
	if !b.req.OnNCCL() || len(nodes) < 2 {
		return nil
	}
	allowed := func(r launch.RDMA) []launch.Rail { return r.Ports }
	least, how, _ := slowestNodeRate(nodes, allowed, maxMTU)
	if least == 0 {
		return []string{"NIC line rate for NCCL: that of the interfaces that it chooses for its sockets, if the kernel knows it"}
	}
	b.ncclWire, b.ncclHow = least*float64(len(nodes)), how
	rates := lineRates(nodes, likelyPortsOfNCCL, maxMTU)
	b.ncclLine, b.ncclPorts = lowestRate(rates), fewestPorts(nodes, likelyPortsOfNCCL)
	return []string{"NIC line rate for NCCL: " + b.describeLineRate(rates, least, how+b.slowestPortsOn(nodes, allowed, maxMTU))}
}

// RivalWarnings names the ports that NCCL may use in this launch, although they are not data ports.
func (b *Bench) RivalWarnings() []string { return b.deviceLines("on", b.opened, describeRivals) }

func describeRivals(n *launch.OpenReply) string {
	if !n.Bootstrap.OnRDMA {
		return ""
	}
	return n.RDMA.Rivals
}

// slowestSockets returns the interfaces of NCCL's sockets on the node where their rate is lowest. In a pair test only
// the nodes of the pairs count: an idle node has no channels.
func slowestSockets(replies []launch.PortsReply, pairs []record.Pair) launch.Interfaces {
	if len(pairs) > 0 {
		var active []launch.PortsReply
		for _, p := range pairs {
			active = append(active, replies[p.A], replies[p.B])
		}
		replies = active
	}
	all := sliceutil.Map(replies, func(r launch.PortsReply) launch.Interfaces { return r.Sockets })
	slowest := slices.MinFunc(all, func(a, b launch.Interfaces) int { return cmp.Compare(a.LineGBps, b.LineGBps) })
	for _, sockets := range all {
		slowest.Narrowed = slowest.Narrowed.Lower(sockets.Narrowed)
	}
	return slowest
}

// setSocketLimit gives a test that NCCL ran over sockets the line rate of their interfaces as its limit.
func (b *Bench) setSocketLimit(c Case, res *record.Result) {
	onlySockets := ncclpath.Of(res.Effective).OnlySockets()
	ownMachines := len(b.ranksPerMachine(b.opened)) == len(b.Nodes)
	if !onlySockets || !ownMachines || res.NodesPerGroup() < 2 || !(b.ncclSockets.LineGBps > 0) {
		return
	}
	m, names := b.machine, textfmt.Clean(b.ncclSockets.Names, 100)
	m.Wire, m.WireName = b.ncclSockets.LineGBps*float64(len(b.Nodes)), record.LineRateLimit
	m.WireHow, m.Line = "speed that the kernel reports for "+names, b.ncclSockets.Narrowed
	m.Ports = 0
	res.Limit = b.limitOn(m, c)
	dropExceededSpeed(res)
}

// sharedGPUReason returns a message if two ranks of a group share a GPU, which NCCL refuses, and "" otherwise.
// Since NCCL 2.31, NCCL_MULTI_RANK_GPU_ENABLE allows it.
func (b *Bench) sharedGPUReason(c Case) string {
	if v := b.req.NCCL["NCCL_MULTI_RANK_GPU_ENABLE"]; v != "" && v != "0" {
		return ""
	}
	for _, g := range c.groups {
		if shared := b.sharedGPU(g); shared != "" {
			return shared + ", but NCCL needs one GPU per rank: use fewer ranks or the native engine"
		}
	}
	return ""
}

// sharedGPU names two of the ranks that are on one GPU, or returns "".
func (b *Bench) sharedGPU(ranks []int) string {
	first := map[string]int{} // first rank on each machine and GPU
	for _, rank := range ranks {
		node := launch.NodeOf(b.Nodes, rank)
		local := rank - launch.Ranks(b.Nodes[:node])
		has := b.opened[node].GPUs
		key := b.machines[node] + "\x00" + has.IDs[local]
		if other, twice := first[key]; twice {
			return fmt.Sprintf("ranks %d and %d are both on %s of %s",
				other, rank, textfmt.Clean(has.Own[local], 100), launch.NodeName(b.Nodes, node))
		}
		first[key] = rank
	}
	return ""
}

// ncclIDBytes is the size of ncclUniqueId.
const ncclIDBytes = 128

// OnNCCL reports whether NCCL is among the request's engines.
func (r *Request) OnNCCL() bool { return slices.Contains(r.Engines, record.NCCLEngine) }

// forEngines expands native cases to the requested engines. NCCL chooses its own algorithm, so it gets one case per
// size and registration mode.
func (r *Request) forEngines(native []Case) (out []Case) {
	if !r.OnNCCL() {
		return native
	}
	if slices.Contains(r.Engines, record.NativeEngine) {
		out = native
	}
	ways := r.Register
	if len(ways) == 0 {
		ways = []string{launch.RegisterNone}
	}
	seen := map[string]bool{}
	for _, c := range native {
		for _, how := range ways {
			if key := fmt.Sprint(c.bytes, c.inPlace, how); !seen[key] {
				seen[key] = true
				c.nccl, c.auto, c.register = true, false, how
				out = append(out, c)
			}
		}
	}
	return out
}

// OnNCCL reports whether the case runs on NCCL.
func (c Case) OnNCCL() bool { return c.nccl }
