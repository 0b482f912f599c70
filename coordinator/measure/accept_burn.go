package measure

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/bench"
	"busbw/coordinator/launch"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// soakBurn follows the compute load on the GPUs through all launches of a soak.
type soakBurn struct {
	log   accept.BurnLog
	began time.Time         // of the first check: compiling the kernels does not count as soaking
	gpus  int               // under load at the last check
	idle  map[string]string // by host, why it has no load
}

func newSoakBurn() *soakBurn { return &soakBurn{idle: map[string]string{}} }

// check starts the load if the launch has none, and records each GPU's rate and wrong results.
func (b *soakBurn) check(ctx context.Context, s *bench.Bench) error {
	replies, err := s.BurnGPUs(ctx)
	if err != nil {
		return err
	}
	if b.began.IsZero() {
		b.began = time.Now()
	}
	b.gpus = 0
	for i, reply := range replies {
		host := s.Nodes[i].Host
		b.gpus += len(reply.Loads)
		if len(reply.Loads) == 0 {
			b.idle[host] = reply.None
		}
		for _, l := range reply.Loads {
			b.log.Add(accept.BurnReading{
				Node: host, Device: l.Device, PCI: l.PCI, Kind: l.Kind,
				GFLOPS: l.GFLOPS, Threads: l.Threads, Wrong: l.Wrong, After: time.Since(b.began),
			})
		}
	}
	return nil
}

// addState records the throttling, temperatures and clocks of a node's GPUs.
func (b *soakBurn) addState(host string, s *launch.NodeState) {
	for _, f := range s.SensorFindings(host) {
		b.log.AddCheck(f, time.Since(b.began))
	}
}

// idleText returns why the first node without a load has none, or "" if all have one.
func (b *soakBurn) idleText() string {
	if len(b.idle) == 0 {
		return ""
	}
	host := slices.Min(slices.Collect(maps.Keys(b.idle)))
	return fmt.Sprintf("%s under load; %s: %s", textfmt.Count(b.gpus, "GPU"), host, b.idle[host])
}

// findings judges the GPUs under load. Those of a node without a load are unknown.
func (b *soakBurn) findings(nodes []record.Topology) []record.Finding {
	out := b.log.Findings()
	for _, t := range nodes {
		if why, ok := b.idle[t.Node]; ok && len(t.GPUs) > 0 {
			out = append(out, record.Finding{
				ID: findingid.GPUCorruption, Verdict: record.Unknown, Node: t.Node, Subject: "results under load",
				Got: why, Want: "a compute load on every GPU",
			})
		}
	}
	return out
}
