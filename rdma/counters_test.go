package rdma

import (
	"errors"
	"net"
	"reflect"
	"testing"

	"golang.org/x/sys/unix"
)

func TestCounters(t *testing.T) {
	before, err := ReadCounters(machine(`
m/ports/1/counters/link_downed: 25
m/ports/1/counters/symbol_error: 0
m/ports/1/counters/port_xmit_wait: 4294967295
m/ports/1/counters/port_xmit_discards: 2846
m/ports/1/counters/VL15_dropped: N/A (no PMA)
m/ports/1/counters/port_rcv_errors: 26
m/ports/1/hw_counters/out_of_sequence: 3
m/ports/1/hw_counters/lifespan: 10
m/hw_counters/of_the_device: 1
`), HCA{Name: "m"}, 1)
	if err != nil {
		t.Fatal(err)
	}
	if _, ok := before["VL15_dropped"]; ok || len(before) != 6 {
		t.Errorf("read %v", before)
	}
	after := Counters{"link_downed": 26, "symbol_error": 0, "port_xmit_wait": 4294967295, "port_xmit_discards": 10,
		"port_rcv_errors": 26, "hw_counters/out_of_sequence": 8, "new": 5}
	want := []Delta{{"hw_counters/out_of_sequence", 5, false}, {"link_downed", 1, false}, {"port_xmit_discards", 10, false},
		{"port_xmit_wait", 0, true}}
	if got := before.Changed(after); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestSwitchManagerHasNoCounters(t *testing.T) {
	root := machine("m/ports/1/counters/link_downed: 25\nm/ports/1/hw_counters/out_of_sequence: 3")
	for isManager, want := range map[bool]int{false: 2, true: 0} {
		r := Rail{HCA{Name: "m", Switches: isManager}, Port{Num: 1}}
		if got, err := ReadCounters(root, r.HCA, 1); err != nil || len(got) != want || r.WasInUse(root) == isManager {
			t.Errorf("manager %t: read %v, %v; in use: %t", isManager, got, err, r.WasInUse(root))
		}
	}
}

// Each interface of this machine returns its counters or reports that it has none.
func TestInterfaceCounters(t *testing.T) {
	all, err := net.Interfaces()
	if err != nil {
		t.Fatal(err)
	}
	for _, i := range all {
		c, err := InterfaceCounters(i.Name)
		if err != nil && !errors.Is(err, unix.EOPNOTSUPP) {
			t.Errorf("%s: %v", i.Name, err)
		}
		t.Log(i.Name, c, err)
	}
	if _, err := InterfaceCounters("none such"); !errors.Is(err, unix.ENODEV) {
		t.Errorf("no interface: %v", err)
	}
}
