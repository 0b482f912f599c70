package runner

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"busbw/collectives/ncclenv"
)

func TestTakeOverConfFiles(t *testing.T) {
	write := func(text string) string {
		path := filepath.Join(t.TempDir(), "nccl.conf")
		must(t, os.WriteFile(path, []byte(text), 0o600))
		return path
	}
	own := write("NCCL_ALGO=Tree\nNCCL_PROTO=LL\nNCCL_DEBUG=WARN\nMLX5_TEST=hush\n")
	site := write("NCCL_P2P_DISABLE=1\nNCCL_IB_TC=106\nMLX5_TEST=site\n#NCCL_IB_SL=3\n")
	names := []string{"NCCL_CONF_FILE", "NCCL_ALGO", "NCCL_PROTO", "NCCL_DEBUG", "NCCL_P2P_DISABLE", "NCCL_IB_TC", "NCCL_IB_SL", "MLX5_TEST"}
	for _, name := range names {
		t.Setenv(name, "")
		must(t, os.Unsetenv(name))
	}
	t.Setenv("NCCL_DEBUG", "INFO")
	t.Setenv("NCCL_PROTO", "Simple")
	notes, masked := takeOverConfFiles(map[string]string{"NCCL_ALGO": "", "NCCL_P2P_DISABLE": "", "NCCL_PROTO": "Simple"}, []string{own}, []string{site})
	got := map[string]string{}
	for _, name := range names {
		if value, set := os.LookupEnv(name); set {
			got[name] = value
		}
	}
	expectWhole(t, "environment", got, map[string]string{"NCCL_CONF_FILE": os.DevNull, "NCCL_PROTO": "Simple", "NCCL_DEBUG": "INFO",
		"NCCL_P2P_DISABLE": "", "NCCL_IB_TC": "106", "MLX5_TEST": "hush"})
	expectWhole(t, "masked", masked, []string{"NCCL_P2P_DISABLE"})
	expectWhole(t, "notes", notes, []string{own + " also sets MLX5_TEST", site + " also sets NCCL_IB_TC=106"})
}

func TestOnlyOldVersionsInsistOnTheUsersFile(t *testing.T) {
	expectWhole(t, "2.23", unavoidableConfFiles(22300), []string{ncclenv.SystemConfFile})
	if files := unavoidableConfFiles(22299); slices.Index(files, ncclenv.SystemConfFile) != 1 {
		t.Errorf("before 2.23: %q", files)
	}
}
