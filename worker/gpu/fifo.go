//go:build linux && cgo

package gpu

// fifo is a queue that uses its memory again: a slice that is cut at the front would be allocated anew.
type fifo[T any] struct {
	all   []T
	first int
}

func (q *fifo[T]) waiting() []T { return q.all[q.first:] }

func (q *fifo[T]) push(x T) { q.all = append(q.all, x) }

// pop takes n off the front, and returns the last of them.
func (q *fifo[T]) pop(n int) T {
	q.first += n
	x := q.all[q.first-1]
	if 2*q.first >= len(q.all) { // so moving takes constant time in the mean
		q.all, q.first = q.all[:copy(q.all, q.waiting())], 0
	}
	return x
}
