package rdma

import (
	"io/fs"
	"path"
	"slices"
	"strconv"

	"busbw/reports/hardware/naming"
)

// WasInUse tells a port that has lost its link from a spare one that was never cabled. It reports whether the port has had a link
// since its driver started, or has an address. Neither is enough alone: a reboot clears the counters, and a network manager may
// remove the address with the carrier.
func (r Rail) WasInUse(root fs.FS) bool {
	const downed = "link_downed"
	counters, _ := readCounters(root, r.HCA, r.Port.Num, func(name string) bool { return name == downed }) // it may have none
	if counters[downed] > 0 {
		return true
	}
	device := path.Join(sysfsDevices, r.HCA.Name)
	port := path.Join(device, "ports", strconv.Itoa(r.Port.Num))
	interfaces := path.Join(device, "device/net")
	hadCarrier := func(name string) bool {
		isOfPort := len(r.HCA.Ports) == 1 || readCount(root, interfaces, name+"/dev_port") == r.Port.Num-1
		return isOfPort && readCount(root, interfaces, name+"/carrier_up_count") > 0
	}
	if names, _ := listDir(root, interfaces); slices.ContainsFunc(names, hadCarrier) { // a port may have no interface
		return true
	}
	if isRoCE := r.Port.LinkLayer == naming.Ethernet && !r.HCA.IWARP; !isRoCE { // other GIDs are not addresses
		return false
	}
	gids, _ := readGIDs(root, port) // an unreadable table shows no address
	return slices.ContainsFunc(gids, func(g GID) bool { return g.Addr.IsGlobalUnicast() })
}

// readCount returns the number in a file, or 0 if it has none.
func readCount(root fs.FS, dir, file string) int {
	n, _ := strconv.Atoi(ReadAttr(root, dir, file))
	return n
}
