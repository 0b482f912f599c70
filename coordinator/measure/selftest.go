package measure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/coordinator/fleet"
	"busbw/coordinator/launch"
	"busbw/coordinator/selftest"
	"busbw/reports/base/textfmt"
)

// SelftestOptions configure busbw selftest.
type SelftestOptions struct {
	Default *bench.Request           // that of busbw run without flags, with the variables for both engines
	Timeout time.Duration            // for each step of a layer
	Line    func([]selftest.Outcome) // called with the outcomes of each layer
}

// Selftest tries each layer on every node, and between two. It always returns a report.
func Selftest(ctx context.Context, s Setup, o SelftestOptions) *selftest.Report {
	report := &selftest.Report{ID: NewID(), Source: s.Source, Began: time.Now()}
	s.printNotes(o.Default.Notes)
	report.Ended = s.withCluster(ctx, report.ID, func(l *launcher) error {
		if err := l.reserve(ctx, l.members); err != nil {
			return err
		}
		if c, ok := l.Cluster.(interface{ Secret() cluster.Secret }); ok {
			report.Secret = c.Secret()
		}
		t := &selftester{SelftestOptions: o, launcher: l, report: report}
		dead := l.deadHosts(nil)
		if err := t.run(ctx); err != nil || len(dead) == 0 {
			return err
		}
		return errors.New(DeadText(dead))
	})
	return report
}

// selftester is the state of a selftest.
type selftester struct {
	SelftestOptions
	launcher *launcher
	nodes    []*testedNode
	between  layerHistory // a fault between two nodes counts for any two
	report   *selftest.Report
	launches atomic.Int64 // so far
}

// testedNode is what a selftest has learned about a node.
type testedNode struct {
	*selftest.Node
	layerHistory
	member    cluster.Member
	ranks     int    // offered; at most one per GPU, once the driver has listed them
	noKernels string // why its GPUs cannot run busbw's kernels
	oneIsland bool   // its ranks have peer access to each other
}

// layerHistory holds the outcomes so far, and the settings that avoid the failures among them.
type layerHistory struct {
	outcomes map[selftest.Layer]selftest.Outcome
	avoid    []workaround
}

// maxHostRanks is enough ranks for a node without GPUs to use each of its ports.
const maxHostRanks = 8

func (t *selftester) run(ctx context.Context) error {
	nodes, err := launch.Nodes(t.launcher.members, t.launcher.Ranks)
	if err != nil {
		return err
	}
	for i, n := range nodes {
		m := t.launcher.members[i]
		node := &selftest.Node{Host: n.Host, Versions: map[string]string{"busbw": m.Version}}
		t.nodes, t.report.Nodes = append(t.nodes, &testedNode{Node: node, member: m, ranks: n.Ranks}), append(t.report.Nodes, node)
	}
	defer t.launcher.holdDrivers(ctx, t.launcher.members)()
	defer t.fetchRecordings(ctx)
	defer t.inspect(ctx)
	for _, layer := range layers() {
		outcomes := t.tryEverywhere(ctx, layer)
		if len(outcomes) > 0 {
			t.report.Outcomes = append(t.report.Outcomes, outcomes...)
			t.Line(outcomes)
		}
		if ctx.Err() != nil {
			return fmt.Errorf("interrupted in layer %s", layer.name)
		}
	}
	t.measureModel(ctx)
	return nil
}

// tryEverywhere tries a layer on all nodes at once, and then between two on which it works. After an interrupt it
// returns only failures.
func (t *selftester) tryEverywhere(ctx context.Context, l layer) (outcomes []selftest.Outcome) {
	finish := func(try *trial, history *layerHistory) {
		t.keep(try)
		if ctx.Err() != nil && try.outcome.Status != selftest.Fail {
			return
		}
		if history.outcomes == nil {
			history.outcomes = map[selftest.Layer]selftest.Outcome{}
		}
		history.outcomes[l.name], outcomes = try.outcome, append(outcomes, try.outcome)
		if try.outcome.Status == selftest.Fail {
			history.avoid = addWorkarounds(history.avoid, l.avoid)
		}
	}
	trials := make([]*trial, len(t.nodes))
	launch.QueryEach(t.nodes, func(i int, n *testedNode) {
		trials[i] = t.newTrial(n)
		trials[i].try(ctx, l, n.layerHistory)
	})
	for i, try := range trials {
		finish(try, &t.nodes[i].layerHistory)
	}
	working := t.working(l.name)
	if l.between && len(working) >= 2 && ctx.Err() == nil {
		try := t.newTrial(working[:2]...)
		try.avoid = addWorkarounds(try.avoid, t.between.avoid...)
		try.try(ctx, l, t.between)
		finish(try, &t.between)
	}
	return outcomes
}

// working returns the nodes on which a layer works, those with the fewest failures first. NCCL is the control for the
// first failure, so it begins with the nodes of that.
func (t *selftester) working(l selftest.Layer) []*testedNode {
	nodes := slices.DeleteFunc(slices.Clone(t.nodes), func(n *testedNode) bool { return !n.outcomes[l].Status.Works() })
	slices.SortStableFunc(nodes, func(a, b *testedNode) int { return cmp.Compare(len(a.avoid), len(b.avoid)) })
	if failures := t.report.Failures(); l == selftest.NCCL && len(failures) > 0 {
		place := func(n *testedNode) int { return slices.Index(failures[0].Nodes, n.Host) }
		slices.SortStableFunc(nodes, func(a, b *testedNode) int { return cmp.Compare(place(b), place(a)) })
	}
	return nodes
}

// keep adds a trial's logs and results to the report.
func (t *selftester) keep(try *trial) {
	t.report.Logs, t.report.Results = append(t.report.Logs, try.logs...), append(t.report.Results, try.results...)
}

// The model is measured as on an HGX node, with copies many times the size of a GPU's caches.
const (
	modelThreads   = 8
	modelCopyBytes = 256 << 20
)

// measureModel measures the constants of the timing model on one node. That judges nothing.
func (t *selftester) measureModel(ctx context.Context) {
	nodes := t.working(selftest.Kernels)
	if len(nodes) == 0 {
		return
	}
	try := t.newTrial(nodes[0])
	req := try.request(inGPUMemory)
	err := try.launch(ctx, "model", req, shape{ranks: modelThreads}, func(ctx context.Context, b *bench.Bench) error {
		replies, err := b.MeasureModel(ctx, launch.ModelBody{Bytes: min(modelCopyBytes, max(1<<20, 16*slices.Max(req.Sizes)))})
		if err == nil {
			t.report.Model = &selftest.Model{Host: nodes[0].Host, Constants: replies[0].Constants}
		}
		return err
	})
	t.keep(try)
	if err != nil {
		t.report.Missing = append(t.report.Missing, "the model's constants were not measured: "+err.Error())
	}
}

// interruptGrace is how long an interrupted selftest still collects logs, then checks and topologies, and then recordings.
const interruptGrace = 5 * time.Second

// withGrace returns a context that ends after timeout, or interruptGrace after ctx.
func withGrace(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	longer, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(interruptGrace, cancel) })
	return longer, func() {
		stop()
		cancel()
	}
}

// inspect collects the checks and topologies. It comes last, so that the checks see the errors that the layers have
// caused. Its time limit lets a worker report a driver that hangs for a layer's time.
func (t *selftester) inspect(ctx context.Context) {
	ctx, cancel := withGrace(ctx, 2*t.Timeout+interruptGrace)
	defer cancel()
	checks, err := t.launcher.CheckAndRecord(ctx, t.launcher.members)
	if err != nil {
		t.noteMissing("some checks", err)
	}
	t.report.Findings = fleet.Judge(fleet.Input{Checks: checks})
	errs := make([]error, len(t.nodes))
	launch.QueryEach(t.nodes, func(i int, n *testedNode) {
		topology, err := t.launcher.Topology(ctx, n.member)
		if errs[i] = err; err == nil {
			n.Topology = &topology
			n.addVersions(topology.Inventory)
		}
	})
	for i, err := range errs {
		if err != nil {
			t.noteMissing("the topology of "+t.nodes[i].Host, err)
		}
	}
}

func (t *selftester) noteMissing(what string, err error) {
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		err = errors.New("no answer in time")
	}
	t.report.Missing = append(t.report.Missing, fmt.Sprintf("the archive lacks %s: %v", what, err))
}

// Bounds on the versions of a node.
const (
	maxVersions     = 64
	maxVersionBytes = 400
)

// addVersions records the items that are not known yet.
func (n *testedNode) addVersions(items map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(items)) {
		if key := textfmt.Clean(name, maxVersionBytes); n.Versions[key] == "" && items[name] != "" && len(n.Versions) < maxVersions {
			n.Versions[key] = textfmt.Clean(items[name], maxVersionBytes)
		}
	}
}
