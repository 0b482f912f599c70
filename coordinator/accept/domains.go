package accept

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"busbw/reports/findingid"
	"busbw/reports/record"
	"busbw/reports/textfmt"
)

// mnnvlTransport is the name of NVLink between nodes in NCCL's log.
const mnnvlTransport = "P2P/MNNVL"

// domainSizes returns how many of the nodes are in each NVLink domain. It returns nil if no node reports one.
// Otherwise, a node that reports none counts as a domain of its own.
func domainSizes(nodes []string, domains map[string]string) []int {
	if len(domains) == 0 {
		return nil
	}
	count := map[string]int{}
	var alone []int
	for _, n := range nodes {
		if id, ok := domains[n]; ok {
			count[id]++
		} else {
			alone = append(alone, 1)
		}
	}
	return slices.AppendSeq(alone, maps.Values(count))
}

// domainOf returns the Limit.Domain that holds for a measurement. If no node reports its domain, as in a log, the nodes
// are taken to fill as few domains as possible.
func (p *Profile) domainOf(g *measurement, domains map[string]string) string {
	if p.domainNodes() < 2 || g.nodes < 2 {
		return ""
	}
	sizes := domainSizes(g.hosts, domains)
	switch {
	case len(sizes) == 1:
		return InsideDomain
	case p.areFullDomains(sizes):
		return BetweenDomains
	case len(sizes) > 1, g.result.Config["NCCL_MNNVL_ENABLE"] == "0":
		return ""
	case g.nodes <= p.domainNodes():
		return InsideDomain
	}
	return BetweenDomains
}

// domainFindings judges the nodes of an acceptance as parts of NVLink domains, if the profile has such domains.
func (in *Input) domainFindings(measurements []measurement) []record.Finding {
	if in.Profile.domainNodes() < 2 || len(in.Nodes) < 2 {
		return nil
	}
	out := mnnvlFindings(measurements)
	if len(out) == 0 {
		out = append(out, record.Finding{ID: findingid.Limit, Verdict: record.Unknown, Subject: mnnvlSubject,
			Got: "no log of NCCL shows the transport between two nodes of one domain", Want: mnnvlWant})
	}
	domains := Domains(in.Topologies)
	count := map[string]int{}
	for _, id := range domains {
		count[id]++
	}
	for _, n := range in.Nodes {
		if id, ok := domains[n]; len(domains) > 0 && count[id] < 2 {
			f := record.Finding{ID: findingid.Hardware, Verdict: record.Warn, Node: n, Subject: "NVLink domain",
				Got: "none reported", Want: fmt.Sprintf("a domain of up to %d nodes", in.Profile.domainNodes()),
				Remedy: "compare ClusterUUID and CliqueId (nvidia-smi -q) with the other trays of its rack"}
			if ok {
				f.Got = "no other node is in " + id
			}
			out = append(out, f)
		}
	}
	return out
}

const (
	mnnvlSubject = "NVLink between nodes"
	mnnvlWant    = mnnvlTransport + " among the transports in NCCL's log"
)

// mnnvlFindings judges the transports that NCCL logged between nodes of one NVLink domain.
func mnnvlFindings(measurements []measurement) []record.Finding {
	f := record.Finding{ID: findingid.Limit, Verdict: record.Pass, Subject: mnnvlSubject, Want: mnnvlWant}
	without := map[string]bool{}
	for _, g := range measurements {
		transports := g.result.Effective[record.NCCLTransports]
		switch {
		case g.domain == "" || transports == "":
		case !strings.Contains(transports, mnnvlTransport):
			f.Verdict, f.Got = record.Fail, transports
			for _, n := range g.hosts {
				without[n] = true
			}
		case f.Got == "":
			f.Got = transports
		}
	}
	if f.Got == "" {
		return nil
	}
	if f.Verdict == record.Fail {
		f.Remedy = "check that nvidia-imex runs on every tray, that each rank sees an IMEX channel, and that NCCL_MNNVL_ENABLE is not 0"
	}
	if len(without) > 0 {
		f.Subject += " over " + textfmt.Some(slices.Sorted(maps.Keys(without)))
	}
	return []record.Finding{f}
}
