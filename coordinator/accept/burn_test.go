package accept

import (
	"fmt"
	"slices"
	"testing"

	"busbw/reports/record"
	"busbw/reports/stats"
)

func TestBurnLog(t *testing.T) {
	for _, c := range []struct {
		name         string
		gpus, rounds int
		change       func(round int, r *BurnReading) // of GPU 1
		want         []string
	}{
		{"healthy", 8, 50, func(int, *BurnReading) {}, nil},
		{"5 % slower", 8, 50, func(_ int, r *BurnReading) { r.GFLOPS *= 0.95 }, nil},
		{"single slow readings", 8, 50, func(n int, r *BurnReading) { r.GFLOPS /= float64(1 + stats.Bit(n%7 == 0)) }, nil},
		{"another model", 8, 50, func(_ int, r *BurnReading) { r.Kind, r.GFLOPS = "A100", 13000 }, nil},
		{"slow", 8, 50, func(_ int, r *BurnReading) { r.GFLOPS *= 0.85 }, []string{"fail gpu-compute"}},
		{"one of two, briefly", 2, 2, func(_ int, r *BurnReading) { r.GFLOPS *= 0.85 }, []string{"fail gpu-compute"}},
		{"slow for a while", 8, 50, func(n int, r *BurnReading) { r.GFLOPS /= float64(1 + stats.Bit(n/10 == 3)) }, []string{"fail gpu-compute"}},
		{"wrong before a new launch", 8, 50, func(n int, r *BurnReading) { r.Wrong = stats.Bit(n == 20) }, []string{"fail gpu-corruption"}},
		{"not timed", 8, 50, func(_ int, r *BurnReading) { r.GFLOPS = 0 }, []string{"unknown gpu-compute"}},
	} {
		var log BurnLog
		for round := range c.rounds {
			for gpu := range c.gpus {
				r := BurnReading{Node: "n0", Device: fmt.Sprint("GPU ", gpu), Kind: "H100", GFLOPS: 44000 + 100*float64(gpu), Threads: 270336}
				if gpu == 1 {
					c.change(round, &r)
				}
				log.Add(r)
			}
		}
		var got []string
		for i, f := range log.Findings() {
			if f.Verdict == record.Pass {
				continue
			}
			got = append(got, fmt.Sprint(f.Verdict, " ", f.ID))
			t.Log(formatEvidence(f))
			if i/2 != 1 || f.Node != "n0" {
				t.Errorf("%s: %+v", c.name, f)
			}
		}
		if !slices.Equal(got, c.want) || len(log.Findings()) != 2*c.gpus {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}
