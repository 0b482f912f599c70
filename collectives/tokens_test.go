package collectives

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"busbw/collectives/reduce"
)

// Of two processes exactly one answers, whatever the root and the size before: if both did, they would wait for ever.
func TestOneProcessAnswers(t *testing.T) {
	nodes, began := []int{0, 0, 1}, time.Now()
	sizes := []int{8, tcpShared + 1, tcpShared, 1 << 20, 8}
	for root := range nodes {
		s := mustNew(t, Broadcast, "direct", Params{Ranks: len(nodes), Root: root})
		var starts [3][5]time.Duration
		overTCP(t, nodes, s, func(me int, r *Rank) error {
			r.KeepTime(func() time.Duration { return time.Since(began) }, false)
			for i, size := range sizes {
				p, err := r.Compile(Case{Op: Broadcast, Dtype: reduce.Uint8, Root: root, Count: int64(size), Schedule: s})
				if err != nil {
					return err
				}
				b := Buffers{In: bytes.Repeat([]byte{byte(i + 1)}, size), Out: make([]byte, size)}
				if err := r.Run(p, b); err != nil {
					return err
				}
				want := me != 1 && (nodes[me] == nodes[root]) == (size > tcpShared)
				if right := bytes.Equal(b.In, b.Out); !right || r.answers != want {
					return fmt.Errorf("rank %d, root %d, %d B: data right %t, answers %t", me, root, size, right, r.answers)
				}
				if starts[me][i], _, err = r.StartTogether(root); err != nil {
					return err
				}
			}
			return nil
		})
		if starts[0] != starts[1] || starts[0] != starts[2] {
			t.Errorf("root %d: the ranks start at %v", root, starts)
		}
	}
}
