package check

import (
	"strings"
	"testing"
	"testing/fstest"
)

// The checks, the topology and the recording each read nccl.conf. No file crashes them, and the recording invents no setting.
func FuzzNCCLConf(f *testing.F) {
	f.Add("NCCL_IB_HCA=^mlx5_0:1\r\n NCCL_ALGO=Ring\nNCCL_PROTO =LL\nNCCL_TOPO_FILE=/etc/../a.xml\nNCCL_IB_GID_INDEX=3\nA=b")
	f.Add(" NCCL_ALGO=Ring\n")
	f.Fuzz(func(t *testing.T, text string) {
		n := machineFrom(t, "roce.txt")
		n.Root.(fstest.MapFS)["etc/nccl.conf"] = &fstest.MapFile{Data: []byte(text)}
		if len(Run(t.Context(), n, Options{})) == 0 {
			t.Error("no findings")
		}
		if kept := keepNCCLSettings(text); strings.Contains(kept, "\nNCCL_") && !strings.Contains("\n"+text, "\nNCCL_") {
			t.Errorf("the recording keeps %q", kept)
		}
	})
}
