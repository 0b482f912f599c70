package pairs

import (
	"fmt"
	"math"
)

// fullShare is the share of the line rate from which a link is full. It is the one that profiles require of RDMA ports.
// TCP carries at most 94 % at an MTU of 1500.
const fullShare = 0.9

// judgeWithLineRate is judgeFabric, with a limit for a few nodes that have none, if all their pairs fill the line. Such a limit
// fails no pair, because TCP may also be bound by the CPUs of healthy nodes.
func (t *Table) judgeWithLineRate(l Limits) *Report {
	if l.LineGBps == 0 || l.GBps > 0 || l.BothGBps > 0 || t.measuredNodes() >= minNodes {
		return t.judgeFabric(l)
	}
	routes, slowest := t.routes(OneWay), math.Inf(1)
	for _, r := range routes {
		slowest = min(slowest, r.value())
	}
	full := fullShare * l.LineGBps
	if len(routes) > 0 && slowest >= full {
		l.GBps, l.Source = full, fmt.Sprintf("%g %% of the line rate", 100*fullShare)
	}
	r := t.judgeFabric(l)
	if slowest < full && r.Doubt != "" {
		r.Doubt = fmt.Sprintf("the slowest pair reaches %g %% of the line rate, and %g %% would pass; %s",
			math.Floor(100*slowest/l.LineGBps), 100*fullShare, r.Doubt)
	}
	return r
}
