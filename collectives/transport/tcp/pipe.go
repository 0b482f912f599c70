package tcp

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// pipe sends without a copy: vmsplice(2) puts references to the sender's pages into it, and splice(2) moves them to a
// socket. Each thread has one for all its sockets, because a user's pipes may hold only 64 MiB together
// (fs.pipe-user-pages-soft). The zero value is ready to use.
type pipe struct {
	fds     [2]int // the ends for reading and writing
	isOpen  bool
	refused bool // by the kernel or a sandbox
	socket  int  // for which the queued bytes are
	queued  int
	// sentInARow counts the large parts that the thread has sent since it last received one.
	sentInARow int
}

// availableTo reports whether the pipe can take bytes for the socket. The first call opens it.
func (p *pipe) availableTo(socket int) bool {
	if !p.isOpen && !p.refused {
		p.open()
	}
	return p.isOpen && (p.queued == 0 || p.socket == socket)
}

func (p *pipe) open() {
	if unix.Pipe2(p.fds[:], unix.O_CLOEXEC|unix.O_NONBLOCK) != nil {
		p.refused = true
		return
	}
	p.isOpen = true
	if _, err := unix.FcntlInt(uintptr(p.fds[1]), unix.F_SETPIPE_SZ, maxBurst); err != nil {
		p.close()
	}
}

// close drops the queued bytes. The pipe is not opened again.
func (p *pipe) close() {
	if p.isOpen {
		syscall.Close(p.fds[0])
		syscall.Close(p.fds[1])
	}
	*p = pipe{refused: true}
}

// send is like sendSome, but the kernel may read b until the peer has received it. The next call for the socket must
// continue after the bytes that were accepted. It copies if the pipe is refused or waits for another socket.
func (p *pipe) send(socket int, b []byte) (int, syscall.Errno) {
	if !p.availableTo(socket) {
		return sendSome(socket, b, 0)
	}
	if p.queued == 0 {
		n, errno := vmspliceSome(p.fds[1], b)
		if errno != 0 { // EFAULT for memory that a driver has mapped, as CUDA may for staging buffers
			p.close()
			return sendSome(socket, b, 0)
		}
		p.socket, p.queued = socket, n
	}
	n, errno := spliceSome(p.fds[0], socket, min(p.queued, len(b)))
	switch errno {
	case 0:
		p.queued -= n
	case syscall.ENOSYS, syscall.EPERM, syscall.EACCES, syscall.EINVAL, syscall.EOPNOTSUPP:
		p.close()
		return sendSome(socket, b, 0)
	}
	return n, errno
}
