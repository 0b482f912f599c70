package pairs

import (
	"errors"
	"flag"
	"math/rand/v2"
	"slices"
	"testing"

	"busbw/reports/record"
	"busbw/reports/stats"
)

// burst is other load that slows every pair by 5 to 50 % during some consecutive tests.
type burst struct{ first, tests int }

// disturbedRun measures a fake cluster as busbw pairs does, during a burst.
type disturbedRun struct {
	*fakeCluster
	burst burst
	table *Table
	tests int
}

func (d *disturbedRun) measure(probes ...Probe) {
	var samples []Sample
	for _, p := range probes {
		s := d.sample(p.A, p.B, p.Rail, p.Direction, len(probes) == 1)
		if d.tests >= d.burst.first && d.tests < d.burst.first+d.burst.tests {
			s.Value *= 0.5 + 0.45*d.rng.Float64()
		}
		samples = append(samples, s)
	}
	d.tests++
	addTest(d.table, samples)
}

func (d *disturbedRun) measureRound(round [][2]int, w Direction) {
	for from := range sidesOf(w) {
		var probes []Probe
		for _, p := range round {
			for rail := range d.rails {
				probes = append(probes, Probe{A: p[from], B: p[1-from], Rail: rail, Direction: w})
			}
		}
		d.measure(probes...)
	}
}

// runDuring returns the final report.
func (f *fakeCluster) runDuring(t *testing.T, b burst) *Report {
	t.Helper()
	d := &disturbedRun{fakeCluster: f, burst: b, table: &Table{Nodes: f.names, Rails: f.rails, Leaf: f.leaf}}
	for _, round := range Rounds(len(f.names), 0) {
		d.measureRound(round, OneWay)
		d.measureRound(round, Both)
	}
	err := Survey(d.table, f.limit, func(round [][2]int, w Direction) error {
		d.measureRound(round, w)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for range 100 {
		r, err := Judge(d.table, f.limit)
		if err != nil {
			t.Fatal(err)
		}
		if len(r.Next) == 0 {
			return r
		}
		for _, p := range r.Next {
			d.measure(p)
		}
	}
	t.Fatalf("more measurements are proposed after %d tests", d.tests)
	return nil
}

// smallCluster returns 5 to 8 nodes with at most one fault, its expected name, and the node that has it, if any.
func smallCluster(seed uint64) (f *fakeCluster, want, node string) {
	rng := rand.New(rand.NewPCG(seed, 13))
	nodes := 5 + rng.IntN(4)
	f = newFake(seed, nodes, []int{1, 1, 2, 8}[rng.IntN(4)], 0)
	if rng.IntN(2) == 0 {
		f.limit = Limits{}
	}
	n, rail, by := rng.IntN(nodes), rng.IntN(f.rails), 0.4+0.35*rng.Float64()
	switch seed % 5 {
	case 1:
		return f, f.slowNIC(n, rail, by), f.names[n]
	case 2:
		return f, f.slowCable(n, rail, side(rng.IntN(2)), by), f.names[n]
	case 3:
		return f, f.slowPath(n, (n+1)%nodes, rail, by), ""
	case 4:
		size := 2 + rng.IntN(2)
		return f, f.groups([]int{size, nodes - size}, by), ""
	}
	return f, "", ""
}

var bursts = flag.Uint64("bursts", 200, "clusters of TestBursts for each length of a burst")

// burstScore counts clusters.
type burstScore struct {
	faulty, named int
	falseFailures int // a healthy part failed
	falsePasses   int // the fault went unnoticed
	falseSharing  int // oversubscription was reported
}

func scoreBursts(t *testing.T, tests int) (score burstScore) {
	t.Helper()
	for seed := *first; seed < *first+*bursts; seed++ {
		f, want, node := smallCluster(seed)
		r := f.runDuring(t, burst{f.rng.IntN(4 * len(f.names)), tests})
		failsHealthyPart := func(c Culprit) bool {
			return c.Verdict == record.Fail && string(c.Kind)+" "+c.Subject() != want && !slices.Equal(c.Nodes, []string{node})
		}
		score.faulty += stats.Bit(want != "")
		score.named += stats.Bit(slices.Contains(subjects(r), want))
		score.falseFailures += stats.Bit(slices.ContainsFunc(r.Culprits, failsHealthyPart))
		score.falsePasses += stats.Bit(want != "" && r.Verdict() == record.Pass)
		score.falseSharing += stats.Bit(r.Sharing != nil)
	}
	return score
}

// A burst as long as a round fails no healthy part, and hides no fault. For longer ones, the test only logs the counts,
// which docs/evidence/what-it-can-miss.md quotes. A burst slows every pair by 5 to 50 %, and all rounds together have 15 to 21 tests.
// With other seeds, a burst of one round can fail a healthy part too.
func TestBursts(t *testing.T) {
	const testsPerRound = 3
	for _, tests := range sampled([]int{1, testsPerRound, 2 * testsPerRound, 4 * testsPerRound, 8 * testsPerRound}, 2) {
		score := scoreBursts(t, tests)
		t.Logf("%2d tests: %+v", tests, score)
		isRight := score.falseFailures == 0 && score.falsePasses == 0 && 100*score.named >= 99*score.faulty
		if tests <= testsPerRound && !isRight {
			t.Errorf("a burst of %d tests: want no false failure or pass, and 99 %% of the faults named", tests)
		}
	}
}

func TestWhichRoundsAreRepeated(t *testing.T) {
	const fast = "0>1=100 2>3=100 4>5=100; 1>0=100 3>2=100 5>4=100; 0>2=100 1>4=100 3>5=100; 2>0=100 4>1=100 5>3=100;"
	a, b := [][2]int{{0, 3}, {1, 5}, {2, 4}}, [][2]int{{0, 4}, {1, 3}}
	for name, c := range map[string]struct {
		samples string
		want    [][][2]int
	}{
		"most pairs are slow":     {fast + "0>3=50 1>5=94.9 2>4=100", [][][2]int{a}},
		"one pair is slow":        {fast + "0>3=50 1>5=95.1 2>4=100", nil},
		"half are slow":           {fast + "0>3=50 1>5=100", nil},
		"a pair ran alone":        {fast + "0>3=50", nil},
		"nothing is flagged":      {fast + "0>3=93 1>5=93 2>4=100", nil},
		"the largest share first": {fast + "0>3=50 1>5=50 2>4=100; 0>4=70 1>3=70", [][][2]int{b, a}},
		"forward and reverse":     {fast + "0>3=50 1>5=50 2>4=100; 3>0=50 5>1=50 4>2=100", [][][2]int{a}},
		"slow ports explain it":   {"0>2=50 1>3=50 4>5=100; 0>3=50 1>2=50 5>4=100; 4>2=100 5>3=100 6>7=100; 2>0=100 3>1=100", nil},
		"bidirectional":           {fast + "0-1=100 2-3=100 4-5=100; 0-2=100 1-4=100 3-5=100; 0-3=50 1-5=50 2-4=100", nil},
	} {
		s := newRecordedSurvey(0, tableOf(c.samples))
		if err := s.repeatSlowRounds(Limits{}); err != nil || !slices.EqualFunc(s.rounds, c.want, slices.Equal) {
			t.Errorf("%s: repeated %v, error %v; want %v", name, s.rounds, err, c.want)
		}
	}
}

// Slow uplinks between many groups slow every round.
func TestRepeatedRoundsAreBounded(t *testing.T) {
	f := newFake(1, 16, 1, 0)
	f.groups([]int{4, 4, 4, 4}, 0.5)
	s := newRecordedSurvey(0, f.measured(0))
	err := s.repeatSlowRounds(f.limit)
	if want := []string{"8>", "8>", "8>", "8>"}; err != nil || !slices.Equal(s.tests, want) {
		t.Errorf("repeated %v, error %v; want %v", s.tests, err, want)
	}
	lost := errors.New("lost a node")
	s.measure = func([][2]int, Direction) error { return lost }
	if err := s.repeatSlowRounds(f.limit); !errors.Is(err, lost) {
		t.Errorf("error %v; want that of the measurement", err)
	}
}

// The slow rounds of an oversubscribed fabric do not count against its nodes, so a repeat would only take time.
func TestSharedLinksNeedNoRepeats(t *testing.T) {
	f, limits := newLeafFabric(1, 9, 1, 3, 3, false), Limits{GBps: 45, Oversubscription: 1}
	for _, round := range Rounds(9, 0) {
		if err := errors.Join(f.measure(round, OneWay), f.measure(round, Both)); err != nil {
			t.Fatal(err)
		}
	}
	if err := Survey(f.table, limits, f.measure); err != nil {
		t.Fatal(err)
	}
	s := newRecordedSurvey(0, f.table)
	if err := s.repeatSlowRounds(limits); err != nil || len(s.rounds) > 0 {
		t.Errorf("repeated %v, error %v; want no round", s.rounds, err)
	}
}
