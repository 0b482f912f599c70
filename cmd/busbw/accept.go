package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"busbw/coordinator/bench"
	"busbw/coordinator/cables"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure"
	"busbw/reports/record"
	"busbw/worker/judge"
)

// acceptFlags holds the flags of busbw accept.
type acceptFlags struct {
	placeFlags
	measure.AcceptOptions
	profile      profileFlags
	format       string
	expect, only hostlist
	farEnds      cables.FarEnds
}

func acceptCommand() *cobra.Command {
	f := acceptFlags{placeFlags: placeFlags{allowFewer: true, allowOne: true}}
	cmd := &cobra.Command{
		Use:   "accept",
		Short: "Test nodes for acceptance, and diagnose those that fail",
		Long: `Test nodes against the limits of a profile and against each other. Name the faulty part
and its fix, and write a certificate.

busbw checks each node (as busbw check does), measures its devices and the node
alone, then all pairs of nodes, then collectives over growing blocks. A node that
fails is excluded from these, unless most nodes fail the same setting or speed
limit. Where there are GPUs, the tests use GPU memory. Where there is NCCL, pairs
and collectives also run on it.

A profile sets the limits that the nodes must reach (busbw profile list).
The default is auto, unless --min, --only or --local is given. It is built from
the hardware that most nodes have, and saved with the reports. --network states
the ports that were ordered. Other nodes can fail a node, but it passes only
against a reference: a profile, --min, or the rate of its Ethernet link.
Without --ssh or --join, a machine with GPUs is tested as one node. Where no
profile has a limit, GPUs must reach a share of the rates of their links.

--only accepts the named nodes alone, as after a repair. It measures them with
the nearest idle workers as partners, and replaces a partner that is faulty. The
verdict and the lists are about the named nodes. If they pass, busbw prints the
command for the final acceptance: the same test with a soak, on the nodes of
--expect if it is given. A printed re-test keeps that soak in --final-soak.

--output receives passing_nodes.txt and failing_nodes.txt (one short name per
line: srun --exclude=$(paste -sd, failing_nodes.txt)), report.json, report.md,
report.html, junit.xml and results.jsonl.zst. Scripts that drain or taint nodes
read node_status.txt: there a node is "failed" only if it has a fault of its
own, and "unverified" if the set-up may be the cause.

Exit status: 0 all nodes passed, 1 error, 2 invalid usage, 3 a node or the
cluster failed or could not be verified (it missed a limit, a required test did
not run, or the pairs had no reference). Other checks and limits that are unknown
or do not apply are listed and do not affect the status.`,
		Example: `  busbw accept --ssh 'gpu-[01-16]' --profile hgx-h100-ndr
  busbw accept --ssh 'gpu-[01-16]' --profile auto --network 4x400
  busbw accept --join 192.0.2.1 --secret-file key --nodes 16 --profile ./mine.yaml --format md
  busbw accept --ssh 'gpu-[01-16]' --profile hgx-h100-ndr --only gpu-07
  busbw accept --local 2x2 --bytes 1M --min 0.5 --min-both 0.2`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if err := f.cluster.resolve(cmd.Flags()); err != nil {
				return err
			}
			f.cluster.joinWait = f.wait // its workers are often started with it
			if err := f.takeThisNode(cmd.Context(), cmd.Flags()); err != nil {
				return err
			}
			f.Invocation = f.cluster.invocation(cmd, f.targetFlags())
			if err := f.valid(); err != nil {
				return usageError{err}
			}
			if f.Profile, err = f.profile.load(cmd.ErrOrStderr()); err != nil {
				return err
			}
			f.sayWhatAVerdictNeeds(cmd.Flags(), cmd.ErrOrStderr())
			f.StrictBudget = cmd.Flags().Changed("budget")
			f.Invocation.Sweep, f.Invocation.IsLocal = f.sweepCommand(cmd.Flags()), f.cluster.isLocal()
			if !cmd.Flags().Changed("bytes") {
				f.GPUBytes = measure.GPUCollectiveBytes
			}
			return f.run(cmd.Context(), cmd.OutOrStdout(), f.setup(cmd.ErrOrStderr()))
		},
	}
	fl := cmd.Flags()
	fl.SortFlags = false
	f.profile.add(fl, "profile of the nodes", orderedNetwork)
	fl.Var(&f.only, "only", "accept only these nodes, with idle workers as partners, as after a repair")
	fl.Var(&f.expect, "expect", "nodes that must take part; missing ones fail. With --only: all new nodes, for the final acceptance")
	fl.BoolVar(&f.IncludeBusy, "include-busy", false, "also measure nodes whose GPUs another process uses; otherwise they stay unverified")
	f.addWaitFlags(fl)
	fl.Lookup("wait").Usage += "; then continue with those that joined"
	fl.StringVar(&f.Out, "output", "", "directory for the reports (default acceptance/TIME-ID)")
	formatFlag(fl, &f.format, measure.AcceptFormats().Names())
	pairTestFlags(fl, &f.PairTests, 15*time.Minute, "from the profile")
	fl.Lookup("bytes").Usage += "; unless given, collectives in GPU memory use 1G"
	fl.StringVar(&f.Memory, "memory", bench.MemoryAuto, "memory of the buffers: auto (GPU memory if there are GPUs), gpu, or host (no NCCL)")
	fl.StringVar(&f.Engine, "engine", record.NativeEngine,
		"native: both engines, NCCL where it is installed; nccl: only NCCL, which every node must have")
	fl.DurationVar(&f.Watch, "watch", 2*time.Second, "time between two readings of the port counters, 0 to 1m (0: once)")
	fl.DurationVar(&f.Soak, "soak", 0, "finish with a soak test of this length (30m) under GPU load, to find what degrades when hot")
	fl.Duration("final-soak", 0, "with --only: the --soak of the final acceptance (default: --soak, or 30m)")
	fl.BoolVar(&f.farEnds.AskSwitches, "switch-counters", false,
		"also judge the InfiniBand switches' error counters, with ibnetdiscover and ibqueryerrors on this machine (root); only reads")
	f.addNodeFlags(cmd, "4x2")
	underLauncher(cmd, &f.cluster)
	return cmd
}

// valid checks the flags before anything is started.
func (f *acceptFlags) valid() error {
	if f.Watch < 0 || f.Watch > launch.MaxWatch {
		return fmt.Errorf("--watch %s: expected 0 to %s", f.Watch, launch.MaxWatch)
	}
	if f.Soak < 0 {
		return fmt.Errorf("--soak %s: expected a time such as 30m", f.Soak)
	}
	if final := f.Invocation.FinalSoak; final < 0 || final > 0 && !f.only.given {
		return fmt.Errorf("--final-soak %s: expected a time such as 30m, and --only", final)
	}
	return cmp.Or(f.chooseNodes(), checkFormat(f.format, measure.AcceptFormats().Names()), readPairTests(&f.PairTests),
		f.checkPlacement(nil))
}

// chooseNodes sets the nodes that must take part, and those to wait for.
func (f *acceptFlags) chooseNodes() (err error) {
	f.Expect = f.expectedNodes()
	switch {
	case f.only.given:
		f.cluster.task.Step = f.cluster.task.Step.On(f.Expect) // this step may lack the nodes that are switched off
		f.Only, err = f.takeOnly(f.only)
	case f.nodes > 0:
		f.named = f.Expect
	}
	return err
}

// expectedNodes returns the selected nodes of --expect, and those of --nodelist unless another flag chooses among them.
func (f *acceptFlags) expectedNodes() []string {
	names := f.cluster.selection().Filter(f.expect.names)
	if f.only.given || f.nodes > 0 {
		return names
	}
	return append(names, f.cluster.listedNodes()...)
}

func (f *acceptFlags) run(ctx context.Context, out io.Writer, s measure.Setup) error {
	f.Nodes, f.AdaptCommand, f.Invocation.Release = f.nodes, f.cluster.withLauncher, version
	if f.cluster.source() == fromSSH {
		f.ExplainAbsence, f.ExpectAfterStart = f.cluster.explainAbsence, f.expectedNodes
		f.Unstarted = func() []string { return f.cluster.ssh.failures.Hosts() }
	}
	f.farEnds.Root, f.farEnds.Notes, f.farEnds.Judge = os.DirFS("/"), s.Errs, judge.SwitchPort
	f.FarEnds = &f.farEnds
	f.farEnds.LoadMap(cmp.Or(f.Leaves.File, cableMap))
	began := time.Now()
	got, end := measure.Accept(ctx, s, f.AcceptOptions)
	if got == nil {
		return end
	}
	fmt.Fprintf(s.Errs, "took %s; reports are in %s\n", time.Since(began).Round(time.Second), got.Dir)
	if err := measure.AcceptFormats().Write(out, f.format, got); err != nil {
		return err
	}
	if errors.Is(end, context.Canceled) {
		end = errors.New("interrupted: the report covers only the tests that had finished")
	}
	return exitError(&got.Conclusion, end)
}
