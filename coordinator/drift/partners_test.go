package drift

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/pairs"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/reports/testkit/skiptest"
)

// A leafFabric is nodes with one port each. Transfers between leaves take twice as long: all, or with ECMP two of five.
type leafFabric struct {
	seed                uint64
	nodes, leaf, rounds int
	isECMP, isWatch     bool
	onset               int  // the round from which the port of n2 takes three times as long; 0 for never
	ofUplink            bool // instead, the transfers through the uplink of its leaf take 1.6 times as long as before
	hasSlowRail         bool // each node has a second port, whose transfers always take four times as long
}

func drawLeafFabric(seed uint64) leafFabric {
	r := rand.New(rand.NewPCG(seed, 5))
	f := leafFabric{seed: seed, leaf: 4 << r.IntN(3), isECMP: seed%4 >= 2, isWatch: seed%2 == 1}
	f.nodes = f.leaf*(2+r.IntN(3)) - r.IntN(2)
	f.rounds = (30 + r.IntN(90)) * max(32, f.nodes) / 32
	return f
}

func (f leafFabric) seconds(round, from, to int) float64 {
	seconds, hasBegun := 1.0, f.onset > 0 && round >= f.onset
	if hasBegun && !f.ofUplink && (from == 2 || to == 2) {
		return 3
	}
	if hasBegun && f.ofUplink && (from < f.leaf) != (to < f.leaf) {
		seconds = 1.6
	}
	collides := !f.isECMP || rand.New(rand.NewPCG(f.seed, uint64(from*f.nodes+to))).IntN(5) < 2
	if from/f.leaf != to/f.leaf && collides {
		return 2 * seconds
	}
	return seconds
}

// slowParts returns what the findings name.
func (f leafFabric) slowParts() []string {
	l, noise, order, turns := NewLog(), rand.New(rand.NewPCG(f.seed, 6)), pairs.Rounds(f.nodes, 0), NewTurns()
	var hosts []string
	for n := range f.nodes {
		hosts = append(hosts, fmt.Sprint("n", n))
	}
	for round := range f.rounds {
		l.Begin(time.Unix(int64(round), 0))
		tested := order[round%len(order)]
		if f.isWatch {
			tested = turns.Next(hosts, 16)
		}
		for root := range 2 {
			r := record.Result{Op: "broadcast", Scope: record.PairScope, Bytes: 16 << 20, Root: new(root), Hosts: hosts}
			for _, p := range tested {
				seconds := f.seconds(round, p[root], p[1-root]) * (1 + 0.005*noise.NormFloat64())
				r.Pairs, r.RankP50 = append(r.Pairs, record.Pair{A: p[0], B: p[1]}), append(r.RankP50, seconds, seconds)
				if f.hasSlowRail {
					seconds = 4 * (1 + 0.005*noise.NormFloat64())
					r.Pairs, r.RankP50 = append(r.Pairs, record.Pair{A: p[0], B: p[1], Rail: 1}), append(r.RankP50, seconds, seconds)
				}
			}
			l.Add("", r)
		}
	}
	return sliceutil.Distinct(sliceutil.Map(l.Judge().Findings, func(f Finding) string {
		if f.OfPaths {
			return f.Node + " paths"
		}
		return f.Node
	}))
}

// The rule holds for a soak and a watch, however seldom their pairs repeat.
func TestChangeOfPartnersIsNoSlowdown(t *testing.T) {
	for seed := range uint64(len(skiptest.First(16, make([]int, 120)))) {
		f := drawLeafFabric(seed)
		if got := f.slowParts(); len(got) > 0 {
			t.Errorf("%+v: %q, expected no finding", f, got)
		}
		f.onset = f.rounds / 2
		if got := f.slowParts(); !slices.Equal(got, []string{"n2"}) {
			t.Errorf("%+v: %q, expected n2", f, got)
		}
	}
}

func TestSharedUplinkThatSlowsDownNamesNoPort(t *testing.T) {
	for seed := range uint64(len(skiptest.First(8, make([]int, 60)))) {
		f := drawLeafFabric(seed)
		f.onset, f.rounds, f.ofUplink = 2*f.nodes, 5*f.nodes, true // each pair is measured at least twice after that
		if f.nodes > 32 {
			continue
		}
		isPort := func(part string) bool { return part != "" && !strings.HasSuffix(part, " paths") }
		if got := f.slowParts(); slices.ContainsFunc(got, isPort) {
			t.Errorf("%+v: %q", f, got)
		}
	}
}

// The test ends before any pair repeats, so that no path can be compared with itself.
func TestSlowRailHidesNoPortOfAnother(t *testing.T) {
	for seed := range uint64(len(skiptest.First(8, make([]int, 60)))) {
		f := drawLeafFabric(seed)
		f.nodes, f.leaf, f.rounds, f.hasSlowRail = 32, 32, 30, true
		if got := f.slowParts(); len(got) > 0 {
			t.Errorf("%+v: %q, expected no finding", f, got)
		}
		f.onset = 12 + int(seed%8)
		if got := f.slowParts(); !slices.Equal(got, []string{"n2"}) {
			t.Errorf("%+v: %q, expected n2", f, got)
		}
	}
}

func TestPathNeedsFiveTransfersForItsOwnTypicalTime(t *testing.T) {
	for transfers, want := range map[int]float64{4: 3, 5: 1} {
		all := slices.Repeat([]sample{{a: 0, b: 1, seconds: 2}}, 5)
		all = append(all, slices.Repeat([]sample{{a: 0, b: 2, seconds: 6}}, transfers)...)
		if got := relativeTimes(all)[5]; got != want {
			t.Errorf("%d transfers: %g times the typical time, expected %g", transfers, got, want)
		}
	}
}
