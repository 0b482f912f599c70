package topo

import (
	"io/fs"
	"slices"
	"strings"

	"busbw/rdma"
	"busbw/reports/base/lazyregexp"
	"busbw/reports/record"
)

// x86Flags matches the line of /proc/cpuinfo that only x86 has. arm64 calls it "Features".
var x86Flags = lazyregexp.New(`(?m)^flags\s*:`)

// IsGuest reports whether a machine is virtual. x86 has a CPU flag for that. On arm64, the firmware's names decide.
func IsGuest(root fs.FS) bool {
	cpuinfo := rdma.ReadAttr(root, "proc", "cpuinfo")
	if hasFlag := strings.Contains(cpuinfo, " hypervisor"); hasFlag || x86Flags.MatchString(cpuinfo) {
		return hasFlag
	}
	vendor, product := rdma.ReadAttr(root, "sys/class/dmi/id", "sys_vendor"), rdma.ReadAttr(root, "sys/class/dmi/id", "product_name")
	isNamed := func(names ...string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(vendor, name) || strings.HasPrefix(product, name) })
	}
	switch {
	case isNamed("QEMU", "KVM", "Virtual Machine", "VMware", "Xen", "OpenStack", "KubeVirt", "Cloud Hypervisor"): // the third is Hyper-V's
		return true
	case isNamed("Amazon EC2"): // the product is the instance type, such as c7g.metal or c8g.metal-48xl
		return !strings.Contains(product, ".metal")
	case isNamed("Google Compute Engine", "Alibaba Cloud ECS"): // their bare-metal instances have the same names
		return !canHostGuests(root)
	}
	return strings.Contains(rdma.ReadAttr(root, "sys/firmware/devicetree/base", "compatible"), "linux,dummy-virt") // QEMU without ACPI
}

// canHostGuests reports whether KVM has started. On arm64 it is built into the kernel, and starts only at the hypervisor's
// exception level.
func canHostGuests(root fs.FS) bool {
	_, err := fs.Lstat(root, "sys/class/misc/kvm")
	return err == nil
}

// IsLoneGuestGPU reports whether gpus is the only GPU of a virtual machine, and has no NVLink in use. It has no peer, so the
// host may disable its links. The driver then lists them as inactive, or lists none, as 580.178.04 did on an H200.
func IsLoneGuestGPU(root fs.FS, gpus []record.GPU) bool {
	if len(gpus) != 1 {
		return false
	}
	up, down, known := countUpLinks(gpus[0])
	if up > 0 || len(down) == 0 && !known || !IsGuest(root) {
		return false
	}
	onBus, _ := GPUs(root) // a sandbox shows no bus
	return len(onBus) <= 1
}
