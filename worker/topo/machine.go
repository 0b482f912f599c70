package topo

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"busbw/rdma"
	"busbw/reports/base/lazyregexp"
	"busbw/reports/record"
)

// Machine says which devices of a machine this process has. A pod or a Slurm step sees all of sysfs, but may use only
// a part. Topologies, checks and inventories all take their devices from here.
type Machine struct {
	HCAs     []rdma.HCA // the RDMA devices that are not hidden, virtual functions included
	HCAErr   error
	Hidden   []record.HiddenDevice
	Lost     []string // addresses of GPUs that are neither listed nor hidden
	BareNICs []Device // RDMA NICs that have no RDMA device, and are not hidden

	OnlyRepresentors []rdma.HCA // NICs in switchdev mode without a virtual function that has an RDMA device

	allHCAs  []rdma.HCA // the hidden ones too
	displays []string   // addresses of the GPUs that are not for computing
}

// ReadMachine sorts the devices below root. gpus are those that the driver lists, and readHCAs is rdma.HCAs or
// rdma.Devices.
func ReadMachine(root fs.FS, gpus []record.GPU, readHCAs func(fs.FS) ([]rdma.HCA, error)) Machine {
	var m Machine
	onBus, _ := ListGPUs(root) // the caller has the reason
	for _, g := range onBus {
		if slices.ContainsFunc(gpus, func(o record.GPU) bool { return o.PCI == g.PCI }) {
			continue
		}
		switch g.State {
		case Hidden:
			m.Hidden = append(m.Hidden, record.HiddenDevice{Class: record.GPUs, Name: g.PCI, PCI: g.PCI, Why: g.Why})
		case NotForComputing:
			m.displays = append(m.displays, g.PCI)
		default:
			m.Lost = append(m.Lost, g.PCI)
		}
	}
	if len(m.Lost) <= len(slices.DeleteFunc(slices.Clone(gpus), func(g record.GPU) bool { return g.PCI != "" })) {
		m.Lost = nil // the driver lists them, without their addresses
	}
	all, err := readHCAs(root)
	if err == nil && hasDeviceFiles(root) {
		err = rdma.MarkHidden(root, all)
	}
	if m.HCAErr = err; err != nil {
		return m
	}
	for _, h := range all {
		switch {
		case !h.Withheld || h.Representors: // no job needs the representors
			m.HCAs = append(m.HCAs, h)
		default:
			m.Hidden = append(m.Hidden, record.HiddenDevice{Class: record.NICs, Name: h.Name, PCI: h.PCI, Why: notGiven})
		}
	}
	m.allHCAs = all
	m.sortBareNICs(root, all)
	m.sortEmbeddedSwitches(root, all)
	return m
}

// Why a device is hidden.
const (
	notGiven = "not given to this process"
	ofGuest  = "given to a virtual machine"
)

// Hides reports whether the device at a PCI address is hidden.
func (m Machine) Hides(address string) bool {
	return slices.ContainsFunc(m.Hidden, func(h record.HiddenDevice) bool { return h.PCI == address })
}

// ComputesOn reports whether a device is a GPU, and not one that only drives a display.
func (m Machine) ComputesOn(d Device) bool {
	return d.IsGPU() && !slices.Contains(m.displays, d.Address)
}

// hasDeviceFiles reports whether a missing device file means anything. A copy of a machine's files usually lacks /dev.
func hasDeviceFiles(root fs.FS) bool {
	_, err := fs.Lstat(root, "dev/null")
	return err == nil
}

// driverOf returns the name of a PCI function's driver, or "".
func driverOf(root fs.FS, address string) string {
	to, err := fs.ReadLink(root, path.Join(pciDevices, address, "driver"))
	if err != nil {
		return ""
	}
	return path.Base(to)
}

// isForGuest reports whether a driver holds its device for a virtual machine. Besides vfio-pci there are variants, such
// as mlx5_vfio_pci.
func isForGuest(driver string) bool { return strings.Contains(driver, "vfio") || driver == "pci-stub" }

var (
	minorLine = lazyregexp.New(`Device Minor:\s*([0-9]+)`)
	gpuFile   = lazyregexp.New(`^nvidia[0-9]+$`)
)

// whyGPUHidden returns why a GPU on the PCI bus does not belong to this process, or "" if it does. A hidden GPU has its
// driver, but its device file is absent or denied.
func whyGPUHidden(root fs.FS, g record.GPU) string {
	driver := driverOf(root, g.PCI)
	if isForGuest(driver) {
		return ofGuest
	}
	if driver != "" && hasDeviceFiles(root) && lacksDeviceFile(root, g) {
		return notGiven
	}
	return ""
}

func lacksDeviceFile(root fs.FS, g record.GPU) bool {
	if g.Vendor == record.AMD {
		files, _ := fs.Glob(root, path.Join(pciDevices, g.PCI, "drm/renderD*"))
		return len(files) > 0 && !rdma.CanUse(root, "dev/dri/"+path.Base(files[0]))
	}
	const known = "proc/driver/nvidia/gpus"
	information := rdma.ReadAttr(root, known, g.PCI+"/information")
	if minor := minorLine.FindStringSubmatch(information); minor != nil {
		return !rdma.CanUse(root, "dev/nvidia"+minor[1])
	}
	// NVIDIA's container runtime leaves only the container's GPUs in procfs. If they account for all device files, none
	// is left for this GPU.
	files, _ := fs.ReadDir(root, "dev")
	files = slices.DeleteFunc(files, func(e fs.DirEntry) bool {
		return !gpuFile.MatchString(e.Name()) || !rdma.CanUse(root, "dev/"+e.Name())
	})
	listed, _ := fs.ReadDir(root, known)
	return information == "" && len(files) <= len(listed)
}

// sortBareNICs sorts the RDMA NICs for which sysfs lists no RDMA device. all includes the hidden RDMA devices.
func (m *Machine) sortBareNICs(root fs.FS, all []rdma.HCA) {
	// A pod may have an RDMA namespace of its own, which lists only its virtual functions.
	hasPhysical := slices.ContainsFunc(all, func(h rdma.HCA) bool { return !IsVirtualFunction(root, h.PCI) })
	isShare := len(all) > len(m.HCAs) || len(all) > 0 && !hasPhysical
	for _, address := range RDMACards(root) {
		if slices.ContainsFunc(all, func(h rdma.HCA) bool { return serves(root, h, address) }) {
			continue
		}
		hidden := record.HiddenDevice{Class: record.NICs, Name: address, PCI: address, Why: notGiven}
		switch {
		case isForGuest(driverOf(root, address)):
			hidden.Why = ofGuest
		case !isShare && !hasUnlistedDevice(root, address):
			m.BareNICs = append(m.BareNICs, ReadDevice(root, address))
			continue
		}
		m.Hidden = append(m.Hidden, hidden)
	}
}

// sortEmbeddedSwitches sorts the NICs in switchdev mode that have no RDMA device for a virtual function.
func (m *Machine) sortEmbeddedSwitches(root fs.FS, all []rdma.HCA) {
	for _, h := range all {
		if !h.Representors || slices.ContainsFunc(all, func(o rdma.HCA) bool { return o.EmbeddedSwitch == h.Name }) {
			continue
		}
		first, _ := fs.ReadLink(root, path.Join(pciDevices, h.PCI, "virtfn0")) // it may have none
		hidden := record.HiddenDevice{Class: record.NICs, Name: h.Name, PCI: h.PCI, Why: notGiven}
		switch function := path.Base(first); {
		case first != "" && isForGuest(driverOf(root, function)):
			hidden.Why = ofGuest
		case first == "" || !hasUnlistedDevice(root, function):
			m.OnlyRepresentors = append(m.OnlyRepresentors, h)
			continue
		}
		m.Hidden = append(m.Hidden, hidden)
	}
}

// HasBareNIC reports whether a machine that lists no RDMA device has an RDMA NIC, other than those of a guest or another namespace.
func HasBareNIC(root fs.FS) bool {
	var m Machine
	m.sortBareNICs(root, nil)
	return len(m.BareNICs) > 0
}

// hasUnlistedDevice reports whether a NIC has an RDMA device that this process cannot list. Its directory is empty in
// other RDMA namespaces.
func hasUnlistedDevice(root fs.FS, address string) bool {
	devices, err := fs.ReadDir(root, path.Join(pciDevices, address, "infiniband"))
	_, noList := fs.Stat(root, "sys/class/infiniband")
	return err == nil && (len(devices) == 0 || noList != nil)
}

// serves reports whether h stands for the physical function at address. A bond, or a device with several ports, stands
// for the other functions of its card too.
func serves(root fs.FS, h rdma.HCA, address string) bool {
	own := PhysicalFunction(root, h.PCI)
	if own == address {
		return true
	}
	masters, _ := fs.Glob(root, path.Join(pciDevices, address, "net/*/master"))
	isJoint := len(h.Ports) > 1 || h.Representors || strings.Contains(h.Name, "bond") || len(masters) > 0
	return isJoint && record.Device{PCI: own}.Card() == record.Device{PCI: address}.Card()
}

// IsVirtualFunction reports whether a PCI function is a virtual function of a device in this machine. Inside a
// guest, a virtual function looks like a physical one.
func IsVirtualFunction(root fs.FS, address string) bool {
	if !addressPattern.MatchString(address) {
		return false
	}
	_, err := fs.Lstat(root, path.Join(pciDevices, address, "physfn"))
	return err == nil
}

// PhysicalFunction returns the function that has the PCIe link of the one at address: itself, unless it is virtual.
func PhysicalFunction(root fs.FS, address string) string {
	if to, err := fs.ReadLink(root, path.Join(pciDevices, address, "physfn")); err == nil && addressPattern.MatchString(path.Base(to)) {
		return path.Base(to)
	}
	return address
}

// IsSpare reports whether h is a virtual function of a NIC for which this process has another device.
func (m Machine) IsSpare(h rdma.HCA) bool { return slices.ContainsFunc(m.HCAs, h.YieldsTo) }

// DescribeHidden names hidden devices: "GPU 0000:73:00.0 and NIC mlx5_4: not given to this process".
func DescribeHidden(hidden []record.HiddenDevice) string {
	var parts []string
	for _, why := range []string{notGiven, ofGuest} {
		var kinds []string
		for _, kind := range []struct {
			class record.DeviceClass
			word  string
		}{{record.GPUs, "GPU"}, {record.NICs, "NIC"}} {
			var names []string
			for _, h := range hidden {
				if h.Why == why && h.Class == kind.class {
					names = append(names, h.Name)
				}
			}
			if len(names) > maxNamed {
				names = append(names[:maxNamed], fmt.Sprintf("%d more", len(names)-maxNamed))
			}
			if names != nil {
				kinds = append(kinds, kind.word+" "+strings.Join(names, ", "))
			}
		}
		if kinds != nil {
			parts = append(parts, strings.Join(kinds, " and ")+": "+why)
		}
	}
	return strings.Join(parts, "; ")
}

// maxNamed bounds a list of names. A host may have hundreds of virtual functions.
const maxNamed = 16
