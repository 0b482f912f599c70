//go:build linux && cgo

package runner

import (
	"errors"
	"testing"

	"busbw/collectives"
	"busbw/coordinator/launch"
	"busbw/worker/gpu"
)

// leaveFreeOnGPU occupies all but some bytes of a GPU's memory, until the test ends.
func leaveFreeOnGPU(t *testing.T, d *gpu.Device, bytes int64) {
	free, err := d.FreeMemory()
	must(t, err)
	ballast, err := d.Alloc(free - bytes)
	must(t, err)
	t.Cleanup(func() { must(t, ballast.Free()) })
}

// Two ranks share 90 % of a GPU's 200 free pages.
func TestRanksShareTheMemoryOfAGPU(t *testing.T) {
	if !onFakeGPUs(t, "FAKECUDA_DEVICES=1", "FAKECUDA_MEM=8") {
		return
	}
	const page = 4096
	r := secondNode(t, 2, true)
	_, err := r.beginCase(groupsBody(r, []int{2, 3}))
	must(t, err)
	k := r.ranks[1]
	leaveFreeOnGPU(t, k.gpuCtx.Device, 200*page)
	for _, c := range []struct {
		name                   string
		pages                  int64
		inPlace, keep, refused bool
		slots                  int
		held                   int64
	}{
		{name: "too large", pages: 91, inPlace: true, refused: true, slots: 1},
		{name: "one slot just fits", pages: 90, inPlace: true, slots: 1, held: 90},
		{name: "two slots do not fit", pages: 46, inPlace: true, slots: 1, held: 46},
		{name: "two slots just fit", pages: 45, inPlace: true, slots: 2, held: 90, keep: true},
		{name: "the earlier buffers make room", pages: 24, slots: 2, held: 96},
	} {
		r.active, r.ranks[0].program, k.program, k.next = bytesCase(c.pages*page), new(collectives.Program), new(collectives.Program), 1
		r.active.InPlace, r.active.graphSets = c.inPlace, 2
		why, err := r.allocate(r.active, launch.CaseBody{Rotate: true})
		must(t, err)
		expectKnown(t, c.name, []any{why != "", r.active == nil, k.next != 0, r.ranks[0].slots.count, k.slots.heldBytes() / page},
			[]any{c.refused, c.refused, c.refused, c.slots, c.held})
		if !c.keep {
			must(t, r.onActiveRanks(func(k *rank) error { return k.slots.free() }))
		}
	}
	t.Setenv("FAKECUDA_FAIL", "cuMemAlloc_v2:1:2") // another process took the memory first
	why, err := r.allocate(r.active, launch.CaseBody{})
	expectValues(t, "true true <nil>", why != "", r.active == nil, err)
}

func TestRegionMovesToTheGPU(t *testing.T) {
	if !onFakeGPUs(t) {
		return
	}
	_, k := loneRank(t, &pastBarriers{}, true)
	var g region
	must(t, errors.Join(g.grow(64, false, fromDriver, nil), g.grow(64, false, fromDriver, k.gpuCtx)))
	expectValues(t, "false true", g.host != nil, g.dev != nil)
	must(t, g.free())
}

func TestHostRegionIsRegisteredOnce(t *testing.T) {
	if !onTwoPorts(t) {
		return
	}
	l := twoPortNodes(t, "host", 1)
	l.prepare(t, collectives.SendRecv, "direct", 1024)
	k := l.ranks()[1]
	again := k.slots.in
	again.registration = nil
	must(t, again.register(k.queues.link))
	expectValues(t, "true true true", k.slots.in.registration != nil, again.registration == nil, k.slots.work.registration == nil)
	expectKnown(t, "TCP link", k.link, nil)
}

func TestEachGPURotatesThrough128MiB(t *testing.T) {
	if !onFakeGPUs(t) {
		return
	}
	r := secondNode(t, 2, true)
	b := groupsBody(r, []int{2}, []int{3})
	_, err := r.beginCase(b)
	must(t, err)
	t.Setenv("FAKECUDA_FAIL", "cuMemAlloc_v2:1:2,cuMemAlloc_v2:2:2") // the plan needs no memory
	b.Count, b.InPlace, b.Rotate = 4<<20, true, true
	replyTo[launch.CaseReply](t, r, launch.KindCase, b)
	expectKnown(t, "slots of 16 MiB", r.ranks[1].slots.count, 8)
}
