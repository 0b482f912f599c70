package collectives

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"busbw/collectives/transport"
)

// A modelMachine has a clock and a cable.
type modelMachine struct {
	uptime time.Duration // its clock at true time 0
	drift  float64       // seconds that its clock gains per second
	cable  time.Duration // one way, to the switch
}

func (m modelMachine) local(at time.Duration) time.Duration {
	return m.uptime + at + time.Duration(math.Round(m.drift*float64(at)))
}

func (m modelMachine) trueTime(local time.Duration) time.Duration {
	return time.Duration(math.Round(float64(local-m.uptime) / (1 + m.drift)))
}

// clockRead is the time that it takes to read a modelled clock.
const clockRead = 40 * time.Nanosecond

type modelMessage struct {
	data    []byte
	arrives time.Duration
}

// A modelRank is the clock and the link of a rank. Its true time advances only when it reads the clock or waits for a
// message, so no result depends on how goroutines are scheduled.
type modelRank struct {
	transport.Link // the methods that barriers do not call
	modelMachine
	global int
	peers  map[int]*modelRank
	inbox  map[int]chan modelMessage
	at     time.Duration
	pings  int

	reads        []time.Duration // true times
	beforeTokens int             // reads before it sent the first token
	afterTokens  int             // reads before it sent or received the last one
}

func (m *modelRank) now() time.Duration {
	read := m.at + clockRead/2
	m.at += clockRead
	m.reads = append(m.reads, read)
	return m.local(read)
}

func (m *modelRank) Send(peer int, p []byte) error {
	delay := m.cable + m.peers[peer].cable
	if len(p) == tokenBytes {
		m.afterTokens = len(m.reads)
		if m.beforeTokens == 0 {
			m.beforeTokens = len(m.reads)
		}
	} else {
		m.pings++
		if m.global < peer && m.pings%8 != 6 { // seven of eight pings wait in a queue, in one direction
			delay += 3 * time.Microsecond
		}
	}
	m.peers[peer].inbox[m.global] <- modelMessage{bytes.Clone(p), m.at + delay}
	return nil
}

func (m *modelRank) Recv(peer int, p []byte) error {
	select {
	case got := <-m.inbox[peer]:
		if len(got.data) != len(p) {
			return fmt.Errorf("a message of %d bytes, expected %d", len(got.data), len(p))
		}
		copy(p, got.data)
		m.at, m.afterTokens = max(m.at, got.arrives), len(m.reads)
		return nil
	case <-time.After(time.Minute):
		return fmt.Errorf("no message from rank %d", peer)
	}
}

func (*modelRank) WaitSent(int, uint64) error { return nil }
func (*modelRank) Poll() error                { return nil }

// runOnModel runs f on each rank of a team; nodes are their machines. Global ranks differ from team ranks.
func runOnModel(t *testing.T, machines []modelMachine, nodes []int, f func(me int, r *Rank, m *modelRank) error) {
	t.Helper()
	var abort transport.Abort
	global, models, hubs := make([]int, len(nodes)), map[int]*modelRank{}, map[int]*Hub{}
	for me, n := range nodes {
		global[me] = 2 * (len(nodes) - me)
		models[global[me]] = &modelRank{modelMachine: machines[n], global: global[me], peers: models, inbox: map[int]chan modelMessage{}}
		hubs[n] = NewHub(1, &abort)
		hubs[n].spins, hubs[n].useGosched = 1, true
	}
	for _, m := range models {
		for _, peer := range global {
			m.inbox[peer] = make(chan modelMessage, 16)
		}
	}
	var all sync.WaitGroup
	for me, n := range nodes {
		all.Go(func() {
			m := models[global[me]]
			r, err := NewRank(Team{Global: global, Node: nodes, Me: me}, hubs[n], NewWire(m, global[0]+1), &abort)
			if err == nil {
				err = f(me, r, m)
			}
			abort.Set(err)
		})
	}
	all.Wait()
	if err := abort.Err(); err != nil {
		t.Fatal(err)
	}
}

// modelMachines returns machines that are hours ahead of the first or behind it, and drift from it by up to drift.
func modelMachines(drift float64) []modelMachine {
	return []modelMachine{
		{30 * time.Hour, 0, 700},
		{71*time.Hour + 123_456_789, drift, 1100},
		{2*time.Hour + 987_654_321, -0.7 * drift, 500},
		{30*time.Hour + 17*time.Microsecond, 0.4 * drift, 1900},
		{30*time.Hour - 5*time.Microsecond, -0.2 * drift, 1300},
		{9 * time.Minute, 0.9 * drift, 900},
	}
}

func TestClockOffset(t *testing.T) {
	machines, nodes := modelMachines(0), []int{0, 1, 1, 2, 0, 3, 4, 5}
	runOnModel(t, machines, nodes, func(me int, r *Rank, m *modelRank) error {
		offset, known, err := r.ClockOffset(func() float64 { return m.now().Seconds() })
		want, isLeader := 0.0, slices.Index(nodes, nodes[me]) == me
		if isLeader {
			want = (machines[0].uptime - m.uptime).Seconds()
		}
		if known != isLeader || !(math.Abs(offset-want) < 1e-9) {
			t.Errorf("rank %d: offset %.9f s, known %t; want %.9f s, %t", me, offset, known, want, isLeader)
		}
		return err
	})
}

// A modelStart is one call of StartTogether, in true time.
type modelStart struct {
	arrived, learned, start, left time.Duration
	late                          time.Duration
	compared                      bool // it compared clocks
}

func (m *modelRank) startAt(r *Rank, at time.Duration) (modelStart, error) {
	m.at, m.reads, m.beforeTokens, m.afterTokens, m.pings = max(m.at, at), m.reads[:0], 0, 1, 0
	start, late, err := r.StartTogether(-1)
	if err != nil {
		return modelStart{}, err
	}
	return modelStart{arrived: m.reads[max(m.beforeTokens, 1)-1], learned: m.reads[m.afterTokens], start: m.trueTime(start),
		left: m.reads[len(m.reads)-1], late: late, compared: m.pings > 0}, nil
}

// startPeriod is the time between two starts on the model.
const startPeriod = 7 * time.Millisecond

// startsOnModel returns 2.1 s of starts, by round and rank. The ranks arrive in a random order. replier is a rank that
// sends its token last, as over TCP, or -1.
func startsOnModel(t *testing.T, machines []modelMachine, nodes []int, apart bool, replier int) [][]modelStart {
	rounds := make([][]modelStart, 300)
	for i := range rounds {
		rounds[i] = make([]modelStart, len(nodes))
	}
	runOnModel(t, machines, nodes, func(me int, r *Rank, m *modelRank) (err error) {
		r.KeepTime(m.now, apart)
		r.replies = me == replier
		random := rand.New(rand.NewPCG(1, uint64(me)))
		for i := 0; i < len(rounds) && err == nil; i++ {
			rounds[i][me], err = m.startAt(r, time.Duration(i)*startPeriod+time.Duration(random.IntN(20_000)))
		}
		return err
	})
	return rounds
}

// All ranks start at the last arrival plus the longest delay that one of them asks for. A rank asks for a quarter more
// after it was late, and otherwise for a 64th less.
func TestExactStart(t *testing.T) {
	const (
		rounding = 2 * time.Nanosecond
		drift    = 80e-6
		drifted  = 30 * time.Nanosecond // while the clocks are compared, which takes up to 370 µs
	)
	six := []int{0, 1, 1, 2, 0, 3, 4, 5}
	for name, c := range map[string]struct {
		machines  []modelMachine
		nodes     []int
		apart     bool
		replier   int
		tolerance time.Duration
	}{
		"few ranks of one process":  {modelMachines(0), make([]int, maxFlatBarrierRanks), false, -1, 0},
		"many ranks of one process": {modelMachines(0), make([]int, maxFlatBarrierRanks+1), false, -1, 0},
		"processes of one machine":  {slices.Repeat(modelMachines(0)[:1], 3), []int{0, 1, 1, 2}, false, -1, 0},
		"a slow link":               {slices.Repeat([]modelMachine{{cable: 150 * time.Microsecond}}, 2), []int{0, 1}, false, -1, 0},
		"six machines":              {modelMachines(0), six, true, -1, 2 * rounding},
		"six machines that drift":   {modelMachines(drift), six, true, -1, drifted},
		"the one ahead replies":     {modelMachines(drift), []int{0, 1}, true, 1, drifted},
		"the one behind replies":    {modelMachines(drift), []int{0, 2}, true, 1, drifted},
	} {
		t.Run(name, func(t *testing.T) {
			delays := slices.Repeat([]time.Duration{time.Microsecond}, len(c.nodes))
			for i, round := range startsOnModel(t, c.machines, c.nodes, c.apart, c.replier) {
				want, tolerance := time.Duration(0), c.tolerance
				for _, s := range round {
					want = max(want, s.arrived+slices.Max(delays))
				}
				if i < 3 { // the drift is known from the second comparison on
					tolerance += time.Duration(2 * c.machines[1].drift * float64(want))
				}
				for me, s := range round {
					waited := s.left - max(s.start, s.learned)
					isLateRight := (s.late - max(0, s.learned-s.start)).Abs() <= rounding
					if (s.start-want).Abs() > tolerance || !isLateRight || waited < -rounding || waited > clockRead {
						t.Fatalf("round %d, rank %d: %+v; want the start at %v ± %v", i, me, s, want, tolerance)
					}
					if s.late > 0 {
						delays[me] = min(delays[me]+delays[me]/4, 200*time.Microsecond)
					} else {
						delays[me] = max(delays[me]-delays[me]/64, 100*time.Nanosecond)
					}
				}
			}
		})
	}
}

// A comparison follows the first start after 10, 20, … 640 ms, and then after each 640 ms.
func TestWhenClocksAreCompared(t *testing.T) {
	for apart, want := range map[bool][]int{false: nil, true: {0, 3, 7, 14, 27, 51, 98, 191, 284}} {
		var got []int
		for i, round := range startsOnModel(t, slices.Repeat(modelMachines(0)[:1], 2), []int{0, 1}, apart, -1) {
			if round[1].compared {
				got = append(got, i)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("apart %t: compared in rounds %d, want %d", apart, got, want)
		}
	}
}

// Clocks that were declared equal may differ, as in a time namespace.
func TestNoRankWaitsForAWrongClock(t *testing.T) {
	for ahead, waits := range map[time.Duration]bool{9 * time.Millisecond: true, 11 * time.Millisecond: false} {
		runOnModel(t, []modelMachine{{}, {uptime: ahead}}, []int{0, 1}, func(me int, r *Rank, m *modelRank) error {
			r.KeepTime(m.now, false)
			s, err := m.startAt(r, 0)
			if me == 0 && (s.left > s.learned) != waits {
				t.Errorf("beside a clock that is %v ahead: %+v", ahead, s)
			}
			return err
		})
	}
}
