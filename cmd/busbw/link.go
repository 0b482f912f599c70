package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"busbw/coordinator/launch"
	"busbw/coordinator/measure"
	"busbw/coordinator/settings"
	"busbw/coordinator/verdict"
	"busbw/rdma"
	"busbw/reports/conclusion"
	"busbw/reports/render"
	"busbw/reports/terminal"
	"busbw/reports/terminal/fmtutil"
)

// linkFlags are the flags of busbw link.
type linkFlags struct {
	placeFlags
	measure.LinkOptions
	perftest  perftestFlags
	format    string
	tests     []string
	size      size
	sizeGiven bool // it then applies to latency tests too
	all, both bool
	count     int
	duration  time.Duration
}

func linkCommand() *cobra.Command {
	f := linkFlags{size: 64 << 10, duration: time.Second / 2}
	cmd := &cobra.Command{
		Use:   "link [MEMBER MEMBER]",
		Short: "Measure the RDMA link between two nodes, or between all neighbours",
		Long: `Measure the bandwidth and latency of RDMA write, read and send between two nodes, like perftest but
from a single terminal. Name the members by host, or by the ID that busbw members shows. Without
names, each node is tested with the next one in a ring, and disjoint pairs run at once.
Latency is half the round trip, or the full round trip for a read.

Every member needs an active RDMA port; there is no fallback to TCP. The flags of perftest
apply to both ends, and one that is not supported is refused with the reason. NCCL_IB_*
variables apply as in busbw run, unless a flag overrides them.

With --use_cuda or --memory gpu, the NICs read and write GPU memory (GPUDirect RDMA), and the data
is validated. There is no fallback to host memory. The default latency test is then send_lat.

Exit status: 0 success; 1 error, or --min without a bandwidth test; 2 usage error;
3 --min was missed, or data was wrong.`,
		Example: `  busbw link --join 192.0.2.1 --secret-file key gpu1 gpu2
  busbw link --ssh gpu1,gpu2 -a --test write_bw,read_bw -q 4
  busbw link --ssh gpu1,gpu2 --test write_lat -s 8 -D 60s
  busbw link --ssh gpu1,gpu2 -d mlx5_0 -x 3 -F --report_gbits --use_cuda 0
  busbw link                                # two workers on this machine, in loopback`,
		RunE: func(cmd *cobra.Command, args []string) error {
			f.Members, f.sizeGiven = args, cmd.Flags().Changed("bytes")
			if cmd.Flags().Changed("all") && f.sizeGiven {
				return usageError{errors.New("-a and -s cannot be combined")}
			}
			if err := f.resolvePerftest(cmd.Flags()); err != nil {
				return usageError{err}
			}
			if err := f.cluster.resolve(cmd.Flags()); err != nil {
				return err
			}
			tests, err := f.pairTests()
			if err != nil {
				return usageError{err}
			}
			f.Tests = tests
			if !cmd.Flags().Changed("qp") {
				f.QPs = 0
			}
			return f.run(cmd.Context(), cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	fl := cmd.Flags()
	fl.SortFlags = false
	fl.StringSliceVar(&f.tests, "test", []string{"write_bw", "write_lat"}, "tests: "+strings.Join(rdma.Kinds(), ", "))
	fl.VarP(&f.size, "bytes", "s", "message size (latency tests: 8 by default)")
	addPerftestName(fl, "size", "bytes")
	fl.BoolVarP(&f.all, "all", "a", false, "all powers of two from 2 B to 8 MiB")
	fl.IntVarP(&f.QPs, "qp", "q", 1, "queue pairs in bandwidth tests; unless given, a bond gets four for each member")
	fl.IntVarP(&f.Depth, "tx-depth", "t", 128, "outstanding messages per queue pair")
	fl.BoolVarP(&f.both, "bidirectional", "b", false, "send in both directions at once in bandwidth tests")
	fl.IntVarP(&f.count, "iters", "n", 0, "messages per round (0: automatic)")
	fl.VarP((*secondsOrDuration)(&f.duration), "time", "D",
		"time per size, as a `duration` or in seconds; the time of every round or message is stored")
	addPerftestName(fl, "duration", "time")
	f.addPerftestFlags(fl)
	cmd.SetFlagErrorFunc(perftestFlagError)
	f.local = "2x1"
	f.cluster.add(cmd)
	f.addWaitFlags(fl)
	fl.StringSliceVar(&f.Rails, "rails", nil, "RDMA port (NAME or NAME:PORT) of each node (default: the nearest to its first rank)")
	fl.Float64Var(&f.MinGBps, "min", 0,
		"minimum GB/s of every pair in each bandwidth test, at its best size; exit status 3 if missed (0: none)")
	formatFlag(fl, &f.format, render.Formats())
	resultsFlag(fl, &f.Output, "", "results file (default results/TIME-ID.jsonl.zst)")
	underLauncher(cmd, &f.cluster)
	return cmd
}

// pairTests validates the flags and returns the tests in the order in which they run.
func (f *linkFlags) pairTests() ([]launch.PairTest, error) {
	switch {
	case len(f.Members) == 1:
		return nil, errors.New("give two members, or none for all neighbours; " +
			"instead of perftest's server, name both nodes with --ssh, or run busbw worker on them and use --join")
	case len(f.Members) != 0 && len(f.Members) != 2:
		return nil, fmt.Errorf("give two members, or none for all neighbours, not %d", len(f.Members))
	case f.cluster.isLocal() && len(f.Members) > 0:
		return nil, errors.New("member names require --join or --ssh")
	case strings.Contains(strings.Join(f.Rails, ""), "+"):
		return nil, errors.New("--rails: a link test measures one port; only busbw run accepts several per rank")
	case f.QPs < 1 || f.QPs > 127:
		return nil, fmt.Errorf("-q %d: expected 1 to 127 queue pairs", f.QPs)
	case f.Depth < 1 || f.Depth > 8192:
		return nil, fmt.Errorf("-t %d: expected 1 to 8192 messages", f.Depth)
	case f.count < 0 || f.count > 1<<24:
		return nil, fmt.Errorf("-n %d: expected 0 to %d messages", f.count, 1<<24)
	case f.duration < 0 || f.duration > 24*time.Hour:
		return nil, fmt.Errorf("-D %s: expected 0s to 24h", f.duration)
	case f.size < 1 || f.size > 1<<30:
		return nil, fmt.Errorf("-s %d: expected 1 B to 1 GiB", f.size)
	}
	if !(f.MinGBps >= 0 && f.MinGBps < 1e9) {
		return nil, fmt.Errorf("--min %g: expected GB/s, for example 45", f.MinGBps)
	}
	if err := checkFormat(f.format, render.Formats()); err != nil {
		return nil, err
	}
	if !f.cluster.isLocal() {
		if err := f.cluster.valid(); err != nil {
			return nil, err
		}
	}
	var tests []launch.PairTest
	for _, kind := range f.tests {
		t, err := rdma.ParseKind(kind)
		if err != nil {
			return nil, err
		}
		if f.GPU != nil && t.PollsMemory() {
			return nil, fmt.Errorf("%s cannot run in GPU memory, as in perftest: the CPU polls its buffer; use send_lat or read_lat", kind)
		}
		for _, n := range f.sizes(t.Latency) {
			tests = append(tests,
				launch.PairTest{Kind: kind, Both: f.both && !t.Latency, Size: n, Count: f.count, Seconds: f.duration.Seconds()})
		}
	}
	return tests, nil
}

func (f *linkFlags) sizes(latency bool) (out []int) {
	switch {
	case f.all:
		for n := 2; n <= 8<<20; n *= 2 {
			out = append(out, n)
		}
		return out
	case latency && !f.sizeGiven:
		return []int{8}
	}
	return []int{int(f.size)}
}

func (f *linkFlags) run(ctx context.Context, out, errs io.Writer) (err error) {
	if f.Settings, f.Notes, err = settings.Environ(); err == nil {
		maps.Copy(f.Settings, f.perftest.variables)
		f.Given = slices.Sorted(maps.Keys(f.perftest.variables))
		_, _, err = rdma.ParseSettings(f.Settings)
	}
	if err != nil {
		return usageError{err}
	}
	show := &linkScreen{out: out, live: f.format == fmtutil.TableFormat, gbits: f.perftest.gbits}
	f.Row = show.row
	got, end := measure.Link(ctx, f.setup(errs), f.LinkOptions)
	return f.show(out, errs, got, end)
}

// show prints what the live rows lack, and returns the command's error. end is the error that ended it early, if any.
func (f *linkFlags) show(out, errs io.Writer, got measure.Outcome, end error) (err error) {
	if len(got.Results) == 0 {
		return end
	}
	c := verdict.OfLink(got, end, func(step conclusion.Step) string {
		if !f.cluster.isLocal() {
			return f.cluster.withLauncher(strings.TrimSpace(step.Text + " " + f.cluster.targetFlags()))
		}
		return step.Text
	})
	if f.format != fmtutil.TableFormat {
		err = render.RenderWith(out, f.format, slices.Concat(got.Results, got.Incidents), conclusion.Attachments{Final: &c})
	}
	if got.Stored.Records > 0 {
		terminal.Notice(errs, got.Stored.String())
	}
	return exitError(&c, errors.Join(end, err, writeConclusion(out, errs, f.format, &c, end)))
}
