package node

import (
	"strings"
	"testing"
	"testing/fstest"
)

func TestOnlyPhysicalPortsHaveALineRate(t *testing.T) {
	interfaces := []struct {
		name, mbit, driver, entries string
		gbps                        float64 // 0: unknown
	}{
		{"eno1", "1000", "igb", "", 1},
		{"eno2", "1000", "igb", "", 1},
		{"ten", "10000", "ixgbe", "", 10},
		{"vf", "100000", "mlx5_core", "", 100},
		{"down", "-1", "igb", "", 0},
		{"veth0", "10000", "", "", 0},
		{"veth1", "10000", "", "", 0},
		{"tap0", "10", "", "tun_flags", 0},
		{"virtio", "25000", "virtio_net", "", 0},
		{"vmware", "10000", "vmxnet3", "", 0},
		{"hyperv", "50000", "hv_netvsc", "", 0},
		{"accelerated", "100000", "hv_netvsc", "lower_vf", 100},
		{"macvlan-in-pod", "200000", "", "", 200},
		{"bond", "2000", "", "lower_eno1 lower_eno2 lower_down", 2},
		{"failover", "1000", "", "lower_eno1 lower_eno2", 1},
		{"bond-of-veths", "20000", "", "lower_veth0 lower_veth1", 0},
		{"vlan", "10000", "", "lower_ten", 10},
		{"vlan-on-bond", "2000", "", "lower_bond", 2},
		{"vlan-on-virtio", "25000", "", "lower_virtio", 0},
		{"bridge", "10000", "", "brif lower_eno1 lower_eno2 lower_veth0", 1},
		{"vlan-on-bridge", "10000", "", "lower_bridge", 1},
		{"docker0", "10000", "", "brif lower_veth0", 0},
		{"loop", "1000", "", "lower_loop", 0},
	}
	root := fstest.MapFS{}
	for _, i := range interfaces {
		dir := "sys/class/net/" + i.name + "/"
		root[dir+"speed"] = &fstest.MapFile{Data: []byte(i.mbit + "\n")}
		if i.driver != "" {
			root[dir+"device/uevent"] = &fstest.MapFile{Data: []byte("DRIVER=" + i.driver + "\nMODALIAS=x\n")}
		}
		for entry := range strings.FieldsSeq(i.entries) {
			root[dir+entry] = &fstest.MapFile{}
		}
	}
	for _, i := range interfaces {
		got := 0.0
		if rate := LineRate(root, i.name); rate != nil {
			got = 8 * *rate
		}
		if got != i.gbps {
			t.Errorf("%s has a line rate of %g Gb/s, expected %g", i.name, got, i.gbps)
		}
	}
}
