package pairs

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
)

// tableOf parses samples: "0>1=50" is one way, "0-1/2=50" is both ways on rail 2, and a final "!" means alone.
// Samples between semicolons ran at the same time.
func tableOf(samples string) *Table {
	t := &Table{Rails: 1}
	for i, test := range strings.Split(samples, ";") {
		for word := range strings.FieldsSeq(test) {
			s, link := Sample{Test: i + 1, Alone: strings.HasSuffix(word, "!")}, ' '
			if !strings.Contains(word, "/") {
				word = strings.Replace(word, "=", "/0=", 1)
			}
			if _, err := fmt.Sscanf(word, "%d%c%d/%d=%g", &s.A, &link, &s.B, &s.Rail, &s.Value); err != nil {
				panic(err)
			}
			if link == '-' {
				s.Direction = Both
			}
			for len(t.Nodes) <= max(s.A, s.B) {
				t.Nodes = append(t.Nodes, fmt.Sprint("n", len(t.Nodes)))
			}
			t.Rails, t.Bandwidth = max(t.Rails, s.Rail+1), append(t.Bandwidth, s)
		}
	}
	return t
}

// railsTable returns all pairs of nodes on each rail. They reach 100 GB/s, or gbps if they are slow.
func railsTable(nodes, rails int, gbps float64, isSlow func(Sample) bool, ways ...Direction) *Table {
	one := exactTable(nodes, func(int, int, Direction) float64 { return 100 }, ways...)
	t := &Table{Nodes: one.Nodes, Rails: rails}
	for _, s := range one.Bandwidth {
		for s.Rail = range rails {
			if s.Value = 100; isSlow(s) {
				s.Value = gbps
			}
			t.Bandwidth = append(t.Bandwidth, s)
		}
	}
	return t
}

func (t *Table) plus(samples string) *Table {
	for _, s := range tableOf(samples).Bandwidth {
		s.Test = 0
		t.Nodes = tableOf(fmt.Sprintf("0-%d=1", max(s.A, s.B, len(t.Nodes)-1))).Nodes
		t.Bandwidth = append(t.Bandwidth, s)
	}
	return t
}

func probesOf(probes []Probe) (words []string) {
	for _, p := range probes {
		words = append(words, fmt.Sprintf("%d%c%d/%d", p.A, ">-"[p.Direction], p.B, p.Rail))
	}
	return words
}

func reportOf(t *testing.T, table *Table, l Limits) *Report {
	t.Helper()
	r, err := Judge(table, l)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func never(Sample) bool      { return false }
func onNode2(s Sample) bool  { return s.A == 2 || s.B == 2 }
func onPort21(s Sample) bool { return onNode2(s) && s.Rail == 1 }

// Each fault gives one culprit with its part, side and rate, the number of good nodes, and the tests that confirm it.
func TestKnownCulprits(t *testing.T) {
	six := func(isSlow func(Sample) bool) *Table { return railsTable(6, 2, 50, isSlow, OneWay, Both) }
	expect := func(table *Table, kind Kind, side, want string) {
		t.Helper()
		r := reportOf(t, table, Limits{})
		if len(r.Culprits) != 1 || r.Culprits[0].Kind != kind || r.Culprits[0].Side != side || r.Culprits[0].Want != 95 {
			t.Errorf("%+v, want one %s on side %q, below 95 GB/s", r.Culprits, kind, side)
			return
		}
		c := r.Culprits[0]
		expectValues(t, want, c.Nodes, c.Rails, c.GBps, c.Verdict, c.Confidence, len(r.Good()), probesOf(r.Next))
	}
	sending := func(s Sample) bool { return s.A == 2 || s.B == 2 && s.Direction == Both }
	receiving := func(s Sample) bool { return s.B == 2 || s.A == 2 && s.Direction == Both }
	expect(six(onPort21), Port, "", "[n2] [1] 50 fail high 5 [2>0/1 1>0/1 0>2/1 0>1/1]")
	expect(six(func(s Sample) bool { return sending(s) && s.Rail == 1 }), Port, Sending, "[n2] [1] 50 fail high 5 [2>0/1 1>0/1]")
	expect(six(func(s Sample) bool { return receiving(s) && s.Rail == 0 }), Port, Receiving, "[n2] [0] 50 fail high 5 [0>2/0 0>1/0]")
	expect(six(func(s Sample) bool { return onPort21(s) && s.Direction == Both }), Port, BothSides, "[n2] [1] 50 fail high 5 [2-0/1 1-0/1]")
	expect(six(sending), Node, Sending, "[n2] [] 50 fail high 5 [2>0/0 1>0/0 2>0/1 1>0/1]")
	expect(six(func(s Sample) bool { return onNode2(s) && s.Direction == Both }), Node, BothSides,
		"[n2] [] 50 fail high 5 [2-0/0 1-0/0 2-0/1 1-0/1]")
	expect(railsTable(6, 1, 50, onNode2, OneWay), Node, "", "[n2] [] 50 fail high 5 [2>0/0 1>0/0 0>2/0 0>1/0]")
	expect(railsTable(6, 1, 50, sending, OneWay), Port, Sending, "[n2] [] 50 fail high 5 [2>0/0 1>0/0]")
	expect(railsTable(6, 2, 50, onPort21, Both).plus("2-0/1=50!"), Port, "", "[n2] [1] 50 fail high 5 []")
	expect(railsTable(6, 2, 50, onPort21, Both).plus("2-0/1=100!"), Port, "", "[n2] [1] 50 warn medium 5 []")
	expect(railsTable(6, 2, 50, onPort21, Both).plus("1-0/1=100!"), Port, "", "[n2] [1] 50 fail high 5 [2-0/1]")
	local := railsTable(6, 2, 50, onPort21, Both)
	local.OneMachine = true
	expect(local, Node, "", "[n2] [1] 50 fail high 5 [2-0/1 1-0/1]")

	// A further node has only these samples.
	more := func(samples string) *Table { return railsTable(6, 1, 0, never, Both).plus(samples) }
	expect(more("6-1=90"), Undecided, "", "[n6] [] 90 warn low 6 [6-0/0]")
	expect(more("6-1=90 6-3=90"), Node, "", "[n6] [] 90 fail medium 6 [6-1/0 0-1/0]")
	expect(more("6-1=90 6-3=90 6-4=90"), Node, "", "[n6] [] 90 fail high 6 [6-1/0 0-1/0]")
	expect(more("6-3=84 6-1=84"), Node, "", "[n6] [] 84 fail high 6 [6-1/0 0-1/0]")
	expect(more("6-1=90 6-3=90 6-4=90!"), Node, "", "[n6] [] 90 fail high 6 []")
	expect(more("6-1=90! 6-3=90"), Node, "", "[n6] [] 90 fail high 6 [6-1/0 0-1/0]")
	expect(more("6-1=90! 6-1=90! 6-1=90! 0-1=100! 6-3=90"), Node, "", "[n6] [] 90 fail high 6 []")
	expect(six(never).plus("6>1=50 1>6=50"), Undecided, "", "[n6] [0] 50 warn low 6 [6>0/0 2>6/0]")
	expect(more("6-7=50"), Undecided, "", "[n6 n7] [] 50 warn low 6 [6-0/0 7-1/0]")
	expect(six(never).plus("6>7/1=50 7>6/1=50"), Undecided, "", "[n6 n7] [1] 50 warn low 6 [6>0/1 1>6/1 7>2/1 3>7/1]")

	path := func(s Sample) bool { return s.A == 4 && s.B == 1 && s.Rail == 1 }
	expect(six(path), Path, Sending, "[n4 n1] [1] 50 warn medium 6 [4>1/1]")
	expect(six(path).plus("4>1/1=40! 4>1/1=60!"), Path, Sending, "[n4 n1] [1] 60 warn medium 6 [4>1/1]")
	expect(six(path).plus("4>1/1=40! 4>1/1=60! 4>1/1=40!"), Path, Sending, "[n4 n1] [1] 60 fail high 6 []")
	expect(six(func(s Sample) bool { return s.A*s.B == 6 && s.Rail == 1 }), Path, "", "[n2 n3] [1] 50 warn medium 6 [2>3/1 3>2/1]")
	withThree := func(s Sample) bool { return onPort21(s) && s.B <= 3 }
	expect(railsTable(16, 2, 50, withThree, Both), Port, "", "[n2] [1] 50 warn low 15 [0-2/1 1-2/1 2-3/1]")
	expectValues(t, "warn n0,n2:warn n1,n2:warn n2,n3:warn", outcomeOf(t, railsTable(17, 2, 50, withThree, Both), Limits{}))
}

func TestKnownLatencyOfASlowPort(t *testing.T) {
	const others = " 0-1/1=2 3-4/1=2 4-5/1=2 2-0=2 2-1=2 2-3=2"
	for samples, want := range map[string]Latency{
		"2-0/1=9" + others: Late, "0-2/1=9" + others: Late, "0-2/1=2" + others: Normal, others: "", "2-0/1=9 0-1=1 3-4=3 4-5=5": "",
	} {
		table := railsTable(6, 2, 50, onPort21, Both)
		table.Latency = tableOf(samples).Bandwidth
		if c := reportOf(t, table, Limits{}).Culprits[0]; c.Latency != want || !c.Steady {
			t.Errorf("%s: latency %q, want %q; steady: %t", samples, c.Latency, want, c.Steady)
		}
	}
}

// Node 6 has these samples with good nodes. It is good if half are fast, or one of up to four.
func TestKnownStateOfAPort(t *testing.T) {
	for samples, want := range map[string]state{
		"6-0=95": good, "6-0=94": suspect, "6-0=94 6-0=94": suspect, "6-0=94 6-1=94": bad, "6-7=94": unexplainedSlow, "6-7=95": good,
		"7-0=95": unmeasured, "6-0=50 6-0=99!": good, "6-0=50! 6-0=99! 6-0=50!": good,
		"6-0=99 6-1=50 6-2=50 6-3=50":                        good,
		"6-0=99 6-1=50 6-2=50 6-3=50 6-3=50! 6-3=50!":        good,
		"6-0=99 6-1=99 6-2=50 6-3=50 6-4=50":                 bad,
		"6-0=99 6-1=99 6-2=50 6-3=50 6-4=50 6-0=99! 6-1=99!": bad,
		"6-0=99 6-1=99 6-2=50 6-3=50 6-4=50 6-5=99":          good,
	} {
		table := railsTable(6, 1, 0, never, Both).plus(samples)
		if got := classifyUnits(table.observations(Both, func(*Sample) bool { return false }), 95)[table.unit(6, 0, duplex)]; got != want {
			t.Errorf("%s: state %d, want %d", samples, got, want)
		}
	}
}

// Noise, not a fault, explains three slow paths that are more than one in 20, or one in 5 under load.
func TestThresholdsOfConsistency(t *testing.T) {
	paths := []*route{{b: 1}, {b: 2}, {b: 3}}
	for i, c := range []struct {
		locator
		want bool
	}{
		{locator{slowRoutes: paths, goodRoutes: 60}, true}, {locator{slowRoutes: paths, goodRoutes: 59}, false},
		{locator{slowRoutes: paths[:2]}, true}, {locator{slowRoutes: paths, bimodal: true}, true},
		{locator{slowUnderLoad: 3, goodRoutes: 15}, true}, {locator{slowUnderLoad: 3, goodRoutes: 14}, false},
		{locator{slowUnderLoad: 2}, true}, {locator{slowUnderLoad: 3, bimodal: true}, true},
		{locator{slowUnderLoad: 3, partitions: []*partition{{}}}, true},
	} {
		if c.consistent() != c.want {
			t.Errorf("case %d: %t", i, !c.want)
		}
	}
	// A bad port is erratic if more than a fifth of its samples are fast. Half of the bad ports may be.
	isConsistent := func(slow int, other state) bool {
		seen := append(slices.Repeat([]observation{{value: 94}}, slow), observation{value: 95},
			observation{value: 99, alone: true}, observation{value: 99, partner: 2})
		return (&locator{lv: Level{Slow: 95}, state: []state{good, bad, other}, observed: [][]observation{nil, seen, nil}}).consistent()
	}
	expectValues(t, "true false true", isConsistent(4, suspect), isConsistent(3, suspect), isConsistent(3, bad))
	// 16 ports × C(7, 3) × p³ is 1 % at p = 2.61 %, which two directions reach at half of that.
	l := &locator{t: railsTable(8, 2, 0, never)}
	expectValues(t, "false true", l.couldBeChance(3, 7, 130, 10000), l.couldBeChance(3, 7, 131, 10000))
}

func TestWeakEvidenceLowersAVerdict(t *testing.T) {
	verdict := func(lv Level, kind Kind, gbps float64) record.Verdict {
		lv.Typical, lv.Slow = 100, 50
		l := &locator{t: &Table{OneMachine: lv.oneMachine}, lv: lv, report: &Report{}}
		l.flag(Culprit{Kind: kind, Verdict: record.Fail, GBps: gbps}, nil)
		return l.report.Culprits[0].Verdict
	}
	noisy, few, below := Level{Noisy: true}, Level{Noisy: true, fewNodes: true}, Level{Noisy: true, Absolute: 200, Below: true}
	expectValues(t, "fail unknown", verdict(noisy, Port, 29.9), verdict(noisy, Port, 30.1))
	expectValues(t, "warn unknown", verdict(few, Port, 9.9), verdict(few, Port, 10.1))
	expectValues(t, "fail unknown fail", verdict(below, All, 40), verdict(below, Port, 40), verdict(Level{Noisy: true, Absolute: 1}, Port, 40))
	expectValues(t, "unknown unknown", verdict(Level{tentative: true}, Port, 1), verdict(Level{fewNodes: true, oneMachine: true}, Port, 1))

	table := tableOf("0-1=49 1-2=47 0-2=48 2-3=50")
	l := &locator{t: table, lv: Level{Slow: 50, Absolute: 50}, routes: table.routes(Both)}
	l.report = &Report{Culprits: []Culprit{{GBps: 29.9}, {GBps: 30.1}}}
	l.reportNoisyBelowLimit()
	found := l.report.Culprits
	expectValues(t, "2 29.9 [n0 n1 n2] 48 warn", len(found), found[0].GBps, found[1].Nodes, found[1].GBps, found[1].Verdict)
}

// Four paths are flagged after one measurement each. More are measured again, or the slowest 12 if they are saved.
func TestKnownNumberOfFlaggedPaths(t *testing.T) {
	expect := func(paths int, saved bool, want string) {
		t.Helper()
		table := slowAmong(30, 50, func(a, b int) bool { return a < paths && b == a+15 })
		table.Saved = saved
		r, open := reportOf(t, table, Limits{}), 0
		if r.Open != nil {
			open = r.Open.Count
		}
		expectValues(t, want, len(r.Culprits), open, len(r.Next))
	}
	expect(4, false, "4 0 4")
	expect(5, false, "0 5 5")
	expect(13, true, "12 1 13")
	table := railsTable(8, 1, 0, never, Both).plus("8-0=97 8-1=96 8-2=97.5 8-3=99 8-4=99 8-5=99 8-6=99")
	open := reportOf(t, table, Limits{BothGBps: 98}).Open
	expectValues(t, "3 1 8 96 98", open.Count, open.Slowest.A, open.Slowest.B, open.GBps, open.Slow)
}

func TestNoNodePassesOnPartOfItsValues(t *testing.T) {
	for want, spoil := range map[string]func(*Table){
		"pass 6 []":     func(t *Table) { t.Unsteady = []string{"x"} },
		"unknown 5 []":  func(t *Table) { t.Unsteady = []string{"n1"} },
		"unknown 4 []":  func(t *Table) { t.Incomplete = []string{"n1", "n2"} },
		"unknown 6 [x]": func(t *Table) { t.Unmeasured = []string{"x"} },
		"fail 0 []":     func(t *Table) { t.CorruptLine = 1 },
	} {
		table := railsTable(6, 1, 0, never, Both)
		spoil(table)
		r := reportOf(t, table, Limits{})
		expectValues(t, want, r.Verdict(), len(r.Good()), r.Unmeasured)
	}
	c := reportOf(t, tableOf("0>1=1e-6"), Limits{GBps: 40}).Culprits[0]
	expectValues(t, "true fail 40 0", c.Kind == All, c.Verdict, c.Want, c.GBps)
}

func TestWrongDataMarksItsCulprit(t *testing.T) {
	isWrong := func(kind Kind, gbps float64, nodes ...string) bool {
		r := &Report{Culprits: []Culprit{{Kind: kind, Nodes: nodes, GBps: gbps}}}
		(&Table{WrongData: [][2]string{{"a", "b"}}}).markWrongData(r)
		return r.Culprits[0].Wrong
	}
	expectValues(t, "true true true true", isWrong(All, 0), isWrong(Node, FailedGBps, "a"), isWrong(Node, 0, "b"), isWrong(Path, 0, "a", "b"))
	expectValues(t, "false false false false", isWrong(All, 1), isWrong(Node, 0, "c"), isWrong(Path, 0, "a", "c"), isWrong(Path, 0, "b", "c"))
}

func TestKnownOnset(t *testing.T) {
	slowed := func(r Report, samples string) []string { return r.SlowedMidway(tableOf(samples)) }
	const twice = "0-1=100 0-2=79 3-0=79"
	expectValues(t, "[n0] [] []", slowed(Report{}, twice), slowed(Report{}, "0-1=100 0-2=81 3-0=81"), slowed(Report{}, twice+" 0-1=99"))
	expectValues(t, "[] [n0]", slowed(Report{}, "0-1=100 0-2=50 0-2=50"), slowed(Report{}, "0-1=100 0-1=85 0-2=79 0-3=79"))
	naming := func(kind Kind, v record.Verdict) Report {
		return Report{Cleared: []string{"n1", "n2", "n3"}, Culprits: []Culprit{{Kind: kind, Verdict: v, Nodes: []string{"n0"}}}}
	}
	expectValues(t, "[] [n0]", slowed(naming(Port, record.Fail), twice), slowed(naming(Port, record.Warn), twice))
	expectValues(t, "[n0] []", slowed(naming(Path, record.Fail), "0-1=100 0-2=50"), slowed(naming(Port, record.Warn), "0-1=100 0-2=50"))
	r := Report{Cleared: []string{"n1"}, Culprits: []Culprit{{Kind: All}, {Kind: Port}, {Kind: Leaf}}}
	r.Unfinished(tableOf(twice))
	expectValues(t, "[] 1 true", r.Good(), len(r.Culprits), r.Culprits[0].Kind == Port)
}

// In host memory, a part repeats its slowest test, with a good partner if it had one.
func TestKnownHostProbes(t *testing.T) {
	table := tableOf("2>3/1=10 2>0/1=50 2>1/1=40 2>0/1=40 0>2/1=30 3>2/1=5 2>0=20 2-0/1=1")
	probes := func(kind Kind, side string, want float64, rails ...int) []string {
		c := Culprit{Kind: kind, Nodes: []string{"n2"}, Side: side, Rails: rails, Want: want, Verdict: record.Fail}
		return probesOf((&Report{Cleared: []string{"n0", "n1"}, Culprits: []Culprit{c, c}}).HostProbes(table))
	}
	expectValues(t, "[2>1/1] [0>2/1] [2>0/0]", probes(Port, Sending, 95, 1), probes(Node, Receiving, 95), probes(Node, "", 95))
	expectValues(t, "[2>3/1] [] [] []", probes(Port, Sending, 39, 1), probes(Port, "", 4), probes(Path, "", 95), probes(Uplink, "", 95))
}

func TestBoundsOfATable(t *testing.T) {
	isValid := func(nodes, rails int, samples ...Sample) bool {
		return (&Table{Nodes: make([]string, nodes), Rails: rails, Latency: samples}).Check() == nil
	}
	expectValues(t, "true true", isValid(2, 1, Sample{B: 1, Value: 1e-9}), isValid(4096, 64, Sample{A: 4095, Rail: 63, Value: 9e11}))
	expectValues(t, "false false false false", isValid(1, 1), isValid(4097, 1), isValid(2, 0), isValid(2, 65))
	for _, s := range tableOf("-1>0=1 2>0=1 0>-1=1 0>2=1 1>1=1 0>1/-1=1 0>1/1=1 0>1=0 0>1=1e12").Bandwidth {
		if isValid(2, 1, s) {
			t.Errorf("%+v is accepted", s)
		}
	}
}
