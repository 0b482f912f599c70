package conclusion

import (
	"cmp"
	"slices"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/collectives/schedule"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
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
	setting   string
	isSet     func(*record.Result) bool
	isChosen  func(*record.Result) bool // by NCCL, with or without the setting
	kind      StepKind
	how, tell string
}

// precautions returns them in the order in which to try them.
func precautions() []precaution {
	return []precaution{
		{WithoutLL128, excludesLL128, choseNoLL128, StepWithoutLL128, WithoutLL128, WithoutLL128Tell},
		{WithRings, asksForRings, choseRings, StepWithRings, WithRings + " added to its settings", WithRingsTell},
	}
}

func (p precaution) isTaken(r *record.Result) bool { return p.isSet(r) || p.isChosen(r) }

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
	var setups []shownSetup
	var versions []string
	for _, run := range wrong {
		shown := shownSetupOf(run[0])
		s := shown.Setup
		// An unknown version differs from a known one only after the last precaution, when the step has asked for another.
		if s[ncclpath.Library] == "" && len(untried) == 0 && (asksForRings(run[0]) || choseRings(run[0])) {
			s[ncclpath.Library] = "unknown"
		}
		setups = append(setups, shown)
		if s[ncclpath.Library] != "" {
			versions = textfmt.AppendUnique(versions, s[ncclpath.Library])
		}
	}
	var cure string
	isIntermittent := false
	for _, run := range right {
		for _, failed := range wrong {
			if repeats := repeatsIn(run, failed); repeats != nil {
				remedy := cureIn(repeats, untried, setups)
				cure, isIntermittent = min(cmp.Or(cure, remedy), cmp.Or(remedy, cure)), isIntermittent || remedy == ""
			}
		}
	}
	switch {
	case cure != "" && isIntermittent:
		return Step{Kind: StepWrongData, Text: "the data was right with " + cure + ", but also in a test that shows no such change, " +
			"so one pass proves nothing: repeat both many times, and keep the change only if the data is never wrong with it"}
	case cure != "":
		return Step{Kind: StepWrongData, Text: "the data was right with " + cure +
			": use that in your jobs, and send both results to your vendor"}
	case len(untried) == 0 && len(versions) >= 2:
		return Step{}
	}
	return nextTrial(untried, len(versions) < 2, slices.ContainsFunc(all, (*record.Result).IsImported))
}

// nextTrial returns the first of the untried precautions, or else another version of NCCL. An ordinary log does not show its settings,
// so the same step may come again; it therefore names those that follow.
func nextTrial(untried []precaution, needsVersion, isLogged bool) Step {
	const otherVersion = "another version of NCCL"
	kind, how, tell := StepWrongData, otherVersion, "give the results of all these tests to one busbw report"
	var later []string
	if len(untried) > 0 {
		kind, how, tell = untried[0].kind, untried[0].how, untried[0].tell
		later = sliceutil.Map(untried[1:], func(p precaution) string { return "add " + p.setting })
		if needsVersion {
			later = append(later, "try "+otherVersion)
		}
	}
	if isLogged {
		how += ", and with NCCL_DEBUG=INFO so that the log shows it"
		tell += "; if the data is still wrong, " + strings.Join(append(later, "run "+NextSelftest), ", then ")
	}
	return Step{Kind: kind, Text: "repeat the test on the same nodes with " + how + ": " + tell}
}

// repeatsIn returns the results with which a run has validated the failed cases on their nodes, or nil if it lacks any.
func repeatsIn(run, failed []*record.Result) (repeats []*record.Result) {
	type testCase struct {
		op, dtype, redop string
		ranks            int
		bytes            int64
		inPlace          bool
	}
	caseOf := func(r *record.Result) testCase {
		c := testCase{r.Op, r.Dtype, r.Redop, r.Ranks, r.Bytes, r.InPlace}
		if r.Op == schedule.SendRecv.String() { // sendrecv_perf prints a reduction that it does not use
			c.redop = ""
		}
		return c
	}
	hostsOf := func(r *record.Result) []string { return slices.Sorted(slices.Values(r.Hosts)) }
	validated := map[testCase]*record.Result{}
	for _, r := range run {
		if r.Wrong != nil && r.Error == "" && r.Engine == failed[0].Engine {
			validated[caseOf(r)] = r
		}
	}
	for _, f := range failed {
		if f.InPlace && f.Wrong == nil { // nccl-tests does not check all operations in place
			continue
		}
		r := validated[caseOf(f)]
		if r == nil || !slices.Equal(hostsOf(r), hostsOf(f)) {
			return nil
		}
		repeats = append(repeats, r)
	}
	return repeats
}

// A shownSetup is what a run shows of its settings and versions.
type shownSetup struct {
	ncclpath.Setup
	hasAllVariables bool
}

func shownSetupOf(r *record.Result) shownSetup {
	return shownSetup{ncclpath.SetupOf(r), !r.IsImported() || ncclpath.ShowsVariables(r)}
}

// shows reports whether the value of name is known, or that it was unset.
func (s shownSetup) shows(name string) bool {
	return s.Setup[name] != "" || s.hasAllVariables && ncclpath.IsVariable(name)
}

// cureIn names all precautions of repeats, and whatever else sets them apart from all wrong runs.
// It returns "" unless one of these is new.
func cureIn(repeats []*record.Result, untried []precaution, wrong []shownSetup) string {
	var parts []string
	isNew := false
	for _, p := range precautions() {
		isFirstTry := sliceutil.All(repeats, p.isTaken) && slices.ContainsFunc(untried, func(u precaution) bool { return u.kind == p.kind })
		if isFirstTry || sliceutil.All(repeats, p.isSet) {
			parts, isNew = append(parts, p.setting), isNew || isFirstTry
		}
	}
	right := shownSetupOf(repeats[0])
	differences := func(s shownSetup) []string { return right.Differences(s.Setup) }
	for _, name := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(sliceutil.Map(wrong, differences)...)))) {
		isNamed := slices.ContainsFunc(parts, func(part string) bool { return strings.HasPrefix(part, name+"=") })
		known := sliceutil.Filter(wrong, func(s shownSetup) bool { return s.shows(name) })
		differs := func(s shownSetup) bool { return slices.Contains(differences(s), name) }
		if !isNamed && right.shows(name) && len(known) > 0 && sliceutil.All(known, differs) {
			parts, isNew = append(parts, right.Describe(name)), true
		}
	}
	if !isNew {
		return ""
	}
	return strings.Join(parts, " and ")
}

// listOf returns the part of NCCL_ALGO or NCCL_PROTO that applies to the operation of r, or "" if there is none on all its nodes.
func listOf(r *record.Result, variable string) string {
	return ncclenv.ListFor(r.SettingOfAll(variable), strings.ReplaceAll(r.Op, "_", ""))
}

const ll128 = "LL128"

func excludesLL128(r *record.Result) bool { return ncclenv.Excludes(listOf(r, "NCCL_PROTO"), ll128) }

func choseNoLL128(r *record.Result) bool {
	chosen := strings.ToUpper(r.Effective[record.NCCLProtocol])
	return chosen != "" && !strings.Contains(chosen, ll128)
}

func asksForRings(r *record.Result) bool { return strings.EqualFold(listOf(r, "NCCL_ALGO"), "Ring") }

// choseRings also holds for an operation for which NCCL has no choice of algorithms (src/graph/tuning.cc).
func choseRings(r *record.Result) bool {
	op, err := schedule.ParseOp(r.Op)
	hasChoice := err != nil || op == schedule.AllReduce || op == schedule.AllGather || op == schedule.ReduceScatter
	return !hasChoice || strings.EqualFold(r.Effective[record.NCCLAlgorithm], "Ring")
}
