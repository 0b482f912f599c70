package nodetest

import (
	"fmt"
	"slices"
	"strings"

	"busbw/reports/record"
)

// Platform describes a healthy machine. The comment on each gives its sources, and marks what is made up.
type Platform struct {
	Name       string // "hgx-h100"
	Title      string
	Profile    string // the built-in profile for this hardware
	Limit      string // name of an intra run's limit: "NVLink", "PCIe", or "memory bandwidth" without CUDA
	CPU        CPU
	GPU        GPU
	Slots      []Slot
	Files      map[string]string // additional files, by path
	Guest      bool              // a virtual machine
	DataDirect bool              // a NIC is on its slot's switch only with its data-direct function
	Hidden     []string          // GPUs by address, and RDMA devices by name, that the process was not given
	Finish     func(*Machine)    // adds what the other fields cannot describe; may be nil

	addDevices func(m *Machine, n int) // adds a PCI tree that Slots cannot describe; may be nil
}

// CPU describes a machine's CPUs.
type CPU struct {
	Model string   // as in /proc/cpuinfo; "" on arm64
	Nodes []string // CPU list of each NUMA node
}

// GPU describes the GPUs of a machine, which are all alike.
type GPU struct {
	AMD       bool
	Product   string
	Device    uint16 // PCI device id
	CC        int    // compute capability, 90 for 9.0
	MiB       int
	Gen       int // PCIe generation
	Watts     int
	MHz       int
	Links     int    // NVLinks
	MBps      int    // signaling rate per link
	RemoteEnd string // lines of fakenvml.conf about the links' remote ends
}

// Slot is a root port and its devices. Several devices are behind a PCIe switch; a single one is attached directly.
type Slot struct {
	Port string // root port, "15:01.0"; if "", each device has its own host bridge
	NUMA int
	GPUs []string // PCI addresses
	NICs []NIC
	Deep bool // each GPU is behind a second switch
}

// NIC is an RDMA device with one port.
type NIC struct {
	Name, PCI, Netdev string
	Card
}

// Card is a type of NIC.
type Card struct {
	Type, Firmware, Board string // as in sysfs
	Device                uint16 // PCI device id
	Rate                  string // port rate, as in sysfs
	Ethernet              bool
	Gen, Lanes            int
}

// ConnectX NICs. The device ids are from pci.ids. ndr's firmware and board are from
// https://github.com/deepseek-ai/DeepEP/issues/38; those of the others are made up in the same form.
var (
	ndr             = Card{"MT4129", "28.39.2048", "MT_0000000838", 0x1021, "400 Gb/sec (4X NDR)", false, 5, 16}
	roce400         = Card{"MT4129", "28.39.2048", "MT_0000000838", 0x1021, "400 Gb/sec (4X NDR)", true, 5, 16}
	xdr             = Card{"MT4131", "40.44.1036", "MT_0000001167", 0x1023, "800 Gb/sec (4X XDR)", false, 6, 16}
	hdr             = Card{"MT4123", "20.33.1048", "MT_0000000223", 0x101b, "200 Gb/sec (4X HDR)", false, 4, 16}
	bonded200       = Card{"MT4129", "28.39.2048", "MT_0000000834", 0x1021, "200 Gb/sec (4X HDR)", true, 5, 16} // two ports, bonded
	planes200       = Card{"MT4131", "40.44.1036", "NVD0000000072", 0x1023, "200 Gb/sec (2X NDR)", true, 6, 16} // on each of four planes
	nvswitchManager = Card{"MT4129", "28.40.1000", "MT_0000000889", 0x1021, "400 Gb/sec (4X NDR)", false, 5, 2}
	eth100          = Card{"MT4125", "22.39.2048", "MT_0000000359", 0x101d, "100 Gb/sec (4X EDR)", true, 4, 16}
	eth200          = Card{"MT4123", "20.33.1048", "MT_0000000223", 0x101b, "200 Gb/sec (4X HDR)", true, 4, 16}
)

// Platforms returns all platforms.
func Platforms() []*Platform {
	return []*Platform{&dgxA100, &hgxH100, &hgxH200, &hgxB200, &gb200, &azureH100, reorderedVM(), &l40s, &mi300x, &bondedH800, &planesB300}
}

// FieldPlatforms returns the machines of public reports that are not whole x86 servers with a NIC for each GPU.
func FieldPlatforms() []*Platform {
	return []*Platform{gb300(), halfPod(), sriovPod(), geforce(), fourNICs()}
}

// xeon has two sockets of 56 cores, like most HGX hosts.
var xeon = CPU{"Intel(R) Xeon(R) Platinum 8480C", []string{"0-55,112-167", "56-111,168-223"}}

// h100 is the GPU of an HGX board: 18 links of 26.562 GB/s to four switches.
var h100 = GPU{Product: "NVIDIA H100 80GB HBM3", Device: 0x2330, CC: 90, MiB: 81559, Gen: 5, Watts: 700, MHz: 1980, Links: 18, MBps: 26562, RemoteEnd: "remote=2"}

// Sources: https://github.com/NVIDIA/nccl/issues/1505 for the two GPUs and two NICs per switch, the CPUs and the
// NUMA nodes; https://github.com/rapidsai/ucx-py/issues/749 for the storage ports between the others.
var dgxA100 = Platform{
	Name: "dgx-a100", Title: "DGX A100, 8 × HDR InfiniBand and 2 for storage", Profile: "hgx-a100-hdr", Limit: "NVLink",
	CPU: CPU{"AMD EPYC 7742 64-Core Processor",
		[]string{"0-15,128-143", "16-31,144-159", "32-47,160-175", "48-63,176-191", "64-79,192-207", "80-95,208-223", "96-111,224-239", "112-127,240-255"}},
	// A100 GPUs do not register with a fabric.
	GPU: GPU{Product: "NVIDIA A100-SXM4-80GB", Device: 0x20b2, CC: 80, MiB: 81920, Gen: 4, Watts: 400, MHz: 1410, Links: 12, MBps: 25000, RemoteEnd: "remote=2 fabric=-"},
	Slots: []Slot{
		{"00:01.1", 3, []string{"07:00.0", "0f:00.0"}, []NIC{{"mlx5_0", "0c:00.0", "ibp12s0", hdr}, {"mlx5_1", "12:00.0", "ibp18s0", hdr}}, true},
		{"40:01.1", 1, []string{"47:00.0", "4e:00.0"}, []NIC{{"mlx5_2", "4b:00.0", "ibp75s0", hdr}, {"mlx5_3", "54:00.0", "ibp84s0", hdr}}, true},
		{"60:03.1", 2, nil, []NIC{{"mlx5_4", "61:00.0", "enp97s0f0", eth200}}, false},
		{"80:01.1", 7, []string{"87:00.0", "90:00.0"}, []NIC{{"mlx5_6", "8d:00.0", "ibp141s0", hdr}, {"mlx5_7", "94:00.0", "ibp148s0", hdr}}, true},
		{"b0:01.1", 5, []string{"b7:00.0", "bd:00.0"}, []NIC{{"mlx5_8", "ba:00.0", "ibp186s0", hdr}, {"mlx5_9", "cc:00.0", "ibp204s0", hdr}}, true},
		{"e0:03.1", 4, nil, []NIC{{"mlx5_10", "e1:00.0", "enp225s0f0", eth200}}, false},
	},
}

// The interface names of the eight NICs, and thus their addresses, are from
// https://github.com/imbue-ai/cluster-health/issues/4, which also has two Ethernet NICs. Their location and the
// device numbering are made up.
var hgxH100 = Platform{
	Name: "hgx-h100", Title: "HGX H100, 8 × NDR InfiniBand, 2 × 100 Gb/s Ethernet", Profile: "hgx-h100-ndr", Limit: "NVLink", CPU: xeon, GPU: h100,
	Slots: append(hgxBoard(ndr, "ibp26s0", "ibp60s0", "ibp77s0", "ibp94s0", "ibp156s0", "ibp188s0", "ibp204s0", "ibp220s0"),
		Slot{"26:01.0", 0, nil, []NIC{{"mlx5_8", "27:00.0", "enp39s0f0np0", eth100}}, false},
		Slot{"a7:01.0", 1, nil, []NIC{{"mlx5_9", "a8:00.0", "enp168s0f0np0", eth100}}, false}),
}

// hgxBoard returns eight GPUs, each with a NIC on its switch, as in https://github.com/NVIDIA/nccl/issues/1264. The
// addresses of GPUs and root ports are made up to fit those of hgxH100's NICs.
func hgxBoard(c Card, netdevs ...string) (out []Slot) {
	for i, b := range []struct{ port, gpu, nic string }{
		{"15", "19", "1a"}, {"37", "3b", "3c"}, {"48", "4c", "4d"}, {"59", "5d", "5e"}, {"97", "9b", "9c"}, {"b7", "bb", "bc"}, {"c7", "cb", "cc"}, {"d7", "db", "dc"},
	} {
		name := []string{"mlx5_0", "mlx5_1", "mlx5_2", "mlx5_3", "mlx5_4", "mlx5_5", "mlx5_6", "mlx5_7"}[i]
		out = append(out, Slot{b.port + ":01.0", i / 4, []string{b.gpu + ":00.0"}, []NIC{{name, b.nic + ":00.0", netdevs[i], c}}, false})
	}
	return out
}

// Eight ports in Ethernet mode, as in oci-hpc's BM.GPU.H200.8. The addresses are made up, like those of hgxH100.
var hgxH200 = Platform{
	Name: "hgx-h200", Title: "HGX H200, 8 × 400 Gb/s RoCE", Profile: "hgx-h200-roce", Limit: "NVLink", CPU: xeon,
	GPU:   GPU{Product: "NVIDIA H200", Device: 0x2335, CC: 90, MiB: 143771, Gen: 5, Watts: 700, MHz: 1980, Links: 18, MBps: 26562, RemoteEnd: "remote=2"},
	Slots: hgxBoard(roce400, "rdma0", "rdma1", "rdma2", "rdma3", "rdma4", "rdma5", "rdma6", "rdma7"),
}

// The two ports of each NIC are one bond, whose RDMA port reports the rate of one member
// (https://github.com/deepseek-ai/DeepEP/pull/671). The addresses are made up, like those of hgxH100.
var bondedH800 = Platform{
	Name: "h800-bonded", Title: "HGX H800, 8 bonds of 2 × 200 Gb/s RoCE", Limit: "NVLink", CPU: xeon,
	GPU: GPU{Product: "NVIDIA H800", Device: 0x2324, CC: 90, MiB: 81559, Gen: 5, Watts: 700, MHz: 1980,
		Links: 8, MBps: 26562, RemoteEnd: "remote=2"},
	Slots: hgxBoard(bonded200, "bond0", "bond1", "bond2", "bond3", "bond4", "bond5", "bond6", "bond7"),
}

// Each ConnectX-8 is in switchdev mode, with three representors for each of four planes (https://github.com/scitix/sichek/pull/98).
// The data ports are virtual functions. The names and addresses, and the GPU's device id, clock and memory size are made up.
var planesB300 = Platform{
	Name: "b300-planes", Title: "HGX B300, 8 × 4 planes of 200 Gb/s RoCE", Profile: "hgx-b300", Limit: "NVLink", CPU: xeon,
	GPU: GPU{Product: b300Product, Device: 0x3182, CC: 103, MiB: 275040, Gen: 6, Watts: 1100, MHz: 2032,
		Links: 18, MBps: 53125, RemoteEnd: "remote=2 link_pci=-"},
	Slots: hgxBoard(planes200, "eth_r0", "eth_r1", "eth_r2", "eth_r3", "eth_r4", "eth_r5", "eth_r6", "eth_r7"),
	Files: map[string]string{"etc/nccl.conf": "NCCL_IB_HCA=^roce_r"}, // NCCL cannot connect over representors
}

// The NVSwitches are not PCI devices. Four functions of a ConnectX-7 manage them, and have SW_MNG in their vital
// product data (NVIDIA's Fabric Manager guide; https://github.com/siderolabs/extensions/issues/893, where they are
// also mlx5_8 to mlx5_11). All addresses are made up, as are the rate, slot and board of those four.
var hgxB200 = Platform{
	Name: "hgx-b200", Title: "HGX B200, 8 × NDR InfiniBand", Profile: "hgx-b200-ndr", Limit: "NVLink", CPU: CPU{"Intel(R) Xeon(R) Platinum 8570", xeon.Nodes},
	GPU: GPU{Product: "NVIDIA B200", Device: 0x2901, CC: 100, MiB: 183359, Gen: 5, Watts: 1000, MHz: 1965, Links: 18, MBps: 53125, RemoteEnd: "remote=2 link_pci=-"},
	Slots: append(hgxBoard(ndr, "ibp26s0", "ibp60s0", "ibp77s0", "ibp94s0", "ibp156s0", "ibp188s0", "ibp204s0", "ibp220s0"),
		Slot{"05:01.0", 0, nil, []NIC{{"mlx5_8", "08:00.0", "ibp8s0f0", nvswitchManager}, {"mlx5_9", "08:00.1", "ibp8s0f1", nvswitchManager},
			{"mlx5_10", "08:00.2", "ibp8s0f2", nvswitchManager}, {"mlx5_11", "08:00.3", "ibp8s0f3", nvswitchManager}}, false}),
}

// One tray of a rack whose 72 GPUs form an NVLink domain. GPUs and NICs have their own host bridges
// (https://github.com/sgl-project/sglang/issues/11208); their addresses are made up. The IMEX channels follow
// NVIDIA's IMEX guide.
var gb200 = Platform{
	Name: "gb200-nvl72", Title: "GB200 NVL72, a tray of 4 GPUs, 4 × NDR InfiniBand", Profile: "gb200-nvl72", Limit: "NVLink", CPU: CPU{"", []string{"0-71", "72-143"}},
	GPU: GPU{Product: "NVIDIA GB200", Device: 0x2941, CC: 100, MiB: 189471, Gen: 5, Watts: 1200, MHz: 2062, Links: 18, MBps: 53125,
		RemoteEnd: "remote=2 link_pci=- c2c=1 clique=32766"},
	Slots: []Slot{
		{"0008:00:00.0", 0, []string{"0008:01:00.0"}, nil, false}, {"0009:00:00.0", 0, []string{"0009:01:00.0"}, nil, false},
		{"0018:00:00.0", 1, []string{"0018:01:00.0"}, nil, false}, {"0019:00:00.0", 1, []string{"0019:01:00.0"}, nil, false},
		{"0000:00:00.0", 0, nil, []NIC{{"mlx5_0", "0000:03:00.0", "ibp3s0", ndr}}, false},
		{"0002:00:00.0", 0, nil, []NIC{{"mlx5_1", "0002:03:00.0", "ibP2p3s0", ndr}}, false},
		{"0010:00:00.0", 1, nil, []NIC{{"mlx5_4", "0010:03:00.0", "ibP16p3s0", ndr}}, false},
		{"0012:00:00.0", 1, nil, []NIC{{"mlx5_5", "0012:03:00.0", "ibP18p3s0", ndr}}, false},
	},
	Files: map[string]string{"dev/nvidia-caps-imex-channels/channel0": "", "etc/nvidia-imex/nodes_config.cfg": "10.1.0.1\n10.1.0.2"},
}

// blackwellUltraPlatforms returns the B300 successors of hgxB200 and gb200. The board's layout is made up: each GPU
// shares a PCIe 6 switch with a ConnectX-8. Clocks and memory sizes are made up too.
func blackwellUltraPlatforms() []*Platform {
	board := hgxB200
	board.Name, board.Title, board.Profile = "hgx-b300", "HGX B300, 8 × XDR InfiniBand", "hgx-b300"
	board.GPU.Product, board.GPU.CC, board.GPU.Gen = b300Product, 103, 6
	board.Slots = hgxBoard(xdr, "ib0", "ib1", "ib2", "ib3", "ib4", "ib5", "ib6", "ib7")
	return []*Platform{&board, gb300()}
}

const (
	b300Product  = "NVIDIA B300 SXM6 AC"
	gb300Product = "NVIDIA GB300"
)

// A virtual machine whose GPUs and NICs have their own buses, and whose NVSwitches are hidden. Addresses, topology
// file and /etc/nccl.conf are from https://github.com/Azure/azhpc-images (topology/ndv5-topo.xml,
// customizations/ndv5.sh).
var azureH100 = Platform{
	Name: "vm-h100", Title: "H100 in a virtual machine, NVSwitches hidden, PCI tree flat", Profile: "hgx-h100-ndr", Limit: "NVLink", Guest: true,
	CPU: CPU{"Intel(R) Xeon(R) Platinum 8480C", []string{"0-47", "48-95"}},
	GPU: GPU{Product: "NVIDIA H100 80GB HBM3", Device: 0x2330, CC: 90, MiB: 81559, Gen: 5, Watts: 700, MHz: 1980, Links: 18, MBps: 26562,
		RemoteEnd: "remote=- link_pci=ffffffff:ff:1f.7"},
	Slots: func() (out []Slot) {
		for i, gpu := range []string{"0001", "0002", "0003", "0008", "0009", "000a", "000b", "000c"} {
			nic := NIC{fmt.Sprint("mlx5_ib", i), fmt.Sprintf("010%d:00:00.0", i+1), fmt.Sprint("ib", i), ndr}
			out = append(out, Slot{"", i / 4, []string{gpu + ":00:00.0"}, []NIC{nic}, false})
		}
		return out
	}(),
	Files: map[string]string{
		"etc/nccl.conf":               "NCCL_IB_PCI_RELAXED_ORDERING=1\nNCCL_TOPO_FILE=/opt/microsoft/ndv5/topo.xml\nNCCL_IGNORE_CPU_AFFINITY=1",
		"opt/microsoft/ndv5/topo.xml": flatTopology(0, 1, 2, 3, 4, 5, 6, 7),
	},
}

// reorderedNICs holds the NIC of each GPU of reorderedVM.
var reorderedNICs = []int{2, 0, 3, 1, 7, 6, 5, 4}

// reorderedVM returns a virtual machine whose topology file is not in the order of the addresses, so that only the file tells
// which NIC is a GPU's. That order is made up.
func reorderedVM() *Platform {
	p := azureH100
	p.Name, p.Title = "vm-reordered", "H100 in a virtual machine, PCI tree flat, topology file not in address order"
	p.Files = map[string]string{"etc/nccl.conf": "NCCL_TOPO_FILE=/etc/vendor/topo.xml", "etc/vendor/topo.xml": flatTopology(reorderedNICs...)}
	p.Slots = slices.Clone(p.Slots)
	for gpu, nic := range reorderedNICs { // the file is true, and the timing model needs to know
		p.Slots[gpu].NICs = azureH100.Slots[nic].NICs
	}
	return &p
}

// Each GPU has its own root port, two per socket (https://github.com/warpem/miss-alignment/issues/106). There is no
// NVLink (NVIDIA's L40S data sheet).
var l40s = Platform{
	Name: "l40s", Title: "4 × L40S on PCIe, 2 × 200 Gb/s RoCE",
	Profile: "l40s-pcie-4", Limit: "PCIe", CPU: CPU{"AMD EPYC 9654 96-Core Processor", []string{"0-95,192-287", "96-191,288-383"}},
	GPU: GPU{Product: "NVIDIA L40S", Device: 0x26b9, CC: 89, MiB: 46068, Gen: 4, Watts: 350, MHz: 2520, RemoteEnd: "fabric=-"},
	Slots: []Slot{
		{"00:01.1", 0, []string{"01:00.0"}, nil, false}, {"20:01.1", 0, []string{"21:00.0"}, nil, false},
		{"40:01.1", 0, nil, []NIC{{"mlx5_0", "41:00.0", "enp65s0np0", eth200}}, false},
		{"80:01.1", 1, []string{"81:00.0"}, nil, false}, {"a0:01.1", 1, []string{"a1:00.0"}, nil, false},
		{"c0:01.1", 1, nil, []NIC{{"mlx5_1", "c1:00.0", "enp193s0np0", eth200}}, false},
	},
}

// Infinity Fabric between all pairs, 64 GB/s each way: AMD's MI300X data sheet. The slots are
// made up, laid out like hgxH100; the first three buses are those of
// https://github.com/ROCm/legacy-rocm-build/issues/4454, whose GPUs have two more bridges above them.
var mi300x = Platform{
	Name: "mi300x", Title: "8 × MI300X, 8 × 400 Gb/s RoCE, no NVML", Profile: "mi300x", Limit: record.MemoryLimit, CPU: xeon,
	GPU:   GPU{AMD: true, Product: "AMD Instinct MI300X", Device: 0x74a1, MiB: 196592, Gen: 5},
	Slots: hgxBoard(roce400, "rdma0", "rdma1", "rdma2", "rdma3", "rdma4", "rdma5", "rdma6", "rdma7"),
}

// flatTopology returns an NCCL_TOPO_FILE that declares the switches which a hypervisor hides, each with a GPU and a
// NIC. nics holds the index of each GPU's. The format is that of NCCL's src/graph/xml.cc.
func flatTopology(nics ...int) string {
	var b strings.Builder
	b.WriteString("<system version=\"1\">\n")
	for i, gpu := range []string{"0001", "0002", "0003", "0008", "0009", "000a", "000b", "000c"} {
		if i%4 == 0 {
			fmt.Fprintf(&b, "  <cpu numaid=\"%d\" affinity=\"ffff\" arch=\"x86_64\" vendor=\"GenuineIntel\" familyid=\"6\" modelid=\"143\">\n", i/4)
		}
		link := `link_speed="32.0 GT/s PCIe" link_width="16"`
		fmt.Fprintf(&b, "    <pci busid=\"ffff:ff:%02x.0\" class=\"0x060400\" %s>\n"+
			"      <pci busid=\"%s:00:00.0\" class=\"0x030200\" %s/>\n      <pci busid=\"010%d:00:00.0\" class=\"0x020700\" %s/>\n    </pci>\n",
			i+1, link, gpu, link, nics[i]+1, link)
		if i%4 == 3 {
			b.WriteString("  </cpu>\n")
		}
	}
	b.WriteString("</system>")
	return b.String()
}

// gb300 returns a tray whose GPUs each share a switch with the data-direct function of a ConnectX-8. The network
// function is in another PCI domain. The addresses are from NVIDIA's GPUDirect RDMA guide for Grace Blackwell, and the
// tree and the ACS bits from rdma-core's kernel-boot/rdma_topo.
func gb300() *Platform {
	p := gb200
	p.Name, p.Title, p.Profile = "gb300-nvl72", "GB300 NVL72, a tray of 4 GPUs, 4 × XDR InfiniBand", "gb300-nvl72"
	p.GPU.Product, p.GPU.Device, p.GPU.CC, p.GPU.Gen = gb300Product, 0x31c2, 103, 6
	p.Slots = nil
	for i, d := range [][2]string{{"0008", "0002"}, {"0009", "0000"}, {"0018", "0012"}, {"0019", "0010"}} {
		nic := NIC{fmt.Sprint("mlx5_", i^1), d[1] + ":03:00.0", fmt.Sprint("ib", i^1), xdr}
		p.Slots = append(p.Slots, Slot{d[0] + ":00:00.0", i / 2, []string{d[0] + ":06:00.0"}, []NIC{nic}, true})
	}
	p.DataDirect = true
	return &p
}

// halfPod returns a pod that was given the second half of hgxH100's GPUs and NICs
// (https://github.com/NVIDIA/DCGM/issues/90).
func halfPod() *Platform {
	p := hgxH100
	p.Name, p.Title = "pod-h100", "a pod with 4 GPUs and 4 NICs of an HGX H100"
	p.Hidden = []string{"19:00.0", "3b:00.0", "4c:00.0", "5d:00.0", "mlx5_0", "mlx5_1", "mlx5_2", "mlx5_3", "mlx5_8", "mlx5_9"}
	return &p
}

const gh200Product = "NVIDIA GH200 480GB"

// sriovPod returns a pod with a GH200 and a virtual function of each of two ports, in an RDMA namespace of its own
// (https://github.com/NVIDIA/nccl/issues/1579). The addresses are made up.
func sriovPod() *Platform {
	function := Card{"MT4126", "28.39.2048", "MT_0000000838", 0x101e, "200 Gb/sec (4X HDR)", true, 5, 16}
	return &Platform{
		Name: "pod-gh200", Title: "a pod with a GH200 and 2 virtual functions", Limit: record.MemoryLimit, CPU: CPU{"", []string{"0-71"}},
		GPU: GPU{Product: gh200Product, Device: 0x2342, CC: 90, MiB: 97871, Gen: 4, Watts: 900, MHz: 1980, RemoteEnd: "fabric=- c2c=1"},
		Slots: []Slot{
			{"0009:00:00.0", 0, []string{"0009:01:00.0"}, nil, false},
			{"0000:00:00.0", 0, nil, []NIC{{"mlx5_6", "0000:01:01.0", "net1", function}}, false},
			{"0002:00:00.0", 0, nil, []NIC{{"mlx5_15", "0002:01:01.0", "net2", function}}, false},
		},
		Finish: func(m *Machine) {
			for _, s := range m.Slots {
				m.SetConfig(m.PCI(s.Port), 512, 4096, 0x1d, true) // the kernel's default with an IOMMU
				for _, c := range s.NICs {
					m.addPhysicalFunction(c)
				}
			}
		},
	}
}

// geforce returns a server whose GPUs have neither GPUDirect RDMA nor peer access
// (https://github.com/aikitoria/open-gpu-kernel-modules/issues/20). The layout is that of l40s.
func geforce() *Platform {
	p := l40s
	p.Name, p.Title, p.Profile = "rtx-5090", "4 × RTX 5090, 2 × 200 Gb/s RoCE", ""
	p.GPU = GPU{Product: "NVIDIA GeForce RTX 5090", Device: 0x2b85, CC: 120, MiB: 32607, Gen: 5, Watts: 575, MHz: 2407,
		RemoteEnd: "fabric=- ecc=- mig=-"}
	p.Finish = func(m *Machine) {
		m.SetGPUDirect(NoGPUDirect)
		m.CUDA = append(m.CUDA, "FAKECUDA_P2P=none")
	}
	return &p
}

// fourNICs returns hgxH100 with a NIC for every second GPU (https://github.com/NVIDIA/nccl/issues/1277).
func fourNICs() *Platform {
	p := hgxH100
	p.Name, p.Title, p.Profile, p.Slots = "hgx-h100-4nic", "HGX H100, 4 × NDR InfiniBand", "", slices.Clone(p.Slots)
	for i := 1; i < 8; i += 2 {
		p.Slots[i].NICs, p.Slots[i].Deep = nil, true
	}
	return &p
}
