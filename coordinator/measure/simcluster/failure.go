package simcluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"busbw/coordinator/launch"
)

// run lets a command take its time, and returns the error with which the history ends the launch meanwhile.
func (s *session) run(ctx context.Context, kind string, takes time.Duration) error {
	t := s.cluster.history
	if s.failure != nil {
		return s.failure
	}
	end := t.now() + takes
	first := t.find(func(e *Event) bool { return s.disturbs(e, kind, end) })
	if first != nil {
		end, s.failure = s.replay(kind, max(first.At, s.checked), end)
	}
	if err := t.sleep(ctx, end-t.now()); err != nil {
		s.failure = err
	}
	s.checked = end
	return s.failure
}

// disturbs reports whether an event may end the launch during a command that lasts until end.
func (s *session) disturbs(e *Event, kind string, end time.Duration) bool {
	if e.At > end {
		return false
	}
	takesPart := slices.ContainsFunc(e.Nodes, func(node int) bool { return slices.Contains(s.nodes, node) })
	switch e.Kind {
	case Death, Restart:
		return takesPart && e.At > s.checked
	case Partition:
		return takesPart && e.End() > s.checked
	case Stall:
		return e.End() > s.checked
	case Crash:
		return takesPart && isMeasuring(kind)
	case OwnError:
		return s.uses(e.Path, kind)
	}
	return false
}

func isMeasuring(kind string) bool { return kind == launch.KindBatch || kind == launch.KindStreamTime }

// uses reports whether a command runs on a path.
func (s *session) uses(p Path, kind string) bool {
	if p == OwnStreams {
		return kind == launch.KindStreamStart
	}
	return kind == launch.KindBatch && s.current.NCCL == nil && (p == OwnCollectives || s.current.Islands != nil)
}

// replay feeds a real launch.Job with what the workers send from a time on, so that the error is the one that package
// launch makes of it. It returns that error and its time, or when the command is done; not before end.
func (s *session) replay(kind string, from, end time.Duration) (time.Duration, error) {
	t := s.cluster.history
	job := launch.NewJob(s.spec.Nodes, launch.DefaultTimeouts)
	job.Ask(0, kind, Forever)
	contact := slices.Repeat([]time.Duration{from}, len(s.nodes)) // the last between the coordinator and each worker
	reported := make([]bool, len(s.nodes))
	for at := from; ; at += launch.AliveInterval {
		if t.active(Stall, anyone, at) != nil {
			continue
		}
		job.Tick(at - from)
		settled := at >= end
		for i, node := range s.nodes {
			if t.active(Partition, node, at) != nil {
				settled = false
				continue
			}
			e := s.nextEvent(i, kind, at, at-contact[i])
			if e.Error != nil {
				settled = false
			}
			if e.Error == nil || !reported[i] {
				job.Step(at-from, e)
			} else {
				job.Step(at-from, launch.Event{Node: i, Kind: launch.EventAlive})
			}
			if reported[i] = reported[i] || e.Error != nil; !reported[i] {
				contact[i] = at
			}
		}
		if settled && !slices.Contains(reported, true) || job.Err() != nil {
			s.outages += at - from - job.Awake()
			return at, job.Err()
		}
	}
}

// nextEvent returns what the coordinator receives from the launch's node i, which has not heard from it for a time.
func (s *session) nextEvent(i int, kind string, at, quiet time.Duration) launch.Event {
	t, node := s.cluster.history, s.nodes[i]
	e := launch.Event{Node: i, Kind: launch.EventLost, Error: &launch.Fault{Node: i, Rank: -1, Peer: -1}}
	own := t.find(func(e *Event) bool {
		reportsIt := e.AtOnce || i == 0
		return e.Kind == OwnError && e.At <= at && s.uses(e.Path, kind) && reportsIt
	})
	switch {
	case t.killed(node, s.checked, at):
		e.Error.Text, e.Error.Unreachable = "its worker ended the connection (killed, or its machine is down)", true
	case quiet > launch.BaseOwnerTimeout:
		e.Error.Text = fmt.Sprintf("its runner was stopped: its coordinator was silent for %s", launch.BaseOwnerTimeout)
		e.Error.Orphaned = true
	case isMeasuring(kind) && t.active(Crash, node, at) != nil:
		e.Error.Text = "its runner was killed by signal 7 (bus error)"
	case own != nil:
		e.Kind, e.Error.Text = launch.EventFailed, fmt.Sprintf("simulated error in busbw's %s", own.Path)
	default:
		return launch.Event{Node: i, Kind: launch.EventAlive}
	}
	return e
}
