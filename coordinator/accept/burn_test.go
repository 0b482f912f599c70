package accept

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/reports/hardware/findingid"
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
		{"two slow readings", 8, 50, func(n int, r *BurnReading) { r.GFLOPS /= float64(1 + stats.Bit(n%30 == 0)) }, nil},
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
				r.After = time.Duration(round) * 2 * time.Second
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

// rateBesidePeer returns the finding about a GPU that has a share of its peer's 50 TFLOP/s at each time. Times are in seconds.
func rateBesidePeer(soak, round float64, share func(at float64) float64) record.Finding {
	var log BurnLog
	for at := 0.0; at < soak; at += round {
		after := time.Duration(at * float64(time.Second))
		log.Add(BurnReading{Device: "GPU 0", GFLOPS: 50e3 * share(at), After: after})
		log.Add(BurnReading{Device: "GPU 1", GFLOPS: 50e3, After: after})
	}
	return log.Findings()[1]
}

func TestSlowComputeMustLastToFail(t *testing.T) {
	const passes, warns, fails = ":pass:50/45", ":warn:10/42.5", ":fail:10/45"
	short, all := []float64{0.125, 0.25, 1}, []float64{0.125, 1, 3, 7}
	for _, c := range []struct {
		rule        string
		dip, period float64   // seconds, in a soak of 600
		rounds      []float64 // seconds
		want        string
	}{
		{"one dip of 4 s", 4, 600, short, warns},
		{"just under 10 s", 9.9, 600, short, warns},
		{"just over", 10.1, 600, short, fails},
		{"single readings in every 8 s", 2, 8, []float64{1, 3, 7}, warns},
		{"8 s in every 20", 8, 20, short, fails},
		{"6 s, twice", 6, 300, short, fails},
		{"most of the time", 6, 8, all, fails},
		{"40 s", 40, 600, all, fails},
		{"four long rounds", 40, 600, []float64{10}, warns},
		{"five", 50, 600, []float64{10}, fails},
		{"two readings", 2, 600, []float64{1}, passes},
		{"two of 20", 60, 600, []float64{30}, warns},
		{"two of 21", 60, 600, []float64{29}, passes},
		{"11 of 600 readings", 1, 55, []float64{1}, passes},
		{"12", 1, 50, []float64{1}, warns},
	} {
		for _, round := range c.rounds {
			f := rateBesidePeer(600, round, func(at float64) float64 {
				if at >= 20 && math.Mod(at-20, c.period) < c.dip {
					return 0.2
				}
				return 1
			})
			expectThat(t, fmt.Sprint(c.rule, ", rounds of ", round), c.want, foundAs(findingid.GPUCompute, f))
		}
	}
}

func TestDipIs15PercentBelowTheUsualRate(t *testing.T) {
	for share, want := range map[float64]record.Verdict{0.849: record.Warn, 0.851: record.Pass} {
		f := rateBesidePeer(600, 1, func(at float64) float64 {
			if at >= 20 && at < 24 {
				return share
			}
			return 1
		})
		expectThat(t, fmt.Sprint("4 s at ", share), string(want), f.Verdict)
	}
}

// A fast reading between slow ones excuses nothing.
func TestSlowComputeFailsInAnyOrder(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		round, start, rate := 3+random.IntN(20), 1+random.IntN(90), 0.1+0.79*random.Float64()
		slow := random.Perm(9)[:4+seed%2]
		f := rateBesidePeer(float64(100*round), float64(round), func(at float64) float64 {
			if slices.Contains(slow, int(at)/round-start) {
				return rate
			}
			return 1
		})
		if (f.Verdict == record.Fail) != (len(slow) == 5) {
			t.Errorf("seed %d: %s with %.2f of the rate in readings %v of nine", seed, f.Verdict, rate, slow)
		}
	}
}

// The GPU is 3 % slower than its peer, has a noise of 2 %, and one reading in 500 is halved.
func TestComputeNoisePasses(t *testing.T) {
	for seed := range uint64(200) {
		random, round := rand.New(rand.NewPCG(seed, 0)), []float64{0.5, 2, 5, 15}[seed%4]
		f := rateBesidePeer(1800, round, func(float64) float64 {
			return (0.97 + 0.02*random.NormFloat64()) / float64(1+stats.Bit(random.IntN(500) == 0))
		})
		expectThat(t, fmt.Sprint("seed ", seed), "pass", f.Verdict)
	}
}

func TestCertificateNamesTheSourceOfAGPUsOwnLimit(t *testing.T) {
	var log BurnLog
	for _, gflops := range []float64{60e3, 60e3, 48e3, 48e3, 48e3} {
		log.Add(BurnReading{Node: "a", Device: "GPU 0", GFLOPS: 50e3})
		log.Add(BurnReading{Node: "a", Device: "GPU 1", GFLOPS: gflops})
	}
	r := Judge(Input{Nodes: []string{"a"}, Findings: log.Findings()})
	expectThat(t, "limit, margin and early rate", "[51 15 60]", numbersOfText(r.NodeTable.Tests[0].Expected))
	var screen strings.Builder
	if err := r.WriteTable(&screen, ""); err != nil || !strings.Contains(screen.String(), "a GPU's own rate") {
		t.Errorf("%v\n%s", err, &screen)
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

func TestMedianOfSlowestReadings(t *testing.T) {
	var h rateHistory
	for _, gflops := range []float64{700, 100, 400, 900, 200, 600, 300, 800, 500} {
		h.add(timedRate{gflops: gflops})
	}
	expectThat(t, "of all, of six and of one", "500 400 100", h.median(), h.medianOfSlowest(6), h.medianOfSlowest(1))
}
