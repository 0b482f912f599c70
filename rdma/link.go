//go:build linux && cgo

package rdma

// #include "verbs.h"
import "C"

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"busbw/collectives/transport"
)

// Link carries spans between a rank and its peers over RC queue pairs. It implements transport.Link.
//
// To set it up, call NewLink on both sides, exchange the results of Hello over the control plane, and pass them to
// Connect. Data may flow once every rank has connected. Registered buffers are sent and received without a copy.
type Link struct {
	cfg               LinkConfig
	q                 *queues
	split             bool
	adaptiveThreshold uint64 // longer writes carry no immediate data; a separate write follows
	peers             []*peer
	byRank            []*peer // indexed by rank
	regions           []*Region
	lastRegion        *Region // cache of the last lookup
	memory            []byte  // send slabs, receive slots, bounce buffers and rings
	localRegion       *Region // memory without the rings
	siblings          []*Link // the other links of its Bundle, which a wait also progresses
	blocked           []*peer // peers with sends that did not fit
	bounce            bounceBuffers
	gpu               bool // some regions are GPU memory
	broken            error
}

// peer is the connection to one rank.
type peer struct {
	rank      int
	base      int // index of its first queue pair
	hello     Hello
	addr      string
	gid       [16]byte
	connected bool

	tx          sender
	rx          receiver
	inbox       []byte
	inboxRegion *Region // registration of inbox
	remoteRing  uint64  // address of the peer's inbox
	remoteKey   uint32
	slots       SlotRing // the peer's slots

	spans           []outSpan // spans before first are complete; those before unposted are posted
	first, unposted int
	done            uint64    // total spans whose buffers may be reused
	acked           []uint64  // per queue pair: its chunks below this number are complete
	completed       uint64    // last result of completedChunks
	controlDue      bool      // a control message must be sent
	blocked         bool      // listed in Link.blocked
	probeMarks      []uint64  // per queue pair: sends that must complete to answer the probe
	probedAt        time.Time // zero if no probe is outstanding
}

// outSpan is a span to send.
type outSpan struct {
	p      []byte
	sent   int
	end    uint64 // the connection's chunk count after the span's last chunk
	copied bool   // the whole span was copied when it was posted
	more   bool   // the span continues in the next one and does not count by itself
	slot   uint64 // number of the piece in the peer's slots, from 1; 0 for the byte stream
	offset uint64 // within that slot
}

// bounceBuffers hold copies of long payloads from unregistered memory, one chunk per slot. A slot is free once its
// chunk has completed.
type bounceBuffers struct {
	mem  []byte
	key  uint32
	slot int // bytes per slot
	used []bounceUse
	next int
}

// bounceUse is the last use of a bounce buffer, which is free once seq chunks to p have completed.
type bounceUse struct {
	p   *peer
	seq uint64
}

const bounceSlots = 8

// NewLink creates a rank's queue pairs and buffers. The link is not connected yet.
func NewLink(d *Device, cfg LinkConfig) (*Link, error) {
	if err := cfg.normalize(); err != nil {
		return nil, err
	}
	l := &Link{cfg: cfg, split: d.Settings.Split, adaptiveThreshold: ^uint64(0)}
	if d.usesAdaptiveRouting() {
		l.adaptiveThreshold = uint64(d.Settings.ARThreshold)
	}
	if err := l.build(d); err != nil {
		l.free()
		return nil, fmt.Errorf("rank %d: %w", cfg.Rank, err)
	}
	return l, nil
}

func (l *Link) build(d *Device) (err error) {
	qps := d.Settings.QPs
	sh := l.cfg.params(qps)
	entries, slabs := 0, 0
	for lane := range qps {
		s, r := queueSizes(sh.window, uint64(l.cfg.Window), qps, lane)
		entries += s + r
		slabs += s*slabSlotSize + r*recvSlotSize
	}
	n := len(l.cfg.Peers)
	if l.q, err = newQueues(d, max(1, n*qps), max(1, n*entries)); err != nil {
		return err
	}
	l.bounce.slot = int(sh.chunk)
	head := roundToPage(n*slabs + bounceSlots*l.bounce.slot)
	if l.memory, err = mapMemory(head + n*roundToPage(l.cfg.Ring)); err != nil {
		return err
	}
	if l.localRegion, err = d.Register(l.memory[:head]); err != nil {
		return err
	}
	rest, rings := l.memory[:head:head], l.memory[head:]
	l.bounce.mem, l.bounce.key = take(&rest, bounceSlots*l.bounce.slot), l.localRegion.LKey
	l.bounce.used = make([]bounceUse, bounceSlots)
	for _, rank := range l.cfg.Peers {
		p := &peer{rank: rank, base: len(l.q.qps), acked: make([]uint64, qps), probeMarks: make([]uint64, qps), rx: newReceiver(sh)}
		p.inbox, rings = rings[:l.cfg.Ring:l.cfg.Ring], rings[roundToPage(l.cfg.Ring):]
		if p.inboxRegion, err = d.Register(p.inbox); err != nil { // separately, so that the peer's key opens nothing else
			return err
		}
		l.peers = append(l.peers, p)
		p.hello = d.hello(l.cfg.Rank, rank)
		p.hello.Chunk, p.hello.Window = uint32(sh.chunk), uint32(sh.window)
		p.hello.Addr, p.hello.Size, p.hello.RKey = p.inboxRegion.Addr, p.inboxRegion.Size, p.inboxRegion.RKey
		for lane := range qps {
			s, r := queueSizes(sh.window, uint64(l.cfg.Window), qps, lane)
			x, err := l.q.add(s, r)
			if err != nil {
				return err
			}
			x.peer, x.lane = p, lane
			x.slab, x.slabKey = take(&rest, s*slabSlotSize), l.localRegion.LKey
			x.recvAddr, x.recvKey, x.stride, x.slots = l.localRegion.Addr+uint64(head-len(rest)), l.localRegion.LKey, recvSlotSize, x.recvs
			take(&rest, r*recvSlotSize)
			if err := l.q.postRecvs(p.base+lane, x.recvs); err != nil {
				return err
			}
			p.hello.QPs = append(p.hello.QPs, x.start)
			if lane == 0 {
				p.hello.ECE = l.q.ece(p.base)
			}
		}
		if rank >= len(l.byRank) {
			l.byRank = append(l.byRank, make([]*peer, rank+1-len(l.byRank))...)
		}
		l.byRank[rank] = p
	}
	return nil
}

// Hello returns the connection data for a peer.
func (l *Link) Hello(rank int) ([]byte, error) {
	p, err := l.peer(rank)
	if err != nil {
		return nil, err
	}
	return p.hello.Encode(), nil
}

// Connect connects to a peer, given the result of its Hello.
func (l *Link) Connect(rank int, hello []byte) error {
	p, err := l.peer(rank)
	if err != nil {
		return err
	}
	h, err := ParseHello(hello)
	if err != nil {
		return l.peerError(p, err)
	}
	p.gid, p.addr = h.GID, gidString(h.GID)
	if h.LinkLayer == linkInfiniBand {
		p.addr = fmt.Sprintf("LID %d", h.LID)
	}
	mtu, err := negotiate(p.hello, h)
	if err != nil {
		return l.peerError(p, err)
	}
	if h.Size < minRing || h.Size%ringAlign != 0 || uint64(h.Chunk) > h.Size || h.Chunk%ringAlign != 0 || int(h.Window) > l.cfg.Window {
		return l.peerError(p, fmt.Errorf("the peer offers a ring of %d bytes with messages of %d and a window of %d; "+
			"the local window is %d messages", h.Size, h.Chunk, h.Window, l.cfg.Window))
	}
	p.tx = sender{streamParams: streamParams{ring: h.Size, chunk: min(uint64(h.Chunk), uint64(l.bounce.slot)),
		window: uint64(h.Window), qps: uint64(len(h.QPs))}}
	p.remoteRing, p.remoteKey = h.Addr, h.RKey
	p.slots, p.tx.slots = h.Slots, uint64(h.Slots.Count)
	for lane := range h.QPs {
		if err := l.q.connect(p.base+lane, p.hello, h, lane, mtu); err != nil {
			return l.peerError(p, err)
		}
	}
	p.connected = true
	return nil
}

// Register registers host memory, so that spans in it are transferred without a copy. Peers can then write to all
// of it, so register only the buffers of collectives. Close the region or the link before unmapping the memory.
func (l *Link) Register(mem []byte) (*Region, error) { return l.use(l.q.dev.Register(mem)) }

// use adds a new region of the link's device. Regions are found by address, so one that overlaps another is closed.
func (l *Link) use(r *Region, err error) (*Region, error) {
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(l.regions, r.overlaps) {
		return nil, errors.Join(fmt.Errorf("rank %d: cannot use %d bytes at %#x: %w", l.cfg.Rank, r.Size, r.Addr, ErrOverlap), r.Close())
	}
	r.link = l
	l.regions = append(l.regions, r)
	l.gpu = l.gpu || r.gpu()
	return r, nil
}

// forget undoes use.
func (l *Link) forget(r *Region) {
	l.regions = slices.DeleteFunc(l.regions, func(o *Region) bool { return o == r })
	l.lastRegion, r.link = nil, nil
}

// onGPU returns the region of GPU memory that contains b, or nil.
func (l *Link) onGPU(b []byte) *Region {
	if !l.gpu {
		return nil
	}
	if r := l.region(address(b), uint64(len(b))); r != nil && r.gpu() {
		return r
	}
	return nil
}

// region returns the registered region that contains a range, or nil.
func (l *Link) region(addr, n uint64) *Region {
	if l.lastRegion != nil && l.lastRegion.contains(addr, n) {
		return l.lastRegion
	}
	for _, r := range l.regions {
		if r.contains(addr, n) {
			l.lastRegion = r
			return r
		}
	}
	return nil
}

// Attributes queries the queue pairs to a peer.
func (l *Link) Attributes(rank int) ([]Attributes, error) {
	p, err := l.peer(rank)
	if err != nil {
		return nil, err
	}
	return l.q.attributes(p.base, len(p.acked))
}

func (l *Link) peer(rank int) (*peer, error) {
	if rank < 0 || rank >= len(l.byRank) || l.byRank[rank] == nil {
		return nil, &transport.LinkError{Rank: l.cfg.Rank, Peer: rank, Link: transport.LinkVerbs,
			Err: errors.New("not one of the peers that the link was opened for")}
	}
	return l.byRank[rank], nil
}

func (l *Link) peerError(p *peer, err error) error {
	if p == nil {
		return &transport.LinkError{Rank: l.cfg.Rank, Peer: -1, Link: transport.LinkVerbs, Err: err}
	}
	return &transport.LinkError{Rank: l.cfg.Rank, Peer: p.rank, Link: transport.LinkVerbs, Addr: p.addr, Err: err}
}

// free releases everything that build allocated, in the order that verbs require.
func (l *Link) free() error {
	var errs []error
	if l.q != nil {
		errs = append(errs, l.q.close())
	}
	errs = append(errs, regionSet(slices.Clone(l.regions)).Close())
	for _, p := range l.peers {
		errs = append(errs, p.inboxRegion.Close())
	}
	errs = append(errs, l.localRegion.Close())
	if l.memory != nil && errors.Join(errs...) == nil { // memory that is still registered must not be reused
		errs = append(errs, unmapMemory(l.memory))
	}
	return errors.Join(errs...)
}
