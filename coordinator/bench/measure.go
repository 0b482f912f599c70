package bench

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"busbw/collectives/ncclenv"
	"busbw/collectives/schedule"
	"busbw/collectives/sim"
	"busbw/coordinator/launch"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// Measure runs one case. If a node refuses the case or validation fails, the Result records that. An error means
// that the launch is over.
func (b *Bench) Measure(ctx context.Context, c Case) (res record.Result, err error) {
	defer func() {
		res.Ended, res.Inventory, res.HostNames = time.Now().UTC(), b.takeInventory(), b.takeHostNames()
		res.ResumedOn, b.ResumedOn = b.ResumedOn, ""
		res.GPUProcesses, b.GPUProcesses = b.GPUProcesses, nil
		if note := res.ResumeNote(); note != "" {
			res.Notes = append(slices.Clip(res.Notes), note)
		}
		err = b.explainUnreached(c, err)
	}()
	res, err = b.measureOnce(c, func() (record.Result, error) { return b.measure(ctx, c) })
	if k, ok := b.session.(*launch.Session); ok && err == nil {
		k.Export(res)
	}
	return res, err
}

func (b *Bench) measure(ctx context.Context, c Case) (res record.Result, err error) {
	b.byNode = nil
	c, err = b.resolveAuto(ctx, b.withRails(c))
	res = b.NewResult(c)
	if err != nil {
		return res, err
	}
	if err := b.setUp(ctx, c, &res); err != nil || res.Error != "" {
		return res, err
	}
	b.describePath(c, &res)
	if err := b.checkData(ctx, c, &res); err != nil {
		return res, err
	}
	if err := b.timeCase(ctx, c, &res); err != nil {
		return res, err
	}
	if res.Verbs != nil || res.Memory != record.MemoryHost || res.UsesLink(record.LinkTCP) {
		if err := b.collectCounters(ctx, c, &res); err != nil {
			return res, err
		}
		b.setSocketLimit(c, &res)
	}
	if !c.nccl && b.verbs == nil {
		dropExceededSpeed(&res)
	}
	if err := b.remeasureLimits(ctx, c, &res); err != nil {
		return res, err
	}
	if b.req.Trace != nil {
		return res, b.trace(ctx, c, &res)
	}
	return res, nil
}

// timeouts returns the time that the nodes get to prepare a case, and to validate it.
func (b *Bench) timeouts(c Case) (prepare, validate time.Duration) {
	// Touching and filling the buffers runs at 100 MB/s at worst.
	heavy := commandGrace + time.Duration(float64(c.bytes)/100e6*float64(time.Second))
	switch {
	case c.nccl && b.req.Timeout > 0:
		return b.req.Timeout, b.req.Timeout // NCCL can hang during setup and validation too
	case c.nccl:
		return heavy + ncclInitTimeout, heavy
	}
	return heavy, heavy
}

// setUp has every node prepare a case. If the case is refused, it sets res.Error.
func (b *Bench) setUp(ctx context.Context, c Case, res *record.Result) (err error) {
	if !c.nccl {
		if err := b.analyze(c, res); err != nil {
			return err
		}
	}
	body := b.caseBody(c)
	timeout, _ := b.timeouts(c)
	var replies []launch.CaseReply
	if c.nccl {
		if res.Error = b.sharedGPUReason(c); res.Error != "" {
			res.ErrorKind = record.ErrorRefused
			return nil
		}
		replies, err = b.prepareOnNCCL(ctx, c, body, timeout)
		res.Notes = append(res.Notes, b.ncclNotes...)
	} else {
		replies, err = b.prepare(ctx, c, body, timeout)
	}
	if err != nil {
		return err
	}
	if !b.gpu && !c.nccl {
		res.Effective = mergeEffective(res.Effective, inapplicableInHostMemory(b.req.Settings))
	}
	if !c.nccl {
		res.Effective = mergeEffective(res.Effective, b.defaults.effective)
	}
	return b.takeCaseReplies(c, body, replies, res)
}

// takeCaseReplies adds what the nodes say about a case to its result, up to the first that refuses it.
func (b *Bench) takeCaseReplies(c Case, body launch.CaseBody, replies []launch.CaseReply, res *record.Result) error {
	for i, r := range replies {
		switch {
		case r.Refused != "" && r.Occupied:
			res.Error = fmt.Sprintf("node %s: %s; nvidia-smi lists the processes that occupy its memory", b.Nodes[i].Host, r.Refused)
			res.ErrorKind = record.ErrorOccupied
			return nil
		case r.Refused != "":
			res.Error, res.ErrorKind = fmt.Sprintf("node %s: %s", b.Nodes[i].Host, r.Refused), record.ErrorRefused
			return nil
		case r.Registered != body.Register:
			res.Error = fmt.Sprintf("node %s: its busbw cannot register buffers with NCCL: install the same version on all nodes",
				b.Nodes[i].Host)
			return nil
		case r.Digest != replies[0].Digest:
			return fmt.Errorf("nodes %s and %s have different schedules for %s %s of %d B: their busbw builds differ",
				b.Nodes[i].Host, b.Nodes[0].Host, c.op, c.algo, c.bytes)
		}
		res.Effective = mergeEffective(res.Effective, r.Effective)
		for _, n := range r.Notes[:min(len(r.Notes), 4)] {
			n = textfmt.Clean(launch.NodeName(b.Nodes, i)+": "+n, 400)
			if len(res.Notes) < 32 {
				res.Notes = append(res.Notes, n)
			}
		}
		if len(r.Link) > len(res.Link) {
			res.Link = r.Link // the node with the most kinds of peers names the link
		}
	}
	return nil
}

// describePath adds the settings and notes that apply to the link of a result.
func (b *Bench) describePath(c Case, res *record.Result) {
	if b.verbs != nil && res.UsesLink(record.LinkVerbs) {
		res.Verbs = b.verbsOf(c)
	}
	if !c.nccl {
		res.Notes = slices.Concat(res.Notes, b.gpuNotes)
	}
	res.Notes = slices.Concat(res.Notes, b.timingNotes(c), b.layoutNotes(c), b.quotaNotesOf(c))
	leavesProcess := res.Link != record.LinkMemory && res.Link != record.LinkNone && !b.gpu
	if leavesProcess || res.UsesLink(record.LinkTCP) || res.UsesLink(record.LinkVerbs) {
		res.Notes, res.Gaps = append(res.Notes, b.notes...), b.gaps
	}
	if c.scope != record.PairScope {
		res.Gaps = res.Gaps.With(b.memoryGaps)
	}
	if res.UsesLink(record.LinkTCP) {
		res.Effective = mergeEffective(res.Effective, b.network)
	}
}

// caseBody returns the command that describes a case to the runners.
func (b *Bench) caseBody(c Case) launch.CaseBody {
	body := launch.CaseBody{
		Scope: c.scope, Op: c.op.String(), Algorithm: c.algo, Dtype: c.dtype.String(), Redop: c.redop.String(),
		Root: c.params.Root, Count: c.count, InPlace: c.inPlace, Pieces: c.pieces, Channels: c.params.Channels, Rails: c.params.Rails,
		Rotate: b.req.Rotate, HugePages: b.req.Huge, Verbs: b.verbs != nil, Islands: b.islands, Graph: !b.req.NoGraph && b.gpu,
		Captured: b.req.capturedIterations(), Unalign: b.req.Unalign, NullStream: b.req.NullStream,
	}
	if body.Captured > 0 && len(b.req.Sizes) > 0 {
		body.Largest = slices.Max(b.req.Sizes)
	}
	if c.register != launch.RegisterNone {
		body.Register = c.register
	}
	if !b.addrsSent {
		body.Addrs, body.Machines = b.addrs, b.machines
	}
	if c.customGroups {
		body.Groups = c.groups
	}
	for _, own := range c.smallerCases() {
		body.Smaller = append(body.Smaller, launch.GroupShape{Ranks: own.params.Ranks, Count: own.count, Pieces: b.req.piecesOf(own, b.gpu)})
	}
	return body
}

// prepare makes all ranks allocate and connect for a case.
func (b *Bench) prepare(ctx context.Context, c Case, body launch.CaseBody, timeout time.Duration) (replies []launch.CaseReply, err error) {
	if body.Verbs {
		changed, err := b.selectPort(ctx, c.port)
		if err != nil {
			return nil, err
		}
		if changed {
			b.connected = nil // force needsReconnect to ask: the nodes open the case it last sent
		}
		if body.Reopen, err = b.needsReconnect(ctx, c, body); err != nil {
			return nil, err
		}
		body.Reopen = body.Reopen || changed
		if body.Reopen && b.req.onlyBarriers() {
			if err := b.tryBarriers(ctx); err != nil {
				return nil, err
			}
			body.Verbs = b.verbs != nil
		}
	}
	replies, err = ask[launch.CaseReply](ctx, b, launch.KindCase, func(int) any { return &body }, timeout)
	b.addrsSent = b.addrsSent || err == nil
	if err == nil && b.verbs != nil {
		err = b.connectQPs(ctx, replies)
	}
	return replies, err
}

// checkData runs untimed collectives and compares their output with the expected values, unless validation is off or
// the operation has no valid result in place.
func (b *Bench) checkData(ctx context.Context, c Case, res *record.Result) error {
	if b.req.Checks == 0 || c.inPlace && !c.op.HasInPlace() {
		return nil
	}
	_, timeout := b.timeouts(c)
	replies, err := ask[launch.CheckReply](ctx, b, launch.KindCheck,
		func(int) any { return launch.CheckBody{Rounds: b.req.Checks} }, timeout*time.Duration(b.req.Checks))
	if err != nil {
		return err
	}
	var wrong int64
	first := ""
	for _, r := range replies {
		wrong, first = wrong+r.Wrong, cmp.Or(first, r.First)
	}
	if res.Wrong = &wrong; !res.HasWrongData() {
		return nil
	}
	res.Notes = append(res.Notes, record.WrongDataNote+"first at "+first)
	for _, group := range c.groups {
		if nodes := nodesOf(group, b.Nodes); slices.ContainsFunc(nodes, func(n int) bool { return replies[n].Wrong > 0 }) {
			res.WrongNodes = append(res.WrongNodes, nodes...)
		}
	}
	res.WrongNodes = slices.Compact(slices.Sorted(slices.Values(res.WrongNodes)))
	return nil
}

// NewResult returns the record of a case, without measurements.
func (b *Bench) NewResult(c Case) record.Result {
	res := record.Result{
		Format: 1, Time: time.Now().UTC(), Run: b.Run, Launch: b.Launch, Verb: b.req.Verb,
		Planned: b.req.Planned, LoweredFrom: b.req.LoweredFrom, Op: c.op.String(), Algorithm: c.algo, Auto: c.auto,
		Engine: record.NativeEngine, Scope: c.scope, Memory: record.MemoryHost, Dtype: c.dtype.String(),
		Ranks: len(c.groups[0]), Nodes: len(b.Nodes),
		Groups: len(c.groups), Pairs: c.pairs, Bytes: c.count * int64(c.dtype.Size()), Count: c.count, InPlace: c.inPlace,
		Mode: b.req.Mode, Aggregate: b.req.Aggregate, Config: b.config(), Source: b.Source,
		GraphLaunches: b.req.GraphLaunches, Unalign: b.req.Unalign, NullStream: b.req.NullStream, Average: b.req.Average, Split: c.split,
		EmptyRows: b.req.EmptyRows, Logged: c.logged,
	}
	if res.Bytes != c.bytes {
		res.Asked = c.bytes
	}
	res.RunnerUp, res.Blocks, res.PairPorts = c.runnerUp, c.blocks, c.pairPorts
	if c.nccl {
		res.Engine, res.Algorithm, res.Config = c.engine(), c.engine(), record.Redact(b.req.NCCL)
		res.Layout = cmp.Or(b.req.Layout, record.Processes)
	} else {
		res.Schedules = record.ScheduleVersion
	}
	if c.op.Blocked() {
		res.Count /= int64(res.Ranks) // as nccl-tests counts them
	}
	if c.op.Reduces() {
		res.Redop = c.redop.String()
	}
	if c.op.Rooted() {
		res.Root = &c.params.Root
	}
	if b.gpu {
		res.Memory = "cuda"
	}
	b.describeTiming(&res)
	res.Hosts = launch.Hosts(b.Nodes)
	b.defaults.addTo(&res)
	res.OneMachine = len(b.Nodes) > 1 && b.machine.Shared == len(b.Nodes)
	res.Limit, res.Behind = b.limitOf(c), b.Calibration.Straggler
	return res
}

// config returns the settings to record, with the effective NCCL_BUFFSIZE filled in.
func (b *Bench) config() map[string]string {
	if value, known := b.req.Settings[ncclenv.BuffSizeName]; !known || value != "" {
		return b.req.Settings
	}
	config := maps.Clone(b.req.Settings)
	config[ncclenv.BuffSizeName] = strconv.Itoa(b.req.env().BuffSizeFor(b.gpu))
	return config
}

// limitOf returns the hardware limit of a case, or nil if it is unknown.
func (b *Bench) limitOf(c Case) *record.Limit {
	m := b.machine
	if c.nccl {
		m.Wire, m.WireName, m.WireHow, m.Line = b.ncclWire, record.LineRateLimit, b.ncclHow, b.ncclLine
		m.Ports = b.ncclPorts
	}
	return b.limitOn(m, c)
}

// limitOn returns the limit of a case at the given rates, or nil.
func (b *Bench) limitOn(m Machine, c Case) *record.Limit {
	k := len(slices.Compact(slices.Clone(c.params.Nodes))) // ranks are numbered node-major
	if c.port > 0 {
		m.Wire /= float64(b.railsPerRank())
		m.Line = m.LineOfOnePort
		m.WireHow += fmt.Sprintf(", 1 in %d of them in use", b.railsPerRank())
	}
	name, how, gbps, ok := m.Bound(c.op, len(c.groups[0]), k, b.concurrentGroups(c, k), len(b.Nodes))
	if !ok || b.mixedSharing || c.unlike {
		return nil
	}
	l := &record.Limit{Name: name, GBps: gbps, How: how}
	switch name {
	case record.MemoryLimit:
		l.Rate = m.Memory
	case record.LoopbackLimit:
		l.Rate = m.Wire
	case record.LineRateLimit:
		l.Rate, l.Each = m.Wire/float64(len(b.Nodes)), "node"
		if c.pairs != nil { // idle nodes add nothing to a pair
			l.GBps = min(l.GBps, l.Rate/float64(c.railsAtOnce()))
		}
	case m.PeerName:
		l.Rate, l.Each = m.Peer, "rank"
	}
	l.Line = b.lineRateOf(m, c, k, l)
	return l
}

// concurrentGroups returns how many of a case's groups, on k nodes each, run at once. Groups on one machine take
// turns if they have more ranks than it has CPUs; each then has the full memory bandwidth.
func (b *Bench) concurrentGroups(c Case, k int) int {
	if k > 1 || c.unlike || b.gpu || len(b.opened) == 0 {
		return len(c.groups)
	}
	most := max(1, b.opened[0].CPUs/len(c.groups[0])) // groups per machine
	return min(len(c.groups), max(1, most*len(b.Nodes)/max(1, b.machine.Shared)))
}

// maxVerifiedSteps bounds the schedules that are verified, to a few seconds of CPU time.
const maxVerifiedSteps = 20_000_000

// analyze verifies the schedules of a case, and records what follows from them.
func (b *Bench) analyze(c Case, res *record.Result) error {
	for _, own := range c.smallerCases() {
		own.pieces = b.req.piecesOf(own, b.gpu)
		if _, _, err := b.verifyAndPredict(own); err != nil {
			return err
		}
	}
	sched, predicted, err := b.verifyAndPredict(c)
	if err != nil {
		return err
	}
	res.Predicted, res.NICs, res.TreeOfNodes = predicted, b.nicUse(c, sched), sched.Shape().TreeOfNodes
	res.Notes = append(res.Notes, b.idleNICNotes(c, res.NICs)...)
	return nil
}

// verifyAndPredict checks that a case's schedule is correct, and returns it with its predicted time on the
// measured machine, or nil if there is no basis for one. Sizes with the same schedule are verified once.
func (b *Bench) verifyAndPredict(c Case) (schedule.Schedule, *float64, error) {
	p := c.params
	p.Pieces = c.pieces
	sched, err := schedule.New(c.op, c.algo, p)
	if err != nil {
		return nil, nil, err
	}
	if p.Ranks*sched.Len(0) > maxVerifiedSteps {
		return sched, nil, nil
	}
	key := fmt.Sprint(c.op, c.algo, p)
	if !b.proved[key] {
		if err := sim.Check(c.op, sched, p.Root); err != nil {
			return nil, nil, fmt.Errorf("the schedule is wrong: %w", err)
		}
		if b.proved == nil {
			b.proved = map[string]bool{}
		}
		b.proved[key] = true
	}
	l, isEven := layoutOf(p)
	if b.fabric.Intra == nil || c.unlike || !isEven {
		return sched, nil, nil
	}
	l.Intra, l.Cross = b.fabric.Intra, b.fabric.Cross
	if measured, ok := b.measuredLayout(c); ok {
		l = measured
	}
	t, _ := l.Estimate(c.op, c.algo, c.size(), b.req.chunkBytes(b.gpu), p.Channels)
	return sched, &t, nil
}

// trace runs the current case once more and passes its timeline to Request.Trace.
func (b *Bench) trace(ctx context.Context, c Case, res *record.Result) error {
	title := fmt.Sprintf("%s %s %s, scope %s", res.Op, res.Algorithm, textfmt.Size(res.Bytes), res.Scope)
	if c.nccl {
		res.Notes = append(res.Notes, "not traced: NCCL does not expose its steps")
		return nil
	}
	replies, err := ask[launch.TraceReply](ctx, b, launch.KindTrace, func(int) any { return struct{}{} }, commandGrace)
	if err != nil {
		return err
	}
	t := record.Timeline{Title: title}
	for i, r := range replies {
		if r.Refused != "" {
			res.Notes = append(res.Notes, "not traced: "+textfmt.Clean(r.Refused, 200))
			return nil
		}
		for _, k := range r.Ranks {
			t.Lanes = append(t.Lanes, record.RankTrace{Node: i, Host: b.Nodes[i].Host, Rank: k.Rank, Moments: k.Moments})
		}
	}
	if len(t.Lanes) == 0 {
		return nil
	}
	return b.req.Trace(t)
}
