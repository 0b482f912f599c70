package node

import (
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"busbw/rdma"
)

const (
	interfacesDir = "sys/class/net"
	maxNesting    = 8    // Linux, MAX_NEST_DEV
	softwareGBps  = 1.25 // the 10 Gb/s that veth, netkit, tun and tap claim, whatever they carry
)

// ClaimedRate returns the speed of an interface in GB/s, converted from the Mbit/s of /sys/class/net/*/speed
// (Documentation/ABI/testing/sysfs-class-net), or 0 if it has none. That of a virtual interface may be made up.
func ClaimedRate(root fs.FS, iface string) float64 {
	if iface == "" {
		return 0
	}
	mbit, err := strconv.ParseFloat(rdma.ReadAttr(root, path.Join(interfacesDir, iface), "speed"), 64)
	if err != nil || !(mbit > 0) {
		return 0
	}
	return mbit / 8 / 1000
}

// LineRate returns the rate of the physical ports behind an interface in GB/s. It returns nil if that is unknown, as for a veth
// or virtio interface.
func LineRate(root fs.FS, iface string) *float64 {
	if gbps := physicalRate(root, iface, maxNesting); gbps > 0 {
		return &gbps
	}
	return nil
}

// physicalRate returns the part of an interface's speed that physical ports account for. Linux gives a VLAN the speed of its
// parent, a bond the sum of its active members, and a bridge the speed of its fastest port, even if that is a veth.
func physicalRate(root fs.FS, iface string, depth int) float64 {
	claimed, dir := ClaimedRate(root, iface), path.Join(interfacesDir, iface)
	if claimed == 0 || depth < 0 {
		return 0
	}
	entries, _ := fs.ReadDir(root, dir) // without them, it has neither a device nor lower interfaces
	has := func(name string) bool {
		return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == name })
	}
	isStacked, sum, fastest := false, 0.0, 0.0
	for _, e := range entries {
		if lower, ok := strings.CutPrefix(e.Name(), "lower_"); ok {
			gbps := physicalRate(root, lower, depth-1)
			isStacked, sum, fastest = true, sum+gbps, max(fastest, gbps)
		}
	}
	switch {
	case has("brif"):
		return fastest
	case isStacked: // also Hyper-V's interface, which has the speed of the virtual function below it
		return min(claimed, sum)
	case has("device") && isParavirtual(root, dir), has("tun_flags"):
		return 0
	case !has("device") && claimed == softwareGBps:
		// In a container, a macvlan or VLAN does not show its parent, so that only another speed tells it from a veth.
		return 0
	}
	return claimed
}

// isParavirtual reports whether the speed of an interface is a constant of its driver, or whatever the hypervisor states.
func isParavirtual(root fs.FS, dir string) bool {
	drivers := []string{"DRIVER=virtio_net", "DRIVER=vmxnet3", "DRIVER=hv_netvsc", "DRIVER=ibmveth"}
	uevent := strings.Fields(rdma.ReadAttr(root, dir, "device/uevent"))
	return slices.ContainsFunc(uevent, func(line string) bool { return slices.Contains(drivers, line) })
}
