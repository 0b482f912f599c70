package bench

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/launch"
	"busbw/reports/record"
	"busbw/reports/textfmt"
)

// maxHello bounds the connection data that a node sends to its peer. 128 queue pairs need 1088 bytes.
const maxHello = 2048

// chooseTransport selects RDMA between the nodes if all have ports of the same link layer, and TCP otherwise. It
// returns header lines.
func (s *Bench) chooseTransport(nodes []launch.OpenReply) (facts []string) {
	if len(nodes) < 2 && !s.req.env().SHMDisable {
		return nil
	}
	why, here := "", false
	for i, n := range nodes {
		here = here || n.RDMA.Here
		switch name := launch.NodeName(s.Nodes, i); {
		case why != "":
		case n.RDMA.None != "" || len(n.RDMA.Rails) != s.Nodes[i].Ranks:
			why = fmt.Sprintf("%s cannot use RDMA: %s", name, textfmt.Clean(n.RDMA.None, 400))
		case n.RDMA.Rails[0].Layer != nodes[0].RDMA.Rails[0].Layer:
			why = fmt.Sprintf("%s is on %s, %s on %s", name, textfmt.Clean(n.RDMA.Rails[0].Layer, 20),
				launch.NodeName(s.Nodes, 0), textfmt.Clean(nodes[0].RDMA.Rails[0].Layer, 20))
		}
	}
	if why == "" && s.unpaired != nil && s.req.onlyBarriers() {
		why = s.unpaired.Error()
	}
	if why != "" && s.req.onlyBarriers() {
		if here {
			s.barriersOverTCP(why)
		}
		return []string{"link between nodes: tcp (" + why + "); it carries only barriers, and NCCL selects its own network"}
	}
	if why != "" {
		s.avoidStagedPairs()
		if here {
			s.notes = append(s.notes, "between nodes over TCP, not RDMA: "+why)
		}
		facts = append(facts, "link between nodes: tcp ("+why+")")
		for _, x := range ncclenv.All() {
			if v := s.req.Settings[x.Name]; x.Group == ncclenv.GroupRDMA && x.Name != ncclenv.IBDisableName && v != x.Default && v != "" {
				idle := fmt.Sprintf("%s=%s has no effect: data between nodes goes over TCP", x.Name, v)
				s.notes, facts = append(s.notes, idle), append(facts, idle)
			}
		}
		return facts
	}
	s.verbs = &record.Verbs{Substitutes: substitutes(nodes)}
	mtus, whose := map[int]string{}, ""
	if s.req.OnNCCL() {
		whose = " (busbw's own; NCCL selects its ports and GIDs itself)"
	}
	facts = s.deviceLines("link between nodes: verbs"+whose, nodes, describePorts)
	for i, n := range nodes {
		for _, r := range n.RDMA.Rails {
			s.verbs.Rails = append(s.verbs.Rails, railLabel(r))
			mtus[r.MTU] = launch.NodeName(s.Nodes, i)
		}
		for _, t := range n.RDMA.Aside[:min(len(n.RDMA.Aside), 4)] {
			t = textfmt.Clean(t, 400)
			if !slices.Contains(facts, t) && i < 8 {
				facts = append(facts, t)
			}
		}
		for _, t := range n.RDMA.Notes {
			t = textfmt.Clean(t, 200)
			if !slices.Contains(s.notes, t) && len(s.notes) < 32 {
				s.notes = append(s.notes, t)
			}
		}
	}
	facts = append(facts, s.deviceLines("idle data ports", nodes, describeIdlePorts)...)
	if s.bundles.note != "" {
		s.notes = append(s.notes, s.bundles.note)
	}
	s.railsIsolated = isolatedRails(nodes)
	if s.railsIsolated != nil {
		facts = append(facts, "traffic between nodes stays on its rail: "+s.railsIsolated.Error())
	}
	if len(mtus) > 1 {
		s.notes = append(s.notes, "the ports' MTUs differ: "+mtuList(mtus)+"; each connection uses the smaller of its two")
	}
	return append(facts, s.notes...)
}

// avoidStagedPairs moves pair tests over TCP to host memory, unless the user asked for GPU memory. Copies from and to
// the GPU would be part of their time.
func (s *Bench) avoidStagedPairs() {
	if slices.Contains(s.req.Scopes, record.PairScope) && s.req.Memory == MemoryAuto && !s.req.OnNCCL() {
		s.gpu, s.islands, s.gpuNotes = false, nil, nil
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
func (s *Bench) needsReconnect(ctx context.Context, c Case, body launch.CaseBody) (bool, error) {
	kind := fmt.Sprint(c.scope, c.groups, c.op, c.algo, c.params, c.pieces, c.nccl)
	for _, own := range body.Smaller { // their pieces, and so their peers, change at other sizes
		kind += fmt.Sprint(" ", own.Pieces)
	}
	if s.connected[kind] {
		return false, nil
	}
	replies, err := ask[launch.NeedsReply](ctx, s, launch.KindNeeds, func(int) any { return &body }, commandGrace)
	if err != nil {
		return false, err
	}
	reopen := slices.ContainsFunc(replies, func(r launch.NeedsReply) bool { return r.More })
	if reopen || s.connected == nil {
		s.connected = map[string]bool{}
	}
	s.connected[kind] = true
	return reopen, nil
}

// connectQPs makes the nodes connect the queue pairs that a case has created.
func (s *Bench) connectQPs(ctx context.Context, replies []launch.CaseReply) error {
	if !slices.ContainsFunc(replies, func(r launch.CaseReply) bool { return r.Join }) {
		return nil
	}
	if s.unpaired != nil {
		return s.unpaired
	}
	joined, err := ask[launch.JoinReply](ctx, s, launch.KindJoin, func(int) any { return struct{}{} }, commandGrace)
	if err != nil {
		return err
	}
	s.recordQPs(joined)
	return nil
}

// recordQPs stores the attributes of the queue pairs that were just connected.
func (s *Bench) recordQPs(nodes []launch.JoinReply) {
	s.verbs.QPs, s.verbs.MTU, s.verbs.Attributes = 0, 0, nil
	for _, j := range nodes {
		s.verbs.QPs = max(s.verbs.QPs, j.QPs)
		if j.MTU > 0 && (s.verbs.MTU == 0 || j.MTU < s.verbs.MTU) {
			s.verbs.MTU = j.MTU
		}
		for _, a := range j.Attributes {
			a = textfmt.Clean(a, 300)
			if !slices.Contains(s.verbs.Attributes, a) && len(s.verbs.Attributes) < 16 {
				s.verbs.Attributes = append(s.verbs.Attributes, a)
			}
		}
	}
	slices.Sort(s.verbs.Attributes)
}
