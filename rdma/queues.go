//go:build linux && cgo

package rdma

// #include "verbs.h"
// // All of it is C's memory. As numbers, Go does not check that at each call.
// static int post(uintptr_t table, uintptr_t desc, int n) { return rv_post((void *)table, (void *)desc, n); }
// static int look(uintptr_t cq, int n, uintptr_t wc, long spins) { return rv_poll((void *)cq, n, (void *)wc, spins); }
// static int receive(uintptr_t q, uint64_t id, uint64_t base, uint32_t stride, uint32_t lkey, uint32_t first, int n, uint32_t slots) {
//   return rv_post_recv((void *)q, id, base, stride, lkey, first, n, slots);
// }
import "C"

import (
	"fmt"
	"math/rand/v2"
	"syscall"
	"unsafe"
)

// queues is a set of RC queue pairs that share one completion queue, with the buffers for posting and polling in
// batches. It must be used by one goroutine at a time.
type queues struct {
	dev   *Device
	cq    *C.struct_rv_cq
	table *[1 << 15]*C.struct_rv_qp // C memory; rv_post looks up queue pairs here
	wc    *[batch]C.struct_rv_wc    // C memory
	desc  *[batch]C.struct_rv_desc  // C memory
	n     int                       // descriptors pending in desc
	qps   []qp
}

const batch = 32 // work requests per post, completions per poll

// qp is a queue pair. Its send queue has sends entries, of which posted − done are in use. done advances only on
// the completion of a signaled request, which covers all earlier ones.
type qp struct {
	c                       *C.struct_rv_qp
	start                   QPStart
	remote                  uint32
	peer                    *peer // nil in a Pair
	lane                    int   // index among the peer's queue pairs
	sends                   uint64
	posted, done            uint64
	slab                    []byte // sends × slabSlotSize registered bytes for short payloads
	slabKey                 uint32
	recvs                   uint32 // depth of the receive queue
	received                uint32 // index of the next receive to complete; reposted is the next to post
	reposted                uint32
	recvAddr                uint64 // start of the receive buffers: slots buffers of stride bytes; 0 if none
	recvKey                 uint32
	stride                  uint32
	slots                   uint32
	recvsTotal, recvsPosted uint32 // in a Pair's send test: the round's receives, and how many are posted
	inline                  int
}

const (
	slabSlotSize = 256 // payloads up to this size are copied when posted, so they need no registration or wait
	recvSlotSize = 64  // bytes per receive buffer; holds a control message
)

// newQueues allocates room for maxPairs queue pairs and a completion queue with the given number of entries.
func newQueues(d *Device, maxPairs, entries int) (*queues, error) {
	if maxPairs > 1<<15 {
		return nil, fmt.Errorf("%s: %d queue pairs; the limit is %d", d.Rail, maxPairs, 1<<15)
	}
	if entries > int(d.attr.max_cqe) {
		return nil, fmt.Errorf("%s: %d connections need a completion queue of %d entries, but the device allows %d: "+
			"use fewer queue pairs or a smaller window",
			d.Rail, maxPairs, entries, int(d.attr.max_cqe))
	}
	q := &queues{dev: d}
	cq, err := C.rv_cq(d.ctx, C.int(entries))
	if cq == nil {
		return nil, fmt.Errorf("%s: cannot create a completion queue of %d entries: %w%s", d.Rail, entries, err, memlockHint(err, 0))
	}
	q.cq = cq
	q.table = (*[1 << 15]*C.struct_rv_qp)(C.calloc(C.size_t(maxPairs), C.size_t(unsafe.Sizeof(q.table[0]))))
	q.wc = (*[batch]C.struct_rv_wc)(C.calloc(batch, C.sizeof_struct_rv_wc))
	q.desc = (*[batch]C.struct_rv_desc)(C.calloc(batch, C.sizeof_struct_rv_desc))
	return q, nil
}

// add creates a queue pair with the given queue depths and moves it to INIT.
func (q *queues) add(sends, recvs int) (*qp, error) {
	d := q.dev
	var got C.struct_rv_qp_cap
	c, err := withMaxInline(func(inline int) (*C.struct_rv_qp, error) {
		c, err := C.rv_qp(d.pd, q.cq, C.int(sends), C.int(recvs), C.int(inline), &got)
		return c, err
	})
	if c == nil {
		return nil, fmt.Errorf("%s: cannot create queue pair %d with %d sends and %d receives: %w%s", d.Rail, len(q.qps)+1,
			sends, recvs, err, memlockHint(err, 0))
	}
	q.table[len(q.qps)] = c
	q.qps = append(q.qps, qp{c: c, start: QPStart{uint32(c.qp_num), rand.Uint32() >> 8}, sends: uint64(sends),
		recvs: uint32(recvs), inline: int(got.max_inline_data)})
	p := &q.qps[len(q.qps)-1]
	if r := C.rv_to_init(c, C.int(d.Rail.Port.Num), C.int(d.Settings.PKey),
		C.RV_A_LOCAL_WRITE|C.RV_A_REMOTE_WRITE|C.RV_A_REMOTE_READ); r != 0 {
		return nil, fmt.Errorf("%s: queue pair %d cannot enter INIT: %w", d.Rail, p.start.Num, syscall.Errno(r))
	}
	return p, nil
}

// withMaxInline calls create with decreasing inline sizes until it returns a queue pair. Verbs has no query for the
// limit, and some providers (bnxt_re) refuse a size above it instead of reducing it.
func withMaxInline[QP any](create func(inline int) (*QP, error)) (*QP, error) {
	for _, inline := range []int{slabSlotSize, 96, 64} {
		created, _ := create(inline) // if the size is not the cause, the last attempt returns the same error
		if created != nil {
			return created, nil
		}
	}
	return create(0)
}

// connect moves queue pair i through RTR to RTS.
func (q *queues) connect(i int, mine, peer Hello, lane int, mtu uint8) error {
	d, p := q.dev, &q.qps[i]
	path := C.struct_rv_path{
		dest_qpn: C.uint32_t(peer.QPs[lane].Num), rq_psn: C.uint32_t(peer.QPs[lane].PSN), sq_psn: C.uint32_t(p.start.PSN),
		dlid: C.uint16_t(peer.LID), port: C.uint8_t(d.Rail.Port.Num), mtu: C.uint8_t(mtu), sgid_index: C.uint8_t(d.GID.Index),
		sl: C.uint8_t(d.Settings.SL), tclass: C.uint8_t(d.Settings.TrafficClass), timeout: C.uint8_t(d.Settings.Timeout),
		retries: C.uint8_t(d.Settings.Retries),
		reads:   C.uint8_t(min(mine.Reads, peer.Reads)), // what both devices support, as in perftest
	}
	// RoCE always needs a global route header. InfiniBand needs one between subnets, and if the port requires it.
	routed := subnet(mine.GID) != subnet(peer.GID)
	if !d.usesLID() || routed || d.port.flags&grhRequired != 0 {
		path.global = 1
	}
	if f := flid(peer.GID); d.usesLID() && routed && f != 0 {
		path.dlid = C.uint16_t(f)
	}
	for k, b := range peer.GID {
		*(*byte)(unsafe.Add(unsafe.Pointer(&path.dgid), k)) = b
	}
	p.remote = peer.QPs[lane].Num
	// Each end sets the peer's options, and its device keeps those that it supports, so both arrive at the same
	// set. A device without ECE connects without it.
	if e := peer.ECE; e.Vendor == mine.ECE.Vendor && e.Options != 0 && mine.ECE.Options != 0 {
		if r := C.rv_set_ece(p.c, C.uint32_t(e.Vendor), C.uint32_t(e.Options)); r != 0 && syscall.Errno(r) != syscall.EOPNOTSUPP {
			return fmt.Errorf("%s queue pair %d rejects the peer's ECE options %#x: %w (NCCL_IB_ECE_ENABLE=0 disables ECE)", d,
				p.start.Num, e.Options, syscall.Errno(r))
		}
	}
	route := fmt.Sprintf("%s queue pair %d to GID %s LID %d queue pair %d, MTU %d", d, p.start.Num, gidString(peer.GID),
		peer.LID, p.remote, 128<<mtu)
	r := C.rv_to_rtr(p.c, &path)
	for try := 0; try < rtrRetries && syscall.Errno(r) == syscall.ETIMEDOUT; try++ {
		r = C.rv_to_rtr(p.c, &path)
	}
	if r != 0 {
		return fmt.Errorf("%s: no path to the peer (RTR): %w%s", route, syscall.Errno(r), routeHint(syscall.Errno(r)))
	}
	if r := C.rv_to_rts(p.c, &path); r != 0 {
		return fmt.Errorf("%s: cannot enter RTS: %w", route, syscall.Errno(r))
	}
	return nil
}

// rtrRetries bounds the repeats of a transition to RTR that times out. On RoCE, Linux resolves the peer's MAC address
// in it and waits for 1 s, so one lost ARP packet can fail it. NCCL repeats it too (src/misc/ibvwrap.cc).
const rtrRetries = 4

// grhRequired is IBV_QPF_GRH_REQUIRED: every address must have a global route (ibv_modify_qp(3)).
const grhRequired = 1

func routeHint(e syscall.Errno) string {
	if e == syscall.ETIMEDOUT || e == syscall.EINVAL || e == syscall.ENETUNREACH || e == syscall.EHOSTUNREACH {
		return " (the peer's address does not resolve from this GID: another subnet, a link-local GID, or a wrong NCCL_IB_GID_INDEX)"
	}
	return ""
}

// Layout of a work request's id. Bit 63 marks a receive, and bits 62 to 48 are the queue pair's index. In a send,
// bits 47 to 24 count the requests on the queue pair and bits 23 to 0 the chunks on the connection, both including
// this one.
const (
	idRecv  = 1 << 63
	idMask  = 1<<24 - 1
	idShift = 24
)

// widen restores a counter from its low 24 bits, given an earlier value that is less than 2^24 behind.
func widen(low, since uint64) uint64 { return since + (low-since)&idMask }

func (q *queues) freeSends(i int) uint64 { return q.qps[i].sends - (q.qps[i].posted - q.qps[i].done) }

// enqueue adds a send on queue pair i to the batch. The caller must ensure that the send queue has room.
func (q *queues) enqueue(i int, d C.struct_rv_desc, chunks uint64, signal bool) error {
	p := &q.qps[i]
	p.posted++
	if signal || p.posted%signalInterval == 0 {
		d.flags |= C.RV_F_SIGNALED
	}
	d.id = C.uint64_t(uint64(i)<<48 | p.posted&idMask<<idShift | chunks&idMask)
	d.qp = C.uint32_t(i)
	q.desc[q.n] = d
	q.n++
	if q.n == batch {
		return q.flush()
	}
	return nil
}

// handle returns the address of an object in C memory.
func handle[T any](p *T) C.uintptr_t { return C.uintptr_t(uintptr(unsafe.Pointer(p))) }

// flush posts the batch to the device.
func (q *queues) flush() error {
	if q.n == 0 {
		return nil
	}
	r := C.post(handle(q.table), handle(q.desc), C.int(q.n))
	n := q.n
	q.n = 0
	if r != 0 {
		return fmt.Errorf("%s: cannot post %d requests: %w", q.dev.Rail, n, syscall.Errno(r))
	}
	return nil
}

// slabSlot returns n bytes of the slab for the next request of queue pair i, and a descriptor for them. The
// descriptor is inline if the device allows it.
func (q *queues) slabSlot(i, n int) (slot []byte, d C.struct_rv_desc) {
	p := &q.qps[i]
	at := int(p.posted%p.sends) * slabSlotSize
	slot = p.slab[at : at+n]
	d = C.struct_rv_desc{laddr: C.uint64_t(uintptr(unsafe.Pointer(&p.slab[at]))), lkey: C.uint32_t(p.slabKey), len: C.uint32_t(n)}
	if n <= p.inline {
		d.flags = C.RV_F_INLINE
	}
	return slot, d
}

// postRecvs posts n more receives on queue pair i.
func (q *queues) postRecvs(i int, n uint32) error {
	p := &q.qps[i]
	r := C.receive(handle(p.c), C.uint64_t(idRecv|uint64(i)<<48), C.uint64_t(p.recvAddr), C.uint32_t(p.stride),
		C.uint32_t(p.recvKey), C.uint32_t(p.reposted), C.int(n), C.uint32_t(max(1, p.slots)))
	if r != 0 {
		return fmt.Errorf("%s: cannot post %d receives: %w", q.dev.Rail, n, syscall.Errno(r))
	}
	p.reposted = (p.reposted + n) % p.recvs
	return nil
}

// poll polls the completion queue until it has completions, at most the given number of times.
func (q *queues) poll(polls int) ([]C.struct_rv_wc, error) {
	n := int(C.look(handle(q.cq), batch, handle(q.wc), C.long(polls)))
	if n < 0 {
		return nil, fmt.Errorf("%s: cannot poll the completion queue", q.dev.Rail)
	}
	return q.wc[:n], nil
}

// failure describes a failed completion.
func (q *queues) failure(w *C.struct_rv_wc, peerGID [16]byte) *Completion {
	id := uint64(w.wr_id)
	p := &q.qps[id>>48&0x7fff]
	op := "an RDMA request"
	if id&idRecv != 0 {
		op = "a receive"
	}
	return &Completion{Status: int(w.status), Vendor: uint32(w.vendor_err), Op: op, Device: q.dev.Rail.String(),
		Local: p.start.Num, Remote: p.remote, LocalGID: q.dev.GID.Addr.String(), Peer: gidString(peerGID)}
}

// attributes queries n queue pairs, starting at index first.
func (q *queues) attributes(first, n int) (out []Attributes, err error) {
	for i := first; i < first+n; i++ {
		var a C.struct_rv_qp_attr
		if r := C.rv_query(q.qps[i].c, &a); r != 0 {
			return nil, fmt.Errorf("%s: cannot query queue pair %d: %w", q.dev.Rail, q.qps[i].start.Num, syscall.Errno(r))
		}
		out = append(out, Attributes{int(a.qp_state), 128 << a.path_mtu, int(a.ah_attr.grh.sgid_index), int(a.ah_attr.sl),
			int(a.ah_attr.grh.traffic_class),
			int(a.pkey_index), int(a.timeout), int(a.retry_cnt), int(a.rnr_retry), int(a.min_rnr_timer), uint32(a.dest_qp_num),
			q.ece(i).Options})
	}
	return out, nil
}

// ece returns the ECE options that queue pair i supports or, once it is connected, uses.
func (q *queues) ece(i int) (e ECE) {
	var c C.struct_rv_ece
	if !q.dev.Settings.NoECE && C.rv_query_ece(q.qps[i].c, &c) == 0 && c.options != 0 {
		e = ECE{uint32(c.vendor_id), uint32(c.options)}
	}
	return e
}

func (q *queues) close() error {
	var first error
	for i := range q.qps {
		if r := C.rv_destroy_qp(q.qps[i].c); r != 0 && first == nil {
			first = fmt.Errorf("%s: cannot destroy queue pair %d: %w", q.dev.Rail, q.qps[i].start.Num, syscall.Errno(r))
		}
	}
	q.qps = nil
	if r := C.rv_destroy_cq(q.cq); r != 0 && first == nil {
		first = fmt.Errorf("%s: cannot destroy the completion queue: %w", q.dev.Rail, syscall.Errno(r))
	}
	C.free(unsafe.Pointer(q.table))
	C.free(unsafe.Pointer(q.wc))
	C.free(unsafe.Pointer(q.desc))
	return first
}
