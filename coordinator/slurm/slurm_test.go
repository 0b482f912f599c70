package slurm

import (
	"strings"
	"testing"

	"busbw/coordinator/cluster"
)

func TestCurrentStep(t *testing.T) {
	env := map[string]string{
		"SLURM_JOB_ID": "7", "SLURM_STEP_ID": "0", "SLURM_PROCID": "1",
		"SLURM_STEP_NUM_TASKS": "2", "SLURM_STEP_NUM_NODES": "2", "SLURM_STEP_NODELIST": "d[1-2]",
	}
	get := func(name string) string { return env[name] }
	if s, ok, err := CurrentStep(get); !ok || err != nil || s != (Step{Task: 1, Tasks: 2, FirstHost: "d1", hash: 49, nodeList: "d[1-2]"}) {
		t.Errorf("%+v, %t, %v", s, ok, err)
	}
	env["SLURM_STEP_NUM_TASKS"] = "16"
	if _, _, err := CurrentStep(get); err == nil || !strings.Contains(err.Error(), "--ntasks-per-node=1") {
		t.Errorf("eight tasks on a node: %v", err)
	}
	env["SLURM_STEP_NUM_TASKS"], env["SLURM_STEP_NUM_NODES"] = "1", "1"
	if s, ok, err := CurrentStep(get); !ok || err != nil || s.Tasks != 1 {
		t.Errorf("one task: %t, %v", ok, err)
	}
	delete(env, "SLURM_STEP_ID")
	if _, ok, err := CurrentStep(get); ok || err != nil {
		t.Errorf("a batch script outside srun: %t, %v", ok, err)
	}
}

func TestGossipPort(t *testing.T) {
	a, b := Step{hash: 700}, Step{hash: 707}
	if port := a.GossipPort(cluster.Ports{}); port == b.GossipPort(cluster.Ports{}) {
		t.Errorf("two jobs share port %d", port)
	}
	if port := a.GossipPort(cluster.Ports{From: 7950, To: 7959}); port < 7955 || port > 7959 {
		t.Errorf("port %d, want the upper half of 7950-7959", port)
	}
}
