package imports

import (
	"slices"

	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/imports/lineprefix"
	"busbw/reports/imports/nccllog"
	"busbw/reports/imports/parser"
	"busbw/reports/record"
	"busbw/reports/record/nodename"
)

// A remoteExit is a line of pdsh or clush about a host. It shows no fault by itself, because grep and pkill also exit with 1.
type remoteExit struct {
	host string
	line nccllog.Quote
}

// parseRemoteExit notes the hosts of a [lineprefix.RemoteEnd].
func (l *logReader) parseRemoteExit(line []byte) {
	const maxText = 300
	if line[0] != 'p' && line[0] != 'c' || len(l.remoteExits) >= parser.MaxHosts {
		return
	}
	end, ok := lineprefix.ParseRemoteEnd(string(line))
	if !ok {
		return
	}
	hosts, err := textfmt.ParseHostlistUpTo(end.Hosts, parser.MaxHosts-len(l.remoteExits))
	if err != nil {
		hosts = []string{end.Hosts}
	}
	text, _ := record.QuoteLine(string(line), maxText)
	for _, host := range hosts {
		l.remoteExits = append(l.remoteExits, remoteExit{host, nccllog.Quote{Text: text, Line: l.LineNo}})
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
