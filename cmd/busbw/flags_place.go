package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// placeFlags select the nodes on which a command measures.
type placeFlags struct {
	cluster      clusterFlags
	local        string    // NODESxRANKS
	ncclLog      io.Writer // see launch.Client; only run sets it
	nodes, ranks int
	wait         time.Duration
	allowFewer   bool     // continue with fewer than --nodes workers
	allowOne     bool     // --local may start a single node
	named        []string // nodes of --only and --expect, which are awaited and never left out
	newHostName  string   // see measure.Setup

	reserveAtOnce bool // for a command that does not reserve its workers itself
}

// addNodeFlags registers the flags. local is the default of --local.
func (f *placeFlags) addNodeFlags(cmd *cobra.Command, local string) {
	cmd.Flags().StringVar(&f.local, "local", local, "NODESxRANKS to start on this machine, without --ssh or --join")
	f.cluster.add(cmd)
	cmd.Flags().IntVar(&f.ranks, "ranks", 0, "ranks per node, with --ssh or --join (0: as many as each worker offers)")
}

const defaultWait = 2 * time.Minute

// addWaitFlags registers the flags of commands that wait for their workers.
func (f *placeFlags) addWaitFlags(fl *pflag.FlagSet) {
	fl.IntVar(&f.nodes, "nodes", 0, "workers to wait for and use; the first by name (0: all that are present)")
	fl.DurationVar(&f.wait, "wait", defaultWait, "how long to wait for the first worker, and for those of --nodes or --nodelist")
	fl.DurationVar(&f.cluster.busy, "wait-busy", 0,
		"how long to wait for workers that another command is using (0: fail at once)")
}

// checkPlacement validates the flags before anything is started. A local cluster must be able to run req, or a pair test if
// req is nil.
func (f *placeFlags) checkPlacement(req *bench.Request) error {
	if !f.cluster.isLocal() {
		if f.nodes < 0 || f.ranks < 0 || f.ranks > cluster.MaxRanks {
			return fmt.Errorf("--nodes and --ranks cannot be negative, and a node has at most %d ranks", cluster.MaxRanks)
		}
		return f.cluster.valid()
	}
	nodes, ranks, err := parseLocal(f.local)
	switch {
	case err != nil:
	case req != nil && req.Workload != nil: // its groups are checked once this machine's GPUs have decided the ranks
	case req != nil:
		_, _, err = req.Cases(slices.Repeat([]launch.Node{{Ranks: ranks}}, nodes))
	case nodes < 2 && !f.allowOne:
		err = fmt.Errorf("--local %s: at least two nodes are needed", f.local)
	}
	return err
}

// setup returns the measure.Setup for the selected nodes.
func (f *placeFlags) setup(errs io.Writer) measure.Setup {
	gather := func(ctx context.Context) (measure.Cluster, []cluster.Member, error) { return f.gather(ctx, errs) }
	return measure.Setup{Gather: gather, Nodes: f.nodes, Ranks: f.ranks, Source: "busbw " + version, Errs: errs, NewHostName: f.newHostName}
}

// localName returns the name of the single node that --local starts, or "" if this machine has none.
func (f *placeFlags) localName() string {
	ownName, _ := os.Hostname()
	return cmp.Or(f.cluster.host, ownName)
}

// resumeName gives a single local node the name that its stored results have. Each container and each Slurm job may have another.
func (f *placeFlags) resumeName(storedHosts []string) {
	if nodes, _, _ := parseLocal(f.local); !f.cluster.isLocal() || nodes != 1 || len(storedHosts) != 1 {
		return
	}
	if name := f.localName(); name != storedHosts[0] && !record.IsUnnamed(storedHosts) {
		f.newHostName = name
	}
	f.cluster.host = storedHosts[0]
}

// maxLocalNodes bounds the workers that --local starts.
const maxLocalNodes = 256

// parseLocal parses NODESxRANKS.
func parseLocal(s string) (nodes, ranks int, err error) {
	n, err := fmt.Sscanf(strings.ToLower(s), "%dx%d", &nodes, &ranks)
	if err != nil || n != 2 || fmt.Sprintf("%dx%d", nodes, ranks) != strings.ToLower(s) ||
		nodes < 1 || ranks < 1 || nodes > maxLocalNodes || ranks > cluster.MaxRanks {
		return 0, 0, fmt.Errorf("--local %q: expected NODESxRANKS, for example 2x2; at most %d nodes of %d ranks",
			s, maxLocalNodes, cluster.MaxRanks)
	}
	return nodes, ranks, nil
}

// gather joins the cluster, or starts one on this machine, and waits for its
// workers.
func (f *placeFlags) gather(ctx context.Context, errs io.Writer) (measure.Cluster, []cluster.Member, error) {
	noteIgnoredPreloads(f.cluster.source(), errs)
	if f.cluster.isLocal() {
		nodes, ranks, err := parseLocal(f.local)
		if err != nil {
			return nil, nil, usageError{err}
		}
		workers := textfmt.Count(nodes, "worker") + " with " + textfmt.Count(ranks, "rank")
		if nodes > 1 {
			workers += " each"
		}
		fmt.Fprintf(errs, "starting %s on this machine\n", workers)
		l, err := launch.StartLocal(ctx, launch.LocalOptions{Nodes: nodes, Ranks: ranks, Name: f.localName(),
			Version: version, Log: logger(errs, slog.LevelWarn)})
		if err != nil {
			return nil, nil, err
		}
		l.NCCLLog = f.ncclLog
		l.Stacks = errs // nobody can read the logs of these workers
		return l, l.Started, nil
	}
	deadline := time.Now().Add(f.wait)
	f.cluster.ssh.hasRanks = f.ranks > 0
	c, err := f.cluster.joinCluster(ctx, errs)
	if err != nil {
		return nil, nil, err
	}
	left := max(time.Until(deadline), min(f.wait, measure.GossipSettleTime))
	options := measure.GatherOptions{Nodes: f.nodes, Named: f.named, Timeout: left, AllowFewer: f.allowFewer, Ranks: f.ranks, Errs: errs}
	options.AreTasks = f.cluster.source() == fromLauncher
	members, err := f.cluster.gatherWorkers(ctx, c, options)
	if err == nil {
		err = cluster.CheckReleases(c.Self(), members)
	}
	if err == nil && f.reserveAtOnce {
		err = c.Reserve(ctx, members)
	}
	if err != nil {
		c.Close()
		return nil, nil, err
	}
	c.NCCLLog = f.ncclLog
	return c, members, nil
}

// gossipSettleTime is how long a command waits after joining until it knows all members.
const gossipSettleTime = measure.GossipSettleTime

// pause sleeps for d, or until ctx is canceled.
func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
