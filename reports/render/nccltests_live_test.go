package render

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

// plannedRun returns one launch in the order of a run.
func plannedRun(scopes, dtypes []string) (all []record.Result) {
	for _, scope := range scopes {
		for _, dtype := range dtypes {
			for _, size := range []int64{1024, 2048, 4096} {
				for _, inPlace := range []bool{false, true} {
					r := recordtest.Sample(scope, "ring", 8, size)
					r.Dtype, r.InPlace = dtype, inPlace
					all = append(all, r)
				}
			}
		}
	}
	return all
}

func countRows(text string) int {
	return len(regexp.MustCompile(`(?m)^ +\d+ `).FindAllString(text, -1))
}

func TestLiveTableEqualsTheStoredOne(t *testing.T) {
	for seed := range uint64(60) {
		rng := rand.New(rand.NewPCG(seed, 1))
		scopes, dtypes := []string{record.IntraScope, record.GlobalScope}[rng.IntN(2):], []string{"half", "float"}[rng.IntN(2):]
		planned, launches := plannedRun(scopes, dtypes), 1+rng.IntN(3)
		o := NCCLTestsOptions{EachCycle: launches > 1 && rng.IntN(2) == 0}
		var live, stored strings.Builder
		table := NewNCCLTable(&live, o)
		table.Plan(planned, launches)
		var all []record.Result
		for launch := range launches {
			for _, r := range planned {
				r.Launch, r.Seconds = launch, []float64{1e-5 * (1 + rng.Float64())}
				if rng.IntN(12) == 0 {
					r.Seconds, r.Error = nil, "hang"
				}
				all = append(all, r)
				table.Add(r)
			}
		}
		early := countRows(live.String())
		if err := table.Finish(all); err != nil || WriteNCCLTests(&stored, all, o) != nil {
			t.Fatal(err)
		}
		if want := len(NCCLTests(all, o)[0].timedRows()); early != want || live.String() != stored.String() {
			t.Fatalf("seed %d: %d of %d rows before the end:\n%s\nexpected\n%s", seed, early, want, &live, &stored)
		}
	}
}

func TestLiveRowWaitsForBothHalves(t *testing.T) {
	planned := plannedRun([]string{record.GlobalScope}, []string{"float"})
	for _, c := range []struct {
		launches int
		arrivals []int // indexes into planned
		want     string
		atEnd    int
	}{
		{1, []int{0, 1, 2}, "011", 2},
		{0, []int{0, 1, 2, 0, 1, 2, 3}, "0111223", 3}, // the first round of -N 0 fails
	} {
		var out strings.Builder
		table, got, all := NewNCCLTable(&out, NCCLTestsOptions{}), "", []record.Result(nil)
		table.Plan(planned, c.launches)
		for _, i := range c.arrivals {
			r := planned[i]
			r.Seconds = []float64{1e-5}
			table.Add(r)
			got, all = got+string(rune('0'+countRows(out.String()))), append(all, r)
		}
		if err := table.Finish(all); err != nil || got != c.want || countRows(out.String()) != c.atEnd {
			t.Errorf("%+v: rows %s, %v\n%s", c, got, err, &out)
		}
	}
}
