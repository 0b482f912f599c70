package measure

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/coordinator/selftest"
	"busbw/reports/record"
)

// A workaround is a flag of busbw run or a variable, as the user types it, that switches a layer off.
type workaround string

const (
	hostMemory       workaround = "--memory host"
	noPeerAccess     workaround = "NCCL_P2P_DISABLE=1"
	noGraph          workaround = "--no-graph"
	noRDMA           workaround = "NCCL_IB_DISABLE=1"
	noGPUDirect      workaround = "NCCL_NET_GDR_LEVEL=LOC"
	noGPUDirectReads workaround = "NCCL_NET_GDR_READ=0"
	nativeEngine     workaround = "--engine native" // the default
)

func (w workaround) apply(req *bench.Request) {
	switch w {
	case hostMemory:
		req.Memory = record.MemoryHost
	case noGraph:
		req.NoGraph = true
	case nativeEngine:
	default:
		name, value, _ := strings.Cut(string(w), "=")
		setVariable(req, name, value)
	}
}

// setVariable sets a variable, above those of the nodes.
func setVariable(req *bench.Request, name, value string) {
	req.Settings[name], req.Given = value, append(req.Given, name)
	if req.NCCL != nil {
		req.NCCL[name] = value
	}
}

// addWorkarounds returns a new list with those that list lacks.
func addWorkarounds(list []workaround, more ...workaround) []workaround {
	list = slices.Clone(list)
	for _, w := range more {
		if w != "" && !slices.Contains(list, w) {
			list = append(list, w)
		}
	}
	return list
}

// A trial is one layer on one node, or between two.
type trial struct {
	*selftester
	nodes   []*testedNode
	avoid   []workaround // in effect, because earlier layers have failed
	outcome selftest.Outcome
	logs    []selftest.Log
	results []record.Result
}

func (t *selftester) newTrial(nodes ...*testedNode) *trial {
	try := &trial{selftester: t, nodes: nodes}
	for _, n := range nodes {
		try.avoid, try.outcome.Nodes = addWorkarounds(try.avoid, n.avoid...), append(try.outcome.Nodes, n.Host)
	}
	return try
}

func (t *trial) alone() bool { return len(t.nodes) == 1 }

// ranks returns the number of ranks that every node of the trial has.
func (t *trial) ranks() int { return min(t.nodes[0].ranks, t.nodes[len(t.nodes)-1].ranks) }

// An untriedError is not a layer's fault: its runner could not be started, or the launch was ended from outside.
type untriedError struct{ error }

func (u untriedError) Unwrap() error { return u.error }

// try tries a layer, unless history shows that it lacks one that it needs, and sets the outcome.
func (t *trial) try(ctx context.Context, l layer, history layerHistory) {
	o := &t.outcome
	o.Layer = l.name
	for _, name := range l.needs {
		switch needed, tried := history.outcomes[name]; {
		case !tried || needed.Status.Works():
		case needed.Status == selftest.NA || needed.Status == selftest.Skipped:
			o.Status, o.Text = needed.Status, needed.Text
			return
		default:
			o.Status, o.Text = selftest.Skipped, fmt.Sprintf("needs layer %s", name)
			return
		}
	}
	for _, w := range t.avoid {
		if w != nativeEngine {
			o.With = append(o.With, string(w))
		}
	}
	began := time.Now()
	v, err := l.try(t, ctx)
	o.Status, o.Text, o.Seconds = v.status, v.text, time.Since(began).Seconds()
	_, untried := errors.AsType[untriedError](err)
	switch {
	case untried:
		o.Status, o.Text = selftest.Error, err.Error()
	case launch.KnownCause(err).IsKnown(): // the layer is not to be avoided, but repaired
		o.Status, o.Text, o.Cause, o.Path = selftest.Fail, err.Error(), launch.KnownCause(err), l.name
		o.Text = strings.TrimSuffix(o.Text, "; "+o.Cause.Remedy)
	case err != nil:
		o.Status, o.Text = selftest.Fail, err.Error()
		o.Avoid, o.Path = cmp.Or(o.Avoid, string(l.avoid)), cmp.Or(o.Path, l.name)
	}
}

// requestKind is the memory and the engine of a trial's request.
type requestKind int

const (
	asDefaultRun requestKind = iota
	inHostMemory
	inGPUMemory
	withNCCL
)

// A selftest validates data and judges no speed, so it times only a few iterations.
const trialIterations = 3

// request returns a copy of the default request, with the trial's workarounds. Unless it is for the default run, it
// has neither graphs nor the variables that would make it try another layer.
func (t *trial) request(kind requestKind) *bench.Request {
	req := *t.Default
	req.Verb, req.Iterations, req.Warmup = "selftest", trialIterations, 1
	req.Settings, req.Given, req.Engines, req.NCCL = maps.Clone(req.Settings), nil, nil, nil
	if kind != asDefaultRun {
		req.SkipLimits, req.Rotate, req.NoGraph, req.Memory = true, false, true, bench.MemoryGPU
		setVariable(&req, ncclenv.AlgoName, "")
		setVariable(&req, shmDisableName, "0")
	}
	if kind == withNCCL {
		req.Engines, req.NCCL = []string{record.NCCLEngine}, map[string]string{}
		maps.Copy(req.NCCL, t.Default.NCCL)
		req.Given = nil // NCCL keeps the nodes' values of those two
	}
	if kind == inHostMemory {
		req.Memory = record.MemoryHost
	}
	for _, w := range t.avoid {
		w.apply(&req)
	}
	return &req
}

const shmDisableName = "NCCL_SHM_DISABLE"

// shape is the ranks of each node of a launch.
type shape struct {
	ranks int
	twins bool // each rank has a second one on its GPU and ports, and they form a group
}

// launch starts fresh runners on the trial's nodes and calls do, within the time limit. It then collects their logs.
func (t *trial) launch(ctx context.Context, name string, req *bench.Request, s shape, do func(context.Context, *bench.Bench) error) error {
	c := &diagnosedCluster{Cluster: t.launcher.Cluster, twins: s.twins, timeout: t.Timeout}
	l := &launcher{Setup: t.launcher.Setup, Cluster: c, runID: t.report.ID, nextLaunch: int(t.launches.Add(1))}
	var nodes []launch.Node
	for _, n := range t.nodes {
		l.members = append(l.members, n.member)
		nodes = append(nodes, launch.Node{ID: n.member.ID, Host: n.Host, Addr: n.member.Data.Addr.String(), Ranks: s.ranks})
	}
	if s.twins {
		nodes[0].Ranks *= 2
		req.Scopes = []string{record.GlobalScope}
		req.Split, _ = record.ParseSplit(fmt.Sprint("MOD ", s.ranks)) // valid: a node has at least one rank
	}
	err := l.launchOnce(ctx, l.members, nodes, req, func(ctx context.Context, b *bench.Bench) error {
		for i, opened := range b.Opened() {
			t.nodes[i].addVersions(libraryVersions(opened.Libraries))
		}
		return do(ctx, b)
	})
	if c.running == nil {
		return untriedError{err}
	}
	if !t.alone() {
		name += " between nodes"
	}
	stuck := t.collectLogs(ctx, c.running, name, l.header, err)
	failure, _ := errors.AsType[*launch.Failure](err)
	if errors.Is(err, context.Canceled) || failure != nil && failure.Orphaned {
		return untriedError{err}
	}
	if failure != nil && failure.Stack != "" {
		return fmt.Errorf("%w; the archive has the stack", err)
	}
	if stuck != "" {
		return errors.Join(err, fmt.Errorf("the runner on %s cannot be killed: see the kernel log, and reboot", stuck))
	}
	return err
}

// libraryVersions returns file names by the name of their library.
func libraryVersions(files []string) map[string]string {
	versions := map[string]string{}
	for _, file := range files {
		name, _, _ := strings.Cut(file, ".")
		versions[name] = file
	}
	return versions
}

// collectLogs waits until the runners of a closed launch have exited, and keeps their output. It returns a node whose
// runner has not, or "".
func (t *trial) collectLogs(ctx context.Context, running launch.Running, name string, header []string, end error) (stuck string) {
	session, ok := running.(*launch.Session)
	if !ok {
		return ""
	}
	ctx, cancel := withGrace(ctx, launch.ExitTimeout+cluster.ReplyTimeout)
	defer cancel()
	if end != nil {
		header = append(header, "error: "+end.Error())
	}
	if f, ok := errors.AsType[*launch.Failure](end); ok && f.Chain != "" {
		header = append(header, "in full: "+f.Chain)
	}
	for i, n := range t.nodes {
		log, err := session.Log(ctx, i)
		if err != nil {
			log.Text = "the runner's log is missing: " + err.Error() + "\n"
		}
		if log.Running {
			stuck = n.Host
		}
		if text := strings.TrimSpace(strings.Join(header, "\n") + "\n" + log.Text); text != "" {
			t.logs = append(t.logs, selftest.Log{Host: n.Host, Name: name, Text: text + "\n"})
		}
	}
	return stuck
}

// diagnosedCluster starts one launch whose logs are kept, and whose commands have a time limit.
type diagnosedCluster struct {
	Cluster
	twins   bool
	timeout time.Duration
	running launch.Running // nil until it has started
}

func (c *diagnosedCluster) Launch(ctx context.Context, members []cluster.Member, spec launch.Spec) (_ launch.Running, err error) {
	spec.Diagnose, spec.Twins = true, c.twins
	if c.running, err = c.Cluster.Launch(ctx, members, spec); err != nil {
		return nil, err
	}
	return limitedLaunch{Running: c.running, timeout: c.timeout, deadline: time.Now().Add(maxTimeouts * c.timeout)}, nil
}

// maxTimeouts is how many times its timeout a layer may take while it makes progress. On a busy machine it is slow, but
// has not failed.
const maxTimeouts = 5

// limitedLaunch sets the timeout of each command. Unlike a canceled context, that names the ranks that are late.
type limitedLaunch struct {
	launch.Running
	timeout  time.Duration
	deadline time.Time
}

func (l limitedLaunch) Do(ctx context.Context, kind string, body func(int) any, _ time.Duration) ([]json.RawMessage, error) {
	began := time.Now()
	timeout := min(l.timeout, max(l.deadline.Sub(began), time.Millisecond))
	replies, err := l.Running.Do(ctx, kind, body, timeout)
	switch {
	case err == nil || ctx.Err() != nil || time.Since(began) < timeout:
		return replies, err
	case timeout < l.timeout:
		return nil, fmt.Errorf("it is too slow: it took more than %d times --timeout %s", maxTimeouts, l.timeout)
	}
	return nil, fmt.Errorf("it hangs, or needs a longer --timeout: %w", err)
}
