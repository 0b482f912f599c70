package pairs

import (
	"cmp"
	"slices"

	"busbw/reports/sliceutil"
	"busbw/reports/stats"
	"busbw/reports/straggler"
)

// A sample lags if it is over 15 % below its peers, which are the pairs of the same test on the same rail. A lag is a dip if
// the same transfer kept up at another time. So load that slows all pairs makes no lags, and a constant fault makes no dips.
//
// If 2 of the 8 pairs of a round lag, chance picks a given port with probability 1/4. These probabilities give the chance of a
// port's dips. It counts rounds, not tests: the tests of a round share their connections, and so any collision of their routes.

// A lag is a sample that is slower than its peers.
type lag struct {
	Sample
	typical float64 // GB/s of the peers
	round   int     // index in peerRounds.shares
	isDip   bool
	isLong  bool
	isOnly  bool // no peer lagged with it, as one would on a shared link
}

// peerRounds holds the lags among one set of peers.
type peerRounds struct {
	shares    []float64 // of the pairs that lagged, in each round
	firstLong int       // index of the first long round
	lags      []lag
}

// hasPeersOnRail reports whether two pairs can run at once. Otherwise a sample's peers are the other rails of its pair.
func (t *Table) hasPeersOnRail() bool { return len(t.Nodes) >= 2*minWitnesses }

// testsOfPeers splits samples into sets of peers, and each set into its tests.
func (t *Table) testsOfPeers(samples []Sample) [][][]Sample {
	sets := make([][][]Sample, t.Rails)
	for _, test := range sliceutil.Runs(samples, func(a, b Sample) bool { return a.Test == b.Test }) {
		if test[0].Test == 0 || test[0].Value <= FailedGBps {
			continue
		}
		setOf := func(s Sample) int { return s.Rail }
		if !t.hasPeersOnRail() {
			setOf = func(Sample) int { return test[0].Rail } // rails that share ports take turns
		}
		for _, peers := range sliceutil.GroupBy(test, setOf) {
			if set := setOf(peers[0]); len(peers) > 1 {
				sets[set] = append(sets[set], peers)
			}
		}
	}
	return sets
}

func pathOf(s Sample) railPath { return railPath{pairOf(s.A, s.B), s.Rail} }

// add counts the lags of tests. A round ends with its bidirectional test, or when the pairs change.
func (p *peerRounds) add(tests [][]Sample, isLong bool) {
	lagging := map[railPath]bool{}
	isSamePath := func(a, b Sample) bool { return pathOf(a) == pathOf(b) }
	for i, test := range tests {
		if i == 0 || tests[i-1][0].Direction == Both || !slices.EqualFunc(tests[i-1], test, isSamePath) {
			p.shares = append(p.shares, 0)
			clear(lagging)
		}
		round, typical := len(p.shares)-1, straggler.SinglePair.Typical(valuesOf(test))
		slow := sliceutil.Filter(test, func(s Sample) bool { return straggler.SinglePair.Slow(s.Value, typical) })
		for _, s := range slow {
			lagging[pathOf(s)] = true
			p.lags = append(p.lags, lag{Sample: s, typical: typical, round: round, isLong: isLong, isOnly: len(slow) == 1})
		}
		p.shares[round] = float64(len(lagging)) / float64(len(test))
	}
}

func valuesOf(samples []Sample) []float64 {
	return sliceutil.Map(samples, func(s Sample) float64 { return s.Value })
}

// findLags returns the lags of each set of peers.
func (t *Table) findLags() []peerRounds {
	sets, short, long := make([]peerRounds, t.Rails), t.testsOfPeers(t.Bandwidth), t.testsOfPeers(t.Long)
	for i := range sets {
		p := &sets[i]
		p.add(short[i], false)
		p.firstLong = len(p.shares)
		p.add(long[i], true)
	}
	t.markDips(sets)
	return sets
}

// markDips sets isDip. In a long round, only tests with the same pairs show what a transfer can reach, because it may always
// share a link with them. Those are the other long rounds, and its first test.
func (t *Table) markDips(sets []peerRounds) {
	type best struct{ ever, inRound float64 }
	transfers := map[[2]int]*best{} // by their units
	for _, p := range sets {
		for _, l := range p.lags {
			transfers[t.units(l.Sample)] = &best{}
		}
	}
	for _, s := range t.Bandwidth {
		if b := transfers[t.units(s)]; b != nil {
			b.ever, b.inRound = max(b.ever, s.Value), cmp.Or(b.inRound, s.Value)
		}
	}
	for _, s := range t.Long {
		if b := transfers[t.units(s)]; b != nil {
			b.ever, b.inRound = max(b.ever, s.Value), max(b.inRound, s.Value)
		}
	}
	for _, p := range sets {
		for i := range p.lags {
			l := &p.lags[i]
			b := transfers[t.units(l.Sample)]
			gbps := b.ever
			if l.isLong {
				gbps = b.inRound
			}
			l.isDip = straggler.SinglePair.Slow(l.Value, gbps) && !straggler.SinglePair.Slow(gbps, l.typical)
		}
	}
}

// portDips are the dips of one port, in the order of time.
type portDips struct {
	port
	peers *peerRounds
	dips  []*lag
	lags  []*lag // all of the port, also those that belong to its partners
}

// dipsByPort gives each dip to the end that has more, so that an unsteady port does not implicate its partners.
func (p *peerRounds) dipsByPort() (ports []portDips) {
	dips := sliceutil.Filter(sliceutil.Pointers(p.lags), func(l *lag) bool { return l.isDip })
	count := map[port]int{}
	for _, l := range dips {
		count[port{l.A, l.Rail}]++
		count[port{l.B, l.Rail}]++
	}
	owner := func(l *lag) port {
		a, b := port{min(l.A, l.B), l.Rail}, port{max(l.A, l.B), l.Rail}
		if count[b] > count[a] {
			return b
		}
		return a
	}
	lags := map[port][]*lag{}
	for _, l := range sliceutil.Pointers(p.lags) {
		for _, end := range []port{{l.A, l.Rail}, {l.B, l.Rail}} {
			lags[end] = append(lags[end], l)
		}
	}
	for _, own := range sliceutil.GroupBy(dips, owner) {
		at := owner(own[0])
		ports = append(ports, portDips{at, p, own, lags[at]})
	}
	return ports
}

func (d portDips) inLongRounds() portDips {
	d.dips = sliceutil.Filter(d.dips, func(l *lag) bool { return l.isLong })
	return d
}

// rounds returns the rounds with a dip.
func (d portDips) rounds() []int {
	return slices.Compact(sliceutil.Map(d.dips, func(l *lag) int { return l.round }))
}

func (d portDips) partners() []int {
	return sliceutil.Distinct(sliceutil.Map(d.dips, func(l *lag) int { return l.A + l.B - d.node }))
}

// chance returns the probability that a port like its peers dips in as many rounds.
func (d portDips) chance() float64 { return chanceOfAtLeast(len(d.rounds()), d.peers.shares) }

// longChance is chance for the long rounds alone.
func (d portDips) longChance() float64 {
	return chanceOfAtLeast(len(d.inLongRounds().rounds()), d.peers.shares[d.peers.firstLong:])
}

// chanceOfAtLeast returns the probability that k or more independent events occur: the tail of a Poisson binomial distribution.
func chanceOfAtLeast(k int, probabilities []float64) float64 {
	atLeast := make([]float64, k+1)
	atLeast[0] = 1
	for _, p := range probabilities {
		for n := k; n > 0; n-- {
			atLeast[n] += p * (atLeast[n-1] - atLeast[n])
		}
	}
	return atLeast[k]
}

func (p port) isEndOf(s Sample) bool { return s.Rail == p.rail && (s.A == p.node || s.B == p.node) }

// longRoundsDone returns the number of long rounds in the table.
func (t *Table) longRoundsDone() (n int) {
	for _, test := range sliceutil.Runs(t.Long, func(a, b Sample) bool { return a.Test == b.Test }) {
		hasFirstRail := slices.ContainsFunc(test, func(s Sample) bool { return s.Rail == t.Long[0].Rail && s.Value > FailedGBps })
		n += stats.Bit(test[0].Direction == Both && hasFirstRail)
	}
	return n
}
