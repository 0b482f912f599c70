//go:build linux && cgo

package rdma

// #include "verbs.h"
import "C"

import (
	"errors"
	"fmt"
	"path"
	"strings"
	"syscall"
	"time"
	"unsafe"

	"busbw/collectives/ncclenv"
	"busbw/reports/hardware/naming"
)

// A data-direct interface is a second PCIe function of an adapter, on its GPU's switch. On Grace systems, traffic through
// the network function passes the CPU instead. The rules here are NCCL's (src/transport/net_ib/init.cc and reg.cc).

// LocateDataDirect finds the devices' data-direct interfaces. Unless NCCL_IB_DATA_DIRECT is 0, such a device counts as
// being where that function is. Without libmlx5, none has one.
func LocateDataDirect(hcas []HCA, s ncclenv.IB) {
	if s.DataDirect <= 0 || Available() != nil {
		return
	}
	var n C.int
	all := C.rv_list(&n)
	if all == nil {
		return // Open reports that
	}
	defer C.rv_free_list(all)
	for _, x := range unsafe.Slice(all, int(n)) {
		for i := range hcas {
			if h := &hcas[i]; h.Name == C.GoString(&x.name[0]) && h.Hidden == "" {
				if at := locateDataDirect(x); at != "" {
					h.Path, h.DataDirect = at, path.Base(at)
				}
			}
		}
	}
}

func locateDataDirect(device *C.struct_rv_device) string {
	if C.rv_is_mlx5(device) == 0 {
		return ""
	}
	ctx := C.rv_open(device)
	if ctx == nil {
		return ""
	}
	defer C.rv_close(ctx)
	return dataDirectPath(ctx)
}

// dataDirectPath returns the path of a device's data-direct function below /sys/devices, or "".
func dataDirectPath(ctx *C.struct_rv_context) string {
	var text [syscall.PathMax]C.char
	if C.rv_data_direct(ctx, &text[0], C.size_t(len(text)-1)) == 0 {
		return ""
	}
	return strings.TrimPrefix(C.GoString(&text[0]), "/devices/")
}

// HasDataDirect reports whether the adapter has a data-direct interface, used or not.
func (d *Device) HasDataDirect() bool { return dataDirectPath(d.ctx) != "" }

// registerDataDirect returns nil if the memory cannot be registered with the data-direct interface.
func (d *Device) registerDataDirect(m GPUMemory) *Region {
	if d.Rail.HCA.DataDirect == "" || d.DMABuf() != nil {
		return nil
	}
	fd, offset, err := m.Export(true)
	if err != nil { // only a GPU on NVLink-C2C has a choice of mappings
		fd, offset, err = m.Export(false)
	}
	if err != nil {
		return nil
	}
	defer syscall.Close(fd)
	// The region must begin at a page, as the dma-buf does (mlx5dv_reg_dmabuf_mr(3)).
	addr, size := m.Address(), uint64(m.Size())
	mr := C.rv_reg_data_direct(d.pd, C.size_t(offset+size), C.uint64_t(addr-offset), C.int(fd), d.access())
	if mr == nil {
		return nil
	}
	return newRegion(mr, addr, size, naming.DataDirect)
}

// A flusher waits until writes through the data-direct interface have reached the GPU. Their completion takes another
// path and can overtake them, but a read cannot (NCCL, ncclTopoNeedFlush in src/graph/paths.cc). CUDA's flush does
// nothing on GPUs that order writes themselves.
type flusher struct {
	q      *queues // one queue pair, connected to itself
	memory []byte
	target *Region
}

// openFlusher creates the device's flusher, unless it has one. Close releases it, also after an error.
func (d *Device) openFlusher() (err error) {
	if d.flusher != nil {
		return nil
	}
	f := &flusher{}
	if f.q, err = newQueues(d, 1, 2); err != nil {
		return err
	}
	d.flusher = f
	if f.memory, err = mapMemory(syscall.Getpagesize()); err != nil {
		return err
	}
	if f.target, err = d.Register(f.memory); err != nil {
		return err
	}
	x, err := f.q.add(1, 1)
	if err != nil {
		return err
	}
	self := d.hello(0, 0)
	self.QPs = []QPStart{x.start}
	return f.q.connect(0, self, self, 0, self.MTU)
}

const flushTimeout = 10 * time.Second

// flush reads one byte of GPU memory.
func (f *flusher) flush(addr uint64, key uint32) error {
	read := C.struct_rv_desc{op: C.RV_WR_READ, laddr: C.uint64_t(f.target.Addr), lkey: C.uint32_t(f.target.LKey), len: 1,
		raddr: C.uint64_t(addr), rkey: C.uint32_t(key)}
	if err := errors.Join(f.q.enqueue(0, read, 0, true), f.q.flush()); err != nil {
		return err
	}
	for began := time.Now(); time.Since(began) < flushTimeout; {
		done, err := f.q.poll(1000)
		switch {
		case err != nil:
			return err
		case len(done) == 0:
		case done[0].status != 0:
			return fmt.Errorf("flush of data-direct writes: %w", f.q.failure(&done[0], f.q.dev.GID.Raw))
		default:
			return nil
		}
	}
	return fmt.Errorf("%s: a flush of data-direct writes did not complete in %s", f.q.dev.Rail, flushTimeout)
}

func (f *flusher) close() error {
	err := errors.Join(f.q.close(), f.target.Close())
	if f.memory != nil && err == nil {
		err = unmapMemory(f.memory)
	}
	return err
}
