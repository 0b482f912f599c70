package nodetest

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
)

// A description is a file in testdata/machines: a healthy real machine, and what busbw must say about it. GUIDs, boards, IP addresses
// and the bridges' addresses are made up in all of them.
type description struct {
	name string

	Title         string
	Sources       []string
	DataPortsFrom string `yaml:"data_ports_from"` // what shows that the NICs with ForGPUs carry the data
	MadeUp        string `yaml:"made_up"`         // what the sources do not show
	Profile       string // the built-in profile for this hardware, if there is one
	Guest         bool
	Bridges       describedLink            // the link of every bridge, if a hypervisor invents it
	Uplinks       map[string]describedLink // to the CPU, by the name of a switch; by default, as fast as its devices
	HostGbps      float64                  `yaml:"host_gbps"` // what the links between a data NIC and the CPU carry, if a source shows them
	LineGbps      float64                  `yaml:"line_gbps"`
	Excused       map[string]string        // the cases of TestRealMachines that one node cannot decide, with the reason

	GPU   describedGPU
	GPUs  []position
	Cards map[string]describedCard
	NICs  []describedNIC
}

type describedLink struct{ Gen, Lanes int }

type describedGPU struct {
	Product              string
	Device               uint16
	AMD                  bool
	CC, Gen, Links, MBps int
	Driver               string // lines of fakenvml.conf
}

// A position is the place of a device in the PCI tree. By default, it has a root port of its own.
type position struct {
	PCI        string
	NUMA       int
	Switches   string // names of the PCIe switches above it, from the top: "s0/g"
	Flat       bool   // it has no bridge above it
	DataDirect string `yaml:"data_direct"` // the address of the function that joins this GPU and NIC
}

type describedCard struct {
	Type             string // hca_type, which only Mellanox's drivers show
	Vendor, Device   uint16 // the default vendor is Mellanox
	Gen, Lanes, Gbps int
	Ethernet         bool
}

type describedNIC struct {
	Name      string
	Position  position `yaml:",inline"`
	Card      string
	ForGPUs   []int `yaml:"for_gpus"` // of a data port, the GPUs that may be paired with it
	Uncabled  bool
	Switchdev *embeddedSwitch // Name is then the virtual function
}

func (c describedNIC) netdev() string { return "net_" + c.Name }

func readDescription(t *testing.T, file string) *description {
	t.Helper()
	d := &description{name: strings.TrimSuffix(filepath.Base(file), ".yaml")}
	text, err := os.ReadFile(file)
	if err == nil {
		err = yaml.UnmarshalWithOptions(text, d, yaml.Strict())
	}
	if err != nil || len(d.Sources) == 0 || d.DataPortsFrom == "" {
		t.Fatalf("%s: expected a description with sources and data_ports_from: %v", file, err)
	}
	return d
}

func described(t *testing.T, name string) *description {
	t.Helper()
	return readDescription(t, "testdata/machines/"+name+".yaml")
}

// machine returns healthy machine number n.
func (d *description) machine(n int) *Machine {
	g := d.GPU
	p := &Platform{Name: d.name, Title: d.Title, Profile: d.Profile, Guest: d.Guest, CPU: CPU{Model: xeon.Model}, addDevices: d.addDevices,
		GPU: GPU{AMD: g.AMD, Product: g.Product, Device: g.Device, CC: g.CC, Gen: g.Gen, Links: g.Links, MBps: g.MBps, RemoteEnd: g.Driver,
			MiB: h100.MiB, Watts: h100.Watts, MHz: h100.MHz}}
	const cpusPerNode = 8
	for node := range 1 + slices.MaxFunc(d.GPUs, func(a, b position) int { return a.NUMA - b.NUMA }).NUMA {
		p.CPU.Nodes = append(p.CPU.Nodes, fmt.Sprintf("%d-%d", node*cpusPerNode, (node+1)*cpusPerNode-1))
	}
	if strings.Contains(g.Driver, "clique=") {
		p.CPU.Model, p.Files = "", gb200.Files
	}
	return New(p, n)
}

func (d *description) addDevices(m *Machine, n int) {
	tree := pciTree{m: m, d: d, bridges: map[string]string{}, usedBuses: map[string]bool{}}
	for _, g := range d.GPUs {
		tree.usedBuses[busOf(g.PCI)], tree.usedBuses[busOf(cmp.Or(g.DataDirect, g.PCI))] = true, true
	}
	for _, c := range d.NICs {
		tree.usedBuses[busOf(c.Position.PCI)] = true
	}
	for _, g := range d.GPUs {
		tree.addGPU(g)
	}
	for k, c := range d.NICs {
		tree.addNIC(c, n, k)
	}
}

func busOf(address string) string { return address[:len("0000:00")] }

// A pciTree adds the devices of a description, and the bridges above them.
type pciTree struct {
	m         *Machine
	d         *description
	bridges   map[string]string // directories, by the names on the way to them
	usedBuses map[string]bool
}

// place returns the directory of a device, and adds the bridges above it that are still missing.
func (t pciTree) place(p position, gen, lanes int) string {
	at, key := "sys/devices/pci"+busOf(p.PCI), ""
	if p.Flat {
		return path.Join(at, p.PCI)
	}
	var names []string
	for name := range strings.FieldsFuncSeq(p.Switches, func(r rune) bool { return r == '/' }) {
		names = append(names, "above "+name, "upstream port")
	}
	names = append(names, "above "+strings.TrimSuffix(p.PCI, path.Ext(p.PCI)))
	for i, name := range names {
		if key += "/" + name; t.bridges[key] == "" {
			bus := t.freeBus(p.PCI)
			if i == 0 {
				at = "sys/devices/pci" + bus
			}
			t.bridges[key] = path.Join(at, bus+":00.0")
			link := describedLink{max(gen, t.d.GPU.Gen), 16}
			if i == len(names)-1 {
				link.Gen, link.Lanes = gen, lanes
			}
			if top, _, _ := strings.Cut(p.Switches, "/"); i < 2 { // the root port and the first upstream port
				link = cmp.Or(t.d.Uplinks[top], link)
			}
			link = cmp.Or(t.d.Bridges, link)
			t.m.addFunction(t.bridges[key], 0x1000, 0xc030, 0x060400, p.NUMA, link.Gen, link.Lanes)
		}
		at = t.bridges[key]
	}
	return path.Join(at, p.PCI)
}

// freeBus takes an unused bus in the domain of an address.
func (t pciTree) freeBus(address string) string {
	for number := 0; ; number++ {
		if bus := fmt.Sprintf("%s:%02x", address[:len("0000")], number); !t.usedBuses[bus] {
			t.usedBuses[bus] = true
			return bus
		}
	}
}

func (t pciTree) addGPU(g position) {
	vendor, class, gen := 0x10de, 0x030200, t.d.GPU.Gen
	if t.d.GPU.AMD {
		vendor, class = 0x1002, 0x120000
	}
	t.m.addFunction(t.place(g, gen, 16), vendor, int(t.d.GPU.Device), class, g.NUMA, gen, 16)
	t.m.gpus = append(t.m.gpus, g.PCI)
	if g.DataDirect == "" {
		return
	}
	top, inner, _ := strings.Cut(g.Switches, "/")
	function := t.place(position{PCI: g.DataDirect, NUMA: g.NUMA, Switches: top}, gen, 16)
	t.m.addFunction(function, 0x15b3, 0x2100, 0x080100, g.NUMA, gen, 16)
	root, aboveGPU := t.bridges["/above "+top], t.bridges["/above "+top+"/upstream port/above "+inner]
	for bridge, acs := range map[string]uint16{root: 0x1c, path.Dir(function): 0x19, aboveGPU: 0x15} { // as rdma_topo sets them
		t.m.SetConfig(bridge, 512, 4096, acs, true)
	}
}

func (t pciTree) addNIC(c describedNIC, n, k int) {
	m, card, class := t.m, t.d.Cards[c.Card], 0x020700
	if card.Ethernet {
		class = 0x020000
	}
	at := t.place(c.Position, card.Gen, card.Lanes)
	m.addFunction(at, int(cmp.Or(card.Vendor, 0x15b3)), int(card.Device), class, c.Position.NUMA, card.Gen, card.Lanes)
	nic := NIC{c.Name, c.Position.PCI, c.netdev(),
		Card{card.Type, ndr.Firmware, c.Card, card.Device, sysfsRate(card.Gbps), card.Ethernet, card.Gen, card.Lanes}}
	if c.Switchdev != nil {
		m.addSwitchdev(at, nic, *c.Switchdev, n, k)
	} else {
		m.addHCA(at, nic, n, k)
	}
	if card.Type == "" {
		m.Remove(at + "/infiniband/" + c.Name + "/hca_type")
		m.Remove(at + "/infiniband/" + c.Name + "/board_id")
	}
	if c.Position.DataDirect != "" {
		m.files[m.Port(c.Name)+"/data_direct"] = strings.TrimPrefix(m.PCI(c.Position.DataDirect), "sys") // read by the fake libmlx5
	}
	m.Put(m.Interface(c.netdev())+"/carrier_up_count", "1")
	if c.Uncabled {
		c.unplug(m)
		m.Put(m.Interface(c.netdev())+"/carrier_up_count", "0")
		m.Put(m.Port(c.Name)+"/counters/link_downed", "0")
	}
}

// sysfsRate returns the rate of a port with four lanes.
func sysfsRate(gbps int) string { return fmt.Sprintf("%d Gb/sec (4X)", gbps) }

// unplug takes a port down. Its address goes with the carrier, as under systemd-networkd.
func (c describedNIC) unplug(m *Machine) {
	port, net := m.Port(c.Name), m.Interface(c.netdev())
	m.putAll(port, map[string]string{"state": "1: DOWN", "phys_state": "3: Disabled", "rate": sysfsRate(10)})
	m.putAll(net, map[string]string{"operstate": "down", "speed": "-1"})
	for _, row := range []string{"2", "3"} {
		m.Put(port+"/gids/"+row, "0000:0000:0000:0000:0000:0000:0000:0000")
	}
}

// slowDown halves the rate of a port, or of its first plane.
func (d *description) slowDown(m *Machine, c describedNIC) {
	gbps := d.Cards[c.Card].Gbps / 2
	if c.Switchdev != nil {
		m.Put(m.Interface(uplinkOf(c.netdev(), 0))+"/speed", fmt.Sprint(1000*gbps))
		return
	}
	m.Put(m.Port(c.Name)+"/rate", sysfsRate(gbps))
}
