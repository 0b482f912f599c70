package workload

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
)

func reduction(bytes int64, ranks, nodes int, calls int64) Case {
	return Case{Op: "all_reduce", Dtype: "float", Bytes: bytes, Ranks: ranks, Nodes: nodes, Calls: calls}
}

func TestWhatIsMeasuredOfATable(t *testing.T) {
	send := Case{Op: Send, Dtype: "float", Bytes: 100, Ranks: 4, Calls: 1}
	half := Case{Op: "all_reduce", Dtype: "half", Bytes: 100, Ranks: 8, Nodes: 1, Calls: 2}
	ranged := Case{Op: "all_reduce", Dtype: "float", MinBytes: 70, Bytes: 100, Ranks: 8, Nodes: 1, Calls: 2}
	weights := func(bytes int64) Case {
		return Case{Op: "broadcast", Dtype: "float", Bytes: bytes, Ranks: 8, Nodes: 1, Calls: 1}
	}
	for name, c := range map[string]struct {
		table Table
		want  string // of each test: bytes, ranks/nodes, calls, span; then its share, and those of single calls and sends, in percent
	}{
		"start-up and sends": {Table{reduction(100, 8, 1, 6), reduction(300, 8, 1, 1), send}, "100 8/1 6 100-100 60 30 10;"},
		"only single calls":  {Table{reduction(100, 8, 1, 1), reduction(300, 8, 1, 1)}, "100 8/1 1 100-100 25 0 0;300 8/1 1 300-300 75 0 0;"},
		"the most frequent": {Table{reduction(64, 8, 1, 2), reduction(68, 8, 1, 5), reduction(127, 8, 1, 4), reduction(128, 8, 1, 8)},
			"68 8/1 11 64-127 49 0 0;128 8/1 8 128-128 51 0 0;"},
		"a tie":            {Table{reduction(64, 8, 1, 2), reduction(96, 8, 1, 2), reduction(120, 8, 1, 2)}, "96 8/1 6 64-120 100 0 0;"},
		"a range of sizes": {Table{ranged}, "100 8/1 2 70-100 100 0 0;"},
		"types and shapes": {Table{reduction(100, 8, 1, 2), half, reduction(100, 8, 8, 4)},
			"100 8/8 4 100-100 50 0 0;100 8/1 2 100-100 25 0 0;100 8/1 2 100-100 25 0 0;"},
		"a size for each batch": {Table{reduction(80, 8, 1, 1), reduction(90, 8, 1, 1), reduction(100, 8, 1, 1), reduction(15, 8, 1, 2)},
			"15 8/1 2 15-15 10 0 0;90 8/1 3 80-100 90 0 0;"},
		"weights in buckets": {Table{weights(80), weights(90), reduction(15, 8, 1, 2)}, "15 8/1 2 15-15 15 85 0;"},
		"a lost shape":       {Table{reduction(100, 8, 0, 9), reduction(100, 8, 2, 7)}, "100 8/2 9 100-100 100 0 0;"},
		"no shape":           {Table{reduction(100, 8, 0, 3), reduction(100, 4, 2, 1)}, "100 8/0 3 100-100 75 25 0;"},
		"an ambiguous shape that is not measured": {Table{reduction(100, 8, 0, 1), reduction(100, 8, 1, 2), reduction(100, 8, 8, 2)},
			"100 8/8 2 100-100 40 20 0;100 8/1 2 100-100 40 20 0;"},
	} {
		tests, err := c.table.Tests()
		var got strings.Builder
		for _, x := range tests {
			l := x.Logged
			fmt.Fprintf(&got, "%d %d/%d %d %d-%d %.0f %.0f %.0f;",
				x.Bytes, x.Ranks, x.Nodes, l.Calls, l.MinBytes, l.MaxBytes, 100*l.Share, 100*l.OnceShare, 100*l.SendShare)
		}
		if err != nil || got.String() != c.want {
			t.Errorf("%s: %s (%v), expected %s", name, &got, err, c.want)
		}
	}
	if _, err := (Table{send}).Tests(); !errors.Is(err, ErrOnlySends) {
		t.Errorf("only sends: %v", err)
	}
	if tests, err := (Table{reduction(8, 8, 0, 2), reduction(100, 8, 1, 2), reduction(100, 8, 8, 2)}).Tests(); err == nil {
		t.Errorf("one of two shapes was guessed: %+v", tests)
	}
	if tests, err := (Table{reduction(100, 8, 0, 2), reduction(100, 16, 0, 2)}).Tests(); err == nil {
		t.Errorf("no cluster has both 8 and 16 ranks: %+v", tests)
	}
}

// FSDP has a size for each unit of the model.
func TestHundredsOfSizesLoseNoCall(t *testing.T) {
	for seed := range uint64(50) {
		r := rand.New(rand.NewPCG(seed, 1))
		var table Table
		var calls int64
		for i := range int64(500) {
			table = append(table, reduction(int64(1024)<<r.IntN(20)+i, 16, 2, 2+r.Int64N(50)))
			calls += table[i].Calls
		}
		tests, err := table.Tests()
		share := 0.0
		for _, x := range tests {
			l := x.Logged
			calls, share = calls-l.Calls, share+l.Share
			if l.Check() != nil || x.Bytes < l.MinBytes || x.Bytes > l.MaxBytes || l.MaxBytes >= 2*l.MinBytes {
				t.Errorf("seed %d: %+v", seed, x)
			}
		}
		if err != nil || len(tests) > 20 || calls != 0 || math.Abs(share-1) > 1e-9 {
			t.Errorf("seed %d: %d tests with a share of %g, and %d calls lost: %v", seed, len(tests), share, calls, err)
		}
	}
}
