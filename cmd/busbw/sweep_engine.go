package main

import (
	"context"
	"errors"
	"slices"

	"github.com/spf13/pflag"

	"busbw/coordinator/measure"
	"busbw/reports/record"
)

// autoEngine is the value of --engine that leaves the choice to the nodes.
const autoEngine = "auto"

// planEitherEngine plans a sweep for which the user has named no engine. Unless the flags rule out NCCL, the nodes decide. What
// neither engine accepts is refused before any node is started.
func (f *sweepFlags) planEitherEngine(fl *pflag.FlagSet) error {
	nativeMatrix, nativeErr := f.settings(record.NativeEngine)
	ncclMatrix, ncclErr := f.settings(record.NCCLEngine)
	if nativeErr != nil {
		return nativeErr
	}
	if flag := f.nativeOnlyFlag(fl); flag != "" {
		f.Replan, f.WhyNative = f.replanner(fl, nativeMatrix), flag+" applies only to it"
		f.SweepOptions, nativeErr = f.Replan(record.NativeEngine, nativeMatrix.Names())
		return nativeErr
	}
	if ncclErr != nil {
		return ncclErr
	}
	f.Replan = f.replanner(fl, nativeMatrix, ncclMatrix)
	native, nativeErr := f.Replan(record.NativeEngine, nativeMatrix.Names())
	nccl, ncclErr := f.Replan(record.NCCLEngine, ncclMatrix.Names())
	switch {
	case ncclErr != nil && nativeErr != nil:
		return ncclErr
	case ncclErr != nil:
		f.SweepOptions = native
		f.WhyNative = "on NCCL, " + ncclErr.Error()
		return nil
	case nativeErr != nil:
		f.SweepOptions = nccl
	default:
		f.SweepOptions = native
	}
	f.Auto = &measure.AutoEngine{OnNCCL: nccl.Requests[0], NotNative: nativeErr}
	return nil
}

// nativeOnlyFlag returns a given flag that has no meaning for NCCL, or "".
func (f *sweepFlags) nativeOnlyFlag(fl *pflag.FlagSet) string {
	switch {
	case f.memory == record.MemoryHost:
		return "--memory host"
	case slices.ContainsFunc(f.algos, func(a string) bool { return a != record.AutoAlgorithm }):
		return "--algo"
	case f.rails != nil:
		return "--rails"
	case f.noGraph:
		return "--no-graph"
	case fl.Changed("huge"):
		return "--huge"
	}
	return ""
}

var errOneGPU = errors.New("a sweep needs at least two GPUs, and this machine has one: name more nodes with --ssh or --join, " +
	"or try it in host memory with --memory host; busbw accept tests this GPU")

// isBareOnOneGPU reports whether a new sweep names neither variants nor ranks, on a machine with one GPU.
func (f *sweepFlags) isBareOnOneGPU(ctx context.Context, fl *pflag.FlagSet) bool {
	namesTests := f.namesVariants() || f.workload != nil || f.namesCollective(fl, &f.placeFlags)
	return !f.Resume && !namesTests && countGPUs(ctx) == 1
}

// fitLocal gives each GPU of this machine a rank, unless the user has chosen the ranks.
func (f *sweepFlags) fitLocal(ctx context.Context, fl *pflag.FlagSet) error {
	if hasStoredRanks := f.Resume && !f.cluster.onlyTask; hasStoredRanks {
		return nil
	}
	f.engines = []string{f.Manifest.Engine}
	if f.Auto != nil {
		f.engines = []string{record.NCCLEngine}
	}
	place := f.placeFlags
	switch {
	case f.fitLocalToNCCL(ctx, fl, &place):
	case f.cluster.isLocal() && !fl.Changed("local") && f.gpus*f.threads == 1:
		place.local = f.shapeOfNativeTrial(fl, place, listGPUs(ctx), f.Requests[0])
	}
	if f.Auto != nil && place.local == "1x1" { // one rank has no collectives to tune
		if f.Auto.NotNative != nil || !f.namesCollective(fl, &place) {
			return errOneGPU
		}
		return nil
	}
	if place.local == f.local {
		return nil
	}
	return fl.Set("local", place.local) // as a flag, it is stored
}
