package main

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/spf13/pflag"

	"busbw/reports/record"
	"busbw/reports/terminal"
	"busbw/worker/agent"
	"busbw/worker/node"
	"busbw/worker/topo"
)

// takeThisNode makes a profile without --join test this machine as one node, if it has GPUs. Several local workers
// would each be judged against the limits of a whole node, and reported as nodes.
func (f *acceptFlags) takeThisNode(ctx context.Context, fl *pflag.FlagSet) (err error) {
	if f.cluster.join != nil {
		return nil
	}
	gpus, _ := topo.GPUs(os.DirFS("/")) // an unreadable bus counts as having no GPUs
	if ranks := len(gpus); ranks > 0 && f.profile.given() && !fl.Changed("local") {
		if node.CountVendor(gpus, record.NVIDIA) > 0 {
			if ranks, err = agent.DefaultRanks(ctx); err != nil {
				return err
			}
		}
		f.local = fmt.Sprintf("1x%d", ranks)
	}
	if f.cluster.host == "" {
		f.cluster.host, err = os.Hostname()
	}
	return err
}

// sayWhatAVerdictNeeds tells a user who gave neither nodes nor limits that the local workers are only a trial.
func (f *acceptFlags) sayWhatAVerdictNeeds(fl *pflag.FlagSet, errs io.Writer) {
	hasNodes := f.cluster.join != nil || fl.Changed("local")
	hasLimits := f.profile.given() || fl.Changed("min") || fl.Changed("min-both")
	if !hasNodes && !hasLimits {
		terminal.Notice(errs, "this is only a trial on this machine. A verdict needs real nodes (--join), and either limits "+
			"(--profile, or --min and --min-both) or at least five nodes. On a GPU node, --profile judges that node alone")
	}
}
