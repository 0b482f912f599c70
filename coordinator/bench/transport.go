package bench

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/launch"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// maxHello bounds the connection data that a node sends to its peer. 128 queue pairs need 1088 bytes.
const maxHello = 2048

// chooseTransport selects RDMA between the nodes if all have ports of the same link layer, and TCP otherwise. It
// returns header lines.
func (b *Bench) chooseTransport(nodes []launch.OpenReply) (facts []string) {
	if len(nodes) < 2 && !b.req.env().SHMDisable {
		return nil
	}
	if i := slices.IndexFunc(nodes, func(n launch.OpenReply) bool { return n.RDMA.Unopened }); i >= 0 {
		return []string{barriersLine(textfmt.Clean(nodes[i].RDMA.None, 400))}
	}
	why, here := "", false
	for i, n := range nodes {
		here = here || n.RDMA.Here
		switch name := launch.NodeName(b.Nodes, i); {
		case why != "":
		case n.RDMA.None != "" || len(n.RDMA.Rails) != b.Nodes[i].Ranks:
			why = fmt.Sprintf("%s cannot use RDMA: %s", name, textfmt.Clean(n.RDMA.None, 400))
		case n.RDMA.Rails[0].Layer != nodes[0].RDMA.Rails[0].Layer:
			why = fmt.Sprintf("%s is on %s, %s on %s", name, textfmt.Clean(n.RDMA.Rails[0].Layer, 20),
				launch.NodeName(b.Nodes, 0), textfmt.Clean(nodes[0].RDMA.Rails[0].Layer, 20))
		}
	}
	if why == "" && b.unpaired != nil && b.req.onlyBarriers() {
		why = b.unpaired.Error()
	}
	if why != "" && b.req.onlyBarriers() {
		if here {
			b.barriersOverTCP(why)
		}
		return []string{barriersLine(why)}
	}
	if why != "" {
		b.avoidStagedPairs()
		if here {
			b.notes = append(b.notes, "between nodes over TCP, not RDMA: "+why)
			b.gaps = b.gaps.With(record.Gaps{record.GapRDMA: why})
		}
		facts = append(facts, "link between nodes: tcp ("+why+")")
		facts = append(facts, b.InterfaceLines()...)
		if note := b.SlowerInterface(); note != "" {
			b.notes, facts = append(b.notes, note), append(facts, note)
			b.gaps = b.gaps.With(record.Gaps{record.GapInterface: note})
		}
		for _, x := range ncclenv.All() {
			if v := b.req.Settings[x.Name]; x.Group == ncclenv.GroupRDMA && x.Name != ncclenv.IBDisableName && v != x.Default && v != "" {
				idle := fmt.Sprintf("%s=%s has no effect: data between nodes goes over TCP", x.Name, v)
				b.notes, facts = append(b.notes, idle), append(facts, idle)
			}
		}
		return facts
	}
	return b.useVerbs(nodes)
}

// useVerbs selects RDMA between the nodes, and returns header lines.
func (b *Bench) useVerbs(nodes []launch.OpenReply) (facts []string) {
	b.forgetUncabled(nodes)
	b.verbs = &record.Verbs{Substitutes: substitutes(nodes)}
	mtus, whose := map[int]string{}, ""
	if b.req.OnNCCL() {
		whose = " (busbw's own; NCCL selects its ports and GIDs itself)"
	}
	facts = b.deviceLines("link between nodes: RDMA"+whose+" on", nodes, describePorts)
	for i, n := range nodes {
		for _, r := range n.RDMA.Rails {
			b.verbs.Rails = append(b.verbs.Rails, railLabel(r))
			mtus[r.MTU] = launch.NodeName(b.Nodes, i)
		}
		for _, t := range n.RDMA.Aside[:min(len(n.RDMA.Aside), 4)] {
			t = textfmt.Clean(t, 400)
			if !slices.Contains(facts, t) && i < 8 {
				facts = append(facts, t)
			}
		}
		if n.RDMA.OnePort != "" {
			b.gaps = b.gaps.With(record.Gaps{record.GapPorts: textfmt.Clean(n.RDMA.OnePort, 200)})
		}
		for _, t := range n.RDMA.Notes {
			t = textfmt.Clean(t, 200)
			if !slices.Contains(b.notes, t) && len(b.notes) < 32 {
				b.notes = append(b.notes, t)
			}
		}
	}
	facts = append(facts, b.deviceLines("idle data ports on", nodes, describeIdlePorts)...)
	if b.bundles.note != "" {
		b.notes = append(b.notes, b.bundles.note)
		b.gaps = b.gaps.With(record.Gaps{record.GapPorts: b.bundles.note})
	}
	b.railsIsolated = isolatedRails(nodes)
	if b.railsIsolated != nil {
		facts = append(facts, "traffic between nodes stays on its rail: "+b.railsIsolated.Error())
	}
	if len(mtus) > 1 {
		b.notes = append(b.notes, "the ports' MTUs differ: "+mtuList(mtus)+"; each connection uses the smaller of its two")
	}
	return append(facts, b.notes...)
}

// avoidStagedPairs moves pair tests over TCP to host memory, unless the user asked for GPU memory. Copies from and to
// the GPU would be part of their time.
func (b *Bench) avoidStagedPairs() {
	if slices.Contains(b.req.Scopes, record.PairScope) && b.req.Memory == MemoryAuto && !b.req.OnNCCL() {
		b.gpu, b.islands, b.gpuNotes = false, nil, nil
	}
}

func mtuList(mtus map[int]string) string {
	var b []string
	for m, where := range mtus {
		b = append(b, fmt.Sprintf("%d on %s", m, where))
	}
	slices.Sort(b)
	return strings.Join(b, ", ")
}

// needsReconnect asks the nodes whether a case needs other queue pairs than their ranks have.
func (b *Bench) needsReconnect(ctx context.Context, c Case, body launch.CaseBody) (bool, error) {
	kind := fmt.Sprint(c.scope, c.groups, c.op, c.algo, c.params, c.pieces, c.nccl)
	for _, own := range body.Smaller { // their pieces, and so their peers, change at other sizes
		kind += fmt.Sprint(" ", own.Pieces)
	}
	if b.connected[kind] {
		return false, nil
	}
	replies, err := ask[launch.NeedsReply](ctx, b, launch.KindNeeds, func(int) any { return &body }, commandGrace)
	if err != nil {
		return false, err
	}
	reopen := slices.ContainsFunc(replies, func(r launch.NeedsReply) bool { return r.More })
	if reopen || b.connected == nil {
		b.connected = map[string]bool{}
	}
	b.connected[kind] = true
	return reopen, nil
}

// connectQPs makes the nodes connect the queue pairs that a case has created.
func (b *Bench) connectQPs(ctx context.Context, replies []launch.CaseReply) error {
	if !slices.ContainsFunc(replies, func(r launch.CaseReply) bool { return r.Join }) {
		return nil
	}
	if b.unpaired != nil {
		return b.unpaired
	}
	joined, err := ask[launch.JoinReply](ctx, b, launch.KindJoin, func(int) any { return struct{}{} }, commandGrace)
	if err != nil {
		return err
	}
	b.recordQPs(joined)
	return nil
}

// recordQPs stores the attributes of the queue pairs that were just connected.
func (b *Bench) recordQPs(nodes []launch.JoinReply) {
	b.verbs.QPs, b.verbs.MTU, b.verbs.Attributes = 0, 0, nil
	for _, j := range nodes {
		b.verbs.QPs = max(b.verbs.QPs, j.QPs)
		if j.MTU > 0 && (b.verbs.MTU == 0 || j.MTU < b.verbs.MTU) {
			b.verbs.MTU = j.MTU
		}
		for _, a := range j.Attributes {
			a = textfmt.Clean(a, 300)
			if !slices.Contains(b.verbs.Attributes, a) && len(b.verbs.Attributes) < 16 {
				b.verbs.Attributes = append(b.verbs.Attributes, a)
			}
		}
	}
	slices.Sort(b.verbs.Attributes)
}

// forgetUncabled makes a rank whose own port is down on purpose like one whose GPU has no NIC: it shares another's port.
func (b *Bench) forgetUncabled(nodes []launch.OpenReply) {
	for i, n := range nodes {
		for rank, rail := range n.RDMA.Rails {
			if b.req.Uncabled != nil && b.req.Uncabled(b.Nodes[i].Host, record.PortDevice(rail.Replaces).Name) {
				n.RDMA.Rails[rank].Replaces = ""
			}
		}
	}
}
