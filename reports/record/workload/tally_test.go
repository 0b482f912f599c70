package workload

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"
)

// However the sizes were joined, each row has the calls that its busiest GPU made in its range, and a series of few sizes stays exact.
func TestEndlessSizesAreJoined(t *testing.T) {
	const gpus, callsEach = 4, 5000
	for seed := range uint64(4) {
		random := rand.New(rand.NewPCG(seed, 1))
		var all, file Tally
		var sent [gpus][]int64
		for gpu := range GPU(gpus) {
			for i := range callsEach {
				size := 1 + random.Int64N(2<<random.IntN(30))
				sent[gpu] = append(sent[gpu], size)
				file.Add(gpu, Case{Op: Send, Bytes: size, Ranks: 4, Calls: 1})
				file.Add(gpu, Case{Op: "all_reduce", Bytes: 1e6 + int64(i%2), Ranks: 4, Calls: 1})
			}
			slices.Sort(sent[gpu])
			if seed%2 == 0 || gpu == gpus-1 { // a file for each GPU, or one for all
				all.Take(&file)
			}
		}
		table, covered := all.Table(), 0
		for _, c := range table {
			low, most := cmp.Or(c.MinBytes, c.Bytes), 0
			if c.Op != Send {
				if c.MinBytes != 0 || c.Calls != callsEach/2 {
					t.Errorf("seed %d: %+v, expected one size with %d calls", seed, c, callsEach/2)
				}
				continue
			}
			for _, sizes := range sent {
				from, _ := slices.BinarySearch(sizes, low)
				to, _ := slices.BinarySearch(sizes, c.Bytes+1)
				most, covered = max(most, to-from), covered+to-from
			}
			if c.Calls != int64(most) || float64(c.Bytes) > 1.01*float64(low) {
				t.Fatalf("seed %d: %+v, expected %d calls and a range of 1 %%", seed, c, most)
			}
		}
		if covered != gpus*callsEach || len(table) > maxRows || all.Uncounted != 0 || !slices.IsSortedFunc(table, compare) {
			t.Errorf("seed %d: %d rows cover %d calls, and %d are uncounted", seed, len(table), covered, all.Uncounted)
		}
	}
}

func TestTallyHasLimits(t *testing.T) {
	const more = 100
	var shapes, gpus Tally
	for i := range maxRows + more {
		shapes.Add(0, Case{Op: Send, Bytes: 8, Ranks: 2 + i, Calls: 1})
	}
	if len(shapes.Table()) != maxRows || shapes.Uncounted != more {
		t.Errorf("%d rows, and %d calls are uncounted", len(shapes.Table()), shapes.Uncounted)
	}
	for gpu := range GPU(maxCounters + 1 + more) {
		gpus.Add(gpu, Case{Op: Send, Bytes: 8, Ranks: 2, Calls: 1})
	}
	gpus.Add(0, Case{Op: Send, Bytes: 8, Ranks: 2, Calls: 2})
	gpus.Add(0, Case{Op: Send, Bytes: 64, Ranks: 2, Calls: 1})
	want := Table{{Op: Send, Bytes: 64, Ranks: 2, Calls: 1}, {Op: Send, Bytes: 8, Ranks: 2, Calls: 3}}
	if got := gpus.Table(); !slices.Equal(got, want) || gpus.Uncounted != more {
		t.Errorf("%+v, and %d calls are uncounted", got, gpus.Uncounted)
	}
}
