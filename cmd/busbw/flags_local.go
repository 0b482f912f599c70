package main

import (
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/pflag"

	"busbw/coordinator/bench"
	"busbw/reports/record"
	"busbw/reports/store"
	"busbw/worker/agent"
	"busbw/worker/node"
	"busbw/worker/topo"
)

// trialShape is the default of --local for run and sweep.
const trialShape = "2x2"

const localOnGPUs = "; with several GPUs, the default is one node with a rank for each GPU"

// namesShape reports whether the user has given --local, which busbw sets itself for the only node of a launcher's job.
func (c *clusterFlags) namesShape(fl *pflag.FlagSet) bool { return fl.Changed("local") && !c.onlyTask }

// fitLocalToNCCL gives each GPU of this machine one rank, as NCCL requires, unless the user has chosen the ranks. It reports
// whether it has set place.local.
func (f *caseFlags) fitLocalToNCCL(ctx context.Context, fl *pflag.FlagSet, place *placeFlags) bool {
	chosen := !place.cluster.isLocal() || place.cluster.namesShape(fl) || f.gpus*f.threads > 1
	if chosen || !slices.Contains(f.engines, record.NCCLEngine) {
		return false
	}
	gpus := queryGPUs(ctx).Count(topo.Usable)
	wantsNodes := fl.Changed("scope") && slices.Contains(f.scopes, record.CrossScope) && !place.cluster.onlyTask
	switch {
	case gpus == 0: // the launch reports why
		return false
	case wantsNodes && gpus > 1:
		place.local = fmt.Sprintf("2x%d", min(2, gpus/2))
	default:
		place.local = fmt.Sprintf("1x%d", gpus)
	}
	return true
}

// shapeOfNativeTrial returns the --local of the native engine if the user has not chosen the ranks: one node with a rank for each
// of several GPUs. It is trialShape if the flags need that.
func (f *caseFlags) shapeOfNativeTrial(fl *pflag.FlagSet, place placeFlags, list node.GPUList, req *bench.Request) string {
	gpus := list.Count(topo.Usable)
	usesGPUs := gpus > 1 && f.memory != record.MemoryHost && node.WhyNoKernels(list.Devices) == ""
	names := func(scope string) bool { return fl.Changed("scope") && slices.Contains(f.scopes, scope) }
	switch {
	case !usesGPUs, f.splitRule != record.SplitRule{}:
		return trialShape
	case !names(record.CrossScope):
		place.local = fmt.Sprintf("1x%d", gpus)
	case gpus < 4 && !names(record.IntraScope): // the ranks of trialShape would share them
		place.local = fmt.Sprintf("%dx1", gpus)
	default:
		return trialShape
	}
	if place.checkPlacement(req) != nil { // as with a root of 3
		return trialShape
	}
	return place.local
}

// fitTrialToGPUs chooses the ranks of the native engine.
func (f *runFlags) fitTrialToGPUs(fl *pflag.FlagSet, list node.GPUList) {
	if !fl.Changed("local") && !f.Request.OnNCCL() {
		f.local = f.shapeOfNativeTrial(fl, f.placeFlags, list, f.Request)
	}
}

// firstResumed returns the first record of the run that is resumed on this machine, or nil.
func (f *runFlags) firstResumed() *record.Result {
	if f.Resume == "" || !f.cluster.isLocal() {
		return nil
	}
	stored, _, _ := store.ReadFile(f.Resume) // the run reports the error
	if len(stored) == 0 {
		return nil
	}
	return &stored[0]
}

// countGPUs returns how many NVIDIA GPUs of this machine its workers can use.
func countGPUs(ctx context.Context) int { return listGPUs(ctx).Count(topo.Usable) }

// listGPUs is queryGPUs, but starts no process on a machine that shows no sign of a GPU.
func listGPUs(ctx context.Context) node.GPUList {
	if !node.MayHaveNVIDIA(os.DirFS("/")) {
		return node.GPUList{}
	}
	return queryGPUs(ctx)
}

// queryGPUs returns this machine's GPUs as its workers will find them.
func queryGPUs(ctx context.Context) node.GPUList {
	exe, err := os.Executable()
	if err != nil {
		return node.GPUList{} // no worker can start either
	}
	return node.QueryGPUs(ctx, os.DirFS("/"), []string{exe, agent.RunnerVerb})
}
