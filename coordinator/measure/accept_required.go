package measure

import (
	"cmp"
	"slices"

	"busbw/coordinator/accept"
	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/reports/record"
)

// Names of the stages, apart from accept.DeviceStage.
const (
	checksName      = "checks"
	intraName       = "each node by itself"
	pairsName       = "pairs"
	collectivesName = "collectives"
	soakName        = accept.SoakStage
)

// A credit says that a member has completed the required tests of a stage.
type credit struct{ stage, member string }

// requiredPath returns the path on which a node's collectives must have run for it to pass.
func (a *acceptRun) requiredPath(m cluster.Member) dataPath {
	can, surveyed := a.abilities[m.ID]
	switch {
	case a.opts.Engine == record.NCCLEngine:
		return onNCCL
	case a.opts.Memory == record.MemoryHost:
		return nativeInHost
	case a.opts.Memory == bench.MemoryGPU, a.hasNVIDIA[m.ID], surveyed && can.NoGPUs == "":
		return nativeInGPU
	}
	return nativeInHost
}

// allowedPaths returns those of paths that --engine permits.
func (a *acceptRun) allowedPaths(paths ...dataPath) []dataPath {
	return slices.DeleteFunc(paths, func(p dataPath) bool { return a.opts.Engine == record.NCCLEngine && p != onNCCL })
}

// credit records that members have completed a stage.
func (a *acceptRun) credit(stage string, members []cluster.Member) {
	for _, m := range members {
		a.credits[credit{stage, m.ID}] = true
	}
}

// creditPath records that members have completed a stage on a path. It counts for those that require this path.
func (a *acceptRun) creditPath(stage string, path dataPath, members []cluster.Member) {
	a.credit(stage, slices.DeleteFunc(slices.Clone(members), func(m cluster.Member) bool { return a.requiredPath(m) != path }))
}

// needsNCCLForPorts reports whether a node has GPUs, and no queue pairs with which busbw could test its ports, as on EFA.
func (a *acceptRun) needsNCCLForPorts(m cluster.Member) bool {
	can, surveyed := a.abilities[m.ID]
	return surveyed && a.hasNVIDIA[m.ID] && !can.QueuePairs
}

// untested returns, by host, the first required test that a node lacks although the stages were completed.
func (a *acceptRun) untested() map[string]accept.Untested {
	out, hasPorts, withNCCL := map[string]accept.Untested{}, a.hostsWithPorts(), len(a.able(a.members, onNCCL))
	for _, m := range a.members {
		u := cmp.Or(a.busy[m.Host], a.lineup.earlierFailure(m), a.missedStage(m),
			a.untestedPorts(m, hasPorts[m.Host]), a.untestedOnNCCL(m, withNCCL))
		if u != (accept.Untested{}) {
			out[m.Host] = u
		}
	}
	return out
}

// missedStage returns the first stage that was completed without a node's required tests.
func (a *acceptRun) missedStage(m cluster.Member) accept.Untested {
	i := slices.IndexFunc(a.input.Stages, func(s accept.Stage) bool { return s.Ran && !a.credits[credit{s.Name, m.ID}] })
	if i < 0 {
		return accept.Untested{}
	}
	path := a.requiredPath(m)
	if why, remedy := a.obstacle(m, path); why != "" {
		return accept.Untested{Test: "tests " + path.String(), Why: why, Remedy: remedy}
	}
	return accept.Untested{Test: a.input.Stages[i].Name, Why: "the stage was completed without this node"}
}

// untestedPorts returns why the RDMA ports of a node have not carried the traffic of the tests. mustUse is as from hostsWithPorts.
func (a *acceptRun) untestedPorts(m cluster.Member, mustUse bool) accept.Untested {
	const test = "its RDMA ports"
	pairsRan := slices.ContainsFunc(a.input.Stages, func(s accept.Stage) bool { return s.Name == pairsName && s.Ran })
	switch {
	case !pairsRan || a.networks[m.Host].isUsed:
	case a.pairsUsedRDMA() && a.socketsSetting != "" && a.networks[m.Host].chosen != "":
		return accept.Untested{Test: "NCCL over its RDMA ports", Why: a.socketsSetting + " turns them off",
			Remedy: "remove that setting from the command, the workers and nccl.conf"}
	case !mustUse:
	case a.needsNCCLForPorts(m):
		_, remedy := a.obstacle(m, onNCCL)
		return accept.Untested{Test: test, Why: "without RC queue pairs only NCCL can test them, and it has not",
			Remedy: cmp.Or(remedy, "test it with another node that has NCCL")}
	case a.whyOverTCP != "":
		remedy := "make RDMA work on all nodes (busbw check), or leave out those that lack it with --exclude"
		if a.opts.Memory == record.MemoryHost && a.hasNVIDIA[m.ID] {
			remedy = "on EFA, only NCCL can test the ports, so leave out --memory host; otherwise " + remedy
		}
		return accept.Untested{Test: test, Why: "the pairs ran over TCP: " + a.whyOverTCP, Remedy: remedy}
	}
	return accept.Untested{}
}

// untestedOnNCCL returns why a node with GPUs lacks the tests on NCCL, if the profile has limits for them or other nodes have run them.
// withNCCL counts the nodes that can.
func (a *acceptRun) untestedOnNCCL(m cluster.Member, withNCCL int) accept.Untested {
	hasLimits := a.opts.Profile.LimitsOnNCCL() > 0
	if !a.hasNVIDIA[m.ID] || a.opts.Memory == record.MemoryHost || !hasLimits && withNCCL == 0 {
		return accept.Untested{}
	}
	const test = "tests on NCCL"
	if why, remedy := a.obstacle(m, onNCCL); why != "" {
		return accept.Untested{Test: test, Why: why, Remedy: remedy}
	}
	if hasLimits && withNCCL < min(minPairNodes, len(a.members)) {
		return accept.Untested{Test: test, Why: "no other node has the same NCCL", Remedy: "install it on the other nodes too"}
	}
	return accept.Untested{}
}
