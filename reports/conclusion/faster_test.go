package conclusion

import (
	"slices"
	"strings"
	"testing"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

// algorithmRun returns six launches with these times at two small sizes, a medium one, and up to five large ones.
func algorithmRun(name string, seconds ...float64) (all []record.Result) {
	sizes := []int64{8, 16 << 10, 256 << 10, 4 << 20, 16 << 20, 64 << 20, 256 << 20, 1 << 30}
	for i, s := range seconds {
		for launch := range 6 {
			r := recordtest.Sample(record.GlobalScope, name, 8, sizes[i], s)
			r.Launch = launch
			all = append(all, r)
		}
	}
	return all
}

func TestTheFasterAlgorithm(t *testing.T) {
	type runs = [][]record.Result
	edited := func(results []record.Result, edit func(*record.Result)) []record.Result {
		return recordtest.Modify(slices.Clone(results), edit)
	}
	fiveLaunches := func(results []record.Result) []record.Result {
		return sliceutil.Filter(results, func(r record.Result) bool { return r.Launch < 5 })
	}
	noisy := func(r *record.Result) {
		if r.Launch < 2 {
			r.Seconds = []float64{1 + 99*float64(r.Launch)}
		}
	}
	auto := func(r *record.Result) { r.Auto = true }
	intra := func(r *record.Result) { r.Scope = record.IntraScope }
	ring, tree := algorithmRun("ring", 10, 10, 10, 10, 10, 10, 10, 10), algorithmRun("tree", 5, 5, 8, 13)
	const crossing = "tree is faster from 8 B to 16 KiB (+100 %), tree at 256 KiB (+25 %), ring at 4 MiB (+30 %), " +
		"crossover between 256 KiB and 4 MiB"
	const tie = "ring and tree are within the noise from 8 B to 4 MiB"
	for name, c := range map[string]struct {
		runs runs
		want string
	}{
		"one algorithm":     {runs{ring}, ""},
		"a crossover":       {runs{ring, tree}, crossing},
		"in either order":   {runs{tree, ring}, crossing},
		"the widest scope":  {runs{edited(ring, intra), edited(algorithmRun("tree", 99), intra), ring, tree}, crossing},
		"auto repeats one":  {runs{ring, tree, edited(tree, auto)}, crossing},
		"auto finds better": {runs{ring[:6], tree, edited(algorithmRun("direct", 4), auto)}, "auto is faster at 8 B (+25 %)"},
		"auto is the other": {runs{ring, edited(algorithmRun("ring", 4), auto)}, "ring and auto are within the noise at 8 B"},
		"wrong data":        {runs{ring, edited(tree, func(r *record.Result) { r.Wrong = new(int64(1)) })}, ""},
		"noisy launches":    {runs{edited(ring, noisy), edited(tree, noisy)}, tie},
		"one odd size":      {runs{ring, algorithmRun("tree", 10, 10, 10, 10, 10, 30)}, "ring and tree are within the noise from 8 B to 64 MiB"},
		"five launches": {runs{fiveLaunches(ring), fiveLaunches(algorithmRun("tree", 5, 5, 5, 1e-3))},
			"ring 10.00 s and tree 5.000 s at 8 B, ring 0.00073 GB/s and tree 7.34 GB/s at 4 MiB"},
		"5 % in 6 launches": {runs{ring, algorithmRun("tree", 10.5)}, "ring is faster at 8 B (+5.0 %)"},
		"1 % in 6 launches": {runs{ring, algorithmRun("tree", 10.1, 10.1, 10.1, 10.1)}, tie},
		"a slow third":      {runs{ring, algorithmRun("tree", 10, 10, 10, 10), algorithmRun("direct", 20, 20, 20, 20)}, tie},
		"an odd size is no crossover": {runs{ring[3*6:], algorithmRun("tree", 1, 1, 1, 20, 5, 20, 20)},
			"ring is faster from 4 MiB to 256 MiB (+100 %)"},
		"a crossover among large sizes": {runs{ring[3*6:], algorithmRun("tree", 1, 1, 1, 8, 8, 8, 15, 15)},
			"tree is faster at most sizes from 4 MiB to 1 GiB (+25 %), ring from 256 MiB to 1 GiB (+50 %), " +
				"crossover between 64 MiB and 256 MiB"},
		"ties around a win": {runs{ring, algorithmRun("tree", 10, 10, 5, 10)},
			"tree is faster at 256 KiB (+100 %), ring and tree are within the noise from 8 B to 16 KiB and at 4 MiB"},
		"only two sizes": {runs{ring[3*6:], algorithmRun("tree", 1, 1, 1, 8, 20)},
			"tree is faster at 4 MiB (+25 %), ring at 16 MiB (+100 %), crossover between 4 MiB and 16 MiB"},
	} {
		end := FromResults(slices.Concat(c.runs...))
		if got := strings.TrimPrefix(SpeedLines(end.Faster)[0], "all_reduce global: "); got != c.want {
			t.Errorf("%s: %q, expected %q", name, got, c.want)
		}
	}
}
