//go:build linux && cgo

package gpu

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"
	"unsafe"

	"busbw/collectives"
	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/collectives/transport"
	"busbw/worker/gpu/gputest"
)

// skippingRank is a rank that skips its waits for other ranks if on is set.
type skippingRank struct {
	*RankContext
	on bool
}

func (d *skippingRank) After(other collectives.Device, step int32) error {
	if d.on {
		return nil
	}
	return d.RankContext.After(other.(*skippingRank).RankContext, step)
}
func (d *skippingRank) Record(lead collectives.Recorder) error {
	return d.RankContext.Record(lead.(*skippingRank).RankContext)
}

// team runs a small AllReduce on GPUs, for tests of details that the conformance suite does not see.
type team struct {
	ranks []*collectives.Rank
	bufs  []collectives.Buffers
	progs []*collectives.Program
	gpus  []*skippingRank
	took  time.Duration // duration of the last run
}

const teamCount = 5000

func newTeam(t *testing.T, n, recordings int, skipping ...int) *team {
	t.Helper()
	old := runtime.GOMAXPROCS(n + 2)
	t.Cleanup(func() { runtime.GOMAXPROCS(old) })
	hub := collectives.NewHub(n, new(transport.Abort))
	var global []int
	for i := range n {
		global = append(global, i)
	}
	sched, err := schedule.New(schedule.AllReduce, "ring", schedule.Params{Ranks: n})
	ok(t, err)
	m := &team{}
	for i, q := range rankStores(t, n, true) {
		m.gpus = append(m.gpus, &skippingRank{q.RankContext, slices.Contains(skipping, i)})
		r, err := collectives.NewRank(collectives.Team{Global: global, Me: i}, hub, nil, hub.Abort)
		ok(t, err)
		r.On(m.gpus[i])
		r.Replay(recordings)
		m.ranks = append(m.ranks, r)
	}
	c := collectives.Case{Op: schedule.AllReduce, Dtype: reduce.Float, Redop: reduce.Sum, Count: teamCount, Schedule: sched}
	m.progs, m.bufs = make([]*collectives.Program, n), make([]collectives.Buffers, n)
	ok(t, m.each(func(i int) (err error) {
		if m.progs[i], err = m.ranks[i].Compile(c); err != nil {
			return err
		}
		_, _, work := m.progs[i].Needs()
		in, err := m.gpus[i].Alloc(4 * teamCount)
		if err != nil {
			return err
		}
		out, err := m.gpus[i].Alloc(4 * teamCount)
		if err != nil {
			return err
		}
		w, err := m.gpus[i].Alloc(max(work, 4))
		m.bufs[i] = collectives.Buffers{In: in.Span(0, in.Size()), Out: out.Span(0, out.Size()), Work: w.Span(0, work)}
		return err
	}))
	return m
}

func (m *team) each(do func(i int) error) error {
	errs := make([]error, len(m.ranks))
	var all sync.WaitGroup
	for i := range m.ranks {
		all.Go(func() { errs[i] = do(i) })
	}
	all.Wait()
	return errors.Join(errs...)
}

var errWrongElements = errors.New("wrong elements")

// run fills the buffers, runs and validates. It returns the run's number of driver calls.
func (m *team) run(turn int) (calls int, err error) {
	return m.runBy(turn, func() error {
		return m.each(func(i int) error { return m.ranks[i].Run(m.progs[i], m.bufs[i]) })
	})
}

// runFirst is run with one rank as far ahead as its waits allow. Lazy streams start only when someone waits for them,
// so all ranks queue their work, and the others wait after this one has finished.
func (m *team) runFirst(turn, first int) error {
	_, err := m.runBy(turn, func() error {
		queued := m.each(func(i int) error { return m.ranks[i].Queue(m.progs[i], m.bufs[i]) })
		return errors.Join(queued, m.ranks[first].Wait(), m.each(func(i int) error { return m.ranks[i].Wait() }))
	})
	return err
}

// runBy is run with a function that starts the collective on all ranks and waits for it.
func (m *team) runBy(turn int, launch func() error) (calls int, err error) {
	n := len(m.ranks)
	ready := m.each(func(i int) error {
		return errors.Join(m.gpus[i].Set(m.bufs[i].Out, 0xa5), m.gpus[i].Fill(m.bufs[i].In, reduce.Input(reduce.Float, reduce.Sum, n, (i+turn)%n, 0, 4*teamCount)))
	})
	before, began := driverCalls(), time.Now()
	err = errors.Join(ready, launch())
	calls, m.took = driverCalls()-before, time.Since(began)
	want := reduce.Result(reduce.Float, reduce.Sum, n, 0, 4*teamCount)
	return calls, errors.Join(err, m.each(func(i int) error {
		wrong, first, err := m.gpus[i].Check(m.bufs[i].Out, want, 4)
		if wrong > 0 {
			err = fmt.Errorf("rank %d: %d %w, the first %d", i, wrong, errWrongElements, first)
		}
		return err
	}))
}

// driverCalls returns the fake driver's call count, and live the number of contexts, streams, events, modules,
// allocations and graphs that are not freed.
func driverCalls() int { return counted(driverError("", -1)) }
func live() int        { return counted(driverError("", -2)) }

func counted(err error) int {
	var e *Error
	if errors.As(err, &e) {
		n, _ := strconv.Atoi(e.Name)
		return n
	}
	return 0
}

// The fake driver exposes a missing wait: its streams and graphs keep only declared dependencies. On streams, the test
// chooses the order, so every run is wrong. In a graph the fake chooses, and some orders give the right result.
func TestMissingWaitIsFound(t *testing.T) {
	const turns = 8
	for _, c := range []struct {
		recordings            int
		skipping              []int
		leastWrong, mostWrong int // runs
	}{
		{0, nil, 0, 0},
		{0, []int{1}, turns, turns},
		{0, []int{0, 1, 2}, turns, turns},
		{1, nil, 0, 0},
		{1, []int{1}, 1, turns},
		{1, []int{0, 1, 2}, 1, turns},
	} {
		t.Run(fmt.Sprintf("%d recordings, ranks %v", c.recordings, c.skipping), func(t *testing.T) {
			if !onFake(t, "FAKECUDA_DEVICES=3", "FAKECUDA_LAZY=1") {
				return
			}
			m, wrong := newTeam(t, 3, c.recordings, c.skipping...), 0
			for turn := range turns {
				if err := m.runFirst(turn, 1); errors.Is(err, errWrongElements) {
					wrong++
				} else {
					ok(t, err)
				}
			}
			if wrong < c.leastWrong || wrong > c.mostWrong {
				t.Errorf("%d of %d runs were wrong, want %d to %d", wrong, turns, c.leastWrong, c.mostWrong)
			}
		})
	}
}

// The fake driver runs independent nodes of a graph in varying order: of three copies to one place, each can be the last.
func TestGraphOrderVaries(t *testing.T) {
	if !onFake(t, "FAKECUDA_DEVICES=1", "FAKECUDA_LAZY=1") {
		return
	}
	ranks := rankStores(t, 3, true)
	lead := ranks[0].RankContext
	cells := memory(t, lead.s, []byte{0, 1, 2, 0xff})
	target := cells.Span(3, 1)
	for _, r := range ranks {
		ok(t, r.Record(lead))
	}
	for i, r := range ranks {
		source := cells.Span(int64(i), 1)
		ok(t, r.Pass([]unsafe.Pointer{unsafe.Pointer(&target[0])}, []unsafe.Pointer{unsafe.Pointer(&source[0])}, 1, nil, 0))
	}
	ok(t, errors.Join(ranks[1].Kept(), ranks[2].Kept()))
	graph, err := lead.Recording()
	ok(t, err)
	var wasLast [3]int
	for range 64 {
		last := make([]byte, 1)
		ok(t, errors.Join(graph.Replay(), lead.Get(last, target)))
		wasLast[last[0]]++
	}
	ok(t, graph.Close())
	if slices.Contains(wasLast[:], 0) {
		t.Errorf("the copies were last %v times", wasLast)
	}
}

// A replay takes two driver calls and two context calls, whatever the number of ranks and steps. New buffers need a
// new recording, and results follow the current inputs.
func TestRecordedRunsTakeFewCalls(t *testing.T) {
	if !onFake(t, "FAKECUDA_DEVICES=4") {
		return
	}
	const n = 4
	queued, recorded := newTeam(t, n, 0), newTeam(t, n, 1)
	var calls [2]int
	for turn := range 3 {
		for i, m := range []*team{queued, recorded} {
			var err error
			if calls[i], err = m.run(turn); err != nil {
				t.Fatal(err)
			}
		}
	}
	t.Logf("AllReduce of %d ranks by a ring: %d driver calls queued, %d recorded", n, calls[0], calls[1])
	if calls[1] != 4 || calls[0] < 2*n*2*(n-1) {
		t.Errorf("%d and %d driver calls", calls[0], calls[1])
	}
	if k, err := recorded.ranks[0].Replays(); k != 1 || err != nil {
		t.Errorf("%d recordings, %v", k, err)
	}
	swapped := recorded.bufs[2]
	recorded.bufs[2].In, recorded.bufs[2].Out = swapped.Out, swapped.In
	if many, err := recorded.run(0); err != nil || many < calls[0]/2 {
		t.Errorf("other buffers: %d calls, %v; want that they are not taken for those recorded", many, err)
	}
	recorded.bufs[2] = swapped
	if few, err := recorded.run(1); err != nil || few != calls[1] {
		t.Errorf("the first buffers again: %d calls, %v", few, err)
	}
	for _, r := range recorded.ranks {
		ok(t, r.Forget())
	}
}

// A driver error on any rank during capture ends the capture but not the run, which continues without graphs.
func TestRefusedWhileRecording(t *testing.T) {
	for _, knob := range []string{
		"FAKECUDA_CAPTURE=1", "FAKECUDA_CAPTURE=2", "FAKECUDA_CAPTURE=3", "FAKECUDA_CAPTURE=6", "FAKECUDA_CAPTURE=11", "FAKECUDA_CAPTURE=17",
		"FAKECUDA_FAIL=cuGraphLaunch:1:719", "FAKECUDA_FAIL=cuGraphLaunch:2:719",
	} {
		t.Run(knob, func(t *testing.T) {
			if !onFake(t, "FAKECUDA_DEVICES=3", knob) {
				return
			}
			m := newTeam(t, 3, 2)
			for turn := range 4 {
				if _, err := m.run(turn); err != nil {
					t.Fatalf("run %d: %v", turn, err)
				}
			}
			if n, why := m.ranks[0].Replays(); n != 0 || why == nil {
				t.Errorf("%d recordings, %v", n, why)
			}
		})
	}
}

// Queued runs keep their order without a wait, also where replays alternate with runs on the ranks' own streams.
// Each run reduces the result of the one before.
func TestQueuedRunsStayInOrder(t *testing.T) {
	for _, c := range []struct {
		recordings int
		fail       string
	}{{0, ""}, {1, ""}, {2, ""}, {2, "cuGraphLaunch:4:2"}, {2, "cuGraphInstantiateWithFlags:2:2"}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			if !onFake(t, "FAKECUDA_DEVICES=3", "FAKECUDA_LAZY=1", "FAKECUDA_FAIL="+c.fail) {
				return
			}
			const n, runs = 3, 10
			m := newTeam(t, n, c.recordings)
			value := func(x float32) []byte { return binary.LittleEndian.AppendUint32(nil, math.Float32bits(x)) }
			ok(t, m.each(func(i int) error { return m.gpus[i].Fill(m.bufs[i].In, value(1)) }))
			before := gputest.Waits()
			ok(t, m.each(func(i int) error {
				b := m.bufs[i]
				for range runs {
					if err := m.ranks[i].Queue(m.progs[i], b); err != nil {
						return err
					}
					b.In, b.Out = b.Out, b.In
				}
				return m.ranks[i].Wait()
			}))
			// Recording takes a wait of each rank, and one for the first replay.
			if got, want := gputest.Waits()-before, n+c.recordings*(n+1); c.fail == "" && got != want {
				t.Errorf("%d waits, want %d", got, want)
			}
			for i := range n {
				if wrong, _, err := m.gpus[i].Check(m.bufs[i].In, value(float32(math.Pow(n, runs))), 4); wrong != 0 || err != nil {
					t.Errorf("rank %d: %d wrong elements, %v", i, wrong, err)
				}
			}
		})
	}
}

// A run can end while ranks record a graph.
func TestCloseDuringCapture(t *testing.T) {
	if !onFake(t) {
		return
	}
	lead, err := device(t, 0).NewRankContext()
	ok(t, err)
	other, err := device(t, 1).NewRankContext()
	ok(t, errors.Join(err, lead.Record(lead), other.Record(lead)))
	ok(t, errors.Join(lead.Close(), other.Close()))
}
