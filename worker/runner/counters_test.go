package runner

import (
	"errors"
	"fmt"
	"io"
	"net"
	"reflect"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"busbw/coordinator/launch"
	"busbw/rdma"
	"busbw/reports/record"
	"busbw/worker/node"
)

// twoGPUs returns a node whose two GPUs each have four NVLinks to a switch.
func twoGPUs() *node.Node {
	n := &node.Node{Name: "a", Root: fstest.MapFS{}}
	for i := range 2 {
		g := record.GPU{Index: i, Vendor: "nvidia", Name: "NVIDIA H100 80GB HBM3", PCI: fmt.Sprintf("0000:%d1:00.0", i+1)}
		for l := range 4 {
			up, gbps := true, 25.0
			g.NVLinks = append(g.NVLinks, record.NVLink{Link: l, Up: &up, Version: 4, GBps: &gbps, RemoteKind: "switch"})
		}
		n.GPUs = append(n.GPUs, g)
	}
	return n
}

func TestGPUCounters(t *testing.T) {
	r := &runner{root: fstest.MapFS{}}
	r.describeGPUs(twoGPUs(), []string{"0000:11:00.0", "0000:21:00.0"}, true)
	if p := r.peer; p == nil || p.Name != "NVLink" || p.GBps != 100 {
		t.Fatalf("peer %+v", p)
	}
	if reply, err := r.measureLimits(launch.LimitsBody{}); err != nil || reply.(launch.LimitsReply).Peer != r.peer {
		t.Errorf("limits %+v, %v", reply, err)
	}
	now := map[string]map[string]uint64{
		"GPU0": {"nvlink_tx_bytes": 1000, "nvlink_errors/replay": 2, "pcie_replays": 0}, "GPU1": {"nvlink_tx_bytes": 5},
		"GPU9": {"nvlink_tx_bytes": 5},
	}
	var fails error
	r.gpuCounters.read = func() (map[string]map[string]uint64, error) {
		copied := map[string]map[string]uint64{}
		for g, cs := range now {
			copied[g] = map[string]uint64{}
			for k, v := range cs {
				copied[g][k] = v
			}
		}
		return copied, fails
	}
	if err := r.snapshotCounters(); err != nil {
		t.Fatal(err)
	}
	now["GPU0"]["nvlink_tx_bytes"] = 3000 // during warm-up
	r.gpuCounters.mark()
	r.gpuCounters.since = time.Now().Add(-time.Second)
	now["GPU0"]["nvlink_tx_bytes"], now["GPU0"]["nvlink_errors/replay"], now["GPU9"]["nvlink_tx_bytes"] = 10000, 3, 10
	moved, sent, err := r.gpuCounters.changes()
	if err != nil {
		t.Fatal(err)
	}
	if want := []launch.CounterChange{{Device: "GPU0", Name: "nvlink_errors/replay", Add: 1},
		{Device: "GPU0", Name: "nvlink_tx_bytes", Add: 9000}}; !reflect.DeepEqual(moved, want) {
		t.Errorf("moved %+v, want %+v", moved, want)
	}
	if len(sent) != 2 || sent[0].Bytes != 7000 || sent[0].Carries != 100 || sent[0].Seconds < 1 || sent[1].Bytes != 0 {
		t.Errorf("sent %+v", sent)
	}
	fails = errors.New("the driver is gone")
	if moved, sent, err := r.gpuCounters.changes(); moved != nil || sent != nil || !errors.Is(err, fails) {
		t.Errorf("a driver that does not answer has counted %v and %v, error %v", moved, sent, err)
	}
	// If the first reading failed, the changes stay unknown even when the driver recovers.
	if err := r.snapshotCounters(); err != nil {
		t.Fatal(err)
	}
	gone := fails
	fails = nil
	if moved, _, err := r.gpuCounters.changes(); moved != nil || !errors.Is(err, gone) {
		t.Errorf("without a beginning it has counted %v, error %v", moved, err)
	}
}

// Unknown GPUs give no limit, no counters and no error.
func TestGPUsNotKnown(t *testing.T) {
	for _, addresses := range [][]string{{"0000:99:00.0", "0000:21:00.0"}, {"0000:11:00.0"},
		{"0000:11:00.0", "0000:21:00.0", "0000:11:00.0"}} {
		r := &runner{root: fstest.MapFS{}}
		r.describeGPUs(twoGPUs(), addresses, true)
		if r.peer != nil {
			t.Errorf("%v: %+v", addresses, r.peer)
		}
	}
	r := &runner{root: fstest.MapFS{}}
	r.describeGPUs(twoGPUs(), []string{"0000:11:00.0", "0000:21:00.0"}, false)
	if r.peer != nil {
		t.Errorf("through host memory, and the PCIe links are not known: %+v", r.peer)
	}
	r = &runner{root: fstest.MapFS{}}
	r.watchGPUs([]string{"0000:11:00.0"}, true) // no driver, no files
	r.gpuCounters.mark()
	if moved, sent, err := r.gpuCounters.changes(); r.peer != nil || moved != nil || sent != nil || err != nil {
		t.Errorf("%+v, %v, %v", r.peer, moved, sent)
	}
}

// Counter changes during a size are reported per device. Loopback is not tracked.
func TestNetCounters(t *testing.T) {
	now, again := rdma.Counters{"rx_prio3_pause": 7, "rx_drops": 2}, uint64(5)
	c := netCounters{
		read: func(string) (rdma.Counters, error) {
			return rdma.Counters{"rx_prio3_pause": now["rx_prio3_pause"], "rx_drops": 2}, nil
		},
		retransmits: func() uint64 { return again },
	}
	c.watch("lo")
	c.snapshot()
	again = 9
	if got := c.changes(); got != nil {
		t.Errorf("loopback: %v", got)
	}
	c.watch("eth0")
	c.watch("eth0")
	c.snapshot()
	now["rx_prio3_pause"], again = 10, 13
	want := []launch.CounterChange{{Device: "eth0", Name: "rx_prio3_pause", Add: 3}, {Device: "TCP", Name: record.CounterTCPRetransmits, Add: 4}}
	if got := c.changes(); !reflect.DeepEqual(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	again = 1 // connections were closed
	if got := c.changes(); len(got) != 1 {
		t.Errorf("%v, want the pauses alone", got)
	}
}

func TestNVLinkTrafficNeedsTwoReadings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const tx = "nvlink_tx_bytes"
		type reading = map[string]map[string]uint64
		var failure error
		now := reading{"GPU1": {tx: 0}, "GPU2": {tx: 90}, "GPU3": {tx: 100}}
		r := &runner{gpuCounters: &gpuCounters{read: func() (reading, error) { return now, failure },
			nvlinkGBps: map[string]float64{"GPU0": 450, "GPU1": 450, "GPU2": 450, "GPU3": 425}}}
		report := func() launch.PortsReply { return replyTo[launch.PortsReply](t, r, launch.KindPorts, nil) }
		replyTo[struct{}](t, r, launch.KindMark, nil)
		now = reading{"GPU0": {tx: 5}, "GPU2": {tx: 89}, "GPU3": {tx: 170}} // GPU2 was reset
		expectKnown(t, "in no time", report(), launch.PortsReply{})
		time.Sleep(time.Second / 4)
		expectKnown(t, "traffic", report().Sent, []launch.NVLinkTraffic{{Device: "GPU3", Bytes: 70, Seconds: 0.25, Carries: 425}})
		must(t, r.snapshotCounters())
		expectKnown(t, "the mark of an earlier case", report(), launch.PortsReply{})
		failure = io.EOF
		r.gpuCounters.mark()
		failure = nil
		expectKnown(t, "a failed mark", report(), launch.PortsReply{Unread: "EOF"})
		r.gpuCounters.read = nil
		must(t, r.snapshotCounters())
		r.gpuCounters.mark()
		expectKnown(t, "without NVML", report(), launch.PortsReply{})
	})
}

func TestEachPortAndInterfaceIsCountedOnce(t *testing.T) {
	device := func(port int, netdev string) *rdma.Device {
		return &rdma.Device{Rail: rdma.Rail{HCA: rdma.HCA{Name: "mlx5_0"},
			Port: rdma.Port{Num: port, GIDs: []rdma.GID{{}, {Netdev: netdev}}}}}
	}
	symbols, drops := &fstest.MapFile{Data: []byte("5")}, uint64(10)
	r := unopenedNode(t, 2, 2)
	r.net.watch("untracked")
	r.mesh, r.root = &mesh{}, fstest.MapFS{
		"sys/class/infiniband/mlx5_0/ports/1/counters/symbol_error": symbols,
		"sys/class/infiniband/mlx5_0/ports/2/counters/link_downed":  {Data: []byte("255")}, // it has 8 bits
	}
	r.net.retransmits = func() uint64 { return 4 }
	r.net.read = func(name string) (rdma.Counters, error) {
		if name == "eth0" && drops > 10 {
			return rdma.Counters{"rx_drops": 1}, io.EOF
		}
		return rdma.Counters{"rx_drops": drops}, nil
	}
	devices := [][]*rdma.Device{{device(1, "eth0")}, {device(1, "eth0"), device(2, "eth1")}}
	r.ranks[0].queues.devices, r.ranks[1].queues.devices = devices[0], devices[1]
	r.watchPorts()
	r.net.watch("eth1")
	expectKnown(t, "interfaces", r.net.names, []string{"eth0", "eth1"})
	expectKnown(t, "devices", r.opened.get(), devices)
	r.opened.set(nil) // these devices have no events to read
	must(t, r.snapshotCounters())
	symbols.Data, drops = []byte("12"), 13
	expectKnown(t, "changes", replyTo[launch.PortsReply](t, r, launch.KindPorts, nil), launch.PortsReply{Moved: []launch.CounterChange{
		{Device: "eth1", Name: "rx_drops", Add: 3},
		{Device: "mlx5_0:1", Name: "symbol_error", Add: 7},
		{Device: "mlx5_0:2", Name: "link_downed", Saturated: true},
	}})
}

func TestLoopbackHasNoRetransmits(t *testing.T) {
	server, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer server.Close()
	client, err := net.Dial("tcp", server.Addr().String())
	must(t, err)
	defer client.Close()
	expectKnown(t, "peers", len(tcpRetransmits()), 0)
}

// Two ranks on one GPU are counted once, under the driver's index.
func TestCountedGPUsKeepTheirIndex(t *testing.T) {
	n, r := twoGPUs(), new(runner)
	n.GPUs[1].Index, n.GPUs[1].NVLinks = 5, n.GPUs[1].NVLinks[:3]
	r.describeGPUs(n, []string{"0000:21:00.0", "0000:21:00.0"}, true)
	expectKnown(t, "three links of 25 GB/s", r.gpuCounters.nvlinkGBps, map[string]float64{"GPU5": 75})
}
