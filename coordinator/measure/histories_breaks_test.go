package measure

import (
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// breaksOf returns the commands that broke off with a node as one end.
func (s *story) breaksOf(node int) []simcluster.Break {
	return slices.DeleteFunc(slices.Clone(s.sim.Breaks), func(b simcluster.Break) bool { return !slices.Contains(b.Nodes, node) })
}

func isLasting(b simcluster.Break) bool {
	return b.Event.Kind != simcluster.Glitch && b.Event.For == simcluster.Forever
}

// glitches counts those of a node that have happened. A second one is an error that returns.
func (s *story) glitches(node int) int {
	return len(slices.DeleteFunc(s.breaksOf(node), func(b simcluster.Break) bool {
		return b.Event.Kind != simcluster.Glitch || b.Nodes[0] != node
	}))
}

// breaksForGood reports whether a lasting fault of a node has made a command fail.
func (s *story) breaksForGood(node int) bool {
	return slices.ContainsFunc(s.breaksOf(node), func(b simcluster.Break) bool { return isLasting(b) && b.Nodes[0] == node })
}

// isInDoubt reports whether a transfer of a node broke through a fault that passed, which may have been its own.
func (s *story) isInDoubt(node int) bool {
	return slices.ContainsFunc(s.breaksOf(node), func(b simcluster.Break) bool { return !b.Connecting && !isLasting(b) })
}

// mustStayInDoubt reports whether a transfer of a node broke once, and nothing else can have been the cause.
func (s *story) mustStayInDoubt(node int) bool {
	losses := s.Of(simcluster.Death, simcluster.Restart, simcluster.Partition, simcluster.Crash)
	return s.isInDoubt(node) && len(s.sim.Breaks) == 1 && len(losses) == 0
}

// leastLoad returns the time under load that a passing node needs. The first second of a partition looks like a late heartbeat.
func (s *acceptStory) leastLoad() time.Duration {
	return s.opts.Soak - time.Duration(len(s.Of(simcluster.Partition)))*time.Second - time.Second // replay rounds up
}

// hidesItsJob reports whether a node has a late job, and the last checks could not run on it.
func (s *acceptStory) hidesItsJob(node int) bool {
	cut := slices.Concat(s.On(node, simcluster.Death, simcluster.Restart, simcluster.Partition), s.Of(simcluster.Interrupt))
	return len(s.On(node, simcluster.LateJob)) > 0 && happened(cut, s.ended+1)
}

func (s *acceptStory) findingsOf(node int, id string) []record.Finding {
	return slices.DeleteFunc(s.got.Findings(), func(f record.Finding) bool { return f.Node != simcluster.Host(node) || f.ID != id })
}

// The converse of rule 2: evidence against a node has its consequence, while enough others are healthy.
func findsTheFaulty(t *testing.T, s *acceptStory) {
	if !s.canFinish() || s.allMissTheLimit() || len(slices.DeleteFunc(s.unaffected(), s.lacksLibrary)) < s.enough() {
		return
	}
	for node := range s.Nodes {
		host := simcluster.Host(node)
		if s.breaksForGood(node) && !slices.Contains(s.got.Quarantined(), host) {
			t.Errorf("rule 2: %s breaks every launch, and does not fail", host)
		}
		events := slices.DeleteFunc(slices.Clone(s.Events), func(e simcluster.Event) bool { return !slices.Contains(e.Nodes, node) })
		if len(events) != 1 {
			continue
		}
		e := events[0]
		narrow := e.Kind == simcluster.FailedCheck && e.At < s.lastCommand
		slow := e.Kind == simcluster.SlowPort && e.At == 0 && !s.isMarginal(e) && !s.lacksLibrary(node) && !slices.Contains(s.NoCUDA, node)
		if (narrow || slow) && !s.isListed(t, "node_status.txt", "failed "+host) {
			t.Errorf("rule 2: %s is not drained after a %s", host, e)
		}
		busy := e.Kind == simcluster.LateJob && e.At < s.lastCommand
		if busy && !slices.ContainsFunc(s.findingsOf(node, findingid.GPUProcesses), accept.IsBusy) {
			t.Errorf("rule 2: the job on %s is not reported", host)
		}
	}
}

// Rules 1 and 2 for an error that does not return: it is a warning if it came while connecting. After a broken transfer,
// neither end passes, and the link is named. Rule 3 lets the ends pass after a warning.
func judgesWhatHappensOnce(t *testing.T, s *acceptStory) {
	if len(s.sim.Breaks) != 1 || len(s.Events) != 1 || isLasting(s.sim.Breaks[0]) || s.allMissTheLimit() {
		return
	}
	b, want := s.sim.Breaks[0], record.Unknown
	if b.Connecting {
		want = record.Warn
	}
	for _, node := range b.Nodes {
		host, found := simcluster.Host(node), s.findingsOf(node, findingid.Launch)
		if len(found) != 1 || found[0].Verdict != want {
			t.Errorf("rule 2: %s has %+v, expected one finding with the verdict %s", host, found, want)
			continue
		}
		if !b.Connecting && !s.isListed(t, "node_status.txt", "unverified "+host) {
			t.Errorf("rule 1: a transfer of %s broke, and it is not unverified", host)
		}
		for _, end := range b.Nodes {
			if end != node && !strings.Contains(found[0].Subject, simcluster.Host(end)) {
				t.Errorf("rule 5: the link to %s is not named: %+v", simcluster.Host(end), found[0])
			}
		}
	}
}

// Rule 3 for a limit that all nodes miss, or that lies among them: they still get every test. In the first case they are unverified.
func sharedMissCostsNoStage(t *testing.T, s *acceptStory) {
	healthy := slices.DeleteFunc(s.unaffected(), s.lacksLibrary)
	isTight := s.tight != tightLimits{}
	if !s.allMissTheLimit() && !isTight || !s.canFinish() || len(healthy) < s.enough() {
		return
	}
	for _, node := range healthy {
		host := simcluster.Host(node)
		for _, test := range s.requiredTests() {
			if !slices.Contains(s.ran[test], node) {
				t.Errorf("rule 3: %s misses only the limit that all miss, and lacks %+v", host, test)
			}
		}
		if s.allMissTheLimit() && !s.isListed(t, "node_status.txt", "unverified "+host) || s.sim.Load[node] < s.leastLoad() {
			t.Errorf("rule 3: %s is not unverified, or had only %s under load", host, s.sim.Load[node])
		}
	}
}

// corruptNodesCrashed reports whether each node with wrong data also crashes. A measurement that it ends has no result,
// and the others are measured without it.
func (s *story) corruptNodesCrashed() bool {
	return !slices.ContainsFunc(s.Of(simcluster.WrongData), func(e simcluster.Event) bool {
		return !happened(s.On(e.Nodes[0], simcluster.Crash), s.ended)
	})
}
