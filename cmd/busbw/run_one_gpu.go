package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"busbw/coordinator/measure"
	"busbw/coordinator/profile"
	"busbw/coordinator/verdict"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/terminal"
)

// copyTime is the duration of each copy test, as in an acceptance.
const copyTime = 50 * time.Millisecond

// namesCollective reports whether the flags ask for collectives, for their ranks, or for what only their results can give.
func (f *caseFlags) namesCollective(fl *pflag.FlagSet, place *placeFlags) bool {
	isGiven := func(name string) bool { return f.isChosen(fl, name) }
	namesRanks := !place.cluster.isLocal() || place.cluster.namesShape(fl) || f.gpus*f.threads > 1 || f.splitRule != record.SplitRule{}
	return namesRanks || slices.ContainsFunc([]string{
		"op", "algo", "engine", "memory", "format",
		"scope", "profile", "network", "min", "soak", "resume", "trace", "output_file",
	}, isGiven)
}

// showsCopies reports whether the run is on a machine with one GPU, and asks for no collective. --output is for a program that
// reads collectives.
func (f *runFlags) showsCopies(ctx context.Context, fl *pflag.FlagSet) bool {
	return !f.namesCollective(fl, &f.placeFlags) && f.Output == "" && countGPUs(ctx) == 1
}

// showCopies measures the copies of this machine's only GPU, and prints each beside the rate of its link.
func (f *runFlags) showCopies(ctx context.Context, out, errs io.Writer) error {
	f.local = "1x1"
	results, err := measure.Copies(ctx, f.setup(errs), copyTime)
	if err != nil {
		return err
	}
	rows := [][]string{{"COPY", "RATE", "OF ITS LINK"}}
	for i := range results {
		if r := &results[i]; r.Error == "" {
			rate := textfmt.PreciseRate(profile.DeviceGBps(r)) + " GB/s"
			rows = append(rows, []string{strings.ReplaceAll(r.Op, "_", " "), rate, shareOfLink(r)})
		}
	}
	fmt.Fprint(out, terminal.For(out).Columns(rows, 1))
	c := verdict.OfCopies(results)
	c.FillIn(func(step conclusion.Step) string { return f.cluster.withLauncher(step.Text) })
	if err := c.Write(out); err != nil {
		return err
	}
	return exitError(&c, nil)
}

func shareOfLink(r *record.Result) string {
	ref := r.LinkReference()
	if ref.GBps == 0 {
		return "unknown: " + ref.Why
	}
	return fmt.Sprintf("%.0f %% of %s GB/s, %s", 100*profile.DeviceGBps(r)/ref.GBps, textfmt.PreciseRate(ref.GBps), ref.Link)
}
