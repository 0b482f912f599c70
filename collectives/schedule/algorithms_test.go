package schedule_test

import (
	"math"
	"slices"
	"strings"
	"testing"

	. "busbw/collectives/schedule"
	"busbw/collectives/schedule/scheduletest"
)

// No chunk exceeds the requested size, and no program is too long.
func TestPiecesBoundsChunksAndPrograms(t *testing.T) {
	ranks := []int{1, 2, 3, 8, 64, 1000}
	if testing.Short() {
		ranks = ranks[:5]
	}
	scheduletest.Each(func(op Op, name string) {
		for _, n := range ranks {
			for _, bytes := range []int64{0, 8, 64 << 10, 1 << 20, 1 << 30, 64 << 30} {
				const chunk = 1 << 20
				p := Params{Ranks: n, Channels: 1}
				bytes = bytes / int64(n) * int64(n)
				p.Pieces = Pieces(op, name, p, bytes, chunk)
				s := scheduletest.MustNew(t, op, name, p)
				largest, longest := int64(0), 0
				for c := range min(s.Shape().Chunks(), 1000) {
					_, b := s.Shape().Span(op, c, bytes, 1)
					largest = max(largest, b)
				}
				one := p
				one.Pieces = 1
				plain := scheduletest.MustNew(t, op, name, one)
				shortest := 0
				for r := range n {
					longest, shortest = max(longest, s.Len(r)), max(shortest, plain.Len(r))
				}
				if longest > MaxSteps && p.Pieces > 1 {
					t.Errorf("%s %s n=%d, %d B: %d pieces make %d steps", op, name, n, bytes, p.Pieces, longest)
				}
				if largest > chunk && name != "direct" && name != "oneshot" && (p.Pieces+1)*shortest <= MaxSteps {
					t.Errorf("%s %s n=%d, %d B: %d pieces leave chunks of %d B", op, name, n, bytes, p.Pieces, largest)
				}
				if p.Pieces > 1 && bytes < MinPiece {
					t.Errorf("%s %s n=%d: %d pieces for %d B", op, name, n, p.Pieces, bytes)
				}
			}
		}
	})
	if got := Pieces(AllReduce, "nonsense", Params{Ranks: 2}, 1<<30, 1); got != 1 {
		t.Errorf("%d pieces of a schedule that does not exist", got)
	}
	if got := Pieces(AllReduce, "ring", Params{Ranks: 2, Channels: 4}, 1<<20, math.MaxInt64); got != 4 {
		t.Errorf("4 channels get %d pieces", got)
	}
	if got := Pieces(AllReduce, "ring", Params{Ranks: 2, Channels: 4}, 1<<10, math.MaxInt64); got != 1 {
		t.Errorf("4 channels get %d pieces of 1 KiB", got)
	}
	if got := Pieces(Broadcast, "direct", Params{Ranks: 2}, 1<<20, 64<<10); got != 1 {
		t.Errorf("what goes straight from rank to rank is cut into %d pieces", got)
	}
	// A pipeline has pieces even where no chunk is too large.
	if got := Pieces(Broadcast, "chain", Params{Ranks: 9}, 1<<20, math.MaxInt64); got != 16 {
		t.Errorf("a chain of 9 ranks gets %d pieces, want 2 for each of 8 hops", got)
	}
}

// Auto always returns an algorithm that the operation has.
func TestAutoNamesAnAlgorithm(t *testing.T) {
	for _, op := range Ops() {
		for _, n := range []int{1, 2, 3, 64} {
			for _, bytes := range []int64{0, 1, 4 << 10, 32 << 10, 1 << 20, math.MaxInt64} {
				for _, local := range []bool{false, true} {
					name := Auto(op, Params{Ranks: n}, bytes, local)
					if !slices.Contains(Algorithms(op), name) {
						t.Errorf("%s n=%d %d B local=%v: %q", op, n, bytes, local, name)
					}
				}
			}
		}
	}
	for _, c := range []struct {
		n     int
		bytes int64
		local bool
		want  string
	}{
		{2, 8, true, "oneshot"}, {2, 64 << 20, true, "direct"},
		{2, 8, false, "oneshot"}, {4, 8, false, "doubling"}, {4, 64 << 20, false, "ring"},
	} {
		if got := Auto(AllReduce, Params{Ranks: c.n}, c.bytes, c.local); got != c.want {
			t.Errorf("all_reduce n=%d %d B local=%v: %s, want %s", c.n, c.bytes, c.local, got, c.want)
		}
	}
}

// Names are unique and fit an output column.
func TestAlgorithmNames(t *testing.T) {
	scheduletest.Each(func(op Op, name string) {
		if len(name) > 12 || name != strings.ToLower(name) {
			t.Errorf("%s: name %q", op, name)
		}
	})
	for _, op := range Ops() {
		names := Algorithms(op)
		slices.Sort(names)
		if len(names) == 0 || len(slices.Compact(names)) != len(Algorithms(op)) {
			t.Errorf("%s: algorithms %v", op, names)
		}
	}
}

func TestNewRefuses(t *testing.T) {
	for _, c := range []struct {
		op   Op
		name string
		p    Params
		want string
	}{
		{AllReduce, "rnig", Params{Ranks: 2},
			`unknown algorithm "rnig"; all_reduce has ring, tree, halving, doubling, hierarchical, hier-halving, rails, oneshot, direct`},
		{Broadcast, "halving", Params{Ranks: 2},
			`broadcast has no algorithm "halving" (only all_reduce, all_gather, reduce_scatter); it has chain`},
		{Op(77), "ring", Params{Ranks: 2}, "op(77) is not an operation"},
		{AllReduce, "ring", Params{}, "0 ranks: expected 1 to 1048576"},
		{Broadcast, "chain", Params{Ranks: 2, Root: 2}, "root 2 is not one of the ranks 0 to 1"},
		{Broadcast, "chain", Params{Ranks: 2, Root: -1}, "root -1"},
		{AllReduce, "hierarchical", Params{Ranks: 1 << 31}, "2147483648 ranks"},
		{AllReduce, "hierarchical", Params{Ranks: 5, Nodes: []int{7, 7, 8, 8, 8}}, "node 7 has 2 and node 8 has 3"},
		{AllReduce, "hierarchical", Params{Ranks: 5, Nodes: []int{0}}, "nodes are given for 1 ranks, expected 5"},
		{AllReduce, "ring", Params{Ranks: 2, Pieces: -1}, "-1 pieces"},
		{AllReduce, "ring", Params{Ranks: 2, Channels: -1}, "-1 channels"},
		{AllToAll, "direct", Params{Ranks: 50000}, "exceed the limit of 2^31 chunks"},
	} {
		_, err := New(c.op, c.name, c.p)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s %s %+v: error %v, want %q", c.op, c.name, c.p, err, c.want)
		}
	}
	if s := scheduletest.MustNew(t, Broadcast, "ring", Params{Ranks: 3}); s.Len(1) != 2 {
		t.Errorf("broadcast ring is not the chain: %d steps", s.Len(1))
	}
}
