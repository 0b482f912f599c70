package topo

import (
	"testing"
	"testing/fstest"
)

func TestIsGuest(t *testing.T) {
	const (
		arm      = "processor\t: 0\nFeatures\t: fp asimd atomics\n"
		x86      = "processor\t: 0\nflags\t\t: fpu tsc\n"
		x86Guest = "processor\t: 0\nflags\t\t: fpu hypervisor tsc\n"
		kvm      = "sys/class/misc/kvm"
		tree     = "sys/firmware/devicetree/base/compatible"
	)
	for _, c := range []struct {
		cpuinfo, vendor, product, file string
		want                           bool
	}{
		{x86Guest, "", "", "", true},
		{x86, "Google", "Google Compute Engine", "", false},
		{arm, "", "", "", false},
		{arm, "NVIDIA", "GB200 NVL", kvm, false},
		{arm, "Oracle Corporation", "ORACLE SERVER", "", false},
		{arm, "Microsoft Corporation", "C4A14", "", false},
		{arm, "Microsoft Corporation", "Virtual Machine", "", true},
		{arm, "QEMU", "KVM Virtual Machine", kvm, true}, // nested virtualization
		{arm, "Red Hat", "KVM", "", true},
		{arm, "Amazon EC2", "p6e-gb200.36xlarge", "", true},
		{arm, "Amazon EC2", "g5g.metal", "", false},
		{arm, "Amazon EC2", "c8g.metal-48xl", "", false},
		{arm, "Google", "Google Compute Engine", "", true},
		{arm, "Google", "Google Compute Engine", kvm, false},
		{arm, "", "", tree, true},
	} {
		root := fstest.MapFS{"proc/cpuinfo": {Data: []byte(c.cpuinfo)},
			"sys/class/dmi/id/sys_vendor": {Data: []byte(c.vendor + "\n")}, "sys/class/dmi/id/product_name": {Data: []byte(c.product + "\n")}}
		if c.file != "" {
			root[c.file] = &fstest.MapFile{Data: []byte("linux,dummy-virt\x00")}
		}
		if got := IsGuest(root); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
