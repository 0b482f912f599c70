package settings

import (
	"strconv"
	"strings"
)

// A safeguard is a protection of NCCL that a variable removes. A benchmark does not need it, but a job may.
type safeguard struct {
	isRemovedBy func(Variant) bool
	condition   string
}

// safeguards is from the section of each variable in "Environment Variables" of NCCL's user guide.
var safeguards = []safeguard{
	{Variant.ForcesLL128, "forcing LL128 can corrupt data on hardware that does not support it"},
	{turnsOff("NCCL_GRAPH_MIXING_SUPPORT"), "NCCL_GRAPH_MIXING_SUPPORT=0 is safe only if the job never uses a communicator " +
		"in parallel CUDA graphs, or in an uncaptured call while a graph is outstanding"},
	{turnsOff("NCCL_GRAPH_STREAM_ORDERING"), "NCCL_GRAPH_STREAM_ORDERING=0 is safe only if graph mixing is off, " +
		"and the job never runs two NCCL operations on a GPU at once"},
	{turnsOff("NCCL_LAUNCH_RACE_FATAL"), "NCCL_LAUNCH_RACE_FATAL=0 is safe only if the job's threads never race to launch on one GPU"},
	{turnsOn("NCCL_CHECKS_DISABLE"), "NCCL_CHECKS_DISABLE=1 is safe only if the job never passes an invalid argument to a collective"},
	{turnsOn("NCCL_LEGACY_CUDA_REGISTER"), "NCCL_LEGACY_CUDA_REGISTER=1 can hang a job that registers buffers from cudaMalloc"},
	{turnsOn("NCCL_MULTI_RANK_GPU_ENABLE"), "NCCL_MULTI_RANK_GPU_ENABLE=1 hangs a job if a GPU lacks SMs or memory for all its ranks"},
}

func turnsOn(name string) func(Variant) bool  { return switches(name, true) }
func turnsOff(name string) func(Variant) bool { return switches(name, false) }

// switches parses a value in any base, and ignores one that is no number, as NCCL does (src/misc/param.cc).
func switches(name string, on bool) func(Variant) bool {
	return func(v Variant) bool {
		n, err := strconv.ParseInt(strings.TrimSpace(v.Settings[name]), 0, 64)
		return err == nil && (n != 0) == on
	}
}

// Caution states the condition of each safeguard of NCCL that the variant removes, or returns "".
func (v Variant) Caution() string {
	var conditions []string
	for _, s := range safeguards {
		if s.isRemovedBy(v) {
			conditions = append(conditions, s.condition)
		}
	}
	return strings.Join(conditions, "; ")
}
