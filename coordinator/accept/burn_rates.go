package accept

import (
	"maps"
	"math"
	"slices"
	"time"

	"busbw/reports/stats"
)

// These values are our choice.
const (
	// earlyReadings have a GPU's early rate as their median. The first alone may precede the power cap.
	earlyReadings = 3
	// lastingRates is the number of readings in a row that a lasting rate needs besides lastingTime, so that noise in long
	// rounds is not taken for one.
	lastingRates = 5
	// Slow readings are more than noise if there are dipReadings of them: in a row, or as dipShare of all.
	// Among few readings, largeDipShare suffices.
	dipReadings   = 3
	dipShare      = 0.02
	largeDipShare = 0.1
	// binWidth is the relative width of a bin of the histogram.
	binWidth = 0.002
)

// A rateHistory sums up the compute rates of one GPU, in GFLOP/s. Its size does not grow with the length of the soak.
type rateHistory struct {
	count   int
	first   []float64   // up to earlyReadings
	recent  []timedRate // the fewest that last, or all
	bins    map[int]rateBin
	lasting timedRate // the lowest rate that was not exceeded for lastingTime, and the end of that time; zero if none
	brief   float64   // the lowest that dipReadings in a row did not exceed; 0 if none
}

type timedRate struct {
	gflops float64
	after  time.Duration
}

type rateBin struct {
	count   int
	highest float64
}

func (h *rateHistory) add(r timedRate) {
	if h.bins == nil {
		h.bins = map[int]rateBin{}
	}
	k := int(math.Log(r.gflops) / binWidth)
	h.bins[k] = rateBin{h.bins[k].count + 1, max(h.bins[k].highest, r.gflops)}
	h.count++
	if h.count <= earlyReadings {
		h.first = append(h.first, r.gflops)
	}
	h.recent = append(h.recent, r)
	for isLasting(h.recent[1:]) {
		h.recent = h.recent[1:]
	}
	if rate := highestRate(h.recent); isLasting(h.recent) && (h.lasting.gflops == 0 || rate < h.lasting.gflops) {
		h.lasting = timedRate{rate, r.after}
	}
	if n := len(h.recent); n >= dipReadings {
		if rate := highestRate(h.recent[n-dipReadings:]); h.brief == 0 || rate < h.brief {
			h.brief = rate
		}
	}
}

func isLasting(rates []timedRate) bool {
	return len(rates) >= lastingRates && rates[len(rates)-1].after-rates[0].after >= lastingTime
}

func highestRate(rates []timedRate) (gflops float64) {
	for _, r := range rates {
		gflops = max(gflops, r.gflops)
	}
	return gflops
}

func (h *rateHistory) early() float64 { return stats.Median(h.first) }

// medianOfSlowest returns the upper median of the n slowest readings, or 0 without readings.
func (h *rateHistory) medianOfSlowest(n int) float64 {
	seen := 0
	for _, k := range slices.Sorted(maps.Keys(h.bins)) {
		seen += h.bins[k].count
		if seen > n/2 {
			return h.bins[k].highest
		}
	}
	return 0
}

func (h *rateHistory) median() float64 { return h.medianOfSlowest(h.count) }

// sustained returns the lowest rate that has lasted, or the median if that is lower.
func (h *rateHistory) sustained() float64 {
	if h.lasting.gflops == 0 {
		return h.median()
	}
	return min(h.lasting.gflops, h.median())
}

// dipsBelow counts the readings below a limit. It returns 0 if noise explains them.
func (h *rateHistory) dipsBelow(limit float64) (n int) {
	for _, bin := range h.bins {
		if bin.highest < limit {
			n += bin.count
		}
	}
	share := float64(n) / float64(h.count)
	isRepeated := n >= dipReadings && (h.brief < limit || share >= dipShare)
	if !isRepeated && share < largeDipShare {
		return 0
	}
	return n
}
