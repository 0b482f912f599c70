package topo

import (
	"io/fs"
	"path"
	"strconv"
	"strings"

	"busbw/rdma"
	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware"
)

// Device is a PCI function, as /sys/bus/pci/devices/ADDRESS shows it. Zero values mean unknown.
type Device struct {
	Address string   // "0000:3b:00.0"
	Path    []string // host bridge, bridges, the device itself: "pci0000:3a", "0000:3a:01.0", "0000:3b:00.0"
	Vendor  uint16
	ID      uint16
	Class   uint32 // 24 bits: 0x030200 is a 3D controller
	NUMA    *int   // nil if the kernel reports −1
	CPUs    string // local CPUs, "0-47,96-143"
	Now     Link   // current state of the upstream link
	Max     Link   // what the device supports
}

// Link is a PCIe link.
type Link struct {
	GTs   float64 // GT/s per lane: 2.5, 5, 8, 16, 32, 64
	Lanes int
}

// Gen returns the PCIe generation, or 0 if unknown.
func (l Link) Gen() int { return hardware.PCIeGeneration(l.GTs) }

// GBps returns the rate per direction after line coding, or 0 if unknown.
func (l Link) GBps() float64 { return hardware.PCIeGbps(l.GTs, l.Lanes) / 8 }

const pciDevices = "sys/bus/pci/devices"

var addressPattern = lazyregexp.New(`^[0-9a-f]{4,8}:[0-9a-f]{2}:[0-9a-f]{2}\.[0-7]$`)

// IsAddress reports whether text names a PCI function as sysfs does.
func IsAddress(text string) bool { return addressPattern.MatchString(text) }

// Addresses returns the sorted addresses of a machine's PCI functions.
func Addresses(root fs.FS) ([]string, error) {
	es, err := fs.ReadDir(root, pciDevices)
	if err != nil {
		return nil, err
	}
	names := sliceutil.Map(es, fs.DirEntry.Name)
	return sliceutil.Filter(names, addressPattern.MatchString), nil
}

// ReadDevice reads a PCI function. If it does not exist, only Address is set.
func ReadDevice(root fs.FS, address string) Device {
	if !addressPattern.MatchString(address) {
		return Device{Address: address}
	}
	d, dir := readIdentity(root, address), path.Join(pciDevices, address)
	if n, err := strconv.Atoi(rdma.ReadAttr(root, dir, "numa_node")); err == nil && n >= 0 {
		d.NUMA = &n
	}
	d.CPUs = rdma.ReadAttr(root, dir, "local_cpulist")
	d.Now = readLink(root, dir, "current")
	d.Max = readLink(root, dir, "max")
	return d
}

// readIdentity reads what a PCI function is, and its place in the tree. That does not access the device.
func readIdentity(root fs.FS, address string) Device {
	d, dir := Device{Address: address}, path.Join(pciDevices, address)
	if to, err := fs.ReadLink(root, dir); err == nil {
		d.Path = treePath(to)
	}
	d.Vendor, d.ID = uint16(readHex(root, dir, "vendor")), uint16(readHex(root, dir, "device"))
	d.Class = uint32(readHex(root, dir, "class"))
	return d
}

// treePath splits a symbolic link of /sys/bus/pci/devices, such as
// "../../../devices/pci0000:3a/0000:3a:01.0/0000:3b:00.0", and returns the part from the host bridge on. On
// Hyper-V, more directories precede the bridge.
func treePath(link string) []string {
	parts := strings.Split(link, "/")
	for i, p := range parts {
		if strings.HasPrefix(p, "pci") && strings.Contains(p, ":") {
			return parts[i:]
		}
	}
	return nil
}

// readLink reads a link; which is "current" or "max".
func readLink(root fs.FS, dir, which string) Link {
	return parseLink(rdma.ReadAttr(root, dir, which+"_link_speed"), rdma.ReadAttr(root, dir, which+"_link_width"))
}

// parseLink parses a link's speed ("16.0 GT/s PCIe", or "16 GT/s" up to Linux 5.6) and width ("16"). A virtual machine
// may report "Unknown", and a width of 0, 255 or 63 (all bits set).
func parseLink(speed, width string) (l Link) {
	speed, _, _ = strings.Cut(speed, " ")
	gts, err1 := strconv.ParseFloat(speed, 64)
	lanes, err2 := strconv.Atoi(width)
	l = Link{gts, lanes}
	if err1 != nil || err2 != nil || l.Gen() == 0 || l.Lanes < 1 || l.Lanes > 32 {
		return Link{}
	}
	return l
}

func readHex(root fs.FS, dir, file string) uint64 {
	v, _ := strconv.ParseUint(strings.TrimPrefix(rdma.ReadAttr(root, dir, file), "0x"), 16, 32)
	return v
}

// Bridges returns the upstream PCI bridges of a device, root port first.
func (d Device) Bridges() []string {
	return sliceutil.Filter(d.ancestors(), addressPattern.MatchString)
}

// IsGPU reports whether a device is an NVIDIA or AMD display controller (class 03) or accelerator (class 12). That
// excludes a server's console adapter.
func (d Device) IsGPU() bool {
	class := d.Class >> 16
	return (class == 0x03 || class == 0x12) && (d.Vendor == vendorNVIDIA || d.Vendor == vendorAMD)
}

// IsDataDirect reports whether a device is the data-direct function of a ConnectX-8.
func (d Device) IsDataDirect() bool { return d.Vendor == vendorMellanox && d.ID == 0x2100 }

// ancestors returns the bridges above a device, host bridge first.
func (d Device) ancestors() []string {
	if len(d.Path) == 0 {
		return nil
	}
	return d.Path[:len(d.Path)-1]
}

// RDMACards returns the addresses of the Mellanox network controllers, whether or not they have a driver.
func RDMACards(root fs.FS) (out []string) {
	const network = 0x02
	all, _ := Addresses(root) // an unreadable bus has none
	for _, address := range all {
		dir := pciDevices + "/" + address
		isCard := readHex(root, dir, "vendor") == vendorMellanox && readHex(root, dir, "class")>>16 == network
		if isCard && !IsVirtualFunction(root, address) {
			out = append(out, address)
		}
	}
	return out
}
