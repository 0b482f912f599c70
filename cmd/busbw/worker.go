package main

import (
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/worker/agent"
	"busbw/worker/check"
	"busbw/worker/node"
	"busbw/worker/runner"
)

func workerCommand() *cobra.Command {
	var c clusterFlags
	var ranks int
	var name, least, metrics, trusted string
	var isOwn bool
	var level slog.Level
	cmd := &cobra.Command{
		Use:   "worker",
		Short: "Run on a node: join the cluster and wait for jobs",
		Long: `Run on a node. The worker joins the cluster and, when busbw run asks, starts a
process with this node's ranks. It runs one job at a time, and survives a job's crash.

Its NCCL_*, FI_*, OFI_NCCL_*, UCX_* and SHARP_* variables are defaults for every job.
A job may name files, libraries and plugins only in the directories of --trusted-dirs.

It logs membership changes and jobs to standard error, with each job's owner,
variables, duration and outcome.`,
		Example: `  busbw worker                                            # with /etc/busbw/worker.yaml
  busbw worker --secret-file key                          # the first node
  busbw worker --secret-file key --join 192.0.2.1         # the others
  NCCL_SOCKET_IFNAME=ib0 busbw worker --secret-file key --join 192.0.2.1 --ranks 8`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := c.applyEnvAndConfig(cmd.Flags()); err != nil {
				return err
			}
			if err := c.valid(); err != nil {
				return err
			}
			if (cmd.Flags().Changed("ranks") || c.from["ranks"] != "") && (ranks < 1 || ranks > 1024) {
				return usageError{fmt.Errorf("%s %d: expected 1 to 1024", c.sourceOf("ranks"), ranks)}
			}
			if len(name) > 64 || strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsGraphic(r) }) {
				return usageError{fmt.Errorf("--name %q: expected at most 64 bytes of printable text", name)}
			}
			if err := level.UnmarshalText([]byte(least)); err != nil {
				return usageError{fmt.Errorf("--log-level %q: expected debug, info, warn or error", least)}
			}
			if host, port, err := net.SplitHostPort(metrics); metrics != "" &&
				(err != nil || port == "" || host != "" && net.ParseIP(host) == nil) {
				return usageError{fmt.Errorf("--metrics %q: expected ADDRESS:PORT, or :PORT for every address of this node", metrics)}
			}
			dirs, err := agent.ParseTrustedDirs(trusted)
			if err != nil {
				return usageError{fmt.Errorf("%s %q: %w", c.sourceOf("trusted-dirs"), trusted, err)}
			}
			if isOwn {
				dirs = agent.TrustedDirs{}
			}
			secret, err := cluster.ReadWorkerSecret(c.secretFile)
			if err != nil {
				return err
			}
			return agent.Serve(cmd.Context(), agent.Options{
				Secret: secret, Seeds: c.join, Bind: c.gossipAddr(cluster.GossipPort), Ports: c.ports(), Want: c.addressRules(), Ranks: ranks,
				Name: name, Version: version, Out: cmd.ErrOrStderr(), Metrics: metrics, TrustedDirs: dirs,
				Log: logger(ignoreBrokenPipe(os.Stderr), level), // a record stays on one line, also on a terminal
			})
		},
	}
	c.add(cmd)
	cmd.Flags().StringVar(&least, "log-level", "info", "minimum log level: debug, info, warn or error")
	cmd.Flags().StringVar(&metrics, "metrics", "", "serve /metrics (Prometheus) and /healthz at ADDRESS:PORT, without authentication")
	cmd.Flags().IntVar(&ranks, "ranks", 0, "ranks that this node offers (default: one per NVIDIA GPU, or else one per CPU)")
	cmd.Flags().StringVar(&name, "name", "", "name to show instead of the host name")
	cmd.Flags().StringVar(&trusted, "trusted-dirs", "",
		"DIR,DIR or none: jobs may name files, libraries and plugins only in these directories (default "+agent.ServiceDirs+
			", and that of busbw's tuner plugin)")
	cmd.Flags().BoolVar(&isOwn, launch.OwnWorkerFlag, false, "a command has started this worker for itself")
	hideFlags(cmd.Flags(), launch.OwnWorkerFlag)
	return cmd
}

// runnerCommand returns the hidden command that a worker starts for each job.
func runnerCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:    agent.RunnerVerb,
		Short:  "Hold a node's ranks for one launch (started by the worker)",
		Hidden: true,
		Args:   noArgs,
		RunE: func(*cobra.Command, []string) error {
			events, err := runner.Events()
			if err != nil {
				return err
			}
			return runner.Run(version, os.Stdin, events)
		},
	}
	var hold bool
	gpus := &cobra.Command{
		Use:    node.GPUsVerb,
		Short:  "Query the GPU driver in a separate process (started by the worker)",
		Hidden: true,
		Args:   noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if hold {
				return node.HoldDriver(cmd.Context(), os.Stdin, cmd.OutOrStdout())
			}
			return node.PrintGPUs(cmd.OutOrStdout())
		},
	}
	gpus.Flags().BoolVar(&hold, node.HoldFlag, false, "only keep the driver open, until standard input ends")
	cmd.AddCommand(gpus)
	cmd.AddCommand(&cobra.Command{
		Use:    node.CUDAVerb,
		Short:  "List the GPUs and whether CUDA can use them, in a separate process (started by the worker)",
		Hidden: true,
		Args:   noArgs,
		RunE:   func(cmd *cobra.Command, _ []string) error { return node.PrintCUDA(cmd.OutOrStdout()) },
	})
	cmd.AddCommand(&cobra.Command{
		Use:    check.ProbeVerb,
		Short:  "Register memory with every RDMA port in a separate process (started by a check)",
		Hidden: true,
		Args:   cobra.MaximumNArgs(1),
		RunE:   func(cmd *cobra.Command, args []string) error { return check.PrintProbes(cmd.OutOrStdout(), args...) },
	})
	return cmd
}
