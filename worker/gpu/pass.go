//go:build linux && cgo

package gpu

import (
	"embed"
	"errors"
	"fmt"
	"slices"
	"unsafe"

	"busbw/collectives/reduce"
)

// images holds the kernels' PTX for each compute capability (make ptx). The driver compiles it for the device.
//
//go:embed kernels/*.ptx
var images embed.FS

var targets = []int{90, 80, 70}

// Kernels are busbw's kernels on one device.
type Kernels struct {
	Target int // compute capability of the PTX
	g      *Device
	mod    *Module
	pass   [len(passOps)][]*Function // by operator and type
	fill   *Function
	check  *Function
	heat   *Function
}

// passOps are the operators that have kernels; an average is a sum, divided.
var passOps = [...]reduce.Op{reduce.Sum, reduce.Prod, reduce.Min, reduce.Max}

// Kernels loads the PTX of the highest capability that the device supports. If the driver rejects it, it tries
// lower ones.
func (g *Device) Kernels() (*Kernels, error) {
	var tried []error
	for _, sm := range targets {
		if sm > g.Compute() {
			continue
		}
		text, err := images.ReadFile(fmt.Sprintf("kernels/sm_%d.ptx", sm))
		if err != nil {
			return nil, err
		}
		m, err := g.Load(string(text))
		if err == nil {
			k, err := g.lookUpKernels(m, sm)
			if err != nil {
				return nil, errors.Join(err, m.Close())
			}
			return k, nil
		}
		tried = append(tried, fmt.Errorf("sm_%d: %w", sm, err))
		if !errors.Is(err, noBinary) && !errors.Is(err, badPTX) && !errors.Is(err, newPTX) {
			break
		}
	}
	if tried == nil {
		return nil, fmt.Errorf("%s: compute capability %d.%d is below 7.0, the lowest that busbw has kernels for", g.Info, g.Major, g.Minor)
	}
	return nil, errors.Join(tried...)
}

func (g *Device) lookUpKernels(m *Module, sm int) (k *Kernels, err error) {
	k = &Kernels{Target: sm, g: g, mod: m}
	for i, o := range passOps {
		for _, d := range reduce.Dtypes() {
			f, err := m.Function(o.String() + "_" + d.String())
			if err != nil {
				return nil, err
			}
			k.pass[i] = append(k.pass[i], f)
		}
	}
	if k.fill, err = m.Function("fill"); err != nil {
		return nil, err
	}
	if k.check, err = m.Function("check"); err != nil {
		return nil, err
	}
	k.heat, err = m.Function("heat")
	return k, err
}

// Close unloads the kernels. None may still be queued.
func (k *Kernels) Close() error { return k.mod.Close() }

// These are PASS_MAX and SEGMENT_MAX in kernels.h. The structs below mirror that header.
const maxOperands, segmentOperands = 16, 2

type passParam struct {
	bytes      uint64
	ns, nd     uint32
	ranks, pad uint32
	dst, src   [maxOperands]unsafe.Pointer // device pointers, which the garbage collector ignores
}

type fillParam struct{ dst, bytes, period, periodBytes uint64 }

type checkParam struct {
	got, bytes, want, periodBytes uint64
	elem, pad                     uint32
	result                        uint64
}

const threads = 512 // per block; four blocks fill a multiprocessor if registers allow

// grid returns the number of blocks for a kernel over bytes, at 16 bytes per thread. It is capped at the resident
// blocks, because a second wave would underfill the device.
func (f *Function) grid(bytes int64) int {
	return int(max(1, min((bytes/16+threads-1)/threads, int64(f.maxBlocks))))
}

// Combine queues dst[j] = src[0] op src[1] op … for every j. It reads each source and writes each destination
// once, and the result is bit-identical to reduce.Kernels.Combine. If ranks is positive, the result is divided by
// it. A destination may equal a source, but must not overlap one otherwise. Operands may be in a peer's memory.
func (k *Kernels) Combine(s *Stream, d reduce.Dtype, o reduce.Op, dst, src []unsafe.Pointer, bytes int64, ranks int) error {
	if bytes == 0 || len(dst) == 0 || len(src) == 0 {
		return nil
	}
	f := k.passFor(d, o)
	var p passParam
	p.bytes = uint64(bytes)
	for {
		n := copy(p.src[p.ns:], src)
		p.ns += uint32(n)
		if src = src[n:]; len(src) == 0 {
			break
		}
		if slices.Contains(src, dst[0]) {
			return fmt.Errorf("%s: a pass over %d sources, one of them also its result; at most %d are possible", k.g.Info, len(src)+n, maxOperands)
		}
		p.nd, p.dst[0] = 1, dst[0] // the partial result
		if err := s.Launch(f, f.grid(bytes), threads, unsafe.Pointer(&p)); err != nil {
			return err
		}
		p.ns, p.src[0] = 1, dst[0]
	}
	p.ranks = uint32(ranks)
	for {
		n := copy(p.dst[:], dst)
		p.nd = uint32(n)
		if err := s.Launch(f, f.grid(bytes), threads, unsafe.Pointer(&p)); err != nil {
			return err
		}
		if len(dst) == n {
			return nil
		}
		p.ns, p.src[0], p.ranks = 1, dst[0], 0
		dst, f = dst[n:], k.pass[0][reduce.Uint8] // copy to the remaining destinations
	}
}

func (k *Kernels) passFor(d reduce.Dtype, o reduce.Op) *Function {
	if o == reduce.Avg {
		o = reduce.Sum
	}
	return k.pass[slices.Index(passOps[:], o)][d]
}

// CombineSegments is Combine for each of several segments, in as few launches as their operands allow. The operands
// of one segment follow those of the previous one. No segment may touch another's destinations.
func (k *Kernels) CombineSegments(
	s *Stream, d reduce.Dtype, o reduce.Op, segments int, dst, src []unsafe.Pointer, bytes int64, ranks int,
) error {
	ns, nd := len(src)/segments, len(dst)/segments
	wholeVectors := bytes%16 == 0 && aligned(src) && aligned(dst)
	if !wholeVectors || max(ns, nd) > segmentOperands || ranks > 0 { // the kernels have no rows for these
		for i := range segments {
			if err := k.Combine(s, d, o, dst[i*nd:][:nd], src[i*ns:][:ns], bytes, ranks); err != nil {
				return err
			}
		}
		return nil
	}
	f := k.passFor(d, o)
	p := passParam{bytes: uint64(bytes), ns: uint32(ns), nd: uint32(nd)}
	for segments > 0 {
		rows := min(segments, maxOperands/segmentOperands)
		for row := range rows {
			src = src[copy(p.src[row*segmentOperands:], src[:ns]):]
			dst = dst[copy(p.dst[row*segmentOperands:], dst[:nd]):]
		}
		if err := s.launchRows(f, min(f.grid(bytes), max(1, f.maxBlocks/rows)), rows, threads, unsafe.Pointer(&p)); err != nil {
			return err
		}
		segments -= rows
	}
	return nil
}

func aligned(operands []unsafe.Pointer) bool {
	return !slices.ContainsFunc(operands, func(p unsafe.Pointer) bool { return uintptr(p)%16 != 0 })
}

// Fill queues a kernel that repeats the pattern period over dst. Both are device memory.
func (k *Kernels) Fill(s *Stream, dst, period []byte) error {
	if len(dst) == 0 {
		return nil
	}
	p := fillParam{uint64(uintptr(address(dst))), uint64(len(dst)), uint64(uintptr(address(period))), uint64(len(period))}
	return s.Launch(k.fill, k.fill.grid(int64(len(dst))), threads, unsafe.Pointer(&p))
}

// Check queues a comparison of got with the repeated pattern period, in elements of elem bytes. result is two
// 64-bit words of device memory: the kernel adds the number of wrong elements to the first, and keeps the lowest
// wrong index in the second.
func (k *Kernels) Check(s *Stream, got, period []byte, elem int, result []byte) error {
	if len(got) == 0 {
		return nil
	}
	p := checkParam{uint64(uintptr(address(got))), uint64(len(got)), uint64(uintptr(address(period))), uint64(len(period)), uint32(elem), 0, uint64(uintptr(address(result)))}
	return s.Launch(k.check, k.check.grid(int64(len(got))), threads, unsafe.Pointer(&p))
}
