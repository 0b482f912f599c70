package gpu

import "io"

// Transport carries pieces of GPU buffers between two ranks that have no peer access: over queue pairs
// (rdma.SlotLink), over TCP, or within a process. Only Recv and Pause wait. One goroutine uses it.
type Transport interface {
	// PieceBytes returns the size of the largest piece to and from a peer. Both ends get the same.
	PieceBytes(peer int) (int, error)
	// Reads reports whether Post takes this GPU memory. Otherwise it takes host memory that Register was given.
	Reads(p []byte) bool
	// WritesGPU reports whether pieces for the peer arrive in its GPU's memory.
	WritesGPU(peer int) bool
	// Register returns the registration, or nil if the transport needs none.
	Register(host []byte) (io.Closer, error)

	// Post queues a piece, and Send a span of any host memory. Sent counts those of both that may be rewritten.
	Post(peer int, piece []byte) error
	Send(peer int, p []byte) error
	Sent(peer int) (uint64, error)

	// Take returns the peer's next piece, of n bytes, in memory that the GPU can read; nil if it has not arrived.
	// It stays there until Release, which frees pieces in the order in which they were taken.
	Take(peer, n int) ([]byte, error)
	Release(peer int) error
	// Recv waits for a span that the peer gave to Send.
	Recv(peer int, p []byte) error

	// Poll moves what can be moved. Pause is one step of a wait for the peer, and may sleep.
	Poll() error
	Pause(peer int) error
}

const (
	// window is how many pieces for one peer are being staged or sent at a time. More would only delay
	// the credits for the other direction, which share the queue pair.
	window = 4
	// slotBudget bounds the receive slots of one rank, in bytes. Its staging buffers take no more.
	slotBudget = 512 << 20
	maxSlots   = 8 // for one peer, as NCCL has
	minPiece   = 8 << 10
	pieceAlign = 256 // bytes, as the driver aligns allocations
)

// Slots is the receive memory that a rank has for each peer.
type Slots struct{ Bytes, Count int }

// SlotsFor divides NCCL_BUFFSIZE into slots. With many peers they become fewer, and then smaller.
func SlotsFor(buffSize, peers int) Slots {
	share := slotBudget / max(1, peers)
	bytes := (buffSize/maxSlots + pieceAlign - 1) / pieceAlign * pieceAlign
	if count := share / bytes; count >= window {
		return Slots{Bytes: bytes, Count: min(count, maxSlots)}
	}
	return Slots{Bytes: max(minPiece, share/window/pieceAlign*pieceAlign), Count: window}
}

// Traffic counts the bytes of GPU buffers that a Link has sent.
type Traffic struct {
	Bytes  uint64
	Staged uint64 // of those, through host memory at either end
}
