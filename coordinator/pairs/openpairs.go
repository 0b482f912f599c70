package pairs

import (
	"fmt"
	"slices"

	"busbw/reports/base/textfmt"
	"busbw/reports/stats/straggler"
)

// OpenPairs describes the pairs that are below the threshold for a port, but that no culprit explains: one
// measurement of one pair needs a wider margin.
type OpenPairs struct {
	Count   int
	Slowest Probe
	GBps    float64 // of the slowest
	Slow    float64 // the threshold that it misses, in GB/s

	// ToRepeat are their routes that have not been measured alone as often as a slow path would be.
	ToRepeat []Probe
}

// String names the slowest pair and counts the others.
func (o *OpenPairs) String() string {
	got, slow := formatDistinct(o.GBps, o.Slow)
	text := fmt.Sprintf("%s reaches %s, below %s", o.Slowest.Name, got, slow)
	if o.Count > 1 {
		text += ", the slowest of " + textfmt.Count(o.Count, "such pair")
	}
	return text
}

// MaxOpenRepeats is how often an open pair is repeated: once beside others, which settles nearly all, and then alone.
const MaxOpenRepeats = 1 + confirmations

// OpenRounds returns the next repeats of the open pairs. The probes of a round have one direction, and no node or link in common.
func (r *Report) OpenRounds(isFirst bool) (rounds [][]Probe) {
	if r.Open == nil || len(r.Culprits) > 0 { // there is a next step anyway
		return nil
	}
	size := len(r.Open.ToRepeat)
	switch {
	case !isFirst:
		size = 1
	case r.Sharing != nil:
		size = r.Sharing.LightPairs
	}
	for _, p := range r.Open.ToRepeat {
		conflicts := func(q Probe) bool {
			sharesNode := q.A == p.A || q.A == p.B || q.B == p.A || q.B == p.B
			return sharesNode || q.Direction != p.Direction
		}
		i := slices.IndexFunc(rounds, func(round []Probe) bool { return len(round) < size && !slices.ContainsFunc(round, conflicts) })
		if i < 0 {
			i, rounds = len(rounds), append(rounds, nil)
		}
		rounds[i] = append(rounds[i], p)
	}
	return rounds
}

// noteOpenPairs adds the open routes of c to r.Open. seen holds the pairs that are counted already.
func (r *Report) noteOpenPairs(c *locator, seen map[indexPair]bool) {
	for _, o := range c.openRoutes {
		if r.Open == nil {
			r.Open = &OpenPairs{}
		}
		if r.Open.Count == 0 || o.value()/c.lv.Slow < r.Open.GBps/r.Open.Slow {
			r.Open.Slowest, r.Open.GBps, r.Open.Slow = c.t.probe(o.a, o.b, o.rail, c.lv.Direction), o.value(), c.lv.Slow
		}
		if o.timesAlone < confirmations {
			r.Open.ToRepeat = append(r.Open.ToRepeat, c.t.probe(o.a, o.b, o.rail, c.lv.Direction))
		}
		seen[pairOf(o.a, o.b)] = true
		r.Open.Count = len(seen)
	}
}

// singlePairRule states what it takes to flag one pair. It returns "" if no pair is open, so that the threshold for
// a port explains the verdict.
func (l *locator) singlePairRule() string {
	if len(l.openRoutes) == 0 {
		return ""
	}
	limit := min(l.lv.SlowPair, l.singlePairEvidence().Limit(l.lv.Typical))
	rule := fmt.Sprintf("a single pair is flagged only below %s (%.0f %% below the typical pair)",
		formatGBps(limit), 100*(1-limit/l.lv.Typical))
	if !l.t.Saved && limit < l.lv.SlowPair {
		rule += fmt.Sprintf(", or below %s in %d measurements alone", formatGBps(l.lv.SlowPair), confirmations)
	}
	return rule
}

// singlePairEvidence returns the kind of evidence that one measurement of a pair is. A saved pair of nodes counts
// for more if it is clearly apart from the noise of the others.
func (l *locator) singlePairEvidence() straggler.Evidence {
	if l.t.Saved && !l.t.GPUs && l.bimodal {
		return straggler.IsolatedPair
	}
	return straggler.SinglePair
}
