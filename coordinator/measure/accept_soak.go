package measure

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"busbw/collectives/schedule"
	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/coordinator/drift"
	"busbw/coordinator/launch"
	"busbw/coordinator/pairs"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/store"
)

// soakStage alternates collectives and pair tests, with the GPUs under load, until each node has had the time of --soak.
// A fault that appears only when the hardware is hot shows as a slowdown or ends the launch. The soak compares a port
// only with its own rounds, so it ends with the pair stage, which has limits.
func (a *acceptRun) soakStage(ctx context.Context, members []cluster.Member) ([]cluster.Member, error) {
	a.isEndless = true
	began, good := time.Now(), a.notFailed(members)
	req, path := new(*a.req), nativeInHost
	req.Memory = cmp.Or(a.opts.Memory, bench.MemoryAuto) // with one GPU per rank, this exercises NVLink too
	switch withGPUs := a.able(good, nativeInGPU); {
	case a.opts.Engine == record.NCCLEngine:
		var err error
		if req, err = a.request(onNCCL); err != nil {
			return nil, err
		}
		good, path = a.able(good, onNCCL), onNCCL
	case len(withGPUs) > 0:
		good, path = withGPUs, nativeInGPU // one node without would put all buffers into host memory
		req.Rotate = false                 // as for the collectives
	}
	good = a.withUsualRanks(good)
	if len(good) == 0 {
		return nil, &skipError{"every node has failed", false}
	}
	file, err := store.Create(filepath.Join(a.opts.Out, store.SoakFile))
	if err != nil {
		return nil, err
	}
	a.input.BeginSoak(hostNames(good))
	w, burn, load := newDriftMonitor(a.Errs), newSoakBurn(), soakLoad{}
	peaks := nicPeaks{}
	w.onState = func(host string, s *launch.NodeState) {
		burn.addState(host, s)
		peaks.add(host, s)
	}
	left, err := a.launchDroppingFailed(ctx, good, min(2, len(good)), req, func(ctx context.Context, s *bench.Bench) error {
		if err := burn.check(ctx, s); err != nil {
			return err
		}
		if text := burn.idleText(); text != "" {
			fmt.Fprintln(a.Errs, "soak:", text)
		}
		taking := good
		if len(s.Nodes) != len(good) { // a failed node was dropped
			taking = a.membersOf(good, s.Nodes)
		}
		order := soakRounds(len(s.Nodes))
		b := &blockRun{acceptRun: a, bench: s, path: path, req: req}
		shown := newTimeStatus(a.Errs, soakName, a.opts.Soak)
		defer shown.Clear()
		for done := false; !done; done = load.least(taking) >= a.opts.Soak {
			began := a.latest.Awake()
			if err := b.soakRound(ctx, w, taking, order, file); err != nil {
				return err
			}
			shown.Clear()
			w.reportChanges()
			if err := burn.check(ctx, s); err != nil {
				return err
			}
			load.add(taking, a.latest.Awake()-began)
			shown.Show(load.least(taking))
		}
		return nil
	})
	a.input.SoakLoad = load.least(left)
	a.deadline = a.deadline.Add(time.Since(began)) // the soak has its own time
	var last *pairs.Report
	if err = a.pathError(path, err); err == nil {
		last, err = a.pairsAfterSoak(ctx, left, burn)
	}
	if err == nil {
		a.credit(soakName, a.remaining(left))
	}
	r := w.log.JudgeBeside(last)
	if last != nil {
		blameSlowLinks(r, last)
		a.addLastPairs(withoutPortsOf(r, last), withoutNodesOf(r, hostNames(a.remaining(left))))
	}
	a.input.Findings = burn.log.UpdateChecks(a.input.Findings)
	a.input.Findings = addNewFindings(a.input.Findings, peaks.findings(), "under load")
	a.input.Findings = append(a.input.Findings, soakFindings(r, a.input.SoakLoad)...)
	a.input.Findings = append(a.input.Findings, burn.findings(a.input.Topologies)...)
	return nil, cmp.Or(err, file.Close())
}

// blameSlowLinks attributes the slowdown of ports to their paths, if the last pairs have found no fault in that node, and links
// between switches can explain it. The soak may have given it no partner on its own leaf.
// Pairs that share links can miss a slow one. It then shows as slowdowns of several nodes, which those pairs do not confirm.
func blameSlowLinks(r *drift.Report, last *pairs.Report) {
	unconfirmed := sliceutil.Filter(sliceutil.Pointers(r.Findings), func(f *drift.Finding) bool {
		failsIt := func(c pairs.Culprit) bool { return c.Verdict == record.Fail && slices.Equal(c.Nodes, []string{f.Node}) }
		return len(f.Ports) > 0 && !slices.ContainsFunc(last.Culprits, failsIt)
	})
	areOfSeveralNodes := slices.ContainsFunc(unconfirmed, func(f *drift.Finding) bool { return f.Node != unconfirmed[0].Node })
	if mayHaveMissedOne := last.Sharing != nil && areOfSeveralNodes; !last.HasSlowLinks() && !mayHaveMissedOne {
		return
	}
	for _, f := range unconfirmed {
		f.OfPaths = true
	}
}

// withoutPortsOf returns last without the ports that the soak has flagged. Its findings also say when they became slow.
func withoutPortsOf(r *drift.Report, last *pairs.Report) *pairs.Report {
	rest := *last
	rest.Culprits = slices.DeleteFunc(slices.Clone(last.Culprits), func(c pairs.Culprit) bool {
		return slices.ContainsFunc(r.Findings, func(f drift.Finding) bool {
			hasRail := func(rail int) bool { return slices.Contains(f.Rails, rail) }
			return f.Rails != nil && slices.Equal(c.Nodes, []string{f.Node}) && sliceutil.All(c.Rails, hasRail)
		})
	})
	return &rest
}

// withoutNodesOf returns the hosts in which the soak has flagged no port.
func withoutNodesOf(r *drift.Report, hosts []string) []string {
	return slices.DeleteFunc(hosts, func(host string) bool {
		return slices.ContainsFunc(r.Findings, func(f drift.Finding) bool { return f.Rails != nil && f.Node == host })
	})
}

// soakLoad holds each member's time under load, by its ID. Only whole rounds count, without outages (launch.Job.Awake).
type soakLoad map[string]time.Duration

func (l soakLoad) add(members []cluster.Member, round time.Duration) {
	for _, m := range members {
		l[m.ID] += round
	}
}

// least returns the time that all of the members have had.
func (l soakLoad) least(members []cluster.Member) (least time.Duration) {
	for i, m := range members {
		if i == 0 || l[m.ID] < least {
			least = l[m.ID]
		}
	}
	return least
}

// membersOf returns the members that are among a launch's nodes.
func (a *acceptRun) membersOf(members []cluster.Member, nodes []launch.Node) []cluster.Member {
	return slices.DeleteFunc(slices.Clone(members), func(m cluster.Member) bool {
		return !slices.ContainsFunc(nodes, func(n launch.Node) bool { return n.ID == m.ID })
	})
}

// soakRound measures and stores one round. Of a round that breaks it keeps only wrong data, which the next launch may not show.
func (b *blockRun) soakRound(ctx context.Context, w *driftMonitor, members []cluster.Member, order [][][2]int, file *store.Writer) error {
	next := order[w.log.Rounds()%max(1, len(order)):]
	w.log.Begin(time.Now())
	var all []record.Result
	broken := b.measureSoakRound(ctx, w, next, func(r record.Result) error {
		r.Thin(storedSamples)
		all = append(all, r)
		return nil
	})
	if broken != nil {
		all = slices.DeleteFunc(all, func(r record.Result) bool { return !r.HasWrongData() })
	} else if len(all) > 0 {
		all[len(all)-1].Readings = w.collectReadings(ctx, b.Cluster, members, b.bench.Nodes)
	}
	b.input.OtherWrong += countWrong(all)
	for _, r := range all {
		w.log.Add(caseKey(r), r)
		if err := file.Write(r); err != nil {
			return err
		}
	}
	return broken
}

// measureSoakRound measures an all_reduce within each node, one over all nodes, and the first of the rounds of disjoint pairs.
func (b *blockRun) measureSoakRound(ctx context.Context, w *driftMonitor, rounds [][][2]int, keep func(record.Result) error) error {
	s, req := b.bench, b.req
	blocks := []int{1, len(s.Nodes)}
	if s.Nodes[0].Ranks == 1 {
		blocks = blocks[1:] // a single rank has no intra-node traffic
	}
	for _, k := range slices.Compact(blocks) {
		c, err := req.BlockCase(s.Nodes, k, schedule.AllReduce, b.defaultBytes(k))
		if err != nil {
			return err
		}
		r, err := s.Measure(ctx, c)
		if err := cmp.Or(keep(r), err); err != nil {
			return err
		}
	}
	if len(s.Nodes) > 1 && b.opts.Engine != record.NCCLEngine { // on NCCL, each round would create communicators
		return w.measurePairs(rounds[0], collectivePairs(ctx, s, req, b.opts.Bytes), keep)
	}
	return nil
}

// soakFindings converts the drift report of a soak test to findings. If the workers share a machine, a slowdown is
// only a warning, because other load may have caused it.
func soakFindings(r *drift.Report, load time.Duration) (out []record.Finding) {
	over := load.Round(time.Second)
	type part struct {
		node   string
		device record.Device
	}
	seen := map[part]bool{}
	for _, f := range r.Findings {
		if f.OfPorts { // those fail, and it says nothing against the other nodes
			continue
		}
		for _, x := range slowdownFindings(&f) {
			x.Evidence = []record.Evidence{{From: "soak", Value: fmt.Sprintf("%s over %s", textfmt.Count(r.Rounds, "round"), over)}}
			if r.Shared {
				x.Verdict = record.Warn
			}
			if p := (part{x.Node, x.Device}); x.Node == "" || !seen[p] { // the first is the worst
				out, seen[p] = append(out, x), true
			}
		}
	}
	if len(r.Failed) > 0 {
		out = append(out, soakFailure(r.Failed))
	}
	switch {
	case len(out) > 0:
	case r.HasEnoughRounds():
		out = append(out, record.Finding{ID: findingid.Soak, Verdict: record.Pass, Subject: "performance under load", Got: r.NoChangeText()})
	case load == 0:
		out = append(out, record.Finding{ID: findingid.Soak, Verdict: record.Unknown,
			Subject: "performance under load", Got: "the soak ended too early to judge it", Want: "no slowdown"})
	default:
		out = append(out, record.Finding{ID: findingid.Soak, Verdict: record.Pass, Subject: "validation and transfers under load",
			Got: fmt.Sprintf("nothing failed in %s over %s", textfmt.Count(r.Rounds, "round"), over)})
		out = append(out, record.Finding{ID: findingid.Soak, Verdict: record.Unknown,
			Subject: "performance under load", Got: r.NoChangeText(), Want: "no slowdown",
			Remedy: "use a longer --soak"})
	}
	return out
}

// soakFailure reports the first failure of a test that ran, or else the first refusal, which says nothing about the hardware.
func soakFailure(all []drift.Failure) record.Finding {
	f := record.Finding{ID: findingid.Soak, Verdict: record.Fail, Subject: "validation and transfers under load", Want: "no failures"}
	hasRun := func(x drift.Failure) bool { return x.Kind != record.ErrorRefused && x.Kind != record.ErrorOccupied }
	switch i := slices.IndexFunc(all, hasRun); {
	case i >= 0:
		f.Got, f.Remedy = all[i].What, "run busbw selftest on the nodes, and check their ECC and Xid errors and their ports' error counters"
		f.Remedy = cmp.Or(all[i].Remedy, f.Remedy)
	case all[0].Kind == record.ErrorOccupied:
		f.Got, f.Remedy = all[0].What, "test again when no other process uses the GPUs"
	default:
		f.Got, f.Remedy = all[0].What, "the nodes cannot run this test as they are set up; if they lack memory, use a smaller --bytes"
	}
	return f
}

// slowdownFindings returns a failure for each part of a slowdown.
func slowdownFindings(f *drift.Finding) (out []record.Finding) {
	x := record.Finding{ID: findingid.Soak, Verdict: record.Fail, Node: f.Node, Subject: "performance under load", Got: f.String(),
		Want: "no slowdown", Remedy: "check what changed at the same time: temperature (fans, airflow), clocks, link flaps"}
	x.Measured.Network, x.Measured.Kept, x.Measured.OfPaths = !f.Inside, f.Share, f.OfPaths
	if f.Node != "" && f.Inside {
		x.Device.Class = record.GPUs
		x.Remedy = "check the cooling and the clocks of its GPUs (nvidia-smi -q -d TEMPERATURE,PERFORMANCE), and their NVLink errors"
	}
	if len(f.Ports) == 0 {
		return []record.Finding{x}
	}
	for _, port := range f.Ports {
		x.Subject, x.Device = port+" under load", record.PortDevice(port)
		x.Remedy = "check the temperature of the port's module and NIC, and its error counters; then swap the module or the cable"
		if f.OfPaths {
			x.Remedy = "check the uplinks of its switch, and other traffic on them; the port stayed fast with other partners"
		}
		out = append(out, x)
	}
	return out
}
