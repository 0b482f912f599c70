package topo

import (
	"io/fs"
	"math"
	"path"
	"slices"
	"testing"
	"testing/fstest"

	"busbw/reports/record"
)

// wiredMachine is a sysfs with links of PCIe 3.
type wiredMachine fstest.MapFS

func (m wiredMachine) set(name, text string) { m[name] = &fstest.MapFile{Data: []byte(text + "\n")} }

func (m wiredMachine) link(name, to string) {
	m[name] = &fstest.MapFile{Data: []byte(to), Mode: fs.ModeSymlink}
}

// add adds a PCI function that has trained down to one lane, and returns its path below sys.
func (m wiredMachine) add(parent, address, lanes string) string {
	dir := path.Join(parent, address)
	m.link(path.Join(pciDevices, address), "../../../"+dir)
	for file, text := range map[string]string{"max_link_speed": "8.0 GT/s PCIe", "max_link_width": lanes,
		"current_link_speed": "2.5 GT/s PCIe", "current_link_width": "1", "uevent": "PCI_SLOT_NAME=" + address} {
		m.set(path.Join("sys", dir, file), text)
	}
	return dir
}

func (m wiredMachine) addNIC(parent, address, name, adapter string) {
	function, dir := m.add(parent, address, "16"), "sys/class/infiniband/"+name
	m.link(dir+"/device", "../../../"+function)
	m.link("sys/class/net/"+name+"/device", "../../../"+function)
	m.set(dir+"/sys_image_guid", adapter)
	for file, text := range map[string]string{"state": "4: ACTIVE", "phys_state": "5: LinkUp", "link_layer": "InfiniBand", "lid": "0x5",
		"rate": "100 Gb/sec (4X EDR)"} {
		m.set(dir+"/ports/1/"+file, text)
	}
}

func TestWiring(t *testing.T) {
	const host, x8 = "devices/pci0000:00", 6.986 // GB/s
	twoSlots := func(lanes, secondAdapter string) func(wiredMachine) {
		return func(m wiredMachine) {
			m.addNIC(m.add(host, "0000:00:01.0", lanes), "0000:01:00.0", "a", "1")
			m.addNIC(m.add(host, "0000:00:02.0", lanes), "0000:02:00.0", "b", secondAdapter)
		}
	}
	belowSwitch := func(neighbourClass string) func(wiredMachine) {
		return func(m wiredMachine) {
			up := m.add(m.add(host, "0000:00:01.0", "8"), "0000:01:00.0", "16")
			down := m.add(up, "0000:02:00.0", "16")
			m.addNIC(down, "0000:03:00.0", "a", "1")
			m.addNIC(down, "0000:03:00.1", "b", "1")
			neighbour := m.add(m.add(up, "0000:02:01.0", "4"), "0000:04:00.0", "4")
			m.set("sys/"+neighbour+"/vendor", "0x10de")
			m.set("sys/"+neighbour+"/class", neighbourClass)
		}
	}
	guest := func(m wiredMachine) {
		twoSlots("8", "2")(m)
		m.set("proc/cpuinfo", "flags\t: fpu hypervisor")
	}
	for name, c := range map[string]struct {
		build func(wiredMachine)
		gbps  float64
		by    string
	}{
		"trained down, in two subnets": {twoSlots("16", "2"), 25, ""},
		"narrow slots":                 {twoSlots("8", "2"), 2 * x8, record.NarrowedBySlot},
		"a virtual machine":            {guest, 25, ""},
		"Socket Direct":                {twoSlots("8", "1"), 12.5, record.NarrowedByCable},
		"one card beside a narrow GPU": {belowSwitch("0x030200"), 2 * x8, record.NarrowedBySlot},
		"one card below a chipset":     {belowSwitch("0x010802"), x8, record.NarrowedBySlot},
	} {
		m := wiredMachine{}
		c.build(m)
		w := ReadWiring(fstest.MapFS(m))
		a := record.WiredPort{Name: "a:1", GBps: 12.5, Wiring: w.OfPort("a:1")}
		b := record.WiredPort{Name: "b:1", GBps: 12.5, Wiring: w.OfPort("b:1")}
		if got := record.LineRateOf([]record.WiredPort{a, b, a}); math.Abs(got.GBps-c.gbps) > 0.01 || got.NarrowedBy != c.by {
			t.Errorf("%s: %+v, expected %g GB/s by %q", name, got, c.gbps, c.by)
		}
		if got := w.OfInterface("a"); got.Card != a.Card || got.SlotGBps != a.SlotGBps {
			t.Errorf("%s: the interface has %+v, and its port %+v", name, got, a.Wiring)
		}
	}
}

// Two cards with 16 lanes are below a switch with a GPU. All links have trained down, which must not count.
func TestWiringInHostMemory(t *testing.T) {
	const x8 = 6.986 // GB/s
	for name, c := range map[string]struct {
		uplink, cpuFlags string
		one, both        float64
	}{
		"a narrow uplink":   {"8", "fpu", x8, x8},
		"an equal uplink":   {"16", "fpu", 12.5, 2 * x8},
		"a virtual machine": {"8", "fpu hypervisor", 12.5, 25},
	} {
		m := wiredMachine{}
		m.set("proc/cpuinfo", "flags\t: "+c.cpuFlags)
		up := m.add(m.add("devices/pci0000:00", "0000:00:01.0", c.uplink), "0000:01:00.0", "16")
		m.addNIC(m.add(up, "0000:02:00.0", "16"), "0000:03:00.0", "a", "1")
		m.addNIC(m.add(up, "0000:02:01.0", "16"), "0000:04:00.0", "b", "2")
		gpu := m.add(m.add(up, "0000:02:02.0", "16"), "0000:05:00.0", "16")
		m.set("sys/"+gpu+"/vendor", "0x10de")
		m.set("sys/"+gpu+"/class", "0x030200")
		w := ReadWiring(fstest.MapFS(m))
		var inHost, inGPU []record.WiredPort
		for _, port := range []string{"a:1", "b:1"} {
			inGPU = append(inGPU, record.WiredPort{Name: port, GBps: 12.5, Wiring: w.OfPort(port)})
			inHost = append(inHost, record.WiredPort{Name: port, GBps: 12.5, Wiring: w.OfPort(port).InHostMemory()})
		}
		one, both, direct := record.LineRateOf(inHost[:1]).GBps, record.LineRateOf(inHost).GBps, record.LineRateOf(inGPU).GBps
		if math.Abs(one-c.one) > 0.01 || math.Abs(both-c.both) > 0.01 || direct != 25 {
			t.Errorf("%s: %g and %g GB/s, and %g in GPU memory; expected %g, %g and 25", name, one, both, direct, c.one, c.both)
		}
	}
}

// Two cards with 16 lanes share an uplink with 8. All links have trained down, which must lower no limit.
func TestTopologyHasTheLinksToTheCPUAsBuilt(t *testing.T) {
	for cpuFlags, want := range map[string]float64{"fpu": 56, "fpu hypervisor": 0} {
		m := wiredMachine{}
		m.set("proc/cpuinfo", "flags\t: "+cpuFlags)
		up := m.add(m.add("devices/pci0000:00", "0000:00:01.0", "8"), "0000:01:00.0", "16")
		m.addNIC(m.add(up, "0000:02:00.0", "16"), "0000:03:00.0", "a", "1")
		m.addNIC(m.add(up, "0000:02:01.0", "16"), "0000:04:00.0", "b", "2")
		got := Read("n", Tree{Root: fstest.MapFS(m)}, nil, "")
		SetRoles(&got, Tree{Root: fstest.MapFS(m)}, "")
		if len(got.NICs) != 2 || len(got.Shared) != 1 {
			t.Fatalf("%s: NICs %+v, shared ports %+v", cpuFlags, got.NICs, got.Shared)
		}
		if nic, uplink := got.NICs[1].HostGbps, got.Shared[0].HostGbps; nic != want || uplink != want {
			t.Errorf("%s: %g Gb/s for a NIC, and %g for the uplink; expected %g", cpuFlags, nic, uplink, want)
		}
	}
}

// The NICs are equally far from both GPUs. Each data-direct function is on the switch of one, in the reverse order.
func TestGPUGetsTheNICOfItsDataDirectFunction(t *testing.T) {
	const host = "devices/pci0000:00"
	m := wiredMachine{}
	m.addNIC(m.add(host, "0000:00:01.0", "16"), "0000:01:00.0", "a", "1")
	m.addNIC(m.add(host, "0000:00:02.0", "16"), "0000:02:00.0", "b", "2")
	var gpus []record.GPU
	for _, n := range []string{"3", "4"} {
		up := m.add(m.add(host, "0000:00:0"+n+".0", "16"), "0000:"+n+"0:00.0", "16")
		gpus = append(gpus, record.GPU{PCI: "0000:" + n + "2:00.0"})
		m.add(m.add(up, "0000:"+n+"1:00.0", "16"), gpus[len(gpus)-1].PCI, "16")
		m.add(m.add(up, "0000:"+n+"1:01.0", "16"), "0000:"+n+"3:00.0", "16")
	}
	got := Read("n", Tree{Root: fstest.MapFS(m)}, gpus, "")
	distance := got.Use[0].Path
	PairByDataDirect(&got, Tree{Root: fstest.MapFS(m)}, map[string]string{"a": "0000:43:00.0", "b": "0000:33:00.0"})
	for gpu, nic := range []int{1, 0} {
		if u := got.Use[gpu]; !slices.Equal(u.NICs, []int{nic}) || u.Path != distance {
			t.Errorf("GPU %d has %+v, expected only NIC %d by %s", gpu, u, nic, distance)
		}
	}
}
