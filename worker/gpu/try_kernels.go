//go:build linux && cgo

package gpu

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"unsafe"

	"busbw/collectives/reduce"
)

// A passForm is a choice of operands for which a reduction kernel has a loop of its own.
type passForm struct {
	name                            string
	segments, sources, destinations int
	offset                          int // of the operands from a multiple of 16 bytes
}

// passForms lists the forms that the selftest tries. A kernel's new loop needs an entry here.
func passForms() []passForm {
	return []passForm{
		{name: "two sources", segments: 1, sources: 2, destinations: 2},
		{name: "eight unaligned sources", segments: 1, sources: 8, destinations: 3, offset: 8},
		{name: "fused segments", segments: maxOperands / segmentOperands, sources: 2, destinations: 2},
	}
}

const (
	trialBytes = 16*threads + 32 // of an operand: two blocks
	trialSlot  = trialBytes + 16
	trialHalf  = maxOperands * trialSlot // the sources are in the first half of the memory, the destinations in the second
)

// kernelTrial compares the kernels of one device with the CPU.
type kernelTrial struct {
	k                       *Kernels
	s                       *Stream
	device, host, reference []byte // of 2 × trialHalf bytes each
}

// TryKernels launches every kernel on a device, in each of its forms. It returns the first whose result is wrong, or "".
func (d *Driver) TryKernels(ordinal int) (wrong string, err error) {
	g, err := d.Device(ordinal)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, g.Close()) }()
	burn, err := g.NewBurn()
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, burn.Close()) }()
	host, err := g.AllocHost(2 * trialHalf)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, host.Free()) }()
	mem, err := g.Alloc(2 * trialHalf)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, burn.stream.Sync(), mem.Free()) }()
	t := kernelTrial{burn.kernels, burn.stream, mem.Span(0, mem.Size()), host.Span(0, host.Size()), make([]byte, 2*trialHalf)}
	if wrong, err = t.tryPasses(); wrong != "" || err != nil {
		return wrong, err
	}
	if right, err := t.tryValidation(); !right {
		return "fill or check", err
	}
	if result, err := burn.Check(); result.Wrong > 0 || err != nil {
		return "heat", err
	}
	return "", nil
}

func (t kernelTrial) tryPasses() (wrong string, err error) {
	random := rand.New(rand.NewPCG(1, 1))
	for i := range trialHalf {
		t.reference[i] = byte(0x38 + random.IntN(8)) // finite in every type, because NaNs need not have equal bits
	}
	for _, o := range append(passOps[:], reduce.Avg) {
		for _, d := range reduce.Dtypes() {
			for _, form := range passForms() {
				if right, err := t.tryPass(d, o, form); !right {
					return fmt.Sprintf("%s_%s with %s", o, d, form.name), err
				}
			}
		}
	}
	return "", nil
}

// tryPass reports whether one pass writes what the CPU writes, and nothing else.
func (t kernelTrial) tryPass(d reduce.Dtype, o reduce.Op, f passForm) (bool, error) {
	operands := func(memory []byte, first, n int) (p []unsafe.Pointer) {
		for i := range n {
			p = append(p, address(memory[(first+i)*trialSlot+f.offset:]))
		}
		return p
	}
	clear(t.reference[trialHalf:])
	copy(t.host, t.reference)
	ranks, cpu, elements := 0, reduce.For(d, o), trialBytes/d.Size()
	for i := range f.segments {
		dst, src := operands(t.reference, maxOperands+i*f.destinations, f.destinations), operands(t.reference, i*f.sources, f.sources)
		if o == reduce.Avg {
			ranks = f.sources
			cpu.CombineAll(dst, src, elements, ranks, false)
		} else {
			cpu.Combine(dst, src, elements, false)
		}
	}
	dst, src := operands(t.device, maxOperands, f.segments*f.destinations), operands(t.device, 0, f.segments*f.sources)
	err := cmp.Or(t.s.CopyIn(t.device, t.host), t.k.CombineSegments(t.s, d, o, f.segments, dst, src, trialBytes, ranks),
		t.s.CopyOut(t.host, t.device), t.s.Sync())
	return err == nil && bytes.Equal(t.host, t.reference), err
}

// tryValidation reports whether the kernels that validate collectives find one changed byte, and no other.
func (t kernelTrial) tryValidation() (bool, error) {
	period, filled, result := t.device[:256], t.device[trialHalf:][:trialBytes], t.device[trialHalf+trialSlot:][:16]
	err := cmp.Or(t.k.Fill(t.s, filled, period), t.s.Set(filled[trialBytes-1:], 0), t.s.Set(result, 0),
		t.k.Check(t.s, filled, period, 1, result), t.s.CopyOut(t.host[:16], result), t.s.Sync())
	return err == nil && binary.LittleEndian.Uint64(t.host) == 1, err
}
