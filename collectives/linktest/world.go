package linktest

import (
	"bytes"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"
	"unsafe"

	"busbw/collectives"
	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/collectives/transport"
)

// stuckTimeout is the time after which a collective counts as deadlocked.
const stuckTimeout = 60 * time.Second

// world is a set of ranks, each of which runs on its own goroutine.
type world struct {
	n      int
	nodes  []int // process of each rank
	hubs   map[int]*collectives.Hub
	wires  []*collectives.Wire // nil without links
	links  []transport.Link
	stores []Store // nil without devices
	abort  *transport.Abort
}

// newWorld creates n ranks, of which perNode share a process and a hub. perNode = 0 means all. It creates links
// only if they are needed.
func (k Kit) newWorld(t testing.TB, n, perNode int) *world {
	procs := runtime.GOMAXPROCS(0)
	runtime.GOMAXPROCS(max(procs, n+2)) // as NewHub recommends
	t.Cleanup(func() { runtime.GOMAXPROCS(procs) })
	w := &world{n: n, hubs: map[int]*collectives.Hub{}, abort: new(transport.Abort)}
	if perNode <= 0 {
		perNode = n
	}
	for r := range n {
		w.nodes = append(w.nodes, r/perNode)
		if r%perNode == 0 {
			w.hubs[r/perNode] = collectives.NewHub(min(perNode, n-r), w.abort)
		}
	}
	if k.Stores != nil {
		w.stores = k.Stores(t, n)
	}
	if perNode < n {
		w.links = k.Links(t, n, w.abort)
		for _, l := range w.links {
			w.wires = append(w.wires, collectives.NewWire(l, n))
		}
	}
	t.Cleanup(func() {
		for r, l := range w.links {
			if err := l.Close(); err != nil {
				t.Errorf("rank %d: close: %v", r, err)
			}
		}
	})
	return w
}

// rank returns member me of the team of the given global ranks.
func (w *world) rank(global []int, me int) (*collectives.Rank, error) {
	team := collectives.Team{Global: global, Me: me}
	for _, g := range global {
		team.Node = append(team.Node, w.nodes[g])
	}
	var wire *collectives.Wire
	if w.wires != nil {
		wire = w.wires[global[me]]
	}
	return collectives.NewRank(team, w.hubs[w.nodes[global[me]]], wire, w.abort)
}

// runAll runs f concurrently on every rank, each locked to its thread as links require, and returns the first
// error.
func (w *world) runAll(t testing.TB, f func(rank int) error) error {
	t.Helper()
	var wg sync.WaitGroup
	for r := range w.n {
		wg.Go(func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			w.abort.Set(f(r))
		})
	}
	done := make(chan struct{})
	go func() { wg.Wait(); close(done) }()
	select {
	case <-done:
	case <-time.After(stuckTimeout):
		w.abort.Set(fmt.Errorf("stuck for %v", stuckTimeout))
		<-done
	}
	return w.abort.Err()
}

// memory holds one rank's buffers for one case, each followed by guard bytes.
type memory struct {
	in, out, work  []byte
	guards, before [][]byte
	store          Store
	areas          []area
}

// area is a buffer and its guard, on the host and on the device.
type area struct{ host, device []byte }

const guardBytes = 64

func (m *memory) alloc(n int64) []byte {
	b := bytes.Repeat([]byte{0xEE}, int(n)+guardBytes)
	m.guards = append(m.guards, b[n:])
	m.areas = append(m.areas, area{host: b})
	return b[:n:n]
}

// allocOnDevice allocates device memory for every buffer.
func (m *memory) allocOnDevice(s Store) (err error) {
	m.store = s
	for i := range m.areas {
		if m.areas[i].device, err = s.Alloc(int64(len(m.areas[i].host))); err != nil {
			return err
		}
	}
	return nil
}

// address returns the memory that the rank uses for host buffer b: its device copy, or b itself.
func (m *memory) address(b []byte) []byte {
	if m.store == nil || len(b) == 0 {
		return b
	}
	for _, a := range m.areas {
		if off := uintptr(unsafe.Pointer(&b[0])) - uintptr(unsafe.Pointer(&a.host[0])); off < uintptr(len(a.host)) {
			return a.device[off:][:len(b):len(b)]
		}
	}
	panic("linktest: a buffer in no area")
}

func (m *memory) toDevice() error {
	return m.eachOnDevice(func(a area) error { return m.store.Put(a.device, a.host) })
}

func (m *memory) fromDevice() error {
	return m.eachOnDevice(func(a area) error { return m.store.Get(a.host, a.device) })
}

func (m *memory) free() error {
	return m.eachOnDevice(func(a area) error { return m.store.Free(a.device) })
}

// eachOnDevice calls f for each area until it fails. It does nothing without a device.
func (m *memory) eachOnDevice(f func(area) error) error {
	if m.store == nil {
		return nil
	}
	for _, a := range m.areas {
		if err := f(a); err != nil {
			return err
		}
	}
	return nil
}

// newMemory lays out the buffers of a case as schedule.Where documents.
func newMemory(c collectives.Case, ranks, rank int, work int64, s Store) (*memory, error) {
	m := &memory{}
	size := int64(c.Dtype.Size())
	in, out := lengths(c, ranks, rank)
	switch {
	case c.InPlace && (c.Op == schedule.AllGather || c.Op == schedule.Gather && rank == c.Root):
		m.out = m.alloc(out * size)
		m.in = m.out[int64(rank)*in*size:][:in*size]
	case c.InPlace && (c.Op == schedule.ReduceScatter || c.Op == schedule.Scatter && rank == c.Root):
		m.in = m.alloc(in * size)
		m.out = m.in[int64(rank)*out*size:][:out*size]
	case c.InPlace && c.Op != schedule.Gather && c.Op != schedule.Scatter: // there, ranks other than the root have only one buffer
		m.in = m.alloc(max(in, out) * size)
		m.out = m.in
	default:
		m.in, m.out = m.alloc(in*size), m.alloc(out*size)
	}
	m.work = m.alloc(work)
	if s != nil {
		return m, m.allocOnDevice(s)
	}
	return m, nil
}

// lengths returns the number of elements in a rank's In and Out.
func lengths(c collectives.Case, ranks, rank int) (in, out int64) {
	s, block := c.Count, c.Count/int64(ranks)
	atRoot := func(n int64) int64 {
		if rank == c.Root {
			return n
		}
		return 0
	}
	switch c.Op {
	case schedule.Broadcast:
		return atRoot(s), s
	case schedule.Reduce:
		return s, atRoot(s)
	case schedule.AllGather:
		return block, s
	case schedule.ReduceScatter:
		return s, block
	case schedule.Gather:
		return block, atRoot(s)
	case schedule.Scatter:
		return atRoot(s), block
	}
	return s, s
}

// fill writes a rank's input.
func (m *memory) fill(c collectives.Case, ranks, rank int) {
	poison(m.out)
	if c.Op.Reduces() {
		reduce.Fill(m.in, c.Dtype, c.Redop, ranks, rank, 0)
	} else {
		in := make([]byte, len(m.in))
		stamp(in, rank, 0)
		copy(m.in, in) // the race detector sees this write, unlike stamp's
	}
	m.before = [][]byte{bytes.Clone(m.in)}
}

// poison marks memory as unwritten. It uses copy, which the race detector treats as one access, not one per byte.
func poison(b []byte) { copy(b, bytes.Repeat([]byte{0xEE}, len(b))) }

// stamp writes bytes that identify the source rank and the offset. b must not be shared, because the race detector
// ignores it.
//
//go:norace
func stamp(b []byte, source, first int) {
	for i := range b {
		x := uint32(first+i+1) * 2654435761
		b[i] = byte(x>>24) ^ byte(x>>13) ^ byte(source*37+1)
	}
}

// check validates a rank's result, its input and the guards.
func (m *memory) check(c collectives.Case, ranks, rank int) error {
	for i, g := range m.guards {
		if bytes.Count(g, []byte{0xEE}) != len(g) {
			return fmt.Errorf("rank %d: wrote past the end of buffer %d", rank, i)
		}
	}
	if !c.InPlace && !bytes.Equal(m.in, m.before[0]) {
		return fmt.Errorf("rank %d: the input has changed", rank)
	}
	if c.Op.Reduces() {
		if len(m.out) == 0 || c.Op == schedule.Reduce && rank != c.Root {
			return nil
		}
		first := int64(0)
		if c.Op == schedule.ReduceScatter {
			first = int64(rank) * c.Count / int64(ranks)
		}
		if wrong, at := reduce.Check(m.out, c.Dtype, c.Redop, ranks, first); wrong != 0 {
			return fmt.Errorf("rank %d: %d of %d elements are wrong, the first is %d", rank, wrong, len(m.out)/c.Dtype.Size(), at)
		}
		return nil
	}
	if len(m.out) == 0 {
		return nil
	}
	want := make([]byte, len(m.out))
	block := int(c.Count) / ranks * c.Dtype.Size()
	switch c.Op {
	case schedule.Broadcast:
		stamp(want, c.Root, 0)
	case schedule.SendRecv:
		stamp(want, (rank+ranks-1)%ranks, 0)
	case schedule.Scatter:
		stamp(want, c.Root, rank*block)
	case schedule.AllToAll:
		for q := range ranks {
			stamp(want[q*block:][:block], q, rank*block)
		}
	default:
		for q := range ranks {
			stamp(want[q*block:][:block], q, 0)
		}
	}
	if !bytes.Equal(m.out, want) {
		at := 0
		for m.out[at] == want[at] {
			at++
		}
		return fmt.Errorf("rank %d: byte %d of %d is wrong", rank, at, len(want))
	}
	return nil
}

// runQueued queues two runs on the same buffers and waits once. Before each run, the device restores all
// buffers from a copy. So the result is right only if each run waits for the peers' earlier work, and
// no peer still uses a rank's buffers when its run has ended.
func (m *memory) runQueued(r *collectives.Rank, p *collectives.Program, c collectives.Case, ranks, rank int) error {
	m.fill(c, ranks, rank)
	saved := &memory{areas: slices.Clone(m.areas)}
	if err := saved.allocOnDevice(m.store); err != nil {
		return err
	}
	if err := saved.toDevice(); err != nil {
		return err
	}
	for _, a := range m.areas {
		if err := m.store.Put(a.device, bytes.Repeat([]byte{0x55}, len(a.device))); err != nil {
			return err
		}
	}
	for range 2 {
		for i, a := range m.areas {
			dst, src := unsafe.Pointer(&a.device[0]), unsafe.Pointer(&saved.areas[i].device[0])
			if err := m.store.Pass([]unsafe.Pointer{dst}, []unsafe.Pointer{src}, int64(len(a.device)), nil, 0); err != nil {
				return err
			}
		}
		if err := r.Queue(p, collectives.Buffers{In: m.address(m.in), Out: m.address(m.out), Work: m.address(m.work)}); err != nil {
			return err
		}
	}
	if err := r.Wait(); err != nil {
		return err
	}
	return errors.Join(m.fromDevice(), m.check(c, ranks, rank), saved.free())
}
