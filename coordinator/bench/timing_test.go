package bench

import (
	"testing"
	"time"

	"busbw/reports/stats"
)

func TestNextBatchSize(t *testing.T) {
	s := &Bench{req: &Request{Time: 50 * time.Millisecond}}
	for _, c := range []struct {
		what                 string
		done                 int
		spent, typical, mean float64 // seconds
		scatters             bool
		want                 int
	}{
		{"at first, as many as fit", 0, 0, 50e-6, 50e-6, false, 1000},
		{"no more than are of use", 0, 0, 1e-6, 1e-6, false, 20000},
		{"never fewer than ten", 0, 0, 1, 1, false, 10},
		{"the rest of ten after two seconds of them", 2, 2, 1, 1, false, 8},
		{"most have come", 900, 45e-3, 50e-6, 50e-6, false, 0},
		{"the warm-up was held up, the iterations were not", 12, 24e-6, 2e-6, 2e-6, false, 19988},
		{"some are held up: the time is used four times", 1000, 100e-3, 1e-6, 100e-6, false, 1000},
		{"and no more", 2000, 200e-3, 1e-6, 100e-6, false, 0},
		{"the median is not known well: as many again", 50, 50e-3, 1e-3, 1e-3, true, 50},
		{"up to four times the time", 180, 180e-3, 1e-3, 1e-3, true, 20},
		{"then it stays so", 200, 200e-3, 1e-3, 1e-3, true, 0},
	} {
		if got := s.nextBatchSize(c.done, c.spent, c.typical, c.mean, c.scatters); got != c.want {
			t.Errorf("%s: %d, want %d", c.what, got, c.want)
		}
	}
}

func TestWindowsAgree(t *testing.T) {
	window := func(median float64, more ...float64) batchTimes {
		return batchTimes{median: median, seconds: append([]float64{median}, more...)}
	}
	for _, c := range []struct {
		what            string
		a, b            batchTimes
		within, overlap bool
	}{
		{"4 % apart", window(100), window(104), true, false},
		{"still getting faster", window(100, 99, 101), window(80, 79, 81), false, false},
		{"too scattered to tell", window(100, 70, 130), window(80, 75, 105), false, true},
	} {
		if got := stats.Settled(c.a.median, c.b.median); got != c.within {
			t.Errorf("%s: within 5 %% %t", c.what, got)
		}
		if got := intervalsOverlap(c.a, c.b); got != c.overlap {
			t.Errorf("%s: overlap %t", c.what, got)
		}
	}
}
