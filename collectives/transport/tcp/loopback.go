package tcp

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"busbw/collectives/host"
)

// MeasureLoopback measures the TCP bandwidth between two threads of this machine at addr, summed over both
// directions. It alternates between one-way and two-way traffic for at least two rounds, and returns the best rate,
// because other load can only lower it. It adds rounds, up to six, while the two rates are inconsistent.
//
// The sockets are configured like those of a Link, and the data is spliced like its large parts. The threads only send
// and receive buffers that stay in their caches.
func MeasureLoopback(addr netip.Addr, d time.Duration) (host.Rate, error) {
	var one, both float64
	for turn := 0; turn < 2 || turn < maxLoopbackRounds && inconsistent(one, both); turn++ {
		for _, duplex := range []bool{false, true} {
			gbps, err := loopbackRate(addr, d/4, duplex)
			if err != nil {
				return host.Rate{}, err
			}
			if duplex {
				both = max(both, gbps)
			} else {
				one = max(one, gbps)
			}
		}
	}
	how := fmt.Sprintf("TCP at %s: %.2f GB/s one way, %.2f GB/s in both directions together", addr, one, both)
	if inconsistent(one, both) {
		how += "; these are inconsistent, so the machine was busy with other work"
	}
	return host.Rate{GBps: max(one, both), How: how}, nil
}

const maxLoopbackRounds = 6

// inconsistent reports whether two-way traffic reached less than half the one-way rate. Only other load explains
// that.
func inconsistent(one, both float64) bool { return both < one/2 }

func loopbackRate(addr netip.Addr, d time.Duration, duplex bool) (gbps float64, err error) {
	fds, err := loopbackPair(addr)
	if err != nil {
		return 0, fmt.Errorf("loopback stream at %s: %w", addr, err)
	}
	var got atomic.Int64
	var errs [2]error
	var all sync.WaitGroup
	var stop atomic.Bool
	for side, fd := range fds {
		all.Go(func() {
			runtime.LockOSThread()
			host.Pin(host.AllowedCPUs(), side) // never unlocked, so the thread exits with the goroutine
			errs[side] = streamUntil(&stop, fd, duplex || side == 0, duplex || side == 1, &got)
		})
	}
	gbps = host.BestWindow(&got, d)
	stop.Store(true)
	all.Wait()
	for _, fd := range fds {
		syscall.Close(fd)
	}
	if err := errors.Join(errs[:]...); err != nil {
		return 0, fmt.Errorf("loopback stream at %s: %w", addr, err)
	}
	return gbps, nil
}

// streamUntil sends, receives or does both until stop is set. It adds the bytes that it receives to got.
func streamUntil(stop *atomic.Bool, fd int, sends, receives bool, got *atomic.Int64) error {
	const hugePageBytes = 2 << 20
	mem, err := host.AllocData(2*hugePageBytes, true) // contains a whole huge page, wherever it starts
	if err != nil {
		return err
	}
	defer mem.Free()
	out, in := mem.Span(hugePageBytes-maxBurst, maxBurst), mem.Span(hugePageBytes, maxBurst)
	var pipe pipe
	defer pipe.close()
	for !stop.Load() && err == nil {
		sent, received := 0, 0
		if sends {
			sent, err = ignoreWouldBlock(pipe.send(fd, out))
		}
		if receives && err == nil {
			received, err = ignoreWouldBlock(recvSome(fd, unsafe.Pointer(&in[0]), len(in)))
		}
		if got.Add(int64(received)); sent+received == 0 {
			host.Yield()
		}
	}
	return err
}

// ignoreWouldBlock converts the result of a non-blocking call, treating EAGAIN and EINTR as 0 bytes.
func ignoreWouldBlock(n int, errno syscall.Errno) (int, error) {
	switch errno {
	case 0:
		return n, nil
	case syscall.EAGAIN, syscall.EINTR:
		return 0, nil
	}
	return 0, errno
}

// loopbackPair returns both ends of a TCP connection from this process to itself.
func loopbackPair(addr netip.Addr) (fds [2]int, err error) {
	control := Config{}.setSocketOptions
	listener, dialer := net.ListenConfig{Control: control}, net.Dialer{Control: control}
	listener.SetMultipathTCP(false)
	ln, err := listener.Listen(context.Background(), "tcp", netip.AddrPortFrom(addr, 0).String())
	if err != nil {
		return fds, err
	}
	defer ln.Close()
	a, err := dialer.Dial("tcp", ln.Addr().String())
	if err != nil {
		return fds, err
	}
	defer a.Close()
	b, err := ln.Accept()
	if err != nil {
		return fds, err
	}
	if fds[0], err = detach(a.(*net.TCPConn)); err != nil {
		b.Close()
		return fds, err
	}
	if fds[1], err = detach(b.(*net.TCPConn)); err != nil {
		syscall.Close(fds[0])
		return fds, err
	}
	for _, fd := range fds {
		useReno(fd)
	}
	return fds, nil
}
