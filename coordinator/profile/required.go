package profile

import (
	"cmp"
	"fmt"
	"slices"

	"busbw/collectives/schedule"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

// Collective is a measurement that the limits of a profile need.
type Collective struct {
	Op     schedule.Op
	Scope  string  // intra, cross or global
	Engine string  // "native", "nccl", or "" for either
	InGPU  bool    // the buffers are in GPU memory
	Nodes  int     // per block: 1 for the intra scope, and at most all nodes
	Domain string  // InsideDomain: no block may span NVLink domains; BetweenDomains: each must; "" for either
	Sizes  []int64 // ascending; 0 if the limit names no size
}

// Collectives lists what an acceptance must measure for the profile's limits on operations. domains has the number
// of nodes in each NVLink domain; see Domains. The profile may be nil.
func (p *Profile) Collectives(nodes int, domains []int) (out []Collective) {
	if p == nil {
		return nil
	}
	for _, l := range p.Limits {
		op, err := schedule.ParseOp(l.Test)
		k := l.blockNodes(nodes, domains)
		if err != nil || k == 0 || l.Engine == record.RCCLEngine || l.Domain == BetweenDomains && !p.areFullDomains(domains) {
			continue
		}
		c := Collective{Op: op, Scope: l.Scope, Engine: l.Engine, InGPU: l.Memory == inDevice, Nodes: k, Domain: l.Domain}
		i := slices.IndexFunc(out, func(o Collective) bool {
			return o.Op == c.Op && o.Scope == c.Scope && o.Engine == c.Engine && o.InGPU == c.InGPU && o.Nodes == k && o.Domain == c.Domain
		})
		if i < 0 {
			i = len(out)
			out = append(out, c)
		}
		sizes := append(out[i].Sizes, l.sizes()...)
		slices.Sort(sizes)
		out[i].Sizes = slices.Compact(sizes)
	}
	slices.SortStableFunc(out, func(a, b Collective) int { return cmp.Compare(a.Nodes, b.Nodes) })
	return out
}

// NetworkBytes returns the largest size at which the profile's limits of the network measure an operation on NCCL, or 0 if they
// name none. The profile may be nil.
func (p *Profile) NetworkBytes(op schedule.Op) (bytes int64) {
	if p == nil {
		return 0
	}
	for _, l := range p.Limits {
		if l.Test == op.String() && l.isForNetwork() && !l.Mean && l.matchesEngine(&record.Result{Engine: record.NCCLEngine}) {
			bytes = max(bytes, l.sizes()[0])
		}
	}
	return bytes
}

// IsForRacks reports whether NVLink connects the nodes of the profile, which may be nil.
func (p *Profile) IsForRacks() bool { return p != nil && p.domainNodes() > 1 }

// blockNodes returns the number of nodes on which an acceptance measures the limit, or 0 if the set cannot form
// such a block.
func (l *Limit) blockNodes(nodes int, domains []int) int {
	if nodes < l.Nodes {
		return 0
	}
	if l.Scope == record.IntraScope {
		return 1
	}
	k := min(nodes, cmp.Or(l.MaxNodes, nodes))
	largest := nodes
	if len(domains) > 0 {
		largest = slices.Max(domains)
	}
	if l.Domain == InsideDomain {
		k = min(k, largest)
	}
	if k < max(2, l.Nodes) || l.Domain == BetweenDomains && (largest == nodes || k < nodes && k <= largest) {
		return 0
	}
	return k
}

// areFullDomains reports whether there are several NVLink domains, each with at least three quarters of its nodes.
// A smaller part has too few NICs for a limit between domains.
func (p *Profile) areFullDomains(nodes []int) bool {
	return len(nodes) > 1 && 4*slices.Min(nodes) >= 3*p.domainNodes()
}

// sizes returns the sizes at which an acceptance measures the limit.
func (l *Limit) sizes() []int64 {
	if !l.Mean {
		return []int64{int64(cmp.Or(l.MeasureAt, l.Bytes, l.MaxBytes))}
	}
	out := []int64{int64(l.Bytes)}
	for n := int64(l.Bytes); n <= int64(l.MaxBytes)/2; n *= 2 {
		out = append(out, 2*n)
	}
	return out
}

// Domains returns an id of each node's NVLink domain. Nodes whose GPUs report no domain are absent. A node with its
// own NVSwitches reports a UUID of zeros, which names no domain.
func Domains(topologies []record.Topology) map[string]string {
	out := map[string]string{}
	for _, t := range topologies {
		for _, g := range t.GPUs {
			f := g.Fabric
			if f != nil && f.Ready() && f.CliqueID != nil && slices.ContainsFunc([]byte(f.ClusterUUID), isNonzeroDigit) {
				out[t.Node] = fmt.Sprintf("%s.%d", f.ClusterUUID, *f.CliqueID)
				break
			}
		}
	}
	return out
}

// Racks returns the nodes of each NVLink domain that has several of them, in their order. domains is as from Domains.
func Racks(nodes []string, domains map[string]string) [][]string {
	racks := sliceutil.GroupBy(nodes, func(node string) string { return domains[node] })
	return slices.DeleteFunc(racks, func(rack []string) bool { return len(rack) < 2 || domains[rack[0]] == "" })
}

func isNonzeroDigit(c byte) bool { return c != '0' && c != '-' }

// PairsInHostMemory reports whether all of the profile's limits for pair bandwidth are for host memory, so that
// pairs in GPU memory would have none.
func (p *Profile) PairsInHostMemory() bool {
	if p == nil {
		return false
	}
	host := false
	for _, l := range p.Limits {
		if l.Test != PairTest && l.Test != BothWaysTest {
			continue
		}
		if l.Memory != record.MemoryHost {
			return false
		}
		host = true
	}
	return host
}

// LimitsOnNCCL returns the number of limits that only NCCL can be judged against. The profile may be nil.
func (p *Profile) LimitsOnNCCL() int {
	if p == nil {
		return 0
	}
	return sliceutil.Count(p.Limits, func(l Limit) bool { return l.Engine == record.NCCLEngine })
}
