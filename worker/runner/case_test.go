package runner

import (
	"errors"
	"fmt"
	"io"
	"testing"
	"testing/synctest"

	"busbw/collectives"
	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/collectives/transport"
	"busbw/collectives/transport/tcp"
	"busbw/coordinator/launch"
	"busbw/rdma"
	"busbw/reports/record"
)

// groupsBody returns a ring AllReduce of 60 floats, in GPU memory if the runner of secondNode has GPUs.
func groupsBody(r *runner, groups ...[]int) launch.CaseBody {
	b := launch.CaseBody{Op: "all_reduce", Algorithm: "ring", Dtype: "float", Redop: "sum", Count: 60, Groups: groups}
	if r.gpus.own != nil {
		b.Islands = [][]int{{0, 0}, make([]int, len(r.ranks))}
	}
	return b
}

func TestCaseIsParsed(t *testing.T) {
	r := unopenedNode(t, 2, 4, 2) // ranks 2 to 5; node 2 is on the same machine
	r.ranks[1].current.Store(new(collectives.Rank))
	b := launch.CaseBody{Op: "reduce", Algorithm: "ring", Dtype: "double", Redop: "max", Root: 1, Count: 600, InPlace: true,
		Pieces: 6, Channels: 2, Captured: 7, Unalign: 3, Register: launch.RegisterLocal, Islands: [][]int{},
		Groups: [][]int{{6, 7, 4}, {2, 0}, {1, 5}}, Smaller: []launch.GroupShape{{Ranks: 2, Count: 400, Pieces: 4}},
		Addrs: []string{"x", "y", "z"}, Machines: []string{"a", "b", "b"}}
	c, err := r.parseCase(b)
	must(t, err)
	expectKnown(t, "options", *c, activeCase{Case: c.Case, smaller: c.smaller, groups: b.Groups,
		onGPUs: true, captured: 7, unalign: 24, register: launch.RegisterLocal})
	for g, want := range []struct {
		count  int64
		pieces int
		nodes  []int
	}{{600, 6, []int{2, 2, 1}}, {400, 4, []int{1, 0}}} {
		s, err := schedule.New(schedule.Reduce, "ring",
			schedule.Params{Ranks: len(want.nodes), Root: 1, Nodes: want.nodes, Pieces: want.pieces, Channels: 2})
		must(t, err)
		expectKnown(t, fmt.Sprint("group ", g), c.inGroup(g), groupCase{collectives.Case{Op: schedule.Reduce, Dtype: reduce.Double,
			Redop: reduce.Max, Root: 1, InPlace: true, Count: want.count, Schedule: s}, len(want.nodes)})
	}
	var places [][]any
	for _, k := range r.ranks {
		places = append(places, []any{k.group, k.me, k.multiMachine})
	}
	expectKnown(t, "group, index and several machines", places, [][]any{{1, 0, true}, {-1, 0, false}, {0, 2, false}, {2, 1, true}})
	expectKnown(t, "progress of the idle rank", r.progress(), nil)
	expectKnown(t, "settings", r.effectiveSettings(c), map[string]string{"pieces": "6", "channels": "2"})
}

func TestRailsOfACaseAreItsChannels(t *testing.T) {
	r := unopenedNode(t, 3, 3)
	b := groupsBody(r, []int{0, 1, 2, 3, 4, 5})
	b.Rails, b.Pieces, b.Addrs, b.Machines = []int{0, 1, 2}, 6, make([]string, 2), make([]string, 2)
	c, err := r.parseCase(b)
	must(t, err)
	expectKnown(t, "settings", r.effectiveSettings(c), map[string]string{"pieces": "6", "channels": "3"})
}

func TestBoundsOfACase(t *testing.T) {
	two := []string{"a", "b"}
	for name, c := range map[string]struct {
		captured, unalign int
		addrs, machines   []string
		valid             bool
	}{
		"the earlier addresses stay": {valid: true},
		"largest":                    {captured: 1_000_000, unalign: 1 << 30, valid: true},
		"graph too long":             {captured: 1_000_001},
		"negative graph":             {captured: -1},
		"offset too large":           {unalign: 1<<30 + 1},
		"negative offset":            {unalign: -1},
		"only addresses":             {addrs: two},
		"only machines":              {machines: two},
	} {
		r := unopenedNode(t, 2, 1)
		r.addrs, r.machines = two, two
		b := groupsBody(r, []int{2})
		b.Captured, b.Unalign, b.Addrs, b.Machines = c.captured, c.unalign, c.addrs, c.machines
		_, err := r.parseCase(b)
		expectKnown(t, name, err == nil, c.valid)
		if _, err := r.prepareCase(t.Context(), b); err == nil {
			t.Errorf("%s: accepted before open", name)
		}
	}
	for mode, valid := range map[string]bool{record.Pipelined: true, record.Blocking: false} {
		err := validateBatch(launch.BatchBody{Iterations: 1, Aggregate: 1, Replay: true, Mode: mode}, &activeCase{captured: 1})
		expectKnown(t, "replay in mode "+mode, err == nil, valid)
	}
}

func TestProcessesOfATeam(t *testing.T) {
	r, c := unopenedNode(t, 2, 3), &activeCase{groups: [][]int{{0}, {4, 1, 2, 3}}}
	expect := func(name string, processes ...int) {
		t.Helper()
		expectKnown(t, name, r.team(c, &rank{group: 1, me: 2}), collectives.Team{Global: []int{4, 1, 2, 3}, Node: processes, Me: 2})
	}
	expect("each node", 1, 0, 1, 1)
	r.env.SHMDisable = true
	expect("each rank without shared memory", 4, 1, 2, 3)
	r.gpus.islands = [][]int{{0, 1}, {0, 1, 1}}
	expect("each island, with room for 1024 per node", 1025, 1, 1024, 1025)
}

func TestTransportsOfACase(t *testing.T) {
	for name, c := range map[string]struct {
		groups [][]int
		verbs  bool
		want   string
	}{ // this node has ranks 2 to 5
		"idle":                           {[][]int{{0, 1}}, false, ""},
		"alone":                          {[][]int{{3}}, true, "none"},
		"local":                          {[][]int{{2, 3}}, true, "memory"},
		"remote":                         {[][]int{{0, 3}}, false, "tcp"},
		"remote by RDMA":                 {[][]int{{0, 3}}, true, "verbs"},
		"the last rank's peer is local":  {[][]int{{0, 2}, {4, 5}}, false, "memory+tcp"},
		"the last rank's peer is remote": {[][]int{{2, 3}, {0, 5}}, true, "memory+verbs"},
	} {
		r := unopenedNode(t, 2, 4)
		r.addrs, r.machines = make([]string, 2), make([]string, 2)
		var err error
		r.active, err = r.parseCase(groupsBody(r, c.groups...))
		must(t, err)
		if c.verbs {
			r.ranks[1].queues.link = new(rdma.Bundle)
		}
		expectKnown(t, name, r.linkName(), c.want)
	}
}

func TestReplyToACase(t *testing.T) {
	r := secondNode(t, 3, false)
	b := groupsBody(r, []int{4, 2})
	r.gpus.islands, r.ranks[0].recorded, b.Graph = [][]int{{0, 0}, {0, 1, 2}}, true, true // of an earlier case on GPUs
	reply := replyTo[launch.CaseReply](t, r, launch.KindCase, b)
	expectKnown(t, "reply", reply,
		launch.CaseReply{Digest: digest(b), Link: "memory", Effective: map[string]string{"pieces": "1", "channels": "1"}})
	expectKnown(t, "graphs", []any{r.active.graphSets, r.ranks[0].recorded, len(r.gpuLaunchMode())}, []any{0, false, 0})
	expectKnown(t, "digits of the digest, which other releases compare", len(reply.Digest), 16)
	b.Count++
	for _, needsJoin := range []bool{false, true} {
		r.mesh = &mesh{needsJoin: needsJoin}
		if next := replyTo[launch.CaseReply](t, r, launch.KindCase, b); next.Join != needsJoin || next.Digest == reply.Digest {
			t.Errorf("%+v after %+v, needs a join: %t", next, reply, needsJoin)
		}
	}
}

func TestProgressIsThatOfTheFirstSlowestRank(t *testing.T) {
	r := secondNode(t, 5, false)
	replyTo[launch.CaseReply](t, r, launch.KindCase, groupsBody(r, []int{3}, []int{4}, []int{5}, []int{6}))
	inRank := &transport.RankError{Rank: 0, Err: io.EOF}
	expectKnown(t, "a rank's fault has the step", r.fault(inRank).Chain != inRank.Error(), true)
	expectKnown(t, "a node's fault has none", r.fault(io.EOF).Chain, "EOF")
	for i, runs := range []int{3, 2, 2, 4} {
		k := r.ranks[i+1]
		must(t, k.runIteration(r.active, r.abort, k.nextBuffers(), runs))
	}
	expectKnown(t, "progress", r.progress(), &launch.Progress{Rank: 4, Iteration: 2, Step: -1})
	expectKnown(t, "no step between collectives", r.fault(inRank).Chain, inRank.Error())
}

func TestOnlyCasesOnNCCLGoToTheChildren(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, scripts := scriptedChildren(t, launch.CaseReply{Link: "nccl"})
		r.listener, r.addrs, r.hub = new(tcp.Listener), make([]string, 2), collectives.NewHub(1, r.abort)
		b := groupsBody(r, []int{2})
		b.NCCL = [][]byte{{1}}
		expectKnown(t, "link", replyTo[launch.CaseReply](t, r, launch.KindCase, b).Link, "nccl")
		expectKnown(t, "the runner's context on the GPU", r.ranks[0].gpuCtx, nil)
		expectKnown(t, "the runner's own settings", replyTo[launch.PortsReply](t, r, launch.KindPorts, nil).Effective, nil)
		b.NCCL, b.Islands = nil, nil
		expectKnown(t, "native link", replyTo[launch.CaseReply](t, r, launch.KindCase, b).Link, "none")
		expectKnown(t, "commands of the child", scripts[0].kinds, []string{launch.KindCase, kindFree})
		must(t, r.ranks[0].slots.free())
	})
}

func TestOnlyRemotePeersAreDialled(t *testing.T) {
	r := secondNode(t, 2, false)
	replyTo[launch.CaseReply](t, r, launch.KindCase, groupsBody(r, []int{2, 3}))
	expectKnown(t, "link of a local group", r.ranks[0].link, nil)
	_, err := r.prepareCase(t.Context(), groupsBody(r, []int{0, 2})) // node 0 has no address
	if err == nil || !errors.Is(r.abort.Err(), err) {
		t.Errorf("error %v, but the other ranks see %v", err, r.abort.Err())
	}
}
