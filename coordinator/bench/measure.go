package bench

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"busbw/collectives"
	"busbw/collectives/ncclenv"
	"busbw/coordinator/launch"
	"busbw/reports/record"
	"busbw/reports/textfmt"
)

// Measure runs one case. If a node refuses the case or validation fails, the Result records that. An error means
// that the launch is over.
func (s *Bench) Measure(ctx context.Context, c Case) (res record.Result, err error) {
	defer func() { res.Ended, res.Inventory = time.Now().UTC(), s.takeInventory() }()
	c, err = s.resolveAuto(ctx, s.withRails(c))
	res = s.NewResult(c)
	if err != nil {
		return res, err
	}
	if err := s.setUp(ctx, c, &res); err != nil || res.Error != "" {
		return res, err
	}
	s.describePath(c, &res)
	if err := s.checkData(ctx, c, &res); err != nil {
		return res, err
	}
	if err := s.timeCase(ctx, c, &res); err != nil {
		return res, err
	}
	if res.Verbs != nil || res.Memory != record.MemoryHost || res.Over(record.LinkTCP) {
		if err := s.collectCounters(ctx, &res); err != nil {
			return res, err
		}
	}
	if err := s.remeasureLimits(ctx, c, &res); err != nil {
		return res, err
	}
	if k, ok := s.session.(*launch.Session); ok {
		k.Export(res)
	}
	if s.req.Trace != nil {
		return res, s.trace(ctx, c, &res)
	}
	return res, nil
}

// timeouts returns the time that the nodes get to prepare a case, and to validate it.
func (s *Bench) timeouts(c Case) (prepare, validate time.Duration) {
	// Touching and filling the buffers runs at 100 MB/s at worst.
	heavy := commandGrace + time.Duration(float64(c.bytes)/100e6*float64(time.Second))
	switch {
	case c.nccl && s.req.Timeout > 0:
		return s.req.Timeout, s.req.Timeout // NCCL can hang during setup and validation too
	case c.nccl:
		return heavy + ncclInitTimeout, heavy
	}
	return heavy, heavy
}

// setUp has every node prepare a case. If the case is refused, it sets res.Error.
func (s *Bench) setUp(ctx context.Context, c Case, res *record.Result) (err error) {
	if !c.nccl {
		if err := s.analyze(c, res); err != nil {
			return err
		}
	}
	body := s.caseBody(c)
	if c.nccl {
		if res.Error = s.sharedGPUReason(c); res.Error != "" {
			return nil
		}
		if body.NCCL, err = s.ncclUniqueIDs(ctx, c); err != nil {
			return err
		}
	}
	timeout, _ := s.timeouts(c)
	replies, err := s.prepare(ctx, c, body, timeout)
	if c.nccl {
		res.Notes = append(res.Notes, s.ncclNotes...)
	}
	if err != nil {
		return err
	}
	if !s.gpu && !c.nccl {
		res.Effective = mergeEffective(res.Effective, inapplicableInHostMemory(s.req.Settings))
	}
	if !c.nccl {
		res.Effective = mergeEffective(res.Effective, s.defaults.effective)
	}
	return s.takeCaseReplies(c, body, replies, res)
}

// takeCaseReplies adds what the nodes say about a case to its result, up to the first that refuses it.
func (s *Bench) takeCaseReplies(c Case, body launch.CaseBody, replies []launch.CaseReply, res *record.Result) error {
	for i, r := range replies {
		switch {
		case r.Refused != "":
			res.Error = fmt.Sprintf("node %s: %s", s.Nodes[i].Host, r.Refused)
			return nil
		case r.Registered != body.Register:
			res.Error = fmt.Sprintf("node %s: its busbw cannot register buffers with NCCL: install the same version on all nodes",
				s.Nodes[i].Host)
			return nil
		case r.Digest != replies[0].Digest:
			return fmt.Errorf("nodes %s and %s have different schedules for %s %s of %d B: their busbw builds differ",
				s.Nodes[i].Host, s.Nodes[0].Host, c.op, c.algo, c.bytes)
		}
		res.Effective = mergeEffective(res.Effective, r.Effective)
		for _, n := range r.Notes[:min(len(r.Notes), 4)] {
			n = textfmt.Clean(launch.NodeName(s.Nodes, i)+": "+n, 400)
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

// describePath adds the settings and notes that hold for the link of a result.
func (s *Bench) describePath(c Case, res *record.Result) {
	if s.verbs != nil && res.Over(record.LinkVerbs) {
		res.Verbs = s.verbsOf(c)
	}
	res.Notes = slices.Concat(res.Notes, s.gpuNotes, s.timingNotes(c), s.layoutNotes(c))
	leavesProcess := res.Link != record.LinkMemory && res.Link != record.LinkNone && !s.gpu
	if leavesProcess || res.Over(record.LinkTCP) || res.Over(record.LinkVerbs) {
		res.Notes = append(res.Notes, s.notes...)
	}
	if res.Over(record.LinkTCP) {
		res.Effective = mergeEffective(res.Effective, s.network)
	}
}

// checkData validates a case, unless its operation has no valid result in place.
func (s *Bench) checkData(ctx context.Context, c Case, res *record.Result) error {
	if c.inPlace && !c.op.HasInPlace() {
		return nil
	}
	_, timeout := s.timeouts(c)
	wrong, first, err := s.validate(ctx, timeout)
	if err != nil {
		return err
	}
	if res.Wrong = wrong; res.HasWrongData() {
		res.Notes = append(res.Notes, record.WrongDataNote+"first at "+first)
	}
	return nil
}

// caseBody returns the command that describes a case to the runners.
func (s *Bench) caseBody(c Case) launch.CaseBody {
	body := launch.CaseBody{
		Scope: c.scope, Op: c.op.String(), Algorithm: c.algo, Dtype: c.dtype.String(), Redop: c.redop.String(),
		Root: c.params.Root, Count: c.count, InPlace: c.inPlace, Pieces: c.pieces, Channels: c.params.Channels, Rails: c.params.Rails,
		Rotate: s.req.Rotate, HugePages: s.req.Huge, Verbs: s.verbs != nil, Islands: s.islands, Graph: !s.req.NoGraph && s.gpu,
		Captured: s.req.capturedIterations(), Unalign: s.req.Unalign, NullStream: s.req.NullStream,
	}
	if c.register != launch.RegisterNone {
		body.Register = c.register
	}
	if !s.addrsSent {
		body.Addrs, body.Machines = s.addrs, s.machines
	}
	if c.customGroups {
		body.Groups = c.groups
	}
	for _, own := range c.smallerCases() {
		body.Smaller = append(body.Smaller, launch.GroupShape{Ranks: own.params.Ranks, Count: own.count, Pieces: s.req.piecesOf(own, s.gpu)})
	}
	return body
}

// prepare makes all ranks allocate and connect for a case.
func (s *Bench) prepare(ctx context.Context, c Case, body launch.CaseBody, timeout time.Duration) (replies []launch.CaseReply, err error) {
	if body.Verbs {
		changed, err := s.selectPort(ctx, c.port)
		if err != nil {
			return nil, err
		}
		if changed {
			s.connected = nil // force needsReconnect to ask: the nodes open the case it last sent
		}
		if body.Reopen, err = s.needsReconnect(ctx, c, body); err != nil {
			return nil, err
		}
		body.Reopen = body.Reopen || changed
		if body.Reopen && s.req.onlyBarriers() {
			if err := s.tryBarriers(ctx); err != nil {
				return nil, err
			}
			body.Verbs = s.verbs != nil
		}
	}
	replies, err = ask[launch.CaseReply](ctx, s, launch.KindCase, func(int) any { return &body }, timeout)
	s.addrsSent = s.addrsSent || err == nil
	if err == nil && s.verbs != nil {
		err = s.connectQPs(ctx, replies)
	}
	return replies, err
}

// validate runs untimed collectives and compares their output with the expected values. It returns the number of
// wrong elements, or nil if validation is off, and the location of the first.
func (s *Bench) validate(ctx context.Context, timeout time.Duration) (*int64, string, error) {
	if s.req.Checks == 0 {
		return nil, "", nil
	}
	replies, err := ask[launch.CheckReply](ctx, s, launch.KindCheck,
		func(int) any { return launch.CheckBody{Rounds: s.req.Checks} }, timeout*time.Duration(s.req.Checks))
	if err != nil {
		return nil, "", err
	}
	var wrong int64
	first := ""
	for _, r := range replies {
		wrong += r.Wrong
		if first == "" {
			first = r.First
		}
	}
	return &wrong, first, nil
}

// NewResult returns the record of a case, without measurements.
func (s *Bench) NewResult(c Case) record.Result {
	res := record.Result{
		Format: 1, Time: time.Now().UTC(), Run: s.Run, Launch: s.Launch, Verb: s.req.Verb,
		Planned: s.req.Planned, Op: c.op.String(), Algorithm: c.algo, Auto: c.auto,
		Engine: record.NativeEngine, Scope: c.scope, Memory: record.MemoryHost, Dtype: c.dtype.String(),
		Ranks: len(c.groups[0]), Nodes: len(s.Nodes),
		Groups: len(c.groups), Pairs: c.pairs, Bytes: c.count * int64(c.dtype.Size()), Count: c.count, InPlace: c.inPlace,
		Mode: s.req.Mode, Aggregate: s.req.Aggregate, Config: s.config(), Source: s.Source,
		GraphLaunches: s.req.GraphLaunches, Unalign: s.req.Unalign, NullStream: s.req.NullStream, Average: s.req.Average, Split: c.split,
	}
	if res.Bytes != c.bytes {
		res.Asked = c.bytes
	}
	res.RunnerUp, res.Blocks = c.runnerUp, c.blocks
	if c.nccl {
		res.Engine, res.Algorithm, res.Config = c.engine(), c.engine(), s.req.NCCL
		res.Layout = cmp.Or(s.req.Layout, record.Processes)
	} else if !s.req.ReleasedSchedules {
		res.Schedules = record.ScheduleVersion
	}
	s.defaults.addTo(&res)
	if c.op.Blocked() {
		res.Count /= int64(res.Ranks) // as nccl-tests counts them
	}
	if c.op.Reduces() {
		res.Redop = c.redop.String()
	}
	if c.op.Rooted() {
		res.Root = &c.params.Root
	}
	if s.gpu {
		res.Memory = "cuda"
	}
	s.describeTiming(&res)
	for _, n := range s.Nodes {
		res.Hosts = append(res.Hosts, n.Host)
	}
	res.OneMachine = len(s.Nodes) > 1 && s.machine.Shared == len(s.Nodes)
	res.Limit, res.Behind = s.limitOf(c), s.Calibration.Straggler
	return res
}

// config returns the settings to record, with the effective NCCL_BUFFSIZE filled in.
func (s *Bench) config() map[string]string {
	if value, known := s.req.Settings[ncclenv.BuffSizeName]; !known || value != "" {
		return s.req.Settings
	}
	config := maps.Clone(s.req.Settings)
	config[ncclenv.BuffSizeName] = strconv.Itoa(s.req.env().BuffSizeFor(s.gpu))
	return config
}

// limitOf returns the hardware limit of a case, or nil if it is unknown.
func (s *Bench) limitOf(c Case) *record.Limit {
	k := len(slices.Compact(slices.Clone(c.params.Nodes))) // ranks are numbered node-major
	m := s.machine
	if c.nccl {
		m.Wire, m.WireName, m.WireHow = s.ncclWire, record.LineRateLimit, s.ncclHow
	}
	if c.port > 0 {
		m.Wire /= float64(s.railsPerRank())
		m.WireHow += fmt.Sprintf(", 1 in %d of them in use", s.railsPerRank())
	}
	name, how, gbps, ok := m.Bound(c.op, len(c.groups[0]), k, s.concurrentGroups(c, k), len(s.Nodes))
	if !ok || s.mixedSharing || c.unlike {
		return nil
	}
	l := &record.Limit{Name: name, GBps: gbps, How: how}
	switch name {
	case record.MemoryLimit:
		l.Rate = m.Memory
	case record.LoopbackLimit:
		l.Rate = m.Wire
	case record.LineRateLimit:
		l.Rate, l.Each = m.Wire/float64(len(s.Nodes)), "node"
	case m.PeerName:
		l.Rate, l.Each = m.Peer, "rank"
	}
	return l
}

// concurrentGroups returns how many of a case's groups, on k nodes each, run at once. Groups on one machine take
// turns if they have more ranks than it has CPUs; each then has the full memory bandwidth.
func (s *Bench) concurrentGroups(c Case, k int) int {
	if k > 1 || c.unlike || s.gpu || len(s.opened) == 0 {
		return len(c.groups)
	}
	most := max(1, s.opened[0].CPUs/len(c.groups[0])) // groups per machine
	return min(len(c.groups), max(1, most*len(s.Nodes)/max(1, s.machine.Shared)))
}

// maxSimulatedSteps bounds the schedules that are verified and simulated, to a few seconds of CPU time.
const maxSimulatedSteps = 20_000_000

// analyze verifies the schedules of a case, and records what follows from them.
func (s *Bench) analyze(c Case, res *record.Result) error {
	for _, own := range c.smallerCases() {
		own.pieces = s.req.piecesOf(own, s.gpu)
		if _, _, err := s.verifyAndPredict(own); err != nil {
			return err
		}
	}
	sched, predicted, err := s.verifyAndPredict(c)
	if err != nil {
		return err
	}
	res.Predicted, res.NICs = predicted, s.nicUse(c, sched)
	res.Notes = append(res.Notes, s.idleNICNotes(c, res.NICs)...)
	return nil
}

// verifyAndPredict checks that a case's schedule is correct, and returns it with its predicted time on the
// measured machine, or nil if there is no basis for one. Sizes with the same schedule are verified once.
func (s *Bench) verifyAndPredict(c Case) (collectives.Schedule, *float64, error) {
	p := c.params
	p.Pieces = c.pieces
	sched, err := collectives.New(c.op, c.algo, p)
	if err != nil {
		return nil, nil, err
	}
	if p.Ranks*sched.Len(0) > maxSimulatedSteps {
		return sched, nil, nil
	}
	key := fmt.Sprint(c.op, c.algo, p)
	if !s.proved[key] {
		if err := collectives.Check(c.op, sched, p.Root); err != nil {
			return nil, nil, fmt.Errorf("the schedule is wrong: %w", err)
		}
		if s.proved == nil {
			s.proved = map[string]bool{}
		}
		s.proved[key] = true
	}
	if s.fabric.Intra == nil || c.unlike {
		return sched, nil, nil
	}
	f := s.fabric
	f.Node = p.Nodes
	if l, ok := s.measuredLayout(c); ok {
		f = l.Fabric()
	}
	t, err := collectives.Simulate(c.op, sched, c.count*int64(c.dtype.Size()), f)
	if err != nil {
		return nil, nil, err
	}
	return sched, &t, nil
}

// trace runs the current case once more and passes its timeline to Request.Trace.
func (s *Bench) trace(ctx context.Context, c Case, res *record.Result) error {
	title := fmt.Sprintf("%s %s %s, scope %s", res.Op, res.Algorithm, textfmt.Size(res.Bytes), res.Scope)
	if c.nccl {
		res.Notes = append(res.Notes, "not traced: NCCL does not expose its steps")
		return nil
	}
	replies, err := ask[launch.TraceReply](ctx, s, launch.KindTrace, func(int) any { return struct{}{} }, commandGrace)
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
			t.Lanes = append(t.Lanes, record.RankTrace{Node: i, Host: s.Nodes[i].Host, Rank: k.Rank, Moments: k.Moments})
		}
	}
	if len(t.Lanes) == 0 {
		return nil
	}
	return s.req.Trace(t)
}
