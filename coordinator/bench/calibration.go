package bench

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"busbw/collectives/schedule"
	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// A limit that was measured under interference is too low, which shows when a result exceeds it. The limits are
// then measured again, and the higher values are kept. Data in caches legitimately exceeds the memory rate, so this
// stops after maxFutileRemeasures attempts that raise the limit by less than minRaise.
const (
	maxFutileRemeasures = 1
	minRaise            = 1.05
)

// Calibration holds what launches on the same nodes share: measured limits and paths, auto's choices and the
// straggler verdict.
type Calibration struct {
	limits []launch.LimitsReply // highest rates so far, by node
	gpu    bool                 // the limits are those of GPU memory
	futile int                  // remeasurements that raised no limit
	paths  *pathModel           // nil: not measured
	chosen map[string]autoChoice
	// Straggler is the verdict of ProbePairs, or nil if there is none.
	Straggler *record.Straggler
}

// remeasureLimits measures the limits again if a result exceeds its limit, and updates the result.
func (b *Bench) remeasureLimits(ctx context.Context, c Case, res *record.Result) error {
	for b.Calibration.futile < maxFutileRemeasures && !b.gpu && exceedsLimit(c, res) {
		had := res.Limit.GBps
		if _, err := b.measureLimits(ctx, b.opened); err != nil {
			return err
		}
		res.Limit = b.limitOf(c)
		if res.Limit == nil || res.Limit.GBps < minRaise*had {
			b.Calibration.futile++
		}
	}
	return nil
}

// exceedsLimit reports whether a valid result exceeds a measured limit by more than noise.
func exceedsLimit(c Case, res *record.Result) bool {
	if res.Limit == nil || !res.Limit.Measured() || len(res.Seconds) == 0 || res.HasWrongData() {
		return false
	}
	gbps, ok := c.op.Busbw(res.Ranks, res.Bytes, stats.Median(res.Seconds))
	return ok && gbps > record.LimitTolerance*res.Limit.GBps
}

// keepBestLimits merges new measurements into the calibration, keeping each node's highest rates.
func (b *Bench) keepBestLimits(now []launch.LimitsReply) {
	if b.Calibration.limits == nil {
		b.Calibration.limits = now
		return
	}
	for i, r := range now {
		m := &b.Calibration.limits[i]
		if r.MemoryGBps != nil && (m.MemoryGBps == nil || *r.MemoryGBps > *m.MemoryGBps) {
			m.MemoryGBps, m.MemoryHow = r.MemoryGBps, r.MemoryHow+", measured again during the run"
		}
		if r.LoopbackGBps != nil && (m.LoopbackGBps == nil || *r.LoopbackGBps > *m.LoopbackGBps) {
			m.LoopbackGBps, m.LoopbackHow = r.LoopbackGBps, r.LoopbackHow+", measured again during the run"
		}
	}
}

// measureLimits measures the hardware limits and returns header lines. One node per machine measures while those
// that share its memory wait, even in other containers. If it is called again, the higher rates are kept.
func (b *Bench) measureLimits(ctx context.Context, nodes []launch.OpenReply) (facts []string, err error) {
	measures := make([]bool, len(nodes))
	memory, seen := map[string]int{}, map[string]bool{} // ranks per kernel; machines
	for i, n := range nodes {
		key := cmp.Or(n.Kernel, n.Machine)
		measures[i], seen[n.Machine] = memory[key] == 0, true
		memory[key] += b.Nodes[i].Ranks
	}
	loopback := len(nodes) > 1 && len(seen) == 1
	const seconds = 0.3
	replies, err := ask[launch.LimitsReply](ctx, b, launch.KindLimits, func(i int) any {
		return launch.LimitsBody{Measure: measures[i],
			Threads: min(nodes[i].CPUs, memory[cmp.Or(nodes[i].Kernel, nodes[i].Machine)]), Seconds: seconds, Loopback: loopback}
	}, commandGrace)
	if err != nil {
		return nil, err
	}
	for i := range replies {
		if !measures[i] {
			replies[i].MemoryGBps = nil // this node did not measure
		}
	}
	b.keepBestLimits(replies)
	return b.applyLimits(ctx, nodes)
}

// ranksPerMachine returns the number of ranks on each machine.
func (b *Bench) ranksPerMachine(nodes []launch.OpenReply) map[string]int {
	ranks := map[string]int{}
	for i, n := range nodes {
		ranks[n.Machine] += b.Nodes[i].Ranks
	}
	return ranks
}

// applyLimits computes the limits from the stored calibration without measuring, and returns header lines.
func (b *Bench) applyLimits(_ context.Context, nodes []launch.OpenReply) (facts []string, err error) {
	replies, ranksOn, nodesOn := b.Calibration.limits, b.ranksPerMachine(nodes), map[string]int{}
	for _, n := range nodes {
		nodesOn[n.Machine]++
	}
	b.machine = Machine{Shared: nodesOn[nodes[0].Machine]}
	slowest := 0
	for i, r := range replies {
		if nodesOn[nodes[i].Machine] != b.machine.Shared {
			b.mixedSharing = true
		}
		if r.MemoryGBps == nil {
			continue
		}
		if b.machine.Memory == 0 || *r.MemoryGBps < b.machine.Memory {
			b.machine.Memory, b.machine.MemoryHow, slowest = *r.MemoryGBps, r.MemoryHow, i
		}
	}
	if b.machine.Memory > 0 {
		facts = append(facts, fmt.Sprintf("memory bandwidth of %s: %s GB/s (%s)",
			b.Nodes[slowest].Host, textfmt.PreciseRate(b.machine.Memory), b.machine.MemoryHow))
	} else {
		facts = append(facts, "memory bandwidth: not measured")
	}
	facts = append(facts, b.setPeerLimit(replies)...)
	facts = append(facts, b.setWireLimit(nodes, replies)...)
	if b.mixedSharing {
		facts = append(facts, "some nodes share a machine and others do not: results are shown without a ceiling")
	}
	b.fabric = fabricOf(b.machine, len(nodes), ranksOn[nodes[0].Machine])
	return facts, nil
}

// measureGPULimits is measureLimits for buffers in GPU memory. It determines the rates of GPU memory (measured once
// for all launches), of the links between GPUs, and of the network.
func (b *Bench) measureGPULimits(ctx context.Context, nodes []launch.OpenReply) (facts []string, err error) {
	known := b.Calibration.limits != nil
	by := gpuMeasurers(nodes)
	const seconds = 0.1
	replies, err := ask[launch.LimitsReply](ctx, b, launch.KindLimits, func(i int) any {
		return launch.LimitsBody{Measure: !known && by[i] == i, Threads: b.Nodes[i].Ranks, Seconds: seconds, GPU: true}
	}, commandGrace)
	if err != nil {
		return nil, err
	}
	if !known {
		for i, j := range by {
			replies[i].MemoryGBps, replies[i].MemoryHow = replies[j].MemoryGBps, replies[j].MemoryHow
		}
		b.Calibration.limits = replies
	}
	facts = append(b.setGPUMemoryLimit(nodes, b.Calibration.limits), b.setPeerLimit(replies)...)
	if len(b.ranksPerMachine(nodes)) == len(nodes) { // no two nodes share a machine
		if own := b.setWireLimit(nodes, replies); b.verbs != nil || !b.req.onlyBarriers() { // or it would read as NCCL's rate
			facts = append(facts, own...)
		}
		facts = append(facts, b.setNCCLWireLimit(nodes)...)
	}
	return facts, nil
}

// gpuMeasurers returns, for each node, the node that measures its GPUs' memory. That is the node itself, unless
// earlier nodes have all of its GPUs: measuring at once would disturb them.
func gpuMeasurers(nodes []launch.OpenReply) []int {
	by, first := make([]int, len(nodes)), map[string]int{} // first node with each machine and GPU
	for i, n := range nodes {
		for _, id := range n.GPUs.IDs {
			key := n.Machine + "\x00" + id
			if _, taken := first[key]; !taken {
				first[key] = i
			}
			by[i] = max(by[i], first[key])
		}
	}
	return by
}

// setGPUMemoryLimit sets a machine's memory rate to that of the slowest GPU times the number of GPUs, and returns
// header lines.
func (b *Bench) setGPUMemoryLimit(nodes []launch.OpenReply, replies []launch.LimitsReply) []string {
	gpus, nodesOn := map[string]map[string]bool{}, map[string]int{} // by machine
	slowest := 0
	b.machine.Shared = 1
	for i, n := range nodes {
		nodesOn[n.Machine]++
		if gpus[n.Machine] == nil {
			gpus[n.Machine] = map[string]bool{}
		}
		for _, id := range n.GPUs.IDs {
			gpus[n.Machine][id] = true
		}
		switch r := replies[i].MemoryGBps; {
		case r == nil || !(*r > 0):
			return []string{fmt.Sprintf("GPU memory bandwidth: not measured on %s, so it is not used as a ceiling", b.Nodes[i].Host)}
		case *r < *replies[slowest].MemoryGBps:
			slowest = i
		}
	}
	least := len(gpus[nodes[0].Machine])
	for m, ids := range gpus {
		least = min(least, len(ids))
		if nodesOn[m] != nodesOn[nodes[0].Machine] {
			return []string{"some nodes share a machine and others do not: GPU memory is not used as a ceiling"}
		}
	}
	r := replies[slowest]
	b.machine.Shared = nodesOn[nodes[0].Machine]
	b.machine.Memory, b.machine.MemoryHow = *r.MemoryGBps*float64(least), textfmt.Clean(r.MemoryHow, 200)
	return []string{fmt.Sprintf("GPU memory bandwidth: %s GB/s per GPU (%s%s)", textfmt.PreciseRate(*r.MemoryGBps), b.machine.MemoryHow,
		slowestOn(b.Nodes, replies, func(r launch.LimitsReply) float64 { return *r.MemoryGBps }))}
}

// setPeerLimit sets the rate between the GPUs of a node to the lowest of all nodes, and returns header lines. The
// rate stays unknown if any node does not know it.
func (b *Bench) setPeerLimit(replies []launch.LimitsReply) []string {
	where := -1
	for i, r := range replies {
		switch {
		case r.Peer == nil && where < 0:
		case r.Peer == nil || i > 0 && where < 0 || !(r.Peer.GBps > 0):
			return []string{"links between the GPUs of a node: rate unknown on some nodes, so it is not used as a ceiling"}
		case where < 0 || r.Peer.GBps < replies[where].Peer.GBps:
			where = i
		}
	}
	if where < 0 {
		return nil // host memory
	}
	p := replies[where].Peer
	b.machine.Peer, b.machine.PeerName, b.machine.PeerHow = p.GBps, textfmt.Clean(p.Name, 20), textfmt.Clean(p.How, 200)
	return []string{fmt.Sprintf("%s: %s GB/s per rank and direction (%s%s)", b.machine.PeerName, textfmt.PreciseRate(p.GBps),
		b.machine.PeerHow, slowestOn(b.Nodes, replies, func(r launch.LimitsReply) float64 { return r.Peer.GBps }))}
}

// setWireLimit sets the rate between nodes and returns header lines. It is that of the RDMA ports, of loopback if
// all nodes share a machine, or of the network interfaces.
func (b *Bench) setWireLimit(nodes []launch.OpenReply, replies []launch.LimitsReply) []string {
	if len(nodes) < 2 {
		return nil
	}
	if b.verbs != nil {
		return b.setRDMAWireLimit(nodes)
	}
	if b.machine.Shared == len(nodes) {
		r := replies[0]
		if r.LoopbackGBps == nil {
			return []string{"loopback stream: not measured"}
		}
		b.machine.Wire, b.machine.WireName, b.machine.WireHow = *r.LoopbackGBps, record.LoopbackLimit, r.LoopbackHow
		return []string{fmt.Sprintf("loopback stream: %s GB/s (%s)", textfmt.PreciseRate(*r.LoopbackGBps), r.LoopbackHow)}
	}
	least, where := 0.0, 0
	for i, n := range nodes {
		if n.LineGBps == nil {
			return []string{fmt.Sprintf("NIC line rate: node %s knows no physical speed of %q, "+
				"so results between nodes have no ceiling", b.Nodes[i].Host, n.Iface)}
		}
		if least == 0 || *n.LineGBps < least {
			least, where = *n.LineGBps, i
		}
	}
	b.machine.Wire = least * float64(len(nodes)) // all nodes send at once
	b.machine.WireName, b.machine.WireHow = record.LineRateLimit, "speed that the kernel reports for "+nodes[where].Iface
	rates := sliceutil.Map(nodes, func(n launch.OpenReply) record.LineRate { return n.Narrowed.Lower(record.LineRate{GBps: *n.LineGBps}) })
	b.machine.Line = lowestRate(rates)
	how := nodes[where].Iface + slowestOn(b.Nodes, nodes, func(n launch.OpenReply) float64 { return *n.LineGBps })
	return []string{"NIC line rate: " + b.describeLineRate(rates, least, how)}
}

// dropExceededSpeed removes the line rate from a result over TCP that exceeds it. A hypervisor can emulate a physical NIC, whose
// speed is then only nominal, and must not make the result invalid.
func dropExceededSpeed(res *record.Result) {
	if res.Limit == nil || !res.Limit.IsLineRate() {
		return
	}
	measured := record.MergeLaunches([]record.Result{*res})
	if share, _ := measured.Share(); share > record.LimitTolerance {
		res.Notes = append(slices.Clip(res.Notes),
			"no line rate: the result exceeds the "+res.Limit.How+", which is only nominal if the interface is virtual")
		res.Limit = nil
	}
}

// setRDMAWireLimit is setWireLimit for RDMA ports. It counts payload only.
func (b *Bench) setRDMAWireLimit(nodes []launch.OpenReply) []string {
	if b.machine.Shared > 1 {
		return []string{"NIC line rate: nodes of one machine share its RDMA ports, so results between nodes have no ceiling"}
	}
	mtu := 0
	for _, n := range nodes {
		for _, r := range n.RDMA.Rails {
			if mtu == 0 || r.MTU < mtu {
				mtu = r.MTU
			}
		}
	}
	used := func(r launch.RDMA) []launch.Rail { return r.Rails }
	least, how, where := slowestNodeRate(nodes, used, mtu)
	if least == 0 {
		return []string{fmt.Sprintf("NIC line rate: node %s does not know the rate of %s, so results between nodes have no ceiling",
			b.Nodes[where].Host, how)}
	}
	b.machine.Wire, b.machine.WireName, b.machine.WireHow = least*float64(len(nodes)), record.LineRateLimit, how
	rates := lineRates(nodes, used, mtu)
	b.machine.Ports = fewestPorts(nodes, used)
	b.machine.Line, b.machine.LineOfOnePort = lowestRate(rates), lowestRate(lineRates(nodes, firstPorts, mtu))
	return []string{"NIC line rate: " + b.describeLineRate(rates, least, how+b.slowestPortsOn(nodes, used, mtu))}
}

// slowestNodeRate returns the lowest payload rate of any node's ports in GB/s, its source, and that node. The rate
// is 0 if that node does not know it.
func slowestNodeRate(nodes []launch.OpenReply, ports func(launch.RDMA) []launch.Rail, mtu int) (gbps float64, how string, where int) {
	for i, n := range nodes {
		rate, what := railRate(ports(n.RDMA), mtu)
		if !(rate > 0) {
			return 0, what, i
		}
		if gbps == 0 || rate < gbps {
			gbps, how, where = rate, what, i
		}
	}
	return gbps, how, where
}

// fabricOf returns the simple model that predictions use. Half of the memory traffic is payload, and the ranks of a
// machine share its memory and loopback evenly. The latencies are those of busbw's links on an idle machine
// (make bench-peers).
func fabricOf(m Machine, nodes, ranks int) (f schedule.Fabric) {
	if m.Memory == 0 || (m.Wire == 0 && nodes > 1) {
		return f
	}
	f.Intra = schedule.Uniform(300e-9, m.Memory/2/float64(ranks))
	wire := max(m.Wire, 1) / float64(ranks*nodes)
	if nodes > 1 && m.Shared < nodes { // each node has its own NIC
		wire = m.Wire / float64(nodes)
	}
	f.Cross = schedule.Uniform(6e-6, wire)
	return f
}
