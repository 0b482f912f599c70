package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/pflag"

	"busbw/coordinator/profile"
	"busbw/reports/record"
	"busbw/reports/terminal"
	"busbw/worker/node"
	"busbw/worker/topo"
)

// takeThisNode makes a profile without --join test this machine as one node, if it has GPUs. Several local workers
// would each be judged against the limits of a whole node, and reported as nodes. Without any limits, the profile is auto.
func (f *acceptFlags) takeThisNode(ctx context.Context, fl *pflag.FlagSet) error {
	if !f.cluster.isLocal() {
		return nil
	}
	if f.isBare(fl) && countOwnGPUs(ctx) > 0 {
		if err := fl.Set("profile", profile.Auto); err != nil {
			return err
		}
	}
	if hasOnlyMinimum := f.hasLimits(fl) && !f.profile.given(); hasOnlyMinimum && f.wouldShareGPUs(ctx, fl) {
		return usageError{errors.New("--min and --min-both are limits for pairs of nodes: name the nodes with --ssh or --join, " +
			"or omit these limits to test this machine alone")}
	}
	if f.profile.given() && !f.cluster.namesShape(fl) {
		onBus, _ := topo.GPUs(os.DirFS("/")) // an unreadable bus counts as having no GPUs
		if ranks := cmp.Or(countOwnGPUs(ctx), node.CountVendor(onBus, record.NVIDIA), len(onBus)); ranks > 0 {
			f.local = fmt.Sprintf("1x%d", ranks)
		}
	}
	return nil
}

// wouldShareGPUs reports whether the workers of the default --local would use the same GPUs.
func (f *acceptFlags) wouldShareGPUs(ctx context.Context, fl *pflag.FlagSet) bool {
	return !f.cluster.namesShape(fl) && f.Memory != record.MemoryHost && countOwnGPUs(ctx) > 0
}

// countOwnGPUs counts the usable GPUs, or else those that should be: a node whose CUDA does not start is still a GPU node.
func countOwnGPUs(ctx context.Context) int {
	list := listGPUs(ctx)
	return cmp.Or(list.Count(topo.Usable), list.Count(topo.Unusable))
}

// isBare reports whether the user gave neither nodes nor limits.
func (f *acceptFlags) isBare(fl *pflag.FlagSet) bool {
	hasNodes := !f.cluster.isLocal() || f.cluster.namesShape(fl)
	return !hasNodes && !f.hasLimits(fl)
}

func (f *acceptFlags) hasLimits(fl *pflag.FlagSet) bool {
	return f.profile.given() || fl.Changed("min") || fl.Changed("min-both")
}

// sayWhatAVerdictNeeds tells such a user that the local workers are only a trial.
func (f *acceptFlags) sayWhatAVerdictNeeds(fl *pflag.FlagSet, errs io.Writer) {
	if f.isBare(fl) {
		terminal.Notice(errs, "this is only a trial on this machine. A verdict needs real nodes (--ssh or --join), "+
			"or a limit (--min). On a GPU node, --profile judges that node alone")
	}
}
