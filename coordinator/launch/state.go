package launch

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"busbw/coordinator/cluster"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// NodeState describes a node's current load and anything that may slow it down.
type NodeState struct {
	Time         time.Time              `json:"time"` // the node's clock
	Busy         *Activity              `json:"busy,omitempty"`
	Processes    int                    `json:"gpu_processes,omitempty"` // compute processes on its GPUs
	Gauges       []record.Reading       `json:"gauges,omitempty"`        // temperatures and clocks
	Counters     map[string]uint64      `json:"counters,omitempty"`      // error counters, by device and name
	Traffic      map[string]PortTraffic `json:"carried,omitempty"`       // by port or interface
	SensorChecks []SensorCheck          `json:"sensor_checks,omitempty"`
}

// SensorCheck is what a rule of the checks says about a loaded GPU's throttling, temperature or clock, or a NIC's temperature.
type SensorCheck struct {
	Finding record.Finding `json:"finding"`
	Value   float64        `json:"value,omitempty"` // °C or MHz
	Limit   float64        `json:"limit,omitempty"`
}

// SensorFindings returns a node's SensorChecks as findings.
func (s *NodeState) SensorFindings(node string) (out []record.Finding) {
	for _, c := range s.SensorChecks[:min(len(s.SensorChecks), maxReadings)] {
		answer := NodeCheck{Findings: []record.Finding{c.Finding}}
		for _, f := range answer.findingsOf(node) {
			f.Measured = record.Measured{Value: c.Value, Limit: c.Limit}
			out = append(out, f)
		}
	}
	return out
}

// PortTraffic is the traffic of a port since it came up, in both directions.
type PortTraffic struct {
	Bytes uint64  `json:"bytes"`
	GBps  float64 `json:"gb_per_s,omitempty"` // line rate per direction; 0 if unknown
}

// maxReadings limits the readings taken from one node.
const maxReadings = 1024

// States queries the state of all members in parallel. The entry is nil for a node that times out.
func (c *Client) States(ctx context.Context, members []cluster.Member) []*NodeState {
	out := make([]*NodeState, len(members))
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	QueryEach(members, func(i int, m cluster.Member) {
		r := newRemote(c.Identity(), "node "+m.String(), m)
		defer r.close()
		var s NodeState
		if r.callWithRetry(ctx, http.MethodGet, PathState, nil, &s) == nil {
			out[i] = &s
		}
	})
	return out
}

// Ping reports for each member whether its worker answers. Workers of all releases do. A restarted worker is a new
// member.
func (c *Client) Ping(ctx context.Context, members []cluster.Member) []bool {
	out := make([]bool, len(members))
	QueryEach(members, func(i int, m cluster.Member) {
		ctx, cancel := context.WithTimeout(ctx, cluster.ReplyTimeout)
		defer cancel()
		r := newRemote(c.Identity(), "node "+m.String(), m)
		defer r.close()
		out[i] = r.callWithRetry(ctx, http.MethodGet, PathTime, nil, nil) == nil
	})
	return out
}

// HoldDrivers makes the members keep their GPU drivers open until ctx ends, so that their error counters do not restart
// between two readings. It ignores errors: a check reports the counters that may have restarted.
func (c *Client) HoldDrivers(ctx context.Context, members []cluster.Member) {
	QueryEach(members, func(_ int, m cluster.Member) {
		r := newRemote(c.Identity(), "node "+m.String(), m)
		resp, err := r.send(ctx, http.MethodGet, PathHold, nil)
		context.AfterFunc(ctx, func() {
			if err == nil {
				resp.Body.Close()
			}
			r.close()
		})
	})
}

// Readings returns a node's gauges and, if before is not nil, the increase of its counters since then.
func (s *NodeState) Readings(node string, before *NodeState) (out []record.Reading) {
	for _, g := range s.Gauges[:min(len(s.Gauges), maxReadings)] {
		out = append(out, record.Reading{Node: node, Name: textfmt.Clean(g.Name, 100), Unit: textfmt.Clean(g.Unit, 10), Value: g.Value})
	}
	if before == nil {
		return out
	}
	for _, name := range slices.Sorted(maps.Keys(s.Counters)) {
		had, ok := before.Counters[name]
		if now := s.Counters[name]; ok && now > had && len(out) < maxReadings {
			out = append(out, record.Reading{Node: node, Name: textfmt.Clean(name, 100), Value: float64(now - had), Counts: true})
		}
	}
	return out
}

// A node is in use if its ports carry more than this. Training jobs saturate them, while monitoring and logs stay
// far below.
const (
	idleShare          = 0.02 // fraction of the line rate, for both directions together
	idleGBps           = 0.02 // if the line rate is unknown
	minTrafficInterval = 200 * time.Millisecond
)

// InUse describes what uses a node, or returns "" if it is idle. before is its state at the end of our last test;
// if it is nil, traffic is not considered.
func (s *NodeState) InUse(before *NodeState) string {
	switch {
	case s.Busy != nil:
		return s.Busy.String()
	case s.Processes > 0:
		return fmt.Sprintf("%d processes on its GPUs", s.Processes)
	case before == nil:
		return ""
	}
	took := s.Time.Sub(before.Time)
	if took < minTrafficInterval {
		return ""
	}
	rdma := false // jobs use RDMA ports if there are any
	for name := range s.Traffic {
		rdma = rdma || strings.Contains(name, ":")
	}
	for _, name := range slices.Sorted(maps.Keys(s.Traffic)) {
		now := s.Traffic[name]
		had, ok := before.Traffic[name]
		if !ok || now.Bytes < had.Bytes || rdma != strings.Contains(name, ":") {
			continue
		}
		most := idleGBps
		if now.GBps > 0 {
			most = idleShare * now.GBps
		}
		if rate := float64(now.Bytes-had.Bytes) / took.Seconds() / 1e9; rate > most {
			return fmt.Sprintf("%.3g GB/s of traffic on %s", rate, textfmt.Clean(name, 64))
		}
	}
	return ""
}
