package bench

import (
	"context"
	"encoding/json"
	"math"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/launch"
	"busbw/reports/record"
)

// cannedReplies is a launch that returns the same replies to every command.
type cannedReplies struct {
	replies any // a slice with one reply per node
	asked   []any
}

func (d *cannedReplies) Do(_ context.Context, _ string, body func(int) any, _ time.Duration) ([]json.RawMessage, error) {
	text, err := json.Marshal(d.replies)
	if err != nil {
		return nil, err
	}
	var out []json.RawMessage
	err = json.Unmarshal(text, &out)
	for i := range out {
		d.asked = append(d.asked, body(i))
	}
	return out, err
}

func rail(name, layer string, mtu int, gbps float64) launch.Rail {
	return launch.Rail{Name: name, Address: "GID 3: 10.0.0.1 v2", Layer: layer, MTU: mtu, LineGBps: &gbps}
}

func newTestBench(ranks ...int) *Bench {
	return &Bench{Nodes: nodes(ranks...), req: request()}
}

// RDMA is used only if every node has it. Otherwise the header gives the reason, and so do the results if any node
// has a device.
func TestChooseTransport(t *testing.T) {
	ib, eth := rail("mlx5_0:1", "InfiniBand", 4096, 50), rail("mlx5_0:1", "Ethernet", 4096, 50)
	small := rail("mlx5_0:1", "Ethernet", 1024, 50)
	with := func(here bool, none string, rails ...launch.Rail) launch.OpenReply {
		return launch.OpenReply{RDMA: launch.RDMA{Here: here, None: none, Rails: rails}}
	}
	for _, c := range []struct {
		name  string
		nodes []launch.OpenReply
		verbs bool
		fact  string
		note  string // "": no note
	}{
		{"all have it", []launch.OpenReply{with(true, "", ib), with(true, "", ib)}, true,
			"link between nodes: RDMA on all nodes: mlx5_0:1", ""},
		{"nobody has a device", []launch.OpenReply{with(false, "it has no RDMA device"), with(false, "it has no RDMA device")},
			false, "link between nodes: tcp (node 0 (na) cannot use RDMA: it has no RDMA device)", ""},
		{"one has no library", []launch.OpenReply{with(true, "", ib), with(true, "no libibverbs\nat all")},
			false, "node 1 (nb) cannot use RDMA: no libibverbs at all",
			"between nodes over TCP, not RDMA: node 1 (nb)"},
		{"too few rails", []launch.OpenReply{with(true, "", ib), with(true, "")}, false, "tcp", "node 1 (nb) cannot use RDMA"},
		{"layers differ", []launch.OpenReply{with(true, "", ib), with(true, "", eth)}, false,
			"node 1 (nb) is on Ethernet, node 0 (na) on InfiniBand", "not RDMA"},
		{"MTUs differ", []launch.OpenReply{with(true, "", eth), with(true, "", small)}, true, "RDMA",
			"1024 on node 1 (nb), 4096 on node 0 (na); each connection uses the smaller"},
	} {
		s := newTestBench(1, 1)
		facts := strings.Join(s.chooseTransport(c.nodes), "\n")
		notes := strings.Join(s.notes, "\n")
		if (s.verbs != nil) != c.verbs || !strings.Contains(facts, c.fact) || !strings.Contains(notes, c.note) ||
			c.note == "" && notes != "" {
			t.Errorf("%s: verbs %t, facts %q, notes %q", c.name, s.verbs != nil, facts, notes)
		}
		res := record.Result{Link: record.LinkTCP}
		s.describePath(Case{}, &res)
		if _, fellBack := res.Gaps[record.GapRDMA]; fellBack != (!c.verbs && c.note != "") {
			t.Errorf("%s: gaps %v", c.name, res.Gaps)
		}
	}
	s := newTestBench(1, 1)
	s.req.Settings["NCCL_IB_TC"] = "106"
	if s.chooseTransport([]launch.OpenReply{with(false, "no device"), with(false, "no device")}); len(s.notes) != 1 ||
		s.notes[0] != "NCCL_IB_TC=106 has no effect: data between nodes goes over TCP" {
		t.Errorf("a setting without effect: notes %q", s.notes)
	}
	if facts := newTestBench(2).chooseTransport([]launch.OpenReply{with(false, "there is one node")}); facts != nil {
		t.Errorf("one node: %q", facts)
	}
}

// Queue pairs are connected only after a case has created some, and the nodes' attributes are merged.
func TestConnectQPs(t *testing.T) {
	s := newTestBench(2, 1)
	s.verbs = &record.Verbs{}
	d := &cannedReplies{replies: []launch.JoinReply{{QPs: 2, MTU: 4096, Attributes: []string{"b", "a"}},
		{QPs: 2, MTU: 1024, Attributes: []string{"a"}}}}
	s.session = d
	if err := s.connectQPs(t.Context(), []launch.CaseReply{{Join: true}, {}}); err != nil {
		t.Fatal(err)
	}
	if v := s.verbs; v.QPs != 2 || v.MTU != 1024 || strings.Join(v.Attributes, "") != "ab" {
		t.Errorf("%+v", v)
	}
	d.asked = nil
	if err := s.connectQPs(t.Context(), []launch.CaseReply{{}, {}}); err != nil || d.asked != nil {
		t.Errorf("nothing was opened: %v, asked %v", err, d.asked)
	}
}

// If one node needs more connections, all reconnect. Each kind of case is checked only once.
func TestNeedsReconnect(t *testing.T) {
	s := newTestBench(1, 1)
	d := &cannedReplies{replies: []launch.NeedsReply{{}, {More: true}}}
	s.session = d
	for i, want := range []bool{true, false} {
		if more, err := s.needsReconnect(t.Context(), Case{algo: "ring"}, launch.CaseBody{}); more != want || err != nil {
			t.Errorf("%d: %t, %v; want %t", i, more, err, want)
		}
	}
	if len(d.asked) != 2 {
		t.Errorf("%d questions to two nodes", len(d.asked))
	}
	for _, pieces := range []int{1, 2} { // a tree has other peers with two pieces
		body := launch.CaseBody{Smaller: []launch.GroupShape{{Ranks: 16, Pieces: pieces}}}
		if more, err := s.needsReconnect(t.Context(), Case{algo: "tree"}, body); !more || err != nil {
			t.Errorf("a smaller group with %d pieces: %t, %v", pieces, more, err)
		}
	}
}

func TestCollectCounters(t *testing.T) {
	s := newTestBench(1, 1)
	s.session = &cannedReplies{replies: []launch.PortsReply{
		{Moved: []launch.CounterChange{{Device: "mlx5_0:1", Name: "port_xmit_data", Add: 10},
			{Device: "mlx5_1:1", Name: "port_xmit_data", Add: 30}}},
		{Moved: []launch.CounterChange{{Device: "mlx5_0:1", Name: "port_xmit_data", Add: 5},
			{Device: "mlx5_0:1", Name: "link_downed", Add: 0, Saturated: true}},
			Sent: []launch.NVLinkTraffic{{Device: "GPU0", Bytes: 90e9, Seconds: 0.4, Carries: 450},
				{Device: "GPU1", Bytes: 180e9, Seconds: 0.4, Carries: 0},
				{Device: "GPU2", Bytes: 90e9, Seconds: 0, Carries: 450},
				{Device: "GPU3", Bytes: 135e9, Seconds: 0.4, Carries: 450}}, Unread: "the driver is gone"},
	}}
	var res record.Result
	err := s.collectCounters(t.Context(), Case{}, &res)
	got := res.Counters
	if err != nil || len(got) != 2 {
		t.Fatalf("%+v, %v", got, err)
	}
	if len(res.Notes) != 1 || res.Notes[0] != "node 1 (nb): cannot read the GPU counters: the driver is gone" {
		t.Errorf("notes %q", res.Notes)
	}
	if u := res.NVLink; u == nil || u.Where != "node 1 (nb) GPU1" || u.GBps != 450 || u.Share != nil {
		t.Errorf("busiest: %+v", u)
	}
	if u := s.busiestNVLink([]launch.PortsReply{{Sent: []launch.NVLinkTraffic{{Device: "GPU3", Bytes: 135e9,
		Seconds: 0.4, Carries: 450}}}}); u == nil || u.Share == nil || *u.Share != 0.75 {
		t.Errorf("busiest: %+v", u)
	}
	if u := s.busiestNVLink([]launch.PortsReply{{}, {}}); u != nil {
		t.Errorf("no GPU counts, and the busiest is %+v", u)
	}
	if want := (record.Counter{Name: "link_downed", Most: "node 1 (nb) mlx5_0:1", Saturated: true}); got[0] != want {
		t.Errorf("%+v, want %+v", got[0], want)
	}
	if want := (record.Counter{Name: "port_xmit_data", Add: 45, Devices: 3, Most: "node 0 (na) mlx5_1:1", MostAdd: 30}); got[1] != want {
		t.Errorf("%+v, want %+v", got[1], want)
	}
}

// A 400 Gb/s RoCE port at MTU 4096 carries 392 Gb/s of payload. A port that two ranks share counts once.
func TestRailRate(t *testing.T) {
	eth := rail("mlx5_0:1", "Ethernet", 4096, 50)
	if g, _ := railRate([]launch.Rail{eth, eth}, 4096); math.Abs(g-49.0) > 0.05 {
		t.Errorf("one RoCE port: %.2f GB/s, want 49.0", g)
	}
	two := []launch.Rail{rail("a:1", "InfiniBand", 4096, 50), rail("b:1", "InfiniBand", 4096, 25)}
	if g, how := railRate(two, 2048); math.Abs(g-75*2048/2074.0) > 1e-9 ||
		!strings.Contains(how, "2 RDMA ports × 98.7 % payload at MTU 2048") {
		t.Errorf("two InfiniBand ports: %.2f GB/s, %s", g, how)
	}
	if g, what := railRate([]launch.Rail{{Name: "rxe0:1", Layer: "Ethernet", MTU: 4096}}, 4096); g != 0 || what != "rxe0:1" {
		t.Errorf("a port without a rate: %g, %q", g, what)
	}
}

func TestRailsLimit(t *testing.T) {
	s := newTestBench(1, 1)
	s.verbs, s.machine.Shared = &record.Verbs{}, 1
	replies := []launch.OpenReply{{RDMA: launch.RDMA{Rails: []launch.Rail{rail("a:1", "InfiniBand", 4096, 50)}}},
		{RDMA: launch.RDMA{Rails: []launch.Rail{rail("a:1", "InfiniBand", 4096, 25)}}}}
	facts := s.setWireLimit(replies, nil)
	if s.machine.WireName != "NIC line rate" || math.Abs(s.machine.Wire-2*25*4096/4122.0) > 1e-9 ||
		!strings.Contains(facts[0], "slowest on nb") {
		t.Errorf("%+v, %q", s.machine, facts)
	}
	s.machine = Machine{Shared: 2}
	if facts := s.setWireLimit(replies, nil); s.machine.Wire != 0 || !strings.Contains(facts[0], "no ceiling") {
		t.Errorf("nodes of one machine: %+v, %q", s.machine, facts)
	}
}

// Unused data-direct is reported where it would have mattered: busbw's own queue pairs into GPU memory.
func TestDataDirectNote(t *testing.T) {
	native := record.Result{Engine: record.NativeEngine, Verbs: &record.Verbs{}}
	for _, c := range []struct {
		name                 string
		available, gpu, want bool
		result               record.Result
	}{
		{"GPU memory", true, true, true, native},
		{"not available", false, true, false, native},
		{"host memory", true, false, false, native},
		{"inside a node", true, true, false, record.Result{Engine: record.NativeEngine}},
		{"NCCL", true, true, false, record.Result{Engine: record.NCCLEngine, Verbs: &record.Verbs{}}},
	} {
		s := newTestBench(1, 1)
		s.session = &cannedReplies{replies: make([]launch.PortsReply, 2)}
		s.opened = []launch.OpenReply{{}, {RDMA: launch.RDMA{DataDirect: c.available}}}
		s.gpu = c.gpu
		if err := s.collectCounters(t.Context(), Case{}, &c.result); err != nil {
			t.Fatal(err)
		}
		noted := strings.Contains(strings.Join(c.result.Notes, ""), "data-direct is available but was not used")
		if noted != c.want || (c.result.Effective["data direct"] == "available, not used") != c.want {
			t.Errorf("%s: notes %q, effective %v", c.name, c.result.Notes, c.result.Effective)
		}
	}
}
