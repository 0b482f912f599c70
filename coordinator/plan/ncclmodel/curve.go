package ncclmodel

import (
	"math"
	"math/bits"
	"slices"

	"busbw/collectives/schedule"
)

// A Curve is the likely time of one operation on one number of nodes, by size. It keeps what the sizes have in common, because
// a fit needs each of them hundreds of times. It is not safe for concurrent use.
type Curve struct {
	job        job
	p          *parameters
	op         schedule.Op
	candidates []candidate
	chosen     [maxLog2 + 2]uint8 // 1 + the index of NCCL's choice, by the logarithm of a size; 0 until it is needed
	floors     []float64          // see floor; as far as they were needed
}

// maxLog2 is the largest logarithm of a size that can be doubled.
const maxLog2 = 61

// Curve returns the times of an operation. Later changes of s do not affect it.
func (s *System) Curve(op schedule.Op, nodes int) *Curve {
	p, own := fitted(), *s
	return own.curve(&p, op, nodes)
}

func (s *System) curve(p *parameters, op schedule.Op, nodes int) *Curve {
	c := &Curve{job: s.job(nodes), p: p, op: op}
	if c.job.ranks > 1 {
		c.candidates = c.job.candidates(op)
	}
	return c
}

// SetLinks replaces the constants of the links. NCCL's choices do not depend on them, and are kept.
func (c *Curve) SetLinks(l Links) {
	c.job.Links, c.floors = l, c.floors[:0]
	for i := range c.candidates {
		c.candidates[i].hasCost = false
	}
}

// Seconds returns the likely time of at least one byte. It interpolates between powers of two.
func (c *Curve) Seconds(bytes int64) float64 {
	if c.job.ranks == 1 {
		return c.job.Links.Overhead * 1e-6
	}
	top := min(bits.Len64(uint64(bytes))-1, maxLog2)
	below := max(c.floor(top), c.at(top))
	if bytes == 1<<top {
		return below
	}
	return below + (max(below, c.at(top+1))-below)*(math.Ldexp(float64(bytes), -top)-1)
}

func (c *Curve) estimate(bytes int64) Estimate {
	e := Estimate{Choice: Choice{Ring, Simple}, Seconds: c.Seconds(bytes), Shares: Shares{Latency: 1}}
	if c.job.ranks == 1 {
		return e
	}
	chosen := c.choose(bytes)
	timed := c.pick(chosen, bytes)
	_, latencyShare := c.time(timed, bytes)
	e.Choice, e.Shares = chosen.Choice, c.job.shares(&timed.cost, latencyShare) // the choice is what NCCL's log will show
	if c.job.SHARP {
		e.Choice = timed.Choice // a ring cannot explain the time of a reduction in the switches
	}
	return e
}

// floor returns the fewest seconds that 2^log2 bytes may take. NCCL can be faster just above a change of algorithm than below
// it, at sizes that differ between releases. So the time stays level until the new algorithm catches up.
func (c *Curve) floor(log2 int) float64 {
	if len(c.floors) == 0 {
		c.floors = append(slices.Grow(c.floors, log2+1), 0)
	}
	for i := len(c.floors) - 1; i < log2; i++ {
		floor := c.floors[i]
		isLastOfChoice := !c.job.isTimed(1<<i) && (c.job.isTimed(2<<i) || c.chosenAt(i+1) != c.chosenAt(i))
		if isLastOfChoice {
			floor = max(floor, c.seconds(c.chosenAt(i), 1<<i))
		}
		c.floors = append(c.floors, floor)
	}
	return c.floors[log2]
}

// at returns the seconds of 2^log2 bytes, without the floor.
func (c *Curve) at(log2 int) float64 { return c.seconds(c.pick(c.chosenAt(log2), 1<<log2), 1<<log2) }

// choose returns NCCL's choice for a size.
func (c *Curve) choose(bytes int64) *candidate {
	return &c.candidates[c.job.choose(c.op, c.candidates, bytes)]
}

// chosenAt returns NCCL's choice for 2^log2 bytes.
func (c *Curve) chosenAt(log2 int) *candidate {
	if c.chosen[log2] == 0 {
		c.chosen[log2] = 1 + uint8(c.job.choose(c.op, c.candidates, 1<<log2))
	}
	return &c.candidates[c.chosen[log2]-1]
}

// isTimed reports whether the choice for a size follows the fitted times.
func (j *job) isTimed(bytes int64) bool {
	many := j.domains > 2 || j.domains == 2 && j.SHARP
	return many && bytes >= 256<<20
}

// pick returns the candidate to time, given NCCL's choice. For large sizes on many domains, that is the fastest by the times
// that then apply to it. NCCL's own constants put the changes of algorithm elsewhere, and each would be a step in the time.
func (c *Curve) pick(chosen *candidate, bytes int64) *candidate {
	if !c.job.isTimed(bytes) || len(c.candidates) == 1 {
		return chosen
	}
	best, least := chosen, c.seconds(chosen, bytes)
	for i := range c.candidates {
		if other := &c.candidates[i]; other.Protocol != LL && other != chosen {
			if t := c.seconds(other, bytes); t < least {
				best, least = other, t
			}
		}
	}
	return best
}

func (c *Curve) seconds(of *candidate, bytes int64) float64 {
	seconds, _ := c.time(of, bytes)
	return seconds
}

// time is job.time for a candidate, whose cost it sets.
func (c *Curve) time(of *candidate, bytes int64) (seconds, latencyShare float64) {
	if !of.hasCost {
		of.cost, of.hasCost = c.job.cost(c.p, c.op, of), true
	}
	return c.job.time(c.p, c.op, of.Choice, &of.cost, float64(bytes))
}
