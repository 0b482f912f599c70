//go:build linux && cgo

package rdma

// #include "verbs.h"
import "C"

import (
	"errors"
	"fmt"
	"time"

	"busbw/collectives/transport"
)

// probeInterval is how long a wait is idle before it probes the peer.
const probeInterval = time.Second

// progress processes completions and posts blocked sends. seen reports whether there were any completions.
func (l *Link) progress(polls int) (seen bool, err error) {
	if l.broken != nil {
		return false, l.broken
	}
	for {
		ws, err := l.q.poll(polls)
		if err != nil {
			return seen, l.fail(l.peerError(nil, err))
		}
		for i := range ws {
			if err := l.handleCompletion(&ws[i]); err != nil {
				return seen, err
			}
		}
		seen = seen || len(ws) > 0
		if len(ws) < batch {
			break
		}
		polls = 1
	}
	if seen {
		return true, l.resume()
	}
	return false, nil
}

// progressAll is like progress, but also progresses the other links of the bundle. seen refers to this link.
func (l *Link) progressAll(polls int) (seen bool, err error) {
	for _, o := range l.siblings {
		if _, err := o.progress(1); err != nil {
			return false, l.fail(err)
		}
	}
	return l.progress(polls)
}

// resume retries the sends of blocked peers.
func (l *Link) resume() error {
	n := len(l.blocked)
	for _, p := range l.blocked[:n] {
		p.blocked = false
		if err := l.postQueued(p); err != nil { // may block the peer again
			return err
		}
	}
	l.blocked = append(l.blocked[:0], l.blocked[n:]...)
	return nil
}

// handleCompletion processes one work completion.
func (l *Link) handleCompletion(w *C.struct_rv_wc) error {
	id := uint64(w.wr_id)
	i := int(id >> 48 & 0x7fff)
	x := &l.q.qps[i]
	p := x.peer
	if w.status != 0 {
		return l.fail(l.rootCause(w))
	}
	if id&idRecv == 0 {
		x.done = widen(id>>idShift, x.done)
		p.acked[x.lane] = widen(id, p.acked[x.lane])
		return nil
	}
	var err error
	if w.opcode == C.RV_WC_RECV_IMM {
		err = p.rx.arrive(x.lane, uint32(w.imm_data))
	} else {
		slot := l.memory[x.recvAddr-l.localRegion.Addr+uint64(x.received)*recvSlotSize:]
		var c control
		if c, err = parseControl(slot[:min(recvSlotSize, int(w.byte_len))]); err == nil {
			if err = p.tx.applyControl(c); err == nil && p.unposted < len(p.spans) && !p.blocked {
				p.blocked = true
				l.blocked = append(l.blocked, p)
			}
		}
	}
	if err != nil {
		return l.fail(l.peerError(p, err))
	}
	x.received = (x.received + 1) % x.recvs
	if owed := (x.received + x.recvs - x.reposted) % x.recvs; owed >= repostBatch {
		if err := l.q.postRecvs(i, owed); err != nil {
			return l.fail(l.peerError(p, err))
		}
	}
	return nil
}

// fail records the first error, which breaks the link for good, and returns it.
func (l *Link) fail(err error) error {
	if l.broken == nil {
		l.broken = err
	}
	return l.broken
}

// rootCause finds the cause of a failed completion. A flush error is only a consequence, so it polls briefly for
// another error, and then checks the device's events.
func (l *Link) rootCause(w *C.struct_rv_wc) error {
	c, p := l.failure(w)
	for end := time.Now().Add(20 * time.Millisecond); c.Flushed() && time.Now().Before(end); {
		ws, err := l.q.poll(pollsPerCall)
		if err != nil {
			break
		}
		for i := range ws {
			if ws[i].status != 0 && ws[i].status != statusFlushed {
				c, p = l.failure(&ws[i])
				break
			}
		}
	}
	return l.peerError(p, l.q.dev.withEventCause(c))
}

func (l *Link) failure(w *C.struct_rv_wc) (*Completion, *peer) {
	p := l.q.qps[uint64(w.wr_id)>>48&0x7fff].peer
	c := l.q.failure(w, p.gid)
	c.GPU = l.gpu
	return c, p
}

// waiter holds the state of one wait for a peer.
type waiter struct {
	l     *Link
	p     *peer
	since time.Time // start of the idle period; zero if it has not begun
}

func (l *Link) newWaiter(p *peer) waiter { return waiter{l: l, p: p} }

// step makes progress, or lets a little time pass.
func (w *waiter) step() error {
	l := w.l
	seen, err := l.progressAll(pollsPerCall)
	if err != nil {
		return err
	}
	if seen {
		w.since, w.p.probedAt = time.Time{}, time.Time{}
		return nil
	}
	if first := l.cfg.Abort.Err(); first != nil {
		return l.peerError(w.p, fmt.Errorf("%w: %v", transport.ErrAborted, first))
	}
	now := time.Now()
	if w.since.IsZero() {
		w.since = now
	}
	idle := now.Sub(w.since)
	if rest(idle) {
		return nil
	}
	if idle > probeInterval {
		if err := l.probe(w.p, now); err != nil {
			return err
		}
	}
	if e := l.q.dev.FatalEvent(); e != nil {
		return l.fail(l.peerError(w.p, e))
	}
	if err := l.q.sleep(sleepFor, func() (bool, error) { return l.progressAll(1) }, l.siblings...); err != nil {
		return l.fail(l.peerError(nil, err))
	}
	return nil
}

// probe checks that the peer's device is alive by posting an empty write on each queue pair. The device
// acknowledges it without the peer's process. Thus a slow peer is never declared dead, and a dead one is detected
// even if nothing is being sent to it or the device retries forever.
func (l *Link) probe(p *peer, now time.Time) error {
	if !p.probedAt.IsZero() {
		answered := true
		for lane, mark := range p.probeMarks {
			answered = answered && l.q.qps[p.base+lane].done >= mark
		}
		if !answered {
			if gone := now.Sub(p.probedAt); gone > l.cfg.Dead {
				return l.fail(l.peerError(p,
					fmt.Errorf("%w: nothing was acknowledged for %.1f s on %s: "+
						"the peer or its port is down, the path is broken, or the two sides disagree on the MTU, "+
						"the GID or the P_Key", ErrDead, gone.Seconds(), l.q.dev)))
			}
			return nil
		}
		if now.Sub(p.probedAt) < probeInterval {
			return nil
		}
	}
	p.probedAt = now
	for lane := range p.probeMarks {
		x := &l.q.qps[p.base+lane]
		if l.q.freeSends(p.base+lane) > 0 { // the requests in a full queue serve as the probe
			if err := l.q.enqueue(p.base+lane,
				C.struct_rv_desc{op: C.RV_WR_WRITE, raddr: C.uint64_t(p.remoteRing), rkey: C.uint32_t(p.remoteKey)}, p.tx.seq,
				true); err != nil {
				return l.fail(l.peerError(p, err))
			}
		}
		p.probeMarks[lane] = x.posted
	}
	return l.flush()
}

// Poll makes progress without waiting.
func (l *Link) Poll() error {
	_, err := l.progress(1)
	return err
}

// Close calls Drain and releases the link's resources.
func (l *Link) Close() error {
	err := l.Drain()
	return errors.Join(err, l.free())
}

// Drain waits until all sent data has arrived. It returns at once if the link or the run has failed.
func (l *Link) Drain() error {
	for _, p := range l.peers {
		w := l.newWaiter(p)
		for p.unposted < len(p.spans) || p.completedChunks() < p.tx.seq {
			if l.broken != nil || l.cfg.Abort.Err() != nil {
				return nil
			}
			if err := w.step(); err != nil {
				return err
			}
		}
	}
	return nil
}
