package profile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// excludesNVLS reports whether the settings, the type or the reduction of a run keep NCCL from using NVLink SHARP.
func excludesNVLS(r *record.Result) bool {
	algorithms := strings.ToLower(r.SettingOfAll("NCCL_ALGO"))
	excluding := strings.Contains(algorithms, "^")
	notAllowed := algorithms != "" && strings.Contains(algorithms, "nvls") == excluding
	return r.SettingOfAll("NCCL_NVLS_ENABLE") == "0" || notAllowed || !switchCanReduce(r)
}

// cannotUseNVLS is excludesNVLS, or an NCCL before 2.17, which added NVLS.
func cannotUseNVLS(r *record.Result) bool {
	var minor int
	_, err := fmt.Sscanf(cmp.Or(r.Effective[record.NCCLVersion], r.Config[record.ImportedNCCLVersion]), "2.%d", &minor)
	return excludesNVLS(r) || err == nil && minor < 17
}

// isSwitchedOff reports whether the limit needs NVLS, and a measurement would be judged by it if its settings allowed NVLS.
func (l *Limit) isSwitchedOff(measurements []measurement) bool {
	onRings := *l
	onRings.NVLS = false
	return l.NVLS && slices.ContainsFunc(measurements, func(g measurement) bool { return excludesNVLS(g.result) && onRings.covers(&g) })
}

// choseRings reports whether a result shows that NCCL used rings instead of NVLS.
func choseRings(r *record.Result) bool {
	if algorithm := r.Effective[record.NCCLAlgorithm]; algorithm != "" {
		return strings.EqualFold(algorithm, "ring")
	}
	return r.Effective[record.NCCLRanRings] != "" && !ranNVLS(r)
}

// switchCanReduce follows ncclNvlsSupported in NCCL's src/include/device.h. What a log does not state is taken to be possible.
func switchCanReduce(r *record.Result) bool {
	op, err := reduce.ParseOp(r.Redop)
	if err != nil {
		op = reduce.Sum
	}
	dtype, err := reduce.ParseDtype(r.Dtype)
	if err != nil {
		dtype = reduce.Int32
	}
	switch dtype {
	case reduce.Int32, reduce.Uint32, reduce.Int64, reduce.Uint64, reduce.Half, reduce.BFloat16:
		return op == reduce.Sum || op == reduce.Min || op == reduce.Max
	case reduce.Float, reduce.Double:
		return op == reduce.Sum
	}
	return false
}

// ranNVLS reports whether a result shows that NCCL used NVLink SHARP.
func ranNVLS(r *record.Result) bool {
	allowed := strings.ToLower(r.SettingOfAll("NCCL_ALGO"))
	isOther := func(word string) bool { return !strings.HasPrefix(word, "nvls") }
	forced := allowed != "" && !slices.ContainsFunc(strings.Split(allowed, ","), isOther)
	return forced || ncclpath.Of(r.Effective).Multicast
}

// NVLSRemedy is the remedy of a test that needs NVLS, and reaches only the rate of rings.
const NVLSRemedy = "repeat the test with NCCL_DEBUG=INFO NCCL_DEBUG_SUBSYS=INIT,ENV,TUNING; if NVLS is not off, check the fabric manager"

// unknownNVLS excuses such a test.
const unknownNVLS = "NVLS may be switched off"

// mayBeRings reports whether a measurement for a limit that needs NVLS may have run without, and reaches the other limits.
func (p *Profile) mayBeRings(l *Limit, g *measurement, ofGroup []measurement) bool {
	if !l.NVLS || ranNVLS(g.result) {
		return false
	}
	var others []record.Finding
	for i := range p.Limits {
		if other := &p.Limits[i]; !other.NVLS && other.Test == l.Test {
			for _, m := range other.pick(ofGroup, false) {
				others = append(others, p.judgeMeasurement(other, &m))
			}
		}
	}
	return len(others) > 0 && record.Worst(others) != record.Fail
}

// ringGBps returns the best all_gather on NCCL of a group, or 0.
func ringGBps(ofGroup []measurement) (best float64) {
	for _, g := range ofGroup {
		if g.op == schedule.AllGather && g.result.OnNCCL() {
			best = max(best, g.gbps)
		}
	}
	return best
}

// excuseRings turns a missed limit that needs NVLS into a warning, if the test may have run on rings. A log seldom shows
// the settings, and NVIDIA recommends NCCL_ALGO=Ring for testing the network of two nodes.
func (p *Profile) excuseRings(f record.Finding, l *Limit, g *measurement, ofGroup []measurement) record.Finding {
	if f.Verdict == record.Fail && p.mayBeRings(l, g, ofGroup) {
		f.Verdict, f.Excuse, f.Remedy = record.Warn, unknownNVLS, NVLSRemedy
		f.Got += ", which is the rate of rings: either NVLS was switched off (NCCL_ALGO, NCCL_NVLS_ENABLE), or it is not working"
	}
	return f
}
