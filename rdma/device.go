//go:build linux && cgo

package rdma

// #cgo CFLAGS: -O2
// #cgo LDFLAGS: -ldl
// #include "verbs.h"
import "C"

import (
	"fmt"
	"net/netip"
	"os"
	"path"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"busbw/collectives/ncclenv"
)

const library = "libibverbs.so.1"

// Available returns nil if libibverbs can be loaded, and otherwise the reason.
func Available() error {
	name := C.CString(library)
	defer C.free(unsafe.Pointer(name))
	var text [256]C.char
	switch C.rv_load(name, &text[0], C.int(len(text))) {
	case 0:
		return nil
	case 1:
		return fmt.Errorf("%w: %s (Debian: libibverbs1 and ibverbs-providers; RHEL: libibverbs)", ErrAbsent, C.GoString(&text[0]))
	}
	return fmt.Errorf("%w: %s", ErrAbsent, C.GoString(&text[0]))
}

// Device is an open port of an RDMA device, with the protection domain for all resources of one rank. It must be
// used by one goroutine at a time.
type Device struct {
	Rail     Rail
	GID      GID
	Settings ncclenv.IB
	MTU      int // active MTU in bytes

	ctx  *C.struct_rv_context
	pd   *C.struct_rv_pd
	port C.struct_rv_port_attr
	attr C.struct_rv_device_attr

	transport int      // enum ibv_transport_type
	flusher   *flusher // nil until slots need it

	mu       sync.Mutex
	warnings []Event // since the last TakeWarnings, without duplicates
}

// Open opens a rail and selects its GID.
func Open(r Rail, s ncclenv.IB) (*Device, error) {
	if err := Available(); err != nil {
		return nil, err
	}
	gid, err := PickGID(r.HCA.Name, r.Port, s)
	if err != nil {
		return nil, err
	}
	if s.PKey, err = pickPKey(r.Port, s); err != nil {
		return nil, fmt.Errorf("%s: %w", r, err)
	}
	d := &Device{Rail: r, GID: gid, Settings: s}
	err = d.open()
	if err == nil {
		err = d.checkQueuePairs()
	}
	if err != nil {
		d.Close()
		return nil, fmt.Errorf("%s: %w", r, err)
	}
	return d, nil
}

// OpenForRegistration opens a rail only to register memory. That needs neither a GID nor RC queue pairs, so it also
// works on EFA and iWARP devices.
func OpenForRegistration(r Rail, s ncclenv.IB) (*Device, error) {
	if err := Available(); err != nil {
		return nil, err
	}
	d := &Device{Rail: r, Settings: s}
	if err := d.open(); err != nil {
		d.Close()
		return nil, fmt.Errorf("%s: %w", r, err)
	}
	return d, nil
}

func (d *Device) open() error {
	var n C.int
	all, err := C.rv_list(&n)
	if all == nil {
		return fmt.Errorf("cannot list RDMA devices: %w", err)
	}
	defer C.rv_free_list(all)
	for _, x := range unsafe.Slice(all, int(n)) {
		if C.GoString(&x.name[0]) != d.Rail.HCA.Name {
			continue
		}
		d.transport = int(x.transport_type)
		if d.ctx, err = C.rv_open(x); d.ctx == nil {
			return fmt.Errorf("cannot open the device: %w%s", err, permissionHint(err))
		}
		break
	}
	if d.ctx == nil {
		return fmt.Errorf("libibverbs lists %d devices, but not this one: its provider library or /dev/infiniband is missing", int(n))
	}
	if r := C.rv_port(d.ctx, C.int(d.Rail.Port.Num), &d.port); r != 0 {
		return fmt.Errorf("cannot query the port: %w", syscall.Errno(r))
	}
	if d.port.state != PortActive {
		return fmt.Errorf("the port is not active (state %d)", int(d.port.state))
	}
	if r := C.rv_attr(d.ctx, &d.attr); r != 0 {
		return fmt.Errorf("cannot query the device: %w", syscall.Errno(r))
	}
	d.MTU = 128 << d.port.active_mtu
	if d.pd, err = C.rv_pd(d.ctx); d.pd == nil {
		return fmt.Errorf("cannot allocate a protection domain: %w%s", err, memlockHint(err, 0))
	}
	return nil
}

// Values of enum ibv_transport_type.
const (
	transportIB    = 0 // InfiniBand and RoCE
	transportIWARP = 1
)

// checkQueuePairs creates and destroys an RC queue pair, to detect a device without RC support before the nodes choose a
// transport.
func (d *Device) checkQueuePairs() error {
	if d.transport == transportIWARP {
		return fmt.Errorf("%w that busbw can use: iWARP devices connect queue pairs only through librdmacm", ErrNoRC)
	}
	if d.Settings.PKey >= int(d.port.pkey_tbl_len) {
		return fmt.Errorf("%w: NCCL_IB_PKEY=%d is an index into a table of %d keys", ErrSetting, d.Settings.PKey, int(d.port.pkey_tbl_len))
	}
	cq, err := C.rv_cq(d.ctx, 1)
	if cq == nil {
		return fmt.Errorf("cannot create a completion queue: %w%s", err, memlockHint(err, 0))
	}
	defer C.rv_destroy_cq(cq)
	var got C.struct_rv_qp_cap
	qp, err := C.rv_qp(d.pd, cq, 1, 1, 0, &got)
	switch {
	case qp != nil:
		C.rv_destroy_qp(qp)
		return nil
	case err == nil: // older EFA providers do not set errno
		err = syscall.EOPNOTSUPP
	}
	if err == syscall.EOPNOTSUPP || err == syscall.EINVAL {
		return fmt.Errorf("%w, which busbw needs (Amazon's EFA has only other types): %w", ErrNoRC, err)
	}
	return fmt.Errorf("cannot create an RC queue pair: %w%s", err, memlockHint(err, 0))
}

func permissionHint(err error) string {
	if err == syscall.EACCES || err == syscall.EPERM {
		return " (/dev/infiniband/uverbs* is not accessible to this user or container)"
	}
	return ""
}

// usesLID reports whether queue pairs are addressed by LID rather than by GID.
func (d *Device) usesLID() bool { return d.port.link_layer == linkInfiniBand && d.port.lid != 0 }

// usesAdaptiveRouting reports whether packets may be reordered. A long write then carries no immediate data, which
// follows in a separate write.
func (d *Device) usesAdaptiveRouting() bool {
	return d.Settings.AdaptiveRouting == 1 || d.Settings.AdaptiveRouting < 0 && d.port.link_layer == linkInfiniBand
}

// hello returns the fields that all connections of the device share.
func (d *Device) hello(from, to int) Hello {
	return Hello{From: int32(from), To: int32(to), LinkLayer: uint8(d.port.link_layer), MTU: uint8(d.port.active_mtu),
		LID: uint16(d.port.lid), GIDIndex: uint8(d.GID.Index), Reads: uint8(min(max(d.attr.max_qp_rd_atom, 0), 255)), GID: d.GID.Raw}
}

// Event returns the next pending asynchronous event, or nil. It may be called from any goroutine.
func (d *Device) Event() *Event {
	var port C.int
	var qpn C.uint32_t
	t := int(C.rv_async(d.ctx, &port, &qpn))
	if t < 0 {
		return nil
	}
	return &Event{Type: t, Device: d.Rail.HCA.Name, Port: int(port), QP: uint32(qpn)}
}

// FatalEvent returns the next asynchronous event that ends a run, or nil. It keeps the warnings before that event for
// TakeWarnings. It may be called from any goroutine.
func (d *Device) FatalEvent() error {
	for {
		e := d.Event()
		switch {
		case e == nil:
			return nil
		case e.severityFor(d.Rail.Port.Num) == fatal:
			return e
		case e.severityFor(d.Rail.Port.Num) == warning:
			d.warn(*e)
		case e.Type == gidChange && e.Port == d.Rail.Port.Num:
			dir := path.Join(sysfsDevices, d.Rail.HCA.Name, "ports", strconv.Itoa(e.Port), "gids")
			if now, err := netip.ParseAddr(ReadAttr(os.DirFS("/"), dir, strconv.Itoa(d.GID.Index))); err != nil || now.As16() != d.GID.Raw {
				return fmt.Errorf("%w, and GID index %d, which the queue pairs use, is no longer %s", e, d.GID.Index, d.GID.Addr)
			}
		}
	}
}

func (d *Device) warn(e Event) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !slices.Contains(d.warnings, e) {
		d.warnings = append(d.warnings, e)
	}
}

// TakeWarnings returns the non-fatal events that Trouble has read since the last call: P_Key changes, and events of
// the device's other ports. It may be called from any goroutine.
func (d *Device) TakeWarnings() []Event {
	d.mu.Lock()
	defer d.mu.Unlock()
	taken := d.warnings
	d.warnings = nil
	return taken
}

// withEventCause waits briefly for an asynchronous event that explains a failed request, and adds it to the error.
func (d *Device) withEventCause(failed error) error {
	for end := time.Now().Add(50 * time.Millisecond); time.Now().Before(end); time.Sleep(time.Millisecond) {
		if e := d.FatalEvent(); e != nil {
			return fmt.Errorf("%w; %w", e, failed)
		}
	}
	return failed
}

// Close releases the device. Its links and regions must be closed first.
func (d *Device) Close() error {
	if f := d.flusher; f != nil {
		d.flusher = nil
		if err := f.close(); err != nil {
			return err
		}
	}
	if d.pd != nil {
		if r := C.rv_dealloc_pd(d.pd); r != 0 {
			return fmt.Errorf("%s: the protection domain is still in use: %w", d.Rail, syscall.Errno(r))
		}
		d.pd = nil
	}
	if d.ctx != nil {
		C.rv_close(d.ctx)
		d.ctx = nil
	}
	return nil
}

// String returns the device, its port and its address.
func (d *Device) String() string {
	if d.usesLID() {
		return fmt.Sprintf("%s (LID %d)", d.Rail, uint16(d.port.lid))
	}
	return fmt.Sprintf("%s (GID %s)", d.Rail, d.GID)
}

func gidString(raw [16]byte) string { return netip.AddrFrom16(raw).Unmap().String() }
