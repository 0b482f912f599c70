package accept

import (
	"fmt"
	"time"

	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/stats/straggler"
)

// BurnReading is one check of a GPU's compute load.
type BurnReading struct {
	Node, Device string
	PCI          string
	Kind         string // equal for GPUs that should perform alike
	GFLOPS       float64
	Threads      int
	Wrong        int           // threads that have computed a wrong value
	After        time.Duration // since the soak began
}

// These values are our choice.
const (
	// maxFall is the share of its early rate that a GPU may lose with its boost, as it warms up.
	maxFall = 0.15
	// maxLagAtTarget is how far below its peers a desktop card only warns, if it holds its temperature target.
	maxLagAtTarget = 0.25
)

// BurnLog judges the GPUs' compute load in a soak. Its size does not grow with the readings. The zero value is empty.
type BurnLog struct {
	gpus  []*burnedGPU
	index map[burnKey]*burnedGPU
	cards map[burnKey]*burnedGPU // by PCI address, because CUDA and NVML number GPUs differently
}

type burnKey struct{ node, device string }

type burnedGPU struct {
	first, wrong BurnReading // wrong is the first with a wrong result
	readings     int
	rates        rateHistory

	throttle, temperature, clock checkTally
	throttleIfSlow               checkTally // replaces throttle if the compute rate is low
}

// Add records a reading.
func (l *BurnLog) Add(r BurnReading) {
	key := burnKey{r.Node, r.Device}
	g := l.index[key]
	if g == nil {
		if l.index == nil {
			l.index, l.cards = map[burnKey]*burnedGPU{}, map[burnKey]*burnedGPU{}
		}
		g = &burnedGPU{first: r}
		l.gpus, l.index[key] = append(l.gpus, g), g
		l.cards[burnKey{r.Node, g.device().Card()}] = g
	}
	g.readings++
	if r.Wrong > 0 && g.wrong.Wrong == 0 {
		g.wrong = r
	}
	if r.GFLOPS > 0 {
		g.rates.add(timedRate{r.GFLOPS, r.After})
	}
}

// Findings returns two findings for each GPU: whether its results were right, and whether it kept up its rate.
func (l *BurnLog) Findings() (out []record.Finding) {
	for i, rate := range l.rateFindings() {
		out = append(out, l.gpus[i].resultFinding(), rate)
	}
	return out
}

// rateFindings returns one finding for each of l.gpus.
func (l *BurnLog) rateFindings() (out []record.Finding) {
	rates := map[string][]float64{}
	for _, g := range l.gpus {
		if sustained := g.rates.sustained(); sustained > 0 {
			rates[g.first.Kind] = append(rates[g.first.Kind], sustained)
		}
	}
	typical := map[string]float64{}
	for kind, vs := range rates {
		typical[kind] = straggler.GPUCompute.Typical(vs)
	}
	for _, g := range l.gpus {
		rate := g.rateFinding(typical[g.first.Kind], len(rates[g.first.Kind]))
		g.judgeFall(&rate)
		g.judgeDips(&rate)
		out = append(out, rate)
	}
	return out
}

func (g *burnedGPU) device() record.Device {
	return record.Device{Name: g.first.Device, PCI: g.first.PCI}
}

func (g *burnedGPU) resultFinding() record.Finding {
	f := record.Finding{
		ID: findingid.GPUCorruption, Verdict: record.Pass, Node: g.first.Node, Subject: "results under load, " + g.first.Device,
		Got: "no wrong result in " + textfmt.Count(g.readings, "check"), Want: "the same results as the CPU, bit for bit",
	}
	f.Device = g.device()
	if w := g.wrong; w.Wrong > 0 {
		f.Verdict = record.Fail
		f.Got = fmt.Sprintf("wrong results in %d of %d threads, found after %s", w.Wrong, w.Threads, w.After.Round(time.Second))
		f.Remedy = "take the GPU out of service: it computes wrong values without an error; send dcgmi diag -r 3 and nvidia-bug-report.sh to the vendor"
	}
	return f
}

const burnSource = "FP32 multiply-adds"

// rateFinding compares the GPU's sustained rate with the typical one of the peers, which include it.
func (g *burnedGPU) rateFinding(typical float64, peers int) record.Finding {
	const e = straggler.GPUCompute
	f := record.Finding{ID: findingid.GPUCompute, Verdict: record.Pass, Node: g.first.Node, Subject: "compute rate, " + g.first.Device}
	f.Device = g.device()
	sustained := g.rates.sustained()
	if sustained == 0 {
		f.Verdict, f.Got, f.Want = record.Unknown, "no timing", "a measurement"
		return f
	}
	got, limit := textfmt.Distinct(sustained/1e3, e.Limit(typical)/1e3)
	f.Got = got + " TFLOP/s"
	basis := "median of " + textfmt.Count(g.rates.count, "reading")
	if sustained == g.rates.lasting() {
		basis = fmt.Sprintf("lowest rate that lasted %s in total; slowest after %s", lastingTime, g.rates.slowest.after.Round(time.Second))
	}
	f.Evidence = []record.Evidence{{From: burnSource, Value: basis}}
	f.Measured = record.Measured{Test: "compute rate", Unit: "TFLOP/s", Part: g.first.Device, Value: sustained / 1e3,
		ID: record.ComputeTest}
	if peers < 2 {
		f.Want = "no limit is known, and there is no other such GPU to compare"
		return f
	}
	f.Measured.Limit, f.Measured.Relative = e.Limit(typical)/1e3, true
	_, median := textfmt.Distinct(e.Limit(typical)/1e3, typical/1e3)
	which := "median"
	if peers == 2 {
		which = "faster"
	}
	f.Want = fmt.Sprintf("at least %s TFLOP/s: %.0f %% below the %s of %d such GPUs, %s TFLOP/s",
		limit, 100*e.Margin(), which, peers, median)
	if e.Slow(sustained, typical) {
		f.Verdict, f.Remedy = record.Fail, slowGPURemedy
		if g.throttle.holdsTarget() && sustained >= (1-maxLagAtTarget)*typical {
			f.Verdict = record.Warn
		}
	}
	return f
}

const slowGPURemedy = "check the GPU's cooling, power limit and clocks (nvidia-smi -q -d TEMPERATURE,POWER,PERFORMANCE), " +
	"and for other processes on it"

// judgeFall compares a GPU that keeps up with its peers with its own early rate: it may have none, or all may have slowed down.
func (g *burnedGPU) judgeFall(f *record.Finding) {
	if f.Verdict != record.Pass || g.rates.sustained() >= (1-maxFall)*g.rates.early() {
		return
	}
	warnOfOwnRate(f, g.rates.sustained(), g.rates.early(), "early")
	if g.throttleIfSlow.hasLastingFailure() {
		f.Verdict = record.Fail
	}
}

// judgeDips names a GPU that was slow at times, but never for long.
func (g *burnedGPU) judgeDips(f *record.Finding) {
	usual := g.rates.median()
	dips := g.rates.dipsBelow((1 - maxFall) * usual)
	if f.Verdict != record.Pass || dips == 0 {
		return
	}
	warnOfOwnRate(f, g.rates.medianOfSlowest(dips), usual, "usual")
	f.State = record.SlowAtTimes
	f.Got += fmt.Sprintf(" in %d of %d readings, but not seen to last", dips, g.rates.count)
	f.Evidence = []record.Evidence{{From: burnSource, Value: "median of the slow readings"}}
}

// warnOfOwnRate makes f a warning that a GPU has fallen to gflops, from its own rate of that name.
func warnOfOwnRate(f *record.Finding, gflops, own float64, name string) {
	m := &f.Measured
	m.Value, m.Limit, m.Relative = gflops/1e3, (1-maxFall)*own/1e3, true
	got, want := textfmt.Distinct(m.Value, m.Limit)
	f.Verdict, f.Got, f.Remedy = record.Warn, got+" TFLOP/s", slowGPURemedy
	f.Want = fmt.Sprintf("at least %s TFLOP/s: %.0f %% below its own %s rate, %s TFLOP/s",
		want, 100*maxFall, name, textfmt.PreciseRate(own/1e3))
}
