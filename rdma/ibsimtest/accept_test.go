package ibsimtest

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/cables"
	"busbw/coordinator/cluster"
	"busbw/coordinator/measure"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/record"
	"busbw/worker/judge"
)

// testedNodes are the first nodes of the fabric. The others belong to another user.
const testedNodes = 6

// installTools puts scripts into the PATH that run the real tools on the simulator, and log their arguments.
func (s *simulator) installTools() (log string) {
	dir := s.t.TempDir()
	log = filepath.Join(dir, "log")
	for _, tool := range []string{"ibnetdiscover", "ibqueryerrors"} {
		path, err := exec.LookPath(tool)
		if err != nil {
			s.t.Fatal(err)
		}
		script := fmt.Sprintf("#!/bin/sh\necho %s \"$@\" >>%s\nexec nsenter --net=/proc/%d/ns/net env LD_PRELOAD=%s %s \"$@\"\n",
			tool, log, s.pid, s.library, path)
		if err := os.WriteFile(filepath.Join(dir, tool), []byte(script), 0o755); err != nil {
			s.t.Fatal(err)
		}
	}
	s.t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	return log
}

// loadedFabric changes the fabric between the two readings.
type loadedFabric struct {
	*cables.FarEnds
	load func()
}

func (l loadedFabric) Begin(ctx context.Context, nodes func() []record.Topology) bool {
	defer l.load()
	return l.FarEnds.Begin(ctx, nodes)
}

// runAccept accepts simulated nodes whose adapters are those of the fabric. The coordinator runs on the first.
func runAccept(t *testing.T, load func()) (result *measure.AcceptResult) {
	const sysfs = "sys/class/infiniband/ibsim0/"
	root := fstest.MapFS{
		sysfs + "ports/1/state": {Data: []byte("4: ACTIVE\n")}, sysfs + "ports/1/link_layer": {Data: []byte("InfiniBand\n")},
	}
	out := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		sim := &simcluster.Cluster{Nodes: testedNodes, Ranks: rails}
		sim.TopologyOf = func(host string) record.Topology {
			topology := sim.FullTopology(host)
			node := slices.IndexFunc(sim.Workers(), func(m cluster.Member) bool { return m.Host == host })
			for rail := range topology.NICs {
				guid := nic(node, rail).device.guid
				topology.NICs[rail].GUID = fmt.Sprintf("0000:0000:%04x:%04x", guid>>16, guid&0xffff)
			}
			return topology
		}
		gather := func(context.Context) (measure.Cluster, []cluster.Member, error) { return sim, sim.Workers(), nil }
		var err error
		result, err = measure.Accept(t.Context(), measure.Setup{Errs: io.Discard, Gather: gather}, measure.AcceptOptions{
			PairTests: measure.PairTests{Bytes: 16 << 20, Time: 50 * time.Millisecond, Budget: 15 * time.Minute},
			FarEnds:   loadedFabric{&cables.FarEnds{AskSwitches: true, Root: root, Notes: t.Output(), Judge: judge.SwitchPort}, load},
			Out:       out, AdaptCommand: strings.Clone,
		})
		if err != nil {
			t.Fatal(err)
		}
	})
	return result
}

// expectAccept compares the examined ports, and the verdict and subject of each failure and warning.
func expectAccept(t *testing.T, name string, r *measure.AcceptResult, examined int, want ...string) {
	t.Helper()
	var got []string
	for _, f := range r.Findings() {
		if f.Verdict == record.Fail || f.Verdict == record.Warn {
			got = append(got, strings.Join(strings.Fields(fmt.Sprint(f.Verdict, " ", f.Node, " ", f.Subject)), " "))
		}
	}
	fails := slices.ContainsFunc(want, func(w string) bool { return strings.HasPrefix(w, "fail") })
	if count := r.SwitchPorts; !slices.Equal(got, want) || r.OK() == fails || count.Examined != examined || count.Total != testedNodes*rails {
		t.Errorf("%s: %s with %q and %+v; want %q and %d ports", name, r.Verdict, got, count, want, examined)
	}
}

func TestAcceptReadsSwitches(t *testing.T) {
	s := startSimulator(t, need(t), healthyFabric())
	log := s.installTools()
	const all = testedNodes * rails
	old := port{leaf(0, 2), 4}
	s.setCounter(old, "PortRcvErrors", 900)
	expectAccept(t, "no subnet manager", runAccept(t, func() {}), 0)
	s.startSubnetManager()
	expectAccept(t, "old errors", runAccept(t, func() {}), all)

	if err := os.Remove(log); err != nil {
		t.Fatal(err)
	}
	r := runAccept(t, func() {
		s.setCounter(old, "PortRcvErrors", 1900)
		s.setCounter(port{leaf(0, 6), 2}, "SymbolErrorCounter", 60000)
		s.setCounter(port{leaf(0, 1), testedNodes + 1}, "LinkDownedCounter", 3)
		s.setCounter(uplink(0, 5, 1), "LinkErrorRecoveryCounter", 7)
		s.setCounter(port{leaf(0, 0), 1}, "PortXmitWait", 123456)
		s.setCounter(port{leaf(0, 0), 1}, "PortXmitDiscards", 12)
	})
	expectAccept(t, "new errors", r, all, "fail gpu001 mlx5_6 port 1 to leaf06 port 2 symbol_error",
		"fail gpu003 mlx5_2 port 1 to leaf02 port 4 port_rcv_errors", "warn spine1 port 11 to leaf05 port 35 link_error_recovery")
	for _, n := range r.Statuses() {
		if faulty := n.Node == "gpu001" || n.Node == "gpu003"; faulty && n.Status != accept.Failed || !faulty && n.Status != accept.Passed {
			t.Errorf("%s is %s", n.Node, n.Status)
		}
	}
	onlyReads := regexp.MustCompile(`^ibnetdiscover --cache cache -C ibsim0 -P 1\n` +
		`(ibqueryerrors --load-cache cache --switch --threshold-file /dev/null -G 0x[0-9a-f]+ -C ibsim0 -P 1\n)+$`)
	if got, _ := os.ReadFile(log); !onlyReads.Match(got) {
		t.Errorf("the commands were\n%s", got)
	}

	s.drop(leaf(0, 2), portCounters, 100)
	r = runAccept(t, func() {
		s.drop(leaf(0, 2), portCounters, 0)
		s.setCounter(port{leaf(0, 3), 1}, "LinkDownedCounter", 1)
	})
	// ibsim counts the dropped queries as errors of the uplink on which they arrived.
	r.Set = slices.DeleteFunc(r.Set, func(f record.Finding) bool { return strings.Contains(f.Subject, " to leaf02 ") })
	// The warning also shows that no run has cleared the old count.
	expectAccept(t, "a leaf misses the first reading", r, all-testedNodes,
		"fail gpu000 mlx5_3 port 1 to leaf03 port 1 link_downed", "warn gpu003 mlx5_2 port 1 to leaf02 port 4 port_rcv_errors")

	s.drop(leaf(0, 2), nodeInfo, 100)
	r = runAccept(t, func() { s.setCounter(old, "PortRcvErrors", 2900) })
	expectAccept(t, "a leaf misses the discovery", r, all-testedNodes)

	s.drop(leaf(0, 0), nodeInfo, 100)
	expectAccept(t, "the own leaf is silent, as with an M_Key", runAccept(t, func() {}), 0)
}
