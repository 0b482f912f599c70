package workload

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"slices"

	"busbw/collectives/schedule"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

// A Test is a case to measure. It stands for the calls with its operation, type and group within a power of two.
type Test struct {
	Op     string        `json:"op"`
	Dtype  string        `json:"dtype"`
	Bytes  int64         `json:"bytes"`
	Ranks  int           `json:"ranks"`
	Nodes  int           `json:"nodes,omitempty"` // 0 if unknown
	Logged record.Logged `json:"logged"`
}

// ErrOnlySends means that a job has nothing that busbw can measure.
var ErrOnlySends = errors.New("the job calls only Send and Recv, which cannot be measured: a log does not show their pattern")

// UnknownNodesError returns the error for groups of so many ranks whose nodes cannot be determined.
func UnknownNodesError(ranks int) error {
	return fmt.Errorf("the logs do not say how many nodes the groups of %d ranks span: "+
		"log the job from its start, on NCCL 2.20 or later, with %s", ranks, Variables)
}

// Tests returns what to measure of a table. Tests of one shape of group are adjacent, because they share their communicators.
// The largest group is first.
func (t Table) Tests() ([]Test, error) {
	t, spans := t.withKnownNodes()
	collectives := Table(sliceutil.Filter(t, func(c Case) bool { return c.Op != Send }))
	if len(collectives) == 0 {
		return nil, ErrOnlySends
	}
	measured := slices.Concat(sliceutil.Map(collectives.Similar(), withoutStartUp)...)
	if len(measured) == 0 { // the log is an excerpt
		measured = collectives
	}
	total := t.Volume()
	share := func(bytes float64) float64 { return min(1, max(0, bytes/total)) }
	onceShare, sendShare := share(collectives.Volume()-measured.Volume()), share(total-collectives.Volume())
	mostRanks := slices.MaxFunc(measured, func(a, b Case) int { return a.Ranks - b.Ranks }).Ranks
	var tests []Test
	for _, similar := range measured.Similar() {
		test := merge(similar)
		if mayBeCluster := test.Ranks == mostRanks && len(spans[test.Ranks]) == 0; test.Nodes == 0 && !mayBeCluster {
			return nil, UnknownNodesError(test.Ranks)
		}
		test.Logged.Share, test.Logged.OnceShare, test.Logged.SendShare = share(similar.Volume()), onceShare, sendShare
		tests = append(tests, test)
	}
	slices.SortFunc(tests, func(a, b Test) int {
		return cmp.Or(cmp.Compare(b.Ranks, a.Ranks), cmp.Compare(b.Nodes, a.Nodes), cmp.Compare(a.Op, b.Op),
			cmp.Compare(a.Dtype, b.Dtype), cmp.Compare(a.Bytes, b.Bytes))
	})
	return tests, nil
}

// withKnownNodes gives each case without nodes those of the only known group with as many ranks. It also returns the known
// node counts, by ranks.
func (t Table) withKnownNodes() (known Table, spans map[int][]int) {
	spans = map[int][]int{}
	for _, c := range t {
		if c.Nodes > 0 && !slices.Contains(spans[c.Ranks], c.Nodes) {
			spans[c.Ranks] = append(spans[c.Ranks], c.Nodes)
		}
	}
	at := map[Case]int{}
	for _, c := range t {
		if c.Nodes == 0 && len(spans[c.Ranks]) == 1 {
			c.Nodes = spans[c.Ranks][0]
		}
		key := c
		key.Calls = 0
		if i, ok := at[key]; ok { // the same calls, on a GPU whose log has lost the shape
			known[i].Calls = max(known[i].Calls, c.Calls)
			continue
		}
		at[key] = len(known)
		known = append(known, c)
	}
	return known, spans
}

// Similar groups the cases that differ only in size, within a power of two. A test for each would weaken Holm's correction.
func (t Table) Similar() []Table {
	groups := sliceutil.GroupBy(t, func(c Case) Case {
		return Case{Op: c.Op, Dtype: c.Dtype, Ranks: c.Ranks, Nodes: c.Nodes, Bytes: c.PowerOfTwo()}
	})
	return sliceutil.Map(groups, func(cases []Case) Table { return cases })
}

// PowerOfTwo returns the size rounded down to a power of two.
func (c Case) PowerOfTwo() int64 { return 1 << bits.Len64(uint64(c.Bytes)>>1) }

// withoutStartUp drops the single calls from similar cases: one that is alone, and the broadcasts of weights. Others recur, with a
// size that follows the batch.
func withoutStartUp(similar Table) Table {
	if len(similar) > 1 && similar[0].Op != schedule.Broadcast.String() {
		return similar
	}
	return sliceutil.Filter(similar, func(c Case) bool { return c.Calls > 1 })
}

// merge returns the test of the most frequent of similar cases. In a tie, that is the one nearest to their mean size.
func merge(similar Table) Test {
	logged := record.Logged{Calls: similar.Calls(), MinBytes: math.MaxInt64}
	for _, c := range similar {
		logged.MinBytes, logged.MaxBytes = min(logged.MinBytes, cmp.Or(c.MinBytes, c.Bytes)), max(logged.MaxBytes, c.Bytes)
	}
	mean := similar.Volume() / float64(logged.Calls)
	distance := func(c Case) float64 { return math.Abs(float64(c.Bytes) - mean) }
	c := slices.MinFunc(similar, func(a, b Case) int {
		return cmp.Or(cmp.Compare(b.Calls, a.Calls), cmp.Compare(distance(a), distance(b)), cmp.Compare(a.Bytes, b.Bytes))
	})
	return Test{Op: c.Op, Dtype: c.Dtype, Bytes: c.Bytes, Ranks: c.Ranks, Nodes: c.Nodes, Logged: logged}
}
