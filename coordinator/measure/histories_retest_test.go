package measure

import (
	"io"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// unrepaired returns the cluster as the story left it: with the faults that need a repair, and without other events.
func (s *story) unrepaired() simcluster.History {
	h := s.History
	h.Events = nil
	for _, e := range s.Of(simcluster.FailedCheck, simcluster.Crash, simcluster.SlowPort, simcluster.SlowNCCL, simcluster.Death,
		simcluster.LinkFault, simcluster.Hang, simcluster.WrongData, simcluster.SlowCopies) {
		if e.At < s.ended && e.For == simcluster.Forever {
			e.At = 0
			h.Events = append(h.Events, e)
		}
	}
	return h
}

// repaired returns the cluster after the repair of some nodes, or with nil of all. Their workers then have CUDA and NCCL.
func (s *story) repaired(hosts []string) simcluster.History {
	remain := func(nodes []int) []int {
		return slices.DeleteFunc(slices.Clone(nodes), func(n int) bool { return hosts == nil || slices.Contains(hosts, simcluster.Host(n)) })
	}
	h := s.unrepaired()
	for i := range h.Events {
		h.Events[i].Nodes = remain(h.Events[i].Nodes)
	}
	h.Events = slices.DeleteFunc(h.Events, func(e simcluster.Event) bool { return len(e.Nodes) == 0 })
	h.NoCUDA, h.NoNCCL = remain(h.NoCUDA), remain(h.NoNCCL)
	return h
}

// repairedTests returns the options after the repair. A limit that all miss stands for a fault of the whole fabric.
func (s *story) repairedTests() PairTests {
	o := s.tests
	if s.allMissTheLimit() || s.tight.ports > 0 {
		o.MinGBps, o.MinBothGBps = 40, 40
	}
	return o
}

// hasLastingFailure reports whether one of the failed nodes owes that to a fault that remains. only restricts the nodes.
func (s *story) hasLastingFailure(failed, only []string) bool {
	h := s.unrepaired()
	h.Events = slices.DeleteFunc(h.Events, s.isMarginal)
	for node := range s.Nodes {
		host := simcluster.Host(node)
		named := slices.Contains(failed, host) && (only == nil || slices.Contains(only, host))
		passing := happened(s.On(node, simcluster.Partition, simcluster.Restart), s.ended) || s.isInDoubt(node)
		if named && !passing && slices.ContainsFunc(h.Events, func(e simcluster.Event) bool { return slices.Contains(e.Nodes, node) }) {
			return true
		}
	}
	return s.allMissTheLimit()
}

// canPass reports whether h has enough healthy nodes for a verdict.
func (s *story) canPass(h simcluster.History) bool {
	return len((&story{History: h, sim: &simcluster.Cluster{}, ended: time.Hour}).unaffected())-len(h.NoCUDA) >= s.enough()
}

// later returns the cluster of h a minute on, when gossip has dropped the dead workers.
func later(t *testing.T, h simcluster.History) *simcluster.Cluster {
	sim, _, stop := h.Start(t.Context(), "")
	t.Cleanup(stop)
	time.Sleep(time.Minute)
	return sim
}

// Rule 6: each suggested command fails while the fault that it is for remains, and passes once its nodes are repaired.
func retestShowsTheRepair(t *testing.T, s *acceptStory) {
	if s.got.Verdict != record.Fail || len(s.unrepaired().Events) == 0 && !s.allMissTheLimit() {
		return
	}
	for _, command := range suggestions(s.got) {
		if len(s.got.Quarantined()) == 0 && happened(s.Of(simcluster.OwnError), s.ended) {
			continue // the next step is busbw selftest
		}
		only, _ := parseRetest(t, "accept", command)
		if s.hasLastingFailure(s.got.Quarantined(), only) {
			if passed, headline := retestPasses(t, later(t, s.unrepaired()), s.opts, command); passed {
				t.Errorf("rule 6: before the repair, %s: %s", command, headline)
			}
		}
		if h, o := s.repaired(only), s.opts; s.canPass(h) {
			o.PairTests, o.Profile = s.repairedTests(), acceptOptions(s.History, tightLimits{}).Profile
			if passed, headline := retestPasses(t, later(t, h), o, command); !passed {
				t.Errorf("rule 6: after the repair, %s: %s", command, headline)
			}
		}
	}
}

// Rule 6 for busbw pairs.
func pairRetestShowsTheRepair(t *testing.T, s *pairStory) {
	if s.got.Report == nil || s.end.Verdict != record.Fail {
		return
	}
	next := concludePairs(s.got).Next
	only, _ := parseRetest(t, "pairs", next)
	passes := func(h simcluster.History, tests PairTests) (bool, string) {
		o := PairOptions{PairTests: tests, Only: only, Output: filepath.Join(t.TempDir(), "pairs.jsonl")}
		got, err := Pairs(t.Context(), setupOn(later(t, h), io.Discard), o)
		if err != nil {
			return false, err.Error()
		}
		c := concludePairs(got)
		return c.Verdict == record.Pass, c.Nodes
	}
	var failed []string
	for host, verdict := range s.verdicts {
		if verdict == record.Fail {
			failed = append(failed, host)
		}
	}
	if s.hasLastingFailure(failed, only) {
		if passed, headline := passes(s.unrepaired(), s.tests); passed {
			t.Errorf("rule 6: before the repair, %s: %s", next, headline)
		}
	}
	if s.canPass(s.repaired(nil)) { // pairs judges the partners too
		if passed, headline := passes(s.repaired(nil), s.repairedTests()); !passed {
			t.Errorf("rule 6: after the repair, %s: %s", next, headline)
		}
	}
}

func concludePairs(got PairResult) conclusion.Conclusion {
	return accept.ConcludePairs(accept.Input{Nodes: got.Table.Nodes, Table: got.Table, Pairs: got.Report, Results: got.Results,
		Findings: slices.Concat(got.Lost, accept.Devices(nil, got.Results)), Invocation: simulatedInvocation()})
}
