package accept

import (
	"fmt"
	"slices"
	"time"

	"busbw/reports/findingid"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/straggler"
	"busbw/reports/textfmt"
)

// BurnReading is one check of a GPU's compute load.
type BurnReading struct {
	Node, Device string
	Kind         string // equal for GPUs that should perform alike
	GFLOPS       float64
	Threads      int
	Wrong        int           // threads that have computed a wrong value
	After        time.Duration // since the soak began
}

// burnWindow is the number of consecutive readings whose median is a sustained rate. It is our choice.
const burnWindow = 9

// BurnLog judges the GPUs' compute load in a soak. Its size does not grow with the readings. The zero value is empty.
type BurnLog struct {
	gpus  []*burnedGPU
	index map[burnKey]*burnedGPU
}

type burnKey struct{ node, device string }

type burnedGPU struct {
	first, wrong BurnReading // wrong is the first with a wrong result
	readings     int
	recent       []float64     // the last burnWindow rates
	sustained    float64       // the lowest median of a window, in GFLOP/s; 0: no rate
	slowestAfter time.Duration // the end of that window
}

// Add records a reading.
func (l *BurnLog) Add(r BurnReading) {
	key := burnKey{r.Node, r.Device}
	g := l.index[key]
	if g == nil {
		if l.index == nil {
			l.index = map[burnKey]*burnedGPU{}
		}
		g = &burnedGPU{first: r}
		l.gpus, l.index[key] = append(l.gpus, g), g
	}
	g.readings++
	if r.Wrong > 0 && g.wrong.Wrong == 0 {
		g.wrong = r
	}
	if !(r.GFLOPS > 0) {
		return
	}
	full := len(g.recent) == burnWindow
	if full {
		g.recent = slices.Delete(g.recent, 0, 1)
	}
	g.recent = append(g.recent, r.GFLOPS)
	if median := stats.Median(g.recent); !full || median < g.sustained {
		g.sustained, g.slowestAfter = median, r.After
	}
}

// Findings returns two findings for each GPU: whether its results were right, and whether it kept up with its peers.
func (l *BurnLog) Findings() (out []record.Finding) {
	rates := map[string][]float64{}
	for _, g := range l.gpus {
		if g.sustained > 0 {
			rates[g.first.Kind] = append(rates[g.first.Kind], g.sustained)
		}
	}
	typical := map[string]float64{}
	for kind, vs := range rates {
		typical[kind] = straggler.GPUCompute.Typical(vs)
	}
	for _, g := range l.gpus {
		out = append(out, g.resultFinding(), g.rateFinding(typical[g.first.Kind], len(rates[g.first.Kind])))
	}
	return out
}

func (g *burnedGPU) resultFinding() record.Finding {
	f := record.Finding{
		ID: findingid.GPUCorruption, Verdict: record.Pass, Node: g.first.Node, Subject: "results under load, " + g.first.Device,
		Got: "no wrong result in " + textfmt.Count(g.readings, "check"), Want: "the same results as the CPU, bit for bit",
	}
	f.Device.Name = g.first.Device
	if w := g.wrong; w.Wrong > 0 {
		f.Verdict = record.Fail
		f.Got = fmt.Sprintf("wrong results in %d of %d threads, found after %s", w.Wrong, w.Threads, w.After.Round(time.Second))
		f.Remedy = "take the GPU out of service: it computes wrong values without an error; send dcgmi diag -r 3 and nvidia-bug-report.sh to the vendor"
	}
	return f
}

// rateFinding compares the GPU's sustained rate with the typical one of the peers, which include it.
func (g *burnedGPU) rateFinding(typical float64, peers int) record.Finding {
	const e = straggler.GPUCompute
	f := record.Finding{ID: findingid.GPUCompute, Verdict: record.Pass, Node: g.first.Node, Subject: "compute rate, " + g.first.Device}
	f.Device.Name = g.first.Device
	if g.sustained == 0 {
		f.Verdict, f.Got, f.Want = record.Unknown, "no timing", "a measurement"
		return f
	}
	got, limit := textfmt.Distinct(g.sustained/1e3, e.Limit(typical)/1e3)
	f.Got = got + " TFLOP/s"
	f.Evidence = []record.Evidence{{
		From:  "FP32 multiply-adds",
		Value: fmt.Sprintf("lowest median of %s, after %s", textfmt.Count(len(g.recent), "reading"), g.slowestAfter.Round(time.Second)),
	}}
	f.Measured = record.Measured{Test: "compute rate", Unit: "TFLOP/s", Part: g.first.Device, Value: g.sustained / 1e3,
		ID: record.ComputeTest}
	if peers < 2 {
		f.Want = "no limit is known, and there is no other such GPU to compare"
		return f
	}
	f.Measured.Limit, f.Measured.Relative = e.Limit(typical)/1e3, true
	_, median := textfmt.Distinct(e.Limit(typical)/1e3, typical/1e3)
	f.Want = fmt.Sprintf("at least %s TFLOP/s: %.0f %% below the median of %d such GPUs, %s TFLOP/s", limit, 100*e.Margin(), peers, median)
	if e.Slow(g.sustained, typical) {
		f.Verdict = record.Fail
		f.Remedy = "check the GPU's cooling, power limit and clocks (nvidia-smi -q -d TEMPERATURE,POWER,PERFORMANCE), and for other processes on it"
	}
	return f
}
