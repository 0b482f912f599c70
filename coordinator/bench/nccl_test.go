package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"busbw/collectives/schedule"
	"busbw/coordinator/launch"
	"busbw/coordinator/settings"
	"busbw/reports/record"
)

// NCCL has the limit of the RDMA ports only if it used nothing else. The limit counts all ports, not only those
// of the native ranks.
func TestLimitOfNCCL(t *testing.T) {
	s := newTestBench(1, 1)
	s.req.Engines, s.gpu = []string{"native", "nccl"}, true
	s.machine = Machine{Shared: 1, Wire: 2 * 50, WireName: "NIC line rate"}
	port := func(name string) launch.Rail { return rail(name, "InfiniBand", 0, 50) }
	ports := launch.RDMA{Ports: []launch.Rail{port("a:1"), port("b:1")}}
	s.setNCCLWireLimit([]launch.OpenReply{{RDMA: ports}, {RDMA: ports}})
	c := Case{op: schedule.AllReduce, scope: "cross", nccl: true, groups: [][]int{{0, 1}},
		params: schedule.Params{Nodes: []int{0, 1}}}
	for ways, want := range map[string]float64{
		"NET/IB/0/GDRDMA × 2, NET/IB/1 × 2, P2P/CUMEM × 4": 100,
		"NET/IB/0 × 2, P2P/MNNVL × 4":                      0, // some nodes share an NVLink fabric
		"NET/IBext_v8/0/GDRDMA × 2":                        100,
		"NET/NCCL RDMA Plugin v9/0/GDRDMA × 2":             100,
		"P2P/MNNVL × 24":                                   0,
		"NET/AWS Libfabric/0 × 2":                          0,
		"NET/Socket/0 × 2":                                 0,
		"":                                                 0, // NCCL's log was not read
	} {
		effective := map[string]string{"nccl channels": ways}
		s.session = &cannedReplies{replies: []launch.PortsReply{{Effective: effective}, {Effective: effective}}}
		res := record.Result{Engine: "nccl", Scope: "cross", Limit: s.limitOf(c)}
		if err := s.collectCounters(t.Context(), Case{}, &res); err != nil {
			t.Fatal(err)
		}
		if (res.Limit != nil) != (want > 0) || want > 0 && math.Abs(res.Limit.GBps-want*4096/4122) > 1e-9 {
			t.Errorf("%s: %+v, want %g GB/s less headers", ways, res.Limit, want)
		}
	}
	if c.nccl = false; s.limitOf(c).GBps != 50 {
		t.Errorf("the native engine's limit is %+v", s.limitOf(c))
	}
	s.ncclWire = 0
	if facts := s.setNCCLWireLimit([]launch.OpenReply{{RDMA: ports}, {}}); s.ncclWire != 0 || len(facts) != 1 {
		t.Errorf("a node without ports: %g, %q", s.ncclWire, facts)
	}
}

func TestLimitOfNCCLOnSockets(t *testing.T) {
	const sockets = "NET/Socket/0 × 2"
	for name, c := range map[string]struct {
		channels, machine string // of the second node
		rate, busbw, want float64
	}{
		"the slower node":   {sockets, "b", 1.25, 1, 1.25},
		"an unknown speed":  {sockets, "b", 0, 1, 0},
		"a nominal speed":   {sockets, "b", 1.25, 1.4, 0},
		"one machine":       {sockets, "a", 1.25, 1, 0},
		"partly over ports": {"NET/IB/0 × 2, " + sockets, "b", 1.25, 1, 0},
	} {
		s := newTestBench(1, 1)
		s.machine, s.opened = Machine{Shared: 1}, []launch.OpenReply{{Machine: "a"}, {Machine: c.machine}}
		s.session = &cannedReplies{replies: []launch.PortsReply{
			{Effective: map[string]string{record.NCCLTransports: sockets}, Sockets: launch.Interfaces{LineGBps: 5}},
			{Effective: map[string]string{record.NCCLTransports: c.channels}, Sockets: launch.Interfaces{LineGBps: c.rate}},
		}}
		res := record.Result{Op: "all_reduce", Engine: "nccl", Scope: "cross", Ranks: 2, Nodes: 2, Bytes: 1e9}
		res.Seconds = []float64{1 / c.busbw}
		if err := s.collectCounters(t.Context(), Case{}, &res); err != nil {
			t.Fatal(err)
		}
		s.setSocketLimit(Case{op: schedule.AllReduce, groups: [][]int{{0, 1}}, params: schedule.Params{Nodes: []int{0, 1}}}, &res)
		if (res.Limit != nil) != (c.want > 0) || res.Limit != nil && math.Abs(res.Limit.GBps-c.want) > 1e-9 {
			t.Errorf("%s: limit %v, expected %g GB/s", name, res.Limit, c.want)
		}
	}
}

// Node 2 is idle, so NCCL logs no channel there.
func TestLimitOfAPairOnSockets(t *testing.T) {
	onSockets := func(gbps float64) launch.PortsReply {
		effective := map[string]string{record.NCCLTransports: "NET/Socket/0 × 2"}
		return launch.PortsReply{Effective: effective, Sockets: launch.Interfaces{LineGBps: gbps}}
	}
	for _, direction := range []Direction{Forward, Reverse, Both} {
		s := newTestBench(1, 1, 1, 1)
		s.machine, s.opened = Machine{Shared: 1}, []launch.OpenReply{{Machine: "a"}, {Machine: "b"}, {Machine: "c"}, {Machine: "d"}}
		s.session = &cannedReplies{replies: []launch.PortsReply{onSockets(5), onSockets(0.125), {}, onSockets(1.25)}}
		c, err := s.req.PairCase(s.Nodes, []record.Pair{{A: 0, B: 3}}, direction, 1<<30)
		c.nccl = true
		res := s.NewResult(c)
		res.Seconds = []float64{float64(res.Bytes) / 1e9}
		if err := errors.Join(err, s.collectCounters(t.Context(), Case{}, &res)); err != nil {
			t.Fatal(err)
		}
		s.setSocketLimit(c, &res)
		m := record.MergeLaunches([]record.Result{res})
		if share, _ := m.Share(); math.Abs(share-0.8) > 1e-9 {
			t.Errorf("direction %v: 1 GB/s is %g of the limit %v, expected 0.8", direction, share, res.Limit)
		}
	}
}

// A setting that only NCCL supports does not stop the native engine.
func TestBesideNCCL(t *testing.T) {
	env := map[string]string{"NCCL_ALGO": "NVLS", "NCCL_BUFFSIZE": "4096", "NCCL_SHM_DISABLE": "1", "NCCL_PROTO": "LL"}
	values, notes, err := settings.ForBothEngines(env, []schedule.Op{schedule.Broadcast, schedule.AllReduce})
	if err != nil || values["NCCL_ALGO"] != "" || values["NCCL_BUFFSIZE"] != "" || values["NCCL_SHM_DISABLE"] != "1" {
		t.Errorf("%v, %v", values, err)
	}
	said := strings.Join(notes, "\n")
	for _, want := range []string{`NCCL_ALGO applies only to the nccl engine: NCCL_ALGO="NVLS": none of these runs on the native engine`,
		"NCCL_BUFFSIZE applies only to the nccl engine", "NCCL_PROTO is set but not applicable"} {
		if !strings.Contains(said, want) {
			t.Errorf("%q is not in\n%s", want, said)
		}
	}
	if values, _, err = settings.ForBothEngines(map[string]string{"NCCL_ALGO": "Ring,NVLS"},
		[]schedule.Op{schedule.AllReduce}); err != nil || values["NCCL_ALGO"] != "Ring,NVLS" {
		t.Errorf("a list with one that it has: %v, %v", values["NCCL_ALGO"], err)
	}
}

// timeoutRecorder is a launch that records the timeout of its first command and fails it.
type timeoutRecorder struct{ limit time.Duration }

func (p *timeoutRecorder) Do(_ context.Context, _ string, _ func(int) any, limit time.Duration) ([]json.RawMessage, error) {
	p.limit = limit
	return nil, errors.New("over")
}

// The ranks of a communicator get ncclInitTimeout to connect at any size, unless --timeout is set.
func TestNCCLInitTimeout(t *testing.T) {
	for asked, want := range map[time.Duration]time.Duration{0: commandGrace + ncclInitTimeout,
		10 * time.Minute: 10 * time.Minute, time.Second: time.Second} {
		c := Case{op: schedule.AllReduce, nccl: true, groups: [][]int{{0, 1}}, params: schedule.Params{Nodes: []int{0, 1}}}
		s, p := newTestBench(1, 1), &timeoutRecorder{}
		s.session, s.ncclKey = p, fmt.Sprint(c.groups, false)
		s.req.Timeout, s.req.NCCL = asked, map[string]string{"NCCL_MULTI_RANK_GPU_ENABLE": "1"}
		if _, err := s.Measure(t.Context(), c); err == nil || p.limit != want {
			t.Errorf("--timeout %s: %s to prepare, want %s; %v", asked, p.limit, want, err)
		}
	}
}
