package conclusion

import (
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/recordtest"
)

// algorithmRun returns one launch with these times at two small sizes, a medium one, and up to five large ones.
func algorithmRun(name string, seconds ...float64) (all []record.Result) {
	sizes := []int64{8, 16 << 10, 256 << 10, 4 << 20, 16 << 20, 64 << 20, 256 << 20, 1 << 30}
	for i, s := range seconds {
		all = append(all, recordtest.Sample(record.GlobalScope, name, 8, sizes[i], s))
	}
	return all
}

func TestTheFasterAlgorithm(t *testing.T) {
	type runs = [][]record.Result
	edited := func(results []record.Result, edit func(*record.Result)) []record.Result {
		return recordtest.Modify(slices.Clone(results), edit)
	}
	launches := func(n int, results []record.Result) (all []record.Result) {
		for launch := range n {
			all = append(all, edited(results, func(r *record.Result) { r.Launch = launch })...)
		}
		return all
	}
	noisy := func(r *record.Result) { r.Seconds = append(slices.Repeat(r.Seconds, 4), 1, 100) }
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
		"auto finds better": {runs{ring[:1], tree, edited(algorithmRun("direct", 4), auto)}, "auto is faster at 8 B (+25 %)"},
		"auto is the other": {runs{ring, edited(algorithmRun("ring", 4), auto)}, "ring and auto are within the noise at 8 B"},
		"wrong data":        {runs{ring, edited(tree, func(r *record.Result) { r.Wrong = new(int64(1)) })}, ""},
		"noisy iterations":  {runs{edited(ring, noisy), edited(tree, noisy)}, tie},
		"one odd size":      {runs{ring, algorithmRun("tree", 10, 10, 10, 10, 10, 30)}, "ring and tree are within the noise from 8 B to 64 MiB"},
		"5 % in 5 launches": {runs{launches(5, ring), launches(5, algorithmRun("tree", 10.5, 10.5, 10.5, 10.5))}, tie},
		"5 % in 6 launches": {runs{launches(6, ring), launches(6, algorithmRun("tree", 10.5))}, "ring is faster at 8 B (+5.0 %)"},
		"1 % in 6 launches": {runs{launches(6, ring), launches(6, algorithmRun("tree", 10.1, 10.1, 10.1, 10.1))}, tie},
		"a slow third":      {runs{ring, algorithmRun("tree", 10, 10, 10, 10), algorithmRun("direct", 20, 20, 20, 20)}, tie},
		"an odd size is no crossover": {runs{ring[3:], algorithmRun("tree", 1, 1, 1, 20, 5, 20, 20)},
			"ring is faster from 4 MiB to 256 MiB (+100 %)"},
		"a crossover among large sizes": {runs{ring[3:], algorithmRun("tree", 1, 1, 1, 8, 8, 8, 15, 15)},
			"tree is faster at most sizes from 4 MiB to 1 GiB (+25 %), ring from 256 MiB to 1 GiB (+50 %), " +
				"crossover between 64 MiB and 256 MiB"},
		"ties around a win": {runs{ring, algorithmRun("tree", 10, 10, 5, 10)},
			"tree is faster at 256 KiB (+100 %), ring and tree are within the noise from 8 B to 16 KiB and at 4 MiB"},
		"only two sizes": {runs{ring[3:], algorithmRun("tree", 1, 1, 1, 8, 20)},
			"tree is faster at 4 MiB (+25 %), ring at 16 MiB (+100 %), crossover between 4 MiB and 16 MiB"},
	} {
		end := FromResults(slices.Concat(c.runs...))
		if got := strings.TrimPrefix(SpeedLines(end.Faster)[0], "all_reduce global: "); got != c.want {
			t.Errorf("%s: %q, expected %q", name, got, c.want)
		}
	}
}
