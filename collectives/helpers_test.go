package collectives

import (
	"errors"
	"net/netip"
	"runtime"
	"sync"
	"testing"
	"time"

	"busbw/collectives/schedule"
	"busbw/collectives/transport"
	"busbw/collectives/transport/tcp"
)

// runRanks runs f on n ranks of one process, each on its own goroutine.
func runRanks(t testing.TB, n int, f func(r *Rank) error) *transport.Abort {
	t.Helper()
	abort := new(transport.Abort)
	hub := NewHub(n, abort)
	var wg sync.WaitGroup
	for me := range n {
		wg.Go(func() {
			r, err := NewRank(Team{Global: ranksTo(n), Me: me}, hub, nil, abort)
			if err == nil {
				err = f(r)
			}
			abort.Set(err)
		})
	}
	done := make(chan struct{})
	go func() { wg.Wait(); close(done) }()
	select {
	case <-done:
	case <-time.After(time.Minute):
		abort.Set(errors.New("stuck for a minute"))
		<-done
	}
	return abort
}

func ranksTo(n int) []int {
	g := make([]int, n)
	for i := range g {
		g[i] = i
	}
	return g
}

func mustCompile(t testing.TB, r *Rank, c Case, algo string, p schedule.Params) *Program {
	t.Helper()
	p.Ranks = len(r.team.Global)
	var err error
	if c.Schedule, err = schedule.New(c.Op, algo, p); err != nil {
		t.Fatal(err)
	}
	prog, err := r.Compile(c)
	if err != nil {
		t.Fatal(err)
	}
	return prog
}

// runOverTCP runs f on every rank of several simulated processes, connected over TCP as s requires.
func runOverTCP(t *testing.T, nodes []int, s schedule.Schedule, f func(r int, k *Rank) error) {
	t.Helper()
	var abort transport.Abort
	ranks := map[int][]int{}
	for r, n := range nodes {
		ranks[n] = append(ranks[n], r)
	}
	listeners, hubs := map[int]*tcp.Listener{}, map[int]*Hub{}
	for n, of := range ranks {
		l, err := tcp.Listen(netip.MustParseAddrPort("127.0.0.1:0"), [32]byte{1}, of, tcp.Config{})
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		listeners[n], hubs[n] = l, NewHub(len(of), &abort)
		hubs[n].Beside = len(nodes) > runtime.NumCPU()
	}
	var all sync.WaitGroup
	for r, n := range nodes {
		all.Go(func() {
			team := Team{Global: ranksTo(len(nodes)), Node: nodes, Me: r}
			var peers []tcp.Peer
			for _, p := range team.Peers(s) {
				peers = append(peers, tcp.Peer{Rank: p, Addr: listeners[nodes[p]].Addr()})
			}
			link, err := tcp.Connect(t.Context(), listeners[n], r, peers, &abort)
			if err != nil {
				abort.Set(err)
				return
			}
			defer link.Close()
			k, err := NewRank(team, hubs[n], NewWire(link, len(nodes)), &abort)
			if err == nil {
				err = f(r, k)
			}
			if err == nil {
				err = k.Barrier() // keep the links open until all are done
			}
			abort.Set(err)
		})
	}
	all.Wait()
	if err := abort.Err(); err != nil {
		t.Error(err)
	}
}
