package accept

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"busbw/reports/findingid"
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

func TestSustainedRateIsTheLowestMedianOfNine(t *testing.T) {
	for _, c := range []struct {
		rule, tflops, want string // a digit for each second; the rate, and when it was reached
	}{
		{"one reading", "7", "7000 0s"},
		{"a short run has one median", "199", "9000 2s"},
		{"a slow start of four", "111199999", "9000 8s"},
		{"a slow start of five", "1111199999", "1000 8s"},
		{"a dip of four", "9999999992222999", "9000 8s"},
		{"a dip of five", "99999999922222999999", "2000 13s"},
		{"readings without a rate do not count", "60000080", "7000 6s"},
	} {
		var log BurnLog
		for i, digit := range c.tflops {
			log.Add(BurnReading{GFLOPS: 1e3 * float64(digit-'0'), After: time.Duration(i) * time.Second})
		}
		expectThat(t, c.rule, c.want, log.gpus[0].sustained, log.gpus[0].slowestAfter)
	}
}

func TestComputeRateMayBeATenthBelowItsPeers(t *testing.T) {
	for gflops, want := range map[float64]string{44990: "a:fail:44.99/45", 45000: "a:pass:45/45", 45010: "a:pass:45.01/45"} {
		var log BurnLog
		log.Add(BurnReading{Node: "a", Device: "GPU 0", GFLOPS: 50e3})
		log.Add(BurnReading{Node: "a", Device: "GPU 1", GFLOPS: gflops})
		f := log.Findings()[3]
		expectThat(t, "against 50 TFLOP/s", want+" GPU 1 GPU 1 true",
			foundAs(findingid.GPUCompute, f), f.Device, f.Measured.Part, f.Measured.Relative)
	}
}

func TestFirstWrongResultUnderLoadIsKept(t *testing.T) {
	var log BurnLog
	for _, wrong := range []int{0, 1, 7, 0} {
		log.Add(BurnReading{Node: "a", Device: "GPU 3", Wrong: wrong})
	}
	f := log.Findings()[0]
	expectThat(t, "one thread fails the GPU", "a:fail GPU 3", foundAs(findingid.GPUCorruption, f), f.Device)
	expectThat(t, "wrong threads, and checks", "1 4", log.gpus[0].wrong.Wrong, log.gpus[0].readings)
}
