package runner

import (
	"math/rand/v2"
	"testing"
)

// randomSlots plans a case on NCCL with a graph, of at most largest bytes. Either buffer may be the smaller one.
func randomSlots(random *rand.Rand, largest int64, inPlace bool) *slots {
	size := 1 + random.Int64N(largest)
	s := &slots{source: fromNCCL, inPlace: inPlace, strideIn: stride(size), strideOut: stride(size)}
	s.count = int(min(graphSets, max(2, rotateBytes/s.strideOut)))
	switch block := stride(size/8 + 1); {
	case inPlace:
		s.strideIn = 0
	case random.IntN(2) == 0:
		s.strideIn = block
	default:
		s.strideOut = block
	}
	return s
}

// A rank that has captured keeps its buffers. If a case did not fit them, NCCL would write beyond their end.
func TestCapturedBuffersAreReusedOnlyIfTheyFit(t *testing.T) {
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 0))
		largest, inPlace := int64(1)<<random.IntN(34), random.IntN(2) == 0
		first, next := randomSlots(random, largest, inPlace), randomSlots(random, largest, inPlace)
		ample := 2 * min(graphSets*stride(largest), max(rotateBytes, 2*stride(largest)))
		room := first.bytes() + random.Int64N(2*ample)
		first.reserveFor(largest, true, room)
		in, out := first.regionBytes(first.strideIn), first.regionBytes(first.strideOut)
		if total := in + out; total < first.bytes() || total > min(room, ample) {
			t.Fatalf("seed %d: %d bytes are allocated, want %d to %d", seed, total, first.bytes(), min(room, ample))
		}
		next.in, next.out = region{size: in, source: fromNCCL}, region{size: out, source: fromNCCL}
		fits := int64(next.count)*next.strideIn <= in && int64(next.count)*next.strideOut <= out
		if got := next.suffice(false, nil); got != fits || room >= ample && !fits {
			t.Fatalf("seed %d: regions of %d and %d bytes suffice: %t; for %+v", seed, in, out, got, next)
		}
	}
}
