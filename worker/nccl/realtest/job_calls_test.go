package realtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"busbw/reports/inputs"
	"busbw/reports/workload"
)

// train runs testdata/job/train.c with the variables that busbw asks for, and then those of env. It returns the directory of its logs.
func (m machine) train(env ...string) (logs string) {
	m.Helper()
	dir := m.TempDir()
	program, logs := filepath.Join(dir, "train"), filepath.Join(dir, "logs")
	if out, err := exec.Command("gcc", "-w", "-o", program, "testdata/job/train.c", "-ldl").CombinedOutput(); err != nil {
		m.Fatalf("%v\n%s", err, out)
	}
	if err := os.Mkdir(logs, 0o700); err != nil {
		m.Fatal(err)
	}
	cmd := exec.Command(program)
	cmd.Dir = dir
	cmd.Env = slices.Concat([]string{"LD_LIBRARY_PATH=" + m.dir, "NCCL_SOCKET_IFNAME=lo", "NCCL_MAX_NCHANNELS=2"},
		strings.Fields(workload.Variables), env)
	if out, err := cmd.CombinedOutput(); err != nil {
		m.Fatalf("%v\n%s%s", err, out, m.read(logs+"/*"))
	}
	return logs
}

func TestCallsOfARealLog(t *testing.T) {
	want := workload.Table{
		{Op: "all_reduce", Dtype: "bfloat16", Bytes: 1 << 20, Ranks: 2, Nodes: 1, Calls: 12},
		{Op: "all_reduce", Dtype: "bfloat16", Bytes: 1 << 20, Ranks: 2, Nodes: 2, Calls: 3},
		{Op: "reduce_scatter", Dtype: "float", Bytes: 8000, Ranks: 2, Nodes: 2, Calls: 6},
	}
	for _, version := range []string{newest, older, oldest} {
		t.Run(version, func(t *testing.T) {
			got, warnings, err := inputs.ReadWorkload([]string{newMachine(t, version).train()})
			if err != nil || len(warnings) > 0 || !slices.Equal(got, want) {
				t.Errorf("%+v (%v, %q), expected %+v", got, err, warnings, want)
			}
		})
	}
}
