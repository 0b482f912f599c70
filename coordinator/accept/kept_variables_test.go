package accept

import (
	"slices"
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestNoteNamesTheVariablesThatWouldUndoAFix(t *testing.T) {
	for prefix, want := range map[string][]string{
		"":                                      nil,
		"NCCL_IB_TC=106 OFI_NCCL_IB_HCA=1 ":     nil,
		"NCCL_IB_HCA=mlx5 NCCL_IB_TC=106 ":      {"NCCL_IB_HCA"},
		"NCCL_IB_GID_INDEX=0 NCCL_IB_HCA=mlx5 ": {"NCCL_IB_GID_INDEX", "NCCL_IB_HCA"},
	} {
		in := copiesOf([]string{"a", "b", "c"})
		in.Findings = []record.Finding{
			{ID: findingid.OtherPorts, Node: "a", Verdict: record.Warn, Remedy: "set NCCL_IB_HCA=^mlx5_8"},
			{ID: findingid.RDMAGIDIndex, Node: "c", Verdict: record.Fail, Remedy: "leave NCCL_IB_GID_INDEX unset"},
		}
		r := Judge(in)
		r.AdaptCommands(func(command string) string { return prefix + command })
		if got := variablesIn(r.Conclusion.Note); !slices.Equal(got, want) {
			t.Errorf("after %q, the note names %q, want %q", prefix, got, want)
		}
	}
}

func TestNCCLTestsGetTheLibraryButNoSecret(t *testing.T) {
	config := map[string]string{"NCCL_IB_TC": "106", "NCCL_TOKEN": "a", "NCCL_URL": "https://u:b@host/"}
	for paths, want := range map[string]string{
		"":                                "NCCL_IB_TC=106",
		"/a/libnccl.so.2":                 "NCCL_IB_TC=106 LD_PRELOAD=/a/libnccl.so.2",
		"/a/libnccl.so.2:/b/libnccl.so.2": "NCCL_IB_TC=106",
	} {
		for _, config := range []map[string]string{config, record.Redact(config)} {
			r := record.Result{Engine: record.NCCLEngine, Config: config, Effective: map[string]string{record.NCCLLibrary: paths}}
			in := Input{Results: []record.Result{r}}
			if got := strings.Join(in.ncclVariables(), " "); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	}
}
