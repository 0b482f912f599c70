package runner

import (
	"strings"

	"busbw/reports/record"
	"busbw/worker/node"
	"busbw/worker/topo"
)

// wiring returns the slots and cables of the node's ports, which it reads once.
func (r *runner) wiring() *topo.Wiring {
	r.readWiring.Do(func() { r.nodeWiring = topo.ReadWiring(r.root) })
	return r.nodeWiring
}

// narrowedRate returns the line rate of some interfaces, joined by commas, if it is less than their speed. Otherwise it is zero.
func (r *runner) narrowedRate(interfaces string) record.LineRate {
	var ports []record.WiredPort
	for name := range strings.SplitSeq(interfaces, ",") {
		speed := node.LineRate(r.root, name)
		if speed == nil {
			return record.LineRate{}
		}
		ports = append(ports, record.WiredPort{Name: name, GBps: *speed, Wiring: r.wiring().OfInterface(name)})
	}
	if line := record.LineRateOf(ports); line.NarrowedBy != "" {
		return line
	}
	return record.LineRate{}
}
