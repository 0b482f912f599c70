package bench

import (
	"context"
	"slices"
	"strings"

	"busbw/coordinator/launch"
	"busbw/reports/record"
)

// Opened returns how each node described itself to Open.
func (s *Bench) Opened() []launch.OpenReply { return s.opened }

// NodesShareGPU reports whether ranks of the first two nodes are on the same GPU of one machine, which NCCL refuses.
func (s *Bench) NodesShareGPU() bool {
	return len(s.opened) > 1 && s.machines[0] == s.machines[1] &&
		slices.ContainsFunc(s.opened[0].GPUs.IDs, func(id string) bool { return slices.Contains(s.opened[1].GPUs.IDs, id) })
}

// TryDriver makes each node find its GPUs and try their driver.
func (s *Bench) TryDriver(ctx context.Context) ([]launch.DriverReply, error) {
	return ask[launch.DriverReply](ctx, s, launch.KindDriver, func(int) any { return struct{}{} }, commandGrace)
}

// Paths returns the paths that the last case took on each node. It must have been in GPU memory.
func (s *Bench) Paths(ctx context.Context) ([]launch.PathsReply, error) {
	return ask[launch.PathsReply](ctx, s, launch.KindPaths, func(int) any { return struct{}{} }, commandGrace)
}

// ProbeNCCL makes each node load its NCCL, if it has one.
func (s *Bench) ProbeNCCL(ctx context.Context) ([]launch.NCCLReply, error) {
	return ask[launch.NCCLReply](ctx, s, launch.KindNCCL, func(int) any { return launch.NCCLBody{Probe: true} }, commandGrace)
}

// MeasureModel makes each node measure the constants of the timing model.
func (s *Bench) MeasureModel(ctx context.Context, b launch.ModelBody) ([]launch.ModelReply, error) {
	return ask[launch.ModelReply](ctx, s, launch.KindModel, func(int) any { return b }, commandGrace)
}

// UsedSockets reports whether NCCL's log of a result shows a channel over its socket transport.
func UsedSockets(res record.Result) bool {
	return slices.ContainsFunc(strings.Split(res.Effective[record.NCCLTransports], "NET/")[1:],
		func(network string) bool { return strings.HasPrefix(network, "Socket") })
}
