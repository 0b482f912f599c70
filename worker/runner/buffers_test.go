package runner

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"busbw/collectives"
	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/coordinator/launch"
	"busbw/rdma"
)

// Results stay in the caches if that is faster. Each size is tried once, and only if it may or may not fit.
func TestCachePolicy(t *testing.T) {
	c := cachePolicy{maxBytes: 32 << 20, cachedIsFaster: map[int64]bool{}}
	for _, x := range []struct {
		bytes   int64
		through time.Duration // time with caches; without them it is 100
		want    bool
		tries   int
	}{
		{0, 300, true, 0}, {2 << 20, 300, true, 0}, {4 << 20, 30, true, 2}, {4 << 20, 300, true, 0},
		{32 << 20, 160, false, 2}, {32 << 20, 30, false, 0}, {32<<20 + 1, 30, false, 0},
	} {
		tries := 0
		got, err := c.useCaches(x.bytes, func(stream bool) (time.Duration, error) {
			if tries++; stream {
				return 100, nil
			}
			return x.through, nil
		})
		if err != nil || got != x.want || tries != x.tries {
			t.Errorf("%+v: %t after %d tries, %v", x, got, tries, err)
		}
	}
}

// The trial overwrites a case's buffers, and the data must still be correct afterwards.
func TestDataAfterTrial(t *testing.T) {
	req := withScopes(testRequest(t), "global")
	req.Algorithms, req.Sizes, req.Iterations = []string{"auto"}, []int64{1<<20 + 4096 + 64}, 2
	measureAll(t, testSpec(nil, 2, 1), req)
}

func TestInputAndOutputOfEachOperation(t *testing.T) {
	// 15 floats on 3 ranks are 60 bytes, in blocks of 20.
	for op, want := range map[schedule.Op][]int64{ // input and output of the root, then of another rank
		schedule.AllReduce:     {60, 60, 60, 60},
		schedule.AllToAll:      {60, 60, 60, 60},
		schedule.SendRecv:      {60, 60, 60, 60},
		schedule.Broadcast:     {60, 60, 0, 60},
		schedule.Reduce:        {60, 60, 60, 0},
		schedule.AllGather:     {20, 60, 20, 60},
		schedule.ReduceScatter: {60, 20, 60, 20},
		schedule.Gather:        {20, 60, 20, 0},
		schedule.Scatter:       {60, 20, 0, 20},
	} {
		c := groupCase{collectives.Case{Op: op, Dtype: reduce.Float, Count: 15, Root: 1}, 3}
		rootIn, rootOut := c.sizes(1)
		in, out := c.sizes(0)
		expectKnown(t, fmt.Sprint(op), []int64{rootIn, rootOut, in, out}, want)
	}
}

// Rank 2 of 3 is not the root. A block is one page, and -u shifts the buffers by 8 bytes.
func TestLayoutOfSlots(t *testing.T) {
	const page = 4096
	for name, c := range map[string]struct {
		op       schedule.Op
		nccl     bool
		register string
		want     slots
	}{
		"separate buffers": {op: schedule.AllGather,
			want: slots{needIn: page, needOut: 3 * page, inAt: 8, outAt: 8, strideIn: 2 * page, strideOut: 4 * page}},
		"the input is its block of the output": {op: schedule.AllGather,
			want: slots{inPlace: true, needIn: page, needOut: 3 * page, inAt: 2*page + 8, outAt: 8, strideOut: 4 * page}},
		"the output is its block of the input": {op: schedule.ReduceScatter,
			want: slots{inPlace: true, needIn: 3 * page, needOut: page, inAt: 8, outAt: 2*page + 8, strideOut: 4 * page}},
		"no output": {op: schedule.Gather, want: slots{inPlace: true, needIn: page, inAt: 2*page + 8, strideOut: 4 * page}},
		"no input":  {op: schedule.Scatter, want: slots{inPlace: true, needOut: page, outAt: 2*page + 8, strideOut: 4 * page}},
		"registered buffers are the root's, in equal slots": {op: schedule.Scatter, nccl: true, register: launch.RegisterLocal,
			want: slots{needIn: 3 * page, needOut: page, inAt: 8, outAt: 8, strideIn: 4 * page, strideOut: 4 * page,
				source: fromNCCLRegister}},
		"a small registered input": {op: schedule.Gather, nccl: true, register: launch.RegisterLocal,
			want: slots{needIn: page, needOut: 3 * page, inAt: 8, outAt: 8, strideIn: 4 * page, strideOut: 4 * page,
				source: fromNCCLRegister}},
		"registered in place": {op: schedule.Reduce, nccl: true, register: launch.RegisterSymmetric,
			want: slots{inPlace: true, needIn: 3 * page, needOut: 3 * page, inAt: 8, outAt: 8, strideOut: 4 * page,
				source: fromNCCLRegister}},
	} {
		active := &activeCase{groups: [][]int{{0, 1, 2}}, unalign: 8, nccl: c.nccl, register: c.register}
		active.Case = collectives.Case{Op: c.op, Dtype: reduce.Float, Count: 3072, Root: 1, InPlace: c.want.inPlace}
		got := slots{inAt: 5, outAt: 6, needWork: 7, count: 9} // of an earlier case
		got.plan(&rank{me: 2, program: new(collectives.Program)}, active, false, 1)
		c.want.count = 1
		expectKnown(t, name, got, c.want)
	}
	for bytes, want := range map[int64]int64{0: 0, 1: 4096, 4096: 4096, 4097: 8192} {
		expectKnown(t, fmt.Sprint("stride of ", bytes), stride(bytes), want)
	}
}

// bytesCase returns an AllReduce of bytes on ranks 2 and 3.
func bytesCase(bytes int64) *activeCase {
	return &activeCase{groups: [][]int{{2, 3}}, Case: collectives.Case{Op: schedule.AllReduce, Dtype: reduce.Uint8, Count: bytes}}
}

func TestWhoSharesARotation(t *testing.T) {
	for name, c := range map[string]struct {
		bytes    int64
		nodes    int
		register string
		want     int
	}{
		"two active ranks share 128 MiB":             {1 << 20, 7, "", 64},
		"two of eight nodes on a machine share them": {1 << 20, 8, "", 32},
		"nothing to rotate":                          {0, 2, "", 1},
		"registered: each rank has 128 MiB":          {32 << 20, 8, launch.RegisterLocal, 4},
		"registered: at most 16":                     {1, 2, launch.RegisterLocal, 16},
		"registered: at least one":                   {1 << 30, 2, launch.RegisterLocal, 1},
		"registered: nothing to rotate":              {0, 2, launch.RegisterLocal, 1},
	} {
		r, active := unopenedNode(t, slices.Repeat([]int{3}, c.nodes)...), bytesCase(c.bytes)
		r.ranks[0].group, r.ranks[2].next, active.register = -1, 5, c.register
		r.planSlots(active, true)
		expectKnown(t, name, r.ranks[2].slots.count, c.want)
		expectKnown(t, name+": first slot", r.ranks[2].next, 0)
	}
}

func TestSpansOfASlot(t *testing.T) {
	s := slots{count: 3, strideIn: 30, strideOut: 50, strideWork: 7, needIn: 2, needOut: 3, needWork: 1, inAt: 4, outAt: 9}
	must(t, s.allocate(false, nil))
	for _, g := range s.regions() {
		for i := range g.size {
			g.Span(i, 1)[0] = byte(i)
		}
	}
	expectKnown(t, "separate", s.at(2), collectives.Buffers{In: []byte{64, 65}, Out: []byte{109, 110, 111}, Work: []byte{14}})
	s.inPlace = true
	expectKnown(t, "in place", s.at(2), collectives.Buffers{In: []byte{104, 105}, Out: []byte{109, 110, 111}, Work: []byte{14}})
	for count, want := range map[int][]int64{2: {174, 261, 261}, 4: {348, 261, 348}} { // a slot has 87 bytes
		s.count = count
		expectKnown(t, "needed, held and grown", []int64{s.bytes(), s.heldBytes(), s.grownBytes()}, want)
	}
	must(t, s.free())
	expectKnown(t, "held after free", s.heldBytes(), 0)
}

type countedRegistration struct {
	closes int
	err    error
}

func (c *countedRegistration) Close() error {
	c.closes++
	return c.err
}

func TestRegionIsReusedIfItFits(t *testing.T) {
	for name, c := range map[string]struct {
		size         int64
		huge         bool
		source       memorySource
		wantSize     int64
		replacements int
	}{
		"smaller":      {99, false, fromDriver, 100, 0},
		"equal":        {100, false, fromDriver, 100, 0},
		"larger":       {101, false, fromDriver, 101, 1},
		"other pages":  {99, true, fromDriver, 99, 1},
		"other source": {99, false, fromNCCL, 99, 1},
	} {
		var g region
		var registration countedRegistration
		must(t, g.grow(100, false, fromDriver, nil))
		g.registration = &registration
		must(t, g.grow(c.size, c.huge, c.source, nil))
		expectKnown(t, name, []any{g.size, g.huge, g.source, registration.closes}, []any{c.wantSize, c.huge, c.source, c.replacements})
		must(t, g.free())
	}
	g := region{registeredWith: new(rdma.Bundle), registration: &countedRegistration{err: io.EOF}}
	expectKnown(t, "failed deregistration", g.deregister(), io.EOF)
	expectKnown(t, "region afterwards", g, region{})
}

// The ranks claim to hold far more memory than a machine has, so that only this decides.
func TestHostBuffersStopRotatingBeforeTheyAreRefused(t *testing.T) {
	const held = 1 << 50
	for name, c := range map[string]struct {
		bytes   int64
		slots   int
		refused bool
	}{
		"two slots fit": {held / 2, 2, false},
		"one fits":      {held, 1, false},
		"none fits":     {2 * held, 1, true},
	} {
		r := unopenedNode(t, 2, 2)
		for _, k := range r.ranks {
			k.slots.in.size, k.slots.out.size = held, held
		}
		r.active = bytesCase(c.bytes)
		why, err := r.allocate(r.active, launch.CaseBody{Rotate: true})
		must(t, err)
		expectKnown(t, name, []any{r.ranks[1].slots.count, why != "", r.active == nil}, []any{c.slots, c.refused, c.refused})
	}
	expectKnown(t, "GiB", toGiB(3<<29), 1.5)
}

// A node's four buffers fill the 2 MiB that are always cached, unless another node shares them.
func TestProgramsLearnTheCachePolicy(t *testing.T) {
	for nodes, cached := range map[int]bool{2: true, 8: false} {
		r := unopenedNode(t, slices.Repeat([]int{2}, nodes)...)
		r.active, r.caches.maxBytes = bytesCase(512<<10), 2<<20
		_, err := r.allocate(r.active, launch.CaseBody{})
		must(t, errors.Join(err, r.ranks[0].slots.free(), r.ranks[1].slots.free()))
		want := new(collectives.Program)
		want.StayCached(cached)
		expectKnown(t, fmt.Sprint(nodes, " nodes"), r.ranks[1].program, want)
	}
	var fresh cachePolicy
	cached, err := fresh.useCaches(32<<20, func(bool) (time.Duration, error) { return 5, nil })
	must(t, err)
	expectKnown(t, "32 MiB are always tried, and a tie stays cached", cached, true)
}

// The trial copies the first half of each region to the second.
func TestCacheTrialCoversAllSlots(t *testing.T) {
	r := unopenedNode(t, 2, 1)
	s := &r.ranks[0].slots
	*s = slots{count: 2, strideIn: 4096, strideOut: 8192, strideWork: 12288}
	must(t, s.allocate(false, nil))
	defer s.free()
	for _, g := range s.regions() {
		g.Span(0, 1)[0] = 77
	}
	if d, err := r.copyTime(false); err != nil || d <= 0 {
		t.Errorf("%s, %v", d, err)
	}
	for _, g := range s.regions() {
		expectKnown(t, "copy", g.Span(g.size/2, 1)[0], 77)
	}
}

func TestSingleByteIsUnaligned(t *testing.T) {
	c, k := bytesCase(1), &rank{program: new(collectives.Program)}
	c.unalign = 3
	k.slots.plan(k, c, false, 1)
	expectKnown(t, "offsets", []int64{k.slots.inAt, k.slots.outAt}, []int64{3, 3})
}
