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

// untested returns, by host, the first stage that was completed without a node's required tests.
func (a *acceptRun) untested() map[string]accept.Untested {
	out, hasPorts := map[string]accept.Untested{}, a.hostsWithPorts()
	pairsRan := slices.ContainsFunc(a.input.Stages, func(s accept.Stage) bool { return s.Name == pairsName && s.Ran })
	for _, m := range a.members {
		if u, busy := a.busy[m.Host]; busy {
			out[m.Host] = u
			continue
		}
		i := slices.IndexFunc(a.input.Stages, func(s accept.Stage) bool { return s.Ran && !a.credits[credit{s.Name, m.ID}] })
		if i < 0 {
			switch {
			case !pairsRan || !hasPorts[m.Host] || a.networks[m.Host].isUsed:
			case a.needsNCCLForPorts(m):
				_, remedy := a.obstacle(m, onNCCL)
				out[m.Host] = accept.Untested{Test: "its RDMA ports", Why: "without RC queue pairs only NCCL can test them, and it has not",
					Remedy: cmp.Or(remedy, "test it with another node that has NCCL")}
			case a.whyOverTCP != "":
				remedy := "make RDMA work on all nodes (busbw check), or leave out those that lack it with --exclude"
				if a.opts.Memory == record.MemoryHost && a.hasNVIDIA[m.ID] {
					remedy = "on EFA, only NCCL can test the ports, so leave out --memory host; otherwise " + remedy
				}
				out[m.Host] = accept.Untested{Test: "its RDMA ports", Why: "the pairs ran over TCP: " + a.whyOverTCP, Remedy: remedy}
			}
			continue
		}
		u := accept.Untested{Test: a.input.Stages[i].Name, Why: "the stage was completed without this node"}
		path := a.requiredPath(m)
		if why, remedy := a.obstacle(m, path); why != "" {
			u = accept.Untested{Test: "tests " + path.String(), Why: why, Remedy: remedy}
		}
		out[m.Host] = u
	}
	return out
}
