package runner

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strconv"

	"busbw/collectives"
	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/reports/record"
)

// activeCase is the case that the ranks are prepared to run.
type activeCase struct {
	collectives.Case                          // of the first group, which is the largest
	groups           [][]int                  // global ranks
	smaller          map[int]collectives.Case // of groups with fewer ranks, by their number
	nccl             bool                     // it runs on NCCL
	isPairTest       bool                     // it judges ports; other cases keep the congestion control that a job would get
	onGPUs           bool                     // its buffers are in GPU memory
	captured         int                      // iterations in the CUDA graph of -G; 0: none
	unalign          int64                    // offset of the input and output, in bytes
	// register is how its buffers are registered with NCCL, or "".
	register  string
	ctx       context.Context // the runner's context
	graphSets int             // buffer sets with a CUDA graph; 0 if graphs are not used

	needsCommunicators bool // see launch.CaseReply
}

// groupCase is the collective of one group.
type groupCase struct {
	collectives.Case
	ranks int
}

// inGroup returns the collective of group g.
func (c *activeCase) inGroup(g int) groupCase {
	ranks := len(c.groups[g])
	if own, ok := c.smaller[ranks]; ok {
		return groupCase{own, ranks}
	}
	return groupCase{c.Case, ranks}
}

// Limits on a coordinator's requests.
const (
	maxIterations = 1_000_000
	maxAggregate  = 100_000
	maxUnalign    = 1 << 30 // elements
)

// prepareCase sets up the schedule, connections, programs and buffers for a case.
func (r *runner) prepareCase(ctx context.Context, b launch.CaseBody) (any, error) {
	if r.listener == nil && !r.isChild {
		return nil, errors.New("case before open")
	}
	c, err := r.beginCase(b)
	if err != nil {
		return nil, err
	}
	c.ctx = ctx
	if err := r.switchEngine(c.nccl); err != nil {
		return nil, err
	}
	if c.nccl {
		r.resetNCCLCounts()
	}
	// CUDA cannot capture the default stream.
	if c.onGPUs && b.Graph && !b.NullStream && (c.captured > 0 || c.Count*int64(c.Dtype.Size()) <= graphBytes) {
		c.graphSets = graphSets
	}
	if err := r.connect(ctx, c, b); err != nil {
		return nil, err
	}
	r.active = c
	r.congestion.avoidBBR(c.isPairTest)
	if cs := r.children.Load(); cs != nil && c.nccl {
		return r.prepareInChildren(cs, b)
	}
	if err := r.onActiveRanks(func(k *rank) (err error) {
		if k.program = new(collectives.Program); !c.nccl {
			k.program, err = k.exec.Compile(c.inGroup(k.group).Case)
		}
		return err
	}); err != nil {
		return nil, err
	}
	reply := launch.CaseReply{Digest: digest(b), Link: r.linkName(), Effective: r.effectiveSettings(c)}
	if c.nccl {
		reply.Link = record.LinkNCCL
		if reply.Refused, err = r.joinNCCL(ctx, c, b); err != nil {
			return nil, err
		}
		reply.Effective = nil // reported after it has run
		if err := r.nccl.log.markCase(); err != nil {
			return nil, err
		}
	}
	if reply.Refused == "" {
		active := r.activeRanks() // a refusal ends the case
		if reply.Refused, err = r.allocate(c, b); err != nil {
			return nil, err
		}
		reply.Occupied = reply.Refused != "" && r.gpus.islands != nil && fitIdleGPUs(active, c)
	}
	reply.Registered, reply.NeedsCommunicators = b.Register, c.needsCommunicators
	if b.Register != "" && reply.Refused == "" {
		if reply.Refused, err = r.registerNCCL(ctx, b); err != nil {
			return nil, err
		}
	}
	if c.nccl {
		r.skipOwnMemory()
	}
	r.reportGDR(&reply)
	reply.Join = r.mesh != nil && r.mesh.needsJoin
	r.collectGarbage()
	return reply, r.snapshotCounters()
}

// beginCase parses a case and binds its ranks to their GPUs.
func (r *runner) beginCase(b launch.CaseBody) (*activeCase, error) {
	c, err := r.parseCase(b)
	if err != nil {
		return nil, err
	}
	for _, undo := range []func(*rank) error{(*rank).freeGraphs, (*rank).unregister} { // before the buffers change
		if err := r.onRanks(r.ranks, undo); err != nil {
			return nil, err
		}
	}
	r.gpus.islands = nil
	if b.Islands != nil && !r.leavesGPUsToChildren() {
		err = r.bindGPUs(b)
	}
	return c, err
}

// parseCase validates a case and finds each local rank's group and position.
func (r *runner) parseCase(b launch.CaseBody) (*activeCase, error) {
	if b.Addrs != nil || b.Machines != nil {
		r.addrs, r.machines = b.Addrs, b.Machines
	}
	if n := len(r.spec.Nodes); len(r.machines) != n || len(r.addrs) != n {
		return nil, fmt.Errorf("invalid case: %d addresses and %d machines for %d nodes", len(r.addrs), len(r.machines), n)
	}
	if b.Captured < 0 || b.Captured > maxIterations || b.Unalign < 0 || b.Unalign > maxUnalign {
		return nil, fmt.Errorf("invalid case: a graph of %d iterations and an offset of %d elements: expected 0 to %d and 0 to %d",
			b.Captured, b.Unalign, maxIterations, maxUnalign)
	}
	c := &activeCase{nccl: b.NCCL != nil, onGPUs: b.Islands != nil, captured: b.Captured, register: b.Register}
	c.isPairTest = b.Scope == record.PairScope
	var err error
	if c.groups, err = launch.GroupsOf(b, r.spec.Nodes); err != nil {
		return nil, err
	}
	if c.Op, err = schedule.ParseOp(b.Op); err != nil {
		return nil, err
	}
	if c.Dtype, err = reduce.ParseDtype(b.Dtype); err != nil {
		return nil, err
	}
	if c.Redop, err = reduce.ParseOp(b.Redop); err != nil {
		return nil, err
	}
	c.Root, c.InPlace = b.Root, b.InPlace
	if c.Case, err = r.withSchedule(c.Case, b, c.groups[0]); err != nil {
		return nil, err
	}
	c.smaller = map[int]collectives.Case{}
	for _, g := range c.groups {
		if _, done := c.smaller[len(g)]; done || len(g) == len(c.groups[0]) {
			continue
		}
		if c.smaller[len(g)], err = r.withSchedule(c.Case, b, g); err != nil {
			return nil, err
		}
	}
	c.unalign = int64(b.Unalign) * int64(c.Dtype.Size())
	for _, k := range r.ranks {
		k.group = slices.IndexFunc(c.groups, func(g []int) bool { return slices.Contains(g, k.global) })
		if k.group < 0 { // idle in this case
			k.current.Store(nil)
			continue
		}
		k.me = slices.Index(c.groups[k.group], k.global)
		k.multiMachine = slices.ContainsFunc(c.groups[k.group], func(g int) bool {
			return r.machines[launch.NodeOf(r.spec.Nodes, g)] != r.machines[r.spec.Node]
		})
	}
	return c, nil
}

// withSchedule returns c with the count and the schedule of a group.
func (r *runner) withSchedule(c collectives.Case, b launch.CaseBody, group []int) (_ collectives.Case, err error) {
	shape, _ := b.ShapeOf(len(group))
	p := schedule.Params{Ranks: len(group), Root: b.Root, Pieces: shape.Pieces, Channels: b.Channels, Rails: b.Rails}
	for _, rank := range group {
		p.Nodes = append(p.Nodes, launch.NodeOf(r.spec.Nodes, rank))
	}
	c.Count = shape.Count
	c.Schedule, err = schedule.New(c.Op, b.Algorithm, p)
	return c, err
}

// team returns a rank's group for the executor. Each GPU island counts as a separate process, and so does each rank
// if shared memory is disabled.
func (r *runner) team(c *activeCase, k *rank) collectives.Team {
	t := r.teamOf(c.groups[k.group])
	t.Me = k.me
	return t
}

// teamOf returns a group as its first rank sees it.
func (r *runner) teamOf(group []int) collectives.Team {
	t := collectives.Team{Global: group, Node: make([]int, len(group))}
	for i, g := range t.Global {
		n := launch.NodeOf(r.spec.Nodes, g)
		t.Node[i] = n
		if r.gpus.islands != nil {
			t.Node[i] = n*cluster.MaxRanks + r.gpus.islands[n][g-r.firstOf(n)]
		} else if r.env.SHMDisable {
			t.Node[i] = g
		}
	}
	return t
}

// connect creates each rank's executor, and opens the connections that the schedule needs and earlier cases have
// not opened.
func (r *runner) connect(ctx context.Context, c *activeCase, b launch.CaseBody) error {
	if r.isChild { // its runner has the connections
		return r.onActiveRanks(func(k *rank) error {
			k.gpuCtx.UseDefaultStream(b.NullStream)
			return nil
		})
	}
	if b.Verbs {
		if err := r.reopenLinks(b); err != nil {
			return err
		}
	}
	return r.onActiveRanks(func(k *rank) (err error) {
		t := r.team(c, k)
		if t.Apart() && !b.Verbs {
			peers := t.Peers(c.inGroup(k.group).Schedule)
			if r.gpus.islands != nil {
				peers = slices.DeleteFunc(peers, k.gpuLink.Here)
			}
			if err = k.dial(ctx, r, peers, r.addrs); err != nil {
				r.abort.Set(err) // so that the other ranks do not wait for this one
				return err
			}
			if k.link != nil {
				k.link.OwnProcessor(r.hasEnoughCPUs(runtime.NumCPU()))
			}
		}
		if k.exec, err = collectives.NewRank(t, r.hub, k.wire, r.abort); err != nil {
			return err
		}
		k.exec.KeepTime(machineClock, k.multiMachine)
		if r.gpus.islands != nil {
			k.gpuCtx.UseDefaultStream(b.NullStream)
			k.exec.On(k.gpuCtx)
			k.exec.Replay(c.graphSets)
		}
		k.current.Store(k.exec)
		return nil
	})
}

// linkName returns the transports that this node's ranks use.
func (r *runner) linkName() string {
	memory, apart, wire := false, false, record.LinkTCP
	active := r.activeRanks()
	switch {
	case len(active) == 0:
		return ""
	case r.gpus.islands != nil:
		return r.gpuLinkName()
	}
	for _, k := range active {
		t := r.team(r.active, k)
		memory, apart = memory || t.Together(), apart || t.Apart()
		if k.queues.link != nil {
			wire = record.LinkVerbs
		}
	}
	switch {
	case memory && apart:
		return record.LinkMemory + "+" + wire
	case memory:
		return record.LinkMemory
	case apart:
		return wire
	}
	return record.LinkNone
}

// digest returns a hash that is equal on all nodes that decoded a case alike.
func digest(b launch.CaseBody) string {
	text, _ := json.Marshal(b)
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:8])
}

func (r *runner) requireCase() error {
	if r.active == nil {
		return errors.New("no case is prepared")
	}
	return nil
}

func validateBatch(b launch.BatchBody, c *activeCase) error {
	switch {
	case b.Iterations < 1 || b.Iterations > maxIterations:
		return fmt.Errorf("%d iterations: expected 1 to %d", b.Iterations, maxIterations)
	case b.Aggregate < 1 || b.Aggregate > maxAggregate:
		return fmt.Errorf("%d collectives in an iteration: expected 1 to %d", b.Aggregate, maxAggregate)
	case !slices.Contains([]string{record.Barrier, record.BarrierTimed, record.Blocking, record.Pipelined}, b.Mode):
		return fmt.Errorf("unknown timing mode %q", b.Mode)
	case b.Replay && (c.captured == 0 || b.Mode != record.Pipelined):
		return fmt.Errorf("cannot replay a graph of %d iterations in timing mode %s", c.captured, b.Mode)
	case b.EndsOnly && (!c.nccl || b.Replay || b.Mode != record.Pipelined):
		return errors.New("only a batch that is queued on NCCL, without a graph, can be timed at its ends")
	}
	return nil
}

func (r *runner) totalRanks() int {
	return launch.Ranks(r.spec.Nodes)
}

// progress returns the progress of the slowest local rank.
func (r *runner) progress() *launch.Progress {
	if r.onNCCL.Load() {
		return r.ncclProgress()
	}
	var slowest *launch.Progress
	for _, k := range r.ranks {
		x := k.current.Load()
		if x == nil { // not ready yet, or idle in this case
			continue
		}
		p := x.Progress()
		if slowest == nil || p.Runs < uint64(slowest.Iteration) {
			slowest = &launch.Progress{Rank: k.global, Iteration: int(p.Runs), Step: p.Step}
		}
	}
	return slowest
}

// effectiveSettings returns the settings as they were applied in a case. They are read from the schedule, and from
// the connections of a local rank that has some.
func (r *runner) effectiveSettings(c *activeCase) map[string]string {
	shape := c.Schedule.Shape()
	effective := map[string]string{"pieces": strconv.Itoa(shape.Pieces), "channels": strconv.Itoa(max(shape.Channels, shape.Rails))}
	for _, k := range r.ranks {
		if k.link == nil || k.group < 0 || !r.team(c, k).Apart() {
			continue
		}
		if sockets, threads := k.link.Streams(); sockets > 0 {
			effective["sockets"], effective["socket threads"] = strconv.Itoa(sockets), strconv.Itoa(threads)
			break
		}
	}
	return effective
}
