package accept

import (
	"slices"
	"strings"

	"busbw/collectives/schedule"
	"busbw/coordinator/profile"
	"busbw/reports/record"
)

// DependsOnCPUs reports whether other load on a node's CPUs can slow a collective within that node. Only then does a fast
// repeat excuse a slow result.
func DependsOnCPUs(inGPU bool, bytes int64) bool { return !inGPU || bytes < minSteadyBytes }

// A groupTest is a collective that several nodes, or blocks of nodes, ran at the same time.
type groupTest struct {
	result *record.Result // of the first run
	gbps   []float64      // the highest busbw of each group
	runs   int
}

// A repeatKey is equal for the runs of one collective within each of the same nodes.
type repeatKey struct {
	op, engine, memory, hosts string
	bytes                     int64
	ranks                     int
}

// groupTests returns the tests among the results. Those within nodes that depend on the CPUs are merged with their repeats.
func groupTests(results []record.Result) (tests []groupTest) {
	first := map[repeatKey]int{} // index in tests
	for i := range results {
		r := &results[i]
		if !isWithinEachNode(r) && r.Scope != record.BlockScope {
			continue
		}
		op, err := schedule.ParseOp(r.Op)
		if err != nil || r.Error != "" {
			continue
		}
		gbps := profile.GroupBusbw(r, op)
		if len(gbps) > 0 && isRepeatable(r) {
			key := repeatKey{r.Op, r.Engine, r.Memory, strings.Join(r.Hosts, "\n"), r.Bytes, r.Ranks}
			if k, isRepeat := first[key]; isRepeat {
				tests[k].addRun(gbps)
				continue
			}
			first[key] = len(tests)
		}
		tests = append(tests, groupTest{result: r, gbps: gbps, runs: 1})
	}
	return tests
}

func isRepeatable(r *record.Result) bool {
	return isWithinEachNode(r) && DependsOnCPUs(r.InGPU(), r.Bytes)
}

func (t *groupTest) addRun(gbps []float64) {
	t.runs++
	for g, v := range gbps {
		t.gbps[g] = max(t.gbps[g], v)
	}
}

// MayBeDisturbed reports whether a collective that depends on the CPUs leaves a node in doubt, against its peers or a limit.
func MayBeDisturbed(in Input) bool {
	in.Results = slices.DeleteFunc(slices.Clone(in.Results), func(r record.Result) bool { return !isRepeatable(&r) })
	findings := in.peerFindings()
	for _, o := range slices.Concat(in.forProfile().Outcomes(func(l *profile.Limit) bool { return l.Scope == record.IntraScope })...) {
		findings = append(findings, o.Finding)
	}
	return slices.ContainsFunc(findings, func(f record.Finding) bool { return f.Verdict != record.Pass })
}
