package drift

import (
	"cmp"
	"math"
	"slices"
	"time"

	"busbw/reports/base/sliceutil"
	"busbw/reports/stats"
	"busbw/reports/stats/straggler"
)

// SlowInterval is the rounds [From, To) in which a series took Factor times as long as in its fastest period.
type SlowInterval struct {
	From, To int
	Factor   float64
}

// isBrief reports whether other load may have caused the interval.
func (x SlowInterval) isBrief() bool { return x.To-x.From < minBaselineRounds }

// halfway returns the factor from which a round counts as part of the slowdown: it is then closer to the slow time than to
// the usual one (our choice).
func (x SlowInterval) halfway() float64 { return 1 + (x.Factor-1)/2 }

const (
	// minZScore is what the standardized rank sum of the most unusual range must exceed. Rounds in random order, of
	// any distribution, do so in fewer than one of 10 000 series (see TestChance). To exceed it takes at least nine slow
	// rounds, and about 40 in all.
	minZScore = 5
	// maxCells bounds the work: a longer series is reduced to this many medians of neighboring rounds.
	maxCells = 512
)

// These ratios are our choice. A name that ends in OneIn is a denominator: 4 stands for a quarter.
const (
	maxAutocorrelation = 0.95 // at 1, no change would be significant
	baselineOneIn      = 10   // a segment with this share of the rounds is long enough to be the baseline
	longBaselineRounds = 30   // and so is one with this many rounds
	warmUpOneIn        = 4    // a slow start that ends within this share of the rounds is a warm-up
	fastRoundsOneIn    = 3    // the share of the rounds, fastest first, with which abrupt intervals are compared
	noiseWindowOneIn   = 6    // the largest share of the rounds in one median, so that there are enough medians to show their noise
	maxPeriodError     = 0.2  // the fraction by which the time between periodic spikes may vary
)

// slowIntervals finds when a series of times was slow. It ignores rounds without a value (NaN). It splits the
// series recursively at the range that differs most from the rest (circular binary segmentation, Olshen et al.
// 2004). A rank-sum statistic makes this independent of outliers and of the shape of the noise.
func slowIntervals(series []float64) []SlowInterval { return findIntervals(series, 0) }

// slowOrAbruptIntervals returns the slow intervals or, if there are none, runs of far slower rounds that are too
// short for the rank-sum test. Other load on a machine causes those too, so the caller must compare with other
// series.
func slowOrAbruptIntervals(series []float64) []SlowInterval {
	return findIntervals(series, straggler.DriftSpike.Margin())
}

// findIntervals falls back on abrupt intervals that are slower by more than a margin, unless that is 0.
func findIntervals(series []float64, margin float64) []SlowInterval {
	at, v := make([]int, 0, maxCells), make([]float64, 0, maxCells)
	for i, x := range series {
		if !math.IsNaN(x) && x > 0 {
			at, v = append(at, i), append(v, x)
		}
	}
	size := max(1, (len(v)+maxCells-1)/maxCells)
	cells := blockMedians(v, size)
	if isFlat(cells) {
		return nil
	}
	cuts := []int{0}
	segment(cells, 0, minZScore*autocorrelationFactor(ranks(cells)), &cuts)
	slices.Sort(cuts)
	for i := range cuts {
		cuts[i] = refineChangePoint(v, cuts[i]*size, size)
	}
	cuts = slices.Compact(append(cuts, len(v)))
	found := slowSegments(v, cuts)
	if len(found) == 0 && margin > 0 {
		found = abruptIntervals(v, margin)
	}
	var out []SlowInterval
	for _, s := range found {
		end := len(series)
		if s.To < len(v) {
			end = at[s.To]
		}
		out = append(out, SlowInterval{at[s.From], end, s.Factor})
	}
	return out
}

// isFlat reports whether v cannot have a slow interval: any five consecutive rounds have at least three in one
// block of four. It saves the full analysis of the many quiet series of a large cluster.
func isFlat(v []float64) bool {
	medians := blockMedians(v, 4)
	return len(v) == 0 || slices.Max(medians) < straggler.Drift.Limit(slices.Min(medians))
}

// blockMedians returns the median of each block of size values. The last block may be shorter.
func blockMedians(v []float64, size int) []float64 {
	medians := make([]float64, 0, len(v)/size+1)
	for block := range slices.Chunk(slices.Clone(v), size) {
		slices.Sort(block)
		medians = append(medians, stats.MedianOfSorted(block))
	}
	return medians
}

// segment appends the change points of v to cuts. v begins at index begins of the whole series.
func segment(v []float64, begins int, least float64, cuts *[]int) {
	from, to := mostUnusualRange(v, least)
	if to == 0 {
		return
	}
	for _, part := range [][2]int{{0, from}, {from, to}, {to, len(v)}} {
		if part[0] == part[1] {
			continue
		}
		if part[0] > 0 {
			*cuts = append(*cuts, begins+part[0])
		}
		segment(v[part[0]:part[1]], begins+part[0], least, cuts)
	}
}

// mostUnusualRange returns the range of v whose rank sum has the highest z-score. to is 0 if no score exceeds
// least.
func mostUnusualRange(v []float64, least float64) (from, to int) {
	n := len(v)
	sums := make([]float64, n+1) // prefix sums of the centered ranks
	for i, x := range ranks(v) {
		sums[i+1] = sums[i] + x - float64(n+1)/2
	}
	most := least
	for length := 1; length < n; length++ {
		scale := math.Sqrt(float64(length) * float64(n-length) * float64(n+1) / 12)
		for i := 0; i+length <= n; i++ {
			if z := math.Abs(sums[i+length]-sums[i]) / scale; z > most {
				most, from, to = z, i, i+length
			}
		}
	}
	return from, to
}

// autocorrelationFactor returns by how much autocorrelation widens the distribution of sums of neighbors;
// interference in one round often affects the next. It assumes a first-order process, in which rounds two apart
// differ more than neighbors. A change of level hardly affects either difference.
func autocorrelationFactor(v []float64) float64 {
	if len(v) < minBaselineRounds {
		return 1
	}
	one, two := 0.0, 0.0
	for i := 2; i < len(v); i++ {
		a, b := v[i]-v[i-1], v[i]-v[i-2]
		one, two = one+a*a, two+b*b
	}
	if one == 0 {
		return 1
	}
	share := max(0, min(two/one-1, maxAutocorrelation))
	return math.Sqrt((1 + share) / (1 - share))
}

// ranks returns the 1-based statistical ranks of v. Ties get their mean rank.
func ranks(v []float64) []float64 {
	order := make([]int, len(v))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Compare(v[a], v[b]) })
	out := make([]float64, len(v))
	below := 0
	for _, tied := range sliceutil.Runs(order, func(a, b int) bool { return v[a] == v[b] }) {
		for _, i := range tied {
			out[i] = float64(below) + float64(len(tied)+1)/2
		}
		below += len(tied)
	}
	return out
}

// refineChangePoint returns the round near place that best separates two levels. The cells locate it only to within
// size rounds.
func refineChangePoint(v []float64, place, size int) int {
	if place == 0 {
		return place
	}
	from, to := max(0, place-8*size), min(len(v), place+8*size)
	before, after := stats.Median(v[from:place]), stats.Median(v[place:to])
	best, least := place, math.Inf(1)
	off := 0.0 // cumulative error of assigning rounds to the earlier level instead of the later one
	for i := max(from, place-2*size); i < min(to, place+2*size); i++ {
		if off < least {
			best, least = i, off
		}
		off += math.Abs(v[i]-before) - math.Abs(v[i]-after)
	}
	return best
}

// slowSegments returns the segments that are slow against the fastest segment of sufficient length, joining
// adjacent ones. cuts holds the start of each segment, and the end of v.
func slowSegments(v []float64, cuts []int) (out []SlowInterval) {
	typical := math.Inf(1)
	var base []float64
	for i := 1; i < len(cuts); i++ {
		part := v[cuts[i-1]:cuts[i]]
		if m := stats.Median(part); m < typical && len(part) >= min(len(v)/baselineOneIn, longBaselineRounds) {
			typical, base = m, part
		}
	}
	for i := 1; i < len(cuts); i++ {
		from, to := cuts[i-1], cuts[i]
		if stats.Median(v[from:to])/typical < 1+straggler.Drift.NoisyMargin(noiseOfMedians(base, to-from)) {
			continue
		}
		if from == 0 && to < len(v)/warmUpOneIn {
			continue
		}
		if n := len(out); n > 0 && out[n-1].To == from {
			from, out = out[n-1].From, out[:n-1]
		}
		out = append(out, SlowInterval{from, to, stats.Median(v[from:to]) / typical})
	}
	return out
}

// minAbruptRounds is the least number of consecutive rounds in an abrupt interval (our choice).
const minAbruptRounds = 5

// abruptIntervals finds consecutive rounds that are each slower than the fastest third of all rounds, by a margin and far
// beyond their noise.
func abruptIntervals(v []float64, margin float64) (out []SlowInterval) {
	if len(v) < minBaselineRounds+minAbruptRounds {
		return nil
	}
	fast := slices.Sorted(slices.Values(v))[:len(v)/fastRoundsOneIn]
	typical := stats.Median(fast)
	least := typical * (1 + max(margin, straggler.DriftSpike.Deviations()*relativeNoise(fast)))
	for i := 0; i < len(v); i++ {
		from := i
		for i < len(v) && v[i] > least {
			i++
		}
		if i-from >= minAbruptRounds {
			out = append(out, SlowInterval{from, i, stats.Median(v[from:i]) / typical})
		}
	}
	return out
}

// noiseOfMedians returns the relative noise of the medians of length consecutive rounds.
func noiseOfMedians(v []float64, length int) float64 {
	length = max(1, min(length, len(v)/noiseWindowOneIn))
	return relativeNoise(blockMedians(v, length)[:len(v)/length])
}

// relativeNoise returns the robust standard deviation of v as a fraction of its median.
func relativeNoise(v []float64) float64 {
	typical := straggler.Drift.Typical(v)
	return straggler.Drift.Noise(v, typical) / typical
}

// spikeLimit returns the time above which a round is a spike, given the times of ordinary rounds and their median.
func spikeLimit(ordinary []float64, typical float64) float64 {
	return typical * (1 + straggler.DriftSpike.NoisyMargin(relativeNoise(ordinary)))
}

// spikes returns the single rounds, or short runs, outside of intervals that took far longer than the typical
// round.
func spikes(series []float64, intervals []SlowInterval) (out []SlowInterval) {
	v := slices.Clone(series)
	for _, s := range intervals {
		for i := max(0, s.From-2); i < min(len(v), s.To+2); i++ { // the ends of an interval are not exact
			v[i] = math.NaN()
		}
	}
	known := slices.DeleteFunc(slices.Clone(v), math.IsNaN)
	if len(known) < minBaselineRounds {
		return nil
	}
	typical := stats.Median(known)
	least := spikeLimit(known, typical)
	for i, x := range v {
		if !(x > least) { // true for NaN
			continue
		}
		if n := len(out); n > 0 && i <= out[n-1].To+1 {
			out[n-1].To, out[n-1].Factor = i+1, max(out[n-1].Factor, x/typical)
			continue
		}
		out = append(out, SlowInterval{i, i + 1, x / typical})
	}
	return out
}

// minBaselineRounds is the least number of rounds that establish the typical time (our choice).
const minBaselineRounds = 10

// period returns the time between spikes if it is about constant, and 0 otherwise.
func period(at []time.Time) time.Duration {
	if len(at) < 4 {
		return 0
	}
	var gaps []float64
	for i := 1; i < len(at); i++ {
		gaps = append(gaps, at[i].Sub(at[i-1]).Seconds())
	}
	middle := stats.Median(gaps)
	for _, g := range gaps {
		if math.Abs(g-middle) > maxPeriodError*middle {
			return 0
		}
	}
	return time.Duration(middle * float64(time.Second))
}
