package agent

import (
	"errors"
	"net/netip"
	"sync"
	"testing"
	"time"

	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/reports/hardware/findingid"
)

// joinAs joins a local cluster as another command.
func joinAs(t *testing.T, l *launch.Local, command string) *launch.Client {
	t.Helper()
	c, err := cluster.Join(t.Context(), cluster.JoinOptions{Secret: l.Secret(), Seeds: []string{l.Addr()},
		Bind: netip.MustParseAddrPort("127.0.0.1:0"), Version: "test", Log: testLogger(t)})
	if err != nil {
		t.Fatal(err)
	}
	return &launch.Client{Cluster: c, Command: command}
}

func TestReservation(t *testing.T) {
	t.Parallel()
	l := startLocal(t, 2)
	free, held := l.Started[:1], l.Started[1:]
	first, second := joinAs(t, l, "accept"), joinAs(t, l, "run")
	endFirst := sync.OnceValue(first.Close)
	defer endFirst()
	defer second.Close()

	nodes, _ := launch.Nodes(held, 0)
	watch, err := l.Start(t.Context(), held, launch.Spec{Run: "watch", Nodes: nodes, Preemptible: true})
	if err != nil {
		t.Fatal(err)
	}
	defer watch.Close()
	if err := first.Reserve(t.Context(), held); err != nil {
		t.Fatalf("a watch did not yield: %v", err)
	}
	if err := second.Reserve(t.Context(), l.Started); !errors.Is(err, launch.ErrBusy) {
		t.Fatalf("a second reservation: %v", err)
	}
	own, err := tryLaunch(t, first, held, "own")
	if err != nil {
		t.Fatal(err)
	}
	own.Close()
	if _, err := tryLaunch(t, second, held, "other"); !errors.Is(err, launch.ErrBusy) {
		t.Errorf("a launch between two of the owner: %v", err)
	}
	if info, err := second.NodeInfo(t.Context(), held[0]); err != nil || info.Busy == nil || info.Busy.Command != "accept" {
		t.Errorf("members sees %+v, %v", info.Busy, err)
	}
	if state := second.States(t.Context(), held)[0]; state == nil || state.InUse(nil) == "" {
		t.Errorf("a watch sees %+v", state)
	}
	if err := first.Reserve(t.Context(), free); err != nil {
		t.Errorf("the refused command has kept a node: %v", err)
	}

	second.BusyTimeout = timeLimit(10 * time.Second)
	second.Waiting = func(error, time.Duration) { _ = endFirst() }
	if err := second.Reserve(t.Context(), l.Started); err != nil {
		t.Errorf("after the owner's end: %v", err)
	}
}

func TestSimultaneousChecksOfAReservedNode(t *testing.T) {
	t.Parallel()
	l := startLocal(t, 1)
	owner := joinAs(t, l, "accept")
	defer owner.Close()
	if err := owner.Reserve(t.Context(), l.Started); err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	for _, c := range []*launch.Client{owner, &l.Client, &l.Client, &l.Client} {
		all.Go(func() {
			found, err := c.CheckNodes(t.Context(), l.Started, 0, 0, nil)
			if err != nil || len(found.Findings) == 0 || found.Findings[0].ID == findingid.NodeAnswer {
				t.Errorf("%v: %+v", err, found)
			}
		})
	}
	all.Wait()
}
