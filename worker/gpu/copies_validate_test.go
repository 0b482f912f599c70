//go:build linux && cgo

package gpu

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

func TestEveryByteOfACopyIsComparedOnce(t *testing.T) {
	pattern := []byte{1, 2, 3, 4, 5, 6, 7}
	scratch := make([]byte, compareLanes*len(pattern))
	random := rand.New(rand.NewPCG(1, 0))
	for size := range 200 {
		for _, want := range []int{0, random.IntN(size + 1), size} {
			end := copyEnd{span: make([]byte, size)}
			ok(t, end.fill(pattern))
			for _, i := range random.Perm(size)[:want] {
				end.span[i] = 0
			}
			if got, err := end.countWrongInLanes(pattern, scratch); got != int64(want) || err != nil {
				t.Fatalf("%d of %d bytes are wrong, want %d: %v", got, size, want, err)
			}
		}
	}
}

// BenchmarkCompareCopy measures the CPU's part in validating a copy of the default size.
func BenchmarkCompareCopy(b *testing.B) {
	pattern, scratch := bytes.Repeat([]byte{1}, patternBytes), make([]byte, compareLanes*patternBytes)
	end := copyEnd{span: bytes.Repeat([]byte{1}, 512<<20)}
	for b.Loop() {
		if wrong, err := end.countWrongInLanes(pattern, scratch); wrong != 0 || err != nil {
			b.Fatal(wrong, err)
		}
	}
}
