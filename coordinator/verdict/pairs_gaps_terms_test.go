package verdict

import (
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/coordinator/pairs/parse"
	"busbw/coordinator/profile"
	"busbw/reports/base/textio"
	"busbw/reports/conclusion"
	"busbw/reports/imports"
	"busbw/reports/record"
)

// loopbackOf returns the loopback test of a port of node a, in the run of pairTest("r", …).
func loopbackOf() record.Result {
	return record.Result{Run: "r", Verb: record.PairsVerb, Op: record.NICLoopback, Scope: record.DeviceScope, Hosts: []string{"a"},
		Bytes: 48e6, Seconds: []float64{1e-3}}
}

func TestGoodPairsHideNoOtherFailure(t *testing.T) {
	crashed, wrong := intraRun("b", 400, 0), loopbackOf()
	crashed.Seconds, crashed.Error, wrong.Wrong = nil, "timed out", new(int64(1))
	for name, c := range map[string]struct {
		other record.Result
		ok    bool
	}{
		"a good collective": {intraRun("b", 400, 399), true}, "a good loopback": {loopbackOf(), true},
		"a missed minimum": {intraRun("b", 400, 401), false}, "a failed collective": {crashed, false}, "wrong data": {wrong, false},
	} {
		if got := ofFile("file", nil, append(pairTest("r", func(*record.Result) {}), c.other)...); got.OK() != c.ok {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestPairsOverTCPPassOnlyWithoutKnownPorts(t *testing.T) {
	overTCP := pairTest("r", func(r *record.Result) { r.Link = record.LinkTCP })
	refused := loopbackOf()
	refused.Seconds, refused.Error = nil, "no RC queue pairs"
	if c := ofFile("file", nil, append(slices.Clone(overTCP), loopbackOf())...); c.Verdict != record.Unknown {
		t.Errorf("beside a port that works: %+v", c)
	}
	if c := ofFile("file", nil, append(slices.Clone(overTCP), refused)...); c.Verdict != record.Pass {
		t.Errorf("beside a port without queue pairs: %+v", c)
	}
	for ordered, lacksPorts := range map[string]bool{"true": true, "false": false} {
		p, err := profile.Parse(strings.NewReader("name: p\nas_found: true\nnics: {count: 1, gbps: 400, source: a, ordered: "+ordered+"}\n"+
			"limits: [{test: gpu to gpu, at_least: 40, unit: GB/s, source: a}]"), "p")
		if err != nil {
			t.Fatal(err)
		}
		c := OfFiles([]string{"file"}, &imports.Loaded{Records: overTCP}, p).Conclusion
		if !c.Incomplete || strings.Contains(c.Unjudged, conclusion.RDMAGap) != lacksPorts { // the profile has judged nothing
			t.Errorf("ordered: %s: %+v", ordered, c)
		}
	}
}

func TestEveryRoundOfPairsHasItsPathJudged(t *testing.T) {
	tests := pairTest("r", func(*record.Result) {})
	tests[0].Gaps = record.Gaps{record.GapPorts: ""}
	if c := ofFile("file", nil, tests...); !namesGap(c, "some RDMA ports") {
		t.Errorf("%+v", c)
	}
}

func TestAMinimumForOneDirectionDoesNotMatchBoth(t *testing.T) {
	const bothAtOnce = `{"nodes": ["a", "b"], "pairs": [{"a": 0, "b": 1, "way": "both", "gb_per_s": 96}]}`
	input, err := parse.Files("-", []textio.Source{textio.Stdin(strings.NewReader(bothAtOnce))})
	if err != nil {
		t.Fatal(err)
	}
	var j PairJudge
	j.MinGBps = 45
	if all, err := j.Parsed(input); err != nil || OfPairs(all).OK() {
		t.Errorf("%+v, %v", OfPairs(all), err)
	}
}

func TestAPairNeedsEachDirection(t *testing.T) {
	all := pairTest("r", func(*record.Result) {})
	for missing := len(all) - 3; missing < len(all); missing++ { // the tests of the last round
		if c := ofFile("file", nil, slices.Delete(slices.Clone(all), missing, missing+1)...); !namesGap(c, "3 of the 15") {
			t.Errorf("without test %d: %+v", missing, c)
		}
	}
}

func TestNoMorePortsAreExpectedThanNICsOrGPUs(t *testing.T) {
	for _, c := range []struct {
		nics, gpus, rails int
		want              string
	}{{1, 2, 1, ""}, {8, 4, 4, ""}, {4, 8, 1, "3 of the 4"}, {8, 4, 3, "1 of the 4"}} {
		p, err := profile.Builtin("hgx-h100-ndr")
		if err != nil {
			t.Fatal(err)
		}
		p.NICs.Count, p.GPUs.Count = c.nics, c.gpus
		var j PairJudge
		j.Profile = p
		gap := j.missingPorts(&pairs.Table{Rails: c.rails}, pairTest("r", func(*record.Result) {}))
		if got, _, _ := strings.Cut(gap, " ports"); got != c.want {
			t.Errorf("%+v: %q", c, gap)
		}
	}
}
