package rdma

import (
	"cmp"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/naming"
)

// A NIC in switchdev mode, as on Spectrum-X, has an embedded switch. The RDMA device of its physical function then has a port for
// each port of that switch. These representors take no RC queue pairs, so jobs use a virtual function. If the NIC balances over
// planes, one such device covers all physical functions, and the virtual function sends over all their uplinks, although sysfs
// shows the rate of one (Linux, drivers/infiniband/hw/mlx5/ib_rep.c).

// hasRepresentors reports whether the ports of a device are representors. They lack the connection manager's capability
// (mlx5_query_port_roce). So does the one port of a NIC whose RoCE is turned off, which remains a data port and fails.
func hasRepresentors(root fs.FS, device string, ports int) bool {
	isEthernet := ReadAttr(root, device, "ports/1/link_layer") == naming.Ethernet
	return ports > 1 && isEthernet && ReadAttr(root, device, "ports/1/cap_mask") == "0x00000000"
}

// findUplinks gives each virtual function its embedded switch and, unless it uses a bond, the uplinks of that switch.
func findUplinks(root fs.FS, hcas []HCA) {
	for i := range hcas {
		h := &hcas[i]
		if h.Physical == "" || len(h.Ports) != 1 {
			continue
		}
		isOnAdapter := func(o HCA) bool { return o.Physical == "" && adapterOf(o.PCI) == adapterOf(h.Physical) }
		physical, functions := keep(hcas, isOnAdapter), functionsOf(adapterOf(h.Physical))
		if len(physical) > 1 { // each has a switch of its own
			physical, functions = keep(physical, func(o HCA) bool { return o.PCI == h.Physical }), []string{h.Physical}
		}
		if len(physical) != 1 || !physical[0].Representors {
			continue
		}
		h.EmbeddedSwitch = physical[0].Name
		if uplinks := readUplinks(root, functions); len(uplinks) > 0 && len(h.Ports[0].Bond.Members) == 0 {
			h.Ports[0].Bond = Bond{Name: h.EmbeddedSwitch, Uplinks: true, Members: uplinks}
		}
	}
}

// functionsOf returns the addresses that the PCI functions of an adapter can have.
func functionsOf(adapter string) (addresses []string) {
	const maxFunctions = 8
	for function := range maxFunctions {
		addresses = append(addresses, fmt.Sprintf("%s.%d", adapter, function))
	}
	return addresses
}

// uplinkName matches the phys_port_name of an interface with a cable. That of a virtual function's representor is "pf0vf0".
var uplinkName = regexp.MustCompile(`^p[0-9]+$`)

// readUplinks returns the uplinks of PCI functions. Outside the host's network namespace, there are none.
func readUplinks(root fs.FS, functions []string) (uplinks []Member) {
	for _, address := range functions {
		dir := path.Join("sys/bus/pci/devices", address, "net")
		names, _ := listDir(root, dir) // most of these functions do not exist
		isUplink := func(name string) bool { return uplinkName.MatchString(ReadAttr(root, dir, name+"/phys_port_name")) }
		uplinks = append(uplinks, sliceutil.Map(keep(names, isUplink), func(name string) Member { return readMember(root, name) })...)
	}
	return uplinks
}

// YieldsTo reports whether h is a virtual function whose cables another device stands for: its physical function or, behind an
// embedded switch, a virtual function that is more usable or comes first.
func (h HCA) YieldsTo(other HCA) bool {
	if h.EmbeddedSwitch == "" {
		return h.Physical != "" && other.PCI == h.Physical
	}
	return other.EmbeddedSwitch == h.EmbeddedSwitch && cmp.Or(other.usability()-h.usability(), comparePCI(h.PCI, other.PCI)) > 0
}

// usability ranks a device that this process has and that is up above one that is down, and that above one of another pod.
func (h HCA) usability() int {
	switch {
	case h.Withheld:
		return 0
	case !slices.ContainsFunc(h.Ports, Port.HasLink):
		return 1
	}
	return 2
}
