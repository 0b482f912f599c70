package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"busbw/coordinator/cluster"
	"busbw/coordinator/launcher"
	"busbw/coordinator/measure"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/terminal"
	"busbw/worker/agent"
	"busbw/worker/node"
	"busbw/worker/topo"
)

// homeSecretWait is how long a task with the secret of its home waits for any other. Without a shared home, none can come.
const homeSecretWait = 45 * time.Second

// startSkew is how much later than the others the first task may start, without a warning that it does not answer.
const startSkew = 15 * time.Second

const secretFileRemedy = "give all tasks the same --secret-file (make one: openssl rand -hex 32 > key && chmod 600 key)"

// underLauncher makes a command derive its cluster flags from the job of Slurm or torchrun that it is a task of, if there is one and
// no flag names other workers. Under mpirun, it warns.
func underLauncher(cmd *cobra.Command, c *clusterFlags) {
	inner := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		run := func() error { return inner(cmd, args) }
		if slices.ContainsFunc([]string{"join", "ssh", "local"}, cmd.Flags().Changed) {
			return run()
		}
		fromFile, errs := cmd.Flags().Changed("from"), cmd.ErrOrStderr()
		task, err := launcher.Current(os.Getenv, terminal.IsTerminal(os.Stdin))
		if warning := mpirunWarning(os.Getenv, os.Args[1:]); warning != "" && task.Nodes <= 1 && !fromFile {
			warn(errs, []string{warning})
		}
		switch {
		case fromFile && (err != nil || task.IsInherited || task.Rank == 0):
			return run()
		case err != nil:
			return usageError{fmt.Errorf("%w; to measure only this machine, use --local", err)}
		case task.Launcher == launcher.None:
			return run()
		case task.IsInherited && task.LocalRank > 0:
			fmt.Fprintln(errs, "busbw: note: only the task with LOCAL_RANK=0 measures; to measure this machine alone, use --local")
			return nil
		case fromFile || task.LocalRank > 0:
			return nil
		}
		return c.runTask(cmd, task, run)
	}
}

// runTask is the work of the one task of a node that has any.
func (c *clusterFlags) runTask(cmd *cobra.Command, task launcher.Task, run func() error) error {
	online := onlineCPUs()
	if err := task.Step.WidenCPUs(online); err != nil {
		return err
	}
	if task.Rank == 0 { // all tasks have the same request, and thousands of warnings would hide the output
		warnOfShortfalls(cmd.Context(), task, len(online), cmd.ErrOrStderr())
	}
	if task.Nodes == 1 {
		return c.runOnlyTask(cmd, task, run)
	}
	worker, err := c.setFromTask(cmd, task)
	if err != nil {
		return err
	}
	if task.Rank == 0 {
		return c.runFirstTask(cmd, worker, run)
	}
	if os.Getenv("NCCL_DEBUG_FILE") != "" { // the command passes these variables on, unless it drops them for --workload
		if err := unsetJobLogging(); err != nil {
			return err
		}
	}
	return c.serveTask(cmd.Context(), worker)
}

// warnOfShortfalls warns if the task may use fewer CPUs or GPUs than this node has.
func warnOfShortfalls(ctx context.Context, task launcher.Task, cpus int, errs io.Writer) {
	gpus, _ := topo.GPUs(os.DirFS("/")) // nothing is known to be missing if the bus cannot be read
	has := launcher.Resources{CPUs: cpus, GPUs: len(gpus)}
	usable := launcher.Resources{CPUs: runtime.NumCPU(), GPUs: task.Step.GPUs}
	if usable.GPUs == 0 { // Slurm may not manage the GPUs, or not hide the others
		has.GPUs = node.CountVendor(gpus, record.NVIDIA)
		if has.GPUs > 0 {
			usable.GPUs = countGPUs(ctx)
		}
	} else if visible := os.Getenv("CUDA_VISIBLE_DEVICES"); visible != "" { // the step's GPUs may be divided among its tasks
		has.GPUs, usable.GPUs = max(has.GPUs, usable.GPUs), min(usable.GPUs, len(strings.Split(visible, ",")))
	}
	for _, warning := range task.Shortfalls(usable, has) {
		fmt.Fprintln(errs, "busbw: warning:", warning)
	}
}

// onlineCPUs returns this machine's CPUs, whatever the affinity of the process, or nil if they are unknown.
func onlineCPUs() []int {
	text, _ := os.ReadFile("/sys/devices/system/cpu/online")
	cpus, _ := topo.ParseCPUs(strings.TrimSpace(string(text)))
	return cpus
}

// runOnlyTask measures the only node of a job, with as many ranks as a worker there would offer.
func (c *clusterFlags) runOnlyTask(cmd *cobra.Command, task launcher.Task, run func() error) error {
	if cmd.Flags().Lookup("local") == nil || cmd.Name() == record.PairsVerb { // these commands need several nodes
		return run()
	}
	ranks, err := agent.DefaultRanks(cmd.Context())
	if err != nil {
		return err
	}
	c.host, c.task, c.onlyTask = task.Node, task, true
	if task.Launcher == launcher.Slurm {
		c.host = task.FirstHost
	}
	if err := cmd.Flags().Set("local", fmt.Sprintf("1x%d", max(ranks, 2))); err != nil { // a single rank has no peer
		return err
	}
	return run()
}

// setFromTask completes and validates the flags for a job with several nodes, and returns the options of this node's worker.
func (c *clusterFlags) setFromTask(cmd *cobra.Command, task launcher.Task) (worker agent.Options, err error) {
	fl, errs := cmd.Flags(), cmd.ErrOrStderr()
	if err := c.applyEnvAndConfig(fl); err != nil {
		return worker, err
	}
	c.join, c.task = nil, task // the tasks join at the first node, regardless of BUSBW_JOIN
	if err := c.valid(); err != nil {
		return worker, err
	}
	c.taskFlags = strings.TrimSpace(c.otherFlags())
	if c.taskSecret, err = readJobSecret(c.secretFile, task.Job); err != nil {
		return worker, err
	}
	wait, aloneFor := defaultWait, homeSecretWait
	if given, err := fl.GetDuration("wait"); err == nil && fl.Changed("wait") {
		wait, aloneFor = max(wait, given), given
	}
	worker = agent.Options{
		Secret: c.taskSecret, Bind: c.gossipAddr(0), Ports: c.ports(), Want: c.addressRules(), Name: task.Node, Version: version,
		Log: logger(errs, slog.LevelWarn), Out: errs,
	}
	if c.secretFile == "" {
		worker.AloneFor = aloneFor
	}
	port := cmp.Or(worker.Bind.Port(), uint16(task.GossipPort(c.ports())))
	if task.Rank == 0 {
		worker.Bind = netip.AddrPortFrom(worker.Bind.Addr(), port)
	} else {
		worker.ExitAfter, worker.Patience = wait, startSkew
	}
	if task.Rank == 0 || task.IsInherited {
		fmt.Fprintf(errs, "waiting for the launcher's %s to join at %s, port %d; to measure only this machine, use --local\n",
			textfmt.Count(task.Nodes, "node"), textfmt.Printable(task.FirstHost), port)
	}
	first := task.FirstHost
	if task.Launcher == launcher.Slurm {
		first, err = launcher.SlurmAddress(cmd.Context(), first)
	} else { // the name of a pod appears some time after its start
		measure.AwaitName(cmd.Context(), net.DefaultResolver.LookupHost, []string{first}, wait, printWaiting(errs))
	}
	worker.Seeds = []string{net.JoinHostPort(first, strconv.Itoa(int(port)))}
	return worker, err
}

// readJobSecret derives the secret of a job from that in a file, or else from that in the user's home.
func readJobSecret(file, job string) (secret cluster.Secret, err error) {
	if file != "" {
		secret, err = cluster.ReadWorkerSecret(file)
	} else if secret, err = cluster.HomeSecret(); err != nil {
		err = fmt.Errorf("%w; correct that, or %s", err, secretFileRemedy)
	}
	if err != nil {
		return secret, err
	}
	return secret.ForJob(job)
}

// serveTask runs the worker of a task.
func (c *clusterFlags) serveTask(ctx context.Context, worker agent.Options) error {
	err := agent.Serve(ctx, worker)
	if errors.Is(err, agent.ErrAlone) && c.task.Rank > 0 {
		err = fmt.Errorf("%w: see the output of the first task", err)
	}
	if c.secretFile == "" && (errors.Is(err, agent.ErrAlone) || errors.Is(err, agent.ErrNoCommand)) {
		return fmt.Errorf("%w; if the nodes do not share ~/%s, %s", err, cluster.HomeSecretPath, secretFileRemedy)
	}
	return err
}

// runFirstTask runs this node's worker, and the command on the workers of all nodes.
func (c *clusterFlags) runFirstTask(cmd *cobra.Command, worker agent.Options, run func() error) error {
	fl := cmd.Flags()
	if err := fl.Set("join", worker.Seeds[0]); err != nil {
		return err
	}
	if !fl.Changed("nodes") && !c.nodelist.given {
		names := c.task.Step.Nodes()
		if err := fl.Set("nodes", strconv.Itoa(c.task.Nodes-len(names)+len(c.selection().Filter(names)))); err != nil {
			return err
		}
	}
	c.bind = "" // the worker has the gossip port, so the command takes any other
	if addr := worker.Bind.Addr(); addr.IsValid() {
		c.bind = net.JoinHostPort(addr.String(), "0")
	}

	// Ctrl-C goes to the command, which then stops the worker. Without its worker, the command stops too.
	ctx, stopCommand := context.WithCancel(cmd.Context())
	defer stopCommand()
	serving, stopWorker := context.WithCancel(context.WithoutCancel(ctx))
	defer stopWorker()
	ready, ended := make(chan struct{}), make(chan error, 1)
	worker.Seeds, worker.Ready = nil, func(cluster.Member, netip.AddrPort) { close(ready) }
	go func() {
		ended <- c.serveTask(serving, worker)
		stopCommand()
	}()
	var err error
	select {
	case <-ready:
		cmd.SetContext(ctx)
		err = run()
	case <-ctx.Done():
		err = ctx.Err()
	}
	stopWorker()
	if workerErr := <-ended; workerErr != nil && (err == nil || errors.Is(workerErr, agent.ErrAlone) || errors.Is(err, context.Canceled)) {
		return workerErr
	}
	return err
}
