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

// addPlanes turns the port of a device into four planes, each on a network of its own: ports 3, 6, 9 and 12. The
// others are disabled.
func (m *Machine) addPlanes(at string, c NIC, n, k int) {
	ports := at + "/infiniband/" + c.Name + "/ports"
	first := map[string]string{}
	for name, text := range m.files {
		if file, ok := strings.CutPrefix(name, ports+"/1/"); ok {
			first[file] = text
		}
	}
	speed := m.Text(at + "/net/" + c.Netdev + "/speed")
	for _, old := range []string{ports + "/1", at + "/net/" + c.Netdev, "sys/class/net/" + c.Netdev} {
		m.Remove(old)
	}
	for num := 1; num <= 12; num++ {
		port, plane := path.Join(ports, strconv.Itoa(num)), num/3-1
		for file, text := range first {
			if num%3 == 0 || !strings.HasPrefix(file, "gid") && !strings.Contains(file, "counters") {
				m.files[port+"/"+file] = text
			}
		}
		if num%3 != 0 {
			m.Put(port+"/state", "1: DOWN")
			m.Put(port+"/phys_state", "3: Disabled")
			continue
		}
		name := fmt.Sprintf("%s_p%d", c.Netdev, plane)
		m.addInterface(at, name, speed)
		for row := range 4 {
			m.Put(fmt.Sprintf("%s/gid_attrs/ndevs/%d", port, row), name)
			if row >= 2 {
				m.Put(fmt.Sprintf("%s/gids/%d", port, row), fmt.Sprintf("0000:0000:0000:0000:0000:ffff:0a%02x:%02x%02x", k+2, plane, n))
			}
		}
	}
}
