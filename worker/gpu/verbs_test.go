//go:build linux && cgo

package gpu

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"sync"
	"testing"

	"busbw/collectives"
	"busbw/collectives/linktest"
	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/collectives/transport"
	"busbw/rdma"
	"busbw/rdma/verbstest"
	"busbw/reports/testkit/skiptest"
	"busbw/worker/gpu/gputest"
)

// onFakeVerbs runs the calling test again on a machine with lazy fake GPUs and two fake RDMA ports.
// It is true there.
func onFakeVerbs(t *testing.T) bool {
	t.Helper()
	if gputest.Child() {
		return true
	}
	verbstest.Need(t)
	var ports []verbstest.Port
	for n := range 2 {
		ports = append(ports, verbstest.Port{Device: fmt.Sprintf("mlx5_%d", n), PCI: fmt.Sprintf("pci0000:15/0000:1%d:00.0", n),
			Rate: "400 Gb/sec (4X NDR)", LID: 5 + n, GIDs: []string{fmt.Sprintf("fe80::%d", n+1)}})
	}
	root := t.TempDir()
	verbstest.Write(t, root, ports)
	return gputest.OnFakeBy(t, verbstest.Command(root, os.Args[0]), ".", gputest.Libraries+verbstest.Library(t, "../../rdma"),
		"FAKECUDA_DEVICES=6", "FAKECUDA_DMABUF=1", "FAKECUDA_LAZY=1", "FAKECUDA_CC=80")
}

// verbsNode is how the ranks of one node reach the network.
type verbsNode struct {
	direct, reads bool // its slots are in GPU memory; its ports read GPU memory
	slots         Slots
}

// verbsRank is a rank whose buffers are registered as its node allows.
type verbsRank struct {
	*store
	node   verbsNode
	bundle *rdma.Bundle
	link   *Link
	wire   *collectives.Wire
}

func (r *verbsRank) register(m *Memory) error {
	_, err := r.bundle.RegisterGPU(m)
	return err
}

func (r *verbsRank) Alloc(n int64) ([]byte, error) {
	span, err := r.store.Alloc(n)
	if err == nil && r.node.reads {
		err = r.register(r.spans[&span[0]])
	}
	return span, err
}

func (r *verbsRank) After(other collectives.Device, step int32) error {
	return r.RankContext.After(other.(*verbsRank).RankContext, step)
}

// verbsCluster is nodes with equal numbers of ranks, each connected to all ranks of the other nodes.
type verbsCluster struct {
	ranks []*verbsRank
	team  collectives.Team
	hubs  []*collectives.Hub
	abort *transport.Abort
}

func newVerbsCluster(t *testing.T, nodes []verbsNode, perNode, ports int, env map[string]string) *verbsCluster {
	n := len(nodes) * perNode
	runtime.GOMAXPROCS(n + 2)
	settings, _, err := rdma.ParseSettings(env)
	ok(t, err)
	hcas, err := rdma.HCAs(os.DirFS("/"))
	ok(t, err)
	rails, _ := rdma.Rails(hcas, settings)
	c := &verbsCluster{abort: new(transport.Abort)}
	for range nodes {
		c.hubs = append(c.hubs, collectives.NewHub(perNode, c.abort))
	}
	peers := make([][]int, n)
	for me, q := range rankStores(t, n, true) {
		c.team.Global, c.team.Node = append(c.team.Global, me), append(c.team.Node, me/perNode)
		for p := range n {
			if p/perNode != me/perNode {
				peers[me] = append(peers[me], p)
			}
		}
		devices := make([]*rdma.Device, ports)
		for i := range devices {
			devices[i], err = rdma.Open(rails[i], settings)
			ok(t, err)
		}
		r := &verbsRank{store: q, node: nodes[me/perNode]}
		r.bundle, err = rdma.NewBundle(devices, rdma.LinkConfig{Rank: me, Peers: peers[me], Ring: rdma.TokenRing, Abort: c.abort})
		ok(t, err)
		size := int64(len(peers[me]) * r.node.slots.Bytes * r.node.slots.Count)
		var slots *Memory
		if r.node.direct {
			slots, err = q.RankContext.Alloc(size)
			ok(t, errors.Join(err, r.register(slots)))
		} else {
			slots, err = q.Device.AllocHost(size)
			ok(t, errors.Join(err, slots.Register(r.bundle.Register)))
		}
		net, err := r.bundle.Slots(slots.Span(0, size), r.node.slots.Bytes, r.node.slots.Count)
		ok(t, err)
		r.link, err = NewLink(q.RankContext, me, NewExchange(0, c.abort), nil)
		ok(t, errors.Join(err, r.link.Over(net)))
		r.wire = collectives.NewWire(r.link, n)
		c.ranks = append(c.ranks, r)
		t.Cleanup(func() {
			c.abort.Set(context.Canceled) // so that no link waits for a peer that is closed
			ok(t, errors.Join(r.bundle.Close(), r.link.Close()))
		})
	}
	for me, r := range c.ranks {
		for _, p := range peers[me] {
			hello, err := c.ranks[p].bundle.Hello(me)
			ok(t, errors.Join(err, r.bundle.Connect(p, hello)))
		}
	}
	return c
}

// run runs a case twice, then a barrier, and checks every byte.
func (c *verbsCluster) run(one collectives.Case) error {
	var all sync.WaitGroup
	for me, r := range c.ranks {
		all.Go(func() {
			team := c.team
			team.Me = me
			rank, err := collectives.NewRank(team, c.hubs[team.Node[me]], r.wire, c.abort)
			if err == nil {
				err = linktest.RunOnStore(rank, one, len(c.ranks), me, 2, r)
			}
			if err != nil {
				c.abort.Set(err)
			}
		})
	}
	all.Wait()
	return c.abort.Err()
}

// Every operation by every algorithm gives the right data over queue pairs, from one element to several
// times the receive slots, with GPUDirect on all nodes, some or none. The streams do only what is waited for.
func TestEveryAlgorithmOverVerbs(t *testing.T) {
	small, large := Slots{Bytes: 2048, Count: 8}, Slots{Bytes: 40 << 10, Count: 4}
	direct, staged := verbsNode{true, true, small}, verbsNode{false, false, small}
	for seed, c := range skiptest.First(1, []struct {
		name           string
		nodes          []verbsNode
		perNode, ports int
		env            map[string]string
		staged         [2]float64 // least and greatest share
	}{
		{"GPUDirect on both", []verbsNode{direct, direct}, 2, 1, nil, [2]float64{0, 0}},
		{"GPUDirect on one", []verbsNode{direct, staged}, 2, 1, nil, [2]float64{1, 1}},
		{"GPUDirect on none", []verbsNode{staged, staged}, 1, 1, nil, [2]float64{1, 1}},
		{"unequal slots, one node without reads", []verbsNode{direct, {true, false, large}, direct}, 1, 1, nil, [2]float64{0.1, 0.9}},
		{"two ports, split over queue pairs", []verbsNode{{true, true, large}, {true, true, large}}, 1, 2,
			map[string]string{"NCCL_IB_QPS_PER_CONNECTION": "3", "NCCL_IB_SPLIT_DATA_ON_QPS": "1"}, [2]float64{0, 0}},
	}) {
		t.Run(c.name, func(t *testing.T) {
			if !onFakeVerbs(t) {
				return
			}
			rng := rand.New(rand.NewPCG(29, uint64(seed)))
			cluster := newVerbsCluster(t, c.nodes, c.perNode, c.ports, c.env)
			ring := c.nodes[0].slots.Bytes * c.nodes[0].slots.Count
			for _, op := range schedule.Ops() {
				for _, name := range schedule.Algorithms(op) {
					sizes := []int{0, rng.IntN(ring), (2+rng.IntN(3))*ring + rng.IntN(ring)}
					if testing.Short() {
						sizes = sizes[2:]
					}
					for _, bytes := range sizes {
						one := randomCase(t, rng, op, name, cluster.team, bytes)
						if err := cluster.run(one); err != nil {
							t.Fatalf("%s %s, %d × %s, %s, in place %t: %v", op, name, one.Count, one.Dtype, one.Redop, one.InPlace, err)
						}
					}
				}
			}
			var sum Traffic
			for _, r := range cluster.ranks {
				sent := r.link.TakeTraffic()
				sum.Bytes, sum.Staged = sum.Bytes+sent.Bytes, sum.Staged+sent.Staged
			}
			if share := float64(sum.Staged) / float64(sum.Bytes); !(share >= c.staged[0] && share <= c.staged[1]) {
				t.Errorf("%d of %d bytes were staged", sum.Staged, sum.Bytes)
			}
		})
	}
}

// randomCase has about so many bytes for each rank, and at least one element.
func randomCase(t *testing.T, rng *rand.Rand, op schedule.Op, name string, team collectives.Team, bytes int) collectives.Case {
	n := len(team.Global)
	p := schedule.Params{Ranks: n, Root: rng.IntN(n), Nodes: team.Node, Pieces: 1 + rng.IntN(3), Channels: 1 + rng.IntN(2)}
	schedule, err := schedule.New(op, name, p)
	ok(t, err)
	c := collectives.Case{Op: op, Root: p.Root, Schedule: schedule, InPlace: op.HasInPlace() && rng.IntN(2) == 0}
	c.Dtype = []reduce.Dtype{reduce.Float, reduce.Double, reduce.Int32}[rng.IntN(3)]
	c.Redop = []reduce.Op{reduce.Sum, reduce.Avg, reduce.Max}[rng.IntN(3)]
	c.Count = int64(max(1, bytes/c.Dtype.Size()))
	if op.Blocked() {
		c.Count *= int64(n)
	}
	return c
}

// hasty is a link that leaves out a wait for its stream, by taking everything queued for done.
type hasty struct {
	*Link
	sends bool // before it sends; otherwise before it releases a slot
}

func (h hasty) Send(peer int, p []byte) error {
	if h.sends {
		h.gpu.timeline.reset()
	}
	return h.Link.Send(peer, p)
}

func (h hasty) Reduce(peer int, dst, a []byte, k *reduce.Kernels) error {
	err := h.Link.Reduce(peer, dst, a, k)
	if !h.sends {
		h.gpu.timeline.reset()
	}
	return err
}

// The fakes catch a send that does not wait for its kernel, and a slot that is released before it was read.
func TestMissingWaitOverVerbsIsFound(t *testing.T) {
	for _, c := range []struct {
		name  string
		op    schedule.Op
		algo  string
		sends bool
	}{{"send", schedule.AllReduce, "ring", true}, {"release", schedule.Reduce, "chain", false}} {
		t.Run(c.name, func(t *testing.T) {
			if !onFakeVerbs(t) {
				return
			}
			node := verbsNode{true, true, Slots{Bytes: 2048, Count: 4}}
			cluster := newVerbsCluster(t, []verbsNode{node, node}, 1, 1, nil)
			schedule, err := schedule.New(c.op, c.algo, schedule.Params{Ranks: 2, Pieces: 32})
			ok(t, err)
			one := collectives.Case{Op: c.op, Dtype: reduce.Float, Redop: reduce.Sum, Count: 16_000, Schedule: schedule}
			ok(t, cluster.run(one))
			for _, r := range cluster.ranks {
				r.wire.Link = hasty{r.link, c.sends}
			}
			if cluster.run(one) == nil {
				t.Error("the data was right without the wait")
			}
		})
	}
}

// Broadcast and reduce among GPUs are right at sizes from which every GPU takes a slice.
func TestSlicedBroadcastAndReduce(t *testing.T) {
	if !onFake(t, "FAKECUDA_DEVICES=5", "FAKECUDA_LAZY=1") {
		return
	}
	rng := rand.New(rand.NewPCG(29, 0))
	c := &verbsCluster{abort: new(transport.Abort), team: collectives.Team{Global: []int{0, 1, 2, 3, 4}, Node: make([]int, 5)}}
	c.hubs = []*collectives.Hub{collectives.NewHub(5, c.abort)}
	for _, q := range rankStores(t, 5, true) {
		c.ranks = append(c.ranks, &verbsRank{store: q})
	}
	for i := range 16 {
		op := []schedule.Op{schedule.Broadcast, schedule.Reduce}[i%2]
		one := randomCase(t, rng, op, "direct", c.team, 270_000+rng.IntN(9999))
		if err := c.run(one); err != nil {
			t.Fatalf("%s, %d × %s, %s, root %d, in place %t: %v", op, one.Count, one.Dtype, one.Redop, one.Root, one.InPlace, err)
		}
	}
}

func TestSlotsAreBounded(t *testing.T) {
	if got := SlotsFor(32<<20, 16); got != (Slots{Bytes: 4 << 20, Count: 8}) {
		t.Errorf("16 peers: %+v", got)
	}
	for _, buffSize := range []int{64 << 10, 1_000_001, 32 << 20, 1 << 30} {
		for _, peers := range []int{1, 7, 17, 511, 8191} {
			s := SlotsFor(buffSize, peers)
			if s.Bytes*s.Count*peers > slotBudget || s.Count < window || s.Count > rdma.MaxSlots || s.Bytes%pieceAlign != 0 {
				t.Errorf("NCCL_BUFFSIZE=%d, %d peers: %+v", buffSize, peers, s)
			}
		}
	}
}
