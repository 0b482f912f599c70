package plan

import (
	"math"
	"slices"

	"busbw/coordinator/plan/ncclmodel"
)

// A run that ends while its bandwidth still rises gives only a lower bound on the rate of its links.

// saturatedBytes is the size from which a run is taken to show that rate.
const saturatedBytes = 1 << 30

// headroom returns the factor by which the bandwidth at a larger size exceeds that at the run's end, if it keeps rising as it
// did over the last sizes.
func (r measuredRun) headroom(bytes int64) float64 {
	last, bytes := r[len(r)-1], min(bytes, saturatedBytes)
	if bytes <= last.Bytes {
		return 1
	}
	factor := 1.0
	for _, p := range r.around(last.Bytes/8, nearSizes) { // curves have plateaus before NCCL changes its algorithm
		if p.Bytes > 0 && p.Bytes <= last.Bytes/2 {
			ratio := float64(last.Bytes) / float64(p.Bytes)
			gain := ratio * min(1, p.Seconds/last.Seconds)
			factor = max(factor, math.Pow(gain, math.Log(float64(bytes)/float64(last.Bytes))/math.Log(ratio)))
		}
	}
	return factor
}

// headroomOf returns the least headroom of the runs on a link, or 1 if it has none.
func (f *ncclFit) headroomOf(l link) float64 {
	var factors []float64
	for _, run := range splitRuns(f.points) {
		if (f.domainsOf(&run[0]) > 1) == (l == networkLink) {
			factors = append(factors, run.headroom(saturatedBytes))
		}
	}
	if len(factors) == 0 {
		return 1
	}
	return slices.Min(factors)
}

// highestRate returns the GB/s that larger sizes may show on a link.
func (f *ncclFit) highestRate(l link) float64 {
	return max(f.explaining[l].High, min(f.explaining[l].High*f.headroomOf(l), f.plausibleRates(l).High))
}

// coverLargerSizes widens a prediction for a size that the nearest run ends far below.
func (f *ncclFit) coverLargerSizes(p *Prediction) {
	runs := f.runsLike(p.Op, p.Nodes)
	if len(runs) == 0 {
		return
	}
	headroom := runs[len(runs)-1].headroom(p.Asked)
	if headroom == 1 {
		return
	}
	fastest := f.system
	fastest.HostMeasured = f.measuredHost(p.Nodes)
	for l := range linkCount {
		fastest = f.withRate(fastest, l, f.plausibleRates(l).High/l.gbps(&f.system))
	}
	best := fastest.Predict(p.Op, p.Bytes, p.Nodes)
	p.Low, p.High = min(p.Low, max(p.Low/headroom, best.Low)), max(p.High, best.High)
	p.boundBy(f.lineRates, ncclmodel.Group{})
}
