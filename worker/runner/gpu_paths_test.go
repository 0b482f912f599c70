package runner

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"busbw/collectives/ncclenv"
	"busbw/rdma"
	"busbw/reports/record"
	"busbw/worker/gpu"
	"busbw/worker/nvml"
	"busbw/worker/topo"
)

// twoGPUTopology returns two GPUs and a NIC, with the given paths between the GPUs and from the first GPU to the
// NIC.
func twoGPUTopology(gpus, nic string) record.Topology {
	return record.Topology{
		GPUs:  []record.GPU{{PCI: "0000:18:00.0"}, {PCI: "0000:28:00.0"}},
		NICs:  []record.NIC{{Name: "mlx5_0"}},
		Paths: [][]string{{"X", gpus, nic}, {gpus, "X", "SYS"}, {nic, "SYS", "X"}},
	}
}

var first, second = gpu.Info{PCI: "0000:18:00.0", Major: 9}, gpu.Info{PCI: "0000:28:00.0", Major: 9}

// Peer access follows NCCL's default and NCCL_P2P_LEVEL, by name or by legacy number. NVLink has no number.
func TestP2PLevel(t *testing.T) {
	for _, c := range []struct {
		path, set string
		amd       bool
		gpus      int
		want      bool
	}{
		{"NV18", "", false, 8, true}, {"PIX", "", false, 8, true}, {"PXB", "", false, 8, true},
		{"PHB", "", false, 8, false}, {"NODE", "", false, 2, false}, {"SYS", "", false, 2, false},
		{"SYS", "", true, 2, true}, {"SYS", "", true, 3, false}, {"SYS", "PXB", true, 2, false},
		{"?", "", false, 2, true}, {"?", "PXB", false, 2, false}, {"?", "SYS", false, 2, true},
		{"NV18", "LOC", false, 2, false}, {"NV18", "NVL", false, 2, true}, {"PIX", "NVL", false, 2, false},
		{"NODE", "PHB", false, 2, true}, {"SYS", "PHB", false, 2, false}, {"SYS", "SYS", false, 2, true},
		{"NV4", "NVB", false, 2, true}, {"PIX", "NVB", false, 2, false}, {"PIX", "C2C", false, 2, false},
		{"PXB", "P2C", false, 2, true}, {"PHB", "PXN", false, 2, false},
		{"NV18", "0", false, 2, false}, {"NV18", "1", false, 2, true}, {"PIX", "1", false, 2, true}, {"PXB", "1", false, 2, false},
		{"PXB", "2", false, 2, true}, {"NODE", "3", false, 2, true}, {"SYS", "3", false, 2, false},
		{"SYS", "4", false, 2, true}, {"SYS", "5", false, 2, true},
	} {
		n := gpuTopology{t: twoGPUTopology(c.path, "PIX"),
			env: ncclenv.From(map[string]string{"NCCL_P2P_LEVEL": c.set}), gpus: c.gpus, amd: c.amd}
		why := n.whyNoP2P(first, second)
		if (why == "") != c.want || why != "" && !strings.Contains(why, "the path between them is "+c.path) {
			t.Errorf("%+v: %q", c, why)
		}
	}
}

// If NVLinks are unknown, as without NVML, the driver decides on peer access unless the user set a level.
func TestUnknownNVLinks(t *testing.T) {
	root := fstest.MapFS{}
	for i, g := range []gpu.Info{first, second} {
		dir := fmt.Sprintf("sys/devices/pci0000:%02x/%s", i, g.PCI)
		root["sys/bus/pci/devices/"+g.PCI] = &fstest.MapFile{Data: []byte("../../../" + dir[len("sys/"):]), Mode: fs.ModeSymlink}
		for name, text := range map[string]string{"vendor": "0x10de", "class": "0x030200", "numa_node": fmt.Sprint(i)} {
			root[dir+"/"+name] = &fstest.MapFile{Data: []byte(text)}
		}
	}
	files, err := topo.GPUs(root)
	if err != nil || len(files) != 2 {
		t.Fatalf("%d GPUs, %v", len(files), err)
	}
	told := slices.Clone(files) // NVML reports no NVLinks
	told[0].Absent, told[1].Absent = nil, nil
	unsaid := slices.Clone(told)
	unsaid[1].NVLinks = []record.NVLink{{Absent: "NVML says unknown error"}}
	for _, c := range []struct {
		name, set string
		gpus      []record.GPU
		want      bool
	}{{"files", "", files, true}, {"files", "PXB", files, false}, {"NVML", "", told, false}, {"a link that may be up", "", unsaid, true}} {
		n := gpuTopology{t: topo.Read("", topo.Tree{Root: root}, c.gpus, ""), env: ncclenv.From(map[string]string{"NCCL_P2P_LEVEL": c.set}), gpus: 2}
		if n.t.Paths[0][1] != "SYS" {
			t.Fatalf("the path is %s", n.t.Paths[0][1])
		}
		if why := n.whyNoP2P(first, second); (why == "") != c.want {
			t.Errorf("%s, level %q: %q", c.name, c.set, why)
		}
	}
}

// GDR follows NCCL_NET_GDR_LEVEL. It crosses a CPU only if NVLink-C2C attaches the GPU and no NIC is nearer.
func TestGDRLevel(t *testing.T) {
	yes := true
	for _, c := range []struct {
		path, set, c2c string
		joined         bool
		want           bool
	}{
		{"PIX", "", "1", false, true}, {"PXB", "", "1", false, true}, {"PHB", "", "1", false, false},
		{"NODE", "", "1", false, false}, {"?", "", "1", false, false},
		{"NODE", "", "1", true, true}, {"PHB", "", "1", true, true}, {"SYS", "", "1", true, false},
		{"NODE", "", "0", true, false}, {"NODE", "PXB", "1", true, false}, {"NODE", "P2C", "0", true, true},
		{"PIX", "LOC", "1", false, false}, {"PIX", "0", "1", false, false}, {"PIX", "1", "1", false, true}, {"PXB", "1", "1", false, false},
		{"PXB", "2", "1", false, true}, {"PHB", "3", "1", false, true}, {"SYS", "4", "1", false, true}, {"?", "5", "1", false, true},
	} {
		n := gpuTopology{t: twoGPUTopology("NV18", c.path),
			env: ncclenv.From(map[string]string{"NCCL_NET_GDR_LEVEL": c.set, "NCCL_NET_GDR_C2C": c.c2c})}
		if c.joined {
			n.t.GPUs[0].C2C = &yes
		}
		why := n.whyNoGDR(first, "mlx5_0")
		if (why == "") != c.want || why != "" && !strings.Contains(why, "beyond NCCL_NET_GDR_LEVEL=") {
			t.Errorf("%+v: %q", c, why)
		}
	}
	n := gpuTopology{t: twoGPUTopology("NV18", "NODE")}
	n.t.GPUs[0].C2C, n.t.NICs = &yes, append(n.t.NICs, record.NIC{Name: "mlx5_1"})
	n.t.Paths[0] = append(n.t.Paths[0], "PIX")
	if n.whyNoGDR(first, "mlx5_0") == "" || n.whyNoGDR(first, "mlx5_1") != "" {
		t.Error("of two devices only the nearer is reached")
	}
}

func TestGDRRead(t *testing.T) {
	volta, hopper := first, first
	volta.Major = 7
	for _, c := range []struct {
		g          gpu.Info
		path, set  string
		gpus       int
		wantReason string
	}{
		{hopper, "SYS", "", 8, ""}, {hopper, "NV18", "0", 8, "NCCL_NET_GDR_READ=0"}, {volta, "PIX", "", 2, "before Ampere"},
		{volta, "NV2", "", 2, ""}, {volta, "PIX", "", 1, ""}, {volta, "PIX", "1", 2, ""},
	} {
		n := gpuTopology{t: twoGPUTopology(c.path, "PIX"), env: ncclenv.From(map[string]string{"NCCL_NET_GDR_READ": c.set}), gpus: c.gpus}
		if why := n.whyNoGDRRead(c.g); (why == "") != (c.wantReason == "") || !strings.Contains(why, c.wantReason) {
			t.Errorf("%+v: %q", c, why)
		}
	}
}

// In an NVLink ring of four GPUs, NCCL connects opposite GPUs through a third.
func TestNVBNote(t *testing.T) {
	ring := twoGPUTopology("NV2", "PIX").GPUs
	ring = append(ring, record.GPU{PCI: "0000:38:00.0"}, record.GPU{PCI: "0000:48:00.0"})
	topology := record.Topology{GPUs: ring, Paths: [][]string{{"X", "NV2", "SYS", "NV2"}, {"NV2", "X", "NV2", "SYS"},
		{"SYS", "NV2", "X", "NV2"}, {"NV2", "SYS", "NV2", "X"}}}
	opposite := gpu.Info{PCI: "0000:38:00.0", Major: 7}
	for level, want := range map[string]bool{"": true, "NVB": true, "PIX": true, "SYS": true, "NVL": false, "LOC": false} {
		n := gpuTopology{t: topology, env: ncclenv.From(map[string]string{"NCCL_P2P_LEVEL": level}), gpus: 4}
		if said := n.nvbNote(first, opposite); (said != "") != want || want && !strings.Contains(said, "through GPU 1") {
			t.Errorf("NCCL_P2P_LEVEL=%s: %q", level, said)
		}
		if said := n.nvbNote(first, second); said != "" {
			t.Errorf("neighbours: %q", said)
		}
	}
	n := gpuTopology{t: twoGPUTopology("SYS", "PIX"), env: ncclenv.From(map[string]string{})}
	if said := n.nvbNote(first, second); said != "" {
		t.Errorf("no third GPU: %q", said)
	}
}

func TestUnknownPathToANIC(t *testing.T) {
	for _, c := range []struct {
		rule, path, level, nic string
		g                      gpu.Info
		want                   string // too far, and without GDR
	}{
		{"near", "PIX", "", "mlx5_0", first, "false false"},
		{"another GPU", "PIX", "", "mlx5_0", second, "true true"},
		{"an unknown path", "?", "", "mlx5_0", first, "false true"},
		{"an unknown path with a level", "?", "PHB", "mlx5_0", first, "true true"},
		{"an unknown NIC", "PIX", "", "mlx5_9", first, "false true"},
		{"an unknown GPU", "PIX", "", "mlx5_0", gpu.Info{}, "false true"},
		{"the highest number is SYS", "SYS", "9", "mlx5_0", first, "false false"},
	} {
		n := gpuTopology{t: twoGPUTopology("NV18", c.path), env: ncclenv.Config{GDRLevel: c.level}}
		expectPrinted(t, c.rule, c.want, n.whyTooFar(c.g, c.nic) != "", n.whyNoGDR(c.g, c.nic) != "")
	}
	n := gpuTopology{t: twoGPUTopology("NV18", "NODE")}
	n.t.GPUs[0].C2C = new(false)
	expectWhole(t, "NVML reports no C2C", n.pathToNIC(first, "mlx5_0"), "NODE")
	n.t.NICs, n.t.Paths[0] = append(n.t.NICs, record.NIC{Name: "mlx5_1"}), append(n.t.Paths[0], "PXB")
	expectWhole(t, "the second NIC", n.pathToNIC(first, "mlx5_1"), "PXB")
	expectPrinted(t, "numeric levels", "LOC PIX SYS", levelName("0"), levelName("1"), levelName("4"))
}

func TestWhenNVLinksAreKnown(t *testing.T) {
	for _, c := range []struct {
		rule    string
		absent  string
		link    record.NVLink
		unknown bool
	}{
		{"a link that is down", "", record.NVLink{Up: new(false)}, false},
		{"a link to a switch", "", record.NVLink{Up: new(true), RemoteKind: "switch"}, false},
		{"a link with an unknown end", "", record.NVLink{Up: new(true)}, true},
		{"links were not read", "ecc, nvlinks: denied", record.NVLink{Up: new(false)}, true},
		{"nothing was read", "everything: lost", record.NVLink{Up: new(false)}, true},
		{"something else was not read", "ecc: a, nvlinks", record.NVLink{Up: new(false)}, false},
	} {
		n := gpuTopology{t: twoGPUTopology("SYS", "PIX")}
		n.t.GPUs[0].Absent, n.t.GPUs[0].NVLinks = []string{c.absent}, []record.NVLink{c.link}
		expectPrinted(t, c.rule, fmt.Sprint(c.unknown, c.unknown), n.whyNoP2P(first, second) == "", n.whyNoP2P(second, first) == "")
	}
	n := gpuTopology{t: twoGPUTopology("SYS", "PIX")}
	expectPrinted(t, "the driver decides on an unlisted GPU", "", n.whyNoP2P(first, gpu.Info{}), n.whyNoP2P(gpu.Info{}, first),
		n.nvbNote(first, gpu.Info{}), n.nvbNote(gpu.Info{}, first))
	n.gpus = 2
	expectPrinted(t, "reads from Ampere on", "false true",
		n.whyNoGDRRead(gpu.Info{Major: 7}) == "", n.whyNoGDRRead(gpu.Info{Major: 8}) == "")
}

func TestDataDirectShortensPaths(t *testing.T) {
	ports := portsOnSwitches(1, 0)
	root := switchedMachine(t, 2, ports)
	nearGPU0 := filepath.Base(ports[1].PCI)
	for _, c := range []struct {
		rule string
		nic  rdma.HCA
		want string
	}{
		{"no function", rdma.HCA{Name: "mlx5_0"}, "SYS PXB SYS"},
		{"an unknown NIC", rdma.HCA{Name: "mlx5_9", DataDirect: nearGPU0}, "SYS PXB SYS"},
		{"no path gets longer", rdma.HCA{Name: "mlx5_0", DataDirect: nearGPU0}, "PIX PXB SYS"},
		{"the second NIC", rdma.HCA{Name: "mlx5_1", DataDirect: nearGPU0}, "SYS PXB PIX"},
	} {
		n := gpuTopology{t: twoGPUTopology("", "")}
		n.t.NICs = append(n.t.NICs, record.NIC{Name: "mlx5_1"})
		n.t.Paths = [][]string{{"X", "SYS", "SYS", "SYS"}, {"SYS", "X", "PXB", "PXB"}}
		topo.ShortenPaths(n.t, topo.Tree{Root: root}, c.nic.Name, c.nic.DataDirect)
		expectPrinted(t, c.rule, c.want+" SYS", n.t.Paths[0][2], n.t.Paths[1][2], n.t.Paths[0][3], n.t.Paths[0][1])
	}
}

func TestTopologyOfTheRanks(t *testing.T) {
	skipWithRealNVML(t)
	r, ports := emptyNode(t, 0, 3), portsOnSwitches(1, 0)
	r.root, r.gpus.own = switchedMachine(t, 2, ports), gpusByOrdinal(0, 1, 0)
	n := r.readTopology()
	expectPrinted(t, "distinct GPUs", "2 false NODE", n.gpus, n.amd, n.pathToNIC(first, "mlx5_0"))
	r.opened.set([][]*rdma.Device{{{Rail: rdma.Rail{HCA: rdma.HCA{Name: "mlx5_0", DataDirect: filepath.Base(ports[1].PCI)}}}}})
	expectWhole(t, "an open port with data-direct", r.readTopology().pathToNIC(first, "mlx5_0"), "PIX")
	r.root = fstest.MapFS{"proc/cpuinfo": {Data: []byte("vendor_id : AuthenticAMD")}}
	expectWhole(t, "AMD", r.readTopology().amd, true)
}

func skipWithRealNVML(t *testing.T) {
	if d, err := nvml.Open(); err == nil {
		d.Close()
		t.Skip("this machine's GPUs would replace those of the test")
	}
}
