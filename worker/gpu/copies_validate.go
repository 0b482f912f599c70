//go:build linux && cgo

package gpu

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
)

// patternBytes is the period of the data of a copy: a prime number of pages, so that a misplaced page is seen.
const patternBytes = 257 * 4096

// compareLanes is how many parts of a copy are compared at once. One core compares more slowly than PCIe delivers.
const compareLanes = 4

// A copyEnd is the source or the destination of a copy.
type copyEnd struct {
	device *Device // nil for pinned host memory
	span   []byte
}

// validateCopy fills src, calls run, and returns a WrongDataError unless dst then has the same data. The data is random,
// so that what an earlier copy has left in dst cannot pass. It uses neither kernels nor peer access.
func (g *Device) validateCopy(dst, src copyEnd, run func() error) (err error) {
	n := int64(min(len(src.span), patternBytes))
	host, err := g.AllocHost((1 + compareLanes) * n)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, host.Free()) }()
	pattern, scratch := host.Span(0, n), host.Span(n, compareLanes*n)
	rand.Read(pattern)
	if err := src.fill(pattern); err != nil {
		return err
	}
	if err := run(); err != nil {
		return err
	}
	wrong, err := dst.countWrongInLanes(pattern, scratch)
	if err == nil && wrong > 0 {
		return WrongDataError{Wrong: wrong, Bytes: int64(len(dst.span))}
	}
	return err
}

// fill repeats a pattern, which is in pinned memory.
func (e copyEnd) fill(pattern []byte) (err error) {
	if e.device == nil {
		for part := range slices.Chunk(e.span, len(pattern)) {
			copy(part, pattern)
		}
		return nil
	}
	s, err := e.device.Stream()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Sync(), s.Close()) }()
	for part := range slices.Chunk(e.span, len(pattern)) {
		if err := s.CopyIn(part, pattern[:len(part)]); err != nil {
			return err
		}
	}
	return nil
}

// countWrongInLanes is like countWrong, but scratch has compareLanes times the pattern's size.
func (e copyEnd) countWrongInLanes(pattern, scratch []byte) (int64, error) {
	n := len(pattern)
	periods := len(e.span)/(compareLanes*n) + 1 // of a lane
	var wrong atomic.Int64
	var errs [compareLanes]error
	var lanes sync.WaitGroup
	for i, part := range slices.Collect(slices.Chunk(e.span, periods*n)) {
		lanes.Go(func() {
			count, err := copyEnd{e.device, part}.countWrong(pattern, scratch[i*n:][:n])
			wrong.Add(count)
			errs[i] = err
		})
	}
	lanes.Wait()
	return wrong.Load(), cmp.Or(errs[:]...)
}

// countWrong counts the bytes that differ from a repeated pattern. scratch is pinned memory of the pattern's size.
func (e copyEnd) countWrong(pattern, scratch []byte) (wrong int64, err error) {
	if e.device == nil {
		for part := range slices.Chunk(e.span, len(pattern)) {
			wrong += countDifferent(part, pattern)
		}
		return wrong, nil
	}
	s, err := e.device.Stream()
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	for part := range slices.Chunk(e.span, len(pattern)) {
		got := scratch[:len(part)]
		if err := cmp.Or(s.CopyOut(got, part), s.Sync()); err != nil {
			return 0, err
		}
		wrong += countDifferent(got, pattern)
	}
	return wrong, nil
}

func countDifferent(got, want []byte) (n int64) {
	if bytes.HasPrefix(want, got) {
		return 0
	}
	for i := range got {
		if got[i] != want[i] {
			n++
		}
	}
	return n
}
