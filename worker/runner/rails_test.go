package runner

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"busbw/collectives/host"
	"busbw/collectives/ncclenv"
	"busbw/coordinator/launch"
	"busbw/coordinator/settings"
	"busbw/rdma"
	"busbw/rdma/verbstest"
	"busbw/worker/gpu"
	"busbw/worker/gpu/gputest"
	"busbw/worker/nvml"
)

// A rank uses the NIC behind its GPU's PCIe switch, even if storage NICs on the same socket sort in between.
func TestRailOfGPU(t *testing.T) {
	root := fstest.MapFS{}
	device := func(path, address string) string {
		dir := "sys/devices/" + path + "/" + address
		root["sys/bus/pci/devices/"+address] = &fstest.MapFile{Data: []byte("../../../devices/" + path + "/" + address),
			Mode: fs.ModeSymlink}
		root[dir+"/numa_node"] = &fstest.MapFile{Data: []byte("0\n")}
		return dir
	}
	hca := func(name, path, address string) {
		dir := device(path, address) + "/infiniband/" + name
		root["sys/class/infiniband/"+name] = &fstest.MapFile{Data: []byte("../../" + dir[len("sys/"):]), Mode: fs.ModeSymlink}
		root[dir+"/device"] = &fstest.MapFile{Data: []byte("../.."), Mode: fs.ModeSymlink}
		root[dir+"/ports/1/state"] = &fstest.MapFile{Data: []byte("4: ACTIVE\n")}
	}
	r := &runner{root: root}
	want := []string{"mlx5_0", "mlx5_3", "mlx5_4", "mlx5_5"} // as in a DGX H100, whose mlx5_1 and mlx5_2 are for storage
	for i, name := range want {
		bus := 0x10 + 0x10*i
		above := fmt.Sprintf("pci0000:%02x/0000:%02x:01.0/0000:%02x:00.0/0000:%02x:0", bus, bus, bus+1, bus+2)
		pci := fmt.Sprintf("0000:%02x:00.0", bus+3)
		g := device(above+"0.0", pci)
		root[g+"/vendor"], root[g+"/class"] = &fstest.MapFile{Data: []byte("0x10de\n")}, &fstest.MapFile{Data: []byte("0x030200\n")}
		hca(name, above+"1.0", fmt.Sprintf("0000:%02x:00.0", bus+4))
		r.gpus.own = append(r.gpus.own, gpu.Info{Ordinal: i, PCI: pci})
	}
	hca("mlx5_1", "pci0000:60/0000:60:01.0", "0000:61:00.0")
	hca("mlx5_2", "pci0000:60/0000:60:01.0", "0000:61:00.1")
	hcas, err := rdma.HCAs(root)
	if err != nil {
		t.Fatal(err)
	}
	rails, passed := rdma.Rails(hcas, ncclenv.IB{})
	if len(rails) != 6 {
		t.Fatalf("rails %v, passed over %v", rails, passed)
	}
	// With buffers in host memory, a rank uses the same ports as the GPU with its index.
	for _, gpus := range [][]gpu.Info{r.gpus.own, nil} {
		r.gpus.own = gpus
		at := r.gpuPlaces()
		data, _ := rdma.ComputeRails(rails, rdma.NodePorts{}, at, ncclenv.IB{})
		for i, got := range rdma.AssignRails(data, at) {
			if i >= len(want) || got.HCA.Name != want[i] {
				t.Errorf("GPU %d takes %s, want %v", i, got, want)
			}
		}
		if len(at) != len(want) {
			t.Errorf("%d GPUs, want %d", len(at), len(want))
		}
	}
}

func TestInvalidSettingNamesItsFile(t *testing.T) {
	r := &runner{spec: testSpec(map[string]string{"NCCL_IB_SL": "1", "NCCL_IB_TC": "256"}, 1, 1)}
	r.spec.Files = []settings.FileSetting{{Name: "NCCL_IB_SL", File: "/a.conf"}, {Name: "NCCL_IB_TC", File: "/b.conf"}}
	r.env, r.envErr = ncclenv.Parse(r.spec.Settings)
	if _, err := r.openRails(nil, 0); err == nil || !strings.HasPrefix(err.Error(), "/b.conf: NCCL_IB_TC=256") {
		t.Errorf("error %v, want one that names /b.conf", err)
	}
}

// A node without usable devices reports why, and --rails is then an error.
func TestNoRails(t *testing.T) {
	spec := testSpec(map[string]string{}, 1, 1)
	r := &runner{spec: spec, root: fstest.MapFS{}}
	got, err := r.openRails(nil, 0)
	if err != nil || got.Here || got.None != "it has no RDMA device" {
		t.Errorf("%+v, %v", got, err)
	}
	if _, err := r.openRails([]string{"mlx5_0"}, 0); err == nil {
		t.Error("--rails on a node without devices was taken")
	}
	r.root = fstest.MapFS{"sys/class/infiniband/mlx5_0/ports/1/state": {Data: []byte("1: DOWN\n")},
		"sys/class/infiniband/mlx5_0/ports/1/phys_state": {Data: []byte("3: Disabled\n")}}
	if got, err := r.openRails(nil, 0); err != nil || !got.Here ||
		got.None != "no port can be used: mlx5_0:1: down, disabled: no cable or module, or an administrator disabled it" {
		t.Errorf("a port that is down: %+v, %v", got, err)
	}
	r.env.IB.Disable = true
	if got, err := r.openRails(nil, 0); err != nil || got.None != "NCCL_IB_DISABLE is 1" {
		t.Errorf("RDMA disabled: %+v, %v", got, err)
	}
}

// NCCL uses every active port that its environment allows.
func TestPortsOfNCCL(t *testing.T) {
	root := fstest.MapFS{}
	for name, state := range map[string]string{"mlx5_0": "4: ACTIVE", "mlx5_1": "4: ACTIVE", "mlx5_2": "1: DOWN"} {
		dir := "sys/class/infiniband/" + name + "/ports/1/"
		node := "uverbs" + name[len(name)-1:]
		root["sys/class/infiniband_verbs/"+node+"/ibdev"], root["dev/infiniband/"+node] = &fstest.MapFile{Data: []byte(name)}, &fstest.MapFile{}
		root[dir+"state"], root[dir+"rate"] = &fstest.MapFile{Data: []byte(state)}, &fstest.MapFile{Data: []byte("400 Gb/sec (4X NDR)")}
	}
	noRDMA := ncclenv.Config{IB: ncclenv.IB{Disable: true}}
	for hca, want := range map[string]int{"": 2, "^mlx5_1": 1, "=mlx5_0:1": 1, "none": 0} {
		r := &runner{spec: testSpec(nil, 1, 1), env: noRDMA, root: root}
		if r.spec.NCCL = map[string]string{}; hca != "" {
			r.spec.NCCL["NCCL_IB_HCA"] = hca
		}
		got, err := r.openRails(nil, 0)
		if err != nil || len(got.Ports) != want || want > 0 && (got.Ports[0].Name != "mlx5_0:1" || *got.Ports[0].LineGBps != 50) {
			t.Errorf("NCCL_IB_HCA=%s: %+v, %v; want %d", hca, got.Ports, err, want)
		}
	}
	if got, _ := (&runner{spec: testSpec(nil, 1, 1), env: noRDMA, root: root}).openRails(nil, 0); got.Ports != nil {
		t.Errorf("without NCCL: %+v", got.Ports)
	}
}

// belowSwitch returns the PCI path of a device on a port of a PCIe switch. Port 0 has the address of a fake GPU.
func belowSwitch(number, port int) string {
	return fmt.Sprintf("pci0000:%[1]d0/0000:%[1]d0:01.0/0000:%[1]d1:00.0/0000:%[1]d2:0%[2]d.0/0000:%[1]d%[3]x:00.0", number+1, port, 8+port)
}

// portsOnSwitches returns NDR ports from mlx5_0 on, each on the given PCIe switch.
func portsOnSwitches(switches ...int) (ports []verbstest.Port) {
	for i, number := range switches {
		ports = append(ports, verbstest.Port{Device: fmt.Sprint("mlx5_", i), PCI: belowSwitch(number, i+1), Rate: "400 Gb/sec (4X NDR)",
			LID: i + 1, GIDs: []string{fmt.Sprint("fe80::", i+1)}})
	}
	return ports
}

// switchedMachine returns the files of a machine with these ports. GPU i is on switch i, and near CPU i.
func switchedMachine(t *testing.T, gpus int, ports []verbstest.Port) fs.FS {
	root, files := t.TempDir(), fstest.MapFS{}
	verbstest.Write(t, root, ports)
	for i := range gpus {
		dir := "devices/" + belowSwitch(i, 0)
		files["sys/bus/pci/devices/"+filepath.Base(dir)] = &fstest.MapFile{Data: []byte("../../../" + dir), Mode: fs.ModeSymlink}
		for name, text := range map[string]string{"vendor": "0x10de", "class": "0x030200", "numa_node": "0",
			"local_cpulist": fmt.Sprint(i)} {
			files["sys/"+dir+"/"+name] = &fstest.MapFile{Data: []byte(text)}
		}
	}
	must(t, os.CopyFS(root, files))
	return os.DirFS(root)
}

func TestPortsAssignedToRanks(t *testing.T) {
	paired, distant := switchedMachine(t, 2, portsOnSwitches(0, 0, 1, 1)), switchedMachine(t, 2, portsOnSwitches(5, 6))
	for _, c := range []struct {
		rule            string
		root            fs.FS
		ranks, maxPorts int
		gpus            []int
		twins           bool
		names           []string
		want            string // bundles, available, idle, and the numbers of data ports and of notes
	}{
		{"those of its GPU", paired, 2, 4, []int{1, 0}, false, nil, "[[2 3] [0 1]] [2 2] [] 4 0"},
		{"one GPU", paired, 1, 1, []int{1}, false, nil, "[[2]] [1] [0 1 3] 4 0"},
		{"host memory takes the GPUs in turn", paired, 3, 4, nil, false, nil, "[[0 1] [2 3] [0 1]] [2 2 2] [] 4 0"},
		{"twins", paired, 4, 1, []int{0, 1, 0, 1}, true, nil, "[[0] [2] [0] [2]] [1 1 1 1] [1 3] 4 0"},
		{"named", paired, 2, 4, nil, false, []string{"mlx5_3"}, "[[3] [3]] [] [0 1 2] 0 0"},
		{"a GPU's share of equally near ports", distant, 1, 1, []int{0}, false, nil, "[[0]] [1] [1] 2 1"},
		{"which is not noted in host memory", distant, 1, 1, nil, false, nil, "[[0]] [1] [1] 2 0"},
		{"no GPUs", switchedMachine(t, 0, portsOnSwitches(0)), 1, 4, nil, false, nil, "[[0]] [1] [] 1 0"},
	} {
		r := emptyNode(t, 1, 1, c.ranks)
		r.root, r.gpus.own, r.spec.Twins = c.root, gpusByOrdinal(c.gpus...), c.twins
		hcas, err := rdma.HCAs(r.root)
		must(t, err)
		rails, _ := rdma.Rails(hcas, r.env.IB)
		a, err := r.assignPorts(rails, r.dataPorts(hcas, r.env.IB), c.names, r.env.IB, c.maxPorts)
		must(t, err)
		expectWhole(t, c.rule, byDeviceNumber(a.bundles, a.available, a.idle, len(a.data), len(a.aside)), c.want)
	}
}

func TestRankWithoutAGPUTakesAPortOfItsSocket(t *testing.T) {
	r := emptyNode(t, 0, 1)
	must(t, r.onRanks(r.ranks, func(*rank) error {
		host.Pin(r.cpus, 0)
		cpu := host.PinnedCPU()
		r.root = fstest.MapFS{"sys/devices/system/node/node1/cpulist": {Data: fmt.Append(nil, cpu)},
			fmt.Sprintf("sys/devices/system/cpu/cpu%d/node1", cpu): {Mode: fs.ModeDir}}
		return nil
	}))
	rails := []rdma.Rail{railWithGID("mlx5_0", "InfiniBand", "fe80::1", ""), railWithGID("mlx5_1", "InfiniBand", "fe80::2", "")}
	rails[0].HCA.NUMA, rails[1].HCA.NUMA = new(0), new(1)
	a, err := r.assignPorts(rails, rdma.NodePorts{}, nil, r.env.IB, 1)
	expectPrinted(t, "on NUMA node 1", "[[mlx5_1:1]] <nil>", a.bundles, err)
}

// byDeviceNumber prints values with "2" for the port mlx5_2:1.
func byDeviceNumber(values ...any) string {
	return strings.NewReplacer("mlx5_", "", ":1", "", "\n", "").Replace(fmt.Sprintln(values...))
}

func TestWhenMissingRDMAIsNoFault(t *testing.T) {
	hidden := portsOnSwitches(0)
	hidden[0].Hidden = true
	root := switchedMachine(t, 0, hidden)
	withoutUverbs := fstest.MapFS{"sys/class/infiniband/mlx5_0/ports/1/state": {Data: []byte("4: ACTIVE")}}
	for _, c := range []struct {
		rule  string
		nodes []int
		root  fs.FS
		env   ncclenv.Config
		want  string // here, absent
	}{
		{"no device", []int{1, 1}, fstest.MapFS{}, ncclenv.Config{}, "false true"},
		{"no device file", []int{1, 1}, root, ncclenv.Config{}, "true true"},
		{"no ib_uverbs", []int{1, 1}, withoutUverbs, ncclenv.Config{}, "true false"},
		{"disabled", []int{1, 1}, root, ncclenv.Config{IB: ncclenv.IB{Disable: true}}, "true true"},
		{"one node does not look", []int{2}, root, ncclenv.Config{}, "false false"},
		{"except without SHM", []int{2}, root, ncclenv.Config{SHMDisable: true}, "true true"},
	} {
		got, err := (&runner{spec: testSpec(nil, c.nodes...), root: c.root, env: c.env}).openRails(nil, 0)
		expectPrinted(t, c.rule, c.want+" true <nil>", got.Here, got.Absent, got.None != "", err)
	}
}

func TestBoundsOfReopenedPorts(t *testing.T) {
	for _, c := range []struct {
		rule       string
		mesh       *mesh
		ports, qps int
		want       string // refused, queue pairs, ranks with open ports
	}{
		{"0 keeps the queue pairs", &mesh{}, 1, 0, "false 3 0"}, {"the most", &mesh{}, 1, 128, "false 128 0"},
		{"too many", &mesh{}, 1, 129, "true 3 1"}, {"negative", &mesh{}, 1, -1, "true 3 1"}, {"no ports", &mesh{}, 0, 1, "true 3 1"},
		{"no RDMA", nil, 1, 1, "true 3 1"}, {"after a case", &mesh{wanted: map[int][]int{}}, 1, 1, "true 3 1"},
	} {
		r := emptyNode(t, 0, 1)
		r.mesh, r.env.IB.QPs, r.ranks[0].queues.peers = c.mesh, 3, []int{1}
		r.opened.set([][]*rdma.Device{nil})
		_, err := r.limitPorts(launch.RailsBody{MaxPorts: c.ports, QPs: c.qps})
		expectPrinted(t, c.rule, c.want, err != nil, r.env.IB.QPs, len(r.opened.get()))
		expectWhole(t, c.rule+": closed", r.mesh == nil && r.ranks[0].queues.peers == nil, err == nil)
	}
}

func TestSelectedPortOfEachRank(t *testing.T) {
	r := emptyNode(t, 0, 2)
	refuses := func(port int) bool {
		_, err := r.selectPort(launch.SelectPortBody{Port: port})
		return err != nil
	}
	expectPrinted(t, "no ports", "true", refuses(0))
	a, b, c, d := &rdma.Device{MTU: 1}, &rdma.Device{MTU: 2}, &rdma.Device{MTU: 3}, &rdma.Device{MTU: 4}
	r.opened.set([][]*rdma.Device{{a, b}})
	expectPrinted(t, "ports 1 and 2", "true true false", refuses(-1), refuses(3), refuses(2))
	r.opened.set([][]*rdma.Device{{a, b}, {c, d}})
	for port, want := range [][]*rdma.Device{{a, b, c, d}, {a, c}, {b, d}} {
		r.ranks[1].queues.gdr.decided = true
		dispatchedReply(t, r, launch.KindSelectPort, launch.SelectPortBody{Port: port})
		expectWhole(t, fmt.Sprint("port ", port), slices.Concat(r.ranks[0].queues.devices, r.ranks[1].queues.devices), want)
		expectWhole(t, "GPUDirect is decided anew", r.ranks[1].queues.gdr, gdrState{})
	}
}

func TestVariableSelectsThePortsOfNCCL(t *testing.T) {
	hcas := []rdma.HCA{{Name: "a", Ports: []rdma.Port{{Num: 1, State: 4, LinkLayer: "Ethernet", Gbps: 2.5}}},
		{Name: "b", Ports: []rdma.Port{{Num: 1, State: 4, LinkLayer: "InfiniBand"}}}}
	r := &runner{root: fstest.MapFS{}, spec: launch.Spec{NCCL: map[string]string{"NCCL_IB_HCA": "b"},
		Files: []settings.FileSetting{{Name: "NCCL_IB_HCA", Value: "b"}, {Name: "NCCL_IB_TC", Value: "106"}}}}
	ports, _ := r.portsOfNCCL(hcas)
	expectWhole(t, "the file's, of unknown rate", ports, []launch.Rail{{Name: "b:1", Layer: "InfiniBand"}})
	r.spec.NCCL["NCCL_IB_HCA"] = "a"
	ports, _ = r.portsOfNCCL(hcas)
	expectWhole(t, "the user's", ports, []launch.Rail{{Name: "a:1", Layer: "Ethernet", LineGBps: new(0.3125)}})
	expectWhole(t, "another error names no file", withConfFile(io.EOF, r.spec.Files), io.EOF)
}

func TestDescriptionOfAPort(t *testing.T) {
	r := &runner{root: fstest.MapFS{"sys/class/net/eth0/speed": {Data: []byte("10000")}, "sys/class/net/eth0/device": {}}}
	for _, c := range []struct {
		rule, pci, netdev, version string
		gbps                       float64
		gid                        string
		want                       *float64
	}{
		{"a NIC", "0000:19:00.0", "eth0", "RoCE v2", 400, "3 v2", new(50.0)},
		{"Soft-RoCE has the rate of its interface", "", "eth0", "IB/RoCE v1", 2.5, "3 v1", new(1.25)},
		{"no interface or version", "", "", "", 2.5, "3", new(0.3125)},
		{"no rate", "0000:19:00.0", "", "", 0, "3", nil},
	} {
		d := &rdma.Device{MTU: 1024, GID: rdma.GID{Index: 3, Type: c.version, Netdev: c.netdev},
			Rail: rdma.Rail{HCA: rdma.HCA{Name: "a", PCI: c.pci}, Port: rdma.Port{Num: 2, LinkLayer: "Ethernet", Gbps: c.gbps}}}
		want := launch.Rail{Name: "a:2", Address: "GID " + d.GID.String(), Layer: "Ethernet", MTU: 1024, GID: c.gid, LineGBps: c.want}
		expectWhole(t, c.rule, r.describeBundle([]*rdma.Device{d}), want)
	}
}

func TestSlowestPortDescribesABundle(t *testing.T) {
	r := &runner{root: fstest.MapFS{}}
	port := func(name string, lid uint16, gbps float64, mtu int) *rdma.Device {
		return &rdma.Device{MTU: mtu,
			Rail: rdma.Rail{HCA: rdma.HCA{Name: name}, Port: rdma.Port{Num: 1, LinkLayer: "InfiniBand", LID: lid, Gbps: gbps}}}
	}
	bundle := func(devices ...*rdma.Device) launch.Rail { return r.describeBundle(devices) }
	a, b, c, unknown := port("a", 5, 400, 4096), port("b", 6, 200, 1024), port("c", 7, 208, 2048), port("d", 8, 0, 4096)
	expectWhole(t, "three times 25 GB/s", bundle(a, b, c), launch.Rail{Name: "a:1+b:1+c:1", Address: "LID 5 + LID 6 + LID 7",
		Layer: "InfiniBand", MTU: 1024, LineGBps: new(75.0), Members: []launch.Rail{bundle(a), bundle(b), bundle(c)}})
	expectPrinted(t, "an unknown rate", "<nil> <nil> 2",
		bundle(a, unknown).LineGBps, bundle(unknown, a).LineGBps, len(bundle(a, b).Members))
	b.Rail.Port.Bond = rdma.Bond{Members: make([]rdma.Member, 2)}
	c.Rail.Port.Bond = rdma.Bond{Failover: true, Members: make([]rdma.Member, 3)}
	expectWhole(t, "the widest bond that spreads its traffic", bundle(a, b, c).BondMembers, 2)
}

// onFourFakePorts is like gputest.OnFake, on a machine with mlx5_0 to mlx5_3. The MTU of mlx5_1 is 1024.
// The data-direct function of mlx5_2 is on switch 4.
func onFourFakePorts(t *testing.T, env ...string) bool {
	return onFourFakePortsBy(t, os.Args[:1], env...)
}

// onFourFakePortsBy is onFourFakePorts with a command that starts the test binary.
func onFourFakePortsBy(t *testing.T, command []string, env ...string) bool {
	if gputest.Child() {
		return true
	}
	skipFakesWithoutCgo(t)
	verbstest.NeedNamespace(t)
	root, ports := t.TempDir(), portsOnSwitches(0, 1, 2, 3)
	ports[1].More = map[string]string{"active_mtu": "1024"}
	ports[2].More = map[string]string{"data_direct": "/sys/devices/" + belowSwitch(4, 1)}
	verbstest.Write(t, root, ports)
	const source, name = "../../rdma/testdata/fakeverbs", "libibverbs.so.1"
	built, network := gputest.BuildLibrary(t, name, source, "-O1", "-Wl,--version-script="+source+"/versions"), t.TempDir() // cached
	must(t, os.Symlink(filepath.Join(built, name), filepath.Join(network, name)))
	must(t, os.WriteFile(filepath.Join(network, "libmlx5.so.1"), nil, 0o600)) // the loader then stops before the machine's own
	gputest.Watch(t, network)
	return onFakeBy(t, verbstest.Command(root, command[0], command[1:]...), append(env, gputest.Libraries+network)...)
}

func skipFakesWithoutCgo(t *testing.T) {
	if _, err := nvml.Open(); errors.Is(err, nvml.ErrNoCgo) {
		t.Skip("the fake libraries need cgo")
	}
}

func TestOpenedRailsAreDescribed(t *testing.T) {
	if !onFourFakePorts(t) {
		return
	}
	r := emptyNode(t, 1, 1, 2)
	open := func(maxPorts int, names ...string) (launch.RDMA, error) {
		r.closeRails()
		return r.openRails(names, maxPorts)
	}
	expect := func(rule, want string, maxPorts int, names ...string) launch.RDMA {
		got, err := open(maxPorts, names...)
		must(t, err)
		a, b := got.Rails[0], got.Rails[1]
		expectWhole(t, rule,
			byDeviceNumber(a.Name, b.Name, got.Available, got.Idle, len(got.Data), len(got.Notes), len(r.ports)), want)
		return got
	}
	ports := portsOnSwitches(0, 0, 1, 1)
	r.root = switchedMachine(t, 2, ports)
	got := expect("two ports each", "0+1 2+3 [2 2] [] 4 0 4", 0)
	expectPrinted(t, "defaults", "1 true false", got.QPs, got.DefaultQPs, got.DataDirect, got.Rails[0].Network)
	r.spec.Given = []string{"NCCL_IB_QPS_PER_CONNECTION"}
	expectWhole(t, "the user's queue pairs", expect("limited", "0 2 [1 1] [1 3] 4 0 2", 1).DefaultQPs, false)
	r.spec.Given, r.env.IB.QPs = nil, 2
	expectWhole(t, "the node's queue pairs", expect("named", "3 3 [] [0 1 2] 0 0 1", 0, "mlx5_3").DefaultQPs, false)

	ports[3].Device = "mlx5_9" // the library cannot open it
	ports[2].GIDs = []string{"fec0::3"}
	r.root = switchedMachine(t, 2, ports)
	got = expect("one port each after a failure", "0 2 [1 1] [1 9] 4 1 2", 0)
	expectPrinted(t, "two subnets", "subnet fe80000000000000 subnet fec0000000000000", got.Rails[0].Network, got.Rails[1].Network)
	_, err := open(0, "mlx5_0+mlx5_9")
	expectPrinted(t, "a named port must open", "true 0", err != nil, len(r.ranks[0].queues.devices))
	r.root = switchedMachine(t, 2, ports[3:])
	got, err = open(0)
	expectPrinted(t, "no port opens", "<nil> true false", err, got.None != "", got.Absent)

	ports = portsOnSwitches(0, 1, 5, 6)
	ports[1].More, ports[2].Rate, ports[3].Hidden = map[string]string{"state": "1: DOWN"}, "100 Gb/sec (4X EDR)", true
	r.root = switchedMachine(t, 2, ports)
	got = expect("one port is down, one slow, and one hidden", "0 0 [1 1] [] 1 1 1", 0)
	expectPrinted(t, "the substitute", "mlx5_1:1 1 1", got.Rails[0].Replaces, got.Rails[1].Replaces, len(got.Inactive), len(got.Aside))
	expectWhole(t, "a named port is no substitute", expect("named", "0 0 [] [] 0 1 1", 0, "mlx5_0").Rails[1].Replaces, "")
	r.env.IB.PKeyValue = 0x123
	_, err = open(0)
	expectWhole(t, "a setting that no port satisfies", errors.Is(err, rdma.ErrSetting), true)
}

func TestDataDirectOfAnyRankIsReported(t *testing.T) {
	var mlx5 string
	if !gputest.Child() {
		mlx5 = gputest.BuildLibrary(t, "libmlx5.so.1", "../../rdma/testdata/fakemlx5")
	}
	if !onFourFakePorts(t, gputest.Libraries+mlx5) {
		return
	}
	r := emptyNode(t, 0, 2, 1)
	r.root = os.DirFS("/")
	for names, want := range map[string]bool{"mlx5_2,mlx5_0": true, "mlx5_0,mlx5_2": true, "mlx5_0,mlx5_3": false} {
		got, err := r.openRails(strings.Split(names, ","), 0)
		must(t, err)
		expectWhole(t, names, got.DataDirect, want)
		r.closeRails()
	}
	for disabled, want := range map[bool]string{false: "0000:59:00.0", true: ""} {
		_, _, hcas, err := r.readPorts(ncclenv.IB{DataDirect: 1, Disable: disabled})
		must(t, err)
		expectWhole(t, "the function is located unless RDMA is off", hcas[2].DataDirect, want)
	}
}

func TestRailsOfASingleRank(t *testing.T) {
	if !onFourFakePorts(t) {
		return
	}
	r := emptyNode(t, 0, 1, 1)
	expect := func(rule, want string, maxPorts int) { // ports, notes, and the port that is replaced
		r.closeRails()
		got, err := r.openRails(nil, maxPorts)
		must(t, err)
		expectPrinted(t, rule, want, byDeviceNumber(got.Rails[0].Name), len(got.Notes), got.Rails[0].Replaces)
	}
	ports := portsOnSwitches(0, 0, 0, 0, 0)
	r.root = switchedMachine(t, 1, ports)
	expect("at most four ports", "0+1+2+3 0", 0)
	expect("also if more are allowed", "0+1+2+3 0", 5)
	r.root = switchedMachine(t, 1, ports[3:]) // the library cannot open mlx5_4
	expect("one port after a failure", "3 1", 0)
	r.root, r.spec.Settings = switchedMachine(t, 1, ports[:1]), map[string]string{"NCCL_IB_GID_INDEX": "3"}
	expect("a setting for RoCE is noted on InfiniBand", "0 1", 0)
	r.env.IB.Timeout = 0
	expect("and so is an infinite timeout", "0 2", 0)
}
