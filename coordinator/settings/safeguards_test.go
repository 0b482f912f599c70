package settings

import (
	"strings"
	"testing"
)

func TestRemovedSafeguardsHaveConditions(t *testing.T) {
	for assignment, removes := range map[string]bool{
		"NCCL_GRAPH_MIXING_SUPPORT=0": true, "NCCL_GRAPH_MIXING_SUPPORT=0x0": true,
		"NCCL_GRAPH_MIXING_SUPPORT=1": false, "NCCL_GRAPH_MIXING_SUPPORT=": false,
		"NCCL_GRAPH_STREAM_ORDERING=0": true, "NCCL_LAUNCH_RACE_FATAL=0": true,
		"NCCL_CHECKS_DISABLE=1": true, "NCCL_CHECKS_DISABLE=0": false,
		"NCCL_LEGACY_CUDA_REGISTER=2": true, "NCCL_MULTI_RANK_GPU_ENABLE=1": true, "NCCL_NVLS_ENABLE=0": false,
	} {
		name, value, _ := strings.Cut(assignment, "=")
		got := Variant{Settings: map[string]string{name: value, protocolName: "LL128"}}.Caution()
		if !strings.Contains(got, "LL128") || strings.Contains(got, name) != removes || strings.Contains(got, ";") != removes {
			t.Errorf("%s: %q", assignment, got)
		}
	}
}
