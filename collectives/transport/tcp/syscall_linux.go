package tcp

import (
	"fmt"
	"net"
	"net/netip"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The system calls of the data path are raw, bypassing the Go scheduler, because none takes longer than copying
// maxBurst bytes.

// sendSome writes as much of p as the socket accepts without blocking.
func sendSome(fd int, p []byte, flags uintptr) (int, syscall.Errno) {
	n, _, errno := syscall.RawSyscall6(syscall.SYS_SENDTO, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(len(p)),
		syscall.MSG_DONTWAIT|syscall.MSG_NOSIGNAL|flags, 0, 0)
	return int(n), errno
}

// vmspliceSome puts references to as much of p as fits into a pipe.
func vmspliceSome(pipe int, p []byte) (int, syscall.Errno) {
	span := syscall.Iovec{Base: unsafe.SliceData(p)}
	span.SetLen(len(p))
	n, _, errno := syscall.RawSyscall6(syscall.SYS_VMSPLICE, uintptr(pipe), uintptr(unsafe.Pointer(&span)), 1, unix.SPLICE_F_NONBLOCK, 0, 0)
	return int(n), errno
}

// spliceSome moves up to n bytes from a pipe to a non-blocking socket. If the peer has closed, it also raises SIGPIPE,
// which Go ignores.
func spliceSome(pipe, fd, n int) (int, syscall.Errno) {
	moved, _, errno := syscall.RawSyscall6(syscall.SYS_SPLICE, uintptr(pipe), 0, uintptr(fd), 0, uintptr(n), unix.SPLICE_F_NONBLOCK)
	return int(moved), errno
}

// sendBufferBytes returns the current size of a socket's send buffer, which the kernel grows with the congestion window.
func sendBufferBytes(fd int) int {
	n, _ := syscall.GetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_SNDBUF) // 0 after an error
	return n
}

// recvSome reads up to n bytes without blocking. It returns 0 at the end of the stream.
func recvSome(fd int, p unsafe.Pointer, n int) (int, syscall.Errno) {
	got, _, errno := syscall.RawSyscall6(syscall.SYS_RECVFROM, uintptr(fd), uintptr(p), uintptr(n), syscall.MSG_DONTWAIT, 0, 0)
	return int(got), errno
}

// pollFD is struct pollfd of poll(2).
type pollFD struct {
	fd      int32
	events  int16
	revents int16
}

const (
	pollIn  = 0x1
	pollOut = 0x4
)

// pollFor blocks until one of fds is ready or ns nanoseconds have passed. It can block for long, so it is not a raw
// system call.
func pollFor(fds []pollFD, ns int64) {
	ts := syscall.NsecToTimespec(ns)
	syscall.Syscall6(syscall.SYS_PPOLL, uintptr(unsafe.Pointer(unsafe.SliceData(fds))), uintptr(len(fds)),
		uintptr(unsafe.Pointer(&ts)), 0, 0, 0)
}

// detach closes c and returns a duplicate of its descriptor. That removes it from Go's network poller, which every
// incoming segment would wake.
func detach(c *net.TCPConn) (int, error) {
	defer c.Close()
	raw, err := c.SyscallConn()
	if err != nil {
		return -1, err
	}
	fd, errno := -1, syscall.Errno(0)
	err = raw.Control(func(p uintptr) {
		var n uintptr
		if n, _, errno = syscall.Syscall(syscall.SYS_FCNTL, p, syscall.F_DUPFD_CLOEXEC, 0); errno == 0 {
			fd = int(n)
		}
	})
	if errno != 0 {
		err = errno
	}
	return fd, err
}

// setSocketOptions sets the buffer sizes. They determine the window scale, so they must be set before connecting.
// So must Reno, where the address shows that it applies: a connection that starts with BBR keeps its pacing timers.
func (c Config) setSocketOptions(_, address string, raw syscall.RawConn) error {
	var err error
	set := func(fd uintptr, opt, v int) {
		if v > 0 && err == nil {
			err = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, opt, v)
		}
	}
	cerr := raw.Control(func(fd uintptr) {
		set(fd, syscall.SO_SNDBUF, c.SndBuf)
		set(fd, syscall.SO_RCVBUF, c.RcvBuf)
		if at, err := netip.ParseAddrPort(address); err == nil && at.Addr().IsLoopback() {
			useReno(int(fd))
		}
	})
	if err != nil {
		return fmt.Errorf("socket buffers: %w", err)
	}
	return cerr
}

// useReno selects a congestion control without pacing, for connections within the machine. BBR, the default of some
// distributions, paces packets with timers, which gains nothing on loopback: 64 MiB took 22 ms instead of 15. Every
// kernel has Reno and allows it to all users (net.ipv4.tcp_allowed_congestion_control). Errors are ignored.
func useReno(fd int) {
	syscall.SetsockoptString(fd, syscall.IPPROTO_TCP, syscall.TCP_CONGESTION, "reno")
}

// quickAck sends any pending ACK now, and disables delayed ACKs for the next segments. A failure only costs time.
func quickAck(fd int) { syscall.SetsockoptInt(fd, syscall.IPPROTO_TCP, syscall.TCP_QUICKACK, 1) }

// isLocal reports whether both ends of a connection are on this machine.
func isLocal(c net.Conn) bool {
	from, to := c.LocalAddr().(*net.TCPAddr).IP, c.RemoteAddr().(*net.TCPAddr).IP
	return from.Equal(to) || from.IsLoopback() && to.IsLoopback()
}

// fileLimit returns the process's limit on open files, or 0 if it is unknown.
func fileLimit() uint64 {
	var r syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &r) != nil {
		return 0
	}
	return r.Cur
}
