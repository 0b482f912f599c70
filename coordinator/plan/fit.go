package plan

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"busbw/collectives/schedule"
	"busbw/collectives/sim"
	"busbw/reports/base/sliceutil"
)

// point is one measurement whose time depends on a single path.
type point struct {
	op        schedule.Op
	algorithm string
	params    schedule.Params
	ranks     int       // on the path: between nodes, each node counts once
	chunk     int64     // maximum message size in bytes
	sharing   int       // groups that divide the path's bandwidth
	placement placement // only with several ranks on each of several nodes; the path is then that between the nodes
	bytes     int64
	message   int64 // largest message in bytes
	seconds   float64
	a, g      float64 // ∂t/∂α, and ∂t/∂(1/B) in GB
}

func (p *point) schedule() (schedule.Schedule, error) {
	return schedule.New(p.op, p.algorithm, p.params)
}

// cut sets the pieces and the largest message, which follow from the other parameters.
func (p *point) cut() error {
	p.params.Pieces = max(p.params.Channels, schedule.Pieces(p.op, p.algorithm, p.params, p.bytes, p.chunk))
	s, err := p.schedule()
	if err != nil {
		return err
	}
	if sim.Steps(p.op, s, p.bytes, p.fabric(0, 1)) > 1_000_000 {
		return errors.New("results with too many steps to calibrate from")
	}
	_, p.message = s.Shape().Span(p.op, 0, p.bytes, 1)
	return nil
}

func (p *point) fabric(alpha, g float64) schedule.Fabric {
	path := schedule.Uniform(alpha, 1/g/float64(max(1, p.sharing)))
	if p.placement.node == nil {
		return schedule.Fabric{Intra: path}
	}
	return schedule.Fabric{Intra: freePath(), Cross: path, Node: p.placement.node, NIC: p.placement.nic}
}

// simulate returns the point's time on a path with latency alpha (s) and inverse bandwidth g (s/GB).
func (p *point) simulate(alpha, g float64) (float64, error) {
	s, err := p.schedule()
	if err != nil {
		return 0, err
	}
	return sim.Simulate(p.op, s, p.bytes, p.fabric(alpha, g))
}

// largeMessage is the size above which bandwidth matters more than latency.
const largeMessage = 16 << 10

// minInverseGBps is 1/B, in s/GB, of a path so fast that only latency matters.
const minInverseGBps = 1e-6

// setDerivatives computes the derivatives of the time at alpha and g. The time is a maximum over sums of latencies
// and transfer times, so they are the number of messages and the bytes on the critical path.
func (p *point) setDerivatives(alpha, g float64) error {
	alpha = max(alpha, 1e-9)
	const little = 1e-3
	t, err := p.simulate(alpha, g)
	if err != nil {
		return err
	}
	ta, err := p.simulate(alpha*(1+little), g)
	if err != nil {
		return err
	}
	p.a = (ta - t) / (alpha * little)
	p.g = max(0, t-p.a*alpha) / g // t is homogeneous in α and 1/B
	return nil
}

// maxFitPoints is the number of points above which similar sizes are merged. Sweeps with a fixed step can have
// thousands.
const maxFitPoints = 200

// thinPoints replaces points whose sizes are within 4 % by the one with the median bandwidth, which bounds the time
// of a fit.
func thinPoints(points []point) []point {
	if len(points) <= maxFitPoints {
		return points
	}
	points = slices.Clone(points)
	slices.SortStableFunc(points, func(a, b point) int {
		return cmp.Or(cmp.Compare(a.op, b.op), cmp.Compare(a.algorithm, b.algorithm), cmp.Compare(a.bytes, b.bytes))
	})
	var out []point
	isNear := func(first, p point) bool {
		return p.op == first.op && p.algorithm == first.algorithm && float64(p.bytes) <= 1.04*float64(first.bytes)
	}
	for _, near := range sliceutil.Runs(points, isNear) {
		slices.SortStableFunc(near, func(a, b point) int {
			return cmp.Compare(float64(a.bytes)/a.seconds, float64(b.bytes)/b.seconds)
		})
		out = append(out, near[len(near)/2])
	}
	return out
}

// fit finds the α and B that minimize the sum of squared relative errors. It splits the message sizes into bands
// if one line does not fit.
func fit(points []point) (PathModel, error) {
	slices.SortStableFunc(points, func(a, b point) int { return int(min(max(a.bytes-b.bytes, -1), 1)) })
	for i := range points {
		if err := points[i].setDerivatives(1e-6, 1); err != nil {
			return nil, err
		}
	}
	if singleMessageSize(points) {
		b, err := singleSizeBand(points)
		return PathModel{b}, err
	}
	var cuts []int
	for range 3 { // iterate, because the critical path depends on α and B
		cuts = segments(points)
		for i, from := range cuts[:len(cuts)-1] {
			alpha, g := fitLine(points[from:cuts[i+1]])
			for j := from; j < cuts[i+1]; j++ {
				if err := points[j].setDerivatives(alpha, g); err != nil {
					return nil, err
				}
			}
		}
	}
	var w PathModel
	for i, from := range cuts[:len(cuts)-1] {
		part := points[from:cuts[i+1]]
		w = append(w, fitBand(part))
	}
	return w, nil
}

// fitAmong is like fit. But if latency dominates even the largest of points, their B is mostly noise, so larger messages follow
// the fit of all. That is usual with auto, which runs some algorithms only at small sizes.
func fitAmong(points, all []point) (PathModel, error) {
	w, err := fit(points)
	if err != nil || w[0].Single {
		return w, err
	}
	largest, path := points[len(points)-1], w[len(w)-1].At[likelyCase]
	showsBandwidth := largest.g/path.GBps >= largest.a*path.Alpha
	if showsBandwidth || !slices.ContainsFunc(all, func(p point) bool { return p.bytes > largest.bytes }) {
		return w, nil
	}
	common, err := fit(slices.Clone(all))
	if err != nil {
		return nil, err
	}
	for len(common) > 1 && common[0].UpTo <= largest.message {
		common = common[1:]
	}
	return append(w, common...), nil
}

// fitBand fits one band and estimates its uncertainty by a jackknife: it refits without each point in turn and
// records how much the predicted times change.
func fitBand(part []point) Band {
	alpha, g := fitLine(part)
	b := Band{UpTo: part[len(part)-1].message, Alpha: Range{Low: alpha, High: alpha}, GBps: Range{Low: 1 / g, High: 1 / g}}
	change := Range{Low: 1, High: 1}
	all, odd := sum(part), loneMessageSize(part)
	for left := range part {
		if len(part) < 3 || singleMessageSize(part) || left == odd {
			continue // the remaining points could not separate α from B
		}
		a1, g1 := all.add(&part[left], -1).line(false, false)
		b.Alpha = Range{Low: min(b.Alpha.Low, a1), High: max(b.Alpha.High, a1)}
		b.GBps = Range{Low: min(b.GBps.Low, 1/g1), High: max(b.GBps.High, 1/g1)}
		for _, p := range part {
			if t := alpha*p.a + g*p.g; t > 0 {
				ratio := (a1*p.a + g1*p.g) / t
				if a1 == 0 || g1 == minInverseGBps { // the refit has lost a term: as for a single size
					ratio = min(max(ratio, 0.5), 2)
				}
				change = Range{Low: min(change.Low, ratio), High: max(change.High, ratio)}
			}
		}
	}
	for e, by := range map[scenario]float64{bestCase: change.Low, likelyCase: 1, worstCase: change.High} {
		b.At[e] = schedule.Class{Alpha: alpha * by, GBps: 1 / (g * by)}
	}
	return b
}

// singleMessageSize reports whether all points have the same message size, in which case α and B cannot be
// separated.
func singleMessageSize(points []point) bool {
	return sliceutil.All(points, func(p point) bool { return p.message == points[0].message })
}

// loneMessageSize returns the index of the only point whose message size differs from all others, or -1.
func loneMessageSize(points []point) int {
	odd := -1
	for i, p := range points {
		if p.message == points[0].message {
			continue
		}
		if odd >= 0 {
			if singleMessageSize(points[1:]) {
				return 0
			}
			return -1
		}
		odd = i
	}
	return odd
}

// singleSizeBand fits points of a single message size. It attributes about half of their time to α and half to B,
// with a range from half to twice the time.
func singleSizeBand(points []point) (Band, error) {
	a, g := 0.0, 0.0
	for _, p := range points {
		a, g = a+p.a/p.seconds, g+p.g/p.seconds
	}
	n := float64(len(points))
	c := schedule.Class{Alpha: n / (2 * a), GBps: 1 / max(n/(2*max(g, minInverseGBps)), minInverseGBps)}
	scale, err := slowdown(points, PathModel{{At: [3]schedule.Class{likelyCase: c}}})
	b := Band{UpTo: math.MaxInt64, Single: true}
	for e, by := range map[scenario]float64{bestCase: scale / 2, likelyCase: scale, worstCase: 2 * scale} {
		b.At[e] = schedule.Class{Alpha: c.Alpha * by, GBps: c.GBps / by}
	}
	return b, err
}

// slowdown returns the geometric mean of the points' measured time over their time on w.
func slowdown(points []point, w PathModel) (float64, error) {
	sum := 0.0
	for i := range points {
		p := &points[i]
		c := w.bandFor(p.message).At[likelyCase]
		t, err := p.simulate(c.Alpha, 1/c.GBps)
		if err != nil {
			return 1, err
		}
		sum += math.Log(p.seconds / t)
	}
	return math.Exp(sum / float64(len(points))), nil
}

// borrowModel fits all and scales that model to the times of points, which have a single message size. Whether α
// or B differs is unknown, so the range spans the scaled and the unscaled model.
func borrowModel(points, all []point) (PathModel, error) {
	w, err := fit(slices.Clone(all))
	if err != nil {
		return nil, err
	}
	scale, err := slowdown(points, w)
	if err != nil {
		return nil, err
	}
	for i := range w {
		b := &w[i]
		for e, by := range map[scenario]float64{bestCase: min(1, scale), likelyCase: scale, worstCase: max(1, scale)} {
			b.At[e].Alpha *= by
			b.At[e].GBps /= by
		}
		ends := func(x Range) Range { return Range{Low: x.Low * min(1, scale), High: x.High * max(1, scale)} }
		b.Alpha = ends(b.Alpha)
		b.GBps = Range{Low: b.GBps.Low / max(1, scale), High: b.GBps.High / min(1, scale)}
	}
	return w, nil
}

// sums holds the sums of the normal equations for a least-squares fit of relative errors.
type sums struct{ n, aa, ag, gg, a1, g1 float64 }

func (s sums) add(p *point, times float64) sums {
	a, g := p.a/p.seconds, p.g/p.seconds
	return sums{s.n + times, s.aa + times*a*a, s.ag + times*a*g, s.gg + times*g*g, s.a1 + times*a, s.g1 + times*g}
}

func (s sums) minus(t sums) sums {
	return sums{s.n - t.n, s.aa - t.aa, s.ag - t.ag, s.gg - t.gg, s.a1 - t.a1, s.g1 - t.g1}
}

func sum(points []point) (s sums) {
	for i := range points {
		s = s.add(&points[i], 1)
	}
	return s
}

// line returns the best non-negative α (s) and 1/B (s/GB). If all messages have one size, only one of the two is
// fitted: B if they are large.
func (s sums) line(one, large bool) (alpha, g float64) {
	if det := s.aa*s.gg - s.ag*s.ag; !one && det > 1e-9*s.aa*s.gg {
		alpha, g = (s.a1*s.gg-s.g1*s.ag)/det, (s.g1*s.aa-s.a1*s.ag)/det
	}
	switch {
	case alpha > 0 && g > 0:
	case s.gg > 0 && (s.aa <= 0 || one && large || s.g1*s.g1/s.gg >= s.a1*s.a1/s.aa): // fit only the term that explains more
		alpha, g = 0, s.g1/s.gg
	case s.aa > 0:
		alpha, g = s.a1/s.aa, 0
	}
	return max(alpha, 0), max(g, minInverseGBps)
}

func fitLine(points []point) (alpha, g float64) {
	return sum(points).line(singleMessageSize(points), points[0].message > largeMessage)
}

// squaredError returns the sum of squared relative errors of a line.
func (s sums) squaredError(alpha, g float64) float64 {
	return max(0, alpha*alpha*s.aa+2*alpha*g*s.ag+g*g*s.gg-2*alpha*s.a1-2*g*s.g1+s.n)
}

// segments splits points, sorted by size, into one to three bands and returns their boundaries. A band has at least
// three points and ends where the message size changes. A split must improve the Bayesian information criterion,
// with errors below 1 % counting as none.
func segments(points []point) []int {
	const least = 3
	n := len(points)
	whole := []int{0, n}
	before := make([]sums, n+1) // prefix sums
	same := make([]int, n)      // index of the next point with another message size
	for i := range points {
		before[i+1] = before[i].add(&points[i], 1)
	}
	for i := n - 1; i >= 0; i-- {
		same[i] = i + 1
		if i+1 < n && points[i+1].message == points[i].message {
			same[i] = same[i+1]
		}
	}
	score := func(cuts []int) float64 {
		sum := 0.0
		for i, from := range cuts[:len(cuts)-1] {
			part := before[cuts[i+1]].minus(before[from])
			sum += part.squaredError(part.line(same[from] >= cuts[i+1], points[from].message > largeMessage))
		}
		return float64(n)*math.Log(sum/float64(n)+1e-4) + 3*float64(len(cuts)-1)*math.Log(float64(n))
	}
	var at []int
	for i := least; i <= n-least; i++ {
		if points[i].message > points[i-1].message {
			at = append(at, i)
		}
	}
	top, cuts := score(whole), whole
	try := func(c ...int) {
		if s := score(c); s < top {
			top, cuts = s, c
		}
	}
	for i, a := range at {
		try(0, a, n)
		for _, b := range at[i+1:] {
			if b-a >= least {
				try(0, a, b, n)
			}
		}
	}
	return cuts
}
