package tcp

import (
	"bytes"
	"crypto/subtle"
	"encoding/binary"
	"fmt"
	"math"
)

// A connection starts with a hello from the lower rank and a reply from the higher one. After that it carries only
// spans, and the headers and receipts of large ones. All numbers are little-endian.
//
//	hello:  magic[8] version:2 sockets:2 socket:2 local:1 0:1 from:4 to:4 stripe:4 0:4 token[32]
//	reply:  magic[8] version:2 status:2 detail:4
const (
	protocolVersion = 4
	helloLen        = 64
	replyLen        = 16
	maxRank         = 1 << 24 // far above any cluster; limits tables indexed by rank
	maxSockets      = 64      // NCCL's limit on NCCL_SOCKET_NTHREADS × NCCL_NSOCKS_PERTHREAD
)

var (
	helloMagic = []byte("busbw\x00>\n")
	replyMagic = []byte("busbw\x00<\n")
)

// hello is the first message of the dialling rank.
type hello struct {
	version         uint16
	sockets, socket int  // sockets per peer and direction; index of this one among all lanes
	from, to        int  // global ranks
	stripe          int  // bytes; both sides must stripe spans identically
	local           bool // both ends are on one machine; the dialling rank decides, because with NAT the two may disagree
	token           [32]byte
}

func (h hello) encode() []byte {
	b := make([]byte, 0, helloLen)
	b = append(b, helloMagic...)
	b = binary.LittleEndian.AppendUint16(b, h.version)
	b = binary.LittleEndian.AppendUint16(b, uint16(h.sockets))
	b = binary.LittleEndian.AppendUint16(b, uint16(h.socket))
	local := byte(0)
	if h.local {
		local = 1
	}
	b = append(b, local, 0)
	b = binary.LittleEndian.AppendUint32(b, uint32(h.from))
	b = binary.LittleEndian.AppendUint32(b, uint32(h.to))
	b = binary.LittleEndian.AppendUint32(b, uint32(h.stripe))
	b = append(b, 0, 0, 0, 0)
	return append(b, h.token[:]...)
}

// parseHello parses a hello and checks the range of every field. For another protocol version it sets only the
// version, because the rest may have another layout.
func parseHello(b []byte) (h hello, err error) {
	if len(b) != helloLen || !bytes.Equal(b[:8], helloMagic) {
		return h, fmt.Errorf("not a busbw data connection")
	}
	h.version = binary.LittleEndian.Uint16(b[8:])
	if h.version != protocolVersion {
		return h, nil
	}
	h.sockets = int(binary.LittleEndian.Uint16(b[10:]))
	h.socket = int(binary.LittleEndian.Uint16(b[12:]))
	from, to, stripe := binary.LittleEndian.Uint32(b[16:]), binary.LittleEndian.Uint32(b[20:]), binary.LittleEndian.Uint32(b[24:])
	switch {
	case b[14]>>1|b[15]|b[28]|b[29]|b[30]|b[31] != 0:
		return h, fmt.Errorf("hello: reserved bytes are set")
	case h.sockets < 1 || h.sockets > maxSockets || h.socket >= numLanes*h.sockets:
		return h, fmt.Errorf("hello: socket %d of %d", h.socket, numLanes*h.sockets)
	case from >= maxRank || to >= maxRank || from >= to:
		return h, fmt.Errorf("hello: from rank %d to rank %d; the lower rank dials", from, to)
	case stripe == 0 || stripe > math.MaxInt32:
		return h, fmt.Errorf("hello: stripes of %d bytes", stripe)
	}
	h.from, h.to, h.stripe = int(from), int(to), int(stripe)
	h.local = b[14] == 1
	copy(h.token[:], b[32:])
	return h, nil
}

// helloStatus is the listener's answer to a hello.
type helloStatus uint16

const (
	statusOK            helloStatus = iota
	statusWrongVersion              // detail is the listener's version
	statusWrongToken                // the token belongs to another launch
	statusUnknownRank               // the rank is not in this process
	statusDuplicate                 // this socket of this pair is already connected
	statusWrongStriping             // detail is the listener's sockets per peer
	numStatuses
)

// retryable reports whether the same hello may succeed later.
func (v helloStatus) retryable() bool { return v == statusDuplicate }

func encodeReply(v helloStatus, detail uint32) []byte {
	b := append(make([]byte, 0, replyLen), replyMagic...)
	b = binary.LittleEndian.AppendUint16(b, protocolVersion)
	b = binary.LittleEndian.AppendUint16(b, uint16(v))
	return binary.LittleEndian.AppendUint32(b, detail)
}

func parseReply(b []byte) (helloStatus, uint32, error) {
	if len(b) != replyLen || !bytes.Equal(b[:8], replyMagic) {
		return 0, 0, fmt.Errorf("the program at that address is not busbw")
	}
	v := helloStatus(binary.LittleEndian.Uint16(b[10:]))
	if v >= numStatuses {
		return 0, 0, fmt.Errorf("the peer runs another version of busbw (unknown status %d)", v)
	}
	return v, binary.LittleEndian.Uint32(b[12:]), nil
}

// checkHello returns the status and detail of the reply to h. It does not check for duplicates.
func (l *Listener) checkHello(h hello) (helloStatus, uint32) {
	switch {
	case h.version != protocolVersion:
		return statusWrongVersion, protocolVersion
	case subtle.ConstantTimeCompare(h.token[:], l.token[:]) != 1:
		return statusWrongToken, 0
	case !l.localRanks[h.to]:
		return statusUnknownRank, 0
	case h.sockets != l.cfg.Sockets || h.stripe != l.cfg.MinStripe:
		return statusWrongStriping, uint32(l.cfg.Sockets)
	}
	return statusOK, 0
}

// statusError converts a reply to an error, worded for the dialling rank.
func (h hello) statusError(v helloStatus, detail uint32) error {
	switch v {
	case statusWrongVersion:
		return fmt.Errorf("data protocol version %d differs from version %d: the nodes run different versions of busbw", detail, h.version)
	case statusWrongToken:
		return fmt.Errorf("it belongs to another run (the token differs)")
	case statusUnknownRank:
		return fmt.Errorf("rank %d does not run in that process", h.to)
	case statusDuplicate:
		return fmt.Errorf("a connection from rank %d already exists", h.from)
	case statusWrongStriping:
		return fmt.Errorf("the socket settings differ (%d sockets per peer there, %d here): "+
			"NCCL_NSOCKS_PERTHREAD and NCCL_SOCKET_NTHREADS must be the same on all nodes", detail, h.sockets)
	}
	return nil
}
