package slurm

import (
	"strings"
	"testing"
)

func TestShortfalls(t *testing.T) {
	node := Resources{CPUs: 224, GPUs: 8}
	for task, want := range map[Resources][]string{
		{CPUs: 224, GPUs: 8}:  nil,
		{CPUs: 224, GPUs: 56}: nil, // MIG instances
		{CPUs: 224, GPUs: 4}:  {"4 of the node's 8 GPUs: request them with --gpus-per-node=8"},
		{CPUs: 1}:             {"0 of the node's 8 GPUs", "--cpus-per-task=224"},
	} {
		got := Shortfalls(task, node)
		if len(got) != len(want) {
			t.Errorf("%+v: %q", task, got)
			continue
		}
		for i := range want {
			if !strings.Contains(got[i], want[i]) {
				t.Errorf("%+v: %q lacks %q", task, got[i], want[i])
			}
		}
	}
}

func TestSrunRepeatsTheStep(t *testing.T) {
	env := map[string]string{
		"SLURM_JOB_ID": "7", "SLURM_STEP_ID": "0", "SLURM_PROCID": "0", "SLURM_STEP_NUM_TASKS": "2", "SLURM_STEP_NUM_NODES": "2",
		"SLURM_STEP_NODELIST": "d[1-2]", "SLURM_JOB_PARTITION": "new", "SLURM_CPUS_ON_NODE": "224", "SLURM_GPUS_ON_NODE": "8",
	}
	s, _, err := CurrentStep(func(name string) string { return env[name] })
	const want = "srun --partition=new --nodelist='d[1-2]' --ntasks-per-node=1 " +
		"--cpus-per-task=224 --gpus-per-node=8 --mem=0 --propagate=NONE"
	if got := s.Srun(); err != nil || got != want {
		t.Errorf("%v\ngot  %s\nwant %s", err, got, want)
	}
}
