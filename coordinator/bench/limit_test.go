package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/collectives/schedule"
	"busbw/coordinator/launch"
	"busbw/reports/record"
)

// The limits of two nodes with eight H100 and 400 Gb/s per GPU.
func TestBoundOfGPUs(t *testing.T) {
	m := Machine{Memory: 8 * 3000, MemoryHow: "m", Wire: 2 * 400, WireName: "NIC line rate", Peer: 450, PeerName: "NVLink", Shared: 1}
	for _, tc := range []struct {
		what                string
		op                  schedule.Op
		n, k, groups, nodes int
		name                string
		gbps                float64
	}{
		{"intra", schedule.AllReduce, 8, 1, 2, 2, "NVLink", 450},
		{"intra broadcast", schedule.Broadcast, 8, 1, 2, 2, "NVLink", 450},
		{"intra alltoall", schedule.AllToAll, 8, 1, 2, 2, "NVLink", 450},
		{"cross: one GPU of each node, eight groups", schedule.AllReduce, 2, 2, 8, 2, "NIC line rate", 50},
		{"cross broadcast: one node sends all", schedule.Broadcast, 2, 2, 8, 2, "NIC line rate", 50},
		{"cross gather: one node receives from all", schedule.Gather, 4, 4, 8, 4, "NIC line rate", 25},
		// A tree on two nodes sends the buffer across once, which allows 15/8 of 400. NVLink plus a rank's share of
		// the NICs allow only 500.
		{"global", schedule.AllReduce, 16, 2, 1, 2, "NVLink", 500},
		{"global all_gather", schedule.AllGather, 16, 2, 1, 2, "NVLink", 500},
	} {
		name, _, gbps, ok := m.Bound(tc.op, tc.n, tc.k, tc.groups, tc.nodes)
		if !ok || name != tc.name || math.Abs(gbps-tc.gbps) > 1e-9*tc.gbps {
			t.Errorf("%s: %s %g %v, want %s %g", tc.what, name, gbps, ok, tc.name, tc.gbps)
		}
	}
	m.Wire = 2 * 25 // one slow NIC per node
	if name, _, gbps, _ := m.Bound(schedule.AllReduce, 16, 2, 1, 2); name != "NIC line rate" || math.Abs(gbps-25*15.0/8) > 1e-9 {
		t.Errorf("slow adapters: %s %g", name, gbps)
	}
	m.Memory = 100 // slow memory
	if name, _, _, _ := m.Bound(schedule.AllReduce, 8, 1, 2, 2); name != "memory bandwidth" {
		t.Errorf("narrow memory: %s", name)
	}
}

// The memory rates of a machine's GPUs add up, each GPU counted once. The slowest machine sets the limit.
func TestMemoryOfGPUs(t *testing.T) {
	node := func(machine string, ids ...string) launch.OpenReply {
		return launch.OpenReply{Machine: machine, GPUs: launch.GPUs{IDs: ids}}
	}
	rates := func(gbps ...float64) (rs []launch.LimitsReply) {
		for i := range gbps {
			r := launch.LimitsReply{MemoryGBps: &gbps[i], MemoryHow: "copy"}
			if gbps[i] == 0 {
				r = launch.LimitsReply{}
			}
			rs = append(rs, r)
		}
		return rs
	}
	for _, tc := range []struct {
		name    string
		nodes   []launch.OpenReply
		replies []launch.LimitsReply
		memory  float64
		shared  int
		fact    string
		by      []int
	}{
		{"two ranks on one GPU", []launch.OpenReply{node("m", "a", "a")}, rates(3000), 3000, 1, "3000.0 GB/s per GPU", []int{0}},
		{"two machines", []launch.OpenReply{node("m", "a", "b"), node("n", "c", "d")}, rates(3000, 2000),
			4000, 1, "slowest on b", []int{0, 1}},
		{"two nodes of one machine, on its only GPU", []launch.OpenReply{node("m", "a"), node("m", "a")},
			rates(3000, 2900), 2900, 2, "", []int{0, 0}},
		{"two nodes of one machine", []launch.OpenReply{node("m", "a"), node("m", "b")}, rates(3000, 3000), 6000, 2, "", []int{0, 1}},
		{"no room on one", []launch.OpenReply{node("m", "a"), node("n", "b")}, rates(3000, 0), 0, 1, "not measured on b", []int{0, 1}},
		{"shared and not", []launch.OpenReply{node("m", "a"), node("m", "b"), node("n", "c")},
			rates(1, 1, 1), 0, 1, "not used as a ceiling", []int{0, 1, 2}},
	} {
		if by := gpuMeasurers(tc.nodes); !slices.Equal(by, tc.by) {
			t.Errorf("%s: measured by %v, want %v", tc.name, by, tc.by)
		}
		s := &Bench{Nodes: []launch.Node{{Host: "a"}, {Host: "b"}, {Host: "c"}}}
		facts := s.setGPUMemoryLimit(tc.nodes, tc.replies)
		if s.machine.Memory != tc.memory || s.machine.Shared != tc.shared || !strings.Contains(strings.Join(facts, ";"), tc.fact) {
			t.Errorf("%s: %+v, %q", tc.name, s.machine, facts)
		}
	}
}

// The slowest node sets the limit between GPUs. There is none if any node does not know its rate.
func TestPeerLimit(t *testing.T) {
	nvlink := func(gbps float64) launch.LimitsReply {
		return launch.LimitsReply{Peer: &launch.PeerLink{Name: "NVLink", GBps: gbps, How: "links"}}
	}
	for _, tc := range []struct {
		replies []launch.LimitsReply
		want    float64
		facts   int
	}{
		{[]launch.LimitsReply{nvlink(450), nvlink(400)}, 400, 1},
		{[]launch.LimitsReply{nvlink(450), {}}, 0, 1},
		{[]launch.LimitsReply{{}, nvlink(450)}, 0, 1},
		{[]launch.LimitsReply{nvlink(0), nvlink(450)}, 0, 1},
		{[]launch.LimitsReply{{}, {}}, 0, 0},
	} {
		s := &Bench{Nodes: []launch.Node{{Host: "a"}, {Host: "b"}}}
		if facts := s.setPeerLimit(tc.replies); s.machine.Peer != tc.want || len(facts) != tc.facts {
			t.Errorf("%+v: %g, %q", tc.replies, s.machine.Peer, facts)
		}
	}
}

// loopbackRates is a launch that reports the next of its loopback rates each time the limits are measured.
type loopbackRates struct {
	gbps  []float64
	asked int
}

func (m *loopbackRates) Do(_ context.Context, kind string, body func(int) any, _ time.Duration) ([]json.RawMessage, error) {
	if kind != launch.KindLimits || !body(0).(launch.LimitsBody).Measure || body(1).(launch.LimitsBody).Measure {
		return nil, fmt.Errorf("%s %+v", kind, body(1))
	}
	wire, memory := m.gbps[min(m.asked, len(m.gbps)-1)], 100.0
	m.asked++
	first, err := json.Marshal(launch.LimitsReply{LoopbackGBps: &wire, LoopbackHow: "test", MemoryGBps: &memory})
	return []json.RawMessage{first, json.RawMessage("{}")}, err
}

// A limit that a result exceeds is measured again and the higher value is kept. If that does not help, it stops.
func TestRemeasureLimits(t *testing.T) {
	c := Case{op: schedule.AllReduce, groups: [][]int{{0, 1}}, params: schedule.Params{Ranks: 2, Nodes: []int{0, 1}}}
	for _, tc := range []struct {
		gbps  []float64
		bus   float64
		limit float64 // for two nodes with one rank each: half of the loopback rate
		asked int
	}{
		{[]float64{4}, 1.9, 2, 1},
		{[]float64{0.79, 4}, 1.9, 2, 2},
		{[]float64{0.79, 2, 3.9}, 1.9, 1.95, 3},
		{[]float64{0.79, 0.42, 0.42, 0.42}, 1.9, 0.395, 2},
	} {
		m := &loopbackRates{gbps: tc.gbps}
		s := &Bench{session: m, Nodes: []launch.Node{{Host: "a", Ranks: 1}, {Host: "b", Ranks: 1}}}
		s.opened = []launch.OpenReply{{Machine: "m", CPUs: 2}, {Machine: "m", CPUs: 2}}
		if _, err := s.measureLimits(t.Context(), s.opened); err != nil {
			t.Fatal(err)
		}
		for range 2 { // two results
			res := record.Result{Ranks: 2, Bytes: 1e9, Seconds: []float64{1 / tc.bus}, Limit: s.limitOf(c)}
			if err := s.remeasureLimits(t.Context(), c, &res); err != nil || res.Limit == nil || math.Abs(res.Limit.GBps-tc.limit) > 1e-9 {
				t.Fatalf("%v: limit %+v, %v; want %g GB/s", tc.gbps, res.Limit, err, tc.limit)
			}
		}
		if m.asked != tc.asked {
			t.Errorf("%v: measured %d times; want %d", tc.gbps, m.asked, tc.asked)
		}
		// The next launch on these nodes reuses the calibration.
		next := &Bench{session: m, Nodes: s.Nodes, Calibration: s.Calibration}
		if _, err := next.applyLimits(t.Context(), s.opened); err != nil || m.asked != tc.asked || next.machine != s.machine {
			t.Errorf("%v: the next launch has %+v, %v, measured %d times; want %+v", tc.gbps, next.machine, err, m.asked, s.machine)
		}
	}
}

// Groups on one machine share its memory bandwidth only if it has enough CPUs to run them at once.
func TestGroupsThatTakeTurns(t *testing.T) {
	intra := Case{groups: [][]int{{0, 1}, {2, 3}}}
	for _, c := range []struct {
		cpus, shared, k, want int
		turns                 []int
	}{
		{2, 2, 1, 1, []int{0, 1}}, {3, 2, 1, 1, []int{0, 1}}, {4, 2, 1, 2, nil}, {1, 2, 1, 1, []int{0, 1}},
		{2, 1, 1, 2, nil}, // one machine per node
		{2, 2, 2, 2, nil}, // groups that span nodes never take turns
	} {
		s := &Bench{Nodes: make([]launch.Node, 2), opened: []launch.OpenReply{{CPUs: c.cpus}, {CPUs: c.cpus}},
			machine: Machine{Shared: c.shared}}
		if got := s.concurrentGroups(intra, c.k); got != c.want {
			t.Errorf("%+v: %d at once", c, got)
		}
		intra.params.Nodes = []int{0, 0}
		if c.k == 2 {
			intra.params.Nodes = []int{0, 1}
		}
		if got := s.assignTurns(intra); !slices.Equal(got, c.turns) {
			t.Errorf("%+v: turns %v", c, got)
		}
	}
}
