package check

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"busbw/rdma"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// roceMachine returns a machine with one RoCE port. Its GIDs name netdev, and its physical interface is eth0.
func roceMachine(netdev, more string) string {
	return strings.NewReplacer("NIC", "sys/devices/pci0000:10/0000:10:00.0", "PORT", "sys/class/infiniband/mlx5_0/ports/1").Replace(`
		sys/class/infiniband/mlx5_0/device -> ../../../../NIC
		sys/bus/pci/devices/0000:10:00.0 -> ../../../../NIC
		sys/class/net/eth0/device -> ../../../../NIC
		NIC/uevent: PCI_SLOT_NAME=0000:10:00.0
		NIC/vendor: 0x15b3
		NIC/class: 0x020000
		NIC/net/eth0/dev_port: 0
		PORT/state: 4: ACTIVE
		PORT/rate: 400 Gb/sec (4X NDR)
		PORT/link_layer: Ethernet
		PORT/counters/port_rcv_errors: 0
		PORT/gids/0: fe80:0000:0000:0000:0000:0000:0000:0001
		PORT/gid_attrs/ndevs/0: ` + netdev + `
		sys/class/net/eth0/statistics/rx_crc_errors: 7000
		sys/class/net/eth0/carrier_down_count: 2
		` + more)
}

func TestCablesOfRoCEPorts(t *testing.T) {
	const (
		crc, flaps  = "eth0/statistics/rx_crc_errors", "eth0/carrier_down_count"
		representor = "NIC/net/rep0/phys_port_name: pf0vf0\nsys/class/net/rep0/carrier_down_count: 0"
		bond        = `sys/class/net/bond0/bonding/slaves: eth0 eth1
			sys/class/net/eth1/device -> ../../../../NIC
			sys/class/net/eth1/speed: 200000
			sys/class/net/eth1/statistics/rx_crc_errors: 0`
	)
	// In five minutes at 400 Gb/s, a bit error rate of 1e-12 is 120 errors.
	for _, c := range []struct {
		name, netdev, more, counter string // a counter with a slash is a file, and any other is the driver's
		after                       uint64
		want                        record.Verdict
	}{
		{"old errors", "eth0", "", crc, 7000, record.Pass},
		{"few corrupt frames", "eth0", "", crc, 7119, record.Warn},
		{"many corrupt frames", "eth0", "", crc, 7121, record.Fail},
		{"a flap", "eth0", "", flaps, 3, record.Fail},
		{"few symbol errors", "eth0", "", "rx_pcs_symbol_err_phy", 119, record.Warn},
		{"many symbol errors", "eth0", "", "rx_pcs_symbol_err_phy", 121, record.Fail},
		{"symbol errors of bnxt", "eth0", "", "rx_pcs_symbol_err", 121, record.Fail},
		{"corrupt frames of bnxt", "eth0", "", "rx_fcs_err_frames", 121, record.Fail},
		{"a flap of bnxt", "eth0", "", "link_down_events", 1, record.Fail},
		{"congestion", "eth0", "", "rx_discards_phy", 1e6, record.Pass},
		{"below a VLAN", "eth0.7", representor, flaps, 3, record.Fail},
		{"a representor", "eth0.7", representor, "rep0/carrier_down_count", 3, record.Pass},
		{"a bond's member, at its own rate", "bond0", bond, "eth1/statistics/rx_crc_errors", 61, record.Fail},
		{"a virtual function", "eth0", "NIC/physfn -> ../0000:10:00.1", crc, 7000, record.Unknown},
		{"one in a guest", "eth0", "NIC/device: 0x101e", crc, 7000, record.Unknown},
		{"its flap", "eth0", "NIC/device: 0x101e", flaps, 3, record.Fail},
	} {
		n, value := parseMachine(t, roceMachine(c.netdev, c.more)), uint64(0)
		o := Options{Ethtool: func(string) (rdma.Counters, error) { return rdma.Counters{c.counter: value}, nil }}
		o.Since = ReadCounters(n, o)
		o.Since.at, value = o.Since.at.Add(-5*time.Minute), c.after
		n.Root.(fstest.MapFS)["sys/class/net/"+c.counter] = &fstest.MapFile{Data: fmt.Append(nil, c.after)}
		var found []record.Finding
		for _, f := range checkCounters(takeSnapshot(n, o)) {
			if f.ID == findingid.RDMACounters {
				found = append(found, f)
			}
			if f.Verdict == record.Fail && f.Device.Name != "mlx5_0" {
				t.Errorf("%s: the port is not named: %+v", c.name, f)
			}
		}
		if got := record.Worst(found); got != c.want {
			t.Errorf("%s: %s, want %s: %+v", c.name, got, c.want, found)
		}
	}
}

// mlx5 updates its values in sysfs when ethtool asks. Without that, old errors would look new at the second reading.
func TestStaleInterfaceStatistics(t *testing.T) {
	const file = "sys/class/net/eth0/statistics/rx_crc_errors"
	n := parseMachine(t, roceMachine("eth0", file+": 0"))
	o := Options{Ethtool: func(string) (rdma.Counters, error) {
		n.Root.(fstest.MapFS)[file].Data = []byte("7000")
		return rdma.Counters{}, nil
	}}
	o.Since = ReadCounters(n, o)
	n.Root.(fstest.MapFS)[file].Data = []byte("7000") // reading sysfs starts an update too
	if found := checkCounters(takeSnapshot(n, o)); record.Worst(found) == record.Fail {
		t.Errorf("%+v", found)
	}
}
