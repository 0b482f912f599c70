package compare

import (
	"math"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/stats/sizerange"
)

// bandEnds are the largest sizes of the latency-bound and the intermediate band. Larger sizes are bandwidth-bound.
var bandEnds = []int64{sizerange.MaxSmall, 4 << 20}

// Bands returns the number of bands that sizes fall into.
func Bands(sizes []int64) int {
	return len(sliceutil.Distinct(sliceutil.Map(sizes, bandOf)))
}

func bandOf(size int64) int {
	i, _ := slices.BinarySearch(bandEnds, size)
	return i
}

// LeastLaunches returns how many launches of each setting are needed for a significant result among the given
// number of tests. With fewer, not even the clearest difference is significant.
//
// Noise alone makes all n launches of one setting faster, or slower, than all n of the baseline in 2 of their C(2n, n)
// orders: 2 of 924 for n = 6, which over 23 tests adds up to just under 5 %. n is even, because a sweep runs each
// order and its reverse.
func LeastLaunches(tests int) int {
	n := stats.MinSamplesForInterval
	for !isTestable(n, n, tests) {
		n += 2
	}
	return n
}

// resolution returns a function that is equal for the sizes of one band. A crossover can lie between any two sizes,
// so each is a band of its own, unless the launches are too few for that many tests.
func (t *Tuning) resolution(rows []Row) func(size int64) int64 {
	tests := len(rows)
	if isWeighted(rows) {
		tests++ // their sum
	}
	launches, need := t.Settings[0].Launches, LeastLaunches(tests*(len(t.Settings)-1))
	if launches >= need {
		return func(size int64) int64 { return size }
	}
	if launches >= stats.MinSamplesForInterval {
		t.wanted = need
	}
	return func(size int64) int64 { return int64(bandOf(size)) }
}

// sizes returns the band's range for display.
func (b *Band) sizes() string { return sizeRange(b.From, b.To) }

// where returns the full name of the band.
func (b *Band) where() string { return strings.Join([]string{b.Head, b.sizes()}, ", ") }

// entry returns the entry of a setting.
func (b *Band) entry(setting int) *Entry {
	return &b.Entries[slices.IndexFunc(b.Entries, func(e Entry) bool { return e.Setting == setting })]
}

// scoreBand scores every setting over the sizes of one band. ok is false if the baseline has no valid measurement
// there. twice is the side of the A/A launches.
func (t *Tuning) scoreBand(rows []Row, twice int) (b Band, ok bool) {
	rows = slices.DeleteFunc(slices.Clone(rows), func(r Row) bool { return r.Cells[0].invalid() })
	if len(rows) == 0 {
		return b, false
	}
	b = Band{firstRow: rows[0], rows: rows, Head: rows[0].title(), From: rows[0].Bytes, To: rows[len(rows)-1].Bytes}
	if rows[0].split != "" {
		b.Head += ", split " + rows[0].split
	}
	for i := range t.Settings {
		e := Entry{Setting: i, Verdict: t.Settings[i].Out}
		for j := range rows {
			if v := rows[j].Cells[i].Verdict; e.Verdict == "" && (v == Failed || rows[j].Cells[i].Launches == 0) {
				e.Verdict = Failed
			}
		}
		if e.Verdict == "" {
			e.scores = scores(rows, i)
			e.Launches = len(e.scores)
		}
		b.Entries = append(b.Entries, e)
	}
	if n, ok := stats.Noise(scores(rows, twice), max(b.Entries[0].Launches, 1)); ok {
		b.Noise = new(n - 1)
	}
	return b, true
}

// scores returns the score of each launch of a side that has every row: the geometric mean of its speeds relative
// to the baseline's medians. For the rows of a workload, it is the baseline's sum of calls × time over its own.
func scores(rows []Row, side int) (out []float64) {
	weighted := isWeighted(rows)
	sums, counts := map[launchID]float64{}, map[launchID]int{}
	var order []launchID
	var baseSeconds float64
	for i := range rows {
		base := stats.Median(rows[i].Cells[0].speeds)
		baseSeconds += rows[i].calls / base
		c := &rows[i].Cells[side]
		for j, l := range c.launches {
			if counts[l] == 0 {
				order = append(order, l)
			}
			if weighted {
				sums[l] += rows[i].calls / c.speeds[j]
			} else {
				sums[l] += math.Log(c.speeds[j] / base)
			}
			counts[l]++
		}
	}
	for _, l := range order {
		switch {
		case counts[l] != len(rows):
		case weighted:
			out = append(out, baseSeconds/sums[l])
		default:
			out = append(out, math.Exp(sums[l]/float64(len(rows))))
		}
	}
	return out
}

// channels returns the most channels that results report in the band, or 0.
func (b *Band) channels(results []record.Result) (most int) {
	for i := range results {
		if r := &results[i]; b.has(r) {
			most = max(most, channelsOf(r))
		}
	}
	return most
}

// busbw returns the geometric mean of a setting's bus bandwidths over the band's sizes, in GB/s.
func (b *Band) busbw(setting int) (gbps float64, ok bool) {
	var rates []float64
	for i := range b.rows {
		c := &b.rows[i].Cells[setting]
		if c.Busbw == nil || b.entry(setting).Launches == 0 {
			return 0, false
		}
		rates = append(rates, *c.Busbw)
	}
	return geometricMean(rates), len(rates) > 0
}

func geometricMean(values []float64) float64 {
	return math.Exp(sliceutil.Sum(sliceutil.Map(values, math.Log)) / float64(len(values)))
}
