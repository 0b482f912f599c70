package measure

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/reports"
	"busbw/reports/findingid"
)

// checkStage runs the node checks and compares each node's devices with the profile. It returns a
// profileMismatchError if no node matches the profile.
func (a *acceptRun) checkStage(ctx context.Context, members []cluster.Member) ([]cluster.Member, error) {
	wanted := a.opts.Profile
	gbps := 0.0
	if wanted != nil && wanted.NICs != nil {
		gbps = wanted.NICs.Gbps
	}
	var unchecked sync.Map // keyed by host
	found, err := a.CheckNodes(ctx, members, a.opts.Watch, gbps, func(node string, err error) {
		if err != nil {
			unchecked.Store(node, true)
			fmt.Fprintf(a.Errs, "%s: %v\n", node, err)
		}
	})
	if err != nil {
		return nil, err
	}
	fits := 0
	var hardware []reports.Finding
	var left []cluster.Member
	topologies, errs := fetchTopologies(ctx, a.Cluster, members)
	for i, m := range members {
		t := topologies[i]
		if _, no := unchecked.Load(m.Host); no && errs[i] != nil {
			a.unreachable++ // every launch that included it would fail
		} else {
			left = append(left, m)
		}
		if err := errs[i]; err != nil {
			hardware = append(hardware, unknownHardware(m, err))
			continue
		}
		a.input.Topologies = append(a.input.Topologies, t)
		if wanted == nil {
			continue
		}
		f, ok := wanted.Hardware(t)
		hardware = append(hardware, f...)
		if ok {
			fits++
		}
	}
	if wanted == nil || fits > 0 && !allDifferAlike(hardware, len(a.input.Topologies)) {
		a.input.Findings = slices.Concat(a.input.Findings, found, hardware)
		return left, nil
	}
	if gbps > 0 { // the ports were judged against the rate of the wrong profile
		found, err = a.CheckNodes(ctx, members, a.opts.Watch, 0, nil)
	}
	a.input.Findings = append(a.input.Findings, found...)
	return nil, cmp.Or(err, a.rejectProfile(hardware))
}

// allDifferAlike reports whether several nodes all miss the profile in the same way, as with another type of NIC.
func allDifferAlike(hardware []reports.Finding, nodes int) bool {
	type difference struct{ subject, got string }
	count := map[difference]int{}
	for _, f := range hardware {
		if f.Verdict == reports.Fail {
			count[difference{f.Subject, f.Got}]++
		}
	}
	return nodes > 1 && slices.Contains(slices.Collect(maps.Values(count)), nodes)
}

// rejectProfile fails the set instead of its nodes: how they differ from a wrong profile says nothing about their health.
func (a *acceptRun) rejectProfile(differences []reports.Finding) error {
	for i := range differences {
		if differences[i].Verdict == reports.Fail {
			differences[i].Verdict = reports.Unknown
		}
	}
	a.input.Findings = append(a.input.Findings, differences...)
	why := "no node has the hardware of profile " + a.opts.Profile.Name
	a.input.SetupFault = why
	a.input.Findings = append(a.input.Findings, reports.Finding{ID: findingid.Hardware, Verdict: reports.Fail, Subject: "profile",
		Got: why, Want: "a profile of these nodes", Remedy: "choose one from busbw profile list; check that the workers see the GPUs"})
	return &profileMismatchError{skipError{why, false}}
}

// fetchTopologies queries the nodes concurrently, because GPU drivers are slow to answer.
func fetchTopologies(ctx context.Context, c Cluster, members []cluster.Member) ([]reports.Topology, []error) {
	out, errs := make([]reports.Topology, len(members)), make([]error, len(members))
	var wg sync.WaitGroup
	few := make(chan struct{}, launch.MaxParallelQueries)
	for i, m := range members {
		wg.Go(func() {
			few <- struct{}{}
			defer func() { <-few }()
			out[i], errs[i] = c.Topology(ctx, m)
		})
	}
	wg.Wait()
	return out, errs
}

// profileMismatchError skips all remaining stages.
type profileMismatchError struct{ skipError }

// deviceStage measures NIC loopback and GPU copies on all nodes at once. No cable is involved, so a slow result
// points at the device.
func (a *acceptRun) deviceStage(ctx context.Context, members []cluster.Member) ([]cluster.Member, error) {
	members, surveyErr := a.survey(ctx, members)
	d := deviceRun{bytes: int(a.opts.Bytes), time: a.opts.Time, profile: a.opts.Profile}
	left, err := a.launchDroppingFailed(ctx, members, a.req,
		func(ctx context.Context, s *bench.Bench) error { return d.measure(ctx, s, a.record) })
	a.input.NoDevices = d.untested
	err = cmp.Or(err, surveyErr)
	switch {
	case err != nil || d.results > 0:
	case a.haveNoDevices():
		err = &skipError{noDevicesReason, true}
	default:
		err = &skipError{"no node has a port or a GPU that can be tested: " + d.untestedReasons(), false}
	}
	return a.dropNodesWithoutRDMA(left, d.untested), err
}

// dropNodesWithoutRDMA removes the nodes without a usable RDMA port, unless no node has one. A single such node
// would force all traffic onto TCP, and the results would say nothing about the others.
func (a *acceptRun) dropNodesWithoutRDMA(members []cluster.Member, none map[string]map[string]string) []cluster.Member {
	var with []cluster.Member
	for _, m := range members {
		if none[m.Host][launch.NICLoopback] == "" {
			with = append(with, m)
		}
	}
	if len(with) == 0 || len(with) == len(members) {
		return members
	}
	for _, m := range members {
		if why := none[m.Host][launch.NICLoopback]; why != "" {
			fmt.Fprintf(a.Errs, "node %s is excluded from the remaining stages, because it lacks RDMA: %s\n", m.Host, why)
			a.input.Findings = append(a.input.Findings,
				reports.Finding{ID: findingid.NICLoopback, Verdict: reports.Fail, Node: m.Host, Subject: "RDMA ports", Got: why,
					Want:   fmt.Sprintf("a usable port, as on %d of %d nodes", len(with), len(members)),
					Remedy: "run busbw check on the node; it was excluded from the inter-node tests, which would otherwise use TCP"})
		}
	}
	return with
}

func (a *acceptRun) ranksOf(m cluster.Member) int {
	if a.Ranks > 0 {
		return a.Ranks
	}
	return m.Ranks
}
