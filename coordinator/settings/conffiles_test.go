package settings

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Each assignment is the first line of the file that sets its name, cut as NCCL cuts it.
func FuzzConfFile(f *testing.F) {
	f.Add("NCCL_ALGO=Ring\r\nNCCL_ALGO=Tree\n NCCL_PROTO=LL\n#NCCL_DEBUG=INFO\nexport NCCL_NET=IB\n=1\nNCCL_IB_HCA==mlx5_0\nHOME=")
	f.Add("NCCL_IB_HCA=" + strings.Repeat("a", maxConfValue+1))
	path := filepath.Join(f.TempDir(), "nccl.conf")
	f.Fuzz(func(t *testing.T, text string) {
		text = text[:min(len(text), maxConfBytes)]
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		for _, s := range ConfAssignments([]string{path, path}) {
			_, rest, isAssigned := strings.Cut("\n"+text, "\n"+s.Name+"=")
			want, _, _ := strings.Cut(rest, "\n")
			want = strings.TrimSuffix(want, "\r")
			if !isAssigned || s.Name == "" || strings.ContainsAny(s.Name, "# \t") || s.Value != want[:min(len(want), maxConfValue)] {
				t.Errorf("%q is %q, expected %q", s.Name, s.Value, want)
			}
		}
		if n := len(ReadConfFiles([]string{path})); n > maxVariables {
			t.Errorf("%d variables", n)
		}
	})
}
