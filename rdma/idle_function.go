package rdma

import (
	"io/fs"
	"path"
	"strconv"

	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/naming"
)

// iffUp is the bit in an interface's flags that "ip link set up" sets (netdevice(7)).
const iffUp = 0x1

// IdleGbps returns the rate of a virtual function's uplinks if they are all up, and the function is only administratively down.
// Otherwise it returns 0. Under Kubernetes, a function waits like that until a pod takes it.
func (r Rail) IdleGbps(root fs.FS) float64 {
	if r.HCA.Physical == "" || r.Port.LinkLayer != naming.Ethernet || r.Port.HasLink() || !isDisabled(root, r.HCA.Name) {
		return 0
	}
	uplinks := r.Port.Bond.Members
	if len(uplinks) == 0 {
		uplinks = readUplinks(root, []string{r.HCA.Physical})
	}
	hasLink := func(m Member) bool { return ReadAttr(root, sysfsInterfaces, m.Name+"/operstate") == "up" }
	if !sliceutil.All(uplinks, hasLink) {
		return 0
	}
	return sliceutil.Sum(Port{Bond: Bond{Members: uplinks}}.Links())
}

// isDisabled reports whether the only interface of an RDMA device is known to be administratively down.
func isDisabled(root fs.FS, device string) bool {
	dir := path.Join(sysfsDevices, device, "device/net")
	names, _ := listDir(root, dir) // in another network namespace, it has none
	if len(names) != 1 {
		return false
	}
	flags, err := strconv.ParseUint(ReadAttr(root, dir, names[0]+"/flags"), 0, 32)
	return err == nil && flags&iffUp == 0
}
