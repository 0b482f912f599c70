//go:build linux && cgo

package rdma

// #include "verbs.h"
import "C"

import (
	"errors"
	"fmt"
	"math"
	"math/bits"
	"time"

	"busbw/collectives/transport"
)

// Pair is one end of a connection for link tests, which measure what perftest does. The active end calls Run for
// each round of a test. The passive end calls Serve once and receives its commands over the pair itself.
type Pair struct {
	cfg            PairConfig
	dev            *Device
	q              *queues
	hello          Hello
	peer           Hello
	memory         []byte  // control slots, then source and target
	controlRegion  *Region // control slots
	data           *Region // source and target
	orderedRegion  *Region // the target again, without relaxed ordering
	peerOrderedKey uint32  // rkey of the peer's orderedRegion, or 0
	source         []byte  // part of data; nil for GPU memory
	target         []byte
	inbox          []command
	filledQPs      int        // see FilledQPs
	preemption     Preemption // of the last round

	idleSince time.Time     // zero just after a completion
	timeout   time.Duration // limit on the idle time
	probedAt  time.Time     // when the peer's device was probed; zero once it has answered
	probeMark uint64        // sends of the command queue pair that must complete to answer the probe
}

// NewPair creates one end of a pair.
func NewPair(d *Device, cfg PairConfig) (*Pair, error) {
	if err := cfg.normalize(); err != nil {
		return nil, err
	}
	p := &Pair{cfg: cfg, dev: d, timeout: cfg.Dead}
	if err := p.build(); err != nil {
		p.Close()
		return nil, fmt.Errorf("link test with rank %d: %w", cfg.Peer, err)
	}
	return p, nil
}

// commandDepth is the depth of the queue pair that carries commands.
const commandDepth = 2 * signalInterval

func (p *Pair) build() (err error) {
	c := p.cfg
	// Provide four times the depth in receives, so that reposting late does not stall the sender. An RNR NAK costs
	// 0.64 ms.
	sends, recvs := max(c.Depth, 2*signalInterval)+signalInterval, 4*c.Depth
	if p.q, err = newQueues(p.dev, c.QPs+1, c.QPs*(sends+recvs)+2*commandDepth); err != nil {
		return err
	}
	slots := roundToPage(commandDepth*(slabSlotSize+recvSlotSize) + c.QPs*sends*slabSlotSize)
	half := c.QPs * roundToPage(c.MaxSize)
	size := slots
	if c.Memory == nil {
		size += 2 * half
	}
	if p.memory, err = mapMemory(size); err != nil {
		return err
	}
	if p.controlRegion, err = p.dev.Register(p.memory[:slots]); err != nil {
		return err
	}
	p.data = c.Memory
	if p.data == nil {
		if p.data, err = p.dev.Register(p.memory[slots:]); err != nil {
			return err
		}
		p.source, p.target = p.memory[slots:slots+half], p.memory[slots+half:]
	} else if p.data.Size < uint64(2*half) {
		return fmt.Errorf("the region of %d bytes is too small: %d queue pairs with messages of %d bytes need %d", p.data.Size,
			c.QPs, c.MaxSize, 2*half)
	}
	p.hello = p.dev.hello(c.Rank, c.Peer)
	p.hello.MTU = min(p.hello.MTU, uint8(bits.Len(uint(c.MTU/256)))) // enum ibv_mtu
	p.hello.Chunk, p.hello.Window = 1, 1                             // unused, but must be valid
	p.hello.Addr, p.hello.Size, p.hello.RKey = p.data.Addr+uint64(half), uint64(half), p.data.RKey
	rest := p.memory[:slots:slots]
	for lane := range c.QPs + 1 {
		if lane == c.QPs {
			sends, recvs = commandDepth, commandDepth
		}
		x, err := p.q.add(sends, recvs)
		if err != nil {
			return err
		}
		x.slab, x.slabKey = take(&rest, sends*slabSlotSize), p.controlRegion.LKey
		p.hello.QPs = append(p.hello.QPs, x.start)
		if lane == 0 {
			p.hello.ECE = p.q.ece(0)
		}
		if lane == c.QPs {
			x.recvAddr, x.recvKey, x.stride, x.slots = address(take(&rest, recvs*recvSlotSize)), p.controlRegion.LKey, recvSlotSize, x.recvs
			if err := p.q.postRecvs(lane, x.recvs); err != nil {
				return err
			}
		}
	}
	return nil
}

// Hello returns the connection data for the other end.
func (p *Pair) Hello() []byte { return p.hello.Encode() }

// Buffers returns the memory that this end sends from and receives into, or nil for PairConfig.Memory.
func (p *Pair) Buffers() (source, target []byte) { return p.source, p.target }

// FilledQPs returns how many queue pairs, from the first on, brought data to this end in the last round.
func (p *Pair) FilledQPs() int { return p.filledQPs }

// Offsets returns where in PairConfig.Memory a queue pair's messages leave and arrive.
func (p *Pair) Offsets(v Verb, qp int) (from, into int64) {
	isRead := v == Read // it copies the peer's target to this end's source
	return int64(p.laneAddress(qp, isRead) - p.data.Addr), int64(p.laneAddress(qp, !isRead) - p.data.Addr)
}

// Connect connects to the other end, given the result of its Hello. Tests may run once both ends have connected.
func (p *Pair) Connect(hello []byte) error {
	h, err := ParseHello(hello)
	if err != nil {
		return p.peerError(err)
	}
	mtu, err := negotiate(p.hello, h)
	if err != nil {
		return p.peerError(err)
	}
	if h.Size != p.hello.Size {
		return p.peerError(fmt.Errorf("%d bytes of buffer here, %d there", p.hello.Size, h.Size))
	}
	p.peer = h
	for lane := range h.QPs {
		if err := p.q.connect(lane, p.hello, h, lane, mtu); err != nil {
			return p.peerError(err)
		}
	}
	return nil
}

// Attributes queries the queue pairs that carry data.
func (p *Pair) Attributes() ([]Attributes, error) { return p.q.attributes(0, p.cfg.QPs) }

func (p *Pair) peerError(err error) error {
	return &transport.LinkError{Rank: p.cfg.Rank, Peer: p.cfg.Peer, Link: transport.LinkVerbs, Addr: gidString(p.peer.GID), Err: err}
}

func (p *Pair) sendCommand(o command) error {
	lane := p.cfg.QPs
	for p.q.freeSends(lane) == 0 {
		if err := p.wait(); err != nil {
			return err
		}
	}
	slot, d := p.q.slabSlot(lane, commandSize)
	o.encode(slot)
	d.op = C.RV_WR_SEND
	if err := p.q.enqueue(lane, d, 0, true); err != nil {
		return p.peerError(err)
	}
	return p.flush()
}

func (p *Pair) flush() error {
	if err := p.q.flush(); err != nil {
		return p.peerError(err)
	}
	return nil
}

// recvCommand waits for the next command, which must be of kind a or b.
func (p *Pair) recvCommand(a, b commandKind) (command, error) {
	for len(p.inbox) == 0 {
		if err := p.wait(); err != nil {
			return command{}, err
		}
	}
	o := p.inbox[0]
	p.inbox = p.inbox[1:]
	if o.kind != a && o.kind != b {
		return o, p.peerError(fmt.Errorf("the peer sent command %d; expected %d or %d", o.kind, a, b))
	}
	return o, nil
}

// wait processes completions. If there are none, it checks for timeouts and aborts.
func (p *Pair) wait() error {
	ws, err := p.q.poll(pollsPerCall)
	if seen, err := p.handleCompletions(ws, err); seen || err != nil {
		return err
	}
	idle, err := p.checkIdle()
	if err != nil || rest(idle) {
		return err
	}
	return p.q.sleep(linkTestPoll, func() (bool, error) { return p.handleCompletions(p.q.poll(1)) })
}

// checkIdle returns the time since the last completion, or an error if the wait must end.
func (p *Pair) checkIdle() (time.Duration, error) {
	if first := p.cfg.Abort.Err(); first != nil {
		return 0, p.peerError(fmt.Errorf("%w: %v", transport.ErrAborted, first))
	}
	now := time.Now()
	if p.idleSince.IsZero() {
		p.idleSince = now
	}
	idle := now.Sub(p.idleSince)
	if idle < yieldFor {
		return idle, nil
	}
	if e := p.dev.FatalEvent(); e != nil {
		return 0, p.peerError(e)
	}
	if idle > p.timeout {
		return 0, p.peerError(fmt.Errorf("%w: no completion for %.1f s on %s", ErrDead, idle.Seconds(), p.dev))
	}
	if idle > probeInterval && p.timeout != noTimeout {
		return idle, p.probePeer(now)
	}
	return idle, nil
}

// probePeer detects a dead peer within seconds, however long the test takes. It posts an empty write, which the
// peer's device acknowledges by itself. It uses the command queue pair, where the write does not queue behind test
// messages.
func (p *Pair) probePeer(now time.Time) error {
	lane := p.cfg.QPs
	x := &p.q.qps[lane]
	switch {
	case p.probedAt.IsZero() || x.done >= p.probeMark && now.Sub(p.probedAt) > probeInterval:
		p.probedAt = now
		if p.q.freeSends(lane) > 0 {
			if err := p.q.enqueue(lane,
				C.struct_rv_desc{op: C.RV_WR_WRITE, raddr: C.uint64_t(p.peer.Addr), rkey: C.uint32_t(p.peer.RKey)}, 0, true); err != nil {
				return p.peerError(err)
			}
		}
		p.probeMark = x.posted
		return p.flush()
	case x.done < p.probeMark && now.Sub(p.probedAt) > p.cfg.Dead:
		return p.peerError(fmt.Errorf("%w: nothing was acknowledged for %.1f s on %s", ErrDead, now.Sub(p.probedAt).Seconds(), p.dev))
	}
	return nil
}

// maxByteTime is the time per byte on the slowest link that counts as alive: 250 kB/s, as in emulation on a busy
// machine.
const maxByteTime = 4 * time.Microsecond

const noTimeout = time.Duration(math.MaxInt64)

// setTimeout sets the idle timeout, given how many messages of t may pass before the next completion.
func (p *Pair) setTimeout(messages int, t Test) {
	p.timeout = p.cfg.Dead + time.Duration(min(int64(messages)*int64(t.Size), 1<<40))*maxByteTime
}

// handleCompletions processes the result of a poll and reports whether it had any completions.
func (p *Pair) handleCompletions(ws []C.struct_rv_wc, err error) (bool, error) {
	if err != nil {
		return false, p.peerError(err)
	}
	for i := range ws {
		if err := p.handleCompletion(&ws[i]); err != nil {
			return false, err
		}
	}
	return len(ws) > 0, nil
}

// handleCompletion processes one work completion.
func (p *Pair) handleCompletion(w *C.struct_rv_wc) error {
	id := uint64(w.wr_id)
	lane := int(id >> 48 & 0x7fff)
	x := &p.q.qps[lane]
	if lane < p.cfg.QPs || id&idRecv != 0 { // the answer to a probe is not progress
		p.idleSince, p.probedAt = time.Time{}, time.Time{}
	}
	switch {
	case w.status != 0:
		c := p.q.failure(w, p.peer.GID)
		c.GPU = p.data.gpu()
		return p.peerError(p.dev.withEventCause(c))
	case id&idRecv == 0:
		x.done = widen(id>>idShift, x.done)
	case lane < p.cfg.QPs:
		x.received++
	default:
		at := int(x.recvAddr-address(p.memory)) + int(x.received%x.recvs)*recvSlotSize
		o, err := parseCommand(p.memory[at:at+min(recvSlotSize, int(w.byte_len))], p.cfg.MaxSize)
		if err != nil {
			return p.peerError(err)
		}
		p.inbox = append(p.inbox, o)
		x.received++
		if err := p.q.postRecvs(lane, 1); err != nil {
			return p.peerError(err)
		}
	}
	return nil
}

// Close releases the pair's resources.
func (p *Pair) Close() error {
	var errs []error
	if p.q != nil {
		errs = append(errs, p.q.close())
	}
	errs = append(errs, p.orderedRegion.Close())
	if p.data != p.cfg.Memory {
		errs = append(errs, p.data.Close())
	}
	errs = append(errs, p.controlRegion.Close())
	if p.memory != nil && errors.Join(errs...) == nil {
		errs = append(errs, unmapMemory(p.memory))
	}
	return errors.Join(errs...)
}
