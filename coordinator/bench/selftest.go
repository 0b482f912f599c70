package bench

import (
	"context"
	"slices"

	"busbw/coordinator/launch"
)

// Opened returns how each node described itself to Open.
func (b *Bench) Opened() []launch.OpenReply { return b.opened }

// NodesShareGPU reports whether ranks of the first two nodes are on the same GPU of one machine, which NCCL refuses.
func (b *Bench) NodesShareGPU() bool {
	return len(b.opened) > 1 && b.machines[0] == b.machines[1] &&
		slices.ContainsFunc(b.opened[0].GPUs.IDs, func(id string) bool { return slices.Contains(b.opened[1].GPUs.IDs, id) })
}

// TryDriver makes each node find its GPUs and try their driver.
func (b *Bench) TryDriver(ctx context.Context) ([]launch.DriverReply, error) {
	return ask[launch.DriverReply](ctx, b, launch.KindDriver, func(int) any { return struct{}{} }, commandGrace)
}

// TryKernels makes each node launch every kernel on each of its GPUs.
func (b *Bench) TryKernels(ctx context.Context) ([]launch.KernelsReply, error) {
	return ask[launch.KernelsReply](ctx, b, launch.KindKernels, func(int) any { return struct{}{} }, commandGrace)
}

// Paths returns the paths that the last case took on each node. It must have been in GPU memory.
func (b *Bench) Paths(ctx context.Context) ([]launch.PathsReply, error) {
	return ask[launch.PathsReply](ctx, b, launch.KindPaths, func(int) any { return struct{}{} }, commandGrace)
}

// ProbeNCCL makes each node load its NCCL, if it has one.
func (b *Bench) ProbeNCCL(ctx context.Context) ([]launch.NCCLReply, error) {
	return ask[launch.NCCLReply](ctx, b, launch.KindNCCL, func(int) any { return launch.NCCLBody{Probe: true} }, commandGrace)
}

// MeasureModel makes each node measure the constants of the timing model.
func (b *Bench) MeasureModel(ctx context.Context, body launch.ModelBody) ([]launch.ModelReply, error) {
	return ask[launch.ModelReply](ctx, b, launch.KindModel, func(int) any { return body }, commandGrace)
}
