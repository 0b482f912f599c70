package conclusion

import (
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// BusyCPURemedy is what to do if preemption has kept ports from being timed.
const BusyCPURemedy = "stop the other load on those CPUs (see top), or raise the workers' CPU limit"

// BusyCPUs is what tests of ports have left open, because their threads were preempted too often.
type BusyCPUs struct {
	Nodes      []string // whose CPUs were busy
	Unverified []string // those, and the partners that lack too many tests
}

func (b BusyCPUs) String() string {
	return "the CPUs of " + textfmt.Some(textfmt.PrintableAll(b.Nodes)) + " were too busy to time the ports"
}

// HoldsBack reports whether a node may not pass.
func (b BusyCPUs) HoldsBack(node string) bool { return slices.Contains(b.Unverified, node) }

// With returns the nodes of both.
func (b BusyCPUs) With(more BusyCPUs) BusyCPUs {
	return BusyCPUs{
		Nodes:      sliceutil.Distinct(slices.Concat(b.Nodes, more.Nodes)),
		Unverified: sliceutil.Distinct(slices.Concat(b.Unverified, more.Unverified)),
	}
}

// BusyCPUsInLoopbacks returns the nodes with a loopback that could not be timed.
func BusyCPUsInLoopbacks(results []record.Result) (b BusyCPUs) {
	for i := range results {
		if r := &results[i]; r.Scope == record.DeviceScope && r.WasCPUBusy() {
			b.Nodes = append(b.Nodes, r.Hosts...)
		}
	}
	b.Nodes = sliceutil.Distinct(b.Nodes)
	b.Unverified = b.Nodes
	return b
}

// A portUse is equal for the tests of a port that can stand in for each other.
type portUse struct {
	node, rail          int
	op, memory          string
	sends, both, isLong bool
}

// BusyCPUsInPairs judges the pair tests of one launch, whose hosts have the given names. A busy node's partner can pass if at least
// half of each kind of its tests were timed. A suspect needs all tests of its trial.
func BusyCPUsInPairs(tests []record.Result, names []string) BusyCPUs {
	if !slices.ContainsFunc(sliceutil.Pointers(tests), (*record.Result).WasCPUBusy) {
		return BusyCPUs{}
	}
	busy, unverified := map[int]bool{}, map[int]bool{}
	all, untimed := map[portUse]int{}, map[portUse]int{}
	for _, r := range sliceutil.Pointers(tests) {
		for _, node := range r.BusyNodes {
			busy[node], unverified[node] = true, true
		}
		if r.Suspect != nil {
			if r.WasCPUBusy() {
				unverified[r.Suspect.A] = true
			}
			continue
		}
		for _, use := range portUses(r) {
			all[use]++
			untimed[use] += stats.Bit(r.WasCPUBusy())
		}
	}
	for use, n := range untimed {
		if 2*n > all[use] {
			unverified[use.node] = true
		}
	}
	namesOf := func(nodes map[int]bool) (some []string) {
		for i, name := range names {
			if nodes[i] {
				some = append(some, name)
			}
		}
		return some
	}
	return BusyCPUs{Nodes: namesOf(busy), Unverified: namesOf(unverified)}
}

func portUses(r *record.Result) (uses []portUse) {
	for _, p := range r.Pairs {
		for end, node := range []int{p.A, p.B} {
			uses = append(uses, portUse{node: node, rail: p.Rail, op: r.Op, memory: r.Memory,
				sends: r.Root != nil && *r.Root == end, both: r.Root == nil, isLong: r.LongRound})
		}
	}
	return uses
}
