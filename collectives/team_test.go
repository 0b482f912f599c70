package collectives

import (
	"strings"
	"sync"
	"testing"

	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/collectives/transport"
)

func TestTeamRefuses(t *testing.T) {
	abort := new(transport.Abort)
	for _, x := range []struct {
		t    Team
		want string
	}{
		{Team{}, "does not exist"},
		{Team{Global: []int{1, 2}, Me: 2}, "does not exist"},
		{Team{Global: []int{1, 1}}, "twice"},
		{Team{Global: []int{1, -1}}, "negative"},
		{Team{Global: []int{1, 2}, Node: []int{0}}, "nodes for 1"},
		{Team{Global: []int{1, 2}, Node: []int{0, 1}}, "no link"},
		{Team{Global: []int{1, 2}}, "no hub"},
	} {
		if _, err := NewRank(x.t, nil, nil, abort); err == nil || !strings.Contains(err.Error(), x.want) {
			t.Errorf("%+v: %v, want %q", x.t, err, x.want)
		}
	}
}

func TestPeers(t *testing.T) {
	const n = 12
	team := Team{}
	for i := range n {
		team.Global = append(team.Global, 100+i)
		team.Node = append(team.Node, i/3)
	}
	for _, algo := range []string{"ring", "tree", "direct", "hierarchical", "rails"} {
		s, err := schedule.New(schedule.AllReduce, algo, schedule.Params{Ranks: n, Nodes: team.Node})
		if err != nil {
			t.Fatal(err)
		}
		peers := make([]map[int]bool, n)
		for me := range n {
			team.Me = me
			peers[me] = map[int]bool{}
			for _, g := range team.Peers(s) {
				peers[me][g-100] = true
			}
			if algo == "ring" && me%3 == 1 && len(peers[me]) != 0 {
				t.Errorf("rank %d is inside its node, but connects to %v", me, peers[me])
			}
		}
		for a := range n {
			for b := range peers[a] {
				if !peers[b][a] || team.sameProcess(a, b) {
					t.Errorf("%s: %d connects to %d, local %t, mutual %t", algo, a, b, team.sameProcess(a, b), peers[b][a])
				}
			}
		}
	}
}

// A team that is created again continues with its old state.
func TestTeamIsReused(t *testing.T) {
	abort := new(transport.Abort)
	hub := NewHub(6, abort)
	var wg sync.WaitGroup
	for me := range 6 {
		wg.Go(func() {
			for range 20 {
				for _, team := range []Team{{Global: ranksTo(6), Me: me}, {Global: []int{me % 2, me%2 + 2, me%2 + 4}, Me: me / 2}} {
					r, err := NewRank(team, hub, nil, abort)
					if err != nil {
						t.Error(err)
						return
					}
					p := mustCompile(t, r, Case{Op: schedule.AllReduce, Dtype: reduce.Int64, Count: 1}, "oneshot", schedule.Params{})
					out := make([]byte, 8)
					in := []byte{byte(1 + me), 0, 0, 0, 0, 0, 0, 0}
					if err := r.Run(p, Buffers{In: in, Out: out}); err != nil {
						t.Error(err)
						return
					}
					want := 21
					if len(team.Global) == 3 {
						want = 9 + 3*(me%2)
					}
					if int(out[0]) != want {
						t.Errorf("rank %d of %d: sum %d, want %d", me, len(team.Global), out[0], want)
						return
					}
				}
			}
		})
	}
	wg.Wait()
}
