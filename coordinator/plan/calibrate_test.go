package plan

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"strings"
	"testing"

	"busbw/collectives/schedule"
	"busbw/collectives/sim"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// measured returns the results that a machine with a known path would produce. noise is a relative error of
// alternating sign.
func measured(t *testing.T, path schedule.Path, scope string, ranks []int, noise float64) (all []record.Result) {
	t.Helper()
	for _, n := range ranks {
		for i, bytes := range []int64{64, 1 << 10, 8 << 10, 64 << 10, 256 << 10, 1 << 20, 4 << 20, 16 << 20} {
			for _, algorithm := range []string{"ring", "tree"} {
				f := record.Measurement{Result: record.Result{Format: 1, Op: "all_reduce", Algorithm: algorithm,
					Engine: "native", Scope: scope,
					Ranks: n, Nodes: n, Groups: 1, Bytes: bytes, Mode: "barrier",
					Config: map[string]string{"NCCL_BUFFSIZE": "4194304", "NCCL_MIN_CTAS": "1"}}}
				if scope == "intra" {
					f.Nodes = 1
				}
				f.Timed, f.Stats.Median = true, 1
				_, p, err := pointOf(&f)
				if err != nil {
					t.Fatal(err)
				}
				s, err := p.schedule()
				if err != nil {
					t.Fatal(err)
				}
				seconds, err := sim.Simulate(p.op, s, bytes, schedule.Fabric{Intra: path})
				if err != nil {
					t.Fatal(err)
				}
				seconds *= 1 + noise*float64(i%2*2-1)
				f.Result.Seconds = []float64{seconds, seconds, seconds, seconds, seconds, seconds}
				all = append(all, f.Result)
			}
		}
	}
	return all
}

// Calibration recovers the path that produced the measurements.
func TestCalibrationFindsThePath(t *testing.T) {
	m, err := Calibrate(measured(t, schedule.Uniform(7e-6, 12), "cross", []int{2, 4, 8}, 0), nil)
	if err != nil {
		t.Fatal(err)
	}
	if len(m.Measured.Fits) != 9 { // two algorithms and the combined fit, for three rank counts
		t.Errorf("%d fits", len(m.Measured.Fits))
	}
	for _, f := range m.Measured.Fits {
		b := f.Model[0]
		near(t, "α", b.At[likelyCase].Alpha, 7e-6, 1e-6)
		near(t, "B", b.At[likelyCase].GBps, 12, 1e-6)
		if len(f.Model) != 1 {
			t.Errorf("%s: %d segments of a path that has one", f.Algorithm, len(f.Model))
		}
	}
	p, err := m.Predict(schedule.AllReduce, "ring", 1<<20, 16)
	if err != nil {
		t.Fatal(err)
	}
	near(t, "16 nodes", p.Seconds, 30*(7e-6+(1<<20)/16/12e9), 1e-6)
	if p.Extrapolated != nil {
		t.Errorf("twice the measured scale is marked: %q", p.Extrapolated)
	}
	for _, c := range []struct {
		algorithm string
		bytes     int64
		nodes     int
		want      string
	}{
		{"ring", 1 << 20, 17, "more than twice the measured 8 nodes"},
		{"ring", 1 << 26, 8, "measured only from 64 B to 16 MiB"},
		{"ring", 32, 8, "measured only from 64 B"},
		{"halving", 1 << 20, 8, "all_reduce halving between nodes was not measured"},
	} {
		p, err := m.Predict(schedule.AllReduce, c.algorithm, c.bytes, c.nodes)
		if err != nil || !strings.Contains(strings.Join(p.Extrapolated, "; "), c.want) {
			t.Errorf("%+v: %q, %v", c, p.Extrapolated, err)
		}
	}
}

// As with auto, one algorithm has only small sizes. Noise has made the larger one faster, which suggests an infinite bandwidth.
func TestSmallSizesDoNotDecideTheBandwidth(t *testing.T) {
	const gbps, size = 1.25, 256 << 20
	results := slices.DeleteFunc(measured(t, schedule.Uniform(50e-6, gbps), "cross", []int{4}, -0.02), func(r record.Result) bool {
		return (r.Algorithm == "tree") != (r.Bytes <= 1<<10)
	})
	m, err := Calibrate(results, nil)
	if err != nil {
		t.Fatal(err)
	}
	p, _, err := m.Fastest(schedule.AllReduce, size, 4)
	if err != nil {
		t.Fatal(err)
	}
	near(t, "busbw of "+p.Algorithm, 1.5*size/p.Seconds/1e9, gbps, 0.15)
}

// A protocol switch at some message size yields two bands.
func TestCalibrationFindsSegments(t *testing.T) {
	two := schedule.Path{{UpTo: 16 << 10, Class: schedule.Class{Alpha: 2e-6, GBps: 3}},
		{Class: schedule.Class{Alpha: 30e-6, GBps: 20}}}
	m, err := Calibrate(measured(t, two, "intra", []int{2, 4}, 0.01), nil)
	if err != nil {
		t.Fatal(err)
	}
	w := m.Measured.pathModel("intra", schedule.AllReduce, "ring", 4)
	if len(w) != 2 {
		t.Fatalf("%d segments: %+v", len(w), w)
	}
	near(t, "small α", w.bandFor(4 << 10).At[likelyCase].Alpha, 2e-6, 0.05)
	near(t, "large B", w.bandFor(4 << 20).At[likelyCase].GBps, 20, 0.1)
	b := w.bandFor(4 << 20)
	if !(b.GBps.Low < 20 && b.GBps.High > 20*0.98) || b.At[bestCase].GBps < b.At[worstCase].GBps {
		t.Errorf("interval of B %v, ends %v", b.GBps, b.At)
	}
}

// On a uniform path, half of the results predict the rest to within the noise.
func TestCrossValidate(t *testing.T) {
	results := measured(t, schedule.Uniform(7e-6, 12), "cross", []int{2, 4, 8, 16}, 0.02)
	h, err := crossValidate(newSample(results, record.NativeEngine, nil))
	if err != nil {
		t.Fatal(err)
	}
	if off := stats.Median(h.Errors); off > 0.04 || h.Fitted == 0 || h.Predicted < h.Fitted {
		t.Errorf("median error %.3f of %d predictions from %d fits", off, h.Predicted, h.Fitted)
	}
}

// Unusable results are refused.
func TestCalibrateRefuses(t *testing.T) {
	good := measured(t, schedule.Uniform(7e-6, 12), "cross", []int{2}, 0)
	for name, change := range map[string]func(*record.Result){
		"scope": func(r *record.Result) { r.Scope = "orbit" },
		"op":    func(r *record.Result) { r.Op = "gossip" },
		"algo":  func(r *record.Result) { r.Algorithm = "carrier pigeon" },
		"ranks": func(r *record.Result) { r.Ranks = 1 << 20 },
		"times": func(r *record.Result) { r.Seconds = nil },
		"bytes": func(r *record.Result) { r.Bytes = 0 },
		"data":  func(r *record.Result) { r.Wrong = new(int64(3)) },
		"guess": func(r *record.Result) { r.Seconds, r.Predicted = nil, new(1.0) },
		"size":  func(r *record.Result) { r.Bytes, r.Ranks = math.MaxInt64, 4096 },
	} {
		bad := append([]record.Result(nil), good...)
		for i := range bad {
			change(&bad[i])
		}
		if _, err := Calibrate(bad, nil); !errors.Is(err, ErrNoMeasurements) {
			t.Errorf("%s: error %v, want ErrNoMeasurements", name, err)
		}
	}
}

// nccl-tests' default step is 1 MiB, so -b 8 -e 1G has 1024 sizes.
func BenchmarkCalibrate1024(b *testing.B) {
	var all []record.Result
	for i := range int64(1024) {
		seconds := 40e-6 + float64(i<<20+8)*1.75/150e9*(1+0.01*math.Sin(float64(i)))
		all = append(all, record.Result{Format: 1, Op: "all_reduce", Algorithm: "ring", Engine: "native",
			Scope: "intra", Ranks: 8, Nodes: 1, Groups: 1,
			Bytes: i<<20 + 8, Count: (i<<20 + 8) / 4, Mode: "barrier", Aggregate: 1,
			Seconds: []float64{seconds, seconds, seconds, seconds, seconds, seconds}})
	}
	for b.Loop() {
		if _, err := Calibrate(all, nil); err != nil {
			b.Fatal(err)
		}
	}
}

// chosen keeps the results of one algorithm per size, as busbw run --algo auto does.
func chosen(all []record.Result, algorithms map[int64]string) (some []record.Result) {
	for _, r := range all {
		if algorithms[r.Bytes] == r.Algorithm {
			some = append(some, r)
		}
	}
	return some
}

// An algorithm that was measured at one size borrows the combined fit. It is not preferred at a size where another
// was measured.
func TestOneSizeOfMessageBorrows(t *testing.T) {
	path := schedule.Uniform(9e-6, 3)
	m, err := Calibrate(chosen(measured(t, path, "cross", []int{2}, 0), map[int64]string{64: "tree", 1 << 20: "ring"}), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range m.Measured.Fits {
		if f.Borrowed != (f.Algorithm != "") {
			t.Errorf("%q: borrowed %v", f.Algorithm, f.Borrowed)
		}
		near(t, f.Algorithm+" α", f.Model[0].At[likelyCase].Alpha, 9e-6, 1e-6)
		near(t, f.Algorithm+" B", f.Model[0].At[likelyCase].GBps, 3, 1e-6)
	}
	for size, want := range map[int64]string{64: "tree", 1 << 20: "ring"} {
		p, _, err := m.Fastest(schedule.AllReduce, size, 2)
		if err != nil || p.Algorithm != want || p.Extrapolated != nil {
			t.Errorf("%d B: %s %q, %v; measured was %s", size, p.Algorithm, p.Extrapolated, err, want)
		}
	}
	// An algorithm that might be faster but was not measured is mentioned, not chosen.
	p, _, err := m.Fastest(schedule.AllReduce, 1<<20, 16)
	if err != nil || p.Algorithm != "ring" || !strings.Contains(p.Note, "do not cover it") {
		t.Errorf("%+v, %v", p, err)
	}
	var b bytes.Buffer
	if err := m.WriteFits(&b); err != nil || !strings.Contains(b.String(), "†: only one message size") ||
		strings.Contains(b.String(), "0.000") {
		t.Errorf("%v\n%s", err, b.String())
	}
}

// If α cannot be separated from B, both are unknown. The measured size gets a wide range, and other sizes are
// refused.
func TestOneSizeAloneIsUnknown(t *testing.T) {
	for _, size := range []int64{64, 1 << 20} {
		m, err := Calibrate(chosen(measured(t, schedule.Uniform(9e-6, 3), "cross", []int{2}, 0), map[int64]string{size: "ring"}), nil)
		if err != nil {
			t.Fatal(err)
		}
		p, _, err := m.Fastest(schedule.AllReduce, size, 2)
		if err != nil {
			t.Fatal(err)
		}
		want := m.Measured.times[caseKey{"all_reduce ring", 2, 2, size}].Low
		near(t, "time", p.Seconds, want, 1e-6)
		near(t, "low", p.Low, want/2, 1e-6)
		near(t, "high", p.High, want*2, 1e-6)
		if _, _, err := m.Fastest(schedule.AllReduce, 16<<10, 2); !errors.Is(err, ErrOneSize) {
			t.Errorf("another size: %v", err)
		}
		var b bytes.Buffer
		if err := m.WriteFits(&b); err != nil || !strings.Contains(b.String(), "unknown") || strings.Contains(b.String(), "0.000") {
			t.Errorf("%v\n%s", err, b.String())
		}
	}
}

// The range predicted for a measured case contains the measurement, however noisy.
func TestIntervalsHoldTheMeasurements(t *testing.T) {
	results := measured(t, schedule.Uniform(9e-6, 3), "cross", []int{2, 4}, 0.3)
	for _, r := range measured(t, schedule.Uniform(40e-6, 0.7), "global", []int{4}, 0.2) {
		r.Nodes = 2
		results = append(results, r)
	}
	results = append(results, measured(t, schedule.Uniform(1e-6, 30), "intra", []int{2}, 0.1)...)
	m, err := Calibrate(results, nil)
	if err != nil || m.GPUs != 2 {
		t.Fatal(err, m.GPUs)
	}
	n := 0
	for _, f := range record.Measurements(results) {
		if f.Scope == "cross" {
			continue // one rank per node, which this cluster does not have
		}
		p, err := m.Predict(schedule.AllReduce, f.Algorithm, f.Bytes, f.Nodes)
		if err != nil {
			t.Fatal(err)
		}
		n++
		if f.Stats.Median < p.Low || f.Stats.Median > p.High {
			t.Errorf("%s %s of %d B took %g s; interval %g to %g", f.Scope, f.Algorithm, f.Bytes, f.Stats.Median, p.Low, p.High)
		}
	}
	if n != 32 {
		t.Errorf("%d compared", n)
	}
}

func TestExtremesKeepAnOutlier(t *testing.T) {
	var results []record.Result
	for n := range int64(900) {
		results = append(results, record.Result{Bytes: 1000 + n, Seconds: []float64{1}})
	}
	results[444].Seconds[0] = 3
	var timed []timedPoint
	for _, f := range record.Measurements(results) {
		timed = append(timed, timedPoint{Measurement: &f})
	}
	got := extremes(timed)
	if len(got) > 40 || !slices.ContainsFunc(got, func(f timedPoint) bool { return f.Bytes == 1444 }) {
		t.Errorf("%d figures are kept; want few, with the slow one", len(got))
	}
}

// Calibrate fits a machine to results of the native engine.
func Calibrate(results []record.Result, layout *Cluster) (*Machine, error) {
	return calibrate(newSample(results, record.NativeEngine, nil), layout, layout)
}
