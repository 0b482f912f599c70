//go:build linux && cgo

package gpu

// #include "cuda.h"
import "C"

import (
	"errors"
	"fmt"
	"io"
	"unsafe"
)

// Device is a GPU with its primary context, which all libraries in the process share.
type Device struct {
	Info
	dev        C.CUdevice
	ctx        C.CUcontext
	needsFlush bool // RDMA writes need a flush to become visible, and the driver provides one
}

// Device opens a device by its ordinal.
func (d *Driver) Device(ordinal int) (*Device, error) {
	info, err := describe(ordinal)
	if err != nil {
		return nil, err
	}
	g := &Device{Info: info}
	// Drivers before CUDA 11.3 have neither these attributes nor the flush.
	var can, orders C.int
	offered := C.gpu_attribute(&can, C.CU_ATTR_RDMA_FLUSH_OPTIONS, C.CUdevice(ordinal)) == 0 && can&C.CU_FLUSH_BY_HOST != 0
	ordered := C.gpu_attribute(&orders, C.CU_ATTR_RDMA_WRITES_ORDERING, C.CUdevice(ordinal)) == 0 && orders >= C.CU_FLUSH_TO_OWNER
	g.needsFlush = offered && (info.Compute() < hopper || !ordered)
	if err := g.check("open", C.gpu_retain(C.int(ordinal), &g.dev, &g.ctx)); err != nil {
		return nil, err
	}
	return g, nil
}

func (g *Device) check(what string, r C.CUresult) error {
	if r == 0 {
		return nil
	}
	return driverError(fmt.Sprintf("%s: %s", g.Info, what), r)
}

// checkCopy is check for a transfer. It formats the message only on failure.
func (g *Device) checkCopy(how string, bytes int, r C.CUresult) error {
	if r == 0 {
		return nil
	}
	return g.check(fmt.Sprintf("%s %d bytes", how, bytes), r)
}

// Close releases the context. All of the device's streams, events and memory must be freed first.
func (g *Device) Close() error { return g.check("close", C.gpu_release(g.dev)) }

// Current binds the device's context to the calling thread, as NCCL requires.
func (g *Device) Current() error { return g.check("use its context", C.gpu_current(g.ctx)) }

// CanAccess reports whether this device's kernels can access the peer's memory. rank is the driver's performance
// rank of the path: 0 is the fastest, −1 is unknown.
func (g *Device) CanAccess(peer *Device) (can bool, rank int, err error) {
	var c, r C.int
	err = g.check(fmt.Sprintf("ask for peer access to %s", peer.Info), C.gpu_can_access(&c, &r, g.dev, peer.dev))
	return c != 0, int(r), err
}

// EnablePeer lets kernels of this device read and write the peer's memory.
// Without it they fail with IllegalAddress.
func (g *Device) EnablePeer(peer *Device) error {
	return g.check(fmt.Sprintf("enable peer access to %s", peer.Info), C.gpu_enable_peer(g.ctx, peer.ctx))
}

// FreeMemory returns the device's free memory in bytes.
func (g *Device) FreeMemory() (int64, error) {
	var left, total C.size_t
	err := g.check("ask for free memory", C.gpu_free_memory(g.ctx, &left, &total))
	return int64(left), err
}

// Memory is a range of device memory or pinned host memory.
type Memory struct {
	g       *Device
	p       unsafe.Pointer
	size    int64
	host    bool
	release func() error // frees memory that another library allocated
	owned   []io.Closer  // its registrations
}

// Alloc allocates device memory, aligned to 256 bytes or better.
func (g *Device) Alloc(size int64) (*Memory, error) {
	m := &Memory{g: g, size: size}
	if size <= 0 {
		return m, nil
	}
	if err := g.check(fmt.Sprintf("allocate %d bytes", size), C.gpu_alloc(g.ctx, &m.p, C.size_t(size))); err != nil {
		return nil, err
	}
	return m, nil
}

// AllocHost allocates pinned host memory: copies to and from any device are asynchronous, and kernels can read it.
func (g *Device) AllocHost(size int64) (*Memory, error) {
	m := &Memory{g: g, size: size, host: true}
	if size <= 0 {
		return m, nil
	}
	if err := g.check(fmt.Sprintf("pin %d bytes of host memory", size), C.gpu_alloc_host(g.ctx, &m.p, C.size_t(size))); err != nil {
		return nil, err
	}
	return m, nil
}

// Span returns n bytes at off. A span of device memory is only an address and a length: the CPU must not access it.
func (m *Memory) Span(off, n int64) []byte {
	if m == nil || m.p == nil || n == 0 {
		return nil
	}
	if off < 0 || n < 0 || off > m.size-n {
		panic(fmt.Sprintf("gpu: span of %d bytes at %d of %d", n, off, m.size))
	}
	return unsafe.Slice((*byte)(unsafe.Add(m.p, off)), n)
}

// Holds reports whether a span starts within the memory.
func (m *Memory) Holds(b []byte) bool {
	at, from := uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(m.p)
	return m.p != nil && at >= from && at-from < uintptr(m.size)
}

// Own hands a registration of the memory over to it.
func (m *Memory) Own(registration io.Closer) { m.owned = append(m.owned, registration) }

// Register registers pinned host memory with a transport, and owns the registration.
func (m *Memory) Register(with func([]byte) (io.Closer, error)) error {
	registration, err := with(m.Span(0, m.size))
	if err == nil && registration != nil {
		m.Own(registration)
	}
	return err
}

// Deregister closes the memory's registrations. No transfer may be using them.
func (m *Memory) Deregister() (err error) {
	for _, r := range m.owned {
		err = errors.Join(err, r.Close())
	}
	m.owned = nil
	return err
}

// Free deregisters and frees the memory. No queued work may still use it.
func (m *Memory) Free() error {
	if m == nil || m.p == nil {
		return nil
	}
	if err := m.Deregister(); err != nil {
		m.p = nil // leaked: memory that is still registered must not be reused
		return err
	}
	p := m.p
	m.p = nil
	if m.release != nil {
		return m.release()
	}
	if m.host {
		return m.g.check("free host memory", C.gpu_free_host(m.g.ctx, p))
	}
	return m.g.check("free memory", C.gpu_free(m.g.ctx, p))
}

// PrepareRDMA makes the driver's synchronous copies of this memory complete before they return. Every kind of
// registration needs that (GPUDirect RDMA guide, Pinning GPU Memory).
func (m *Memory) PrepareRDMA() error {
	return m.g.check("order memory operations", C.gpu_sync_memops(m.g.ctx, m.p))
}

// Export returns a dma-buf for a NIC to register, and the memory's offset in it. The caller closes fd.
// overPCIe maps it through PCIe although NVLink-C2C attaches the GPU.
func (m *Memory) Export(overPCIe bool) (fd int, off uint64, err error) {
	if !m.g.DMABuf {
		return -1, 0, fmt.Errorf("%s reports no support (it needs NVIDIA's open kernel modules)", m.g.Info)
	}
	f, o, pcie := C.int(-1), C.uint64_t(0), C.int(0)
	if overPCIe {
		pcie = 1
	}
	err = m.g.check("export a dma-buf", C.gpu_dma_buf(m.g.ctx, m.p, C.size_t(m.size), pcie, &f, &o))
	return int(f), uint64(o), err
}

// Address and Size describe the range that a NIC registers.
func (m *Memory) Address() uint64 { return uint64(uintptr(m.p)) }
func (m *Memory) Size() int64     { return m.size }

// hopper is the compute capability from which NCCL needs no flush (src/graph/paths.cc, ncclTopoNeedFlush).
// Its exception is data-direct registration, whose writes package rdma flushes.
const hopper = 90

// FlushRDMA makes what network devices have written visible to kernels. It flushes before Hopper, as
// NCCL does, and wherever the driver reports that the device does not order such writes. Where the driver
// has no flush, launching work orders it after them (GPUDirect RDMA guide, Synchronization and Memory Ordering).
func (g *Device) FlushRDMA() error {
	if !g.needsFlush {
		return nil
	}
	return g.check("flush GPUDirect writes", C.gpu_flush_rdma(g.ctx))
}
