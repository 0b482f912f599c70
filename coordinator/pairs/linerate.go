package pairs

import (
	"fmt"
	"math"
)

// FullShare is the share of the line rate from which a link is full. It is the one that profiles require of RDMA ports.
// TCP carries at most 94 % at an MTU of 1500.
const FullShare = 0.9

// judgeWithLineRate is judgeFabric, with the line rate as the reference of nodes that have no limit. It fails no pair, because TCP
// may also be bound by the CPUs of healthy nodes. So it becomes a limit only if all pairs reach it.
func (t *Table) judgeWithLineRate(l Limits) *Report {
	if l.LineGBps == 0 || l.GBps > 0 || l.BothGBps > 0 {
		return t.judgeFabric(l)
	}
	routes, full, slowest := t.routes(OneWay), FullShare*l.LineGBps, math.Inf(1)
	sent, received := make([]float64, len(t.Nodes)), make([]float64, len(t.Nodes)) // the best of each node
	for _, r := range routes {
		slowest, sent[r.a], received[r.b] = min(slowest, r.value()), max(sent[r.a], r.value()), max(received[r.b], r.value())
	}
	if len(routes) > 0 && slowest >= full {
		l.GBps, l.Source = full, fmt.Sprintf("%g %% of the line rate", 100*FullShare)
		return t.judgeFabric(l)
	}
	r := t.judgeFabric(l)
	r.LineGBps = l.LineGBps
	for n, name := range t.Nodes {
		if min(sent[n], received[n]) >= full {
			r.atLineRate = append(r.atLineRate, name)
		}
	}
	if slowest < full && r.Doubt != "" {
		r.Doubt = fmt.Sprintf("the slowest pair reaches %g %% of the line rate, and %g %% would pass; %s",
			math.Floor(100*slowest/l.LineGBps), 100*FullShare, r.Doubt)
	}
	return r
}
