package drift

import (
	"slices"
	"time"

	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// pathHistory remembers the best path that each node has used in each test. Tests on different paths are never compared, so
// a fallback to a slower one must be found here.
type pathHistory struct {
	best         map[nodeTest]bestPath
	gaps         conclusion.PathGaps
	inHostSince  time.Time // when the tests left GPU memory in a way that may have been meant; zero if they have not
	fallbackText string    // of the latest fallback; "" if there was none
	fallbackAt   int       // its round
}

// nodeTest is a node in a test. The op of pair tests depends on their path, so it is "" for them.
type nodeTest struct{ node, scope, op, engine string }

type bestPath struct {
	overRDMA, inGPU bool
	gpuRun          string // the latest run in GPU memory
	ports           int    // that the node had when it last had as many as the others; 0 if unknown
}

// add records the path of a result. It describes the fallback if all its nodes have used a better one, and otherwise returns "".
func (h *pathHistory) add(r *record.Result) (fallback string) {
	h.gaps.Add(r)
	path := conclusion.PathOf(r)
	test := nodeTest{scope: r.Scope, op: r.Op, engine: r.Engine}
	if r.Scope == record.PairScope {
		test.op = ""
	}
	var before []bestPath
	var lostPorts []string
	for _, test.node = range r.Hosts {
		best := h.best[test]
		before = append(before, best)
		best.overRDMA = best.overRDMA || path == conclusion.OverRDMA
		if r.InGPU() {
			best.inGPU, best.gpuRun = true, r.Run
		}
		if ports := r.PairPorts; ports != nil && !slices.Contains(ports.Fewer, test.node) {
			best.ports = ports.Count
		} else if ports != nil && best.ports >= ports.Count {
			lostPorts = append(lostPorts, textfmt.SanitizeNode(test.node))
		}
		h.best[test] = best
	}
	all := func(had func(bestPath) bool) bool {
		return len(before) > 0 && !slices.ContainsFunc(before, func(b bestPath) bool { return !had(b) })
	}
	if path == conclusion.OverTCP && !conclusion.AsksForTCP(r) && all(func(b bestPath) bool { return b.overRDMA }) {
		why, _ := conclusion.TCPFallback(r)
		return withReason("the tests fell back from RDMA to TCP", why)
	}
	if len(lostPorts) > 0 { // each remaining port is as fast as before
		return "the ranks of " + textfmt.Some(lostPorts) + " fell back to fewer ports"
	}
	if r.InGPU() || !all(func(b bestPath) bool { return b.inGPU }) {
		h.inHostSince = time.Time{}
		return ""
	}
	// A later command may have been given --memory host.
	if why, failed := r.Gaps.Lookup(record.GapGPUDirect); failed || all(func(b bestPath) bool { return b.gpuRun == r.Run }) {
		return withReason("the tests fell back from GPU memory to host memory", why)
	}
	if h.inHostSince.IsZero() {
		h.inHostSince = r.Time
	}
	return ""
}

func withReason(text, why string) string {
	if why == "" {
		return text
	}
	return text + ": " + why
}

// unjudged returns the paths that the latest tests did not take.
func (h *pathHistory) unjudged() []string {
	gaps := h.gaps.List()
	if !h.inHostSince.IsZero() {
		gaps = append(gaps, "GPU memory since "+formatTime(h.inHostSince)+", when the tests changed to host memory")
	}
	return gaps
}

// checkPath fails the current round if a result has fallen back to a slower path.
func (l *Log) checkPath(r *record.Result) {
	if text := l.paths.add(r); text != "" {
		l.Fail(r.Time, text)
		l.paths.fallbackText, l.paths.fallbackAt = text, len(l.at)-1
	}
}

// Fallback describes how the latest round fell back to a slower path. It returns "" if it did not.
func (l *Log) Fallback() string {
	if l.paths.fallbackAt != len(l.at)-1 {
		return ""
	}
	return l.paths.fallbackText
}
