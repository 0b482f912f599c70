//go:build linux && cgo

package runner

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"busbw/collectives"
	"busbw/collectives/schedule"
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

// A size that is too large for two ranks together is not blamed on another program.
func TestOccupiedCountsAllRanksOfAGPU(t *testing.T) {
	if !onFakeGPUs(t, "FAKECUDA_DEVICES=1", "FAKECUDA_MEM=8") {
		return
	}
	r := secondNode(t, 2, true)
	expectRefusal := func(bytes int64, occupied bool) {
		t.Helper()
		b := groupsBody(r, []int{2, 3})
		b.Count = bytes / 4
		if reply := replyTo[launch.CaseReply](t, r, launch.KindCase, b); reply.Refused == "" || reply.Occupied != occupied {
			t.Errorf("%d bytes: refused %q, occupied: %t", bytes, reply.Refused, reply.Occupied)
		}
	}
	expectRefusal(2<<20, false)
	leaveFreeOnGPU(t, r.ranks[0].gpuCtx.Device, 1<<20)
	expectRefusal(1<<20, true)
}

func TestRegionMovesToTheGPU(t *testing.T) {
	if !onFakeGPUs(t) {
		return
	}
	_, k := loneRank(t, &pastBarriers{}, true)
	var g region
	must(t, errors.Join(g.grow(64, false, fromDriver, nil), g.grow(64, false, fromDriver, k.gpuCtx)))
	expectValues(t, "false true", g.host != nil, g.dev != nil)
	var registration countedRegistration
	g.dev.Own(&registration)
	must(t, g.deregister())
	expectKnown(t, "deregistrations", registration.closes, 1)
	must(t, g.free())
}

func TestHostRegionIsRegisteredOnce(t *testing.T) {
	if !onTwoPorts(t) {
		return
	}
	l := twoPortNodes(t, "host", 1)
	l.prepare(t, schedule.SendRecv, "direct", 1024)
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

// Three nodes share 90 % of 480 KiB. Each gets 36 pages, which is 9 for each buffer of its two ranks.
func TestNodesOfAMachineShareItsMemory(t *testing.T) {
	if !onTwoPorts(t) { // for its private mounts, and its /sys without cgroups
		return
	}
	meminfo := filepath.Join(t.TempDir(), "meminfo")
	must(t, os.WriteFile(meminfo, []byte("MemAvailable: 480 kB\n"), 0o600))
	must(t, unix.Mount(meminfo, "/proc/meminfo", "", unix.MS_BIND, ""))
	for bytes, refused := range map[int64]bool{9 * 4096: false, 9*4096 + 1: true} {
		r := unopenedNode(t, 2, 2, 2, 2)
		r.spec.Nodes[0].Addr, r.active = "another machine", bytesCase(bytes)
		why, err := r.allocate(r.active, launch.CaseBody{})
		must(t, errors.Join(err, r.ranks[0].slots.free(), r.ranks[1].slots.free()))
		expectKnown(t, fmt.Sprint("refusal of ", bytes, " bytes"), why != "", refused)
	}
}

func TestDriverAllocatesIfNCCLCannot(t *testing.T) {
	if onFakeGPUs(t) { // a new process, which has not loaded NCCL
		expectKnown(t, "source", (&activeCase{nccl: true}).memorySource(), fromDriver)
	}
}

func TestRegionFromNCCL(t *testing.T) {
	if !onFakeNCCL(t) {
		return
	}
	r := secondNode(t, 1, true)
	replyTo[launch.CaseReply](t, r, launch.KindCase, loneNCCLBody(t, r))
	must(t, r.onActiveRanks(func(k *rank) error {
		var g region
		before := liveOnGPUs()
		if err := g.grow(8192, false, fromNCCL, k.gpuCtx); err != nil {
			return err
		}
		expectValues(t, "8192 1 <nil>", g.dev.Size(), liveOnGPUs()-before, k.gpuCtx.Set(g.Span(0, 8192), 1))
		err := g.free()
		expectKnown(t, "objects after free", liveOnGPUs(), before)
		return err
	}))
}
