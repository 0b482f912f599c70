package ibsimtest

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"busbw/coordinator/cables"
	"busbw/reports/record"
	"busbw/worker/judge"
)

// readTwice reads the switches before and after a load, on the real clock.
func readTwice(t *testing.T, load func()) ([]record.Finding, record.SwitchPorts) {
	const sysfs = "sys/class/infiniband/ibsim0/ports/1/"
	root := fstest.MapFS{sysfs + "state": {Data: []byte("4: ACTIVE\n")}, sysfs + "link_layer": {Data: []byte("InfiniBand\n")}}
	var ports []record.TestedPort
	nodes := make([]record.Topology, testedNodes)
	for node := range nodes {
		for rail := range rails {
			n := record.NIC{Name: fmt.Sprint("mlx5_", rail), GUID: fmt.Sprintf("%016x", nic(node, rail).device.guid)}
			nodes[node].NICs = append(nodes[node].NICs, n)
			ports = append(ports, record.TestedPort{Node: fmt.Sprint("gpu", node), Device: record.Device{Name: n.Name, Port: 1}, NIC: n})
		}
	}
	e := &cables.FarEnds{AskSwitches: true, Root: root, Notes: t.Output(), Judge: judge.SwitchPort}
	e.Begin(t.Context(), func() []record.Topology { return nodes })
	load()
	return e.End(t.Context(), ports)
}

func TestASilentSwitchOfAnotherUser(t *testing.T) {
	s := startSimulator(t, need(t), healthyFabric())
	s.startSubnetManager()
	timeouts := filepath.Join(t.TempDir(), "timeouts.so")
	if out, err := exec.Command("gcc", "-fPIC", "-shared", "-o", timeouts, "testdata/timeouts.c", "-ldl").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	s.library = timeouts + ":" + s.library
	s.installTools()
	found, count := readTwice(t, func() {
		s.setCounter(port{leaf(0, 2), 4}, "PortRcvErrors", 1000)
		s.command("Error %q 100", leaf(1, 7).id())
		s.sync()
	})
	if len(found) != 1 || found[0].Verdict != record.Fail || found[0].Node != "gpu3" || count.Examined != testedNodes*rails {
		t.Errorf("got %+v and %+v", found, count)
	}
}

func TestThePrintedCommandClearsASaturatedCounter(t *testing.T) {
	s := startSimulator(t, need(t), healthyFabric())
	s.installTools()
	s.startSubnetManager()
	s.setCounter(port{leaf(0, 3), 2}, "SymbolErrorCounter", 65535)
	found, _ := readTwice(t, func() {})
	if len(found) != 1 {
		t.Fatalf("got %+v", found)
	}
	_, command, _ := strings.Cut(found[0].Remedy, "(")
	command, _, _ = strings.Cut(command, ")")
	if out, err := s.client(t.Context(), strings.Fields(command)...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
	if found, count := readTwice(t, func() {}); len(found) > 0 || count.Examined != testedNodes*rails {
		t.Errorf("after %s: %+v and %+v", command, found, count)
	}
}
