package nccllog

import (
	"bytes"
	"slices"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// A hint is an INFO line that may explain a failure or a slow job. Healthy jobs print many of these lines too.
type hint struct {
	Quote
	cause     *Cause
	bootstrap bool // it is about the address of the bootstrap
}

// parseHint looks for a known cause or an unreachable address in a line of level INFO.
func (l *Log) parseHint(line []byte, number int) {
	if bytes.Contains(line, []byte("opCount")) || bytes.Contains(line, []byte(" Bytes -> ")) { // printed for each collective
		return
	}
	if bytes.Contains(line, []byte(initComplete)) {
		l.initialized = true
		return
	}
	if l.skipHints {
		return
	}
	text := string(line[:min(len(line), maxExamined)])
	for _, a := range ParseAddresses(text) {
		if problem := a.Problem(); problem != "" {
			what := a.Iface + ": " + a.Addr.String() + ": " + problem
			h := hint{quote(line, number), cause(findingid.Interface, record.Fail, nil, what, SelectInterface), IsBootstrap(text)}
			l.addHint(h)
		}
	}
	if d, ok := Diagnose(text); ok && d.Verdict != record.Pass && d.Verdict != record.NA {
		l.addHint(hint{Quote: quote(line, number), cause: d.Cause})
	}
}

func (l *Log) addHint(h hint) {
	if len(l.hints) < maxKept && !slices.ContainsFunc(l.hints, func(old hint) bool { return old.cause.What == h.cause.What }) {
		l.hints = append(l.hints, h)
	}
}

// hintFindings returns a warning for each hint that the rest of the log neither refutes nor repeats as a warning.
func (l *Log) hintFindings(file string, singleNode bool) (findings []record.Finding) {
	for _, h := range l.hints {
		refuted := l.hasRows && RefutedByResults(h.cause.ID) || h.bootstrap && l.initialized ||
			singleNode && h.cause.ID == findingid.Interface || l.excuse(h.cause, singleNode) != ""
		repeated := slices.ContainsFunc(l.warnings, func(w warning) bool { return w.cause != nil && w.cause.What == h.cause.What })
		if !refuted && !repeated && len(findings) < maxShown {
			f := record.Finding{
				ID: h.cause.ID, Verdict: record.Warn, Subject: "NCCL", Got: h.cause.What, Remedy: h.cause.Remedy,
				Evidence: []record.Evidence{h.Evidence(file)},
			}
			if h.cause.ID == findingid.Interface && l.spansNodes() || h.cause.ID == findingid.PeerUnreachable && !l.initialized {
				f.Rank = record.ShownCause
			}
			findings = append(findings, f)
		}
	}
	return findings
}

// spansNodes reports whether a job of the log is known to have run on several nodes.
func (l *Log) spansNodes() bool {
	return l.nodes > 1 || len(l.job.setups) > 1 || slices.ContainsFunc(l.tests, func(t ncclpath.Test) bool { return t.Nodes > 1 })
}
