package nodetest

import (
	"fmt"
	"path"
	"strconv"
	"strings"
)

// addBond makes both functions of an adapter members of a bond, which the RDMA port stands for. The port keeps the
// rate of one member (Linux Documentation/networking/bonding.rst).
func (m *Machine) addBond(at string, c NIC, numa int) {
	bond := "sys/devices/virtual/net/" + c.Netdev
	speed := m.Text(at + "/net/" + c.Netdev + "/speed")
	m.Remove(at + "/net/" + c.Netdev)
	m.Link("sys/class/net/"+c.Netdev, bond)
	second := strings.TrimSuffix(at, "0") + "1"
	m.addFunction(second, 0x15b3, int(c.Device), 0x020000, numa, c.Gen, c.Lanes)
	var members []string
	for i, function := range []string{at, second} {
		name := fmt.Sprintf("%sp%d", c.Netdev, i)
		net := m.addInterface(function, name, speed)
		m.Link(net+"/master", bond)
		m.Put(net+"/bonding_slave/mii_status", "up")
		m.Put(net+"/bonding_slave/state", "active")
		m.Put(net+"/bonding_slave/link_failure_count", "0")
		members = append(members, name)
	}
	m.putAll(bond, map[string]string{"operstate": "up", "mtu": "9000", "type": "1", "bonding/mode": "802.3ad 4",
		"bonding/slaves": strings.Join(members, " ")})
}

// addInterface adds an Ethernet interface to a PCI function, and returns its directory.
func (m *Machine) addInterface(function, name, mbps string) string {
	net := function + "/net/" + name
	m.Link("sys/class/net/"+name, net)
	m.Link(net+"/device", function)
	m.putAll(net, map[string]string{"operstate": "up", "mtu": "9000", "type": "1", "speed": mbps})
	return net
}

// An embeddedSwitch describes a NIC in switchdev mode whose planes share one switch.
type embeddedSwitch struct {
	Device        string // the RDMA device of the physical function
	Planes        int
	PortsPerPlane int `yaml:"ports_per_plane"` // the physical function, each possible virtual one, and last the uplink
}

// addSwitchdev adds a physical function with an uplink for each plane, and the virtual function c, which sends over all of them. at is
// the directory of the first function. The attributes are those of NVIDIA's capture of a GB300 tray
// (https://github.com/NVIDIA/k8s-test-infra, tests/hardware-captures/gb300-roce), but there the virtual functions are down.
func (m *Machine) addSwitchdev(at string, c NIC, s embeddedSwitch, n, k int) {
	const firstRepresentors = 32 // keeps their device files apart from those of the other NICs
	m.addHCA(at, NIC{s.Device, c.PCI, c.Netdev + "_rep", c.Card}, n, firstRepresentors+k)
	m.Put(at+"/net/"+c.Netdev+"_rep/phys_port_name", "pf0vf0")
	ports := at + "/infiniband/" + s.Device + "/ports"
	m.Remove(ports)
	for num := 1; num <= s.Planes*s.PortsPerPlane; num++ {
		state, phys := "1: DOWN", "3: Disabled"
		if isFirstVirtual, isUplink := num == 2, num%s.PortsPerPlane == 0; isFirstVirtual || isUplink {
			state, phys = "4: ACTIVE", "5: LinkUp"
		}
		m.putAll(path.Join(ports, strconv.Itoa(num)), map[string]string{"state": state, "phys_state": phys, "rate": c.Rate,
			"link_layer": "Ethernet", "lid": "0x0", "sm_lid": "0x0", "cap_mask": "0x00000000", "pkeys/0": "0xffff",
			"gids/0": "0000:0000:0000:0000:0000:0000:0000:0000"})
	}
	numa, _ := strconv.Atoi(m.Text(at + "/numa_node")) // addFunction has written it
	function := func(i int) string { return strings.TrimSuffix(at, "0") + strconv.Itoa(i) }
	for plane := range s.Planes {
		m.addFunction(function(plane), 0x15b3, int(c.Device), 0x020000, numa, c.Gen, c.Lanes)
		uplink := m.addInterface(function(plane), uplinkOf(c.Netdev, plane), m.Text(at+"/net/"+c.Netdev+"_rep/speed"))
		m.putAll(uplink, map[string]string{"phys_port_name": fmt.Sprint("p", plane), "statistics/rx_crc_errors": "0"})
	}
	virtual := function(s.Planes)
	c.Type, c.Device = "MT4126", 0x101e
	m.addFunction(virtual, 0x15b3, int(c.Device), 0x020000, numa, c.Gen, c.Lanes)
	m.putAll(virtual, map[string]string{"current_link_speed": "Unknown", "current_link_width": "0"})
	m.Link(virtual+"/physfn", at)
	m.Link(at+"/virtfn0", virtual)
	m.addHCA(virtual, c, n, k)
	m.Put(m.Port(c.Name)+"/cap_mask", "0x00010000")
}

// uplinkOf returns the interface of a plane. netdev is that of the virtual function.
func uplinkOf(netdev string, plane int) string { return fmt.Sprintf("%s_p%d", netdev, plane) }

// Interface returns the directory of a network interface.
func (m *Machine) Interface(name string) string {
	link, ok := m.links["sys/class/net/"+name]
	if !ok {
		panic("no interface " + name)
	}
	return path.Join("sys/class/net", link)
}
