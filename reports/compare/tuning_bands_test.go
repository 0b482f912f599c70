package compare

import (
	"fmt"
	"testing"

	"busbw/reports/record"
)

func TestKnownCountsOfBandsAndLaunches(t *testing.T) {
	expectListed(t, "bands", "0 1 3", Bands(nil), Bands([]int64{8, 1024}), Bands([]int64{8, 1 << 20, 1 << 30, 2 << 30}))
	expectListed(t, "launches", "6 6 8 8 10", LeastLaunches(1), LeastLaunches(23), LeastLaunches(24), LeastLaunches(321), LeastLaunches(322))
}

func TestSizesArePooledForLackOfLaunches(t *testing.T) {
	for _, c := range []struct {
		launches, variants, cases int
		want                      string // pooled; the launches to ask for
	}{{6, 1, 23, "false 0"}, {6, 2, 12, "true 8"}, {7, 1, 24, "true 8"}, {8, 2, 12, "false 0"}, {5, 1, 2, "true 0"}} {
		got := Tuning{Settings: make([]Tried, 1+c.variants)}
		got.Settings[0].Launches = c.launches
		rangeOf := got.resolution(make([]Row, c.cases))
		expectListed(t, fmt.Sprintf("%+v", c), c.want, rangeOf(8) == rangeOf(16), got.wanted)
	}
}

func TestKnownScoresOfABand(t *testing.T) {
	row := func(bytes int64, sides ...[]float64) Row {
		var of []records
		for _, busbw := range sides {
			of = append(of, launchesAt("a", bytes, busbw...))
		}
		return newRow(bySideOf(of), nil, CompareOptions{})
	}
	// The columns: the baseline, a variant whose second launch lacks a size, one without that size, a disqualified one, A/A.
	rows := []Row{
		row(4, nil, []float64{99}, nil, nil, nil),
		row(8, []float64{10}, []float64{20, 30}, []float64{10}, nil, []float64{10, 10, 10, 10, 10, 13}),
		row(16, []float64{40}, []float64{320}, nil, nil, []float64{40, 40, 40, 40, 40, 52}),
	}
	rows[1].split = "DIV 77"
	sweep := Tuning{Settings: []Tried{{}, {}, {}, {Out: Wrong}}}
	b, ok := sweep.scoreBand(rows, 4)
	expectListed(t, "sizes, noise, score and split", "true 8 16 0.3 4 77", ok, b.From, b.To, b.Noise, b.Entries[1].scores[0],
		numbersOf(b.Head))
	for i, want := range []string{"1 - 20 true", "1 - 87.6356 true", "0 FAILED 0 false", "0 WRONG 0 false"} { // √(24 × 320)
		gbps, ok := b.busbw(i)
		expectListed(t, "launches, verdict and busbw", want, b.Entries[i].Launches, b.Entries[i].Verdict, gbps, ok)
	}
	b.Entries[1].Launches, b.rows[0].Cells[0].Busbw = 0, nil
	_, unscored := b.busbw(1)
	_, unrated := b.busbw(0)
	_, unmeasured := sweep.scoreBand(rows[:1], 4)
	expectListed(t, "without a score, a busbw or a baseline", "false false false", unscored, unrated, unmeasured)

	// One launch of six is an outlier. It moves the median of 15 draws in 0.1 % of the cases.
	b, _ = (&Tuning{Settings: make([]Tried, 2)}).scoreBand([]Row{row(8, steadily(15, 10), []float64{10}, []float64{10, 10, 10, 10, 10, 13})},
		2)
	expectListed(t, "the noise of 15 launches", "0", b.Noise)
}

func TestChannelsOfABandAreTheMostReported(t *testing.T) {
	for _, key := range []string{"channels", record.NCCLChannels} {
		on := func(channels string, bytes int64) record.Result {
			return taking(1, ofBytes(bytes), logging(stringMap{key: channels}))
		}
		expectListed(t, key, "4", sampleBand(8, 16).channels(records{on("2", 8), on("9", 32), on("4", 16), on("3", 8)}))
	}
}
