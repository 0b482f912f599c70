package compare

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
)

// A run that ends within a later launch has shown all its cases, so it never planned the others.
func TestWhatAnIncompleteRunLost(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	base := append(trial(r, "a", 10, nil, "1").Results, launchesAt("a", 8, steadily(10, 1)...)...)
	for results, want := range map[int]string{30: "0 1", 26: "0 1", 27: "1 0", 2: "2 0"} {
		mine := trial(r, "b", 10, nil, "1").Results[:results]
		for i := range mine {
			mine[i].Planned = 30
		}
		g := mustCompare(t, []Side{{"a", base}, {"b", mine}}, CompareOptions{}).gap(1)
		expectListed(t, "lost and skipped cases", want, len(g.lost), len(g.skipped))
	}
}

// On 8 ranks, nccl-tests rounds the sizes of all_gather down to 128 bytes.
func TestPlannedSizes(t *testing.T) {
	for _, c := range []struct {
		plan    record.Stated
		op      string
		in, out []int64
	}{
		{record.Stated{MinBytes: 8, MaxBytes: 512, StepFactor: 4}, "all_reduce", []int64{8, 32, 512}, []int64{4, 16, 2048}},
		{record.Stated{MinBytes: 8, MaxBytes: 100, StepBytes: 40}, "all_reduce", []int64{8, 48, 88}, []int64{44, 92, 128}},
		{record.Stated{MinBytes: 8, MaxBytes: 100}, "all_reduce", []int64{8, 100}, []int64{4, 104}},
		{record.Stated{MinBytes: 1000, MaxBytes: 2000, StepFactor: 2}, "all_gather", []int64{896, 1920}, []int64{768, 1024}},
	} {
		u := run{first: sampleOf(&record.Result{Stated: &c.plan})}
		for _, size := range slices.Concat(c.in, c.out) {
			if got := u.plansSize(sampleOf(&record.Result{Op: c.op, Ranks: 8, Bytes: size, Count: size / 4})); got != slices.Contains(c.in, size) {
				t.Errorf("%s of %d B in the plan %+v: %t", c.op, size, c.plan, got)
			}
		}
	}
}

func TestACutSweepNamesWhatItDidNotCompare(t *testing.T) {
	withoutLargest := func(all records) records {
		return slices.DeleteFunc(all, func(r record.Result) bool { return r.Bytes == 64<<20 })
	}
	for want, c := range map[string]struct {
		setting int
		cut     func(records) records
	}{
		"":                    {2, func(all records) records { return all }},
		"b: no result":        {2, func(records) records { return nil }},
		"b: too few launches": {2, func(all records) records { return all[:9] }},
		"1 case of b: all_reduce float sum, scope global, 64 MiB":                             {2, withoutLargest},
		"1 case without a result of the baseline: all_reduce float sum, scope global, 64 MiB": {0, withoutLargest},
	} {
		r := rand.New(rand.NewPCG(3, 4))
		trials := []Trial{trial(r, "base", 10, nil, "1"), trial(r, "a", 10, nil, "2"), trial(r, "b", 10, nil, "3")}
		trials[c.setting].Results = c.cut(trials[c.setting].Results)
		if end := mustTune(t, trials, nil).Conclude(); end.Unjudged != want || (end.Verdict == record.Pass) != (want == "") {
			t.Errorf("verdict %s, not judged %q, expected %q", end.Verdict, end.Unjudged, want)
		}
	}
}

// Six launches are too few for 24 tests.
func TestASweepWithTooManyTestsDoesNotPass(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	trials := []Trial{trial(r, "base", 6, nil, "1")}
	for range 8 {
		trials = append(trials, trial(r, "quick", 6, map[int64]float64{1 << 20: 2}, "2"))
	}
	if end := mustTune(t, trials, nil).Conclude(); end.Verdict != record.Unknown || !strings.HasSuffix(end.Unjudged, "too few launches") {
		t.Errorf("%+v", end)
	}
}

func TestASweepNamesAnotherLink(t *testing.T) {
	trials := []Trial{steadyTrial("Ring", 10), steadyTrial("Tree", 10)}
	for i := range trials[0].Results {
		trials[0].Results[i].Link = record.LinkVerbs
	}
	if note := mustTune(t, trials, nil).Conclude().Note; !strings.Contains(note, "Tree ran over TCP, and Ring over RDMA") {
		t.Error(note)
	}
}
