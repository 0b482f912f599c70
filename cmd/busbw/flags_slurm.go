package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"runtime"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/coordinator/slurm"
	"busbw/reports/record"
	"busbw/worker/agent"
	"busbw/worker/node"
	"busbw/worker/topo"
)

// underSlurm makes a command derive its cluster flags from the Slurm job step that it runs in, if there is one and
// no flag names other workers. Under mpirun, it warns.
func underSlurm(cmd *cobra.Command, c *clusterFlags) {
	inner := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		run := func() error { return inner(cmd, args) }
		if cmd.Flags().Changed("join") || cmd.Flags().Changed("ssh") || cmd.Flags().Changed("local") {
			return run()
		}
		fromFile := cmd.Flags().Changed("from")
		step, ok, err := slurm.CurrentStep(os.Getenv)
		if warning := mpirunWarning(os.Getenv, os.Args[1:]); warning != "" && step.Tasks <= 1 && !fromFile {
			warn(cmd.ErrOrStderr(), []string{warning})
		}
		switch {
		case err != nil:
			return usageError{err}
		case !ok, fromFile && step.Task == 0:
			return run()
		case fromFile: // nothing is measured, so the other tasks have no work
			return nil
		case step.Task == 0: // all tasks have the same request, and thousands of warnings would hide the output
			warnOfShortfalls(cmd.Context(), step, cmd.ErrOrStderr())
		}
		if step.Tasks == 1 {
			return c.runOnlyTask(cmd, step, run)
		}
		if err := c.setFromStep(cmd, step); err != nil {
			return err
		}
		first, err := step.FirstAddress(cmd.Context())
		if err != nil {
			return err
		}
		seed := net.JoinHostPort(first, strconv.Itoa(int(c.gossipAddr(0).Port())))
		if step.Task > 0 {
			return c.runOtherTask(cmd, step, seed)
		}
		return c.runFirstTask(cmd, step, seed, run)
	}
}

// warnOfShortfalls warns if the step may use fewer CPUs or GPUs than this node has.
func warnOfShortfalls(ctx context.Context, step slurm.Step, errs io.Writer) {
	root := os.DirFS("/")
	gpus, _ := topo.GPUs(root) // nothing is known to be missing if the bus cannot be read
	has := slurm.Resources{CPUs: onlineCPUs(), GPUs: len(gpus)}
	task := slurm.Resources{CPUs: runtime.NumCPU(), GPUs: step.Granted.GPUs}
	if task.GPUs == 0 { // Slurm may not manage the GPUs, or not hide the others
		has.GPUs = node.CountVendor(gpus, record.NVIDIA)
		if has.GPUs > 0 {
			task.GPUs = countGPUs(ctx)
		}
	}
	for _, warning := range slurm.Shortfalls(task, has) {
		fmt.Fprintln(errs, "busbw: warning:", warning)
	}
}

// onlineCPUs returns the number of this machine's CPUs, whatever the affinity of the process, or 0 if it is unknown.
func onlineCPUs() int {
	text, _ := os.ReadFile("/sys/devices/system/cpu/online")
	cpus, _ := topo.ParseCPUs(strings.TrimSpace(string(text)))
	return len(cpus)
}

// runOnlyTask measures the only node of a step, with as many ranks as a worker there would offer.
func (c *clusterFlags) runOnlyTask(cmd *cobra.Command, step slurm.Step, run func() error) error {
	if cmd.Flags().Lookup("local") == nil || cmd.Name() == "pairs" { // these commands need several nodes
		return run()
	}
	ranks, err := agent.DefaultRanks(cmd.Context())
	if err != nil {
		return err
	}
	c.host, c.onlyTask = step.FirstHost, true
	if err := cmd.Flags().Set("local", fmt.Sprintf("1x%d", max(ranks, 2))); err != nil { // a single rank has no peer
		return err
	}
	return run()
}

// setFromStep completes and validates the flags for a step with several nodes.
func (c *clusterFlags) setFromStep(cmd *cobra.Command, step slurm.Step) error {
	if err := c.applyEnvAndConfig(cmd.Flags()); err != nil {
		return err
	}
	c.join = nil // the tasks join at the step's first node, regardless of BUSBW_JOIN
	// Without a secret, each task would silently measure a local cluster of its own.
	if err := c.valid(); err != nil {
		return fmt.Errorf("%w; the %d nodes of this Slurm step become one cluster (use --local to measure each separately)",
			err, step.Tasks)
	}
	c.step = step
	c.slurmFlags = strings.TrimSpace(c.otherFlags())
	if c.bind == "" {
		c.bind = ":" + strconv.Itoa(step.GossipPort(c.ports()))
	}
	return nil
}

// runFirstTask starts this node's worker, and runs the command on the workers of all tasks.
func (c *clusterFlags) runFirstTask(cmd *cobra.Command, step slurm.Step, seed string, run func() error) (err error) {
	worker, err := slurm.StartWorker([]string{
		"--secret-file=" + c.secretFile, "--advertise=" + c.advertise, "--iface=" + c.iface,
		"--bind=" + c.bind, "--data-ports=" + c.dataPorts, "--name=" + step.Node, "--" + launch.OwnWorkerFlag,
	}, cmd.ErrOrStderr())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, worker.Stop()) }()

	// The worker has the gossip port, so the coordinator takes any other.
	addr := c.gossipAddr(0).Addr()
	c.bind = ""
	if addr.IsValid() {
		c.bind = net.JoinHostPort(addr.String(), "0")
	}
	fl := cmd.Flags()
	if err := fl.Set("join", seed); err != nil {
		return err
	}
	if !fl.Changed("nodes") && !c.nodelist.given {
		excluded := len(step.Nodes()) - len(c.selection().Filter(step.Nodes()))
		if err := fl.Set("nodes", strconv.Itoa(step.Tasks-excluded)); err != nil {
			return err
		}
	}
	return run()
}

// runOtherTask serves as a worker until the first task's command has left the cluster.
func (c *clusterFlags) runOtherTask(cmd *cobra.Command, step slurm.Step, seed string) error {
	secret, err := cluster.ReadWorkerSecret(c.secretFile)
	if err != nil {
		return err
	}
	errs := cmd.ErrOrStderr()
	return agent.Serve(cmd.Context(), agent.Options{
		Secret: secret, Seeds: []string{seed}, Bind: c.gossipAddr(0), Ports: c.ports(), Want: c.addressRules(),
		Name: step.Node, Version: version, Log: logger(errs, slog.LevelWarn), Out: errs, ExitAfter: slurm.JoinTimeout,
	})
}
