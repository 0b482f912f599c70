//go:build linux && cgo

package rdma

// #include "verbs.h"
import "C"

import (
	"fmt"
	"runtime"
	"syscall"
	"time"
	"unsafe"
)

// Run runs one round of a test against the other end, which must be in Serve. It returns times in seconds.
//
// A bandwidth test has one time: the duration of the round, in the slower direction, divided by the number of
// messages. A latency test has one time per message. As in perftest, that is half the round trip of a write or
// send, and the whole round trip of a read.
func (p *Pair) Run(t Test) ([]float64, error) {
	if err := t.check(p.cfg.MaxSize); err != nil {
		return nil, err
	}
	if t.PollsMemory() && p.target == nil {
		return nil, p.peerError(fmt.Errorf("write latency is measured by polling memory, and the CPU cannot poll GPU memory: use send"))
	}
	p.filledQPs = t.filledQPs(p.cfg.QPs, true)
	if err := p.prepare(t, t.Latency || t.Bidirectional); err != nil {
		return nil, err
	}
	key, err := p.orderedTargetKey(t)
	if err != nil {
		return nil, err
	}
	if err := p.sendCommand(command{kind: commandTest, test: t, key: key}); err != nil {
		return nil, err
	}
	ready, err := p.recvCommand(commandReady, commandReady)
	if err != nil {
		return nil, err
	}
	p.peerOrderedKey = ready.key
	defer func() { p.timeout = p.cfg.Dead }()
	if t.Latency {
		times, err := p.pingpong(t, true)
		if err != nil {
			return nil, err
		}
		_, err = p.recvCommand(commandDone, commandDone)
		return times, err
	}
	own, err := p.stream(t, true)
	if err != nil {
		return nil, err
	}
	if t.Bidirectional {
		p.setTimeout(t.Count, t) // all of the peer's messages may still be in flight, and they raise no completion here
	}
	o, err := p.recvCommand(commandDone, commandDone)
	if err != nil {
		return nil, err
	}
	p.preemption = preemptionOf(own, o.sent, t.Count)
	return []float64{max(own.took, o.sent.took).Seconds() / float64(t.Count)}, nil
}

// Preemption describes the last round of a bandwidth test.
func (p *Pair) Preemption() Preemption { return p.preemption }

// End makes the other end's Serve return.
func (p *Pair) End() error {
	if err := p.sendCommand(command{kind: commandEnd}); err != nil {
		return err
	}
	x := &p.q.qps[p.cfg.QPs]
	for x.done < x.posted {
		if err := p.wait(); err != nil {
			return err
		}
	}
	return nil
}

// Serve runs the tests that the other end requests, until that end calls End.
func (p *Pair) Serve() error {
	for {
		p.timeout = noTimeout // the other end may pause between tests
		o, err := p.recvCommand(commandTest, commandEnd)
		p.timeout = p.cfg.Dead
		if err != nil || o.kind == commandEnd {
			return err
		}
		t := o.test
		p.filledQPs = t.filledQPs(p.cfg.QPs, false)
		if err := p.prepare(t, true); err != nil {
			return err
		}
		p.peerOrderedKey = o.key
		key, err := p.orderedTargetKey(t)
		if err != nil {
			return err
		}
		if err := p.sendCommand(command{kind: commandReady, key: key}); err != nil {
			return err
		}
		var sent sendTime
		switch {
		case t.Latency && t.Verb == Read: // the device serves reads by itself
		case t.Latency:
			_, err = p.pingpong(t, false)
		default:
			sent, err = p.stream(t, t.Bidirectional)
		}
		if err != nil {
			return err
		}
		if err := p.sendCommand(command{kind: commandDone, sent: sent}); err != nil {
			return err
		}
	}
}

// orderedTargetKey returns the rkey that the peer must use in a write latency test, or 0 for the usual one. This
// end detects messages by polling their last byte, so the target must not use relaxed ordering; perftest does the
// same.
func (p *Pair) orderedTargetKey(t Test) (uint32, error) {
	if t.Verb != Write || !t.Latency || p.target == nil || p.dev.Settings.RelaxedOrdering == 0 {
		return 0, nil
	}
	if p.orderedRegion == nil || p.orderedRegion.Size < uint64(t.Size) {
		if err := p.orderedRegion.Close(); err != nil {
			return 0, p.peerError(err)
		}
		var err error
		if p.orderedRegion, err = p.dev.registerOrdered(p.target[:t.Size]); err != nil {
			return 0, p.peerError(err)
		}
	}
	return p.orderedRegion.RKey, nil
}

// prepare clears the byte that a ping-pong polls, and posts the receives of a send test.
func (p *Pair) prepare(t Test, receives bool) error {
	if p.target != nil && t.Latency {
		p.target[t.Size-1] = 0
	}
	if t.Verb != SendRecv || !receives {
		return nil
	}
	for lane := range p.cfg.QPs {
		x := &p.q.qps[lane]
		x.recvAddr, x.recvKey, x.stride, x.slots = p.laneAddress(lane, true), p.data.LKey, uint32(t.Size), 1
		x.received, x.reposted = 0, 0
		n := p.laneMessages(t, lane)
		x.recvsTotal = uint32(n)
		if err := p.q.postRecvs(lane, uint32(min(n, int(x.recvs)))); err != nil {
			return p.peerError(err)
		}
		x.recvsPosted = uint32(min(n, int(x.recvs)))
	}
	return nil
}

// laneMessages returns how many messages of a round a queue pair carries.
func (p *Pair) laneMessages(t Test, lane int) int {
	if t.Latency {
		if lane > 0 {
			return 0
		}
		return t.Count
	}
	return (t.Count + p.cfg.QPs - 1 - lane) / p.cfg.QPs
}

// laneAddress returns the address of a queue pair's part of the source or target.
func (p *Pair) laneAddress(lane int, target bool) uint64 {
	half := p.hello.Size
	a := p.data.Addr + uint64(lane)*(half/uint64(p.cfg.QPs))
	if target {
		a += half
	}
	return a
}

// message returns the work request of a test.
func (p *Pair) message(t Test, lane int) C.struct_rv_desc {
	d := C.struct_rv_desc{laddr: C.uint64_t(p.laneAddress(lane, false)), lkey: C.uint32_t(p.data.LKey), len: C.uint32_t(t.Size),
		raddr: C.uint64_t(p.peer.Addr + uint64(lane)*(p.peer.Size/uint64(p.cfg.QPs))), rkey: C.uint32_t(p.peer.RKey)}
	switch t.Verb {
	case Write:
		d.op = C.RV_WR_WRITE
		if t.Latency && p.peerOrderedKey != 0 {
			d.rkey = C.uint32_t(p.peerOrderedKey)
		}
	case Read:
		d.op = C.RV_WR_READ
	case SendRecv:
		d.op = C.RV_WR_SEND
	}
	// The CPU copies inline data, so a test in GPU memory sends none. That can raise the latency of its short messages.
	if t.Latency && t.Verb != Read && t.Size <= p.q.qps[lane].inline && p.target != nil {
		d.flags = C.RV_F_INLINE
	}
	return d
}

// signalsAll reports whether every message is signaled, as perftest does for long ones. A freed queue entry is then
// reused at once.
func signalsAll(t Test) bool { return t.Size > 8<<10 }

// messagesPerCompletion returns how many messages may pass before a completion is seen.
func (p *Pair) messagesPerCompletion(t Test) int {
	n := p.cfg.QPs
	if !signalsAll(t) {
		n *= signalInterval
	}
	if t.Bidirectional {
		n *= 2
	}
	return n
}

// stream runs one round of a bandwidth test. If send is set, it keeps the send queues full. It also consumes the
// receives that prepare posted. It returns the time from the first post to the last send completion.
func (p *Pair) stream(t Test, send bool) (sendTime, error) {
	if !send && t.Verb != SendRecv {
		return sendTime{}, nil // the device serves reads and writes by itself
	}
	n := p.cfg.QPs
	s := (*C.struct_rv_stream)(C.calloc(1, C.sizeof_struct_rv_stream)) // C memory, because it holds C pointers between calls
	defer C.free(unsafe.Pointer(s))
	lanes := (*C.struct_rv_lane)(C.calloc(C.size_t(n), C.sizeof_struct_rv_lane))
	defer C.free(unsafe.Pointer(lanes))
	s.cq, s.lane, s.lanes, s.depth, s.every = p.q.cq, lanes, C.uint32_t(n), C.uint32_t(p.cfg.Depth), signalInterval
	if signalsAll(t) {
		s.every = 1
	}
	for i := range unsafe.Slice(lanes, n) {
		l, x := &unsafe.Slice(lanes, n)[i], &p.q.qps[i]
		l.qp, l.posted, l.done = x.c, C.uint64_t(x.posted), C.uint64_t(x.done)
		if send {
			l.send, l.left = p.message(t, i), C.uint32_t(p.laneMessages(t, i))
			l.send.id = C.uint64_t(uint64(i) << 48)
		}
		if x.received < x.recvsTotal {
			l.total, l.given, l.received, l.room = C.uint32_t(x.recvsTotal), C.uint32_t(x.recvsPosted), C.uint32_t(x.received),
				C.uint32_t(x.recvs)
			l.recv_id, l.recv_addr, l.recv_len, l.recv_key = C.uint64_t(idRecv|uint64(i)<<48), C.uint64_t(x.recvAddr),
				C.uint32_t(x.stride), C.uint32_t(x.recvKey)
		}
	}
	p.idleSince = time.Time{}
	p.setTimeout(p.messagesPerCompletion(t), t)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	C.rv_stream_start(s)
	for seen := s.seen; ; seen = s.seen {
		r := C.rv_stream(s, C.long(linkTestPoll))
		if s.seen != seen {
			p.idleSince, p.probedAt = time.Time{}, time.Time{}
		}
		switch {
		case r == 1:
			for i, l := range unsafe.Slice(lanes, n) {
				x := &p.q.qps[i]
				x.posted, x.done, x.recvsPosted, x.received = uint64(l.posted), uint64(l.done), x.recvsTotal, x.recvsTotal
			}
			if !send {
				return sendTime{}, nil
			}
			sent := sendTime{took: time.Duration(s.took)}
			if p.dev.Rail.HCA.PCI != "" { // on Soft-RoCE, it is the device that preempts the thread
				sent.unseen = time.Duration(s.absence.unseen)
			}
			return sent, nil
		case r == 0:
			if _, err := p.checkIdle(); err != nil {
				return sendTime{}, err
			}
		case r == -1: // a failed completion, or one of the command queue pair
			if err := p.handleCompletion(&s.wc[s.at-1]); err != nil {
				return sendTime{}, err
			}
		case r == -2:
			return sendTime{}, p.peerError(fmt.Errorf("%s: cannot poll the completion queue", p.dev.Rail))
		default:
			return sendTime{}, p.peerError(fmt.Errorf("cannot post a message: %w", syscall.Errno(-1000-r)))
		}
	}
}

// pingpong runs one round of a latency test. The side with first set sends first and returns the times.
func (p *Pair) pingpong(t Test, first bool) ([]float64, error) {
	x := &p.q.qps[0]
	size := C.size_t(unsafe.Sizeof(C.struct_rv_pingpong{}))
	s := (*C.struct_rv_pingpong)(C.calloc(1, size+C.size_t(t.Count)*8)) // C memory, followed by the times
	defer C.free(unsafe.Pointer(s))
	s.qp, s.send, s.count = x.c, p.message(t, 0), C.uint32_t(t.Count)
	s.ns = (*C.uint64_t)(unsafe.Add(unsafe.Pointer(s), size))
	if first {
		s.first = 1
	}
	factor := 0.5
	switch t.Verb {
	case Write:
		s.watch = (*C.uint8_t)(unsafe.Pointer(&p.target[t.Size-1]))
	case Read:
		s.read, factor = 1, 1
	case SendRecv:
		s.again_sge = C.struct_rv_sge{addr: C.uint64_t(x.recvAddr), length: C.uint32_t(x.stride), lkey: C.uint32_t(x.recvKey)}
		s.again = C.struct_rv_recv_wr{wr_id: C.uint64_t(idRecv), num_sge: 1}
		s.again_left = C.uint32_t(x.recvsTotal - x.recvsPosted)
	}
	if p.source != nil {
		s.source = (*C.uint8_t)(unsafe.Pointer(&p.source[t.Size-1]))
	}
	// A completion covers everything that was posted earlier on its queue pair.
	s.send.id = C.uint64_t(x.posted & idMask << idShift)
	p.idleSince = time.Time{}
	p.setTimeout(2, t)
	for at := s.i; ; at = s.i {
		switch r := C.rv_pingpong(s, C.long(linkTestPoll)); r {
		case 1:
			x.recvsPosted, x.received = x.recvsTotal, x.recvsTotal
			return pingpongSeconds(s, factor), p.drainSends(x)
		case 0:
			if s.i != at {
				p.idleSince = time.Time{}
			}
			// Never sleep here. A write raises no event, so the other end would see its answer late and sleep too,
			// and so on forever.
			idle, err := p.checkIdle()
			if err != nil {
				return nil, err
			}
			// Do not yield either until the peer seems to be in trouble. Where kernel threads do the device's work,
			// yielding delayed them by 2 ms.
			if idle > 100*time.Millisecond {
				syscall.Syscall(syscall.SYS_SCHED_YIELD, 0, 0, 0)
			}
		case -1, -2: // a failed completion, or one of another queue pair
			if err := p.handleCompletion(&s.wc); err != nil {
				return nil, err
			}
		default:
			return nil, p.peerError(fmt.Errorf("cannot post a message: %w", syscall.Errno(-1000-r)))
		}
	}
}

// drainSends waits until a queue pair's send queue is empty.
func (p *Pair) drainSends(x *qp) error {
	if err := p.q.enqueue(0, C.struct_rv_desc{op: C.RV_WR_WRITE, raddr: C.uint64_t(p.peer.Addr), rkey: C.uint32_t(p.peer.RKey)},
		0, true); err != nil {
		return p.peerError(err)
	}
	if err := p.flush(); err != nil {
		return err
	}
	for x.done < x.posted {
		if err := p.wait(); err != nil {
			return err
		}
	}
	return nil
}

// pingpongSeconds returns the measured times in seconds, multiplied by factor.
func pingpongSeconds(s *C.struct_rv_pingpong, factor float64) []float64 {
	if s.first == 0 {
		return nil
	}
	out := make([]float64, s.count)
	for i, ns := range unsafe.Slice(s.ns, s.count) {
		out[i] = float64(ns) / 1e9 * factor
	}
	return out
}
