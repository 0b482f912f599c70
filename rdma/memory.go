//go:build linux && cgo

package rdma

// #include "verbs.h"
import "C"

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"

	"busbw/reports/hardware/naming"
)

// Region is a registered memory region.
type Region struct {
	Addr       uint64
	Size       uint64
	How        string // inHost, or a method in package naming
	LKey, RKey uint32
	mr         *C.struct_rv_mr
	link       *Link // that uses it, or nil
}

// inHost is Region.How for host memory.
const inHost = "host"

// gpu reports whether the region is GPU memory, which the CPU cannot access.
func (r *Region) gpu() bool { return r.How != inHost }

// access returns the access flags of a region: remote writes for collectives, and remote reads for link tests.
func (d *Device) access() C.int {
	if d.transport != transportIB && d.transport != transportIWARP {
		return C.RV_A_LOCAL_WRITE // older EFA devices refuse remote access, and no queue pair of busbw uses the region
	}
	a := C.int(C.RV_A_LOCAL_WRITE | C.RV_A_REMOTE_WRITE | C.RV_A_REMOTE_READ)
	if d.Settings.RelaxedOrdering > 0 {
		a |= C.RV_A_RELAXED
	}
	return a
}

// Register registers host memory. The memory must not be on the Go heap, and must stay mapped until the region is
// closed.
func (d *Device) Register(mem []byte) (*Region, error) {
	return d.register(address(mem), uint64(len(mem)), inHost, d.access())
}

// registerOrdered registers host memory without relaxed ordering. The bytes of a write become visible in order, so
// its last byte proves that all have arrived.
func (d *Device) registerOrdered(mem []byte) (*Region, error) {
	return d.register(address(mem), uint64(len(mem)), inHost, d.access()&^C.RV_A_RELAXED)
}

func (d *Device) register(addr, size uint64, how string, access C.int) (*Region, error) {
	mr, err := C.rv_reg(d.pd, C.uint64_t(addr), C.size_t(size), access)
	if mr == nil {
		what := how
		if how == inHost {
			what = "host memory"
		}
		return nil, fmt.Errorf("%s: cannot register %d bytes of %s: %w%s", d.Rail, size, what, err, memlockHint(err, size))
	}
	return newRegion(mr, addr, size, how), nil
}

func newRegion(mr *C.struct_rv_mr, addr, size uint64, how string) *Region {
	return &Region{Addr: addr, Size: size, How: how, LKey: uint32(mr.lkey), RKey: uint32(mr.rkey), mr: mr}
}

// RegisterGPU registers GPU memory, which owns the region. It tries data-direct, a plain dma-buf, and then the
// address, which needs nvidia_peermem. If none works, the error is a Refusal.
func (d *Device) RegisterGPU(m GPUMemory) (*Region, error) {
	if err := m.PrepareRDMA(); err != nil {
		return nil, Refusal{{"GPU driver", err}}
	}
	if r := d.registerDataDirect(m); r != nil {
		m.Own(r)
		return r, nil
	}
	r, asDMABuf := d.registerDMABuf(m)
	if asDMABuf != nil {
		var err error
		r, err = d.register(m.Address(), uint64(m.Size()), naming.PeerMemory, d.access())
		if errors.Is(err, syscall.EFAULT) || errors.Is(err, syscall.EINVAL) {
			err = fmt.Errorf("%w (nvidia_peermem is not loaded)", err)
		}
		if errors.Is(err, syscall.ENOMEM) {
			err = fmt.Errorf("%w (the space for mapping GPU memory may be full: see BAR1 in nvidia-smi -q)", err)
		}
		if err != nil {
			return nil, Refusal{{naming.DMABuf, asDMABuf}, {naming.PeerMemory, err}}
		}
	}
	m.Own(r)
	return r, nil
}

func (d *Device) registerDMABuf(m GPUMemory) (*Region, error) {
	addr, size := m.Address(), uint64(m.Size())
	if err := d.DMABuf(); err != nil {
		return nil, err
	}
	fd, offset, err := m.Export(false)
	if err != nil {
		return nil, fmt.Errorf("the GPU driver cannot export a dma-buf: %w", err)
	}
	defer syscall.Close(fd)
	mr, err := C.rv_reg_dmabuf(d.pd, C.uint64_t(offset), C.size_t(size), C.uint64_t(addr), C.int(fd), d.access())
	if mr == nil {
		return nil, fmt.Errorf("%s: cannot register %d bytes of dma-buf: %w", d.Rail, size, err)
	}
	return newRegion(mr, addr, size, naming.DMABuf), nil
}

// DMABuf returns nil if the device's driver supports dma-buf. It registers an invalid file descriptor, to which a
// driver with support responds with EBADF.
func (d *Device) DMABuf() error {
	mr, err := C.rv_reg_dmabuf(d.pd, 0, 4096, 0, -1, C.RV_A_LOCAL_WRITE)
	switch {
	case mr != nil:
		C.rv_dereg(mr)
		return nil
	case err == syscall.EBADF:
		return nil
	case err == syscall.EOPNOTSUPP:
		return fmt.Errorf("%s: the driver does not support dma-buf: %w", d.Rail, err)
	case err == syscall.EPROTONOSUPPORT:
		return fmt.Errorf("%s: the kernel does not support dma-buf (it is older than 5.12): %w", d.Rail, err)
	case err == syscall.ENOSYS:
		return fmt.Errorf("%s: libibverbs does not support dma-buf (rdma-core is older than 34): %w", d.Rail, err)
	}
	return fmt.Errorf("%s: no dma-buf: %w", d.Rail, err)
}

// Close deregisters the region, and removes it from its link. No transfer may be using it. Later calls do nothing,
// and neither does a call on nil.
func (r *Region) Close() error {
	if r == nil || r.mr == nil {
		return nil
	}
	if r.link != nil {
		r.link.forget(r)
	}
	n := C.rv_dereg(r.mr)
	r.mr = nil
	if n != 0 {
		return fmt.Errorf("cannot deregister %d bytes: %w", r.Size, syscall.Errno(n))
	}
	return nil
}

// contains reports whether a range lies within the region.
func (r *Region) contains(addr, n uint64) bool {
	return addr-r.Addr < r.Size && n <= r.Size-(addr-r.Addr)
}

func (r *Region) overlaps(o *Region) bool { return r.Addr < o.Addr+o.Size && o.Addr < r.Addr+r.Size }

// rlimitMemlock is RLIMIT_MEMLOCK (asm-generic/resource.h).
const rlimitMemlock = 8

// memlockHint explains err if the locked-memory limit caused it. want is the requested size in bytes, or 0 for the
// library's own queues.
func memlockHint(err error, want uint64) string {
	var lim syscall.Rlimit
	if err != syscall.ENOMEM || syscall.Getrlimit(rlimitMemlock, &lim) != nil || lim.Cur == ^uint64(0) || hasIPCLock() {
		return ""
	}
	s := fmt.Sprintf(" (this process may lock %d bytes, hard limit %d", lim.Cur, lim.Max)
	if want > 0 {
		s += fmt.Sprintf("; this alone needs %d", want)
	}
	return s + ": raise it to unlimited where the ranks are started: " +
		"LimitMEMLOCK=infinity in the systemd unit, memlock in /etc/security/limits.conf, " +
		"--ulimit memlock=-1 or --cap-add IPC_LOCK for a container)"
}

// hasIPCLock reports whether the process has CAP_IPC_LOCK (bit 14 of CapEff), which lifts the limit.
func hasIPCLock() bool {
	b, _ := os.ReadFile("/proc/self/status")
	_, rest, _ := strings.Cut(string(b), "CapEff:")
	var caps uint64
	_, err := fmt.Sscanf(rest, "%x", &caps)
	return err == nil && caps>>14&1 == 1
}

// mapMemory returns zeroed memory outside the Go heap.
func mapMemory(n int) ([]byte, error) {
	b, err := syscall.Mmap(-1, 0, n, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		return nil, fmt.Errorf("cannot map %d bytes: %w", n, err)
	}
	// fork would make pages that the device writes to copy-on-write; see ibv_fork_init(3).
	if err := syscall.Madvise(b, syscall.MADV_DONTFORK); err != nil {
		syscall.Munmap(b)
		return nil, fmt.Errorf("cannot exclude %d bytes from fork: %w", n, err)
	}
	return b, nil
}

func unmapMemory(b []byte) error { return syscall.Munmap(b) }

func roundToPage(n int) int { return (n + 4095) &^ 4095 }

// take removes the first n bytes from rest and returns them.
func take(rest *[]byte, n int) []byte {
	b := (*rest)[:n:n]
	*rest = (*rest)[n:]
	return b
}
