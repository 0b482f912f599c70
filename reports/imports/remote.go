package imports

import (
	"slices"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/hardware/findingid"
	"busbw/reports/imports/nccllog"
	"busbw/reports/imports/parser"
	"busbw/reports/record"
	"busbw/reports/record/nodename"
)

// remoteEnd matches what pdsh and clush print about a host whose command has failed.
var remoteEnd = lazyregexp.New(`^(?:pdsh@\S+|clush): ([\w.-]+): ` +
	`(?:(?:\S+ )?(?:exited with exit code|killed by signal) \d|command timeout)`)

// A remoteExit is such a line. It shows no fault by itself, because grep and pkill also exit with 1.
type remoteExit struct {
	host string
	line nccllog.Quote
}

// parseRemoteExit notes a line that remoteEnd matches.
func (l *logReader) parseRemoteExit(line []byte) {
	const maxText = 300
	if line[0] != 'p' && line[0] != 'c' || len(l.remoteExits) >= parser.MaxHosts {
		return
	}
	if m := remoteEnd.FindSubmatch(line); m != nil {
		text, _ := record.QuoteLine(string(line), maxText)
		l.remoteExits = append(l.remoteExits, remoteExit{string(m[1]), nccllog.Quote{Text: text, Line: l.LineNo}})
	}
}

// reportHostsWithoutTest adds a failure for each host whose command failed before it printed the test that the others ran.
func (l *logReader) reportHostsWithoutTest() {
	if len(l.remoteExits) == 0 || len(l.Runs) == 0 || l.MoreRuns > 0 || !l.oneRunPerHost() {
		return
	}
	for _, exit := range l.remoteExits {
		if slices.ContainsFunc(l.Runs, func(w parser.TestRun) bool { return nodename.Same(w.Hosts[0], exit.host) }) {
			continue
		}
		l.Findings = append(l.Findings, record.Finding{
			ID: findingid.TestFailure, Verdict: record.Fail, Subject: exit.host, Got: "it printed no test: " + exit.line.Text,
			Evidence: []record.Evidence{exit.line.Evidence(l.Name)}, Rank: record.Guess,
			Remedy: "run the test on that node alone, and read its messages",
		})
	}
}
