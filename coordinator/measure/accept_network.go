package measure

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"busbw/collectives/schedule"
	"busbw/coordinator/accept"
	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
	"busbw/reports/store"
)

const (
	// networkOp is an all_gather, because an all_reduce of two trays reaches its limit on half of the network.
	networkOp = schedule.AllGather
	// networkTimeout bounds the whole test of the network. On one cloud, NCCL is reported to hang in it.
	networkTimeout = 2 * time.Minute
	// networkProbeBytes is a size that ends at once even on sockets. NCCL connects and logs its channels in the first collective.
	networkProbeBytes = 1 << 20
)

// errOnSockets ends a launch in which nodes have logged sockets. Each of them has a finding.
var errOnSockets = errors.New("NCCL used sockets")

// measureNetwork runs NCCL over the network between the trays of each rack, where it otherwise uses NVLink. No launch is repeated
// after an error, which only becomes part of the test's outcome. It returns that of an interrupt or of the results file.
func (a *acceptRun) measureNetwork(ctx context.Context, members []cluster.Member) (err error) {
	test := &a.input.Network
	if len(a.racksWithPorts(a.members)) == 0 {
		test.Skipped = "the trays have no active RDMA ports that NCCL may use"
		return nil
	}
	file, err := openResults(a.runID, filepath.Join(a.opts.Out, store.NetworkFile), "")
	if err != nil {
		return err
	}
	defer closeKeepingError(file, &err)
	file.hardware = a.file.hardware
	limited, cancel := context.WithTimeout(ctx, networkTimeout)
	defer cancel()
	began, end := time.Now(), errOnSockets
	for errors.Is(end, errOnSockets) {
		members = a.traysForNetwork(members)
		if len(members) == 0 {
			test.Skipped = "no two trays of a rack have passed so far, and can use their RDMA ports with NCCL"
			return nil
		}
		end = a.launchNetwork(limited, members, file)
	}
	switch {
	case end == nil || ctx.Err() != nil:
		return ctx.Err()
	case file.failed:
		return end
	case limited.Err() != nil:
		end = fmt.Errorf("it did not end within %s", networkTimeout)
	}
	test.Trays, test.Error, test.Remedy = hostNames(members), textfmt.OneLine(end.Error()), launch.KnownCause(end).Remedy
	fmt.Fprintf(a.Errs, "busbw: warning: collectives %s: %s\n", overNetwork, a.brief(end))
	a.reportSockets(a.choseSockets(members))
	if !a.isStrict { // the soak must still start
		a.deadline = a.deadline.Add(time.Since(began))
	}
	return nil
}

// traysForNetwork returns the members that can take part in the test of the network, and share a rack with another.
func (a *acceptRun) traysForNetwork(members []cluster.Member) []cluster.Member {
	members = a.withoutSockets(a.able(members, overNetwork))
	trays := slices.Concat(a.racksWithPorts(members)...)
	return sliceutil.Filter(members, func(m cluster.Member) bool { return slices.Contains(trays, m.Host) })
}

// A networkRun is a launch of the test of the network.
type networkRun struct {
	*blockRun
	file  *resultFile
	bytes int64
}

func (a *acceptRun) launchNetwork(ctx context.Context, members []cluster.Member, file *resultFile) error {
	if time.Now().After(a.deadline) {
		return errBudgetUsed
	}
	req, err := a.request(overNetwork)
	if err != nil {
		return err
	}
	nodes, err := launch.Nodes(members, a.Ranks)
	if err != nil {
		return err
	}
	return a.launchOnce(ctx, members, nodes, req, func(ctx context.Context, s *bench.Bench) error {
		n := &networkRun{blockRun: a.newBlockRun(s, overNetwork, req), file: file, bytes: a.opts.Profile.NetworkBytes(networkOp)}
		defer n.status.Clear()
		if n.bytes == 0 {
			n.bytes = n.defaultBytes(2)
		}
		return n.measureBlocksAndRacks(ctx)
	})
}

// measureBlocksAndRacks measures blocks of two trays, and then each rack without the trays that fail.
func (n *networkRun) measureBlocksAndRacks(ctx context.Context) error {
	if err := n.measureTwoTrayBlocks(ctx); err != nil {
		n.input.Network.Results = nil // slow trays have not had all their repeats
		return err
	}
	peers := accept.TwoTrayBlocks(n.input)
	racks := sliceutil.Map(n.order.domains, func(rack []int) []int {
		return sliceutil.Filter(rack, func(tray int) bool { return !peers.Fails(n.hosts[tray]) })
	})
	racks = sliceutil.Filter(racks, func(rack []int) bool { return len(rack) > 2 })
	return n.measureLayouts(ctx, cover(racks, len(n.hosts), false)...)
}

func (n *networkRun) measureTwoTrayBlocks(ctx context.Context) error {
	racks := n.order.domains
	layouts := cover(racks, 2, true)
	var ends layout
	for _, rack := range racks {
		if len(rack) == 3 { // the middle tray is in both blocks, so it could slow all three
			ends = append(ends, sorted([]int{rack[0], rack[2]}))
		}
	}
	if ends != nil {
		layouts = append(layouts, ends)
	}
	n.input.Network.Results = nil // of a launch that met sockets
	for _, l := range layouts {
		if _, err := n.measureOnce(ctx, l, min(n.bytes, networkProbeBytes)); err != nil {
			return err
		}
		if err := n.measureLayouts(ctx, l); err != nil {
			return err
		}
	}
	return n.retestSlowTrays(ctx, slices.Concat(layouts...))
}

// retestSlowTrays gives each tray that was slow in its blocks a fast partner of its rack. Blocks that run at once may share an
// uplink, so those that are slow again are repeated a few at a time.
func (n *networkRun) retestSlowTrays(ctx context.Context, measured []block) error {
	peers, fast := accept.TwoTrayBlocks(n.input), map[int]bool{}
	var suspects []int
	for _, tray := range n.order.all {
		if peers.IsFast(n.hosts[tray]) {
			fast[tray] = true
		} else {
			suspects = append(suspects, tray)
		}
	}
	layouts := regroup(n.order.domains, 2, suspects, fast, measured, maxExtraLayouts)
	if err := n.measureLayouts(ctx, layouts...); err != nil {
		return err
	}
	peers = accept.TwoTrayBlocks(n.input)
	crowded := slices.Concat(sliceutil.Filter(layouts, func(l layout) bool { return len(l) > 1 })...)
	slow := sliceutil.Filter(crowded, func(b block) bool { return peers.Fails(n.hosts[b[0]]) || peers.Fails(n.hosts[b[1]]) })
	return n.measureLayouts(ctx, spreadOut(slow, maxExtraLayouts)...)
}

// measureLayouts measures layouts at the test's size, and adds their results to the input.
func (n *networkRun) measureLayouts(ctx context.Context, layouts ...layout) error {
	for _, l := range layouts {
		r, err := n.measureOnce(ctx, l, n.bytes)
		if err != nil {
			return err
		}
		n.input.Network.Results = append(n.input.Network.Results, r)
	}
	return nil
}

// measureOnce measures a layout and stores the result. There is an error unless it is valid, and all its trays used their ports.
func (n *networkRun) measureOnce(ctx context.Context, l layout, bytes int64) (r record.Result, err error) {
	cases, err := n.benchCases(l, blockCase{op: networkOp, bytes: bytes})
	if err != nil {
		return r, err
	}
	n.expected++
	n.status.Expect(n.expected)
	r, err = n.bench.Measure(ctx, cases[0])
	n.status.Step()
	n.noteNetworks(n.bench, &r)
	if r.HasWrongData() { // it counts even if the launch has ended since
		n.input.Network.Wrong = append(n.input.Network.Wrong, r)
		n.input.OtherWrong++
		if err != nil {
			r.Error = err.Error()
		}
		return r, errors.Join(errors.New("it had wrong data"), n.file.write(r))
	}
	if err != nil {
		return r, err
	}
	if err := n.file.write(r); err != nil {
		return r, err
	}
	if r.Error != "" {
		return r, errors.New(r.Error)
	}
	return r, n.checkChannels(slices.Concat(l...))
}

// checkChannels returns an error unless NCCL has logged only channels of the network between the trays in the last case.
func (n *networkRun) checkChannels(trays []int) error {
	var others []string
	for _, tray := range trays {
		switch channels := ncclpath.Of(n.bench.EffectiveByNode()[tray]); {
		case channels.Sockets:
			return errOnSockets
		case !channels.OnlyRDMA():
			others = append(others, n.hosts[tray])
		}
	}
	if len(others) > 0 {
		return fmt.Errorf("NCCL's log does not show that %s used the network", textfmt.Some(others))
	}
	return nil
}
