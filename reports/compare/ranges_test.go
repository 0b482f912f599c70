package compare

import (
	"math"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
)

// sweptSide returns launches from 8 B to 8 GiB in both placements. time gives each result's time in µs.
func sweptSide(label string, launches int, time func(bytes int64) float64) Side {
	s := Side{Label: label}
	for i := range 2 * launches {
		for bytes := int64(8); bytes <= 8<<30; bytes *= 2 {
			edit := func(r *record.Result) { r.Run, r.Launch, r.InPlace = label, i/2, i%2 == 1 }
			s.Results = append(s.Results, curveOf(edit, float64(bytes), time(bytes))...)
		}
	}
	return s
}

func TestSwappedInputsHaveTheSameWinners(t *testing.T) {
	winners := regexp.MustCompile(`[ab] is faster [^;(]*$`)
	for seed := range uint64(12) {
		random := rand.New(rand.NewPCG(seed, 1))
		launches := []int{1, 2, 6, 8}[seed%4] // 62 rows need eight
		side := func(label string) Side {
			latency, rate := 20+10*random.Float64(), 1e5*(1+0.5*random.Float64())
			return sweptSide(label, launches, func(bytes int64) float64 {
				return (latency + float64(bytes)/rate) * math.Exp(0.03*random.NormFloat64())
			})
		}
		a, b := side("a"), side("b")
		got := winners.FindString(strings.Join(speedLinesOf(t, a, b), ";"))
		if swapped := winners.FindString(strings.Join(speedLinesOf(t, b, a), ";")); got != swapped {
			t.Errorf("seed %d: %q, but swapped %q", seed, got, swapped)
		}
		if (got != "") != (launches == 8) {
			t.Errorf("seed %d: the winners of %d launches are %q", seed, launches, got)
		}
	}
}

func TestAMedianHidesNoLoss(t *testing.T) {
	a := sweptSide("a", 8, func(int64) float64 { return 100 })
	b := sweptSide("b", 8, func(bytes int64) float64 {
		switch {
		case bytes >= 4<<30:
			return 125
		case bytes >= 1<<20:
			return 50
		}
		return 100
	})
	got, want := speedLinesOf(t, a, b), []string{"b is slower from 4 GiB to 8 GiB (-20.0 %)", "b is faster from 1 MiB to 2 GiB"}
	if !slices.Equal(got[len(got)-2:], want) {
		t.Errorf("%q does not end with %q", got, want)
	}
}

func TestEveryLosingOperationIsNamed(t *testing.T) {
	ops := []string{"all_reduce", "all_gather", "broadcast", "reduce_scatter", "alltoall", "sendrecv", "hypercube"}
	a, b := Side{Label: "a"}, Side{Label: "b"}
	for _, op := range ops {
		a.Results = append(a.Results, curveOf(ofOp(op), 1024, 10)...)
		b.Results = append(b.Results, curveOf(ofOp(op), 1024, 20)...)
	}
	for _, sides := range [][]Side{{a, b}, {repeated(a), repeated(b)}} {
		got := strings.Join(speedLinesOf(t, sides...), "\n")
		for _, op := range ops {
			if !strings.Contains(got, op) {
				t.Errorf("no %s in\n%s", op, got)
			}
		}
	}
}

func TestAWinEndsWhereItsGainEnds(t *testing.T) {
	a := sweptSide("a", 8, func(int64) float64 { return 100 })
	for dip, want := range map[int64]string{0: "b is faster from 1 MiB to 256 MiB", 8 << 20: "b is faster overall from 1 MiB to 256 MiB"} {
		b := sweptSide("b", 8, func(bytes int64) float64 {
			if bytes >= 1<<20 && bytes <= 256<<20 && bytes != dip {
				return 80
			}
			return 101
		})
		if got := speedLinesOf(t, a, b); !slices.Contains(got, want) {
			t.Errorf("%q lacks %q", got, want)
		}
	}
}
