package runner

import (
	"sync/atomic"
	"time"

	"busbw/collectives"
)

// surelyCached is what the caches of every server hold, bytes.
const surelyCached = 2 << 20

// caches is what is known of the machine's.
type caches struct {
	most  int64          // bytes that they may hold; 0: not asked yet
	tried map[int64]bool // whether they were the faster way, by the bytes of all buffers
}

// hold says whether results should stay in the caches, where all buffers have so many bytes. The wrong choice takes up to
// three times as long. Virtual machines do not know their share of the caches, and a guess at it differs from launch to launch.
// So both ways are tried. Ranks that share a processor take turns at it, which makes the caches look larger than they are.
func (c *caches) hold(bytes int64, try func(stream bool) (time.Duration, error)) (bool, error) {
	if c.most == 0 {
		c.most, c.tried = max(collectives.CacheBytes(), collectives.MostMeasuredCache), map[int64]bool{}
	}
	if bytes <= surelyCached || bytes > c.most {
		return bytes <= surelyCached, nil
	}
	if faster, ok := c.tried[bytes]; ok {
		return faster, nil
	}
	past, err := try(true)
	if err != nil {
		return false, err
	}
	through, err := try(false)
	c.tried[bytes] = through <= past
	return c.tried[bytes], err
}

// copyTime has all ranks of the case copy within their buffers at once, and adds up their times.
func (r *runner) copyTime(stream bool) (time.Duration, error) {
	var sum atomic.Int64
	err := r.each(func(k *rank) error {
		s, n := &k.slots, int64(k.slots.count)
		spans := [][]byte{s.in.Span(0, n*s.strideIn), s.out.Span(0, n*s.strideOut), s.work.Span(0, n*s.strideWork)}
		sum.Add(int64(collectives.CopyTime(spans, stream)))
		return nil
	})
	return time.Duration(sum.Load()), err
}
