package conclusion

import (
	"cmp"
	"slices"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/reports/record"
	"busbw/reports/sliceutil"
)

// The setting that turns LL128 off, and what a test with it shows. That protocol relies on stores of 128 bytes arriving whole, which
// not every path between nodes ensures.
const (
	WithoutLL128     = "NCCL_PROTO=^LL128"
	WithoutLL128Tell = "if the data is then right, the protocol was at fault; if not, suspect the hardware"
)

// StepAfterWrongData returns the step that finds where data goes wrong. If no result has wrong data, only a log's summary reports it.
func StepAfterWrongData(results []record.Result) (kind StepKind, text string) {
	wrong := sliceutil.Filter(sliceutil.Pointers(results), (*record.Result).HasWrongData)
	if len(wrong) == 0 {
		wrong = sliceutil.Pointers(results)
	}
	isLog := len(results) == 0 || results[len(results)-1].IsImported() // busbw's flags are of no use for another tool's results
	isInNode := func(r *record.Result) bool { return r.NodesPerGroup() == 1 && r.Nodes > 0 && (isLog || r.OnNCCL()) }
	isOnNCCLBetweenNodes := func(r *record.Result) bool { return r.OnNCCL() && r.NodesPerGroup() > 1 }
	switch {
	case slices.ContainsFunc(wrong, isInNode):
		return StepWrongData, "busbw selftest  # on that node: it finds the layer in which data goes wrong"
	case len(wrong) > 0 && sliceutil.All(wrong, isOnNCCLBetweenNodes) && sliceutil.All(wrong, mayHaveUsedLL128):
		return StepWithoutLL128, "repeat the test with " + WithoutLL128 + ": " + WithoutLL128Tell
	case isLog:
		return StepWrongData, "measure again within one node, then between nodes, to find where data goes wrong"
	}
	return StepWrongData, "run again with --scope intra, then with --scope cross, to find where data goes wrong"
}

func mayHaveUsedLL128(r *record.Result) bool {
	const protocol, variable = "LL128", "NCCL_PROTO"
	if chosen := r.Effective[record.NCCLProtocol]; chosen != "" {
		return strings.Contains(strings.ToUpper(chosen), protocol)
	}
	setting := cmp.Or(r.Effective[variable], r.Config[variable])
	return setting == record.DiffersByNode || !ncclenv.Excludes(ncclenv.ListFor(setting, strings.ReplaceAll(r.Op, "_", "")), protocol)
}
