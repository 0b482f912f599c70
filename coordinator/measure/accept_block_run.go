package measure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"busbw/collectives/schedule"
	"busbw/coordinator/accept"
	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

const (
	// GPUCollectiveBytes is the default size of a collective in GPU memory. At 16 MiB, NVLink is done in some tens of
	// microseconds, and latency hides a slow link.
	GPUCollectiveBytes = 1 << 30
	// maxAlltoallRanks bounds the groups of an alltoall, in which every rank connects to every other.
	maxAlltoallRanks = 1024
	// maxExtraLayouts bounds each step of the search for a bad node, because every layout creates communicators.
	maxExtraLayouts = 4
	// maxIntraRepeats bounds the repeats of a collective within the nodes.
	maxIntraRepeats = maxDeviceRetries
	// The pause before a collective over all nodes, or within each, is repeated: in multiples of --time, and at most (our choice).
	pauseFactor = 100
	maxPause    = 5 * time.Second
)

// blockRun measures collectives on blocks of the nodes of one launch.
type blockRun struct {
	*acceptRun
	bench    *bench.Bench
	path     dataPath
	req      *bench.Request
	hosts    []string
	order    nodeOrder
	status   *status
	expected int             // number of measurements
	results  []record.Result // of this launch
	settled  int             // the results of the input before this index need no repeat
}

// launchBlocks runs do on a launch of at least minNodes members, and returns those that are left.
func (a *acceptRun) launchBlocks(
	ctx context.Context, members []cluster.Member, path dataPath, minNodes int, do func(context.Context, *blockRun) error,
) ([]cluster.Member, error) {
	if time.Now().After(a.deadline) {
		return members, errBudgetUsed
	}
	req, err := a.request(path)
	if err != nil {
		return members, err
	}
	return a.launchDroppingFailed(ctx, members, minNodes, req, func(ctx context.Context, s *bench.Bench) error {
		b := a.newBlockRun(s, path, req)
		err := do(ctx, b)
		b.status.Clear()
		if err != nil {
			b.dropUnconfirmed()
		}
		return err
	})
}

// settle notes that the results so far have had their repeats.
func (b *blockRun) settle() { b.settled = len(b.input.Results) }

// dropUnconfirmed keeps the last results of a launch from being judged, if one is slow and the launch ended before its repeats. The
// stage is incomplete then, unless another launch measures them again.
func (b *blockRun) dropUnconfirmed() {
	last := b.input
	last.Results = slices.Clone(b.input.Results[b.settled:])
	if !accept.MayBeDisturbed(last) && !slices.ContainsFunc(accept.JudgeBlocks(last), missesLimit) {
		return
	}
	needsNoRepeat := func(r record.Result) bool {
		return r.HasWrongData() || r.Scope == record.IntraScope && !accept.DependsOnCPUs(r.InGPU(), r.Bytes)
	}
	b.input.Results = append(b.input.Results[:b.settled], sliceutil.Filter(last.Results, needsNoRepeat)...)
	fmt.Fprintln(b.Errs, "a slow collective is not judged, because the launch ended before it was repeated")
}

func (a *acceptRun) newBlockRun(s *bench.Bench, path dataPath, req *bench.Request) *blockRun {
	hosts := launch.Hosts(s.Nodes)
	return &blockRun{acceptRun: a, bench: s, path: path, req: req, hosts: hosts, order: a.newNodeOrder(hosts),
		status: newStatus(a.Errs, "collectives "+path.String()), settled: len(a.input.Results)}
}

var errBudgetUsed = errors.New("the time budget ran out before all collectives were measured (--budget)")

// standardTests returns all_reduce on growing blocks, and two more operations on all nodes.
func (b *blockRun) standardTests() (tests []profile.Collective) {
	all, alltoall := len(b.hosts), 2
	for _, k := range b.order.growingSizes() {
		tests = append(tests, standardTest(schedule.AllReduce, k))
		if k*b.bench.Nodes[0].Ranks <= maxAlltoallRanks {
			alltoall = k
		}
	}
	if b.path == onNCCL {
		return append(tests, standardTest(schedule.AllGather, all), standardTest(schedule.AllToAll, alltoall))
	}
	return append(tests, standardTest(schedule.Broadcast, all), standardTest(schedule.AllGather, all))
}

// defaultBytes returns the size of a collective on blocks of k nodes for which no limit names one. Over TCP, the
// size for GPU memory would take minutes.
func (b *blockRun) defaultBytes(k int) int64 {
	if b.bench.InGPUMemory() && (k == 1 || b.path.usesNCCL() || b.bench.OverQueuePairs()) {
		return cmp.Or(b.opts.GPUBytes, b.opts.Bytes)
	}
	return b.opts.Bytes
}

// A blockCase is one measurement of a layout.
type blockCase struct {
	op    schedule.Op
	bytes int64
	cross bool // the groups are those of the cross scope
}

// A blockPlan is what is measured on the blocks of one size. NCCL keeps its communicators for all cases of a layout.
type blockPlan struct {
	nodes   int
	layouts []layout
	cases   []blockCase
	limited []profile.Collective // the tests that have limits
}

// plan groups tests by block size, in ascending order.
func (b *blockRun) plan(tests []profile.Collective) (plans []*blockPlan) {
	tests = slices.Clone(tests)
	slices.SortStableFunc(tests, func(x, y profile.Collective) int { return x.Nodes - y.Nodes })
	for _, c := range tests {
		if len(plans) == 0 || plans[len(plans)-1].nodes != c.Nodes {
			plans = append(plans, &blockPlan{nodes: c.Nodes})
		}
		p := plans[len(plans)-1]
		if !slices.Equal(c.Sizes, []int64{0}) || c.Engine != "" || c.InGPU {
			p.limited = append(p.limited, c)
		}
		for _, size := range c.Sizes {
			next := blockCase{c.Op, cmp.Or(size, b.defaultBytes(c.Nodes)), c.Scope == record.CrossScope}
			if !slices.Contains(p.cases, next) {
				p.cases = append(p.cases, next)
			}
		}
	}
	for _, p := range plans {
		// Every NVLink domain is measured as a whole, also one that lacks nodes.
		p.layouts = cover(b.order.pools(p.nodes), p.nodes, p.nodes != b.order.largestDomain())
		b.expected += len(p.layouts) * len(p.cases)
	}
	b.status.Expect(b.expected)
	return plans
}

// measureInNodes measures tests within each node.
func (b *blockRun) measureInNodes(ctx context.Context, tests []profile.Collective) error {
	for _, p := range b.plan(tests) {
		if err := b.measure(ctx, p.layouts, p.cases); err != nil {
			return err
		}
		if err := b.confirmInNodes(ctx, p); err != nil {
			return err
		}
	}
	return nil
}

// confirmInNodes repeats the cases that depend on the CPUs while other load may have slowed a node. Its fastest result counts.
func (b *blockRun) confirmInNodes(ctx context.Context, p *blockPlan) error {
	cases := sliceutil.Filter(p.cases, func(c blockCase) bool { return accept.DependsOnCPUs(b.bench.InGPUMemory(), c.bytes) })
	for repeat := range maxIntraRepeats {
		if len(cases) == 0 || !accept.MayBeDisturbed(b.launchInput()) {
			break
		}
		if repeat == 0 {
			b.waitOutBurst(ctx)
		}
		if err := b.measureMore(ctx, p.layouts, cases); err != nil {
			return err
		}
	}
	b.settle()
	return nil
}

// waitOutBurst gives a burst of other load time to end.
func (b *blockRun) waitOutBurst(ctx context.Context) {
	select {
	case <-time.After(min(pauseFactor*b.opts.Time, maxPause)):
	case <-ctx.Done(): // the next command reports it
	}
}

// measureUntilCulprit measures tests on ever larger blocks, and adds those with limits to done. It stops at a block
// size that shows bad nodes, and returns them.
func (b *blockRun) measureUntilCulprit(ctx context.Context, tests []profile.Collective, done *[]profile.Collective) ([]string, error) {
	for _, p := range b.plan(tests) {
		if err := b.measure(ctx, p.layouts, p.cases); err != nil {
			return nil, err
		}
		if p.nodes == len(b.hosts) {
			if err := b.confirmOnAll(ctx, p); err != nil {
				return nil, err
			}
			continue
		}
		culprits, err := b.findCulprits(ctx, p)
		if err != nil {
			return nil, err
		}
		*done = append(*done, p.limited...)
		if len(culprits) > 0 {
			return culprits, nil
		}
	}
	return nil, nil
}

// measure runs the cases on each layout and records the results.
func (b *blockRun) measure(ctx context.Context, layouts []layout, cases []blockCase) error {
	for _, l := range layouts {
		for _, c := range cases {
			if time.Now().After(b.deadline) {
				return errBudgetUsed
			}
			made, err := b.benchCases(l, c)
			if err != nil {
				return err
			}
			r, err := b.bench.Measure(ctx, made[0])
			if err != nil && r.HasWrongData() { // the launch that is repeated may not show it again
				r.Error = err.Error()
				err = cmp.Or(b.record(r), err)
			}
			if err != nil {
				return markHang(&r, err)
			}
			b.results = append(b.results, r)
			b.noteNetworks(b.bench, &r)
			b.status.Step()
			if err := b.record(r); err != nil {
				return err
			}
		}
	}
	return nil
}

// benchCases returns a list of one case, which fits the rails.
func (b *blockRun) benchCases(l layout, c blockCase) (made []bench.Case, err error) {
	if c.cross {
		req := *b.req
		req.Ops, req.Scopes, req.Sizes = []schedule.Op{c.op}, []string{record.CrossScope}, []int64{c.bytes}
		made, _, err = req.Cases(b.bench.Nodes)
	} else {
		made = make([]bench.Case, 1)
		made[0], err = b.req.CaseOfBlocks(b.bench.Nodes, l, c.op, c.bytes)
	}
	if err != nil {
		return nil, err
	}
	return b.bench.FitToRails(made)
}

// measureMore measures layouts that were not planned.
func (b *blockRun) measureMore(ctx context.Context, layouts []layout, cases []blockCase) error {
	b.expected += len(layouts) * len(cases)
	b.status.Expect(b.expected)
	return b.measure(ctx, layouts, cases)
}

// missesLimit selects every block that misses a limit.
func missesLimit(j accept.Block) bool { return j.Failed }

// isSlowBlock selects a block that misses a limit, unless all blocks miss it alike.
func isSlowBlock(j accept.Block) bool { return j.Failed && !j.Alike }

// launchInput returns the input with only the results of this launch.
func (b *blockRun) launchInput() accept.Input {
	in := b.input
	in.Results = b.results
	return in
}

func (b *blockRun) judgeBlocks() []accept.Block { return accept.JudgeBlocks(b.launchInput()) }

// misses returns the blocks that isMiss selects, and the limit that each misses.
func (b *blockRun) misses(blocks []block, isMiss func(accept.Block) bool) (failed []block, missed []accept.Block) {
	byHosts := map[string]accept.Block{}
	for _, j := range b.judgeBlocks() {
		if isMiss(j) {
			byHosts[strings.Join(slices.Sorted(slices.Values(j.Hosts)), "\n")] = j
		}
	}
	for _, nodes := range blocks {
		hosts := sliceutil.Map(nodes, func(i int) string { return b.hosts[i] })
		slices.Sort(hosts)
		if j, ok := byHosts[strings.Join(hosts, "\n")]; ok {
			failed, missed = append(failed, nodes), append(missed, j)
		}
	}
	return failed, missed
}

// confirm measures the blocks that miss a limit again, a few at a time, because blocks that run at once may share an
// uplink. The best measurement of a block counts.
func (b *blockRun) confirm(ctx context.Context, layouts []layout, cases []blockCase) error {
	for _, l := range layouts {
		failed, _ := b.misses(l, missesLimit)
		if len(failed) == 0 {
			continue
		}
		before := b.judgeBlocks()
		if err := b.measureMore(ctx, spreadOut(failed, maxExtraLayouts), cases); err != nil {
			return err
		}
		if hasRecovered(before, b.judgeBlocks()) {
			b.steadiness.inDoubt = true
		}
	}
	b.settle()
	return nil
}

// confirmOnAll repeats the collectives over all nodes if one misses its limit.
func (b *blockRun) confirmOnAll(ctx context.Context, p *blockPlan) error {
	if failed, _ := b.misses(slices.Concat(p.layouts...), missesLimit); len(failed) > 0 {
		b.waitOutBurst(ctx)
	}
	return b.confirm(ctx, p.layouts, p.cases)
}

// sortOut returns the slow blocks, the nodes of the others, and the nodes that were only in the former.
func (b *blockRun) sortOut(layouts []layout) (failed []block, good map[int]bool, suspects []int) {
	blocks := slices.Concat(layouts...)
	failed, _ = b.misses(blocks, isSlowBlock)
	good = map[int]bool{}
	for _, nodes := range blocks {
		if !slices.ContainsFunc(failed, func(f block) bool { return slices.Equal(f, nodes) }) {
			for _, i := range nodes {
				good[i] = true
			}
		}
	}
	suspects = slices.DeleteFunc(slices.Compact(sorted(slices.Concat(failed...))), func(i int) bool { return good[i] })
	return failed, good, suspects
}

// findCulprits measures each node of a slow block with nodes of the others. A node that is slow with them too fails, and
// is returned unless other nodes are like it.
func (b *blockRun) findCulprits(ctx context.Context, p *blockPlan) (culprits []string, err error) {
	if err := b.confirm(ctx, p.layouts, p.cases); err != nil {
		return nil, err
	}
	pools := b.order.pools(p.nodes)
	failed, _ := b.misses(slices.Concat(p.layouts...), missesLimit)
	if all := pools[0]; len(failed) == 2 && len(pools) == 1 && len(all) == 3 && p.nodes == 2 {
		// Of three nodes, the middle one was in both blocks.
		p.layouts = append(p.layouts, layout{sorted([]int{all[0], all[2]})})
		if err := b.measureMore(ctx, p.layouts[len(p.layouts)-1:], p.cases); err != nil {
			return nil, err
		}
	}
	failed, good, suspects := b.sortOut(p.layouts)
	layouts := regroup(pools, p.nodes, suspects, good, failed, maxExtraLayouts)
	if err := b.measureMore(ctx, layouts, p.cases); err != nil {
		return nil, err
	}
	if err := b.confirm(ctx, layouts, p.cases); err != nil {
		return nil, err
	}
	tried := slices.Concat(layouts...)
	failed, missed := b.misses(tried, isSlowBlock)
	// With few good nodes, only a sample of the suspects gets partners.
	var together []string
	if len(failed) > 1 && 2*len(failed)*len(suspects) > len(tried)*len(b.hosts) {
		for _, i := range suspects {
			together = append(together, b.hosts[i])
		}
	}
	slow := sliceutil.Map(failed, func(nodes block) int { return nodes[slices.IndexFunc(nodes, func(n int) bool { return !good[n] })] })
	var fastTogether []int
	if together == nil && p.nodes == 2 { // a larger block fails no node anyway
		if fastTogether, err = b.meetEachOther(ctx, p, slow); err != nil {
			return nil, err
		}
	}
	for i, node := range slow {
		host, remedy := b.hosts[node], "compare its NCCL settings and its use of GPUDirect RDMA with those of a healthy node"
		if slices.Contains(fastTogether, node) {
			missed[i].Measured.OfPaths, remedy = true, "check the uplinks of its leaf switch: it is fast with another node that was slow"
		}
		partners := slices.DeleteFunc(slices.Clone(missed[i].Hosts), func(h string) bool { return h == host })
		if together == nil {
			culprits = append(culprits, host)
		}
		b.input.Findings = append(b.input.Findings, record.Finding{ID: findingid.Limit, Verdict: record.Fail, Node: host,
			Subject: fmt.Sprintf("%s %s in blocks of %d nodes", missed[i].Op, b.path, p.nodes),
			Got:     fmt.Sprintf("%.4g GB/s with %s, which did better without it", missed[i].GBps, textfmt.Some(partners)),
			Want:    missed[i].Want, BareWant: missed[i].BareWant, Measured: missed[i].Measured, Nodes: together, Remedy: remedy})
	}
	if len(culprits) == 0 {
		return nil, nil
	}
	excluded := b.excluder.Excluded(b.input)
	return slices.DeleteFunc(culprits, func(host string) bool { return !excluded[host] }), nil
}

// meetEachOther measures the nodes that were slow with good partners in blocks of their own, and returns those that are fast there.
// They share a slow uplink, whereas faulty nodes stay slow.
func (b *blockRun) meetEachOther(ctx context.Context, p *blockPlan, slow []int) (fast []int, err error) {
	pools := sliceutil.Map(b.order.pools(p.nodes), func(pool []int) []int {
		return sliceutil.Filter(pool, func(node int) bool { return slices.Contains(slow, node) })
	})
	layouts := cover(pools, p.nodes, true)
	if err := b.measureMore(ctx, layouts, p.cases); err != nil {
		return nil, err
	}
	for _, nodes := range slices.Concat(layouts...) {
		if missed, _ := b.misses([]block{nodes}, missesLimit); missed == nil {
			fast = append(fast, nodes...)
		}
	}
	return fast, nil
}
