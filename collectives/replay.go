package collectives

import (
	"errors"
	"fmt"
	"sync/atomic"
	"unsafe"

	"busbw/collectives/schedule"
	"busbw/collectives/waits"
)

// Recorder is a Device that can record queued work and replay it with one call, like a CUDA graph. Launching a
// small task costs more than running it.
type Recorder interface {
	Device
	// Record starts capturing queued work into lead's recording instead of executing it. The lead starts first,
	// with itself as the argument. Earlier work is complete by then.
	Record(lead Recorder) error
	// Kept ends the capture on a device other than the lead.
	Kept() error
	// Recording ends the capture on the lead, and returns the work of all devices.
	Recording() (Recording, error)
}

// Recording is the captured work of all local ranks. The leading rank replays it.
type Recording interface {
	Replay() error
	Close() error
}

// replayControl coordinates recording and replay among the members of a team.
type replayControl struct {
	decision atomic.Uint64 // written by the first member: run<<3 | a decide constant
	added    atomic.Uint64 // total number of parts that other members have recorded
}

const (
	decideQueue  = iota + 1 // each member queues its own program
	decideRecord            // each member records its own program
	decideRetry             // the recording is unusable: queue the program as the next run
	decideDone              // the replay has completed the run, or is queued
)

// savedRecording is a recording of one program on one set of buffers. The first member holds it.
type savedRecording struct {
	p         *Program
	base      [][schedule.Work + 1]unsafe.Pointer // by local rank
	recording Recording
}

// replayState is a rank's state for recording and replaying runs.
type replayState struct {
	maxRecordings int               // 0 disables recording
	recordings    []*savedRecording // only at the first member
	recorded      uint64            // the value that replayControl.added must reach
	recordErr     error             // why recording has stopped
	onOwnQueues   bool              // members have queued runs on their own devices since the last replay
}

// Replay enables recording, if all members are on devices in this process. A program is recorded when it first runs
// on a set of buffers, and replayed on later runs, for up to limit sets. All members must call Replay with the same
// limit before the first run, and Forget before they free the buffers.
func (r *Rank) Replay(limit int) {
	if _, ok := r.dev.(Recorder); ok && len(r.shared.ranks) == len(r.team.Global) && len(r.shared.ranks) > 1 {
		r.maxRecordings = limit
	}
}

// Replaying reports whether Replay has enabled recording. All members give the same answer.
func (r *Rank) Replaying() bool { return r.maxRecordings > 0 }

// Forget frees all recordings.
func (r *Rank) Forget() (err error) {
	for _, k := range r.recordings {
		if cerr := k.recording.Close(); err == nil {
			err = cerr
		}
	}
	r.recordings = nil
	return err
}

// Replays returns the number of recordings, and the error that stopped recording, if any. Only the team's first
// member has them.
func (r *Rank) Replays() (int, error) { return len(r.recordings), r.recordErr }

// awaitDecision waits until the first member has made one of the given decisions for this run.
func (r *Rank) awaitDecision(wanted ...uint64) (uint64, error) {
	r.waits.Wait(waits.Peer)
	defer r.waits.End()
	w := backoff{r: r}
	for i := 0; ; i++ {
		if c := r.shared.replayCtl.decision.Load(); c>>3 == r.run {
			for _, x := range wanted {
				if c&7 == x {
					r.waitingFor.Store(0)
					return x, nil
				}
			}
		}
		if i < r.hub.spins {
			continue
		}
		if err := w.wait(); err != nil {
			return 0, err
		}
	}
}

func (r *Rank) decide(c uint64) { r.shared.replayCtl.decision.Store(r.run<<3 | c) }

// runRecorded runs the program as one recording of all members' parts. The first member leads: once all have
// arrived, it decides what to do, and it alone launches the recording.
func (r *Rank) runRecorded(p *Program) error {
	r.self.progress.Store(progressAt(r.run, 0))
	if r.local != 0 {
		return r.followRecording(p)
	}
	for q := range r.shared.ranks[1:] {
		if err := r.awaitPeer(int32(q+1), progressAt(r.run, 0)); err != nil {
			return err
		}
	}
	k := r.findRecording(p)
	dev := r.dev.(Recorder)
	fallback := uint64(decideQueue) // the decision if the replay fails
	if k == nil {
		if r.recordErr == nil && len(r.recordings) < r.maxRecordings {
			if err := r.drainQueued(); err != nil {
				return err
			}
			r.recordErr = dev.Record(dev)
		}
		if r.recordErr != nil || len(r.recordings) >= r.maxRecordings {
			r.decide(decideQueue)
			return r.runOnDevice(p)
		}
		r.queuing = false
		r.decide(decideRecord)
		if err := r.execute(p); err != nil {
			return err
		}
		if err := r.awaitRecorded(); err != nil {
			return err
		}
		recording, err := dev.Recording()
		if err != nil {
			r.recordErr = err
			r.decide(decideRetry)
			r.run++
			return r.runOnDevice(p)
		}
		k = &savedRecording{p, r.bufferBases(), recording}
		r.recordings = append(r.recordings, k)
		fallback = decideRetry
	}
	if err := r.queueAfterMembers(); err != nil {
		return err
	}
	if err := k.recording.Replay(); err != nil { // none of the work has run
		if err := r.drainQueued(); err != nil { // earlier replays use the recordings
			return err
		}
		r.recordErr = errors.Join(err, r.Forget())
		r.decide(fallback)
		if fallback == decideRetry {
			r.run++
		}
		return r.runOnDevice(p)
	}
	if err := r.endReplay(); err != nil {
		return err
	}
	r.decide(decideDone)
	return nil
}

// replayedMark is the mark with which the first member ends a queued replay.
const replayedMark = 1

// endReplay waits for a replay or, in a queued run, marks its end for the other members' devices.
func (r *Rank) endReplay() error {
	if r.queuing {
		return r.dev.Mark(replayedMark)
	}
	return r.dev.Drain()
}

// drainQueued waits for earlier queued runs. A recording cannot depend on work outside it, so the run that is
// recorded is never queued.
func (r *Rank) drainQueued() error {
	if !r.queuing {
		return nil
	}
	return r.dev.Drain()
}

// queueAfterMembers orders a replay after the runs that other members have queued on their own devices.
func (r *Rank) queueAfterMembers() error {
	if !r.queuing || !r.onOwnQueues {
		return nil
	}
	r.onOwnQueues = false
	for q := 1; q < len(r.shared.ranks); q++ {
		if err := r.dev.After(r.shared.ranks[q].dev, 0); err != nil {
			return err
		}
	}
	return nil
}

// followRecording is runRecorded for the other members.
func (r *Rank) followRecording(p *Program) error {
	c, err := r.awaitDecision(decideQueue, decideRecord, decideDone)
	switch {
	case err != nil:
		return err
	case c == decideDone && r.queuing:
		return r.dev.After(r.shared.ranks[0].dev, replayedMark)
	case c == decideDone:
		return nil
	case c == decideQueue:
		return r.runOnDevice(p)
	}
	if err := r.drainQueued(); err != nil {
		return err
	}
	r.queuing = false
	dev := r.dev.(Recorder)
	if err := dev.Record(r.shared.ranks[0].dev.(Recorder)); err != nil {
		return err
	}
	if err := r.execute(p); err != nil {
		return err
	}
	if err := dev.Kept(); err != nil {
		return err
	}
	r.shared.replayCtl.added.Add(1)
	if c, err = r.awaitDecision(decideRetry, decideDone); err == nil && c == decideRetry {
		r.run++
		return r.runOnDevice(p)
	}
	return err
}

// awaitRecorded waits until every other member has recorded its part.
func (r *Rank) awaitRecorded() error {
	r.recorded += uint64(len(r.shared.ranks) - 1)
	w := backoff{r: r}
	for r.shared.replayCtl.added.Load() < r.recorded {
		r.waits.Wait(waits.Peer)
		if err := w.wait(); err != nil {
			return err
		}
	}
	r.waits.End()
	r.waitingFor.Store(0)
	return nil
}

func (r *Rank) bufferBases() (all [][schedule.Work + 1]unsafe.Pointer) {
	for i := range r.shared.ranks {
		all = append(all, r.shared.ranks[i].base)
	}
	return all
}

// findRecording returns the recording of p on the members' current buffers, or nil.
func (r *Rank) findRecording(p *Program) *savedRecording {
next:
	for _, k := range r.recordings {
		if k.p != p {
			continue
		}
		for i := range k.base {
			if k.base[i] != r.shared.ranks[i].base {
				continue next
			}
		}
		return k
	}
	return nil
}

// wrapReplayError adds a remedy to an error from a recorded or replayed run.
func wrapReplayError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w (in a CUDA graph; --no-graph disables graphs)", err)
}
