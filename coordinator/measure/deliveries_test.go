package measure

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/fleet"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/testkit/skiptest"
)

// A delivery is nodes with four GPUs and ports each, whose healthy parts differ by up to 2 %.
type delivery struct {
	*simcluster.Cluster
	opts   AcceptOptions
	limits string // of its profile
	faults []partFault
	late   []lateFault
}

// A deliveryCase is a delivery and what its acceptance must say.
type deliveryCase struct {
	name     string
	statuses string   // a letter for each node; "?" is p or u
	failures []string // for each, in order: its id, and a word of its fix
	plant    []func(*delivery)
}

func deliveryOf(name, statuses string, failures []string, plant ...func(*delivery)) deliveryCase {
	return deliveryCase{name, statuses, failures, plant}
}

func (c deliveryCase) check(t *testing.T) {
	d := &delivery{}
	d.Cluster, d.opts = gpuAcceptance(t, len(c.statuses), 4, "")
	d.Spread, d.TopologyOf, d.opts.PairTests = simcluster.Spread{Seed: 1, Width: 0.02}, d.FullTopology, quickPairTests()
	d.opts.MinGBps, d.opts.MinBothGBps = 40, 40
	for _, plant := range c.plant {
		plant(d)
	}
	if d.limits != "" {
		_, o := gpuAcceptance(t, 0, 0, "limits:\n"+d.limits)
		d.opts.Profile = o.Profile
	}
	plantParts(d.Cluster, d.faults...)
	if d.late != nil {
		d.opts.Soak = 5 * time.Minute
		plantLate(d.Cluster, d.late...)
	}
	got, err := Accept(t.Context(), setupOn(d.Cluster, io.Discard), d.opts)
	if err != nil {
		t.Fatal(err)
	}
	isStatus := func(got, want byte) bool { return got == want || want == '?' && got != 'f' }
	isFailure := func(f record.Failure, want string) bool {
		id, fix, _ := strings.Cut(want, " ")
		return f.ID == id && strings.Contains(f.Remedy, fix)
	}
	if slices.ContainsFunc(got.Causes, func(c accept.Cause) bool { return c.Verdict == record.Warn && c.ID == findingid.Pairs }) {
		t.Errorf("ports are suspected:\n%s", screenOf(t, got.Report))
	}
	want := []byte(strings.ReplaceAll(c.statuses, "-", "")) // these are not among --only
	if !slices.EqualFunc([]byte(statusLetters(got.Report)), want, isStatus) || !slices.EqualFunc(got.Failures, c.failures, isFailure) {
		t.Errorf("statuses %s, expected %s and the failures %q\n%s", statusLetters(got.Report), want, c.failures, screenOf(t, got.Report))
	}
	expectStatusOfCauses(t, got.Report)
}

// checkDeliveries checks the cases; with -short, the first two.
func checkDeliveries(t *testing.T, cases ...deliveryCase) {
	for _, c := range skiptest.First(2, cases) {
		simulate(t, c.name, c.check)
	}
}

// allRails stands for every port or GPU of a node.
const allRails = -1

// faulty plants a fault that no check shows.
func faulty(kind partFaultKind, share float64, index int, nodes ...int) func(*delivery) {
	return func(d *delivery) {
		for _, node := range nodes {
			for i := range d.Ranks {
				if index == i || index == allRails {
					d.faults = append(d.faults, partFault{kind: kind, node: node, index: i, share: share})
				}
			}
		}
	}
}

// reported lets the checks show the faults that were planted so far.
func reported(d *delivery) {
	for i := range d.faults {
		d.faults[i].reported = true
	}
}

func inSoak(kind partFaultKind, share float64, index, node int, after time.Duration) func(*delivery) {
	return func(d *delivery) {
		d.late = append(d.late, lateFault{partFault{kind: kind, node: node, index: index, share: share}, after})
	}
}

func retestOf(nodes ...int) func(*delivery) {
	return func(d *delivery) {
		for _, node := range nodes {
			d.opts.Only = append(d.opts.Only, simcluster.Host(node))
		}
	}
}

func limitOfPorts(share float64) func(*delivery) {
	return func(d *delivery) { d.opts.MinGBps = share * simcluster.LineRate }
}

func limitOf(conditions string, gbps float64) func(*delivery) {
	return func(d *delivery) {
		d.limits += fmt.Sprintf("  - {%s, memory: device, at_least: %g, unit: GB/s, source: a test}\n", conditions, gbps)
	}
}

func TestLimitAmongHealthyParts(t *testing.T) {
	const none = " no part needs a repair"
	slowOnNCCL := func(d *delivery) {
		d.GPUs.Busbw = func(nodes []int, _ int) float64 {
			if slices.Equal(nodes, []int{2}) {
				return 0.88 * simcluster.NCCLRate
			}
			return simcluster.NCCLRate
		}
	}
	loopback, peerCopies := limitOf("test: nic loopback, bytes: 1MiB", 0.985*simcluster.LineRate), limitOf("test: gpu to gpu, bytes: 1MiB", 365)
	checkDeliveries(t,
		deliveryOf("ports, and a cable", "??f???", []string{"pairs swap the cable", "nic-loopback" + none},
			limitOfPorts(0.985), loopback, faulty(badCable, 0.9, 1, 2)),
		deliveryOf("copies between GPUs, and slow NVLinks", "????f", []string{"gpu-peer-copy reseat", "gpu-peer-copy" + none},
			peerCopies, faulty(slowNVLinks, 0.88, 3, 4)),
		deliveryOf("few ports", "????????", []string{"pairs" + none}, limitOfPorts(0.98)),
		deliveryOf("three nodes", "???", []string{"pairs" + none}, limitOfPorts(0.981)),
		deliveryOf("the ports of a third of the nodes", "puppuppup", []string{"pairs" + none},
			limitOfPorts(0.965), faulty(badCable, 0.965, allRails, 1, 4, 7)),
		deliveryOf("most ports", "uuuuuu", []string{"pairs" + none}, limitOfPorts(0.987)),
		deliveryOf("the ports of two nodes", "??", []string{"nic-loopback" + none}, loopback),
		deliveryOf("copies to the host", "??????", []string{"gpu-copy" + none}, limitOf("test: device to host, bytes: 1MiB", 54.2)),
		deliveryOf("all_reduce in a node", "????????", []string{"limit" + none},
			limitOf("test: all_reduce, scope: intra, engine: nccl, bytes: 1GiB", 380)),
		deliveryOf("all_reduce in a node, and a slow node", "??f????", []string{"limit this node's NVLinks", "limit" + none},
			limitOf("test: all_reduce, scope: intra, engine: nccl, bytes: 1GiB", 380), slowOnNCCL),
		deliveryOf("blocks", "????????", []string{"limit" + none},
			limitOf("test: all_reduce, scope: global, engine: nccl, nodes: 2, max_nodes: 2, bytes: 1GiB", 379.5)),
		deliveryOf("all blocks, on the native engine", "????????", []string{"limit no block stands out"},
			limitOf("test: all_reduce, scope: global, engine: native, nodes: 2, max_nodes: 2, bytes: 1GiB", 390)),
		deliveryOf("a re-test", "--?-----", []string{"gpu-peer-copy" + none}, peerCopies, retestOf(2)),
	)
}

func TestCablesOfADelivery(t *testing.T) {
	const cable = "pairs swap the cable"
	counters := slices.Repeat([]string{"rdma-counters swap the cable"}, 3)
	checkDeliveries(t,
		deliveryOf("at 92 %", "ppfpp", []string{cable}, faulty(badCable, 0.92, 2, 2)),
		deliveryOf("on most nodes, each on another rail", "fffpp", []string{cable, cable, cable},
			faulty(badCable, 0.42, 0, 0), faulty(badCable, 0.8, 1, 1), faulty(badCable, 0.6, 2, 2)),
		deliveryOf("the same, and their counters rise", "fffpp", counters,
			faulty(badCable, 0.42, 0, 0), faulty(badCable, 0.8, 1, 1), faulty(badCable, 0.6, 2, 2), reported),
		deliveryOf("counters rise on most nodes, but no port is slow", "uuupp", counters,
			faulty(badCable, 1, 0, 0), faulty(badCable, 1, 1, 1), faulty(badCable, 1, 2, 2), reported),
		deliveryOf("at 88 %", "ppfpp", []string{cable}, faulty(badCable, 0.88, 2, 2)),
		deliveryOf("a NIC at 92 % is not a cable", "ppfpp", []string{"pairs swap the card"}, faulty(narrowNIC, 0.92, 2, 2)),
		deliveryOf("in a re-test", "---f----", []string{cable}, faulty(badCable, 0.91, 2, 3), retestOf(3)),
		deliveryOf("locked memory slows no NIC", "fpppp", []string{"memlock correct it", "pairs swap the card"},
			faulty(narrowNIC, 0.8, 2, 0), func(d *delivery) { failCheck(findingid.Memlock, record.Device{})(d.Cluster, 1) }),
	)
}

// railSwitches is a fabric with a switch for each rail of so many nodes. Its counters are not read.
type railSwitches struct {
	FarEnds
	nodes int
}

func (railSwitches) Begin(context.Context, func() []record.Topology) bool { return false }

func (s railSwitches) Cables(nodes []record.Topology) (cables []record.Cable) {
	for _, t := range nodes {
		var node int
		fmt.Sscanf(t.Node, "gpu%d", &node)
		for rail, nic := range t.NICs {
			cables = append(cables, record.Cable{Node: t.Node, Device: nic.Name, Port: 1, Switch: fmt.Sprint("leaf", node/s.nodes, "-", rail)})
		}
	}
	return cables
}

// The partners of a re-test may be on the node's switch or beside it, in any number.
func TestRetestOfOneNodeOnASlowSwitch(t *testing.T) {
	var cases []deliveryCase
	for _, size := range []int{4, 5, 6, 9} {
		slow := func(d *delivery) {
			d.opts.FarEnds = railSwitches{nodes: size}
			for node := range size {
				faulty(badCable, 0.6, 3, node)(d)
			}
		}
		for node := range size + 1 {
			statuses, failures := []byte(strings.Repeat("-", size+6)), []string{"pairs check that switch"}
			if statuses[node] = 'u'; node == size {
				statuses[node], failures = 'p', nil
			}
			cases = append(cases, deliveryOf(fmt.Sprint("node ", node, " of ", size), string(statuses), failures, slow, retestOf(node)))
		}
	}
	checkDeliveries(t, cases...)
}

// Two nodes that are fast with each other may be the only ones on one leaf.
func TestRetestBehindSlowUplinks(t *testing.T) {
	simulate(t, "accept", func(t *testing.T) {
		sim, opts := gpuAcceptance(t, 6, 4, "")
		opts.PairTests, opts.Only = quickPairTests(), []string{simcluster.Host(3)}
		opts.MinGBps = 45
		sim.Bandwidth = func(from, to, _ int) float64 {
			if max(from, to) < 2 || from == to {
				return simcluster.LineRate
			}
			return 0.8 * simcluster.LineRate
		}
		got, err := Accept(t.Context(), setupOn(sim, io.Discard), opts)
		if err != nil || statusLetters(got.Report) != "u" {
			t.Errorf("expected an unverified node: %v\n%s", err, screenOf(t, got.Report))
		}
	})
}

// racksOfFour gives every four nodes a leaf switch.
func racksOfFour(d *delivery) {
	d.opts.Leaves.ByNode = map[string]string{}
	for node := range d.Nodes {
		d.opts.Leaves.ByNode[simcluster.Host(node)] = fmt.Sprint("rack", node/4)
	}
}

func TestPortsOfOneSwitch(t *testing.T) {
	const cable, check = "pairs swap the cable", " check that switch"
	cabled := func(d *delivery) { d.opts.FarEnds = railSwitches{nodes: 4} }
	slow, down := faulty(badCable, 0.6, 3, 4, 5, 6, 7), faulty(deadPort, 0, 3, 4, 5, 6, 7)
	checkDeliveries(t,
		deliveryOf("slow, and a cable elsewhere", "pfppuuuup", []string{cable, "pairs" + check}, cabled, slow, faulty(badCable, 0.6, 0, 1)),
		deliveryOf("down", "ppppuuuup", []string{"rdma-port-state" + check}, cabled, down),
		deliveryOf("down on a leaf", "ppppuuuup", []string{"rdma-port-state" + check}, racksOfFour, down),
		deliveryOf("two switches", "ppppuuuup", []string{"rdma-port-state" + check, "pairs" + check}, cabled, slow,
			faulty(deadPort, 0, 1, 4, 5, 6, 7)),
		deliveryOf("one of them is slower still", "ppppuuufp", []string{cable, "pairs" + check}, cabled, slow, faulty(badCable, 0.2, 3, 7)),
		deliveryOf("a re-test", "----uuuu----", []string{"pairs" + check}, cabled, slow, retestOf(4, 5, 6, 7)),
		deliveryOf("a re-test of one node", "----u-------", []string{"pairs" + check}, cabled, slow, retestOf(4)),
		deliveryOf("a re-test of one node whose port is down", "-----u------", []string{"rdma-port-state" + check}, cabled, down, retestOf(5)),
		deliveryOf("a re-test of two nodes, with a limit for their block", "-----uu-----", []string{"pairs" + check}, cabled, slow, retestOf(5, 6),
			limitOf("test: all_reduce, scope: global, engine: nccl, nodes: 2, max_nodes: 2, bytes: 1GiB", 340)),
		deliveryOf("a re-test of their healthy neighbour", "--------p---", nil, cabled, slow, retestOf(8)),
		deliveryOf("a re-test of one node, and a healthy one", "-----u----p-", []string{"pairs" + check}, cabled, slow, retestOf(5, 10)),
		deliveryOf("down on most nodes, and another port on one", "ppfuuuu", []string{"rdma-port-state seated", "rdma-port-state seated"},
			faulty(deadPort, 0, 3, 3, 4, 5, 6), faulty(deadPort, 0, 1, 2)),
		deliveryOf("one port works", "ppppfffpp", []string{cable, cable, cable}, cabled, faulty(badCable, 0.6, 3, 4, 5, 6)),
		deliveryOf("only two nodes", "ppppff", []string{cable, cable}, cabled, faulty(badCable, 0.6, 3, 4, 5)),
		deliveryOf("their rates differ", "ppppfff", []string{cable, cable, cable}, cabled,
			faulty(badCable, 0.3, 3, 4), faulty(badCable, 0.5, 3, 5), faulty(badCable, 0.7, 3, 6)),
		deliveryOf("their counters rise", "ppppffffp", []string{"rdma-counters swap the cable"}, cabled, slow, reported),
		deliveryOf("slow in loopback", "ppppfff", slices.Repeat([]string{"pairs swap the card"}, 3), cabled, faulty(narrowNIC, 0.7, 3, 4, 5, 6)),
	)
}

// differIn gives some nodes another value of a fact.
func differIn(fact string, nodes ...int) func(*delivery) {
	return func(d *delivery) {
		var facts []record.NodeFacts
		for node := range d.Nodes {
			value := fmt.Sprint("old: ", slices.Contains(nodes, node))
			facts = append(facts, record.NodeFacts{Node: simcluster.Host(node), Facts: map[string]string{fact: value}})
		}
		d.Findings = append(d.Findings, fleet.Judge(fleet.Input{Checks: record.Checks{Nodes: facts}})...)
	}
}

func TestNodesWithOneDifferingFact(t *testing.T) {
	const firmware, cable = "firmware of MT4129", "pairs swap the cable"
	old, slow := differIn(firmware, 1, 3, 5), faulty(narrowNIC, 0.88, allRails, 1, 3, 5)
	driver := func(d *delivery) {
		differIn("NVIDIA driver", 1, 3, 5)(d)
		faulty(slowNVLinks, 0.8, allRails, 1, 3, 5)(d)
	}
	checkDeliveries(t,
		deliveryOf("firmware, and a cable elsewhere", "fupupupp", []string{cable, "nic-loopback " + firmware}, old, slow,
			faulty(badCable, 0.88, 0, 0)),
		deliveryOf("another model", "pupupup", []string{"gpu-copy the same GPUs"}, differIn("GPUs", 1, 3, 5),
			faulty(narrowGPU, 0.5, allRails, 1, 3, 5), faulty(slowNVLinks, 0.7, allRails, 1, 3, 5)),
		deliveryOf("a driver, and the first GPU of a node is slower still", "pupfpup", []string{"gpu-peer-copy reseat", "gpu-peer-copy driver"},
			driver, faulty(slowNVLinks, 0.5, 0, 3)),
		deliveryOf("a driver, and the last GPU of a node is slower still", "pupfpup", []string{"gpu-peer-copy reseat", "gpu-peer-copy driver"},
			driver, faulty(slowNVLinks, 0.5, 3, 3)),
		deliveryOf("firmware, and a cable of one of its nodes", "pupfpupp", []string{cable, "nic-loopback " + firmware}, old, slow,
			faulty(badCable, 0.4, 2, 3)),
		deliveryOf("half of the nodes", "pupupu", []string{"pairs " + firmware}, old, faulty(badCable, 0.8, allRails, 1, 3, 5)),
		deliveryOf("most nodes", "uuuuuuupppp", []string{"pairs " + firmware}, differIn(firmware, 0, 1, 2, 3, 4, 5, 6),
			faulty(badCable, 0.7, allRails, 0, 1, 2, 3, 4, 5, 6)),
		deliveryOf("and a tight limit", "?u?u?u??", []string{"nic-loopback " + firmware, "pairs no part"}, old, slow, limitOfPorts(0.98)),
		deliveryOf("a re-test", "-u-u-u----", []string{"nic-loopback " + firmware}, old, slow, retestOf(1, 3, 5)),
		deliveryOf("a healthy node has it too", "pfpfpfppp", []string{"nic-loopback swap the card"}, differIn(firmware, 1, 3, 5, 7), slow),
		deliveryOf("a slow node lacks it", "pfpfpfpfp", []string{"nic-loopback swap the card"}, old,
			faulty(narrowNIC, 0.88, allRails, 1, 3, 5, 7)),
		deliveryOf("it slows no GPU", "pfpfpfp", slices.Repeat([]string{"gpu-peer-copy reseat"}, 3), old,
			faulty(slowNVLinks, 0.5, 0, 1), faulty(slowNVLinks, 0.5, 1, 3), faulty(slowNVLinks, 0.5, 2, 5)),
		deliveryOf("the number of active ports is not a cause", "fffpppp", slices.Repeat([]string{"rdma-port-state seated"}, 3),
			faulty(deadPort, 0, 0, 0), faulty(deadPort, 0, 1, 1), faulty(deadPort, 0, 2, 2)),
	)
}

// slowUplinks slows the traffic between nodes 4 to 7 and all others in the second half of the soak.
func slowUplinks(d *delivery) {
	var began time.Time
	d.opts.Soak = 10 * time.Minute
	d.Done = func(c simcluster.Command, _ []int) {
		if c.Kind == launch.KindGPUBurn && began.IsZero() {
			began = time.Now()
		}
	}
	noise := rand.New(rand.NewPCG(1, 12))
	share := func(crosses bool) float64 {
		if crosses && !began.IsZero() && time.Since(began) > d.opts.Soak/2 {
			return 0.6 - 0.002*noise.Float64()
		}
		return 1 - 0.002*noise.Float64()
	}
	d.Bandwidth = func(from, to, _ int) float64 { return simcluster.LineRate * share((from/4 == 1) != (to/4 == 1)) }
	d.GPUs.MaxBusbw = func(_ string, nodes int) float64 { return simcluster.NCCLRate * share(nodes > 1) }
}

func TestSlowdownsInTheSoak(t *testing.T) {
	const module, cooling = "soak module", "soak cooling"
	hot := func(node int) func(*delivery) { return inSoak(slowNVLinks, 0.7, 1, node, 2*time.Minute) }
	port := func(share float64, rail, node int) func(*delivery) {
		return inSoak(badCable, share, rail, node, 2*time.Minute)
	}
	checkDeliveries(t,
		deliveryOf("two ports", "pfpfp", []string{module, module},
			inSoak(badCable, 0.5, 2, 1, 2*time.Minute), inSoak(badCable, 0.5, 0, 3, 150*time.Second)),
		deliveryOf("a GPU", "ppfpp", []string{cooling}, hot(2)),
		deliveryOf("ports of the nodes with older firmware, at different rates", "pfpfpfp", []string{module, module, module},
			differIn("firmware of MT4129", 1, 3, 5), port(0.3, 0, 1), port(0.5, 1, 3), port(0.7, 2, 5)),
		deliveryOf("a port and two GPUs of the nodes with another driver", "pfpfpfp", []string{module, cooling, cooling},
			differIn("NVIDIA driver", 1, 3, 5), port(0.7, 0, 1), hot(3), hot(5)),
		deliveryOf("a switch, and one of its ports is slower still", "ppppuuuf", []string{module, "soak check that switch"},
			func(d *delivery) { d.opts.FarEnds = railSwitches{nodes: 4} }, port(0.7, 2, 4), port(0.7, 2, 5), port(0.7, 2, 6), port(0.25, 2, 7)),
		deliveryOf("all ports of a third of the nodes", "ppppuuuupppp", []string{"soak check that switch"}, racksOfFour, func(d *delivery) {
			for i := range 16 {
				inSoak(badCable, 0.6, i%4, 4+i/4, 150*time.Second)(d)
			}
		}),
		deliveryOf("the uplinks of a rack that is not known", "????????????", []string{"pairs between those switches"}, slowUplinks),
		deliveryOf("a GPU and a port", "fpfpp", []string{module, cooling}, hot(2), inSoak(badCable, 0.5, 0, 0, 150*time.Second)),
		deliveryOf("in a re-test", "--f----", []string{cooling}, hot(2), retestOf(2)),
		deliveryOf("most nodes, each at another rate", "uffpp", []string{cooling, cooling, cooling},
			inSoak(slowNVLinks, 0.85, 1, 0, 90*time.Second), inSoak(slowNVLinks, 0.65, 1, 1, 2*time.Minute),
			inSoak(slowNVLinks, 0.45, 1, 2, 3*time.Minute)),
		deliveryOf("most nodes alike", "uuuuu", []string{"soak temperature"}, hot(0), hot(1), hot(2), hot(3)),
	)
}

func TestOneRuleForFewNodes(t *testing.T) {
	const card = "swap the card"
	loopback := limitOf("test: nic loopback, bytes: 1MiB", 45)
	secondNodeAt := func(share float64) func(*delivery) {
		return func(d *delivery) {
			d.Spread.Width = 0
			limitOf("test: all_reduce, scope: intra, engine: nccl, bytes: 1GiB", 0.98*simcluster.NCCLRate)(d)
			d.GPUs.Busbw = func(nodes []int, _ int) float64 {
				if slices.Equal(nodes, []int{1}) {
					return share * simcluster.NCCLRate
				}
				return simcluster.NCCLRate
			}
		}
	}
	checkDeliveries(t,
		deliveryOf("a NIC of the only node", "f", []string{"nic-loopback " + card}, loopback, faulty(narrowNIC, 0.8, 2, 0)),
		deliveryOf("a narrow miss", "pupp", []string{"limit no part needs a repair"}, secondNodeAt(0.977)),
		deliveryOf("no other node ran the test", "?u??", []string{"limit"}, secondNodeAt(0.977),
			func(d *delivery) { d.GPUs.NoNCCL = []int{0, 2, 3} }),
		deliveryOf("a clear miss", "pfpp", []string{"limit"}, secondNodeAt(0.93)),
		deliveryOf("a NIC of one of two", "uf", []string{"nic-loopback " + card}, loopback, faulty(narrowNIC, 0.8, 2, 1)),
		deliveryOf("a cable between the only two", "uu", []string{"pairs swap the cable"}, faulty(badCable, 0.5, 2, 1),
			limitOf("test: all_reduce, scope: global, engine: nccl, bytes: 1GiB", 1.1*simcluster.NCCLRate)),
		deliveryOf("all NICs of the only node", "u", []string{"nic-loopback"}, loopback, faulty(narrowNIC, 0.8, allRails, 0)),
	)
}

// No limit applies to these tests, so only the other nodes show that the last one is slow.
func TestSlowNodeAmongFewWithoutALimit(t *testing.T) {
	inside := func(share float64) func(*delivery) {
		return func(d *delivery) {
			d.opts.Bytes = 8 << 20
			d.GPUs.Busbw = func(nodes []int, _ int) float64 {
				if slices.Equal(nodes, []int{d.Nodes - 1}) {
					return share * simcluster.NCCLRate
				}
				return simcluster.NCCLRate
			}
		}
	}
	inNCCLPairs := func(share float64) func(*delivery) {
		return func(d *delivery) { d.Levels = simcluster.Levels{NodesPerSwitch: d.Nodes - 1, Loss: 1 - share} }
	}
	var cases []deliveryCase
	for _, others := range []string{"pp", "ppp"} {
		cases = append(cases,
			deliveryOf("inside, at 87 %", others+"f", []string{"node-speed NVLinks"}, inside(0.87)),
			deliveryOf("in NCCL's pairs, at 70 %", others+"f", []string{"nccl"}, inNCCLPairs(0.7)),
			deliveryOf("inside, at 93 %", others+"p", nil, inside(0.93)),
			deliveryOf("in NCCL's pairs, at 83 %", others+"p", nil, inNCCLPairs(0.83)))
	}
	checkDeliveries(t, append(cases, deliveryOf("one of two", "uf", []string{"node-speed NVLinks"}, inside(0.8)))...)
}

// GPUs that share a port are at different distances from it. With a port each, their rails must agree.
func TestRailsThatDifferOnNCCL(t *testing.T) {
	half := func(d *delivery) { d.Levels.HalfRanks = []int{2, 3} }
	onePort := func(d *delivery) { d.PortOf = func(_, _ int) int { return 0 } }
	checkDeliveries(t,
		deliveryOf("two nodes with a port for each GPU", "uu", nil, half),
		deliveryOf("two nodes with one port", "pp", nil, half, onePort),
		deliveryOf("three nodes with one port", "ppp", nil, half, onePort),
		deliveryOf("one port, and a slow node", "ppf", []string{"nccl"}, onePort,
			func(d *delivery) { d.Levels = simcluster.Levels{NodesPerSwitch: 2, Loss: 0.3} }),
	)
}

// The fifth node is alone in its rack, so its partners cannot tell it from its uplinks.
func TestReplacedNodeThatIsSlowOnAllRails(t *testing.T) {
	const neighbour = "pairs the same leaf switch"
	slow := faulty(badCable, 0.7, allRails, 4)
	checkDeliveries(t,
		deliveryOf("alone in its rack", "----u", []string{neighbour}, retestOf(4), slow, racksOfFour),
		deliveryOf("beside a healthy node", "----f-", []string{"pairs"}, retestOf(4), slow, racksOfFour),
		deliveryOf("the racks are not known", "----u-", []string{neighbour}, retestOf(4), slow),
		deliveryOf("slow in loopback too", "----f", []string{"nic-loopback"}, retestOf(4), faulty(narrowNIC, 0.7, allRails, 4), racksOfFour),
	)
}

func TestOnlyPartnerIsFaulty(t *testing.T) {
	simulate(t, "accept", func(t *testing.T) {
		sim, o := gpuAcceptance(t, 2, 4, "")
		o.PairTests, o.Only, o.MinGBps, o.MinBothGBps = quickPairTests(), []string{simcluster.Host(0)}, 40, 40
		plantParts(sim, partFault{kind: narrowNIC, node: 1, index: 2, share: 0.5})
		got := mustAccept(t, sim, o)
		if statusLetters(got.Report) != "u" || !strings.Contains(got.Conclusion.Next, "free two nodes") {
			t.Error(screenOf(t, got.Report))
		}
	})
}

func TestNoiseUnderAWrongLimitBlamesNoNode(t *testing.T) {
	for _, seed := range skiptest.First(1, []uint64{0, 1, 2, 3, 4, 5, 6, 7}) {
		simulate(t, fmt.Sprint(seed), func(t *testing.T) {
			sim, o := gpuAcceptance(t, 3, 1, "")
			o.PairTests, o.MinGBps, o.MinBothGBps = quickPairTests(), 1e6, 1e6
			sim.GPUs.NoNCCL, sim.GPUs.NoQueuePairs = []int{0, 1, 2}, true
			noise := rand.New(rand.NewPCG(seed, 1))
			sim.Bandwidth = func(_, _, _ int) float64 { return 40 * (1 - 0.6*noise.Float64()) }
			if got := mustAccept(t, sim, o); statusLetters(got.Report) != "uuu" {
				t.Error(screenOf(t, got.Report))
			}
		})
	}
}

func TestMissingGPUGetsItsFix(t *testing.T) {
	simulate(t, "accept", func(t *testing.T) {
		sim, o := h100s(t, 3)
		sim.TopologyOf = func(host string) record.Topology {
			node := sim.FullTopology(host)
			if host == "gpu001" {
				node.GPUs = node.GPUs[:7]
			}
			return node
		}
		var facts []record.NodeFacts
		for node, gpus := range []string{"8 × H100", "7 × H100", "8 × H100"} {
			facts = append(facts, record.LiveNode(simcluster.Host(node), "", map[string]string{"GPUs": gpus}))
		}
		sim.Findings = fleet.Judge(fleet.Input{Checks: record.Checks{Nodes: facts}})
		got := mustAccept(t, sim, o)
		if statusLetters(got.Report) != "pfp" || len(got.Failures) != 1 || got.Failures[0].ID != findingid.Hardware {
			t.Error(screenOf(t, got.Report))
		}
	})
}

func TestACSOnAllExplainsSlowBlocks(t *testing.T) {
	acs := func(d *delivery) {
		d.GPUs.Busbw = slowFrom(2, 0, 1, 2, 3)
		limitOf("test: all_reduce, scope: global, engine: nccl, nodes: 2, bytes: 1GiB", 350)(d)
		for node := range d.Nodes {
			f := record.Finding{ID: findingid.PCIeACS, Verdict: record.Fail, Node: simcluster.Host(node), Subject: "bridge",
				Device: record.Device{PCI: "0000:01:01.0"}, Got: "redirects", Remedy: "disable ACS"}
			for i := range d.Ranks {
				f.Related = append(f.Related, simcluster.NIC(i), simcluster.GPU(i))
			}
			d.Findings = append(d.Findings, f)
			faulty(narrowNIC, 0.35, allRails, node)(d)
		}
	}
	checkDeliveries(t,
		deliveryOf("one block", "uu", []string{"pcie-acs ACS"}, acs),
		deliveryOf("several", "uuuu", []string{"pcie-acs ACS"}, acs))
}
