package capture

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// TestSingleFindings checks that each output yields a finding with the given verdict, ID and word.
func TestSingleFindings(t *testing.T) {
	for _, c := range []struct{ text, want, word string }{
		{"ulimit -l: 64", "fail memlock", "64 kB"},
		{"* soft memlock 65536\n* hard memlock 65536", "fail memlock", "65536 kB"},
		{"* - memlock unlimited", "pass memlock", "unlimited"},
		{"LimitMEMLOCK=infinity", "pass memlock", "unlimited"},
		{"Max locked memory         65536                65536                bytes\nCapEff:\t000001ffffffffff", "pass memlock",
			"CAP_IPC_LOCK"},
		{"link mlx5_0/1 rx_write_requests 5 out_of_sequence 0 packet_seq_err 0\n" +
			"link mlx5_0/1 rx_write_requests 9 out_of_sequence 0 packet_seq_err 4", "fail rdma-counters", "+4"},
		{"[ 1.0] nvidia-nvswitch0: SXid (PCI:0000:c1:00.0): 20034, Fatal, Link 38 LTSSM Fault Up", "fail gpu-sxid", "NVSwitch"},
		{"[ 1.0] NVRM: GPU 0000:1b:00.0: RmInitAdapter failed! (0x62:0x0:2477)", "fail gpu-driver", "0000:1b:00.0"},
		{"nvidia_peermem: Unknown symbol ib_register_peer_memory_client (err -2)", "fail gpudirect", "built against"},
		{"mlx5_0 port 1 ==> ib0 (Down)", "n/a rdma-interface", "needs no IP"},
		{"0000:05:00.0 mlx5_2 (MT4119 - MCX555A-ECAT) CX555A - ConnectX-5 QSFP28 fw 16.28.2006 port 1 (DOWN  ) ==> " +
			"ens2f0 (Down)", "warn rdma-interface", "ens2f0"},
		{"default via 10.0.0.1 dev eth0\n10.0.0.0/24 dev eth1 proto kernel scope link src 10.0.0.5\n" +
			"10.0.0.0/24 dev eth2 proto kernel scope link src 10.0.0.6",
			"warn routes", "eth1 and eth2"},
		{"10.0.0.0/24 dev eth1 scope link metric 100\n10.0.0.0/24 dev eth2 scope link metric 101", "pass routes", "one interface"},
		{"Filesystem      Size  Used Avail Use% Mounted on\nshm              64M     0   64M   0% /dev/shm", "warn shm", "64 MiB"},
		{"Filesystem     1K-blocks  Used Available Use% Mounted on\ntmpfs          527988480     0 527988480   0% /dev/shm",
			"pass shm", "515613 MiB"},
		{"GPUs:\n    gpuId 0:\n        U U U U U U U U U U U U U U U U U U\n    gpuId 1:\n" +
			"        U U U U D U U U U U U U U U U U U U\nNvSwitches:\n    physicalId 8:\n        X X U U", "fail gpu-nvlink",
			"inactive: 4"},
		{`{"status":{"code":0},"result":{"output":{"Operational Info":{"State":"Polling",` +
			`"Physical state":"ETH_AN_FSM_ENABLE","Speed":"N/A","Width":"N/A"},` +
			`"Troubleshooting Info":{"Status Opcode":"1024","Recommendation":"Cable is unplugged"}}}}`, "fail rdma-module",
			"unplugged"},
		{"export NCCL_IB_DISABLE=1\nnode-a:1:2 [0] NCCL INFO NET/IB : No device found.", "n/a rdma-device",
			"requested by NCCL_IB_DISABLE=1"},
		{"CA 'mlx5_0'\n\tPort 1:\n\t\tState: Active\n\t\tPhysical state: LinkUp\n\t\tLink layer: InfiniBand\nCA 'mlx5_1'\n" +
			"\tPort 1:\n\t\tState: Down\n\t\tPhysical state: Disabled\n\t\tLink layer: InfiniBand", "n/a rdma-port-state", "not in use"},
		{"sminfo: iberror: failed: query", "fail subnet-manager", "no subnet manager"},
		{"sminfo: sm lid 1 sm guid 0x1, activity count 9 priority 14 state 3 SMINFO_MASTER", "pass subnet-manager", "1"},
		{"RuntimeError: The server socket has failed to bind to [::]:29500 (errno: 98 - Address already in use).",
			"fail rendezvous-port", "port is in use"},
		{"Host key verification failed.", "fail launch-ssh", "ssh"},
		{"There are not enough slots available in the system to satisfy the 16 slots", "fail launch-slots", "slots"},
		{"node-a:1:2 [0] NCCL WARN Duplicate GPU detected : rank 1 and rank 0 both on CUDA device 1b000", "fail gpu-shared", "one GPU"},
		{"node-a:1:2 [0] NCCL WARN Inconsistent rail/plane for net rail0: existing 65536/65539, new 65536/65542",
			"fail software-version", "2.32.3"},
		{"node-a:1:2 [0] NCCL WARN Error while creating shared memory segment /dev/shm/nccl-abc (size 9637888)", "fail shm", "/dev/shm"},
		{"node-a:1:2 [0] NCCL WARN Call to ibv_modify_qp failed with error No route to host", "fail rdma-connect",
			"could not be connected"},
		{"node-a:1:2 [0] NCCL INFO NET/IB : No device found.", "warn rdma-device", "sockets"},
		{"[Rank 3] Watchdog caught collective operation timeout: " +
			"WorkNCCL(SeqNum=12, OpType=ALLREDUCE, Timeout(ms)=1800000) ran for 1800042 milliseconds", "fail hang", "SeqNum=12"},
		{"The governor \"powersave\" may decide which speed to use", "warn governor", "powersave"},
		{"index, name, pcie.link.gen.current, pcie.link.gen.max, pcie.link.width.current, pcie.link.width.max\n0, " +
			"NVIDIA H100 80GB HBM3, 5, 5, 8, 16", "fail pcie-link", "x8"},
		{"mlx5_0\t1\t3\t0000:0000:0000:0000:0000:ffff:0a00:d106\t10.0.209.6\tv2\teth2", "pass rdma-gid", "index 3"},
		{"link mlx5_1/1 state DOWN physical_state POLLING netdev ens2", "fail rdma-port-state", "no link partner"},
		{"3b:00.0 Ethernet controller: Mellanox Technologies MT2892 Family [ConnectX-6 Dx]\n" +
			"\tLnkSta:\tSpeed 8GT/s (downgraded), Width x16 (ok)", "fail pcie-link", "downgraded"},
		{"3b:00.0 Infiniband controller: Mellanox Technologies MT28908 Family [ConnectX-6]\n\tCapabilities: <access denied>",
			"unknown pcie-acs", "access denied"},
		{"GPU 0: NVIDIA H100 80GB HBM3 (UUID: GPU-1)\n\tNVML: Unable to retrieve NVLink information as all links are inActive",
			"fail gpu-nvlink", "0 links up"},
		{"GPU 00000000:1B:00.0\n    Product Name                          : " +
			"NVIDIA H100 80GB HBM3\n    MIG Mode\n        Current                           : " +
			"Disabled\n        Pending                           : " +
			"Disabled\n    Utilization\n        Gpu                               : " +
			"99 %\n    Temperature\n        GPU Current Temp                  : " +
			"60 C\n    GPU Power Readings\n        Power Draw                        : " +
			"690.00 W\n        Current Power Limit               : " +
			"700.00 W\n        Max Power Limit                   : 700.00 W\n    Clocks\n" +
			"        Graphics                          : 1000 MHz\n        SM                                : 1000 MHz\n    Max Clocks\n" +
			"        Graphics                          : 1980 MHz\n        SM                                : 1980 MHz",
			"warn gpu-clocks", "1000 of 1980"},
		{"GPU 00000000:1B:00.0\n    Product Name                          : " +
			"NVIDIA H100 80GB HBM3\n    MIG Mode\n        Current                           : " +
			"Disabled\n        Pending                           : " +
			"Disabled\n    Utilization\n        Gpu                               : " +
			"99 %\n    Temperature\n        GPU Current Temp                  : " +
			"60 C\n    GPU Power Readings\n        Power Draw                        : " +
			"690.00 W\n        Current Power Limit               : " +
			"400.00 W\n        Max Power Limit                   : 700.00 W\n    Clocks\n" +
			"        Graphics                          : 1000 MHz\n        SM                                : 1900 MHz\n    Max Clocks\n" +
			"        Graphics                          : 1980 MHz\n        SM                                : 1980 MHz",
			"warn gpu-power", "400 of 700 W"},
		{"GPU 00000000:1B:00.0\n    Product Name                          : " +
			"NVIDIA H100 80GB HBM3\n    MIG Mode\n        Current                           : " +
			"Enabled\n        Pending                           : Disabled\n    Utilization\n        Gpu                               : " +
			"99 %\n    Temperature\n        GPU Current Temp                  : " +
			"60 C\n    GPU Power Readings\n        Power Draw                        : " +
			"690.00 W\n        Current Power Limit               : " +
			"700.00 W\n        Max Power Limit                   : 700.00 W\n    Clocks\n" +
			"        Graphics                          : 1000 MHz\n        SM                                : 1900 MHz\n    Max Clocks\n" +
			"        Graphics                          : 1980 MHz\n        SM                                : 1980 MHz",
			"warn gpu-mig", "MIG"},
		{"GPU 00000000:1B:00.0\n    Product Name                          : " +
			"NVIDIA H100 80GB HBM3\n    MIG Mode\n        Current                           : " +
			"Disabled\n        Pending                           : " +
			"Disabled\n    Utilization\n        Gpu                               : " +
			"99 %\n    Temperature\n        GPU Current Temp                  : " +
			"90 C\n    GPU Power Readings\n        Power Draw                        : " +
			"690.00 W\n        Current Power Limit               : [N/A]\n        Max Power Limit                   : " +
			"700.00 W\n    Clocks\n" +
			"        Graphics                          : 1000 MHz\n        SM                                : 1900 MHz\n    Max Clocks\n" +
			"        Graphics                          : 1980 MHz\n        SM                                : 1980 MHz",
			"warn gpu-temperature", "90"},
	} {
		var got []string
		ok := false
		for _, f := range Judge(c.text, 0) {
			s := string(f.Verdict) + " " + f.ID
			got = append(got, s+": "+f.Subject+": "+f.Got)
			ok = ok || s == c.want && strings.Contains(f.Subject+f.Got, c.word)
		}
		if !ok {
			t.Errorf("%q: found %q; want %s with %q", c.text, got, c.want, c.word)
		}
	}
}

// TestHealthyOutput checks that alarming-looking output of healthy machines is not flagged.
func TestHealthyOutput(t *testing.T) {
	for name, text := range map[string]string{
		"RoCE port": "CA 'mlx5_2'\n\tCA type: MT4129\n\tNumber of ports: 1\n\tPort 1:\n\t\tState: Active\n" +
			"\t\tPhysical state: LinkUp\n\t\tRate: 400\n\t\tBase lid: 0\n\t\tLMC: 0\n\t\tSM lid: 0\n\t\tLink layer: Ethernet\n",
		"ibstatus": "Infiniband device 'mlx5_0' port 1 status:\n\tdefault gid:\t fe80::1\n\tbase lid:\t 0x9a\n\tsm lid:\t\t 0x1\n" +
			"\tstate:\t\t 4: ACTIVE\n\tphys state:\t 5: LinkUp\n\trate:\t\t 400 Gb/sec (4X NDR)\n\tlink_layer:\t InfiniBand\n",
		"counters": "# Port counters: Lid 1 port 1 (CapMask: " +
			"0x5A00)\nSymbolErrorCounter:..............0\nLinkDownedCounter:...............0\nPortXmitWait:....................123456\n",
		"unlimited": "$ ulimit -l\nunlimited\n",
		"H100 NVL": "GPU 0: NVIDIA H100 NVL (UUID: GPU-0)\n" + activeNVLinks(12) + strings.Repeat("\t Link 12: <inactive>\n", 1) +
			"\t Link 13: <inactive>\n\t Link 14: <inactive>\n\t Link 15: <inactive>\n\t Link 16: <inactive>\n\t Link 17: <inactive>\n",
		"modules": "[0] NCCL INFO Channel 00/0 : 0[0] -> 8[0] [send] via NET/IB/0/GDRDMA\n",
		"boot log": "[    1.0] mlx5_core 0000:3b:00.0: " +
			"252.048 Gb/s available PCIe bandwidth (16.0 GT/s PCIe x16 link)\n[ 9.1] NVRM: Xid (PCI:0000:3b:00): 63, pid=1, Row remapper\n",
	} {
		fs := Judge(text, 0)
		if len(fs) == 0 && name != "boot log" {
			t.Errorf("%s: not recognised", name)
		}
		for _, f := range fs {
			if f.Verdict == record.Fail || f.Verdict == record.Warn {
				t.Errorf("%s: %+v", name, f)
			}
		}
	}
}

func activeNVLinks(n int) string {
	var b strings.Builder
	for i := range n {
		b.WriteString("\t Link " + string(rune('0'+i/10)) + string(rune('0'+i%10)) + ": 26.562 GB/s\n")
	}
	return b.String()
}

// TestNoFalseAlarms checks all failures and warnings of a text, not just one.
func TestNoFalseAlarms(t *testing.T) {
	link := func(can, is int) string {
		return fmt.Sprintf("\tLnkCap: Speed %dGT/s, Width x16\n\tLnkSta: Speed %dGT/s, Width x16\n", can, is)
	}
	bridge := func(bus, is int) string {
		return fmt.Sprintf("0%d:00.0 PCI bridge: X\n\tBus: secondary=0%d, subordinate=04\n", bus, bus+1) + link(32, is)
	}
	const nic = "04:00.0 Ethernet controller: Mellanox\n"
	const port = "State   : Active\nPhysical state   : LinkUp\nSpeed   : IB-NDR\n"
	const ended = "NVRM: Xid (PCI:0000:04:00): 45, pid=1, Ch 1 caused by previous Xid 149\n"
	fabric := strings.Repeat("    Fabric\n        State     : Completed\n        Status    : Success\n", 8)
	for name, c := range map[string]struct{ text, want string }{
		"GPUs' fabric is not a port": {fabric, ""},
		"nor the state of one":       {port + fabric, ""},
		"first of two ports":         {"State   : Polling\nPhysical state   : Polling\nSpeed   : N/A\n" + port, "fail port"},
		"older card below a switch":  {bridge(1, 32) + bridge(2, 32) + bridge(3, 16) + nic + link(16, 16), ""},
		"slow link above the switch": {bridge(1, 16) + bridge(2, 16) + bridge(3, 16) + nic + link(16, 16), "fail PCI bridge 02:00.0"},
		"only an address":            {"$ lspci -vvs 04:00.0 | grep Lnk\n" + link(16, 8), "warn PCI device 04:00.0"},
		"address out of a list": {nic + "05:00.0 Ethernet controller: Mellanox\n$ lspci -s 0000:04:00.0 -vv | grep Lnk\n" +
			link(16, 8), "fail NIC 04:00.0"},
		"ibstat gives up": {"ibpanic: [7] main: stat of IB device 'mlx5_2' failed: No such file or directory", "fail mlx5_2"},
		"queue pair":      {"NCCL WARN Call to ibv_modify_qp failed with error No such device", "fail ibv_modify_qp"},
		"cause cut off":   {ended, "warn GPU 0000:04:00"},
		"cause shown":     {"NVRM: Xid (PCI:0000:04:00): 149, Fatal\n" + ended, "fail GPU 0000:04:00"},
	} {
		var got []string
		for _, f := range Judge(c.text, 0) {
			if f.Verdict == record.Fail || f.Verdict == record.Warn {
				got = append(got, string(f.Verdict)+" "+f.Subject)
			}
		}
		if strings.Join(got, "; ") != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

// TestFlaggedComponents checks the verdict, node and subject of every finding that is not a pass.
func TestFlaggedComponents(t *testing.T) {
	const (
		none    = "NCCL INFO NET/IB : No device found.\n"
		efa     = none + "NCCL INFO NET/OFI Selected Provider is efa\nNCCL INFO Using network Libfabric\n"
		xid     = " kernel: NVRM: Xid (PCI:0000:07:00): "
		bridges = "GPU0 GPU1 GPU2 GPU3 GPU4 GPU5 GPU6 GPU7\n" +
			"GPU0 X NV4 PXB PXB SYS SYS SYS SYS\nGPU1 NV4 X PXB PXB SYS SYS SYS SYS\n" +
			"GPU2 PXB PXB X NV4 SYS SYS SYS SYS\nGPU3 PXB PXB NV4 X SYS SYS SYS SYS\n" +
			"GPU4 SYS SYS SYS SYS X NV4 PXB PXB\nGPU5 SYS SYS SYS SYS NV4 X PXB PXB\n" +
			"GPU6 SYS SYS SYS SYS PXB PXB X PXB\nGPU7 SYS SYS SYS SYS PXB PXB PXB X\n"
	)
	ca := func(n, kind, guid, image int, state string) string {
		return fmt.Sprintf("CA 'mlx5_%d'\n CA type: MT%d\n Node GUID: 0x%016x\n System image GUID: 0x%x\n Port 1:\n  State: %s\n"+
			"  Physical state: LinkUp\n  Port GUID: 0x%016[3]x\n  Link layer: InfiniBand\n", n, kind, guid, image, state)
	}
	twoLanes := func(c2c string) string {
		return "GPU 00000002:81:00.0\n    Product Name : NVIDIA Graphics Device\n    GPU C2C Mode : " + c2c + "\n    PCI\n      GPU Link Info\n" +
			"        PCIe Generation\n          Max : 6\n          Current : 6\n        Link Width\n          Max : 16x\n          Current : 2x\n"
	}
	physical := ca(0, 4123, 1, 1, "Active")
	for name, c := range map[string]struct{ text, want string }{
		"commented out":   {"# export NCCL_IB_DISABLE=1\n" + none, "warn /No device found"},
		"EFA":             {efa, ""},
		"EFA and sockets": {efa + "NCCL INFO Using network Socket\n", "warn /No device found"},
		"two hosts":       {"May 1 01:02:03 a" + xid + "43\nMay 1 01:02:04 b" + xid + "79\n", "fail b/GPU 0000:07:00"},
		"one host":        {"May 1 01:02:03 a" + xid + "43\nMay 1 01:02:04 a.lan" + xid + "79\n", "fail /GPU 0000:07:00"},
		"wrapped": {"NVRM: The NVIDIA GPU 0000:07:00.0\nNVRM: installed in this system has\nNVRM: " +
			"fallen off the bus and is not responding\n", "fail /GPU 0000:07:00"},
		"not opened":        {`-E- Failed to open device: "mlx5_4", No such file`, "warn /mlx5_4"},
		"not opened, JSON":  {`"message" : "Failed to open device: \"mlx5_4\""`, "warn /mlx5_4"},
		"loop":              {"== mlx5_3 ==\n\nOperational Info\nState : Polling\nPhysical state : Polling\n", "fail /mlx5_3"},
		"seven on switches": {matrixOf(7, 7, "NV18"), "warn /topology"},
		"seven cards":       {matrixOf(7, 0, ""), ""},
		"glued":             {strings.Replace(matrixOf(8, 8, "NV12"), "NV12\tNV12", "NV12NV12", 3), ""},
		"an unknown cell":   {strings.Replace(bridges, "PXB", "C2C", 1), "warn /topology matrix"},
		"a contradiction":   {matrixOf(2, 2, "NV4") + "\n" + strings.Replace(bridges, "NV4", "NV2", 1), "warn /topology matrix"},
		"only a head":       {"GPU0 GPU1 CPU Affinity\n", "warn /topology matrix"},
		"only rows":         {"GPU0 X NV4\nGPU1 NV4 X\n", "warn /topology matrix"},
		"wrapped rows":      {strings.ReplaceAll(bridges, "SYS SYS ", "SYS\nSYS "), "warn /topology matrix"},
		"peer access":       {"GPU0 GPU1\nGPU0 X OK\nGPU1 OK X\n", ""},
		"a dead switch":     {dcgmStatus("U D", "U U X", strings.Repeat("D X ", 32)), "fail /NVSwitch 1"},
		"unwired links":     {dcgmStatus("U U", "U U D", "D D\n U U"), ""},
		"no fabric manager": {dcgmStatus("D D", "D D", "D D"), "fail /all GPUs"},
		"only the switch":   {dcgmStatus("U U", "U U", "D D"), "warn /NVSwitch 1"},
		"a disabled switch": {dcgmStatus("U X", "U U", "X X"), "warn /NVSwitch 1; unknown /GPU 0; unknown /GPU 1"},
		"a switch is gone":  {dcgmStatus("U D", "U U", "U U", "U U"), "warn /NVSwitches; unknown /GPU 0; unknown /GPU 1"},
		"C2C, unknown name": {twoLanes("Enabled"), "warn /GPU 0002:81:00.0"},
		"without C2C":       {twoLanes("Disabled"), "fail /GPU 0002:81:00.0"},
		"idle functions":    {physical + ca(1, 4124, 0, 1, "Down") + ca(2, 4124, 0, 1, "Down"), ""},
		"idle interface": {"0000:41:00.0 mlx5_0 (MT4129 - X) fw 28.1 port 1 (ACTIVE) ==> eth0 (Up)\n" +
			"0000:41:01.2 mlx5_1 (MT4126 - NA) fw 28.1 port 1 (DOWN  ) ==> eth1 (Down)\n", ""},
		"a function in use": {physical + ca(1, 4124, 7, 1, "Down"), "fail /mlx5_1 port 1"},
		"of another card":   {physical + ca(1, 4124, 0, 2, "Down"), "fail /mlx5_1 port 1"},
		"of a guest":        {ca(0, 4124, 1, 1, "Active") + ca(1, 4124, 0, 1, "Down"), "fail /mlx5_1 port 1"},
		"a bridge missing":  {bridges, "fail /GPU 6; fail /GPU 7"},
	} {
		var got []string
		found := Judge(c.text, 0)
		for _, f := range found {
			if f.Verdict != record.Pass && f.Verdict != record.NA {
				got = append(got, string(f.Verdict)+" "+f.Node+"/"+f.Subject)
			}
		}
		if len(found) == 0 || strings.Join(got, "; ") != c.want {
			t.Errorf("%s: %q of %d findings, want %q", name, got, len(found), c.want)
		}
	}
}

func TestSharedNetwork(t *testing.T) {
	if got := Judge("10.7.0.0/16 dev a metric 1\n10.7.0.0/16 dev b metric 2\n", 0); len(got) != 1 ||
		!strings.Contains(got[0].Got, "through both a and b") {
		t.Error(got)
	}
}

// dcgmStatus returns the output of dcgmi nvlink -s for two identical GPUs.
func dcgmStatus(gpu string, switches ...string) string {
	text := "GPUs:\n gpuId 0:\n  " + gpu + "\n gpuId 1:\n  " + gpu + "\nNvSwitches:\n"
	for i, links := range switches {
		text += fmt.Sprintf(" physicalId %d:\n  %s\n", i, links)
	}
	return text + "\nKey: Up=U, Down=D\n"
}

// ibstatOf returns ibstat output with slow ports at 100 Gb/s, followed by fast ones. Their GUIDs are step apart, or
// omitted if step is 0.
func ibstatOf(slow, fast, step int) (text string) {
	for i := range slow + fast {
		rate := 400
		if i < slow {
			rate = 100
		}
		text += fmt.Sprintf("CA 'mlx5_%d'\n CA type: MT4129\n Port 1:\n  State: Active\n  Physical state: "+
			"LinkUp\n  Rate: %d\n  Link layer: InfiniBand\n",
			i, rate)
		if step > 0 {
			text += fmt.Sprintf("  Port GUID: %#x\n", 0xcc40f3030027f62e+uint64(i*step))
		}
	}
	return text
}

// matrixOf returns a topology matrix of n GPUs, of which the first joined are connected by NVLink.
func matrixOf(n, joined int, word string) string {
	head, rows := "", ""
	for i := range n {
		head, rows = head+fmt.Sprintf("\tGPU%d", i), rows+fmt.Sprintf("\nGPU%d", i)
		for k := range n {
			switch {
			case i == k:
				rows += "\tX"
			case max(i, k) < joined:
				rows += "\t" + word
			default:
				rows += "\tSYS"
			}
		}
		rows += "\t0-55"
	}
	return head + "\tCPU Affinity" + rows + "\n"
}

func TestFaultsAndHealthyControls(t *testing.T) {
	const gpu = "GPU 00000000:18:00.0\n  Product Name : NVIDIA H100 80GB HBM3\n  "
	for _, c := range []struct{ text, want string }{
		{gpu + "Reset Required : No\n  GPU Recovery Action : None\n  SRAM Threshold Exceeded : No\n  Bandwidth : " +
			"Full\n  Route Unhealthy : False", ""},
		{gpu + "Reset Required : Yes\n  GPU Recovery Action : Reset", "fail gpu-recovery;"},
		{gpu + "SRAM Threshold Exceeded : Yes", "fail gpu-memory;"},
		{gpu + "Bandwidth : Degraded", "fail gpu-fabric;"},
		{"Unable to determine the device handle for GPU0000:3B:00.0: Unknown Error", "fail gpu-count;"},
		{ibstatOf(4, 8, 0), ""},
		{ibstatOf(4, 8, 1), ""},
		{ibstatOf(4, 8, 64), strings.Repeat("fail rdma-port-rate;", 4)},
		{ibstatOf(4, 4, 0), strings.Repeat("warn rdma-port-rate;", 4)},
		{matrixOf(8, 4, "NV18"), strings.Repeat("fail gpu-nvlink;", 4)},
		{matrixOf(8, 4, "NV6"), ""}, // a bridge over four cards
		{"tmpfs 504G 504G 0 100% /dev/shm", "warn shm;"},
		{"tmpfs 504G 460G 44G 92% /dev/shm", ""},
	} {
		got := ""
		for _, f := range Judge(c.text, 0) {
			if f.Verdict == record.Fail || f.Verdict == record.Warn {
				got += fmt.Sprintf("%s %s;", f.Verdict, f.ID)
			}
		}
		if got != c.want {
			t.Errorf("%q, want %q of\n%s", got, c.want, c.text)
		}
	}
}

func TestExcerpts(t *testing.T) {
	const module = "Module Info\nTemperature [C] : 50 [-5..75]\nRecommendation : Bad signal integrity\n"
	for text, want := range map[string]string{
		module:                          "warn port: module or link readings only, no link state; the port reports: Bad signal",
		module + "Status Opcode : 15\n": "the port reports: Bad signal integrity; clean",
		" port: 2\n  state: PORT_INIT (2)\n  sm_lid: 0\n":          "fail device port 2",
		"Port 1:\n State: Down\n Physical state: Polling\n":        "fail device port 1",
		"link a/1 state DOWN\nlink a/1 state ACTIVE\n":             "flaps",
		"| Environment Variables | Fail |\n":                       "not a broken GPU",
		"in health system Thermal: 'a thermal violation in GPU 3'": "warn GPU 3",
		"NCCL_NET=Socket\nNCCL WARN Failed to open libibverbs.so":  "requested by NCCL_NET=Socket",
	} {
		got := ""
		for _, f := range Judge(text, 0) {
			got += fmt.Sprintf("%s %s: %s; %s\n", f.Verdict, f.Subject, f.Got, f.Remedy)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: %swant %s", text, got, want)
		}
	}
}

func TestOneNodeNeedsNoRDMA(t *testing.T) {
	const (
		info = "a:1:1 [0] NCCL INFO "
		one  = info + "comm 0x1 rank 0 nRanks 2 nNodes 1 localRanks 2\n"
		test = "./all_reduce_perf -g 2\n# Rank 0 Pid 1 on a device 0\n# Rank 1 Pid 1 on a device 1\n"
	)
	for text, want := range map[string]string{
		"":                                      "warn",
		one:                                     "n/a",
		test:                                    "n/a",
		"mpirun -n 2 \\\n" + test:               "warn",
		test + "# Rank 2 Pid 1 on b device 0\n": "warn",
		one + info + "comm 0x2 rank 0 nranks 16\n":            "warn",
		one + info + "comm 0x2 rank 0 nRanks 2 nNodes 2\n":    "warn",
		one + info + "Channel 00 : 0 -> 1 via NET/Socket/0\n": "warn",
	} {
		got := ""
		for _, f := range Judge(text+info+"Failed to open libibverbs.so[.1]\n", 0) {
			if f.ID == "rdma-library" {
				got += fmt.Sprint(f.Verdict)
			}
		}
		if got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}

func TestSlowdownWithoutUtilization(t *testing.T) {
	for idle, want := range map[string]record.Verdict{"Active": record.Warn, "Not Active": record.Fail} {
		text := "GPU 00000000:18:00.0\n  Clocks Event Reasons\n    Idle : " + idle + "\n    HW Slowdown : Active\n"
		if got := record.Worst(Judge(text, 0)); got != want {
			t.Errorf("Idle is %s: got %s, want %s", idle, got, want)
		}
	}
}

// A job that ran over libibverbs had enough locked memory, whatever NCCL calls that network.
func TestResultsOverVerbsRefuteLockedMemory(t *testing.T) {
	const table = "# size count type redop root time algbw busbw #wrong time algbw busbw #wrong\n" +
		"1048576 262144 float sum -1 100.0 10.49 10.49 0 100.0 10.49 10.49 0\n# Avg bus bandwidth : 10.4858\n"
	for network, want := range map[string]record.Verdict{
		"IB": record.NA, "IBext_v8": record.NA, "NCCL RDMA Plugin v9": record.NA, "Socket": record.Fail,
	} {
		found := Judge("max locked memory (kbytes, -l) 64\n"+
			"n1:7:8 [0] NCCL INFO Channel 00/0 : 0[0] -> 1[0] [send] via NET/"+network+"/0\n"+table, 0)
		at := slices.IndexFunc(found, func(f record.Finding) bool { return f.ID == findingid.Memlock })
		if at < 0 || found[at].Verdict != want {
			t.Errorf("%s: expected %s for locked memory in %+v", network, want, found)
		}
	}
}
