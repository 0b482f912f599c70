package collectives

import (
	"errors"
	"time"
)

// TraceEvent is one instruction that a rank executed in a traced run.
type TraceEvent struct {
	What     string // "combine", "send to", "wait for", …, as in errors
	Peer     int    // global rank, or -1
	Chunk    int    // -1 for none or several
	Step     int    // schedule steps completed afterwards
	Bytes    int64
	From, To time.Duration // since the start of the run
}

// The values of TraceEvent.What by which a send is matched with its receive. Results store them, so they must not change.
const (
	TraceSend    = "send to"
	TraceReceive = "receive from"
	TraceReduce  = "reduce from"
)

// traceRecorder records when each instruction of a traced run starts.
type traceRecorder struct {
	starts []time.Duration
	now    func() time.Duration
}

// ErrQueued is returned by Trace on a device, where the rank does not see when queued work finishes.
var ErrQueued = errors.New("GPU work is queued asynchronously, so ranks cannot time individual steps")

// Trace calls StartTogether and Run, and returns the timeline of the rank's instructions. All members must call it.
// Work stealing is disabled, so each rank executes its own steps.
func (r *Rank) Trace(p *Program, b Buffers) ([]TraceEvent, error) {
	if r.dev != nil {
		return nil, ErrQueued
	}
	w := &traceRecorder{starts: make([]time.Duration, 0, len(p.code)+1), now: r.clock.now}
	start, _, err := r.StartTogether(-1)
	if err != nil {
		return nil, err
	}
	r.tracing = w
	err = r.Run(p, b)
	r.tracing = nil
	if err != nil {
		return nil, err
	}
	w.starts = append(w.starts, w.now())
	all := make([]TraceEvent, len(p.code))
	for i := range all {
		in := &p.code[i]
		m := TraceEvent{
			What:  in.code.verb(),
			Peer:  -1,
			Chunk: int(in.chunk),
			Step:  int(in.steps),
			Bytes: in.size,
			From:  w.starts[i] - start,
			To:    w.starts[i+1] - start,
		}
		if in.code == opTask {
			m.Bytes = p.tasks[in.task].size
		}
		if in.peer >= 0 {
			m.Peer = r.team.Global[in.peer]
		}
		all[i] = m
	}
	return all, nil
}
