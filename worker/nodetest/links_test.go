package nodetest

import (
	"fmt"
	"math"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
)

// Faults of a bond's members and of planes are found, and name the link.
func TestLinksOfAPort(t *testing.T) {
	t.Parallel()
	member := func(m *Machine, file, text string) { m.Put(m.PCI("3c:00.1")+"/net/bond1p1/"+file, text) }
	failover := func(m *Machine) {
		m.Put("sys/devices/virtual/net/bond1/bonding/mode", "active-backup 1")
		member(m, "bonding_slave/state", "backup")
	}
	plane := func(m *Machine, plane int, file, text string) {
		m.Put(m.Interface(uplinkOf("eth_r1", plane))+"/"+file, text)
	}
	unplug := func(m *Machine, port string) {
		m.Put(port+"/state", "1: DOWN")
		m.Put(port+"/phys_state", "3: Disabled")
	}
	planesDown := func(planes ...int) func(*Machine) {
		return func(m *Machine) {
			for _, p := range planes {
				plane(m, p, "operstate", "down")
			}
		}
	}
	for _, c := range []struct {
		name, platform, rate string
		plant                func(*Machine)
		want                 string // the worst verdict, and a part of its finding
	}{
		{"port reports the sum", "h800-bonded", "400", func(m *Machine) { m.Put(m.Port("mlx5_1")+"/rate", "400 Gb/sec (4X NDR)") }, ""},
		{"member down", "h800-bonded", "200", func(m *Machine) { member(m, "bonding_slave/mii_status", "down") }, "fail member bond1p1"},
		{"member slow", "h800-bonded", "200", func(m *Machine) { member(m, "speed", "100000") }, "fail bond1p1 100 Gb/s"},
		{"member not aggregated", "h800-bonded", "0", func(m *Machine) { member(m, "bonding_slave/state", "backup") }, "fail 200 Gb/s backup"},
		{"active-backup", "h800-bonded", "200", failover, ""},
		{"standby down", "h800-bonded", "200", func(m *Machine) { failover(m); member(m, "operstate", "down") }, "warn cannot fail over"},
		{"member flaps", "h800-bonded", "0", func(m *Machine) { member(m, "bonding_slave/link_failure_count", "200") }, "warn 200 times"},
		{"all members down", "h800-bonded", "0", func(m *Machine) { unplug(m, m.Port("mlx5_1")) }, "fail mlx5_1 port 1"},
		{"planes", "b300-planes", "800", func(*Machine) {}, ""},
		{"plane slow", "b300-planes", "0", func(m *Machine) { plane(m, 2, "speed", "100000") }, "fail eth_r1_p2 100 Gb/s"},
		{"plane down", "b300-planes", "0", planesDown(1), "fail plane eth_r1_p1"},
		{"all planes down", "b300-planes", "0", planesDown(0, 1, 2, 3), "fail plane eth_r1_p3"},
	} {
		m := New(platform(c.platform), 1)
		c.plant(m)
		_, out, _ := run(t, m, "check", "--rate", c.rate, "--format", "json")
		found := problems(t, out)
		verdict, text, _ := strings.Cut(c.want, " ")
		named := slices.ContainsFunc(found, func(f record.Finding) bool {
			return string(f.Verdict) == verdict && strings.Contains(f.Subject+" "+f.Got, text)
		})
		wrong := slices.ContainsFunc(found, func(f record.Finding) bool {
			return f.Device.Name != "mlx5_1" || f.Verdict == record.Fail && verdict != "fail"
		})
		if wrong || !named && (c.want != "" || len(found) > 0) {
			t.Errorf("%s: expected %q, got %+v", c.name, c.want, found)
		}
	}
}

// Every command loads both members of a bond, and has their sum as its limit. A profile counts each member.
func TestBonds(t *testing.T) {
	t.Parallel()
	join := start(t, withPacedNCCL(New(&bondedH800, 1), New(&bondedH800, 2))...)
	for command, qps := range map[string]int{
		"link --test write_bw --bytes 8K -D 2ms": 8, "link --test write_bw --bytes 8K -D 2ms -q 1": 1, "pairs --time 2ms --bytes 8K": 8, shortRun: 8,
	} {
		results, _ := measure(t, t.TempDir(), command, join)
		r := results[slices.IndexFunc(results, func(r record.Result) bool { return r.Bytes > 64 })]
		if r.Verbs.QPs != qps || !hasNote(r, "bonds of 2 links") || command != shortRun && math.Round(r.Limit.GBps) != 49 {
			t.Errorf("%s: %d queue pairs, limit %+v, notes %q", command, r.Verbs.QPs, r.Limit, r.Notes)
		}
	}
	dir := t.TempDir()
	writeProfile(t, dir, "hgx-h100-roce", testLimits)
	profile, err := os.ReadFile(dir + "/own.yaml")
	if err == nil { // its NICs, 16 × 200 Gb/s, with any GPUs
		err = os.WriteFile(dir+"/own.yaml", regexp.MustCompile(`(?m)^gpus:.*\n( .*\n)*`).ReplaceAll(profile, nil), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	flags := strings.Fields("--nodes 2 --profile ./own.yaml --time 2ms --bytes 8K --watch 100ms")
	if a := runAccept(t, dir, append(flags, join...)); a.code != 0 {
		t.Errorf("exit %d\n%s", a.code, a.output)
	}
}

// Each plane has a PCI function and an RDMA device of its own. The second node has them in the opposite order. The fake joins only ports
// with the same P_Key.
func TestPlanesInAnotherOrder(t *testing.T) {
	t.Parallel()
	p, card := planesB300, planes200
	card.Board = "MT_0000001167" // not in switchdev mode
	p.Slots, p.Files = slices.Clone(p.Slots), nil
	for k := range p.Slots {
		adapter := strings.TrimSuffix(p.Slots[k].NICs[0].PCI, "0")
		p.Slots[k].NICs = nil
		for i := range 4 {
			p.Slots[k].NICs = append(p.Slots[k].NICs, NIC{fmt.Sprint("mlx5_", 4*k+i), fmt.Sprint(adapter, i), fmt.Sprint("eth", 4*k+i), card})
		}
	}
	machines := []*Machine{New(&p, 1), New(&p, 2)}
	for n, m := range machines {
		for k := range 8 {
			for i := range 4 {
				port, plane := m.Port(fmt.Sprint("mlx5_", 4*k+i)), []int{i, 3 - i}[n]
				m.Put(port+"/pkeys/0", fmt.Sprintf("%#x", 0x8001+plane))
				m.Put(port+"/gids/3", fmt.Sprintf("0000:0000:0000:0000:0000:ffff:0a02:%02x%02x", plane, 16*n+k+1))
			}
		}
	}
	join := start(t, machines...)
	for _, command := range []string{shortRun, "link --test write_bw --bytes 8K -D 2ms"} {
		if results, _ := measure(t, t.TempDir(), command, join); !hasNote(results[0], "paired by network") {
			t.Errorf("%s: notes %q", command, results[0].Notes)
		}
	}
}
