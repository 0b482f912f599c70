package nccllog

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"busbw/reports/findingid"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
	"busbw/reports/sliceutil"
	"busbw/reports/textfmt"
)

// This file finds the settings, versions and plugins in which the hosts of one job differ.

type hostSetups map[string]ncclpath.Setup

// noteSetup records the first value that the host of the last line shows. Another line may have run into that one.
func (l *Log) noteSetup(name, value string) {
	if l.job.setups == nil {
		l.job.setups = hostSetups{}
	}
	if l.job.setups[l.LastHost] == nil && l.LastHost != "" && len(l.job.setups) < maxHosts {
		l.job.setups[l.LastHost] = ncclpath.Setup{}
	}
	if s := l.job.setups[l.LastHost]; s != nil && len(s) < maxVariables && (s[name] == "" || strings.HasPrefix(s[name], value)) {
		s.Set(name, value)
	}
}

// A Part is what one text shows about the hosts of one job. A launcher may write a text for each node or rank.
type Part struct {
	hosts                    hostSetups
	failed, hasTest, isWhole bool
}

// Parts returns one for each job of the log. failed and singleNode apply to all of them.
func (l *Log) Parts(failed, singleNode bool) []Part {
	return sliceutil.Map(append(slices.Clip(l.earlierSetups), l.job.setups), func(hosts hostSetups) Part {
		return Part{hosts: hosts, failed: failed, hasTest: len(l.tests) > 0, isWhole: len(hosts) > 1 || singleNode || l.nodes == 1}
	})
}

// CompareHosts returns a warning for each job whose hosts differ. The texts of single hosts count as one job, in any order.
func CompareHosts(parts []Part) (findings []record.Finding) {
	shown := sliceutil.Filter(parts, func(p Part) bool { return len(p.hosts) > 0 })
	tests := sliceutil.Count(shown, func(p Part) bool { return p.hasTest && !p.isWhole })
	joined := Part{hosts: hostSetups{}}
	for _, p := range parts {
		if p.isWhole {
			findings = append(findings, p.differences()...)
		} else if !p.hasTest || tests < 2 { // only one rank of a job prints the test
			joined.add(p)
		}
	}
	findings = append(findings, joined.differences()...)
	slices.SortFunc(findings, func(a, b record.Finding) int { return cmp.Or(cmp.Compare(a.Got, b.Got), cmp.Compare(b.Rank, a.Rank)) })
	return slices.CompactFunc(findings, func(a, b record.Finding) bool { return a.Got == b.Got })
}

func (p *Part) add(other Part) {
	p.failed = p.failed || other.failed
	for host, setup := range other.hosts {
		if p.hosts[host] == nil {
			p.hosts[host] = ncclpath.Setup{}
		}
		for name, value := range setup {
			p.hosts[host][name] = min(value, cmp.Or(p.hosts[host][name], value))
		}
	}
}

// mayDiffer reports whether the hosts of healthy jobs often differ in an entry of their setups.
func mayDiffer(name string) bool {
	return slices.Contains([]string{ncclpath.Driver, "NCCL_SOCKET_IFNAME", "NCCL_IB_HCA", "NCCL_IB_GID_INDEX", "NCCL_TOPO_FILE"}, name)
}

// differences returns at most one finding. What healthy jobs show too counts only after a failure, and then only as a clue.
func (p *Part) differences() []record.Finding {
	const maxNamed = 3
	names := ncclpath.Setup{}
	for _, setup := range p.hosts {
		maps.Copy(names, setup)
	}
	if p.isWhole {
		delete(names, ncclpath.NetworkPlugin) // see HostFindings
	}
	var strong, weak []string
	for _, name := range slices.Sorted(maps.Keys(names)) {
		text, values := p.hosts.describe(name)
		if values > 1 && !mayDiffer(name) {
			strong = append(strong, text)
		} else if text != "" && p.failed {
			weak = append(weak, text)
		}
	}
	all := slices.Concat(strong, weak)
	if len(all) == 0 {
		return nil
	}
	f := record.Finding{
		ID: findingid.NodesEqual, Verdict: record.Warn, Subject: "the hosts of the job differ",
		Got: strings.Join(all[:min(len(all), maxNamed)], "; "), Want: "the same on all hosts",
		Remedy: "give all hosts the same versions, plugins and settings (mpirun needs -x for each variable): " + all[0],
	}
	if more := len(all) - maxNamed; more > 0 {
		f.Got += "; and " + textfmt.Count(more, "more difference")
	}
	if p.failed && len(strong) > 0 {
		f.Rank = record.ShownCause
	} else if p.failed {
		f.Rank = record.Clue
	}
	return []record.Finding{f}
}

// describe returns "NCCL 2.14.3 on a, but NCCL 2.19.3 on b", or "" if the hosts agree, and the number of distinct values.
// NCCL logs a variable when it reads it, so only a host that has chosen its network counts as lacking one.
func (h hostSetups) describe(name string) (text string, values int) {
	hosts := sliceutil.Filter(slices.Sorted(maps.Keys(h)), func(host string) bool {
		return h[host][name] != "" || ncclpath.IsVariable(name) && h[host][ncclpath.NetworkPlugin] != ""
	})
	groups := sliceutil.GroupBy(hosts, func(host string) string { return h[host][name] })
	if len(groups) < 2 {
		return "", len(groups)
	}
	slices.SortStableFunc(groups, func(a, b []string) int { return len(a) - len(b) })
	texts := sliceutil.Map(groups, func(group []string) string { return h[group[0]].Describe(name) + " on " + textfmt.Hostlist(group) })
	values = sliceutil.Count(groups, func(group []string) bool { return h[group[0]][name] != "" })
	return texts[0] + ", but " + textfmt.Some(texts[1:]), values
}
