package conclusion

import (
	"cmp"
	"slices"
	"strings"

	"busbw/collectives"
	"busbw/collectives/ncclenv"
	"busbw/reports/record"
	"busbw/reports/sliceutil"
	"busbw/reports/textfmt"
)

// Settings that narrow down wrong data on NCCL, and what a test with each shows. LL128 relies on stores of 128 bytes arriving whole,
// which not every path between nodes ensures. Rings do without NVLS and SHARP (see nccl-tests#167).
const (
	WithoutLL128     = "NCCL_PROTO=^LL128"
	WithoutLL128Tell = "if the data is then right, the protocol was at fault"
	WithRings        = "NCCL_ALGO=Ring"
	WithRingsTell    = "if the data is then right, the algorithm was at fault"
	SelftestTell     = "it finds the layer in which data goes wrong"
)

// A precaution is a setting that keeps NCCL from a suspect way of moving data.
type precaution struct {
	setting string
	isTaken func(*record.Result) bool
	step    Step
}

// precautions returns them in the order in which to try them.
func precautions() []precaution {
	const repeat = "repeat the test on the same nodes with "
	return []precaution{
		{WithoutLL128, avoidsLL128, Step{Kind: StepWithoutLL128, Text: repeat + WithoutLL128 + ": " + WithoutLL128Tell}},
		{WithRings, usesOnlyRings, Step{Kind: StepWithRings, Text: repeat + WithRings + " added to its settings: " + WithRingsTell}},
	}
}

// StepAfterWrongData returns the step that finds where data goes wrong, and skips those that results show as taken. wrongRuns are
// the runs that report wrong data in a summary, and perhaps in no row.
func StepAfterWrongData(results []record.Result, wrongRuns ...string) (kind StepKind, text string) {
	var wrong, right [][]*record.Result // by run
	for _, run := range sliceutil.GroupBy(sliceutil.Pointers(results), func(r *record.Result) string { return r.Run }) {
		switch rows := sliceutil.Filter(run, (*record.Result).HasWrongData); {
		case len(rows) > 0:
			wrong = append(wrong, rows)
		case slices.Contains(wrongRuns, run[0].Run):
			wrong = append(wrong, run)
		default:
			right = append(right, run)
		}
	}
	all := slices.Concat(wrong...)
	isInNode := func(r *record.Result) bool { return r.NodesPerGroup() == 1 && r.Nodes > 0 }
	isOnNCCL := func(r *record.Result) bool { return r.OnNCCL() || r.Engine == record.RCCLEngine }
	switch {
	case len(all) > 0 && sliceutil.All(all, isInNode), slices.ContainsFunc(sliceutil.Filter(all, isOnNCCL), isInNode):
		return StepWrongData, NextSelftest + "  # on that node: " + SelftestTell
	case len(all) > 0 && sliceutil.All(all, isOnNCCL):
		if step := stepOnNCCL(wrong, right); step.Kind != NoStep {
			return step.Kind, step.Text
		}
	}
	return StepWrongLayer, NextSelftest + " --ssh HOSTS  # " + SelftestTell
}

// stepOnNCCL returns the next change of NCCL to try, or the one that has helped. It is zero if none is left. wrong holds the wrong
// results of each run, and right the other runs.
func stepOnNCCL(wrong, right [][]*record.Result) Step {
	all := slices.Concat(wrong...)
	untried := sliceutil.Filter(precautions(), func(p precaution) bool { return !slices.ContainsFunc(all, p.isTaken) })
	// An unknown version differs from a known one only after the last precaution, when the step has asked for another.
	versioned := sliceutil.Filter(all, func(r *record.Result) bool {
		return ncclVersionOf(r) != "" || len(untried) == 0 && usesOnlyRings(r)
	})
	versions := sliceutil.Distinct(sliceutil.Map(versioned, ncclVersionOf))
	for _, run := range right {
		for _, failed := range wrong {
			if changes := changesIn(repeatsIn(run, failed), untried, versions); changes != nil {
				return Step{Kind: StepWrongData, Text: "the data was right with " + strings.Join(changes, " and ") +
					": use that in your jobs, and send both results to your vendor"}
			}
		}
	}
	switch {
	case len(untried) > 0:
		return untried[0].step
	case len(versions) < 2:
		text := "repeat the test on the same nodes with another version of NCCL"
		if all[0].IsImported() {
			text += ", and with NCCL_DEBUG=VERSION"
		}
		return Step{Kind: StepWrongData, Text: text + "; then give the results of all these tests to one busbw report"}
	}
	return Step{}
}

// repeatsIn returns the results with which a run has validated the failed cases on their nodes, or nil if it lacks any.
func repeatsIn(run, failed []*record.Result) (repeats []*record.Result) {
	type testCase struct {
		op, dtype string
		ranks     int
		bytes     int64
	}
	caseOf := func(r *record.Result) testCase { return testCase{r.Op, r.Dtype, r.Ranks, r.Bytes} }
	hostsOf := func(r *record.Result) []string { return slices.Sorted(slices.Values(r.Hosts)) }
	validated := map[testCase]*record.Result{}
	for _, r := range run {
		if r.Wrong != nil && r.Error == "" && r.Engine == failed[0].Engine {
			validated[caseOf(r)] = r
		}
	}
	for _, f := range failed {
		r := validated[caseOf(f)]
		if r == nil || !slices.Equal(hostsOf(r), hostsOf(f)) {
			return nil
		}
		repeats = append(repeats, r)
	}
	return repeats
}

// changesIn names the precautions of repeats, and their version of NCCL if it is not among versions.
func changesIn(repeats []*record.Result, precautions []precaution, versions []string) (changes []string) {
	if len(repeats) == 0 {
		return nil
	}
	for _, p := range precautions {
		if sliceutil.All(repeats, p.isTaken) {
			changes = append(changes, p.setting)
		}
	}
	if version := ncclVersionOf(repeats[0]); version != "" && len(versions) > 0 && !slices.Contains(versions, version) {
		changes = append(changes, "NCCL "+textfmt.SanitizeCell(version))
	}
	return changes
}

func ncclVersionOf(r *record.Result) string {
	return cmp.Or(r.Effective[record.NCCLVersion], r.Config[record.ImportedNCCLVersion], r.Config["rccl_version"])
}

// listOf returns the part of NCCL_ALGO or NCCL_PROTO that applies to the operation of r, or "" if there is none on all its nodes.
func listOf(r *record.Result, variable string) string {
	setting := cmp.Or(r.Effective[variable], r.Config[variable])
	if setting == record.DiffersByNode {
		return ""
	}
	return ncclenv.ListFor(setting, strings.ReplaceAll(r.Op, "_", ""))
}

func avoidsLL128(r *record.Result) bool {
	const protocol = "LL128"
	chosen := strings.ToUpper(r.Effective[record.NCCLProtocol])
	return chosen != "" && !strings.Contains(chosen, protocol) || ncclenv.Excludes(listOf(r, "NCCL_PROTO"), protocol)
}

// usesOnlyRings also holds for an operation for which NCCL has no choice of algorithms (src/graph/tuning.cc).
func usesOnlyRings(r *record.Result) bool {
	op, err := collectives.ParseOp(r.Op)
	hasChoice := err != nil || op == collectives.AllReduce || op == collectives.AllGather || op == collectives.ReduceScatter
	return !hasChoice || strings.EqualFold(r.Effective[record.NCCLAlgorithm], "Ring") || strings.EqualFold(listOf(r, "NCCL_ALGO"), "Ring")
}
