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
	// windowReadings in a row must have a low median, so that scattered noise does not add up to a lasting rate.
	windowReadings = 9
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
	latest  time.Duration // of the last reading
	first   []float64     // up to earlyReadings
	recent  []float64     // up to windowReadings
	bins    map[int]rateBin
	slowest timedRate // the lowest median of windowReadings in a row, and their end; zero if none
	brief   float64   // the lowest that dipReadings in a row did not exceed; 0 if none
}

type timedRate struct {
	gflops float64
	after  time.Duration
}

type rateBin struct {
	count   int
	highest float64
	spent   time.Duration // from each reading back to the one before
}

func (h *rateHistory) add(r timedRate) {
	if h.bins == nil {
		h.bins = map[int]rateBin{}
	}
	k := int(math.Log(r.gflops) / binWidth)
	bin := h.bins[k]
	bin.count++
	bin.highest = max(bin.highest, r.gflops)
	if h.count > 0 {
		bin.spent += max(r.after-h.latest, 0)
	}
	h.bins[k], h.latest = bin, r.after
	h.count++
	if h.count <= earlyReadings {
		h.first = append(h.first, r.gflops)
	}
	if len(h.recent) == windowReadings {
		h.recent = slices.Delete(h.recent, 0, 1)
	}
	h.recent = append(h.recent, r.gflops)
	if h.count >= windowReadings {
		if rate := stats.Median(h.recent); h.slowest.gflops == 0 || rate < h.slowest.gflops {
			h.slowest = timedRate{rate, r.after}
		}
	}
	if n := len(h.recent); n >= dipReadings {
		if rate := slices.Max(h.recent[n-dipReadings:]); h.brief == 0 || rate < h.brief {
			h.brief = rate
		}
	}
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

// lasting returns the lowest rate that the GPU did not exceed in most readings of a window, and for more than lastingTime
// of the whole soak. It is +Inf if the soak was too short.
func (h *rateHistory) lasting() float64 {
	var spent time.Duration
	for _, k := range slices.Sorted(maps.Keys(h.bins)) {
		spent += h.bins[k].spent
		if spent > lastingTime && h.count >= windowReadings {
			return max(h.bins[k].highest, h.slowest.gflops)
		}
	}
	return math.Inf(1)
}

// sustained returns the lowest rate that has lasted, or the median if that is lower.
func (h *rateHistory) sustained() float64 { return min(h.lasting(), h.median()) }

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
