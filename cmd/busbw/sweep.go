package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"busbw/coordinator/launch"
	"busbw/coordinator/measure"
	"busbw/coordinator/settings"
	"busbw/reports/record"
	"busbw/reports/record/cmdline"
	"busbw/reports/record/workload"
	"busbw/reports/store"
)

// sweepFlags are the flags of busbw sweep.
type sweepFlags struct {
	caseFlags
	placeFlags
	measure.SweepOptions
	env, files     []string
	axes           [3]settings.Axis // --library, --register and --graphs
	engine         string           // of a new sweep, unless its matrix names one
	baseLibrary    string
	matrixText     []byte
	matrix, margin string
	format, resume string
}

// defaultMargin is the default of --margin.
const defaultMargin = "2%"

func sweepCommand() *cobra.Command { return (&sweepFlags{caseFlags: newCaseFlags()}).newCommand() }

func (f *sweepFlags) newCommand() *cobra.Command {
	f.minBytes, f.factor, f.time = 1<<10, 16, 100*time.Millisecond
	f.ops, f.scopes = []string{"all_reduce"}, []string{record.GlobalScope}
	cmd := &cobra.Command{
		Use:   "sweep",
		Short: "Compare NCCL settings and test the differences for significance",
		Long: `Launch each variant of the NCCL settings several times. Report which is faster at which sizes, what
to set in a job, and which of its groups that affects. Sweep the job's own nodes, groups and sizes.

--workload takes those and the baseline's settings from the job's logs, and ranks the variants by
calls × time. Unless a flag names variants, it chooses them. To get the logs, create the directory
logs, and run some tens of steps without CUDA graphs, with:
  ` + workload.Variables + `

The baseline (no setting changed) runs first, to measure the noise between launches (A/A). Then all
variants run in blocks, in a random order and its reverse, so that drift favours none. A variant is
called faster if the difference is significant after correcting for all tests, and exceeds both
--margin and the noise. Failed validation or a result above the line rate disqualifies a variant.

If --env crosses NCCL_ALGO or NCCL_PROTO with other variables, those are also tried alone.

The effective settings are read back from the ranks. A variant without effect is reported as such
and cannot win. Any NCCL_*, FI_*, OFI_NCCL_* or UCX_* variable can be swept, plugins included, and
so can the library itself, buffer registration and CUDA graphs. Each launch starts new processes.

A sweep measures NCCL if the nodes have it and a GPU for each rank. Otherwise it says so, and
measures busbw's native engine; for that engine's variables, see busbw help nccl-variables.

Results are stored in a directory, one file per variant, which busbw compare and busbw report read.
Continue an interrupted sweep with --resume.

A --matrix file is YAML (see docs/reference/sweep.md):
  matrix: {NCCL_ALGO: [Ring, Tree], NCCL_BUFFSIZE: [1048576, 4194304]}
  exclude: [{NCCL_ALGO: Tree, NCCL_BUFFSIZE: 1048576}]
  variants: [{name: site, file: site.env}, {name: wide, env: {NCCL_MIN_CTAS: 4}}]

Exit status: 0 success, 1 error, 2 usage error, 3 a variant is disqualified, or the baseline always
fails and a variant cures that.`,
		Example: `  busbw sweep --ssh 'gpu-[01-16]' --workload logs
  busbw sweep --ssh 'gpu-[01-16]' --env NCCL_ALGO=Ring,Tree,NVLSTree
  busbw sweep --as all_reduce_perf -b 8 -e 1M -f 2 --env NCCL_PROTO=LL,LL128  # queued, as in a job
  busbw sweep -g 8 --env NCCL_ALGO=Ring,Tree --env NCCL_MAX_CTAS=8,16 --budget 10m
  busbw sweep -g 8 --library /opt/nccl-2.30/lib    # against the installed NCCL
  busbw sweep -g 8 --matrix settings.yaml --op all_reduce,broadcast --launches 10
  busbw sweep --join 192.0.2.1 --secret-file key --file old=old.env --file new=new.env
  busbw sweep --local 1x2 --env NCCL_ALGO=Ring,Tree --sizes 8,1M    # a trial that needs no GPU
  busbw sweep --resume results/20261130-101500-3f2a-sweep`,
		Args: furtherFiles("workload"),
		RunE: f.run,
	}
	fl := cmd.Flags()
	fl.SortFlags = false
	fl.StringArrayVar(&f.env, "env", nil, "NAME=VALUE,VALUE: a variable and its values; repeat the flag to try every combination")
	for i, axis := range []struct{ name, help string }{
		{settings.LibraryName, "PATH,PATH: NCCL libraries to try, each a libnccl.so.2 or its directory on the nodes"},
		{settings.RegisterName, "ways to register the buffers with NCCL to try: " + strings.Join(launch.RegisterModes(), ", ")},
		{settings.GraphsName, "CUDA graphs to try: off, on, or on NCCL the launches of a graph, as for -G"},
	} {
		f.axes[i].Name = axis.name
		fl.StringSliceVar(&f.axes[i].Values, axis.name, nil, axis.help)
	}
	fl.StringVar(&f.baseLibrary, "base-library", "", "PATH: the baseline's NCCL library, such as a job's own (default: the installed one)")
	fl.StringVar(&f.matrix, "matrix", "", "YAML file that defines the variants")
	fl.StringArrayVar(&f.files, "file", nil, "NAME=FILE: a named variant, from a file of NAME=VALUE or -x NAME=VALUE lines")
	fl.StringVar(&f.engine, "engine", autoEngine, "nccl, native, or auto: NCCL if the nodes have it and a GPU for each rank")
	setValues(fl, "engine", append(settings.Engines(), autoEngine))
	fl.IntVar(&f.Manifest.Launches, "launches", 0, "launches per variant (0: enough for significance, at least 6)")
	fl.IntVar(&f.Manifest.AALaunches, "aa", 6, "initial launches of the baseline, to measure noise (0: none)")
	fl.Uint64Var(&f.Manifest.Seed, "seed", 0, "seed of the random order (0: a new one, which is stored)")
	fl.DurationVar(&f.Budget, "budget", 0, "total time limit; launches are dropped to meet it (0: no limit)")
	fl.StringVar(&f.margin, "margin", defaultMargin, "smallest difference to report, in percent")
	f.addCaseFlags(fl)
	fl.Lookup("maxbytes").Usage += "; on NCCL, the default is " + new(size(ncclMaxBytes)).String()
	fl.Lookup("stepfactor").Usage = fmt.Sprint("size multiplier; 1 uses -i instead; on NCCL, the default is ", ncclStepFactor)
	fl.Lookup("inplace").Usage = "out, in or both (default out; both for --as)" // a sweep has no --format nccl
	f.addNodeFlags(cmd, trialShape)
	fl.Lookup("local").Usage += localOnGPUs
	f.addWaitFlags(fl)
	formatFlag(fl, &f.format, sweepFormats())
	fl.StringVar(&f.Dir, "output", "", "results directory (default results/TIME-ID-sweep)")
	fl.StringVar(&f.resume, "resume", "", "resume the sweep in this directory, or show its report again if it is complete")
	underLauncher(cmd, &f.cluster)
	hideFlags(fl, "run_cycles", "output_file")
	return cmd
}

func (f *sweepFlags) run(cmd *cobra.Command, args []string) error {
	f.workload = append(f.workload, args...)
	given := givenTestFlags(cmd.Flags())
	if f.resume != "" {
		if err := f.loadResumed(cmd.Flags()); err != nil {
			return err
		}
	}
	if err := cmp.Or(f.cluster.resolve(cmd.Flags()), checkFormat(f.format, sweepFormats())); err != nil {
		return err
	}
	if err := f.applyAs(cmd.Flags()); err != nil {
		return err
	}
	if err := f.resolveNCCLTests(cmd.Flags(), cmd.ErrOrStderr()); err != nil {
		return err
	}
	if !f.Resume || slices.Contains(given, "--workload") {
		if err := f.readWorkload(cmd.ErrOrStderr()); err != nil {
			return err
		}
	}
	if err := f.dropJobLogging(cmd.ErrOrStderr()); err != nil {
		return err
	}
	margin, err := percent(f.margin)
	if err != nil {
		return usageError{fmt.Errorf("--margin %q: %w", f.margin, err)}
	}
	f.Margin = margin
	if f.isBareOnOneGPU(cmd.Context(), cmd.Flags()) { // no variant would help
		return errOneGPU
	}
	if err := f.plan(cmd.Flags()); err != nil {
		return usageError{err}
	}
	if err := f.checkSameTests(given); err != nil {
		return usageError{err}
	}
	if err := f.fitLocal(cmd.Context(), cmd.Flags()); err != nil {
		return err
	}
	f.resumeName(f.Manifest.Hosts)
	got, end := measure.Sweep(cmd.Context(), f.setup(cmd.ErrOrStderr()), f.SweepOptions)
	if got == nil {
		return end
	}
	return f.show(cmd.OutOrStdout(), cmd.ErrOrStderr(), got, margin, end)
}

func (f *sweepFlags) namesVariants() bool {
	hasValues := func(a settings.Axis) bool { return a.Values != nil }
	return f.matrix != "" || f.env != nil || f.files != nil || slices.ContainsFunc(f.axes[:], hasValues)
}

// loadResumed restores the manifest and flags of the sweep to resume.
func (f *sweepFlags) loadResumed(fl *pflag.FlagSet) error {
	kept, err := measure.ReadManifest(f.resume)
	if err != nil {
		return err
	}
	for _, name := range []string{"launches", "aa", "seed", "engine", "base-library"} {
		if fl.Changed(name) {
			return usageError{fmt.Errorf("--resume %s keeps the sweep's original options: omit --%s, or start a new sweep", f.resume, name)}
		}
	}
	switch {
	case f.Dir != "" && f.Dir != f.resume:
		return usageError{errors.New("--resume writes to the directory that it reads: omit --output")}
	case f.namesVariants():
		return usageError{errors.New("--resume keeps the sweep's variants: omit --matrix, --env and --file, --library, --register and --graphs")}
	}
	if err := restoreFlags(kept, fl); err != nil {
		return usageError{fmt.Errorf("%s: %w", f.resume, err)}
	}
	kept.RestoreSecrets(settings.NCCLEnviron())
	f.Manifest, f.Dir, f.Resume, f.workloadTests = *kept, f.resume, true, kept.Workload
	f.Manifest.Engine = cmp.Or(kept.Engine, record.NativeEngine)
	return nil
}

// isUnstoredFlag reports whether a flag is omitted from Manifest.Flags, because the manifest has a field for it or
// it applies to one invocation only.
func isUnstoredFlag(flag string) bool {
	return slices.Contains([]string{"resume", "output", "budget", "format", "launches", "aa", "sudo", "base-library",
		"seed", "env", "matrix", "file", "engine", settings.LibraryName, settings.RegisterName, settings.GraphsName}, flag)
}

// marginOf returns the --margin with which a sweep was started.
func marginOf(m *measure.Manifest) string {
	if v := m.Flags["margin"]; len(v) == 1 {
		return v[0]
	}
	return defaultMargin
}

// storedFlags returns the flags from the command line that a sweep stores in its manifest.
func storedFlags(fl *pflag.FlagSet) map[string][]string {
	out := map[string][]string{}
	fl.Visit(func(f *pflag.Flag) {
		if isUnstoredFlag(f.Name) {
			return
		}
		if list, ok := f.Value.(pflag.SliceValue); ok {
			out[f.Name] = list.GetSlice()
			return
		}
		out[f.Name] = []string{cmdline.Value(f.Name, f.Value.String())}
	})
	return out
}

// restoreFlags sets the flags that a manifest stores, unless the command line sets them.
func restoreFlags(m *measure.Manifest, fl *pflag.FlagSet) error {
	ofOtherSource := flagsOfOtherSources(fl)
	for _, name := range slices.Sorted(maps.Keys(m.Flags)) {
		f, values := fl.Lookup(name), m.Flags[name]
		if f == nil || isUnstoredFlag(name) || len(values) == 0 {
			return fmt.Errorf("%s: invalid stored flag %q", store.SweepManifest, name)
		}
		if f.Changed || slices.Contains(ofOtherSource, name) {
			continue
		}
		if slices.Contains(sshProgramFlags(), name) { // the directory may be somebody else's
			return fmt.Errorf("the sweep had %s, and busbw runs no program that a file names: give --%s again", cmdline.Flag(name, values[0]), name)
		}
		f.Changed = true
		if list, ok := f.Value.(pflag.SliceValue); ok {
			if err := list.Replace(values); err != nil {
				return fmt.Errorf("--%s: %w", name, err)
			}
			continue
		}
		if err := f.Value.Set(values[0]); err != nil {
			return fmt.Errorf("--%s: %w", name, err)
		}
	}
	return nil
}
