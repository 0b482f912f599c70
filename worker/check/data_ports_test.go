package check

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/node"
)

// A board builds the text of a machine for parseMachine. Later lines replace earlier ones.
type board struct {
	strings.Builder
	gts string // of all links
}

func (b *board) put(format string, args ...any) { fmt.Fprintf(b, format+"\n", args...) }

// function adds a PCI function with 16 lanes below a directory, and returns its own.
func (b *board) function(above, address, class string) string {
	dir := above + "/" + address
	b.put("sys/bus/pci/devices/%s -> ../../../%s", address, strings.TrimPrefix(dir, "sys/"))
	b.put("%[1]s/class: %[2]s\n%[1]s/uevent: PCI_SLOT_NAME=%[3]s", dir, class, address)
	for _, which := range []string{"current", "max"} {
		b.put("%[1]s/%[2]s_link_speed: %[3]s GT/s PCIe\n%[1]s/%[2]s_link_width: 16", dir, which, b.gts)
	}
	return dir
}

func (b *board) root(i int) string {
	return b.function(fmt.Sprintf("sys/devices/pci0000:%x0", i), fmt.Sprintf("0000:%x0:01.0", i), "0x060400")
}

// down returns downstream port k of the switch below root port i.
func (b *board) down(i, k int) string {
	return b.function(b.function(b.root(i), fmt.Sprintf("0000:%x1:00.0", i), "0x060400"), fmt.Sprintf("0000:%x2:0%d.0", i, k), "0x060400")
}

func (b *board) gpu(above, address, name string) {
	b.put("%s/vendor: 0x10de", b.function(above, address, "0x030200"))
	b.put(`gpu {"pci": %q, "name": %q}`, address, name)
}

func (b *board) nic(above, address, name string, gbps int) {
	dir := b.function(above, address, "0x020700") + "/infiniband/" + name
	b.put("sys/class/infiniband/%s -> ../../%s\n%s/device -> ../..", name, strings.TrimPrefix(dir, "sys/"), dir)
	b.put("%[1]s/hca_type: MT4129\n%[1]s/ports/1/state: 4: ACTIVE\n%[1]s/ports/1/phys_state: 5: LinkUp", dir)
	b.put("%[1]s/ports/1/link_layer: InfiniBand\n%[1]s/ports/1/rate: %[2]d Gb/sec (4X)", dir, gbps)
}

func (b *board) unplug(above, address, name string) {
	b.put("%[1]s/state: 1: DOWN\n%[1]s/phys_state: 2: Polling", path.Join(above, address, "infiniband", name, "ports/1"))
}

// redirect turns on the ACS bits that Linux sets with an IOMMU.
func (b *board) redirect(bridge string) { b.put("%s/config = 100=0d0001005f001d00", bridge) }

func (b *board) node(t *testing.T) *node.Node { return parseMachine(t, b.String()) }

// hgxBoard returns eight GPUs and eight NICs, with as many of each on a switch.
func hgxBoard(gpu, gts string, each, gbps int) *board {
	b := &board{gts: gts}
	for i := range 8 {
		b.gpu(b.down(i/each, i%each), fmt.Sprintf("0000:%x%d:00.0", i/each, 3+i%each), gpu)
		b.nic(b.down(i/each, 4+i%each), fmt.Sprintf("0000:%x%d:00.0", i/each, 7+i%each), fmt.Sprint("mlx5_", i), gbps)
	}
	return b
}

func h100Board() *board { return hgxBoard("NVIDIA H100 80GB HBM3", "32.0", 1, 400) }

// flagged returns the warnings and failures of the checks of ports and paths.
func flagged(t *testing.T, b *board, o Options) (out []string) {
	ids := []string{findingid.RDMAPortState, findingid.RDMAPortRate, findingid.PCIeLink, findingid.PCIeACS, findingid.PCIeShared,
		findingid.GPUNICDistance, findingid.NCCLConf, findingid.KernelModule, findingid.KernelLink, findingid.KernelAER}
	for _, f := range Run(t.Context(), b.node(t), o) {
		if (f.Verdict == record.Fail || f.Verdict == record.Warn) && slices.Contains(ids, f.ID) {
			out = append(out, strings.TrimSpace(fmt.Sprint(f.Verdict, " ", f.ID, " ", f.Device.Name, f.Device.PCI)))
		}
	}
	return out
}

func expectFlagged(t *testing.T, name string, b *board, o Options, want ...string) {
	t.Helper()
	if got := flagged(t, b, o); !slices.Equal(got, want) {
		t.Errorf("%s: got %q, want %q", name, got, want)
	}
}

func withHCA(list string) Options { return Options{Settings: map[string]string{"NCCL_IB_HCA": list}} }

func TestOnlyDataPortsAreJudged(t *testing.T) {
	b := h100Board()
	b.nic(b.root(9), "0000:91:00.0", "mlx5_10", 400)
	b.nic(b.root(10), "0000:a1:00.0", "mlx5_11", 10)
	b.unplug(b.root(9), "0000:91:00.0", "mlx5_10")
	expectFlagged(t, "storage down and slow", b, Options{Gbps: 400})
	expectFlagged(t, "a prefix that covers storage", b, withHCA("mlx5_1"))
	expectFlagged(t, "named in full", b, withHCA("mlx5_0,mlx5_10"), "fail rdma-port-state mlx5_100000:91:00.0")
	expectFlagged(t, "named and absent", b, withHCA("=mlx5_0,mlx5_9"), "fail rdma-port-state mlx5_9")
	expectFlagged(t, "nothing selected", b, withHCA("^mlx5"), "fail nccl-conf")
	before := ReadCounters(b.node(t), Options{})
	b.unplug(b.down(2, 4), "0000:27:00.0", "mlx5_2")
	const dead = "fail rdma-port-state mlx5_20000:27:00.0"
	expectFlagged(t, "a dead data port", b, Options{}, dead)
	expectFlagged(t, "it died under load", b, Options{Since: before}, dead)
	b.put("etc/nccl.conf: NCCL_IB_HCA==mlx5_1,mlx5_3,mlx5_5,mlx5_7")
	expectFlagged(t, "four in nccl.conf", b, Options{})
	expectFlagged(t, "the job overrides the file", b, withHCA("mlx5"), dead)
	var working []string
	for _, n := range b.node(t).Topology().NICs {
		if n.Works() && n.MaxGbps == 400 && int(n.PathGbps) == 504 {
			working = append(working, n.Name)
		}
	}
	if got := strings.Join(working, " "); got != "mlx5_1 mlx5_3 mlx5_5 mlx5_7" {
		t.Errorf("the topology's data NICs: %s", got)
	}
}

func TestKernelLogOfOtherPorts(t *testing.T) {
	b := h100Board()
	b.nic(b.root(9), "0000:91:00.0", "mlx5_10", 400)
	o := Options{KernelLog: "mlx5_core 0000:91:00.0: Port module event: module 0, Cable unplugged\n" +
		strings.Repeat("mlx5_core 0000:91:00.0 ens9: Link down\n", 3)}
	expectFlagged(t, "a storage port", b, o)
	o.KernelLog += "mlx5_core 0000:27:00.0: Port module event: module 0, Cable unplugged\n"
	expectFlagged(t, "a data port", b, o, "warn kernel-module 0000:27:00.0")
	o.Settings = withHCA("=mlx5_1,mlx5_3").Settings
	expectFlagged(t, "an uncabled port", b, o)
	b.nic(b.down(2, 4), "0000:27:00.1", "mlx5_20", 400)
	b.put("%s/0000:27:00.1/physfn -> ../0000:27:00.0", b.down(2, 4))
	o.Settings = withHCA("=mlx5_20").Settings
	expectFlagged(t, "the cable of a virtual function", b, o, "warn kernel-module 0000:27:00.0")
	o = Options{KernelLog: "pcieport 0000:90:01.0: AER: Uncorrected (Fatal) error received: 0000:91:00.0"}
	expectFlagged(t, "the slot of a storage NIC", b, o)
	o.Since = ReadCounters(b.node(t), Options{})
	expectFlagged(t, "the same under load", b, o, "fail kernel-aer 0000:90:01.0")
}

// A second card of the data NICs' model on a GPU's switch may serve storage, or the first may.
func TestAGuessAboutDataPortsWarns(t *testing.T) {
	expect := func(name string, b *board, list, leftOut string) {
		t.Helper()
		got := slices.DeleteFunc(checkOtherPorts(takeSnapshot(b.node(t), withHCA(list))), func(f record.Finding) bool { return f.Verdict != record.Warn || f.Subject != "data ports" })
		isNamed := len(got) == 1 && strings.Contains(got[0].Got, leftOut) && strings.Contains(got[0].Remedy, "NCCL_IB_HCA")
		if leftOut == "" && len(got) > 0 || leftOut != "" && !isNamed {
			t.Errorf("%s: %+v, want %q", name, got, leftOut)
		}
	}
	b := h100Board()
	b.nic(b.root(9), "0000:91:00.0", "mlx5_11", 400)
	expect("beside no GPU", b, "", "")
	b.nic(b.down(4, 5), "0000:48:00.0", "mlx5_10", 400)
	expect("by its address", b, "", "mlx5_10:1")
	expect("a prefix settles nothing", b, "mlx5", "mlx5_10:1")
	expect("excluded", b, "^mlx5_10", "")
	expect("the first is named, and a prefix of the second", b, "mlx5_1,mlx5_4", "")
	expect("the second is named", b, "=mlx5_1,mlx5_10", "")
	b.nic(b.down(4, 4), "0000:47:00.0", "mlx5_4", 200)
	expect("by its rate", b, "", "mlx5_4:1")
	b.put("%s/0000:48:00.0/infiniband/mlx5_10/hca_type: MT4123", b.down(4, 5))
	expect("another model", b, "", "")

	b = &board{gts: "32.0"}
	b.gpu(b.root(0), "0000:01:00.0", "NVIDIA L40S")
	b.gpu(b.root(1), "0000:11:00.0", "NVIDIA L40S")
	for i, gbps := range []int{400, 400, 200} {
		b.nic(b.root(2+i), fmt.Sprintf("0000:%d1:00.0", 2+i), fmt.Sprint("mlx5_", i), gbps)
	}
	expect("by its rate, without switches", b, "", "mlx5_2:1")
}

// A replaced NIC often has another board id. That does not make it a storage NIC.
func TestSlowDataPortOfAnotherBoard(t *testing.T) {
	b := h100Board()
	b.put("%s/0000:27:00.0/infiniband/mlx5_2/board_id: MT_0000000970", b.down(2, 4))
	expectFlagged(t, "at full rate", b, Options{})
	b.nic(b.down(2, 4), "0000:27:00.0", "mlx5_2", 200)
	for _, gbps := range []float64{0, 400} {
		expectFlagged(t, fmt.Sprint("--rate ", gbps), b, Options{Gbps: gbps}, "fail rdma-port-rate mlx5_20000:27:00.0")
	}
}

// Without root, the vital product data of a B200's NVSwitch management ports is unreadable.
func TestSwitchManagersWithoutRoot(t *testing.T) {
	for name, b := range map[string]*board{"beside data ports": h100Board(), "alone": {gts: "8.0"}} {
		for f := range 4 {
			address := fmt.Sprint("0000:91:00.", f)
			b.nic(b.root(9), address, fmt.Sprint("mlx5_1", f), 100)
			b.put("%s/%s/max_link_width: 2", b.root(9), address)
		}
		found := checkOtherPorts(takeSnapshot(b.node(t), Options{}))
		if len(found) != 1 || strings.Count(found[0].Got, "mlx5_1") != 4 {
			t.Errorf("%s: %+v", name, found)
		}
		expectFlagged(t, name, b, Options{})
	}
}

func TestACSOnThePath(t *testing.T) {
	b := h100Board()
	for i := range 8 {
		b.redirect(b.root(i))
	}
	b.nic(b.down(0, 5), "0000:08:00.0", "mlx5_8", 100)
	b.redirect(b.down(0, 5))
	expectFlagged(t, "root ports, and the port of a storage NIC", b, Options{})
	b.redirect(b.down(1, 0))
	b.redirect(b.down(2, 4))
	expectFlagged(t, "switch ports", b, Options{}, "fail pcie-acs 0000:12:00.0", "fail pcie-acs 0000:22:04.0")

	for name, want := range map[string][]string{
		"NVIDIA L40S":           {"warn pcie-acs 0000:00:01.0", "fail pcie-acs 0000:02:01.0"},
		"NVIDIA A100-SXM4-80GB": {"warn pcie-acs 0000:00:01.0"},
	} {
		b = &board{gts: "16.0"}
		b.gpu(b.down(0, 0), "0000:03:00.0", name)
		b.gpu(b.down(0, 1), "0000:04:00.0", name)
		b.nic(b.root(1), "0000:11:00.0", "mlx5_0", 200)
		b.redirect(b.root(0))
		b.redirect(b.down(0, 1))
		got := slices.DeleteFunc(flagged(t, b, Options{}), func(f string) bool { return !strings.Contains(f, findingid.PCIeACS) })
		if !slices.Equal(got, want) {
			t.Errorf("two %s on a switch, the NIC on a root port: %q", name, got)
		}
	}
}

// A link of 252 Gb/s carries two NICs of 200 Gb/s only if their traffic leaves the switch.
func TestSharedLinksOnThePath(t *testing.T) {
	expectFlagged(t, "DGX A100", hgxBoard("NVIDIA A100-SXM4-80GB", "16.0", 2, 200), Options{})
	for _, hasGPU := range []bool{true, false} {
		b := &board{gts: "16.0"}
		b.nic(b.down(0, 0), "0000:03:00.0", "mlx5_0", 200)
		b.nic(b.down(0, 1), "0000:04:00.0", "mlx5_1", 200)
		if hasGPU {
			b.gpu(b.root(1), "0000:11:00.0", "NVIDIA L40S")
		}
		expectFlagged(t, fmt.Sprint("with a GPU: ", hasGPU), b, Options{}, "warn pcie-shared 0000:00:01.0", "warn pcie-shared 0000:01:00.0")
	}
}

func TestGPUDirectByDesign(t *testing.T) {
	for name, want := range map[string]record.Verdict{"NVIDIA GB10": record.NA, "NVIDIA GB100": record.Fail, "NVIDIA GB200": record.Fail} {
		b := &board{gts: "32.0"}
		b.gpu(b.root(0), "0000:01:00.0", name)
		b.nic(b.root(1), "0000:11:00.0", "mlx5_0", 200)
		o := Options{Probes: []Probe{{HCA: "mlx5_0", Port: 1, Why: "refused", Unsupported: true}}}
		if got := checkGPUDirect(takeSnapshot(b.node(t), o)); got[0].Verdict != want {
			t.Errorf("%s: %+v", name, got)
		}
		b.put("%s/0000:01:00.0/current_link_width: 1", b.root(0))
		if got := flagged(t, b, o); (got == nil) != (want == record.NA) {
			t.Errorf("%s with one lane: %q", name, got)
		}
	}
}

func TestStorageAdapterThatNCCLMayUse(t *testing.T) {
	b := h100Board()
	b.nic(b.down(2, 5), "0000:28:00.0", "mlx5_8", 400)
	b.put("%s/0000:28:00.0/infiniband/mlx5_8/ports/1/link_layer: Ethernet", b.down(2, 5))
	for setting, want := range map[string]bool{"NCCL_IB_DISABLE=0": true, "NCCL_IB_DISABLE=1": false, "NCCL_IB_HCA=^=mlx5_8": false} {
		name, value, _ := strings.Cut(setting, "=")
		found := Run(t.Context(), b.node(t), Options{Settings: map[string]string{name: value}})
		i := slices.IndexFunc(found, func(f record.Finding) bool { return f.ID == findingid.OtherPorts && f.Verdict == record.Warn })
		if (i >= 0) != want || want && !strings.Contains(found[i].Remedy, "NCCL_IB_HCA='^=mlx5_8'") {
			t.Errorf("%s: warning at %d, want one with the value: %t", setting, i, want)
		}
	}
}

// Each sign of use is enough for a warning about a port that is left out and down.
func TestALostPortThatIsLeftOut(t *testing.T) {
	const (
		port    = "infiniband/mlx5_10/ports/1/"
		roce    = port + "link_layer: Ethernet"
		address = port + "gids/3: 0000:0000:0000:0000:0000:ffff:0a01:0203"
	)
	for _, c := range []struct {
		name, list string
		files      []string
		warns      bool
	}{
		{"never cabled", "", []string{roce, port + "gids/0: fe80::1", port + "counters/link_downed: 0", "net/e/carrier_up_count: 0",
			"net/e/carrier_down_count: 1"}, false},
		{"it had a carrier", "", []string{roce, "net/e/carrier_up_count: 1"}, true},
		{"its link went down", "", []string{port + "counters/link_downed: 1"}, true},
		{"it has an address", "", []string{roce, address, "net/e/carrier_up_count: 0"}, true},
		{"the GID of InfiniBand", "", []string{port + "gids/0: fec0::1"}, false},
		{"the GID of iWARP", "", []string{roce, port + "gids/0: b496:91aa:bb01::", "infiniband/mlx5_10/node_type: 4: RNIC"}, false},
		{"the other port had a carrier", "", []string{"net/e/carrier_up_count: 1", "net/e/dev_port: 1",
			"infiniband/mlx5_10/ports/2/state: 4: ACTIVE"}, false},
		{"it is up again", "", []string{port + "counters/link_downed: 1", port + "state: 4: ACTIVE"}, false},
		{"an idle virtual function", "", []string{"net/e/carrier_up_count: 1", "physfn -> ../0000:07:00.0"}, false},
		{"a prefix selects it", "mlx5", []string{roce, address}, true},
		{"the data ports are named", "=mlx5_0,mlx5_1", []string{roce, address}, false},
	} {
		b := h100Board()
		b.nic(b.root(9), "0000:91:00.0", "mlx5_10", 100)
		b.unplug(b.root(9), "0000:91:00.0", "mlx5_10")
		for _, line := range c.files {
			b.put("%s/0000:91:00.0/%s", b.root(9), line)
		}
		found := findingsAbout(t, b, withHCA(c.list), findingid.OtherPorts)
		if warns := len(found) == 1 && found[0].Verdict == record.Warn && strings.Contains(found[0].Got, "mlx5_10:1"); warns != c.warns {
			t.Errorf("%s: %+v", c.name, found)
		}
	}
}

// A nearer port of the front end is not a GPU's NIC, even if all data ports are down.
func TestGPUsArePairedWithDataPorts(t *testing.T) {
	b := &board{gts: "32.0"}
	for i := range 2 {
		b.gpu(b.root(i), fmt.Sprintf("0000:%x1:00.0", i), "NVIDIA L40S")
	}
	b.nic(b.root(2), "0000:21:00.0", "data", 400)
	b.nic(b.root(3), "0000:31:00.0", "front", 100)
	for _, isDown := range []bool{false, true} {
		if isDown {
			b.unplug(b.root(2), "0000:21:00.0", "data")
			b.put("%s/0000:21:00.0/infiniband/data/ports/1/counters/link_downed: 1", b.root(2))
		}
		topology := b.node(t).TopologyWith(withHCA("=data").Settings)
		if len(topology.Use) != 2 || !slices.Equal(topology.Use[0].NICs, []int{0}) || !slices.Equal(topology.Use[1].NICs, []int{0}) {
			t.Errorf("down: %t: %+v", isDown, topology.Use)
		}
		if topology.NICs[0].WasInUse != isDown {
			t.Errorf("down: %t: %+v", isDown, topology.NICs[0])
		}
	}
}
