package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"busbw/coordinator/bench"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure"
	"busbw/coordinator/profile"
	"busbw/reports/base/atomicfile"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/terminal/fmtutil"
)

// runFlags are the flags of busbw run.
type runFlags struct {
	caseFlags
	placeFlags
	measure.RunOptions
	format, trace string
	profile       profileFlags
	loadedProfile *profile.Profile  // nil without --profile
	ncclTable     *render.NCCLTable // the one that the run has begun; may be nil
	machineGPUs   int               // of this machine, if --local or its default has several nodes
	testFlags     string            // see testFlagsOf
	unscopedFlags string            // the same without --scope
}

func runCommand() *cobra.Command {
	return (&runFlags{caseFlags: newCaseFlags()}).newCommand()
}

func (f *runFlags) newCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "run",
		Short: "Measure collectives and compare them with the hardware's ceilings",
		Long:  runDescription(),
		Example: `  busbw run --profile hgx-h100-ndr                       # is this node normal?
  busbw run --as all_reduce_perf -b 8 -e 8G -f 2         # nccl-tests' table, on this node's GPUs
  busbw run                                              # this machine's GPUs, or else host memory
  srun -N2 --exclusive --gpus-per-node=8 busbw run       # under Slurm; torchrun works too
  busbw run --local 1x4 --op all_reduce --algo ring,tree -b 8 -e 1G -f 2
  busbw run --ssh 'gpu-[01-16]' --as alltoall_perf --nodes 1,2,4,8,16 -b 1M -e 4G -f 4
  busbw run --join 192.0.2.1 --secret-file key --sizes 8,256M --soak 24h`,
		Args: furtherFiles("workload"),
		RunE: f.run,
	}
	fl := cmd.Flags()
	fl.SortFlags = false
	f.addCaseFlags(fl)
	fl.Lookup("algo").Usage = "algorithms (--help lists them), or auto"
	fl.StringSliceVar(&f.engines, "engine", []string{record.NativeEngine},
		"native: busbw's own schedules; nccl: the NCCL library of each node, in GPU memory; native,nccl: both")
	fl.StringSliceVar(&f.register, "register", []string{launch.RegisterNone},
		"how buffers are registered with NCCL: "+strings.Join(launch.RegisterModes(), ", ")+" (-R 0, 1, 2)")
	fl.IntVar(&f.Launches, "launches", 1, "number of times to start all ranks afresh; each launch is one independent sample")
	fl.DurationVar(&f.Repeat, "soak", 0,
		"repeat for this long (for example 24h) and report what slowed down, when, and what changed with it")
	f.addNodeFlags(cmd, trialShape)
	fl.Lookup("local").Usage += localOnGPUs
	f.addWaitFlags(fl)
	f.allowNodeList(fl)
	formatFlag(fl, &f.format, render.Formats())
	fl.Float64Var(&f.MinGBps, "min", 0,
		"minimum busbw in GB/s of each operation, scope and node count, at its best size; exit status 3 if missed (0: none)")
	f.profile.add(fl, profileUsage, orderedNetwork)
	resultsFlag(fl, &f.Output, "", "results file (default results/TIME-ID.jsonl.zst)")
	fl.StringVar(&f.Resume, "resume", "", "resume the run that wrote this results file; stored results are not measured again")
	fl.StringVar(&f.trace, "trace", "", "write each rank's steps and waits to this file, in Chrome trace format")
	underLauncher(cmd, &f.cluster)
	return cmd
}

func runDescription() string {
	return `Measure collectives on the nodes of --ssh or --join, or else on the GPUs or CPUs of this machine.
The flags of nccl-tests work, except for a few values (docs/reference/nccl-tests.md).
Sizes take K, M, G, T (or KiB …), powers of 1024.

Operations and their algorithms (auto picks one by size; a = b: a is an alias of b).
Operation names ignore case, "_" and "-": AllReduce, all-reduce.
` + algorithmsHelp() + `
Ranks of one node use shared memory. Nodes use RDMA if all have an active RDMA port, otherwise TCP;
the run's header shows which, and why. Without GPUs, this machine has two nodes on loopback.
One GPU has no collective, so a plain run shows its copy rates.

--as PROGRAM gives the defaults, the timing and the table of a program of nccl-tests, whose name is
an operation followed by _perf. Without it, busbw waits after each collective, and shows medians.

--workload measures the collectives in a job's NCCL logs, timed as with --as, and names those that
take most of the time. busbw sweep --help says how to get the logs.

With --profile, busbw runs the tests for which the profile has limits, unless your flags already
select such a test. The flags that you give are kept.

NCCL variables such as NCCL_ALGO and NCCL_IB_HCA apply: see busbw help nccl-variables.

Exit status: 0 success; 1 error, or --min matches no result; 2 usage error; 3 validation failed,
--min or a limit of --profile was missed, a node lacks GPUs of --profile, or with --soak something
got slower or failed.`
}

// resolve completes the flags from the environment, validates them and builds the request.
func (f *runFlags) resolve(fl *pflag.FlagSet, errs io.Writer) (err error) {
	if err := f.cluster.resolve(fl); err != nil {
		return err
	}
	if err := f.applyAs(fl); err != nil {
		return err
	}
	if err := f.resolveNCCLTests(fl, &f.placeFlags, errs); err != nil {
		return err
	}
	if err := f.applyOutputFlags(fl); err != nil {
		return usageError{err}
	}
	writesAsNCCLTests := f.format == fmtutil.NCCLFormat || f.jsonFile != ""
	needsOwnCases := len(f.Counts) > 1 || f.profile.name != "" || writesAsNCCLTests
	if f.workload != nil && needsOwnCases {
		return usageError{errors.New("--workload measures one job on its own nodes: omit --profile, -J, --format nccl and a list of --nodes")}
	}
	if err := cmp.Or(f.readWorkload(errs), f.dropJobLogging(errs)); err != nil {
		return err
	}
	if f.Request, err = f.request(fl); err != nil {
		return usageError{err}
	}
	if err := f.valid(); err != nil {
		return usageError{err}
	}
	if f.MinGBps > 0 && f.Request.NamesGPUs && f.Request.Memory == bench.MemoryAuto { // host memory could meet a minimum for GPUs
		f.Request.Memory = bench.MemoryGPU
	}
	f.noteEarlyEnd(errs, fl)
	f.testFlags, f.NamesScopes = testFlagsOf(fl), fl.Changed("scope")
	f.unscopedFlags = testFlagsOf(fl, "scope")
	return nil
}

func (f *runFlags) run(cmd *cobra.Command, args []string) (err error) {
	f.workload = append(f.workload, args...)
	out, errs := cmd.OutOrStdout(), cmd.ErrOrStderr()
	if err := f.loadProfile(errs); err != nil {
		return err
	}
	if err := f.resolve(cmd.Flags(), errs); err != nil {
		return err
	}
	if f.showsCopies(cmd.Context(), cmd.Flags()) {
		return f.showCopies(cmd.Context(), out, errs)
	}
	if f.format == fmtutil.DetailFormat {
		live := render.NewLive(out, f.outputOptions())
		f.Row = func(r record.Result) { _ = live.Row(r) } // results are stored even if the output is closed
	}
	if f.format == fmtutil.NCCLFormat {
		f.ncclTable = render.NewNCCLTable(out, f.outputOptions())
		f.Table = f.ncclTable
	}
	if f.Request.OnNCCL() {
		f.fitLocalToNCCL(cmd.Context(), cmd.Flags(), &f.placeFlags)
	}
	if missing, err := f.missingOnMachine(cmd.Context()); missing != nil || err != nil {
		return f.show(out, errs, measure.Outcome{Incidents: missing}, err)
	}
	if nodes, _, _ := parseLocal(f.local); f.cluster.isLocal() && nodes > 1 {
		list := listGPUs(cmd.Context())
		f.machineGPUs = len(list.Devices)
		f.fitTrialToGPUs(cmd.Flags(), list)
	}
	f.Freedom = f.freedom(cmd.Flags())
	if err := f.chooseForMachine(cmd.Context()); err != nil {
		return f.show(out, errs, measure.Outcome{}, err)
	}
	if first := f.firstResumed(); first != nil {
		f.resumeName(first.Hosts)
	}
	f.ncclLog = errs
	var got measure.Outcome
	var end error
	err = withTrace(f.trace, f.Request, errs, func() { got, end = measure.Run(cmd.Context(), f.setup(errs), f.RunOptions) })
	return f.show(out, errs, got, errors.Join(end, err, f.writeJSONReports(errs, got.Results)))
}

// valid validates the flags before anything is started.
func (f *runFlags) valid() error {
	if err := checkFormat(f.format, render.Formats()); err != nil {
		return err
	}
	if !(f.MinGBps >= 0 && f.MinGBps < 1e9) {
		return fmt.Errorf("--min %g: expected GB/s, for example 45", f.MinGBps)
	}
	if f.Launches < 1 || f.Launches > maxLaunches {
		return fmt.Errorf("--launches %d: expected 1 to %d", f.Launches, maxLaunches)
	}
	if f.Repeat < 0 || f.Repeat > 0 && f.Launches > 1 {
		return fmt.Errorf("--soak %s: expected a duration such as 24h, without --launches (failed launches are restarted anyway)",
			f.Repeat)
	}
	if f.Repeat > 0 && len(f.Counts) > 1 {
		return errors.New("--soak and -N 0 repeat on one set of nodes: give --nodes one number")
	}
	if f.trace != "" && filepath.Clean(f.trace) == filepath.Clean(f.Output) {
		return fmt.Errorf("--trace and --output are both %s: choose two names", f.trace)
	}
	return f.checkPlacement(f.Request)
}

var errNothingTraced = errors.New("nothing was traced")

// withTrace calls do and meanwhile writes a trace of every case of req to path. If path is "", it only calls do.
func withTrace(path string, req *bench.Request, errs io.Writer, do func()) error {
	if path == "" {
		do()
		return nil
	}
	n := 0
	err := atomicfile.Replace(path, atomicfile.KindByHead("a trace of busbw", render.TraceHead), func(w io.Writer) error {
		t := render.NewTraceWriter(w)
		req.Trace = func(l record.Timeline) error {
			n++
			return t.Write(l)
		}
		do()
		if n == 0 {
			return errNothingTraced
		}
		return t.Close()
	})
	switch {
	case errors.Is(err, errNothingTraced):
		fmt.Fprintf(errs, "busbw: note: %v, so %s was not written\n", errNothingTraced, path)
	case errors.Is(err, fs.ErrExist):
		return fmt.Errorf("--trace: %w; choose another name", err)
	case err != nil:
		return fmt.Errorf("--trace: %w", err)
	default:
		fmt.Fprintf(errs, "%s in %s: open it in Perfetto (ui.perfetto.dev) or chrome://tracing\n",
			textfmt.Count(n, "traced operation"), path)
	}
	return nil
}
