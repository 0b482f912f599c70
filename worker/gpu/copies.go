//go:build linux && cgo

package gpu

// #include "cuda.h"
import "C"

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"time"
)

// CopyTimes copies n bytes from pinned host memory to the device and back, for about d in each direction. It
// returns samples of the duration of one copy in seconds, by the device's clock. The host memory is on the calling
// thread's NUMA node. The error is a WrongDataError if the data does not arrive.
func (g *Device) CopyTimes(n int64, d time.Duration) (in, out []float64, err error) {
	host, err := g.AllocHost(n)
	if err != nil {
		return nil, nil, err
	}
	defer func() { err = errors.Join(err, host.Free()) }()
	mem, err := g.Alloc(n)
	if err != nil {
		return nil, nil, err
	}
	defer func() { err = errors.Join(err, mem.Free()) }()
	onHost, onDevice := copyEnd{nil, host.Span(0, n)}, copyEnd{g, mem.Span(0, n)}
	if in, err = g.measureCopy(d, (*Stream).CopyIn, onDevice, onHost); err != nil {
		return nil, nil, err
	}
	out, err = g.measureCopy(d, (*Stream).CopyOut, onHost, onDevice)
	return in, out, err
}

// PeerTimes is like CopyTimes for copies from a peer's memory. This device's copy engine reads it, as in
// nvbandwidth's device_to_device_memcpy_read_ce. The error is NoPeerAccess if the driver grants no access.
func (g *Device) PeerTimes(peer *Device, n int64, d time.Duration) (out []float64, err error) {
	if err := errors.Join(g.EnablePeer(peer), peer.EnablePeer(g)); errors.Is(err, tooManyPeers) {
		return nil, errors.Join(NoPeerAccess, err)
	} else if err != nil {
		return nil, err
	}
	mem, err := g.Alloc(n)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, mem.Free()) }()
	there, err := peer.Alloc(n)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, there.Free()) }()
	return g.measureCopy(d, (*Stream).Copy, copyEnd{g, mem.Span(0, n)}, copyEnd{peer, there.Span(0, n)})
}

// NVLinkClass returns a name that is equal for NVLink paths that the driver ranks alike, or "" for a path over
// PCIe. It assumes that native atomics identify NVLink, which has not been checked on real GPUs.
func (g *Device) NVLinkClass(peer *Device) string {
	var atomics, rank C.int
	if C.gpu_peer_attribute(&atomics, C.CU_P2P_NATIVE_ATOMIC_SUPPORTED, g.dev, peer.dev) != 0 || atomics == 0 ||
		C.gpu_peer_attribute(&rank, C.CU_P2P_PERFORMANCE_RANK, g.dev, peer.dev) != 0 {
		return ""
	}
	return fmt.Sprintf("performance rank %d", rank)
}

// OwnTimes is like CopyTimes for copies within the device's memory.
func (g *Device) OwnTimes(n int64, d time.Duration) (out []float64, err error) {
	mem, err := g.Alloc(2 * n)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, mem.Free()) }()
	return g.measureCopy(d, (*Stream).Copy, copyEnd{g, mem.Span(n, n)}, copyEnd{g, mem.Span(0, n)})
}

// measureCopy times a copy, and validates it outside the timing. A copy with wrong data has no times.
func (g *Device) measureCopy(d time.Duration, queue func(s *Stream, dst, src []byte) error, dst, src copyEnd) ([]float64, error) {
	var times []float64
	err := g.validateCopy(dst, src, func() (err error) {
		times, err = g.timeCopies(d, func(s *Stream) error { return queue(s, dst.span, src.span) })
		return err
	})
	if err != nil {
		return nil, err
	}
	return times, nil
}

// A sample is CopyWarmup copies, an event, timedCopies copies and an event, queued at once, as in nvbandwidth. The
// host queues the timed part while the warm-up runs: 512 MiB take 0.6 ms at 900 GB/s, and a launch some microseconds.
const (
	CopyWarmup  = 1
	timedCopies = 4
	minSamples  = 3 // as in nvbandwidth
	maxSamples  = 10
	maxOverrun  = 20 // times the requested duration, after which a slow device gets fewer than minSamples
)

// timeCopies repeats a copy on a new stream and returns its mean duration in each sample, in seconds.
func (g *Device) timeCopies(d time.Duration, queue func(*Stream) error) (out []float64, err error) {
	s, err := g.Stream()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, s.Sync(), s.Close()) }() // after an error, copies may still be queued
	start, err := g.Event(true)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, start.Close()) }()
	end, err := g.Event(true)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, end.Close()) }()
	queueThenRecord := func(copies int, e *Event) error {
		for range copies {
			if err := queue(s); err != nil {
				return err
			}
		}
		return s.Record(e)
	}
	for began := time.Now(); ; {
		if err := errors.Join(queueThenRecord(CopyWarmup, start), queueThenRecord(timedCopies, end), end.Sync()); err != nil {
			return nil, err
		}
		t, err := end.Since(start)
		if err != nil {
			return nil, err
		}
		out = append(out, t.Seconds()/timedCopies)
		if took := time.Since(began); len(out) == maxSamples || len(out) >= minSamples && took >= d || took >= maxOverrun*d {
			return out, nil
		}
	}
}

// TryCopies opens a device, copies a pattern to its memory and back, and compares it. It needs no kernel.
func (d *Driver) TryCopies(ordinal int) (err error) {
	const size, period = 1 << 20, 251 // a prime, so that a misplaced page is seen
	g, err := d.Device(ordinal)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, g.Close()) }()
	host, err := g.AllocHost(2 * size)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, host.Free()) }()
	mem, err := g.Alloc(size)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, mem.Free()) }()
	s, err := g.Stream()
	if err != nil {
		return err
	}
	sent, back := host.Span(0, size), host.Span(size, size)
	for i := range sent {
		sent[i], back[i] = byte(i%period+1), 0
	}
	err = cmp.Or(s.CopyIn(mem.Span(0, size), sent), s.CopyOut(back, mem.Span(0, size)), s.Sync(), s.Close())
	if err == nil && !bytes.Equal(sent, back) {
		err = fmt.Errorf("%s: wrong data after a copy to its memory and back", g.Info)
	}
	return err
}
