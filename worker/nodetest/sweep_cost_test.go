package nodetest

import (
	"fmt"
	"path/filepath"
	"testing"

	"busbw/reports/inputs"
	"busbw/reports/stats"
)

// TestBenchSweepWarmUp prints the share of a case's modelled time that is warm-up, in a run and in a sweep.
func TestBenchSweepWarmUp(t *testing.T) {
	if !*benchGPU {
		t.Skip("needs -bench-gpu")
	}
	c := startModelled(t, 1)
	for _, command := range [][]string{{"run"}, {"sweep", "--env", "NCCL_ALGO=Ring", "--launches", "2", "--aa", "0"}} {
		dir := t.TempDir()
		command = append(command, "--engine", "native", "--scope", "global", "--op", "all_reduce", "--sizes", "64M,1G,4G", "--time", "100ms")
		command = append(command, "-c", "0") // the model moves no data
		if code, out, errs := outsideWith(t, dir, nil, append(command, c.join...)...); code != 0 {
			t.Fatalf("busbw %s: exit status %d\n%s%s", command[0], code, out, errs)
		}
		files, _ := filepath.Glob(filepath.Join(dir, "results", "*")) // the pattern is valid
		set, err := inputs.Read(files, inputs.Options{})
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range set.Results {
			fmt.Printf("%-5s %10d B: %3d + %3d iterations of %.0f µs, %.0f %% warm-up\n", command[0], r.Bytes, r.Warmup, len(r.Seconds),
				1e6*stats.Median(r.Seconds), 100*float64(r.Warmup)/float64(r.Warmup+len(r.Seconds)))
		}
	}
}
