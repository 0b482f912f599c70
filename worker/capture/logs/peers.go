package logs

import (
	"maps"
	"slices"
	"strings"

	"busbw/reports/hardware/findingid"
	"busbw/reports/imports/nccllog"
	"busbw/reports/record"
	"busbw/worker/capture/section"
)

// A Writer is a host name or an address that a node has in NCCL's log. A node may be named after a rank, a pod or a file.
type Writer struct{ Node, Host string }

// Writers returns the hosts that wrote NCCL's lines in a section, and the addresses that they announced.
func Writers(s section.Section) (all []Writer) {
	hosts := map[string]bool{}
	for _, l := range s.Lines {
		if host := nccllog.Host(l); host != "" {
			hosts[host] = true
			for _, a := range nccllog.ParseAddresses(l) {
				hosts[a.Addr.String()] = true
			}
		}
	}
	for _, host := range slices.Sorted(maps.Keys(hosts)) {
		all = append(all, Writer{s.Node, host})
	}
	return all
}

// BrokenOff returns the finding that keeps a node from passing, because it may have caused a failure that it did not log.
func BrokenOff(node string, failure record.Finding) record.Finding {
	return record.Finding{
		ID: findingid.Launch, Node: node, Subject: "the job", Verdict: record.Unknown,
		Got: "did not finish: " + failure.Got, Evidence: failure.Evidence, Remedy: failure.Remedy, Retry: failure.Retry,
	}
}

// FollowLostPeers keeps the nodes of each lost peer from passing. If no node has the peer's name or address, it may be any of them.
func FollowLostPeers(found []record.Finding, writers []Writer) []record.Finding {
	logged, settled := map[string]bool{}, map[string]bool{"": true}
	for _, w := range writers {
		logged[w.Host] = true
	}
	const anyHost = ""
	lost := map[string]record.Finding{} // by host
	for i, f := range slices.Backward(found) {
		settled[f.Node] = settled[f.Node] || f.Verdict == record.Fail || f.Verdict == record.Unknown && f.ID == findingid.Launch
		if f.ID != findingid.PeerLost || f.Verdict != record.Fail {
			continue
		}
		host, isName := f.Subject, !isAddress(f.Subject) && !strings.ContainsAny(f.Subject, " /")
		if isName && !logged[host] {
			host, _, _ = strings.Cut(host, ".") // as NCCL shortens its own name
		}
		if !logged[host] {
			host = anyHost
		}
		if isName && host == anyHost {
			found[i].Got += ", which logged nothing and so probably failed first"
		}
		lost[host] = f
	}
	for _, w := range writers {
		for _, host := range []string{w.Host, anyHost} {
			if f, ok := lost[host]; ok && !settled[w.Node] {
				settled[w.Node] = true
				found = append(found, BrokenOff(w.Node, f))
			}
		}
	}
	return found
}
