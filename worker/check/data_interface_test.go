package check

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestCableOfTheDataInterface(t *testing.T) {
	const (
		crc, flaps = "en1/statistics/rx_crc_errors", "en1/carrier_down_count"
		files      = `
			NET/en1/device/vendor: 0x8086
			NET/en1/speed: 100000
			NET/en1/statistics/rx_crc_errors: 7000
			NET/en1/statistics/rx_dropped: 0
			NET/en1/carrier_down_count: 20
			NET/en2/device/vendor: 0x8086
			NET/en2/speed: 1000
			NET/en2/statistics/rx_crc_errors: 0
			NET/veth0/carrier_down_count: 0
			NET/bond0/bonding/slaves: en1
			NET/br0/lower_bond0 -> ../bond0
			NET/br0/lower_veth0 -> ../veth0
			`
	)
	withRDMA, rdmaOff := roceMachine("eth0", ""), roceMachine("eth0", "etc/nccl.conf: NCCL_IB_DISABLE=1")
	// In five minutes, both en1 and en2 may have 30 errors.
	for _, c := range []struct {
		name, iface, more, counter string
		after                      int
		want                       string // the verdicts other than pass, and their devices
	}{
		{"old counts", "en1", "", crc, 7000, ""},
		{"drops", "en1", "", "en1/statistics/rx_dropped", 1e6, ""},
		{"few corrupt frames", "en1", "", crc, 7029, "warn en1"},
		{"many", "en1", "", crc, 7032, "fail en1"},
		{"few at 1 Gb/s", "en2", "", "en2/statistics/rx_crc_errors", 29, "warn en2"},
		{"many at 1 Gb/s", "en2", "", "en2/statistics/rx_crc_errors", 32, "fail en2"},
		{"a flap", "en1", "", flaps, 21, "fail en1"},
		{"of another interface", "en2", "", flaps, 21, ""},
		{"below a bridge and a bond", "br0", "", flaps, 21, "fail en1"},
		{"a container on that bridge", "br0", "", "veth0/carrier_down_count", 1, ""},
		{"in a container", "veth0", "", crc, 7000, "unknown "},
		{"one machine", "lo", "", flaps, 21, ""},
		{"RDMA carries the data", "en1", withRDMA, flaps, 21, ""},
		{"RDMA is off", "en2", rdmaOff, "en2/statistics/rx_crc_errors", 32, "warn mlx5_0, fail en2"}, // its old count stands out
		{"TCP on a RoCE port", "eth0", rdmaOff, "eth0/carrier_down_count", 3, "fail mlx5_0"},
	} {
		n := parseMachine(t, strings.ReplaceAll(files, "NET", "sys/class/net")+c.more)
		since := ReadCounters(n, Options{DataInterface: c.iface})
		since.at = since.at.Add(-5 * time.Minute)
		n.Root.(fstest.MapFS)["sys/class/net/"+c.counter] = &fstest.MapFile{Data: fmt.Append(nil, c.after)}
		var got []string
		for _, f := range checkCounters(takeSnapshot(n, Options{Since: since})) {
			id := findingid.EthernetCounters
			if f.Device.Name == "mlx5_0" {
				id = findingid.RDMACounters
			}
			if f.ID == id && f.Verdict != record.Pass {
				got = append(got, fmt.Sprint(f.Verdict, " ", f.Device.Name))
			}
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

func TestCarrierOfTheDataInterface(t *testing.T) {
	n := parseMachine(t, roceMachine("eth0", `
		sys/class/net/eth0/carrier: 0
		sys/class/net/en1/carrier: 0
		sys/class/net/en2/carrier: 1`))
	for iface, want := range map[string]string{"en1": "fail en1", "eth0": "fail mlx5_0", "en2": "", "unreadable": "", "": ""} {
		got := ""
		for _, f := range Run(t.Context(), n, Options{DataInterface: iface}) {
			if f.ID == findingid.EthernetLink {
				got += fmt.Sprint(f.Verdict, " ", f.Device.Name)
			}
		}
		if got != want {
			t.Errorf("%q: %q, want %q", iface, got, want)
		}
	}
	afterLoad := Options{DataInterface: "en2", Since: ReadCounters(n, Options{DataInterface: "en1"})}
	if found := checkCarrier(takeSnapshot(n, afterLoad)); len(found) != 1 {
		t.Errorf("after a load on en1: %+v", found)
	}
}
