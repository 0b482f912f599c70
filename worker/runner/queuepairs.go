package runner

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"syscall"

	"busbw/collectives"
	"busbw/collectives/transport"
	"busbw/collectives/transport/tcp"
	"busbw/coordinator/launch"
	"busbw/rdma"
	"busbw/reports/base/textfmt"
	"busbw/worker/gpu"
)

// rdmaState holds a rank's RDMA devices and its link over queue pairs.
type rdmaState struct {
	devices []*rdma.Device // one per port
	connections
	old     connections  // the previous ones, kept until all nodes have replaced theirs
	peers   []int        // the link's peers
	pair    *rdma.Pair   // for link tests
	pairGPU *pairBuffers // nil if pair uses host memory
	trial   *rdma.Bundle // see tryQueuePairs
	gdr     gdrState
}

// connections holds a rank's queue pairs to its peers.
type connections struct {
	link      *rdma.Bundle // nil until a case needs one
	freeSlots func() error // frees the receive slots for GPU data, if any
}

func (c *connections) close() (err error) {
	if c.link != nil {
		err = c.link.Close()
	}
	if c.freeSlots != nil && err == nil { // memory that is still registered must not be reused
		err = c.freeSlots()
	}
	*c = connections{}
	return err
}

// A mesh records which ranks have queue pairs with the local ranks.
type mesh struct {
	peers     map[int][]int // per local rank, sorted
	wanted    map[int][]int // the peers that the case of the last KindNeeds requires
	needsJoin bool          // links are open but not yet connected
}

// planLinks records the peers that a case needs, and reports whether this node's links must be replaced. They must
// if a connection is missing, or if other peers make the receive buffers smaller than this case alone would.
func (m *mesh) planLinks(r *runner, c *activeCase) (replace bool) {
	m.wanted = map[int][]int{}
	last := r.first + r.spec.Nodes[r.spec.Node].Ranks
	here := func(rank int) bool { return rank >= r.first && rank < last }
	for i, g := range c.groups {
		if !slices.ContainsFunc(g, here) {
			continue
		}
		t := r.teamOf(g)
		for t.Me = range g {
			me := g[t.Me]
			if !here(me) {
				continue
			}
			peers := slices.DeleteFunc(t.Peers(c.inGroup(i).Schedule), func(p int) bool { return r.isLocalStagedPeer(me, p) })
			if len(peers) == 0 {
				continue
			}
			have := m.peers[me]
			missing := slices.ContainsFunc(peers, func(p int) bool {
				_, found := slices.BinarySearch(have, p)
				return !found
			})
			replace = replace || missing || r.buffersFor(len(peers)) != r.buffersFor(len(have))
			m.wanted[me] = peers
		}
	}
	return replace
}

// receiveBuffers is the memory that a rank has for each peer.
type receiveBuffers struct {
	ring  int       // bytes of host memory
	slots gpu.Slots // for GPU data; zero if the buffers are in host memory
}

func (r *runner) buffersFor(peers int) receiveBuffers {
	if r.gpus.islands != nil {
		return receiveBuffers{ring: rdma.TokenRing, slots: r.slotsFor(peers)}
	}
	return receiveBuffers{ring: rdma.RingBytes(r.env.BuffSizeFor(false), peers)}
}

// needsNewLinks reports whether a case needs other links than this node has.
func (r *runner) needsNewLinks(b launch.CaseBody) (any, error) {
	if r.mesh == nil {
		return nil, errors.New("the case needs RDMA, but this node has no RDMA device")
	}
	c, err := r.beginCase(b)
	if err != nil {
		return nil, err
	}
	return launch.NeedsReply{More: r.mesh.planLinks(r, c)}, nil
}

// reopenLinks replaces the links of the local ranks if any node needs that. A link is never modified, so both ends
// of every connection always start afresh together.
func (r *runner) reopenLinks(b launch.CaseBody) error {
	if r.mesh == nil {
		return errors.New("the case needs RDMA, but this node has no RDMA device")
	}
	if !b.Reopen {
		return nil
	}
	r.mesh.peers, r.mesh.needsJoin = r.mesh.wanted, true
	r.decideGDR()
	return r.onRanks(r.ranks, func(k *rank) (err error) {
		q := &k.queues
		if err := k.retireLink(); err != nil {
			return err
		}
		q.peers = r.mesh.peers[k.global]
		if len(q.peers) == 0 {
			if k.gpuLink == nil {
				k.wire = collectives.NewWire(noPeers{}, r.totalRanks())
			}
			return nil
		}
		buffers := r.buffersFor(len(q.peers))
		q.link, err = rdma.NewBundle(q.devices, rdma.LinkConfig{Rank: k.global, Peers: q.peers, Ring: buffers.ring, Abort: r.abort})
		if err != nil {
			return err
		}
		if r.gpus.islands != nil {
			return k.openSlots(buffers.slots)
		}
		k.wire = collectives.NewWire(q.link.Link(), r.totalRanks())
		return nil
	})
}

// noPeers is the link of a rank whose steps all stay within its node. The executor only polls it.
type noPeers struct{ transport.Link }

func (noPeers) Poll() error { return nil }

// retireLink deregisters the rank's buffers from its link, and keeps the link open until the peers have stopped
// sending.
func (k *rank) retireLink() error {
	q := &k.queues
	if q.link == nil {
		return nil
	}
	err := q.link.Drain()
	if k.gpuLink != nil {
		err = errors.Join(err, k.gpuLink.Over(nil))
	}
	for _, g := range k.slots.regions() {
		err = errors.Join(err, g.deregister())
	}
	err = errors.Join(err, q.old.close())
	q.old, q.connections = q.connections, connections{}
	return err
}

// joinQueuePairs connects the new queue pairs to those of their peers.
func (r *runner) joinQueuePairs(ctx context.Context) (any, error) {
	if r.mesh == nil || !r.mesh.needsJoin {
		return nil, errors.New("join without pending queue pairs")
	}
	r.mesh.needsJoin = false
	out, err := r.collectHellos()
	if err != nil {
		return nil, err
	}
	in, err := r.exchangeHellos(ctx, out, r.addrs)
	if err != nil {
		return nil, err
	}
	replies := make([]launch.JoinReply, len(r.ranks))
	if err := r.onRanks(r.ranks, func(k *rank) (err error) {
		replies[k.global-r.first], err = k.queues.join(in, k.global)
		return err
	}); err != nil {
		return nil, err
	}
	all := launch.JoinReply{}
	for _, one := range replies {
		all.QPs = max(all.QPs, one.QPs)
		if one.MTU > 0 && (all.MTU == 0 || one.MTU < all.MTU) {
			all.MTU = one.MTU
		}
		all.Attributes = textfmt.AppendUnique(all.Attributes, one.Attributes...)
	}
	return all, nil
}

func (q *rdmaState) join(hellos []hello, me int) (reply launch.JoinReply, err error) {
	if err := q.old.close(); err != nil {
		return reply, err
	}
	left := slices.Clone(q.peers)
	for _, h := range hellos {
		if h.To != me {
			continue
		}
		i := slices.Index(left, h.From)
		if i < 0 {
			return reply, fmt.Errorf("rank %d received unexpected or duplicate queue pair addresses from rank %d", me, h.From)
		}
		left = slices.Delete(left, i, i+1)
		if err := q.link.Connect(h.From, h.Data); err != nil {
			return reply, err
		}
	}
	if len(left) > 0 {
		return reply, fmt.Errorf("rank %d received no queue pair addresses from ranks %v", me, left)
	}
	for _, p := range q.peers {
		ports, err := q.link.Attributes(p)
		if err != nil {
			return reply, err
		}
		for _, as := range ports {
			reply = addAttributes(reply, as)
		}
	}
	return reply, nil
}

// addAttributes adds the attributes of one connection's queue pairs to a reply.
func addAttributes(reply launch.JoinReply, as []rdma.Attributes) launch.JoinReply {
	reply.QPs = len(as)
	for _, a := range as {
		if reply.MTU == 0 || a.MTU < reply.MTU {
			reply.MTU = a.MTU
		}
		reply.Attributes = textfmt.AppendUnique(reply.Attributes, a.String())
	}
	return reply
}

// registerBuffers registers the ranks' buffers with their links. If the memory cannot be pinned, only this size is
// refused, since the next may fit.
func (r *runner) registerBuffers(need int64) (refused string, err error) {
	err = r.onActiveRanks(func(k *rank) error {
		if t := r.team(r.active, k); !t.Apart() {
			return nil
		}
		for _, g := range k.slots.regions() {
			if err := g.register(k.queues.link); err != nil {
				return err
			}
		}
		return nil
	})
	if errors.Is(err, syscall.ENOMEM) && r.abort.Err() == nil {
		r.active = nil
		return fmt.Sprintf("the buffers of this node's %d ranks need %.1f MiB of locked memory: %v",
			len(r.ranks), float64(need)/(1<<20), err), nil
	}
	return "", err
}

func (q *rdmaState) close() {
	_ = errors.Join(q.old.close(), q.connections.close(), q.closeTrial()) // the process is exiting
	if q.pair != nil {
		_ = q.pair.Close()
	}
	for _, d := range q.devices {
		_ = d.Close()
	}
	*q = rdmaState{}
}

// Nodes exchange queue pair addresses directly. For an alltoall over 512 nodes with 8 ranks each, the coordinator
// would have to relay 4 MB per node.

// A hello carries the queue pair addresses of one rank to another. Package rdma defines Data.
type hello struct {
	From int    `json:"from"`
	To   int    `json:"to"`
	Data []byte `json:"data"`
}

const (
	maxHello = 2048 * rdma.MaxBundle // bytes of Data; 128 queue pairs on one port take 1088
	// exchangeWindow is how many nodes ahead and behind a node contacts in one round. It limits the open
	// connections.
	exchangeWindow = 64
)

// collectHellos returns the hellos of this node's new queue pairs, by destination node.
func (r *runner) collectHellos() (map[int][]hello, error) {
	out := map[int][]hello{}
	for _, k := range r.ranks {
		for _, p := range k.queues.peers {
			data, err := k.queues.link.Hello(p)
			if err != nil {
				return nil, err
			}
			n := launch.NodeOf(r.spec.Nodes, p)
			out[n] = append(out[n], hello{k.global, p, data})
		}
	}
	return out, nil
}

// exchangeHellos sends each node its hellos over data connections, and returns those for this node.
func (r *runner) exchangeHellos(ctx context.Context, out map[int][]hello, addrs []string) (in []hello, err error) {
	in = out[r.spec.Node] // with shared memory disabled, local ranks are peers too
	n := len(r.spec.Nodes)
	for from := 0; from <= n/2; from += exchangeWindow {
		var nodes []int
		for node := range out {
			if apart := min((node-r.spec.Node+n)%n, (r.spec.Node-node+n)%n); apart > 0 && apart >= from && apart < from+exchangeWindow {
				nodes = append(nodes, node)
			}
		}
		if len(nodes) == 0 {
			continue
		}
		slices.Sort(nodes)
		got, err := r.exchangeWith(ctx, nodes, out, addrs)
		if err != nil {
			return nil, err
		}
		in = append(in, got...)
	}
	return in, nil
}

// exchangeWith is one round of exchangeHellos. The first rank of each node represents it.
func (r *runner) exchangeWith(ctx context.Context, nodes []int, out map[int][]hello, addrs []string) (in []hello, err error) {
	var peers []tcp.Peer
	for _, n := range nodes {
		addr, err := r.addrOf(r.firstOf(n), addrs)
		if err != nil {
			return nil, fmt.Errorf("data address of node %d: %w", n, err)
		}
		peers = append(peers, tcp.Peer{Rank: r.firstOf(n), Addr: addr})
	}
	link, err := tcp.Connect(ctx, r.listener, r.first, peers, r.abort)
	if err != nil {
		return nil, err
	}
	defer link.Close()
	for i, p := range peers {
		text, err := json.Marshal(out[nodes[i]])
		if err != nil {
			return nil, err
		}
		if err := link.Send(p.Rank, binary.LittleEndian.AppendUint32(nil, uint32(len(text)))); err != nil {
			return nil, err
		}
		if err := link.Send(p.Rank, text); err != nil {
			return nil, err
		}
	}
	for i, p := range peers {
		var size [4]byte
		if err := link.Recv(p.Rank, size[:]); err != nil {
			return nil, err
		}
		// Expect as many hellos as were sent, each at most maxHello bytes in base64 plus its rank numbers.
		n, most := int(binary.LittleEndian.Uint32(size[:])), len(out[nodes[i]])*(2*maxHello)+2
		if n > most {
			return nil, fmt.Errorf("node %d sent %d bytes of queue pair addresses; expected at most %d", nodes[i], n, most)
		}
		text := make([]byte, n)
		if err := link.Recv(p.Rank, text); err != nil {
			return nil, err
		}
		var got []hello
		if err := json.Unmarshal(text, &got); err != nil {
			return nil, fmt.Errorf("queue pair addresses from node %d: %w", nodes[i], err)
		}
		for _, h := range got {
			if launch.NodeOf(r.spec.Nodes, h.From) != nodes[i] || len(h.Data) > maxHello {
				return nil, fmt.Errorf("node %d sent invalid queue pair addresses: %d bytes for rank %d", nodes[i], len(h.Data), h.From)
			}
		}
		in = append(in, got...)
	}
	for _, p := range peers {
		if err := link.WaitSent(p.Rank, 2); err != nil {
			return nil, err
		}
	}
	return in, nil
}
