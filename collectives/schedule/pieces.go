package schedule

import (
	"math"
)

const (
	// maxRanks is far above any real cluster. It keeps a wrong rank count from allocating gigabytes.
	maxRanks = 1 << 20
	// maxSteps limits the length of a rank's program, which the executor compiles to about 64 bytes per step. Rings
	// through 8192 ranks on 8 rails need this many.
	maxSteps = 1 << 18
	// minPiece is the smallest piece worth pipelining. At 10 GB/s it takes 3 µs, about one hop plus the overhead
	// of a step.
	minPiece = 32 << 10
	// A pipeline through several nodes idles their links while it fills. So it gets piecesPerHop pieces, as
	// long as a NIC sends minNetworkPiece bytes in a hop: smaller ones cost CPU time that a fast link cannot spare.
	piecesPerHop, minNetworkPiece = 32, 128 << 10
	// minRailsBlock is the smallest block that a ring divides among rails. Every hop then waits for the network, and
	// that takes about as long as one 400 Gb/s port needs for this block.
	minRailsBlock = 256 << 10
	// A GPU's task, with its launch and events, takes about 5 µs besides its bytes (as on an H200). These are the
	// bytes that NVLink and a 400 Gb/s port carry meanwhile. A piece that crosses nodes takes two tasks.
	deviceTaskBytes, networkTaskBytes = 2 << 20, 512 << 10
)

// Pieces returns the number of pieces per block for S = bytes, or 1 if New would fail. It applies four rules:
//   - No chunk exceeds chunkBytes. Direct algorithms are exempt: in memory each piece is a rendezvous, and links
//     stream long spans themselves. Pieces slowed a direct broadcast by 20 %, both at 16 MiB in memory and at 1 MiB
//     over TCP.
//   - There is a piece for each channel, and a pipeline gets twice as many pieces as it is deep, so that filling it
//     adds only half the time. Neither makes pieces smaller than 32 KiB. Over several links between nodes, it gets 32
//     pieces for each hop between them, of at least 128 KiB per NIC. On GPUs, a pipeline gets so many pieces
//     that their tasks cost as much as filling it, which minimizes the sum.
//   - If pieces take different paths, they come in whole groups, unless they would be smaller than 32 KiB.
//   - No rank's program exceeds 262 144 steps. This rule overrides the others.
func Pieces(op Op, name string, p Params, bytes, chunkBytes int64) int {
	channels := p.Channels
	p.Pieces, p.Channels = 1, 1
	s, err := New(op, name, p)
	if err != nil {
		return 1
	}
	shape, l := s.Shape(), p.layout()
	steps := 1
	for r := range p.Ranks {
		steps = max(steps, s.Len(r))
	}
	// The step count of the busiest rank grows at most linearly with the pieces.
	limit := min(int64(maxSteps/steps), math.MaxInt32/int64(shape.Blocks))
	a, _ := findAlgorithm(op, name)
	return int(a.on(l).pieces(l, shape.BlockLen(op, bytes, 1), chunkBytes, channels, limit))
}

// pieces applies the rules of Pieces to a block of so many bytes. The result is at most limit, and at least 1.
func (a algorithm) pieces(l Layout, block, chunkBytes int64, channels int, limit int64) int64 {
	pieces := min(int64(channels), block/minPiece)
	if chunkBytes > 0 && a.traits&uncut == 0 {
		// Pieces are rounded up to a cache line, so round chunkBytes down.
		largest := max(ChunkAlign, chunkBytes/ChunkAlign*ChunkAlign)
		pieces = max(pieces, (block+largest-1)/largest)
	}
	if a.depth != nil && l.Ranks() > 2 { // two ranks have no pipeline to fill
		pieces = max(pieces, l.pipelinePieces(a.depth(l.Nodes, l.PerNode), block))
		if hasSeveralLinks := l.Nodes > 2 || l.Nodes == 2 && l.Rails > 1; hasSeveralLinks && !l.OnDevices {
			pieces = max(pieces, a.networkPieces(l, block))
		}
		if l.Nodes > 2 && pieces > 2 { // two trees take turns, and an odd piece loads only the inner nodes of one
			pieces += pieces % 2
		}
	}
	pieces = min(pieces, limit)
	if a.group != nil {
		if g := int64(a.group(l)); block >= max(g*minPiece, a.minGroup) && limit >= g {
			pieces = min((max(1, pieces)+g-1)/g, limit/g) * g
		}
	}
	return max(1, pieces)
}

// networkPieces returns the number of pieces that keeps the links of a pipeline through several nodes busy. The
// pieces of all blocks on one NIC make a hop together.
func (a algorithm) networkPieces(l Layout, block int64) int64 {
	blocksPerNIC := int64(1)
	if l.Rails > 0 {
		blocksPerNIC = int64((a.estimate.blocks(l) + l.Rails - 1) / l.Rails)
	}
	smallest := max(minPiece, minNetworkPiece/blocksPerNIC)
	// Each piece is rounded up to a cache line, which shortens the last, and with it the load of the second tree. With
	// more pieces than this, the trees of a NIC could differ by more than one piece.
	balanced := int64(math.Sqrt(float64(block / (ChunkAlign * blocksPerNIC))))
	hops := min(2*a.depth(l.Nodes, l.PerNode), l.Nodes) // in a tree, the second child waits for the first
	return min(piecesPerHop*int64(hops), block/smallest, balanced)
}

// pipelinePieces returns the number of pieces for a block that passes through depth stages.
func (l Layout) pipelinePieces(depth int, block int64) int64 {
	if !l.OnDevices {
		return min(2*int64(depth), block/minPiece)
	}
	taskBytes := float64(deviceTaskBytes)
	if l.Nodes > 1 {
		taskBytes = networkTaskBytes
	}
	return int64(math.Sqrt(float64(depth-1) * float64(block) / taskBytes))
}
