package accept

import (
	"errors"
	"strings"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/reports/record"
)

// A limit is learned from what it will judge: each node's bandwidth, not the iterations of the slowest node.
func TestLearnWhatIsJudged(t *testing.T) {
	intra := record.Result{Op: "all_reduce", Scope: "intra", Engine: "native", Memory: "host", Link: "memory", Ranks: 2, Groups: 2, Nodes: 2, Bytes: 1 << 20,
		Hosts: []string{"a", "b"}, Run: "x", Source: "test", RankP50: []float64{1e-4, 1e-4, 1.02e-4, 1e-4}}
	for i := range 20 {
		intra.Seconds = append(intra.Seconds, 1e-4*float64(1+i)) // the slower of both nodes, with noise
	}
	p, warnings, err := Learn("x", []record.Result{intra}, Margin)
	if err != nil || len(warnings) > 0 || p.Limits[0].AtLeast < 9.7 || p.Limits[0].AtLeast > 9.9 {
		t.Fatalf("%+v, %q, %v; want 5 %% below 10.5 and 10.3 GB/s", p, warnings, err)
	}
	for _, f := range (&Input{Nodes: intra.Hosts, Profile: p, Results: []record.Result{intra}}).limitFindings() {
		if f.Verdict == record.Fail {
			t.Errorf("its own measurements fail it: %+v", f)
		}
	}
	// If the nodes differ widely, the limit is half of the median, with a warning.
	intra.RankP50[2] = 1e-3
	p, warnings, err = Learn("x", []record.Result{intra}, Margin)
	if err != nil || len(warnings) != 1 || !strings.Contains(warnings[0], "noisy") ||
		!strings.Contains(warnings[0], "50 % below") || !strings.Contains(warnings[0], "idle machine") {
		t.Errorf("%+v, %q, %v; want a warning", p, warnings, err)
	}
	// With one global result, its confidence interval counts. Several results that agree give a tight limit.
	global := intra
	global.Scope, global.Link, global.Ranks, global.Groups = "global", "tcp", 4, 1
	if _, warnings, err = Learn("x", []record.Result{global}, Margin); err != nil || len(warnings) != 1 || !strings.Contains(warnings[0], "the only measurement") {
		t.Errorf("%q, %v; want a warning about one noisy measurement", warnings, err)
	}
	for i := range global.Seconds {
		global.Seconds[i] = 1e-4 * (1 + 0.02*float64(i%2))
	}
	if p, warnings, err = Learn("x", []record.Result{global, global, global}, Margin); err != nil || len(warnings) > 0 || p.Limits[0].AtLeast < 14.7 || p.Limits[0].AtLeast > 15 {
		t.Errorf("%+v, %q, %v; want 5 %% below 15.6 GB/s", p, warnings, err)
	}
}

// With two types of device, the slower one sets the only limit.
func TestLearnDevices(t *testing.T) {
	var rs []record.Result
	for i, gbps := range []float64{50, 51, 25, 25} {
		r := hostToDeviceResult("n0", i, gbps)
		r.Run, r.Source = "x", "test"
		rs = append(rs, r)
	}
	p, _, err := Learn("x", rs, Margin)
	if err != nil || len(p.Limits) == 0 {
		t.Fatalf("%+v, %v", p, err)
	}
	seen := map[string]bool{}
	for _, l := range p.Limits {
		if seen[l.describe()] {
			t.Errorf("two limits: %s", l.describe())
		}
		seen[l.describe()] = true
	}
}

func TestLearn(t *testing.T) {
	var rs []record.Result
	for _, n := range []int64{1 << 20, 64 << 20} {
		r := record.Result{Op: "all_reduce", Scope: "intra", Engine: "native", Memory: "host", Link: "memory",
			Ranks: 2, Groups: 2, Nodes: 2, Bytes: n, Hosts: []string{"a", "b"}, Run: "x", Source: "test"}
		for range 10 {
			r.Seconds = append(r.Seconds, float64(n)/1e10)
		}
		r.RankP50 = []float64{r.Seconds[0], r.Seconds[0], r.Seconds[0], r.Seconds[0]}
		rs = append(rs, r)
	}
	rs = append(rs, record.Result{Op: "broadcast", Scope: pairs.Scope, Memory: "host", Link: "tcp", Root: new(int), Ranks: 2, Groups: 1,
		Nodes: 2, Bytes: 1 << 20, Pairs: []record.Pair{{A: 0, B: 1}}, Hosts: []string{"a", "b"}, RankP50: []float64{1e-3, 1e-3}, Seconds: []float64{1e-3}})
	p, warnings, err := Learn("mine", rs, Margin)
	if err != nil || len(warnings) > 0 {
		t.Fatal(err)
	}
	text, err := p.YAML()
	if err != nil {
		t.Fatal(err)
	}
	q, err := Parse(strings.NewReader(string(text)), "learned")
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	if len(q.Limits) != 2 || q.Limits[0].AtLeast != 9.5 || q.Limits[0].Bytes != 64<<20 || q.Limits[1].Test != "pair" || q.Limits[1].AtLeast < 0.99 || q.Limits[1].AtLeast > 1 {
		t.Errorf("%s", text)
	}
	if wide, _, err := Learn("wide", rs, 0.7); err != nil || wide.Limits[0].AtLeast != 3 {
		t.Errorf("with a margin of 70 %%: %+v, %v; want 3 of 10 GB/s", wide.Limits, err)
	}
	// The results that a profile was learned from pass it. A node that is 10 % slower fails.
	in := Input{Nodes: []string{"a", "b"}, Profile: q, Results: rs[:2]}
	for _, f := range in.limitFindings() {
		if f.Verdict == record.Fail {
			t.Errorf("%+v", f)
		}
	}
	rs[1].RankP50[3] *= 1.1
	if rep := Judge(in); rep.Nodes[0].Verdict == record.Fail || rep.Nodes[1].Verdict != record.Fail {
		t.Errorf("%s and %s; want b to fail", rep.Nodes[0].Verdict, rep.Nodes[1].Verdict)
	}
	if _, _, err := Learn("x", nil, Margin); !errors.Is(err, ErrProfile) {
		t.Errorf("no results: %v", err)
	}
}
