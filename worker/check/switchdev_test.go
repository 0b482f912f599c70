package check

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// A switchdevBoard has two GPUs, each beside a NIC in switchdev mode with four planes of 200 Gb/s.
type switchdevBoard struct{ board }

func (b *switchdevBoard) dir(nic, function int) string {
	return path.Join(b.down(nic, 1), fmt.Sprintf("0000:%x4:00.%d", nic, function))
}

// roce adds a RoCE device with some ports to a function.
func (b *switchdevBoard) roce(nic, function int, name, capabilities string, ports int) {
	dir := b.dir(nic, function)
	b.nic(path.Dir(dir), path.Base(dir), name, 200)
	b.put("%[1]s/vendor: 0x15b3\n%[1]s/device: 0x1023", dir)
	for num := 1; num <= ports; num++ {
		port := fmt.Sprintf("%s/infiniband/%s/ports/%d", dir, name, num)
		b.put("%[1]s/link_layer: Ethernet\n%[1]s/cap_mask: %[2]s\n%[1]s/state: 4: ACTIVE\n%[1]s/rate: 200 Gb/sec (2X NDR)", port, capabilities)
	}
}

func (b *switchdevBoard) virtual(nic, function, physical int, name string) {
	b.roce(nic, function, name, "0x00010000", 1)
	b.put("%s/physfn -> ../%s", b.dir(nic, function), path.Base(b.dir(nic, physical)))
}

func (b *switchdevBoard) uplink(nic, plane int, state string) {
	name, dir := fmt.Sprintf("eth%dp%d", nic, plane), b.dir(nic, plane)
	b.put("%s/vendor: 0x15b3", b.function(path.Dir(dir), path.Base(dir), "0x020000"))
	b.put("sys/class/net/%s -> ../../%s/net/%[1]s", name, strings.TrimPrefix(dir, "sys/"))
	b.put("%[1]s/phys_port_name: p%[2]d\n%[1]s/operstate: %[3]s\n%[1]s/speed: 200000", dir+"/net/"+name, plane, state)
}

// newSwitchdevBoard adds the uplinks. add gives each NIC its RDMA devices.
func newSwitchdevBoard(planes int, add func(b *switchdevBoard, nic int)) *switchdevBoard {
	b := &switchdevBoard{board{gts: "64.0"}}
	for nic := range 2 {
		b.gpu(b.down(nic, 0), fmt.Sprintf("0000:%x3:00.0", nic), "NVIDIA B300")
		for plane := range planes {
			b.uplink(nic, plane, "up")
		}
		b.put("%s/net/rep%d/phys_port_name: pf0vf0", b.dir(nic, 0), nic)
		add(b, nic)
	}
	return b
}

// sharedSwitch gives a NIC one embedded switch for all planes, and a virtual function.
func sharedSwitch(b *switchdevBoard, nic int) {
	b.roce(nic, 0, fmt.Sprint("rep", nic), "0x00000000", 12)
	b.virtual(nic, 4, 0, fmt.Sprint("vf", nic))
}

// switchPerPlane gives each plane an embedded switch and a virtual function.
func switchPerPlane(planes int) func(*switchdevBoard, int) {
	return func(b *switchdevBoard, nic int) {
		for plane := range planes {
			b.roce(nic, plane, fmt.Sprintf("rep%d_%d", nic, plane), "0x00000000", 3)
			b.virtual(nic, 4+plane, plane, fmt.Sprintf("vf%d_%d", nic, plane))
		}
	}
}

// findingsAbout returns the warnings and failures with some ids.
func findingsAbout(t *testing.T, b *board, o Options, ids ...string) []record.Finding {
	return sliceutil.Filter(Run(t.Context(), b.node(t), o), func(f record.Finding) bool {
		return (f.Verdict == record.Fail || f.Verdict == record.Warn) && slices.Contains(ids, f.ID)
	})
}

func TestSwitchdev(t *testing.T) {
	const bothNICs = "vf0 800/0, vf1 800/0"
	onlyOneVirtual := func(b *switchdevBoard, nic int) {
		if b.roce(nic, 0, fmt.Sprint("rep", nic), "0x00000000", 12); nic == 0 {
			b.virtual(nic, 4, 0, "vf0")
		}
	}
	secondPortWithoutVirtual := func(b *switchdevBoard, nic int) {
		switchPerPlane(1)(b, nic)
		b.roce(nic, 1, fmt.Sprintf("rep%d_1", nic), "0x00000000", 3)
	}
	for _, c := range []struct {
		name     string
		planes   int
		add      func(*switchdevBoard, int)
		change   func(*switchdevBoard)
		data     string // name, Gb/s and Gb/s of the adapter
		findings string
	}{
		{name: "four planes", planes: 4, add: sharedSwitch, data: bothNICs},
		{name: "a dead plane", planes: 4, add: sharedSwitch, change: func(b *switchdevBoard) { b.uplink(1, 2, "down") },
			data: "vf0 800/0, vf1 600/0", findings: "fail vf1 port 1 plane eth1p2, warn vf1 port 1"},
		{name: "a plane is dead on all NICs", planes: 4, add: sharedSwitch,
			change: func(b *switchdevBoard) { b.uplink(0, 3, "down"); b.uplink(1, 3, "down") },
			data:   "vf0 600/0, vf1 600/0", findings: "fail vf0 port 1 plane eth0p3, fail vf1 port 1 plane eth1p3"},
		{name: "the only uplink is dead", planes: 1, add: sharedSwitch, change: func(b *switchdevBoard) { b.uplink(1, 0, "down") },
			data: "vf0 200/0, vf1 200/0", findings: "fail vf1 port 1 uplink eth1p0"},
		{name: "further virtual functions", planes: 4, add: sharedSwitch, data: bothNICs,
			change: func(b *switchdevBoard) { b.virtual(0, 5, 0, "spare0"); b.virtual(1, 5, 1, "spare1") }},
		{name: "the first one is idle", planes: 4, add: sharedSwitch, data: "spare0 800/0, vf1 800/0",
			change: func(b *switchdevBoard) { b.virtual(0, 5, 0, "spare0"); b.unplug(b.down(0, 1), "0000:04:00.4", "vf0") }},
		{name: "a switch for each plane", planes: 4, add: switchPerPlane(4),
			data: "vf0_0 200/800, vf0_1 200/800, vf0_2 200/800, vf0_3 200/800, vf1_0 200/800, vf1_1 200/800, vf1_2 200/800, vf1_3 200/800"},
		{name: "one of those is dead", planes: 2, add: switchPerPlane(2), change: func(b *switchdevBoard) { b.uplink(0, 1, "down") },
			data: "vf0_0 200/0, vf0_1 200/0, vf1_0 200/0, vf1_1 200/0", findings: "fail vf0_1 port 1 uplink eth0p1"},
		{name: "a NIC lacks its virtual function", planes: 4, add: onlyOneVirtual, data: "vf0 800/0", findings: "fail NIC 0000:14:00.0"},
		{name: "it has no link either", planes: 1, add: onlyOneVirtual, change: func(b *switchdevBoard) { b.uplink(1, 0, "down") },
			data: "vf0 200/0", findings: "fail NIC 0000:14:00.0"},
		{name: "it is of another model", planes: 4, add: onlyOneVirtual, data: "vf0 800/0", findings: "warn NIC 0000:14:00.0",
			change: func(b *switchdevBoard) { b.put("%s/device: 0xa2dc", b.dir(1, 0)) }},
		{name: "it is on another board", planes: 4, add: onlyOneVirtual, data: "vf0 800/0", findings: "warn NIC 0000:14:00.0",
			change: func(b *switchdevBoard) { b.put("%s/infiniband/rep1/board_id: MT_0000000884", b.dir(1, 0)) }},
		{name: "all NICs lack it", planes: 4, findings: "fail NIC 0000:04:00.0, fail NIC 0000:14:00.0",
			add: func(b *switchdevBoard, nic int) { b.roce(nic, 0, fmt.Sprint("rep", nic), "0x00000000", 12) }},
		{name: "a pod has it", planes: 4, add: onlyOneVirtual, data: "vf0 800/0", change: func(b *switchdevBoard) {
			b.put("%s/virtfn0 -> ../0000:14:00.4", b.dir(1, 0))
			b.put("%s/physfn -> ../0000:14:00.0", b.function(b.down(1, 1), "0000:14:00.4", "0x020000"))
			b.put("%s/driver -> ../vfio-pci", b.dir(1, 4))
		}},
		{name: "a second port without one", planes: 2, add: secondPortWithoutVirtual, change: func(b *switchdevBoard) { b.uplink(0, 1, "down") },
			data: "vf0_0 200/0, vf1_0 200/0", findings: "fail NIC 0000:14:00.1"},
		{name: "RoCE is off on a plain NIC", planes: 1, data: "off0 200/0, off1 200/0",
			add: func(b *switchdevBoard, nic int) { b.roce(nic, 0, fmt.Sprint("off", nic), "0x00000000", 1) }},
	} {
		b := newSwitchdevBoard(c.planes, c.add)
		if c.change != nil {
			c.change(b)
		}
		data := sliceutil.Map(sliceutil.Filter(b.node(t).Topology().NICs, record.NIC.Works), func(n record.NIC) string {
			return fmt.Sprintf("%s %g/%g", n.Name, *n.Gbps, n.AdapterGbps)
		})
		found := findingsAbout(t, &b.board, Options{}, findingid.RDMAPortState, findingid.RDMAPortRate, findingid.NICDriver)
		findings := sliceutil.Map(found, func(f record.Finding) string { return fmt.Sprint(f.Verdict, " ", f.Subject) })
		if strings.Join(data, ", ") != c.data || strings.Join(findings, ", ") != c.findings {
			t.Errorf("%s: data ports %q, findings %q", c.name, data, findings)
		}
	}
}

// NCCL takes representors for ports. The printed setting keeps it from them, and hides no dead plane.
func TestNCCLIsKeptFromRepresentors(t *testing.T) {
	b := newSwitchdevBoard(4, sharedSwitch)
	for _, list := range []string{"", "rep0,vf0,vf1"} {
		found := findingsAbout(t, &b.board, withHCA(list), findingid.OtherPorts, findingid.RDMAPortState)
		if len(found) != 1 || found[0].Verdict != record.Warn || !strings.Contains(found[0].Remedy, "NCCL_IB_HCA='=vf0,vf1'") {
			t.Errorf("NCCL_IB_HCA=%s: %+v", list, found)
		}
	}
	b.uplink(1, 0, "down")
	found := findingsAbout(t, &b.board, withHCA("=vf0,vf1"), findingid.OtherPorts, findingid.RDMAPortState)
	if len(found) != 1 || found[0].Verdict != record.Fail || found[0].Device.Name != "vf1" {
		t.Errorf("after the advice: %+v", found)
	}
}
