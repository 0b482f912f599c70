package nodetest

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/accept"
	"busbw/reports/record"
	"busbw/reports/testkit/goldentest"
)

// fault is a single fault that is planted on a healthy machine.
type fault struct {
	on, name string
	plant    func(*Machine)
	check    string // id of the finding that must report it
	part     string // regular expression for the subject; no other may be flagged
	times    int    // number of such findings; 0 for one or more
	remedy   string // text that the remedy must contain
	counted  bool   // check only warns, so in an acceptance it is a symptom of the profile's count
	cluster  bool   // plant it on the third of three machines, and compare them
}

func linksDown(gpu, from, to int) string {
	var s []string
	for l := from; l <= to; l++ {
		s = append(s, fmt.Sprintf("%d:%d", gpu, l))
	}
	return "FAKE_DOWN=" + strings.Join(s, ",")
}

func kernelLogLine(line string) func(*Machine) {
	return func(m *Machine) { m.Put("var/log/kern.log", m.Text("var/log/kern.log")+"\nkernel: "+line) }
}

func nvmlSettings(lines ...string) func(*Machine) {
	return func(m *Machine) { m.NVML = append(m.NVML, lines...) }
}

// faults returns faults that operators meet, each on a platform where it is typical.
func faults() []fault {
	port := func(device, file, text string) func(*Machine) {
		return func(m *Machine) { m.Put(m.Port(device)+"/"+file, text) }
	}
	slot := func(device, file, text string) func(*Machine) {
		return func(m *Machine) { m.Put(m.NICSlot(device)+"/"+file, text) }
	}
	return []fault{
		{on: "hgx-h100", name: "GPU 2 without NVLink among seven with it", plant: nvmlSettings(linksDown(2, 0, 17)), check: "gpu-nvlink", part: `GPU 2\b`, remedy: "reset"},
		{on: "hgx-h100", name: "one NVLink down", plant: nvmlSettings(linksDown(3, 7, 7)), check: "gpu-nvlink", part: `GPU 3\b`, remedy: "reset"},
		{on: "hgx-h100", name: "NVLinks of a GPU at half speed", plant: nvmlSettings("4.link_mbps=13281"), check: "gpu-nvlink", part: `GPU 4\b`, remedy: "reset"},
		{on: "hgx-h100", name: "fabric completed with an error on one GPU", plant: nvmlSettings("5.fabric_status=999"), check: "gpu-fabric", part: `GPU 5\b`, remedy: "fabric manager"},
		{on: "hgx-h100", name: "fabric manager not started", plant: nvmlSettings("fabric=1"), check: "gpu-fabric", part: `^GPU [0-7]$`, times: 8, remedy: "start the fabric manager"},
		{on: "hgx-h100", name: "a port at half rate", plant: port("mlx5_1", "rate", "200 Gb/sec (2X NDR)"), check: "rdma-port-rate", part: `mlx5_1\b`, remedy: "cable"},
		{on: "hgx-h100", name: "a port down", plant: func(m *Machine) { takePortDown(m, "mlx5_2") },
			check: "rdma-port-state", part: `mlx5_2\b`, remedy: "cable"},
		{on: "hgx-h100", name: "a port in INIT", plant: func(m *Machine) {
			port("mlx5_3", "state", "2: INIT")(m)
			port("mlx5_3", "sm_lid", "0x0")(m)
			port("mlx5_3", "lid", "0x0")(m)
		}, check: "rdma-port-state", part: `mlx5_3\b`, remedy: "subnet manager"},
		{on: "hgx-h100", name: "a NIC's slot at x8", plant: slot("mlx5_4", "current_link_width", "8"), check: "pcie-link", part: `9c:00.0`, remedy: "reseat"},
		{on: "hgx-h100", name: "a NIC's slot at Gen4", plant: slot("mlx5_5", "current_link_speed", "16.0 GT/s PCIe"), check: "pcie-link", part: `bc:00.0`, remedy: "reseat"},
		{on: "hgx-h100", name: "ACS on at one switch", plant: func(m *Machine) { m.SetConfig(m.PCI("17:00.0"), 512, 4096, 0x1d, true) },
			check: "pcie-acs", part: `17:00.0`, remedy: "ACS"},
		{on: "hgx-h100", name: "a GPU fallen off the bus", plant: func(m *Machine) {
			m.NVML = append(m.NVML, "FAKE_LOST=6")
			kernelLogLine("NVRM: Xid (PCI:0000:cb:00): 79, pid=0, GPU has fallen off the bus.")(m)
		}, check: "gpu-xid", part: `GPU 6|cb:00`, remedy: "reboot"},
		{on: "hgx-h100", name: "a GPU that the driver skipped",
			plant: func(m *Machine) { m.NVML = append(m.NVML, "FAKE_GPUS=7") }, check: "gpu-count", part: `db:00.0|GPUs`, remedy: "kernel log"},
		{on: "hgx-h100", name: "uncorrected ECC errors", plant: nvmlSettings("1.ecc_uncorrected=3"), check: "gpu-memory", part: `GPU 1\b`, remedy: "reset"},
		{on: "hgx-h100", name: "row remapping pending", plant: nvmlSettings("2.remap_pending=1", "2.remapped=1"), check: "gpu-memory", part: `GPU 2\b`, remedy: "reset"},
		{on: "hgx-h100", name: "a GPU throttled by heat", plant: nvmlSettings("3.throttle=64", "3.temperature=91"), check: "gpu-throttle", part: `GPU 3\b`, remedy: "cooling"},
		{on: "hgx-h100", name: "a GPU's power limit lowered", plant: nvmlSettings("4.power_limit_mw=500000"), check: "gpu-power", part: `GPU 4\b`, remedy: "nvidia-smi -pl"},
		{on: "hgx-h100", name: "MIG left on", plant: nvmlSettings("5.mig=1"), check: "gpu-mig", part: `GPU 5\b`, remedy: "-mig 0"},
		{on: "hgx-h100", name: "a process left on a GPU", plant: nvmlSettings("6.pid=4711"), check: "gpu-processes", part: `GPU 6\b`, remedy: "stop these processes"},
		{on: "hgx-h100", name: "PCIe errors of a NIC", plant: slot("mlx5_6", "aer_dev_correctable", "RxErr 5000\nTOTAL_ERR_COR 5000"),
			check: "pcie-aer", part: `cc:00.0`, remedy: "reseat"},
		{on: "hgx-h100", name: "the IOMMU translates", plant: func(m *Machine) {
			for _, a := range m.gpus {
				m.Put(m.PCI(a)+"/iommu_group/type", "DMA-FQ")
			}
		}, check: "pcie-iommu", part: `IOMMU`, remedy: "iommu=pt"},
		{on: "hgx-h100", name: "a governor that saves power", plant: func(m *Machine) {
			for _, n := range m.Names("sys/devices/system/cpu") {
				if strings.HasSuffix(n, "scaling_governor") {
					m.Put(n, "powersave")
				}
			}
		}, check: "governor", part: `governor`, remedy: "performance"},
		{on: "hgx-h100", name: "a locked-memory limit of 8 MiB", plant: func(m *Machine) { m.Memlock = 8 << 20 }, check: "memlock", part: `lock`, remedy: "memlock"},
		{on: "hgx-h100", name: "64 MiB of /dev/shm", plant: func(m *Machine) { m.Shm = 64 }, check: "shm", part: `shm`, remedy: "shm"},
		{on: "hgx-h100", name: "the clock source fell back to hpet",
			plant: func(m *Machine) { m.Put("sys/devices/system/clocksource/clocksource0/current_clocksource", "hpet") }, check: "clocksource", part: `clock`, remedy: "kernel"},
		{on: "hgx-h100", name: "a stale setting in /etc/nccl.conf", plant: func(m *Machine) { m.Put("etc/nccl.conf", "NCCL_P2P_LEVEL=LOC") },
			check: "nccl-conf", part: `nccl.conf`, remedy: "remove"},
		{on: "hgx-h100", name: "nvidia_peermem not loaded", plant: func(m *Machine) {
			m.Remove("sys/module/nvidia_peermem")
			m.Remove("sys/kernel/mm/memory_peers")
			m.SetGPUDirect(NoGPUDirect)
		}, check: "gpudirect", part: `GPUDirect`, remedy: "nvidia_peermem"},
		{on: "hgx-h100", name: "the host's name is a loopback address",
			plant: func(m *Machine) { m.Put("etc/hosts", "127.0.0.1 localhost\n127.0.1.1 "+m.Host) }, check: "host-name", part: hostNamePattern, remedy: "hosts"},
		{on: "hgx-h100", name: "relaxed ordering off", plant: func(m *Machine) { m.SetConfig(m.NICSlot("mlx5_7"), 512, 4096, 0, false) },
			check: "pcie-transfers", part: `dc:00.0`, remedy: "relaxed"},
		{on: "hgx-h100", name: "a NIC's interrupts on the other socket",
			plant: func(m *Machine) { m.Put("proc/irq/1001/smp_affinity_list", m.CPU.Nodes[1]) }, check: "numa", part: `mlx5_0\b`, remedy: "irq"},

		{on: "dgx-a100", name: "a GPU's slot at x8", plant: func(m *Machine) {
			m.Put(m.PCI("47:00.0")+"/current_link_width", "8")
			m.NVML = append(m.NVML, "2.pcie_width=8")
		}, check: "pcie-link", part: `47:00.0`, remedy: "reseat"},
		{on: "dgx-a100", name: "row remapping failed", plant: nvmlSettings("6.remap_failed=1", "6.remapped=8"), check: "gpu-memory", part: `GPU 6\b`, remedy: "replace"},
		{on: "dgx-a100", name: "double-bit error in the kernel log",
			plant: func(m *Machine) {
				nvmlSettings("recovery=-")(m) // a driver that cannot report whether a reset is due
				kernelLogLine("NVRM: Xid (PCI:0000:b7:00): 48, pid=0, An uncorrectable double bit error (DBE) has been detected on GPU.")(m)
			}, check: "gpu-xid", part: `b7:00`, remedy: "reset"},
		{on: "hgx-h200", name: "an interface at MTU 1500", plant: func(m *Machine) {
			port("mlx5_2", "active_mtu", "1024")(m)
			m.Put(m.NICSlot("mlx5_2")+"/net/rdma2/mtu", "1500")
		}, check: "rdma-mtu", part: `mlx5_2\b`, remedy: "4200"},
		{on: "hgx-h200", name: "a port without an address", plant: func(m *Machine) {
			for _, row := range []string{"2", "3"} {
				port("mlx5_4", "gids/"+row, "0000:0000:0000:0000:0000:0000:0000:0000")(m)
			}
		}, check: "rdma-gid", part: `mlx5_4\b`, remedy: "address"},
		{on: "hgx-b200", name: "registration with the fabric stuck", plant: nvmlSettings("7.fabric=2"),
			check: "gpu-fabric", part: `GPU 7\b`, remedy: "repeat the check"},
		{on: "hgx-b200", name: "an NVLink 5 that failed",
			plant: kernelLogLine(strings.Repeat("NVRM: Xid (PCI:0000:5d:00): 145, RLW_REMAP Fatal XC0 i0 Link 3 (0x00000001)\n", 2)), check: "gpu-xid", part: `5d:00`, remedy: "reset"},
		{on: "gb200-nvl72", name: "no IMEX channel", plant: func(m *Machine) { m.Remove("dev/nvidia-caps-imex-channels") }, check: "gpu-fabric", part: `IMEX`, remedy: "nvidia-imex"},
		{on: "gb200-nvl72", name: "a tray with three GPUs", plant: func(m *Machine) {
			m.NVML = append(m.NVML, "FAKE_GPUS=3")
			at := m.PCI("0019:01:00.0")
			m.Remove("sys/bus/pci/devices/0019:01:00.0")
			m.Remove(at)
		}, check: "gpu-count", part: `GPUs`, remedy: "fallen off the bus", counted: true},
		{on: "vm-h100", name: "NCCL_TOPO_FILE names a missing file",
			plant: func(m *Machine) { m.Remove("opt/microsoft/ndv5/topo.xml") }, check: "nccl-conf", part: `nccl.conf`, remedy: "NCCL_NET_GDR_LEVEL=SYS"},
		{on: "l40s", name: "ACS on at a GPU's root port",
			plant: func(m *Machine) { m.SetConfig(m.PCI("80:01.1"), 512, 4096, 0x1d, true) }, check: "pcie-acs", part: `80:01.1`, remedy: "ACS"},
		{on: "hgx-h100-4nic", name: "a NIC whose driver did not start", plant: func(m *Machine) {
			m.Remove(m.NICSlot("mlx5_2") + "/infiniband")
			m.Remove("sys/class/infiniband/mlx5_2")
		}, check: "nic-driver", part: `4d:00.0`, remedy: "dmesg"},
		{on: "gb300-nvl72", name: "ACS cleared above a data-direct function",
			plant: func(m *Machine) { m.SetConfig(m.PCI("0009:02:01.0"), 512, 4096, 0, true) }, check: "pcie-acs", part: `0009:02:01.0`, remedy: "rdma_topo"},
		{on: "pod-h100", name: "one of the pod's GPUs lost, and an Xid of another pod's", plant: func(m *Machine) {
			m.NVML = append(m.NVML, "FAKE_GPUS=3")
			kernelLogLine("NVRM: Xid (PCI:0000:19:00): 79, pid=0, GPU has fallen off the bus.")(m)
		}, check: "gpu-count", part: `does not show`, remedy: "kernel log"},
		{on: "pod-gh200", name: "the slot of a virtual function's NIC at x8",
			plant: func(m *Machine) { m.Put(m.PCI("0002:01:00.0")+"/current_link_width", "8") }, check: "pcie-link", part: `0002:01:00.0`, remedy: "reseat"},
		{on: "rtx-5090", name: "a busy GPU's riser at x4", plant: func(m *Machine) {
			m.Put(m.PCI("21:00.0")+"/current_link_width", "4")
			m.NVML = append(m.NVML, "busy=100", fmt.Sprint("clock=", m.GPU.MHz))
		}, check: "pcie-link", part: `21:00.0`, remedy: "reseat"},
		{on: "hgx-h100", name: "an idle GPU's link at Gen1",
			plant: func(m *Machine) { m.Put(m.PCI("3b:00.0")+"/current_link_speed", "2.5 GT/s PCIe") }, check: "pcie-link", part: `3b:00.0`, remedy: "reseat"},
		{on: "mi300x", name: "a GPU without Infinity Fabric",
			plant: func(m *Machine) { m.Remove("sys/class/kfd/kfd/topology/nodes/5/io_links") }, check: "gpu-xgmi", part: `GPU 3\b`, remedy: "reset"},
		{on: "mi300x", name: "a GPU that hung", plant: kernelLogLine("amdgpu 0000:bb:00.0: amdgpu: GPU reset begin!"), check: "gpu-driver", part: `bb:00.0`, remedy: "replace"},

		{on: "hgx-h100", name: "another firmware on one node's NICs", cluster: true, plant: func(m *Machine) {
			for i := range 8 {
				m.Put(path.Dir(path.Dir(m.Port(fmt.Sprintf("mlx5_%d", i))))+"/fw_ver", "28.36.1010")
			}
		}, check: "nodes-equal", part: `hgx-h100-03 firmware`, remedy: "version"},
		{on: "hgx-h100", name: "another GPU driver on one node",
			cluster: true, plant: func(m *Machine) { m.Put("sys/module/nvidia/version", "535.183.01") }, check: "nodes-equal", part: `hgx-h100-03 NVIDIA driver`, remedy: "version"},
		{on: "l40s", name: "one node's slot limited to Gen3", cluster: true, plant: func(m *Machine) {
			for _, file := range []string{m.PCI("20:01.1") + "/max_link_speed", m.PCI("21:00.0") + "/current_link_speed"} {
				m.Put(file, "8.0 GT/s PCIe")
			}
		}, check: "pcie-link", part: `l40s-03 .*21:00.0`, remedy: "slot"},
		{on: "hgx-h200", name: "another MTU on one node's interfaces", cluster: true, plant: func(m *Machine) {
			for i := range 8 {
				m.Put(fmt.Sprintf("%s/net/rdma%d/mtu", m.NICSlot(fmt.Sprintf("mlx5_%d", i)), i), "4200")
			}
		}, check: "nodes-equal", part: `hgx-h200-03 .*MTU`, remedy: "version or setting"},
		{on: "hgx-h200", name: "another GID index on one node", cluster: true, plant: func(m *Machine) {
			for i := range 8 {
				at := m.Port(fmt.Sprintf("mlx5_%d", i))
				m.Put(at+"/gids/5", m.Text(at+"/gids/3"))
				m.Put(at+"/gid_attrs/types/5", "RoCE v2")
				m.Put(at+"/gid_attrs/ndevs/5", m.Text(at+"/gid_attrs/ndevs/3"))
				m.Put(at+"/gids/3", m.Text(at+"/gids/7"))
			}
		}, check: "nodes-equal", part: `GID`, remedy: "NCCL_IB_GID_INDEX"},
	}
}

const hostNamePattern = `hgx-h100-01|host name`

// checkFaultTable compares the results with their golden file, which docs/evidence/accuracy.md sums up.
func checkFaultTable(t *testing.T, rows []faultResult) {
	var b strings.Builder
	b.WriteString("| platform | planted fault | finding | detected | false positives | the only cause in `accept` | status | confidence |\n")
	b.WriteString("|---|---|---|---|---|---|---|---|\n")
	named, falsely, concluded := 0, 0, 0
	count := func(n *int, yes bool) string {
		if !yes {
			return "no"
		}
		*n++
		return "yes"
	}
	for _, r := range rows {
		falsely += r.falsePositives
		fmt.Fprintf(&b, "| %s | %s | `%s` | %s | %d | %s | %s | %s |\n", r.platform, r.fault, r.by,
			count(&named, r.detected), r.falsePositives, count(&concluded, r.onlyCause), r.status, r.confidence)
	}
	fmt.Fprintf(&b, "| **all** | **%d faults** | | **%d** | **%d** | **%d** | | |\n", len(rows), named, falsely, concluded)
	goldentest.Check(t, "testdata/faults.md", []byte(b.String()))
}

// faultResult is a row of testdata/faults.md.
type faultResult struct {
	platform, fault string
	by              string // id of the finding
	detected        bool
	falsePositives  int
	onlyCause       bool // in the conclusion of an acceptance
	status          accept.Status
	confidence      string // in the likely cause, if there is one beyond the finding
}

// Each fault is reported with its part and remedy, and nothing else is flagged. An acceptance concludes the same.
// The table is the same with every background, and with none.
func TestFaults(t *testing.T) {
	rows := make([]faultResult, len(faults()))
	healthy := &healthyTopologies{byPlatform: map[string]record.Topology{}}
	t.Run("each", func(t *testing.T) {
		for i, f := range faults() {
			rows[i] = faultResult{platform: f.on, fault: f.name, by: f.check}
			t.Run(f.on+"/"+f.name, func(t *testing.T) {
				t.Parallel()
				b := drawBackground(t, New(platform(f.on), 1), 3, f.part, f.check)
				found, own := f.plantAndCheck(t, b)
				rows[i].detected, rows[i].falsePositives = f.judgeChecks(t, slices.DeleteFunc(slices.Clone(found), b.hasFinding))
				r := simulateAcceptance(t, platform(f.on), found, b, own, healthy.of(t, f.on))
				rows[i].onlyCause, rows[i].status = f.isOnlyCause(t, r, b), r.Nodes[faultyNode].Status
				if len(r.Failures) > 0 {
					rows[i].confidence = r.Failures[0].Confidence
				}
			})
		}
	})
	checkFaultTable(t, rows)
}

// plantAndCheck returns the warnings and failures of busbw check, and the topology of the faulty machine.
func (f fault) plantAndCheck(t *testing.T, b background) ([]record.Finding, record.Topology) {
	number := 1
	if f.cluster {
		number = 3
	}
	m := New(platform(f.on), number)
	b.applyAll(m)
	f.plant(m)
	dir := install(t, m)
	own := topologyOf(t, dir, m)
	args := []string{"check", "--format", "json", "--watch", "100ms"}
	if !f.cluster {
		_, out, _ := runIn(t, dir, m, args...)
		return problems(t, out), own
	}
	first, second := New(platform(f.on), 1), New(platform(f.on), 2)
	b.applyAll(first, second) // these faults are differences, so there must be no other
	join := start(t, first, second, m)
	_, out, _ := outside(t, t.TempDir(), slices.Concat(args, []string{"--nodes", "3"}, join)...)
	return problems(t, out), own
}

func (f fault) judgeChecks(t *testing.T, found []record.Finding) (named bool, falsely int) {
	part, times := regexp.MustCompile(f.part), 0
	for _, x := range found {
		who := x.Subject
		if f.cluster {
			who = x.Node + " " + who
		}
		switch {
		case !part.MatchString(who):
			falsely++
			t.Errorf("false positive: %s %s %s: %s; %s", x.Verdict, x.ID, x.Subject, x.Got, x.Remedy)
		case x.ID == f.check && strings.Contains(x.Remedy, f.remedy):
			times++
		default:
			t.Logf("also: %s %s %s: %s; %s", x.Verdict, x.ID, x.Subject, x.Got, x.Remedy)
		}
	}
	if named = times > 0 && (f.times == 0 || times == f.times); !named {
		t.Errorf("found %d times", times)
	}
	return named, falsely
}
