package tcp

import (
	"encoding/binary"
	"fmt"
	"syscall"
	"unsafe"

	"busbw/collectives/host"
)

// A large part follows a header, which says how many of its first bytes are spliced. The kernel reads those from the
// sender's pages, and for a peer on the same kernel it still does after TCP's ACK. So the receiver answers with a
// receipt of one byte once it has read them, and only then is the part sent.
const (
	// minLargePart is the size in bytes from which the saved copy outweighs the receipt. On loopback, a broadcast of
	// 256 KiB lost 4 %. A ring's chunks are 512 KiB or a little less.
	minLargePart = 384 << 10
	// headerBytes is a cache line, which keeps the data aligned in the kernel's buffers.
	headerBytes = host.CacheLineBytes
	// minCopiedTail is Linux's default limit for a send buffer (net.ipv4.tcp_wmem). With it, connections splice the same
	// bytes however far their buffers have grown, so that pairs of nodes are comparable.
	minCopiedTail = 4 << 20
	// A thread that has sent oneWayParts in a row has time to copy, and the receiver reads a copy faster than pages of 4 KiB.
	// Broadcasts of 512 KiB to 2 MiB lost 14 % by splicing. From minOneWayPart, the copy leaves the cache.
	oneWayParts   = 8
	minOneWayPart = 4 << 20
)

// header is that of the part that is being sent or received.
type header struct {
	bytes   [headerBytes]byte
	left    int // bytes of it that remain to be moved; a small part starts with 0
	spliced int // its value
}

// isLarge reports whether parts of n bytes are large enough that some of their bytes may be spliced.
func (p *peerConns) isLarge(n int) bool {
	if !p.local {
		n -= minCopiedTail
	}
	return n >= minLargePart
}

// bytesToSplice returns how many of the first bytes of a large part to splice.
//
// Over a network, the rest fills the send buffer and is copied. The receipt is then back by the time that the last byte
// fits into the buffer, so waiting for it does not leave the link idle, however long the round trip.
func (s *stream) bytesToSplice(n int) int {
	if n < minOneWayPart && s.pipe.sentInARow >= oneWayParts {
		return 0
	}
	if !s.peer.local {
		n -= max(minCopiedTail, sendBufferBytes(s.fd))
	}
	if n < minLargePart || !s.pipe.availableTo(s.fd) {
		return 0
	}
	return n
}

// startHeader prepares the header of a large part of n bytes.
func (s *stream) startHeader(n int) {
	h := &s.tx.header
	h.left, h.spliced = headerBytes, s.bytesToSplice(n)
	s.pipe.sentInARow++
	binary.LittleEndian.PutUint64(h.bytes[:], uint64(h.spliced))
}

// sendHeader sends what is left of the header.
func (s *stream) sendHeader() syscall.Errno {
	for h := &s.tx.header; h.left > 0; {
		n, errno := sendSome(s.fd, h.bytes[headerBytes-h.left:], syscall.MSG_MORE)
		if errno != 0 {
			return errno
		}
		h.left -= n
	}
	return 0
}

// recvHeader receives what is left of the header, and reports whether it is complete.
func (s *stream) recvHeader() (complete bool, err error) {
	h := &s.rx.header
	if h.left == 0 {
		return true, nil
	}
	n, err := s.recv(unsafe.Pointer(&h.bytes[headerBytes-h.left]), h.left)
	h.left -= n
	if h.left > 0 {
		return false, err
	}
	spliced := binary.LittleEndian.Uint64(h.bytes[:])
	if spliced > uint64(s.rx.size) {
		return false, s.peer.wrapError(fmt.Errorf("it announced %d bytes, but at most %d were expected", spliced, s.rx.size))
	}
	h.spliced, s.pipe.sentInARow = int(spliced), 0
	return true, nil
}

// owesReceipt reports whether the spliced bytes have been read, and the sender has not been told.
func (r *rxPart) owesReceipt() bool { return r.header.spliced > 0 && r.got >= r.header.spliced }

// sendReceipt sends the receipt if it is due and the socket accepts it.
func (s *stream) sendReceipt() error {
	if !s.rx.owesReceipt() {
		return nil
	}
	var receipt [1]byte
	if _, errno := sendSome(s.fd, receipt[:], 0); errno != 0 {
		return s.ioError(errno)
	}
	s.rx.header.spliced = 0
	return nil
}

// recvReceipts removes the written parts whose receipts have arrived, and those behind them that need none.
func (s *stream) recvReceipts() (int, error) {
	var receipts [64]byte
	n, err := s.recv(unsafe.Pointer(&receipts), min(s.tx.awaited, len(receipts)))
	s.tx.awaited -= n
	s.popWritten(n)
	return n, err
}
