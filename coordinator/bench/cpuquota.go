package bench

import (
	"fmt"

	"busbw/collectives/host"
	"busbw/coordinator/launch"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// quotaNotes are the notes of results whose ranks have too low a CPU quota.
type quotaNotes struct {
	plain       []string
	withProxies []string // for NCCL between nodes
}

func newQuotaNotes(nodes []launch.Node, replies []launch.OpenReply) quotaNotes {
	return quotaNotes{plain: lowQuotaNotes(nodes, replies, false), withProxies: lowQuotaNotes(nodes, replies, true)}
}

// lowQuotaNotes returns a note that names the nodes whose quota is below what their ranks need, if there are any. Nodes with one
// address, such as those of --local, are taken to share their cgroup.
func lowQuotaNotes(nodes []launch.Node, replies []launch.OpenReply, withProxies bool) []string {
	ranksAt := map[string]int{}
	for _, n := range nodes {
		ranksAt[n.Addr] += n.Ranks
	}
	var low []string
	lowest, itsNeed := 0.0, 0
	for i, r := range replies {
		need := host.CPUsNeeded(ranksAt[nodes[i].Addr], withProxies)
		if r.CPUQuota <= 0 || r.CPUQuota >= float64(need) {
			continue
		}
		if low == nil || r.CPUQuota < lowest {
			lowest, itsNeed = r.CPUQuota, need
		}
		low = append(low, nodes[i].Host)
	}
	if low == nil {
		return nil
	}
	const maxHostsLen = 200
	return []string{fmt.Sprintf("the CPU quota on %s allows %.4g of the %s that the ranks need, so results may be too slow; %s",
		textfmt.Sanitize(textfmt.Hostlist(low), maxHostsLen), lowest, textfmt.Count(itsNeed, "CPU"), host.CPUQuotaRemedy)}
}

// quotaNotesOf returns the notes for a case.
func (b *Bench) quotaNotesOf(c Case) []string {
	if c.nccl && len(b.Nodes) > 1 && c.scope != record.IntraScope {
		return b.quota.withProxies
	}
	return b.quota.plain
}
