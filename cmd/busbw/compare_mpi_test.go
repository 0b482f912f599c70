package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/reports"
)

// A log of MPI stands beside busbw's results, with a warning where these went over TCP within one machine.
func TestCompareWithMPI(t *testing.T) {
	dir := t.TempDir()
	log := filepath.Join(dir, "osu.log")
	if err := os.WriteFile(log, []byte("$ mpirun -np 4 osu_allreduce\n# OSU MPI Allreduce Latency Test v7.3\n# Datatype: MPI_FLOAT.\n"+
		"# Size       Avg Latency(us)\n1024                    1.90\n1048576               160.00\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, limit string
		ranks       int
		warned      bool
	}{{"one", reports.LoopbackLimit, 4, true}, {"two", "NIC line rate", 4, false}, {"more", "NIC line rate", 8, false}} {
		ours := filepath.Join(dir, c.name+".jsonl")
		records(t, ours, c.name, 1, 200e-6, func(r *reports.Result) {
			r.Link, r.Ranks, r.Limit = reports.LinkTCP, c.ranks, &reports.Limit{Name: c.limit, GBps: 50}
			r.Config = map[string]string{"NCCL_BUFFSIZE": "4194304"}
		})
		cmd, out, said := command(t, "compare", ours, log)
		if err := cmd.Run(); err != nil {
			t.Fatalf("%s: %v: %s", c.name, err, said)
		}
		text := strings.Join(strings.Fields(out.String()), " ")
		if !strings.Contains(text, "1 MiB") || !strings.Contains(text, "on which machines its ranks were") || strings.Contains(text, "NCCL_BUFFSIZE") ||
			strings.Contains(text, "its nodes share a machine") != c.warned {
			t.Errorf("%s:\n%s", c.name, out)
		}
	}
	if cmd, out, _ := command(t, "compare", log, log); cmd.Run() != nil || strings.Contains(out.String(), "on which machines") {
		t.Errorf("two logs:\n%s", out)
	}
}
