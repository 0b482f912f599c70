package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"busbw/coordinator/accept"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure"
	"busbw/coordinator/profile"
	"busbw/coordinator/settings"
	"busbw/coordinator/verdict"
	"busbw/rdma"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/base/textio"
	"busbw/reports/conclusion"
	"busbw/reports/inputs"
	"busbw/reports/record"
	"busbw/reports/record/nodename"
	"busbw/reports/stats"
	"busbw/reports/terminal/fmtutil"
	"busbw/worker/agent"
	"busbw/worker/capture"
	"busbw/worker/check"
	"busbw/worker/node"
)

// checkFlags are the flags of busbw check.
type checkFlags struct {
	cluster clusterFlags
	nodes   int
	wait    time.Duration
	root    string
	from    []string
	format  string
	watch   time.Duration
	rate    float64
	all     bool
	allFlag string // that sets all, in the command that the user has entered

	profile       profileFlags
	loadedProfile *profile.Profile  // nil without --profile
	topologies    []record.Topology // that were compared with it
	known         nodename.Index    // the nodes of a report's other inputs
}

func checkCommand() *cobra.Command {
	f := &checkFlags{allFlag: "--all"}
	cmd := &cobra.Command{
		Use:   "check",
		Short: "Check one node or a whole cluster before measuring",
		Long: `Check RDMA ports, PCIe, GPUs, GPUDirect and host settings. The source is this machine, a copy of
another machine's files (--root), a cluster (--ssh or --join), or the saved output of other
programs (--from). The checks change nothing. ACS and a restricted kernel log are "unknown" without
root or --sudo. The exit status is 3 if a check fails. It is 1 if none fails, but a node is
unverified.

Each node gets the status that busbw accept would give it for these checks: passed, failed (a fault
of its own) or unverified. --format status prints a line "STATUS NAME REASON" for each, for scripts.

--from reads:
  RDMA     ibstat, ibstatus, ibv_devinfo, ibdev2netdev, rdma link, show_gids, ibportstate,
           iblinkinfo (also -l), ibnetdiscover (also -p), ibqueryerrors, perfquery, ibdiagnet
  cables   mlxlink (also --json and --port_type PCIE), ethtool (also -S and -m)
  GPUs     nvidia-smi (also -L, -q, nvlink -s and -e, topo -m and -p2p), dcgmi nvlink -s and -e,
           dcgmi health -c, dcgmi diag (also -j), NCCL's topology XML
  host     lspci -vvv, ip route, df /dev/shm, ulimit, lsmod, kernel logs, NCCL logs,
           and files of /sys and /proc preceded by their names

The outputs of several nodes are also compared with each other. Provide one file or directory per
node, or one text as written by ansible, pdsh, srun -l, salt, kubectl or a shell. In any other text,
a line "==> NAME <==" begins the output of a node.`,
		Example: `  busbw check
  busbw check --all --watch 10s                # every finding; counters over ten seconds
  busbw check --root /mnt/node7 --format json  # a copy of /sys, /proc and /etc of another machine
  ibstat | busbw check --from -
  busbw check --from nodes/*.txt --format junit
  busbw check --ssh 'gpu-[01-16]'`,
		Args: furtherFiles("from"),
		RunE: func(cmd *cobra.Command, args []string) error {
			f.from = append(f.from, args...)
			if err := f.cluster.resolve(cmd.Flags()); err != nil {
				return err
			}
			return f.run(cmd)
		},
	}
	fl := cmd.Flags()
	f.cluster.add(cmd)
	fl.IntVar(&f.nodes, "nodes", 0, "with --join: number of workers to wait for; missing ones are reported")
	fl.DurationVar(&f.wait, "wait", defaultWait, "how long to wait for the workers of --nodes or --nodelist")
	fl.StringVar(&f.root, "root", "/", "directory with a copy of a machine's /sys, /proc and /etc, or a node of a selftest's archive")
	fl.StringSliceVar(&f.from, "from", nil, "files or directories with saved output of other programs; - for standard input")
	formatFlag(fl, &f.format, f.formats().Names())
	fl.DurationVar(&f.watch, "watch", time.Second,
		"interval between two readings of the port counters; at most 1m with --join; 0 reads once")
	f.profile.add(fl, "the GPUs, NVLinks and ports that each node must have", orderedNetwork)
	fl.Float64Var(&f.rate, "rate", 0, "expected rate of every active RDMA port in Gb/s (default: the profile's, or compare the ports)")
	fl.BoolVar(&f.all, "all", false, "also list checks that passed or do not apply")
	return cmd
}

func (f *checkFlags) valid() error {
	if err := checkFormat(f.format, f.formats().Names()); err != nil {
		return err
	}
	if f.watch < 0 || f.watch > time.Hour {
		return usageError{fmt.Errorf("--watch %s: expected 0 to 1h", f.watch)}
	}
	if f.rate < 0 || f.rate > 1e5 {
		return usageError{fmt.Errorf("--rate %g: expected a rate in Gb/s, for example 400", f.rate)}
	}
	if f.nodes < 0 {
		return usageError{fmt.Errorf("--nodes %d: expected a number of workers", f.nodes)}
	}
	if !f.cluster.isLocal() {
		if err := f.cluster.valid(); err != nil {
			return err
		}
		if f.watch > launch.MaxWatch {
			return usageError{fmt.Errorf("--watch %s: expected 0 to %s with --join", f.watch, launch.MaxWatch)}
		}
	}
	ways := stats.Bit(len(f.from) > 0) + stats.Bit(f.root != "/") + stats.Bit(!f.cluster.isLocal())
	if ways > 1 {
		return usageError{errors.New("--from, --root, --ssh and --join are mutually exclusive")}
	}
	return nil
}

func (f *checkFlags) run(cmd *cobra.Command) error {
	if err := f.valid(); err != nil {
		return err
	}
	if err := f.loadProfile(cmd.ErrOrStderr()); err != nil {
		return err
	}
	var found []record.Finding
	var err error
	switch {
	case len(f.from) > 0:
		found, err = f.checkCaptures(cmd.InOrStdin(), cmd.ErrOrStderr())
	case !f.cluster.isLocal():
		found, err = f.checkCluster(cmd.Context(), cmd.ErrOrStderr())
	default:
		found, err = f.checkLocal(cmd.Context(), cmd.ErrOrStderr())
	}
	if err != nil {
		return err
	}
	return f.show(cmd.Context(), cmd.OutOrStdout(), cmd.ErrOrStderr(), f.conclude(found))
}

// show writes the findings, and returns the error that sets the exit status.
func (f *checkFlags) show(ctx context.Context, out, errs io.Writer, v *verdict.Checks) error {
	if err := ctx.Err(); err != nil && f.format != fmtutil.TableFormat {
		return err // a program would take the checks that have finished for all
	}
	if err := f.formats().Write(out, f.format, v); err != nil {
		return err
	}
	hasConclusion := f.format == fmtutil.TableFormat || f.format == fmtutil.JSONFormat
	if v.Unjudged != "" && !hasConclusion {
		fmt.Fprintf(errs, "busbw: %s: %s\n", conclusion.UnjudgedLabel, v.Unjudged)
	}
	if err := ctx.Err(); err != nil { // it may have caused a failure
		return fmt.Errorf("interrupted: only the checks that had finished are shown: %w", err)
	}
	return exitError(&v.Conclusion, nil)
}

// checkLocal checks this node, or a copy or recording of another.
func (f *checkFlags) checkLocal(ctx context.Context, errs io.Writer) ([]record.Finding, error) {
	if f.root != "/" {
		n, o, err := check.ReadRoot("", f.root)
		if err != nil {
			return nil, err
		}
		o.Gbps = f.rate
		return f.checkNode(ctx, n, o), nil
	}
	exe, err := os.Executable()
	if err != nil {
		return nil, err
	}
	runner := []string{exe, agent.RunnerVerb}
	o := check.Options{Gbps: f.rate, Watch: f.watch, Ethtool: rdma.InterfaceCounters}
	o.ReadPrivileged(ctx, check.AsCommand)
	o.Settings = settings.NCCLEnviron()
	hold := node.StartHold(ctx, runner)
	defer hold.Close()
	n := o.ReadLive(ctx, hold, func(ctx context.Context) *node.Node { return node.Local(ctx, "", runner, 0) })
	o.Probe(ctx, runner, time.Minute)
	if f.watch > 3*time.Second {
		fmt.Fprintf(errs, "reading the counters twice, %s apart\n", f.watch)
	}
	return f.checkNode(ctx, n, o), nil
}

// checkCluster has every worker check its own node. If fewer than --nodes workers join, that is a finding, and the
// others are still checked.
func (f *checkFlags) checkCluster(ctx context.Context, errs io.Writer) ([]record.Finding, error) {
	c, err := f.cluster.joinCluster(ctx, errs)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	options := measure.GatherOptions{Nodes: f.nodes, Timeout: f.wait, AllowFewer: true, Errs: errs}
	ws, err := f.cluster.gatherWorkers(ctx, c, options)
	found := f.cluster.missingWorkers(c, ws, f.nodes)
	if err != nil && (len(found) == 0 || ctx.Err() != nil) {
		return nil, err
	}
	warnOfMixedReleases(c, errs, ws)
	found = append(found, verdict.UnusableWorkers(c.Workers(), c.Members())...)
	dead := measure.DeadHosts(c, ws, f.nodes, nil)
	found = append(found, accept.DeadWorkers(verdict.UnjudgedHosts(dead, c.Members(), found))...)
	n, answered := 0, 0
	checks, err := c.CheckNodes(ctx, ws, f.watch, f.rate, func(node string, err error) {
		n++
		if err == nil {
			answered++
		}
		if n == len(ws) || n%16 == 0 {
			fmt.Fprintf(errs, "%d of %s answered\n", answered, textfmt.Count(len(ws), "node"))
		}
	})
	var unknown []record.Finding
	if err == nil && f.loadedProfile != nil {
		f.topologies, unknown = measure.Topologies(ctx, c, ws)
	}
	return slices.Concat(found, f.judge(checks), unknown), err
}

// checkCaptures checks the saved output in --from.
func (f *checkFlags) checkCaptures(stdin io.Reader, errs io.Writer) ([]record.Finding, error) {
	tree, err := inputs.Find(f.from, stdin) // what it cannot read leaves a node unverified
	warn(errs, tree.Warnings)
	if err != nil {
		return nil, fmt.Errorf("--from %w", err)
	}
	read := func(source textio.Source) capture.File { return capture.ReadFile(source, f.rate) }
	return f.judgeCaptures(errs, tree.Name, sliceutil.Map(slices.Concat(tree.Files, tree.Blanks), read)) // an archive may hide a fault
}

// judgeCaptures judges saved output. name stands for all files in errors.
func (f *checkFlags) judgeCaptures(errs io.Writer, name string, files []capture.File) ([]record.Finding, error) {
	var ofNodes []capture.File
	var documents []string // a README, or the script that has collected the output, stands for no node
	for _, file := range files {
		warn(errs, file.Warnings)
		if !file.Named && inputs.IsDocument(file.Path) && errors.Is(file.Err, capture.ErrNothing) {
			documents = append(documents, textfmt.Printable(file.Path))
		} else {
			ofNodes = append(ofNodes, file)
		}
	}
	if documents != nil {
		warn(errs, []string{"left out Markdown or source code without recognized output: " + textfmt.List(documents, 3)})
	}
	return capture.CheckFiles(ofNodes, capture.CheckOptions{Name: name, Gbps: f.rate, Known: f.known, Judge: f.judge})
}
