package pairs

import (
	"fmt"
	"slices"
)

// fullShare is the share of the line rate from which a link is full. It is the one that profiles require of RDMA ports.
// TCP carries at most 94 % at an MTU of 1500.
const fullShare = 0.9

// withLineRate returns l with a limit for a few nodes that have none, if all their pairs fill the line. Such a limit fails no
// pair, because TCP may also be bound by the CPUs of healthy nodes.
func (t *Table) withLineRate(l Limits) Limits {
	if l.LineGBps == 0 || l.GBps > 0 || l.BothGBps > 0 || t.measuredNodes() >= minNodes {
		return l
	}
	full, routes := fullShare*l.LineGBps, t.routes(OneWay)
	if len(routes) > 0 && !slices.ContainsFunc(routes, func(r route) bool { return r.value() < full }) {
		l.GBps, l.Source = full, fmt.Sprintf("%g %% of the line rate", 100*fullShare)
	}
	return l
}
