package measure

import (
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// TestHistoriesOfPairs checks the rules of TestHistoriesOfAccept that apply to busbw pairs.
func TestHistoriesOfPairs(t *testing.T) {
	rules := []func(*testing.T, *pairStory){
		pairsPassOnlyIfTested,
		pairsBlameOnlyOnEvidence,
		pairsGoOnWithoutLostNodes,
		pairRetestShowsTheRepair,
		pairsKeepTheirFile,
	}
	forEachHistory(t, pairsLength, func(t *testing.T, h simcluster.History) {
		h = h.WithBreaks(pairsLength(h))
		s := playPairs(t, h)
		for _, rule := range rules {
			rule(t, s)
		}
		if t.Failed() {
			t.Logf("--min %g; returned %v after %s\n%s%+v\nwith its breaks, %s", s.opts.MinGBps, s.err, s.ended, &s.progress, s.end, h)
		}
	})
}

// A pairStory is a history that busbw pairs has been through.
type pairStory struct {
	story
	opts     PairOptions
	got      PairResult
	end      conclusion.Conclusion
	verdicts map[string]record.Verdict // by node; empty if no pair was measured
}

func playPairs(t *testing.T, h simcluster.History) *pairStory {
	dir := t.TempDir()
	s := &pairStory{story: story{History: h, tests: drawPairTests(rand.New(rand.NewPCG(h.Seed, 1)))},
		verdicts: map[string]record.Verdict{}}
	s.opts = PairOptions{PairTests: s.tests, Output: filepath.Join(dir, "pairs.jsonl")}
	sim, ctx, stop := h.Start(t.Context(), dir)
	defer stop()
	s.follow(sim)
	began := time.Now()
	s.got, s.err = Pairs(ctx, setupOn(sim, &s.progress), s.opts)
	s.ended = time.Since(began)
	findings := slices.Concat(s.got.Lost, accept.Devices(nil, s.got.Results))
	if r := s.got.Report; r != nil {
		s.end = accept.ConcludePairs(accept.Input{Nodes: s.got.Table.Nodes, Table: s.got.Table, Pairs: r,
			Results: s.got.Results, Findings: findings})
		for _, f := range accept.PairFindings(s.got.Table.Nodes, r) {
			s.verdicts[f.Node] = record.Worst([]record.Finding{f, {Verdict: s.verdicts[f.Node]}})
		}
	}
	for _, f := range findings {
		if f.Verdict == record.Fail {
			s.verdicts[f.Node] = record.Fail
		}
	}
	return s
}

// Rule 1.
func pairsPassOnlyIfTested(t *testing.T, s *pairStory) {
	if happened(s.Of(simcluster.Interrupt), s.ended) && s.err == nil {
		t.Errorf("rule 1: no error after an interrupt")
	}
	if s.got.Report != nil && record.HasWrongData(s.got.Results) && s.end.Verdict != record.Fail {
		t.Errorf("rule 1: the verdict is %s, though data was wrong", s.end.Verdict)
	}
	if s.err != nil && s.end.Verdict == record.Pass && len(s.Of(simcluster.FullDisk)) == 0 { // closing the file may fail
		t.Errorf("rule 1: all nodes pass after an error")
	}
	for node := range s.Nodes {
		host := simcluster.Host(node)
		faulty := happened(s.On(node, simcluster.Crash, simcluster.SlowPort), fromTheStart) || s.allMissTheLimit() || s.breaksForGood(node)
		if s.mustStayInDoubt(node) && s.end.Verdict == record.Pass {
			t.Errorf("rule 1: all nodes pass, though a transfer of %s broke", host)
		}
		if (s.isGone(node) || faulty) && (s.verdicts[host] == record.Pass || s.end.Verdict == record.Pass) {
			t.Errorf("rule 1: %s is gone or faulty; its verdict is %q, and that of all is %s", host, s.verdicts[host], s.end.Verdict)
		}
	}
}

// Rule 2.
func pairsBlameOnlyOnEvidence(t *testing.T, s *pairStory) {
	for _, node := range s.unaffected() {
		if host := simcluster.Host(node); s.verdicts[host] == record.Fail && !s.mayAllMissTheLimit() {
			t.Errorf("rule 2: %s fails, though nothing happened to it", host)
		}
	}
}

// Rule 3.
func pairsGoOnWithoutLostNodes(t *testing.T, s *pairStory) {
	healthy := s.unaffected()
	if !s.canFinish() || s.allMissTheLimit() || len(healthy) < s.enough() {
		return
	}
	for _, node := range healthy {
		if host := simcluster.Host(node); s.verdicts[host] != record.Pass || s.err != nil {
			t.Errorf("rule 3: %s is healthy, and its verdict is %q", host, s.verdicts[host])
		}
	}
}

// Rule 7.
func pairsKeepTheirFile(t *testing.T, s *pairStory) {
	if s.got.Stored.Records == 0 {
		return
	}
	other := &simcluster.Cluster{Nodes: 2, Ranks: 1}
	if _, err := Pairs(t.Context(), setupOn(other, &s.progress), s.opts); err == nil {
		t.Errorf("rule 7: a second command wrote to the same file")
	}
	if n := len(readResults(t, s.opts.Output)); n < s.got.Stored.Records {
		t.Errorf("rule 7: the file has %d of %d results", n, s.got.Stored.Records)
	}
}
