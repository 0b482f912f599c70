package measure

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/coordinator/profile"
	"busbw/coordinator/settings"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// A dataPath is an engine and the memory of its buffers. Each needs a launch of its own.
type dataPath int

const (
	nativeInHost dataPath = iota
	nativeInGPU
	onNCCL
	overNetwork // on NCCL, without NVLink between nodes
)

func (p dataPath) String() string {
	return [...]string{"in host memory", "in GPU memory", "on NCCL", "on NCCL over the network"}[p]
}

func (p dataPath) usesNCCL() bool { return p == onNCCL || p == overNetwork }

// serves reports whether a test of a profile is measured on the path.
func (p dataPath) serves(c profile.Collective) bool {
	switch {
	case c.Engine == record.NCCLEngine:
		return p == onNCCL
	case !c.InGPU:
		return p == nativeInHost
	}
	return p != nativeInHost && (p != onNCCL || c.Engine == "")
}

// request returns the request for a launch on a path.
func (a *acceptRun) request(p dataPath) (req *bench.Request, err error) {
	req = new(*a.req)
	req.Algorithms, req.InPlace = []string{record.AutoAlgorithm}, []bool{false}
	if p == nativeInHost {
		return req, nil
	}
	// Rotation would double the buffers, and gigabytes do not stay in a GPU's cache anyway.
	req.Memory, req.Rotate = bench.MemoryGPU, false
	if p.usesNCCL() {
		req.Engines, req.NCCL = []string{record.NCCLEngine}, ncclVariables(p == overNetwork)
		req.Settings, err = settings.ForNCCL()
	}
	return req, err
}

// ncclVariables returns the variables of a launch on NCCL. They go before those of the workers and of nccl.conf.
func ncclVariables(withoutMNNVL bool) map[string]string {
	variables := settings.NCCLEnviron()
	if withoutMNNVL {
		variables[conclusion.MNNVLVariable] = "0"
	}
	return variables
}

// survey finds out which nodes can use GPU memory and NCCL. A missing library is a fault of the set-up, not of the
// hardware, so it only leaves those tests unknown. It returns the members that answered.
func (a *acceptRun) survey(ctx context.Context, members []cluster.Member) ([]cluster.Member, error) {
	if a.opts.Memory == record.MemoryHost {
		return members, nil
	}
	req, err := a.request(onNCCL)
	if err != nil {
		return members, err
	}
	for _, v := range ncclenv.All() {
		if v.Group == ncclenv.GroupRDMA { // a value that a port cannot satisfy is reported by the test that needs it
			req.Settings[v.Name] = v.Default
		}
	}
	// It runs neither NCCL nor a transfer. As the first launch, it meets every node that cannot start.
	members, err = a.retryDroppingFailed(ctx, members, 1, nil, func(members []cluster.Member, nodes []launch.Node) (err error) {
		session, b, err := a.start(ctx, members, nodes, req)
		if err != nil {
			return err
		}
		defer closeKeepingError(session, &err)
		all, err := b.Survey(ctx, session, bench.SurveyAll)
		a.abilities = map[string]bench.Abilities{}
		for i := range all {
			a.abilities[members[i].ID] = all[i]
		}
		return err
	})
	if err != nil {
		return members, fmt.Errorf("looking for GPUs and NCCL: %w", err)
	}
	var versions []string
	for _, can := range a.abilities {
		if can.NCCL != "" {
			versions = append(versions, can.NCCL)
		}
	}
	a.ncclVersion = mostFrequent(versions)
	a.reportObstacles(members)
	needsNCCL := slices.ContainsFunc(members, func(m cluster.Member) bool { return a.abilities[m.ID].NoKernels != "" })
	if needsNCCL && a.opts.Engine != record.NCCLEngine { // otherwise the re-test could never pass
		a.input.Invocation = a.input.OnNCCL()
	}
	if a.opts.Engine == record.NCCLEngine && len(a.able(members, onNCCL)) == 0 {
		why, remedy := a.obstacle(members[0], onNCCL)
		a.input.SetupRemedy = remedy
		return members, &setupError{"--engine nccl: no node can use NCCL: " + why}
	}
	return members, nil
}

// mostFrequent returns the value that occurs most often; among equals, the greatest.
func mostFrequent[T cmp.Ordered](values []T) (best T) {
	count := map[T]int{}
	for _, v := range values {
		count[v]++
	}
	for _, v := range slices.Sorted(maps.Keys(count)) {
		if count[v] >= count[best] {
			best = v
		}
	}
	return best
}

// obstacle returns why a node cannot use a path, and the remedy. why is "" if it can.
func (a *acceptRun) obstacle(m cluster.Member, p dataPath) (why, remedy string) {
	can, surveyed := a.abilities[m.ID]
	if !surveyed && p != nativeInHost {
		return "its GPUs were not looked for", ""
	}
	return obstacleOf(can, p, a.opts.Memory, a.ncclVersion)
}

const installNCCL = "install NCCL, activate its Python environment, or add the directory of libnccl.so.2 to the worker's LD_LIBRARY_PATH"

// obstacleOf is obstacle for a node's abilities. memory is the value of --memory, and ncclVersion that of the other nodes.
func obstacleOf(can bench.Abilities, p dataPath, memory, ncclVersion string) (why, remedy string) {
	switch {
	case p == nativeInHost:
	case can.NoGPUs != "":
		return can.NoGPUs, cmp.Or(can.Remedy, "give the worker libcuda.so.1 and the GPUs")
	case can.NoKernels != "" && !p.usesNCCL():
		return can.NoKernels, bench.NoKernelsRemedy + " in every acceptance of this node"
	case can.SharesGPUs && (p.usesNCCL() || memory != bench.MemoryGPU):
		return "it has more ranks than GPUs", "use one rank per GPU (--ranks)"
	case !p.usesNCCL():
	case can.NoNCCL != "":
		why, remedy, _ = strings.Cut(can.NoNCCL, "; ") // the loader's error may have its own advice
		return why, cmp.Or(remedy, installNCCL)
	case can.NCCL != ncclVersion:
		return fmt.Sprintf("it has NCCL %s, and others have %s", can.NCCL, ncclVersion), "install the same NCCL on all nodes"
	}
	return why, remedy
}

// able returns the members that can use a path.
func (a *acceptRun) able(members []cluster.Member, p dataPath) []cluster.Member {
	return slices.DeleteFunc(slices.Clone(members), func(m cluster.Member) bool {
		why, _ := a.obstacle(m, p)
		return why != ""
	})
}

// reportObstacles adds an unknown finding for each node that should be able to use GPU memory or NCCL and is not.
func (a *acceptRun) reportObstacles(members []cluster.Member) {
	expected := a.opts.Memory == bench.MemoryGPU ||
		slices.ContainsFunc(members, func(m cluster.Member) bool { return a.abilities[m.ID].NoGPUs == "" }) ||
		slices.ContainsFunc(a.input.Topologies, func(t record.Topology) bool { return len(t.GPUs) > 0 })
	if !expected {
		return
	}
	hosts := map[string][]string{} // by the tests that they lack
	for _, m := range members {
		f := record.Finding{ID: findingid.NCCL, Verdict: record.Unknown, Node: m.Host,
			Subject: "tests in GPU memory and on NCCL", Want: "a measurement"}
		f.Got, f.Remedy = a.obstacle(m, nativeInGPU)
		switch onlyNCCL := a.abilities[m.ID].NoKernels != ""; {
		case f.Got == "", onlyNCCL && a.opts.Engine == record.NCCLEngine:
			f.Subject = "tests on NCCL"
			f.Got, f.Remedy = a.obstacle(m, onNCCL)
		case onlyNCCL:
			f.Subject = "tests of the native engine in GPU memory"
		}
		if f.Got == "" {
			continue
		}
		hosts[f.Subject] = append(hosts[f.Subject], m.Host)
		a.input.Findings = append(a.input.Findings, f)
	}
	a.input.LacksNCCL = len(hosts) > 0 && len(a.able(members, onNCCL)) == 0
	for _, tests := range slices.Sorted(maps.Keys(hosts)) {
		fmt.Fprintf(a.Errs, "busbw: warning: no %s on %s; the result will say why, also after Ctrl-C\n", tests, textfmt.Hostlist(hosts[tests]))
	}
}

// warnOfCoverage says at once, not only after minutes, if limits of the profile will not be judged for lack of NCCL.
func (a *acceptRun) warnOfCoverage(members []cluster.Member) {
	if n := a.opts.Profile.LimitsOnNCCL(); n > 0 && len(a.able(members, onNCCL)) == 0 {
		fmt.Fprintf(a.Errs, "busbw: warning: without NCCL, %d of the profile's %s will not be judged\n",
			n, textfmt.Count(len(a.opts.Profile.Limits), "limit"))
	}
}

// withUsualRanks returns the members that have the most frequent number of ranks, as blocks require.
func (a *acceptRun) withUsualRanks(members []cluster.Member) []cluster.Member {
	counts := sliceutil.Map(members, a.ranksOf)
	usual := mostFrequent(counts)
	return slices.DeleteFunc(slices.Clone(members), func(m cluster.Member) bool { return a.ranksOf(m) != usual })
}

// without returns the members that are not in some.
func without(members, some []cluster.Member) []cluster.Member {
	ids := make(map[string]bool, len(some))
	for _, m := range some {
		ids[m.ID] = true
	}
	return slices.DeleteFunc(slices.Clone(members), func(m cluster.Member) bool { return ids[m.ID] })
}

// pathError returns the error of a test on a path, and records if busbw's own code may be its cause.
func (a *acceptRun) pathError(path dataPath, err error) error {
	switch {
	case err == nil:
		return nil
	case path.usesNCCL():
		return fmt.Errorf("on NCCL: %w", err)
	case isRunnerError(err) && !slices.ContainsFunc(a.input.Findings, cutsOffPort):
		a.input.OwnError = cmp.Or(a.input.OwnError, err.Error())
	}
	return err
}

// cutsOffPort reports whether a finding explains why a port that is up reaches no other, so that tests time out.
func cutsOffPort(f record.Finding) bool {
	return f.ID == findingid.RDMAPKey && f.Verdict == record.Fail
}

// inOnePartition returns the members that have no such port. A test with one would time out, and cast doubt on its partner.
func (a *acceptRun) inOnePartition(members []cluster.Member) []cluster.Member {
	cutOff := map[string]bool{} // by host; "" stands for all
	for _, f := range a.input.Findings {
		if cutsOffPort(f) {
			cutOff[f.Node] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(members), func(m cluster.Member) bool { return cutOff[m.Host] || cutOff[""] })
}
