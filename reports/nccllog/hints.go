package nccllog

import (
	"bytes"
	"cmp"
	"slices"

	"busbw/reports/findingid"
	"busbw/reports/record"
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
		l.job.initialized, l.initialized = true, true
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
			l.job.badAddress = cmp.Or(l.job.badAddress, h)
		}
	}
	if d, ok := Diagnose(text); ok && d.Verdict != record.Pass {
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
			findings = append(findings, record.Finding{
				ID: h.cause.ID, Verdict: record.Warn, Subject: "NCCL", Got: h.cause.What, Remedy: h.cause.Remedy,
				Evidence: []record.Evidence{h.Evidence(file)},
			})
		}
	}
	return findings
}

// HangCause returns what the lines of the current job suggest as the reason for which it never began, or nil.
func (l *Log) HangCause(severalNodes bool) *Cause {
	if f, ok := otherNetworkFinding(l.job.networks.Differences()); ok && l.job.cause == nil && severalNodes {
		return cause(f.ID, record.Fail, nil, "on "+f.Subject+", "+f.Got, f.Remedy)
	}
	if h := l.job.badAddress; l.job.cause == nil && severalNodes && !(h.bootstrap && l.job.initialized) {
		return h.cause
	}
	return l.job.cause
}
