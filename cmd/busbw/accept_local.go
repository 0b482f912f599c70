package main

import (
	"context"
	"fmt"
	"os"

	"github.com/spf13/pflag"

	"busbw/reports/record"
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
