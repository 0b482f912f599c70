package runner

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"busbw/collectives/schedule"
	"busbw/collectives/transport"
	"busbw/collectives/transport/tcp"
	"busbw/coordinator/launch"
	"busbw/rdma"
	"busbw/reports/testkit/skiptest"
	"busbw/worker/gpu"
)

// meshCase returns a case with these groups, as every node parses it.
func meshCase(t *testing.T, r *runner, op schedule.Op, algo string, groups [][]int) *activeCase {
	t.Helper()
	p := schedule.Params{Ranks: len(groups[0]), Pieces: 1, Channels: 1}
	for _, g := range groups[0] {
		p.Nodes = append(p.Nodes, launch.NodeOf(r.spec.Nodes, g))
	}
	c := &activeCase{groups: groups}
	var err error
	if c.Schedule, err = schedule.New(op, algo, p); err != nil {
		t.Fatal(err)
	}
	return c
}

// reopens applies needsNewLinks and reopenLinks to a mesh.
func reopens(m *mesh, r *runner, c *activeCase) bool {
	replace := m.planLinks(r, c)
	if replace {
		m.peers = m.wanted
	}
	return replace
}

// A ring has the same receive buffers after an alltoall as without one, in host and in GPU memory.
func TestBuffersDoNotDependOnEarlierCases(t *testing.T) {
	const nodes = 128
	spec := testSpec(nil, slices.Repeat([]int{1}, nodes)...)
	all := [][]int{make([]int, nodes)}
	for i := range nodes {
		all[0][i] = i
	}
	for _, islands := range [][][]int{nil, slices.Repeat([][]int{{0}}, nodes)} {
		r, m := &runner{spec: spec, gpus: gpuState{islands: islands}}, &mesh{}
		var got []receiveBuffers
		for _, c := range []*activeCase{
			meshCase(t, r, schedule.AllReduce, "ring", all),
			meshCase(t, r, schedule.AllToAll, "direct", all),
			meshCase(t, r, schedule.AllReduce, "ring", all),
		} {
			reopens(m, r, c)
			got = append(got, r.buffersFor(len(m.peers[0])))
		}
		if got[0] != got[2] || got[0] == got[1] {
			t.Errorf("ring, alltoall, ring: %+v", got)
		}
	}
}

// Each node computes the peers of its own ranks, connections are symmetric, and links are replaced only for a new
// connection.
func TestMeshGrows(t *testing.T) {
	spec := testSpec(nil, 2, 2, 2, 2)
	all := [][]int{{0, 1, 2, 3, 4, 5, 6, 7}}
	peers := map[int][]int{}
	for n := range spec.Nodes {
		spec.Node = n
		r := &runner{spec: spec, first: 2 * n}
		m := &mesh{}
		if reopens(m, r, meshCase(t, r, schedule.AllReduce, "ring", [][]int{{0, 1}})) || len(m.peers) != 0 {
			t.Errorf("a group inside a node opened %v", m.peers)
		}
		ring := meshCase(t, r, schedule.AllReduce, "ring", all)
		if !reopens(m, r, ring) || reopens(m, r, ring) {
			t.Error("the first ring opens connections, the second none")
		}
		for k, p := range m.peers {
			if k/2 != n {
				t.Errorf("node %d works out the peers of rank %d", n, k)
			}
			peers[k] = slices.Clone(p)
		}
		few := len(m.peers[2*n+1])
		if !reopens(m, r, meshCase(t, r, schedule.AllToAll, "direct", all)) || len(m.peers[2*n+1]) != 6 || few >= 6 {
			t.Errorf("rank %d has %d peers after a ring and %v after alltoall", 2*n+1, few, m.peers[2*n+1])
		}
	}
	for a, ps := range peers {
		for _, b := range ps {
			if !slices.Contains(peers[b], a) || a/2 == b/2 {
				t.Errorf("rank %d names %d, which does not name it or shares its process: %v", a, b, peers)
			}
		}
	}
}

// Hellos reach their ranks, also with more nodes than one exchange window.
func TestHellosGoFromNodeToNode(t *testing.T) {
	const nodes, per = exchangeWindow + 90, 2
	counts := make([]int, nodes)
	for i := range counts {
		counts[i] = per
	}
	spec := testSpec(nil, counts...)
	runners, addrs := make([]*runner, nodes), make([]string, nodes)
	for n := range runners {
		p := spec
		p.Node = n
		r := &runner{spec: p, first: per * n, abort: &transport.Abort{}}
		l, err := tcp.Listen(netip.MustParseAddrPort("127.0.0.1:0"), [32]byte{1}, []int{per * n, per*n + 1},
			tcp.Config{Timeout: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		r.listener, runners[n], addrs[n] = l, r, l.Addr().String()
	}
	var all sync.WaitGroup
	for n, r := range runners {
		all.Go(func() {
			out := map[int][]hello{}
			for _, o := range []int{(n + 1) % nodes, (n + nodes - 1) % nodes, (n + nodes/2) % nodes,
				(n + exchangeWindow) % nodes, (n + nodes - exchangeWindow) % nodes} {
				out[o] = append(out[o], hello{per * n, per*o + 1, []byte{byte(n)}})
			}
			in, err := r.exchangeHellos(t.Context(), out, addrs)
			if err != nil || len(in) != len(out) {
				t.Errorf("node %d is told %d things of %d, %v", n, len(in), len(out), err)
			}
			for _, h := range in {
				if h.To != per*n+1 || h.Data[0] != byte(h.From/per) {
					t.Errorf("node %d is told %+v", n, h)
				}
			}
		})
	}
	all.Wait()
}

func TestPeersThatNeedQueuePairs(t *testing.T) {
	type peers = map[int][]int
	for _, c := range []struct {
		rule       string
		islands    [][]int
		noSHM      bool
		have, want peers
		replace    bool
	}{
		{"all are connected", nil, false, peers{1: {0, 3}, 2: {0, 3}}, peers{1: {0, 3}, 2: {0, 3}}, false},
		{"the first rank lacks one", nil, false, peers{1: {0}, 2: {0, 3}}, peers{1: {0, 3}, 2: {0, 3}}, true},
		{"local islands are staged", [][]int{{0}, {0, 1}, {0}}, false, nil, peers{1: {0, 3}, 2: {0, 3}}, true},
		{"but not without SHM", [][]int{{0}, {0, 1}, {0}}, true, nil, peers{1: {0, 2, 3}, 2: {0, 1, 3}}, true},
	} {
		r, m := emptyNode(t, 1, 1, 2, 1), &mesh{peers: c.have}
		r.gpus.islands, r.env.SHMDisable = c.islands, c.noSHM
		expectWhole(t, c.rule, m.planLinks(r, meshCase(t, r, schedule.AllToAll, "direct", [][]int{{0, 1, 2, 3}})), c.replace)
		expectWhole(t, c.rule, m.wanted, c.want)
	}
	r, m := emptyNode(t, 1, 2, 3, 1), &mesh{}
	m.planLinks(r, meshCase(t, r, schedule.AllToAll, "direct", [][]int{{0, 1}, {2, 3}, {4, 5}}))
	expectWhole(t, "only the last group leaves the node", m.wanted, peers{4: {5}})
}

func TestReceiveBuffersByMemory(t *testing.T) {
	r := &runner{}
	expectWhole(t, "host", r.buffersFor(2), receiveBuffers{ring: 4 << 20})
	expectWhole(t, "128 peers share 256 MiB", r.buffersFor(128), receiveBuffers{ring: 2 << 20})
	r.gpus.islands = [][]int{}
	expectWhole(t, "GPU: 32 MiB in 8 slots", r.buffersFor(2), receiveBuffers{ring: 64 << 10, slots: gpu.Slots{Bytes: 4 << 20, Count: 8}})
}

func TestAttributesOfConnectionsAreMerged(t *testing.T) {
	a, b, c := rdma.Attributes{MTU: 4096}, rdma.Attributes{MTU: 1024, SL: 1}, rdma.Attributes{MTU: 2048, SL: 2}
	got := addAttributes(addAttributes(launch.JoinReply{}, []rdma.Attributes{a, b}), []rdma.Attributes{a, c})
	expectWhole(t, "the least MTU", got, launch.JoinReply{QPs: 2, MTU: 1024, Attributes: []string{a.String(), b.String(), c.String()}})
}

func TestHellosMustMatchThePeers(t *testing.T) {
	for _, c := range []struct {
		rule   string
		peers  []int
		hellos []hello
		fails  bool
	}{
		{"for another rank", nil, []hello{{From: 5, To: 3}}, false},
		{"unexpected", nil, []hello{{From: 5, To: 3}, {From: 5, To: 2}}, true},
		{"missing", []int{5}, nil, true},
	} {
		freed := 0
		q := rdmaState{peers: c.peers, old: connections{freeSlots: func() error { freed++; return nil }}}
		_, err := q.join(c.hellos, 2)
		expectPrinted(t, c.rule+"; the old slots are freed", fmt.Sprint(c.fails, 1, true), err != nil, freed, q.old.freeSlots == nil)
	}
}

func TestOrderOfQueuePairCommands(t *testing.T) {
	r := emptyNode(t, 0, 1)
	joins := func() bool {
		_, err := r.joinQueuePairs(t.Context())
		return err == nil
	}
	reopen := func(asked bool) bool { return r.reopenLinks(launch.CaseBody{Reopen: asked}) == nil }
	try := func(step launch.TryStep) bool {
		_, err := r.tryQueuePairs(t.Context(), step)
		return err == nil
	}
	expectPrinted(t, "no RDMA", "false false false", reopen(true), joins(), try(launch.TrySend))
	r.mesh = &mesh{}
	expectPrinted(t, "nothing to join", "true false", reopen(false), joins())
	expectPrinted(t, "one join per reopening", "true true false", reopen(true), joins(), joins())
	expectWhole(t, "a rank without peers can poll", r.ranks[0].wire.Link.Poll(), nil)
	expectPrinted(t, "a trial without peers", "true true true false",
		try(launch.TryConnect), try(launch.TrySend), try(launch.TryAbandon), try("x"))
}

func TestLimitsOfAHello(t *testing.T) {
	for _, c := range []struct {
		rule  string
		sent  []hello
		valid bool
	}{
		{"four ports of 2 KiB", []hello{{From: 2, Data: make([]byte, 8192)}}, true},
		{"a byte more", []hello{{From: 2, Data: make([]byte, 8193)}}, false},
		{"more than were asked for", slices.Repeat([]hello{{From: 2, Data: make([]byte, 8192)}}, 2), false},
		{"from a rank of another node", []hello{{From: 1}}, false},
	} {
		nodes := []*runner{emptyNode(t, 0, 2, 1), emptyNode(t, 1, 2, 1)}
		openTogether(t, nodes...)
		local := []hello{{From: 1, To: 0}}
		var got []hello
		err := onEachNode(t, nodes, func(ctx context.Context, r *runner) (err error) {
			if r == nodes[1] {
				_, err = r.exchangeHellos(ctx, map[int][]hello{0: c.sent}, r.addrs)
				return err
			}
			got, err = r.exchangeHellos(ctx, map[int][]hello{0: local, 1: {{To: 2}}}, r.addrs)
			return err
		})
		expectPrinted(t, c.rule, fmt.Sprint(c.valid, c.valid), err == nil, reflect.DeepEqual(got, append(local, c.sent...)))
	}
}

// nodeOnFourPorts returns node 1, whose ranks 1 to 4 have mlx5_0 to mlx5_3. Rank 1 needs ranks 2 and 3; rank 4 has no peers.
func nodeOnFourPorts(t *testing.T) *runner {
	r := emptyNode(t, 1, 1, 4)
	r.root, r.env.SHMDisable, r.env.BuffSize, r.env.IB.QPs = os.DirFS("/"), true, 128<<10, 2
	r.env.IB.Timeout = 8 // 1 ms per attempt
	_, err := r.openRails([]string{"mlx5_0", "mlx5_1", "mlx5_2", "mlx5_3"}, 0)
	must(t, err)
	r.mesh.wanted, r.active = map[int][]int{1: {2, 3}, 2: {1}, 3: {1}}, &activeCase{groups: [][]int{{0, 1, 2, 3}}}
	r.ranks[3].group = -1
	return r
}

func reopenAndJoin(t *testing.T, r *runner) launch.JoinReply {
	must(t, r.reopenLinks(launch.CaseBody{Reopen: true}))
	return dispatchedReply(t, r, launch.KindJoin, nil).(launch.JoinReply)
}

func TestQueuePairsAreJoinedAndReplaced(t *testing.T) {
	if !onFourFakePorts(t) {
		return
	}
	r := nodeOnFourPorts(t)
	k := r.ranks[0]
	got := reopenAndJoin(t, r)
	expectPrinted(t, "the least of two MTUs", "2 1024 2 true", got.QPs, got.MTU, len(got.Attributes), k.wire.Link == k.queues.link.Link())
	old := k.queues.link
	r.mesh.wanted = map[int][]int{1: {3}, 3: {1}}
	must(t, r.reopenLinks(launch.CaseBody{Reopen: true}))
	expectPrinted(t, "old links stay until the join", "true true", k.queues.old.link == old, r.ranks[1].queues.link == nil)
	got = dispatchedReply(t, r, launch.KindJoin, nil).(launch.JoinReply)
	expectPrinted(t, "without mlx5_1", "2 4096 1 true", got.QPs, got.MTU, len(got.Attributes), k.queues.old.link == nil)
	r.mesh.wanted = map[int][]int{1: {3}, 3: {1}, 2: {4}, 4: {2}}
	expectWhole(t, "a later rank has the least MTU", reopenAndJoin(t, r).MTU, 1024)
	freed := false
	k.queues.freeSlots = func() error { freed = true; return nil }
	r.closeRails()
	expectWhole(t, "closing the ports frees the slots", freed, true)
}

// NCCL_SOCKET_IFNAME may give a node several data addresses, also if the data goes over queue pairs.
func TestHellosReachANodeWithSeveralAddresses(t *testing.T) {
	nodes := []*runner{emptyNode(t, 0, 2, 2), emptyNode(t, 1, 2, 2)}
	for i, r := range nodes {
		r.spec.Nodes[i].Rails = loopbackRails("ab")
	}
	openTogether(t, nodes...)
	must(t, onEachNode(t, nodes, func(ctx context.Context, r *runner) error {
		own, peer := r.first+1, 3-r.first
		got, err := r.exchangeHellos(ctx, map[int][]hello{1 - r.spec.Node: {{From: own, To: peer}}}, r.addrs)
		expectWhole(t, "hellos", got, []hello{{From: peer, To: own}})
		return err
	}))
}

// A round covers 64 nodes in each direction.
func TestHellosArriveOnceAtAnyDistance(t *testing.T) {
	ranks := slices.Repeat([]int{1}, 128)
	for _, other := range []int{4, 66, 67, 68} { // 1, 63, 64 and 63 from node 3
		nodes := []*runner{emptyNode(t, 3, ranks...), emptyNode(t, other, ranks...)}
		openTogether(t, nodes...)
		addrs := make([]string, len(ranks))
		addrs[3], addrs[other] = nodes[0].addrs[0], nodes[0].addrs[1]
		must(t, onEachNode(t, nodes, func(ctx context.Context, r *runner) error {
			peer := 3 + other - r.first
			got, err := r.exchangeHellos(ctx, map[int][]hello{peer: {{From: r.first, To: peer}}}, addrs)
			expectWhole(t, fmt.Sprint("node ", r.first), got, []hello{{From: peer, To: r.first}})
			return err
		}))
	}
}

func TestNearNodesGetTheirHellosFirst(t *testing.T) {
	r := emptyNode(t, 100, slices.Repeat([]int{1}, 300)...)
	for _, c := range []struct{ a, b, want int }{{36, 163, 163}, {37, 163, 37}, {36, 164, 36}, {0, 99, 99}} {
		_, err := r.exchangeHellos(t.Context(), map[int][]hello{c.a: nil, c.b: nil}, make([]string, 300)) // the first lacks its address
		expectPrinted(t, fmt.Sprint(c), fmt.Sprint([]int{c.want}), numbersOfNotes(fmt.Sprint(err)))
	}
}

func TestLinksThatWereNeverJoinedAreReplaced(t *testing.T) {
	if !onFourFakePorts(t) {
		return
	}
	r := nodeOnFourPorts(t)
	q, freed := &r.ranks[0].queues, 0
	for _, want := range []int{0, 0, 1} {
		must(t, r.reopenLinks(launch.CaseBody{Reopen: true}))
		expectWhole(t, "only the last two links are kept", freed, want)
		q.freeSlots = func() error { freed++; return nil }
	}
	device := q.devices[0]
	r.closeRails()
	expectPrinted(t, "nothing uses the device in the end", "3 <nil>", freed, device.Close())
}

func TestHostBuffersThatCannotBeRegistered(t *testing.T) {
	if _, err := exec.LookPath("setpriv"); err != nil {
		skiptest.Missing(t, "%v", err)
	}
	if !onFourFakePortsBy(t, []string{"setpriv", "--bounding-set=-ipc_lock", "--inh-caps=-ipc_lock", os.Args[0]}) { // as for a user
		return
	}
	r := nodeOnFourPorts(t)
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_MEMLOCK, &limit) != nil || limit.Cur < 8<<20 {
		skiptest.Missing(t, "too little locked memory for the links")
	}
	reopenAndJoin(t, r)
	g, apart := &r.ranks[0].slots.out, r.active
	must(t, g.grow(4096, false, fromDriver, nil))
	expect := func(rule string, c *activeCase, want string) { // registered, refused, an error, the case goes on
		r.active = c
		refused, err := r.registerBuffers(4096)
		expectPrinted(t, rule, want, g.registeredWith != nil, refused != "", err != nil, r.active != nil)
		must(t, g.deregister())
	}
	expect("with peers", apart, "true false false true")
	r.ranks[0].me, r.ranks[1].group, r.ranks[2].group = 0, -1, -1
	expect("alone", &activeCase{groups: [][]int{{1}}}, "false false false true")
	r.ranks[0].me = 1
	must(t, unix.Mprotect(g.Span(0, 4096), unix.PROT_NONE))
	expect("a bad address ends the run", apart, "false false true true")
	must(t, unix.Mprotect(g.Span(0, 4096), unix.PROT_READ|unix.PROT_WRITE))
	must(t, unix.Setrlimit(unix.RLIMIT_MEMLOCK, &unix.Rlimit{}))
	expect("too little locked memory refuses only this size", apart, "false true false false")
	r.abort.Set(unix.ENOMEM)
	expect("unless the run has ended", apart, "false false true true")
}

func TestNodeTellsWhetherItNeedsNewLinks(t *testing.T) {
	r := secondNode(t, 1, false)
	b := groupsBody(r, []int{0, 2})
	_, err := r.needsNewLinks(b)
	expectWhole(t, "refused without RDMA", err != nil, true)
	for peer, want := range []bool{false, true} {
		r.mesh = &mesh{peers: map[int][]int{2: {peer}}}
		expectWhole(t, fmt.Sprint("connected to rank ", peer), dispatchedReply(t, r, launch.KindNeeds, b), launch.NeedsReply{More: want})
	}
}
