package pairs

import (
	"cmp"
	"fmt"
	"slices"

	"busbw/reports/record"
	"busbw/reports/sliceutil"
	"busbw/reports/straggler"
	"busbw/reports/textfmt"
)

// A second slow port on a rail makes dips look like chance, and among four nodes it leaves no fast peer at all. This rule needs no
// peer in the same test: a pair that stays steady clears both of its ends, and shows that the rail is not the cause. It only warns.

// A longPath is a pair on one rail, with its tests in the long rounds.
type longPath struct {
	Sample
	tests, rounds, slowRounds int
	slow                      []Sample
	gbps                      float64 // of its first test
}

func newLongPath(ways []longTransfer) longPath {
	p := longPath{Sample: ways[0].first, gbps: ways[0].first.Value}
	isSlowIn := map[int]bool{}
	for _, x := range ways {
		p.tests, p.rounds = p.tests+len(x.long), max(p.rounds, len(x.long))
		for round, s := range x.long {
			if x.isSlow(s.Value) {
				p.slow, isSlowIn[round] = append(p.slow, s), true
			}
		}
	}
	p.slowRounds = len(isSlowIn)
	return p
}

func (p longPath) isSteady() bool { return float64(p.slowRounds) <= maxSlowShare*float64(p.rounds) }

// longPathsByRail returns the pairs of each rail, those with the most slow tests first.
func (t *Table) longPathsByRail(transfers []longTransfer) [][]longPath {
	byRail := make([][]longPath, t.Rails)
	for _, ways := range sliceutil.GroupBy(transfers, func(x longTransfer) railPath { return pathOf(x.first) }) {
		p := newLongPath(ways)
		byRail[p.Rail] = append(byRail[p.Rail], p)
	}
	for _, paths := range byRail {
		slices.SortStableFunc(paths, func(a, b longPath) int { return cmp.Compare(len(b.slow), len(a.slow)) })
	}
	return byRail
}

// portPaths are the pairs of one port.
type portPaths struct {
	port
	paths []longPath
}

func countRounds(paths []longPath) (slow, all int) {
	for _, p := range paths {
		slow, all = slow+p.slowRounds, all+p.rounds
	}
	return slow, all
}

// priorRounds is the weight of maxSlowShare in the estimate of what chance slows, so that few rounds cannot make it 0 (our choice).
const priorRounds = MinLongRounds

// flagRecurring suspects the ports that are slow at times with each of their partners, more often than chance explains. It returns
// whether more rounds would decide about another.
func (t *Table) flagRecurring(r *Report, byRail [][]longPath) (isOpen bool) {
	isDisturbed := func(paths []longPath) bool { return len(paths) > 0 && len(paths[0].slow) > 0 }
	candidates := float64(len(t.Nodes) * sliceutil.Count(byRail, isDisturbed)) // ports that chance could have picked
	open, rest := make([][]longPath, t.Rails), make([][]longPath, t.Rails)
	for rail, paths := range byRail {
		open[rail] = sliceutil.Filter(paths, func(p longPath) bool { return !r.hasFlaggedEnd(t, p.Sample) })
		rest[rail] = withoutWorst(withoutWorst(open[rail])) // two unsteady ports must not excuse each other
	}
	restSlow, restRounds := countRounds(slices.Concat(rest...))
	anywhere := (float64(restSlow) + maxSlowShare*priorRounds) / float64(restRounds+priorRounds)
	for rail, paths := range open {
		if !slices.ContainsFunc(paths, longPath.isSteady) {
			continue
		}
		restSlow, restRounds := countRounds(rest[rail]) // it has the steady pair
		onRail := float64(restSlow) / float64(restRounds)
		for _, p := range portsWithoutSteadyPath(paths) {
			slow, rounds := countRounds(p.paths)
			if candidates*chanceOfAtLeast(slow, slices.Repeat([]float64{max(onRail, anywhere)}, rounds)) <= maxChance {
				r.replaceWith(t.recurringCulprit(p))
			} else {
				isOpen = true
			}
		}
	}
	return isOpen
}

// withoutWorst leaves out the pairs of the port that has the most slow rounds and no steady pair, if there is one.
func withoutWorst(paths []longPath) []longPath {
	ports := portsWithoutSteadyPath(paths)
	return sliceutil.Filter(paths, func(p longPath) bool { return len(ports) == 0 || !ports[0].isEndOf(p.Sample) })
}

// hasFlaggedEnd reports whether a culprit larger than a path already keeps an end of a transfer from passing.
func (r *Report) hasFlaggedEnd(t *Table, s Sample) bool {
	return slices.ContainsFunc(r.Culprits, func(c Culprit) bool {
		isSuspect := c.isInOneNode() && c.Verdict == record.Warn && !c.IsPast()
		return (isSuspect || c.Verdict == record.Fail && c.Kind != Path) && c.touches(t, s)
	})
}

// portsWithoutSteadyPath returns the ports that no pair clears, those with the most slow rounds first.
func portsWithoutSteadyPath(paths []longPath) (ports []portPaths) {
	byPort := map[port][]longPath{}
	for _, p := range paths {
		for _, end := range []port{{p.A, p.Rail}, {p.B, p.Rail}} {
			byPort[end] = append(byPort[end], p)
		}
	}
	for at, own := range byPort {
		if !slices.ContainsFunc(own, longPath.isSteady) {
			ports = append(ports, portPaths{at, own})
		}
	}
	slices.SortFunc(ports, func(a, b portPaths) int {
		slowOfA, _ := countRounds(a.paths)
		slowOfB, _ := countRounds(b.paths)
		return cmp.Or(slowOfB-slowOfA, a.node-b.node)
	})
	return ports
}

func (t *Table) recurringCulprit(p portPaths) Culprit {
	var slow []Sample
	tests := 0
	for _, path := range p.paths {
		slow, tests = append(slow, path.slow...), tests+path.tests
	}
	c := Culprit{
		Kind: Port, Nodes: []string{t.Nodes[p.node]}, Verdict: record.Warn, Confidence: record.ConfidenceMedium,
		Direction: slices.MinFunc(slow, func(a, b Sample) int { return cmp.Compare(a.Direction, b.Direction) }).Direction,
		Want:      straggler.SinglePair.Limit(median(sliceutil.Map(p.paths, func(path longPath) float64 { return path.gbps }))),
		Unsteady:  &Dips{Slow: len(slow), Tests: tests},
	}
	c.GBps = median(valuesOf(sliceutil.Filter(slow, func(s Sample) bool { return s.Direction == c.Direction })))
	if t.Rails > 1 {
		c.Rails = []int{p.rail}
	}
	c.Why = []string{fmt.Sprintf("over %g %% slower than at other times %s of the long rounds, with %s; only other ports had a steady pair",
		100*straggler.SinglePair.Margin(), c.Unsteady, textfmt.Count(len(p.paths), "partner"))}
	return c
}

// variesBesideFlaggedPort reports whether a pair was slow and later fast on a rail whose only other pair has a slow port.
func (t *Table) variesBesideFlaggedPort(r *Report) bool {
	if len(t.Nodes)/2 != minWitnesses || r.Sharing != nil {
		return false
	}
	return t.countSlowRepeats(sliceutil.Filter(t.Bandwidth, func(s Sample) bool {
		isOnRail := func(c Culprit) bool { return c.isInOneNode() && c.established() && c.hasRail(s.Rail) }
		return slices.ContainsFunc(r.Culprits, isOnRail) && !r.hasFlaggedEnd(t, s)
	})) > 0
}
