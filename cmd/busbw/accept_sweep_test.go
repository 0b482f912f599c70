package main

import (
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/spf13/cobra"

	"busbw/coordinator/measure"
	"busbw/coordinator/profile"
)

// The sweep that an acceptance suggests is valid, and measures the missed test on one block.
func TestSuggestedSweepRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sim := simulatedH100s(4)
		sim.GPUs.Busbw = func(nodes []int, _ int) float64 { return []float64{480, 250}[min(len(nodes), 2)-1] }
		var f acceptFlags
		cmd := &cobra.Command{}
		f.addNodeFlags(cmd, "4x2")
		if err := cmd.ParseFlags(strings.Fields("--join 10.0.0.1 --secret-file key --nodelist gpu[000-003] --ranks 8")); err != nil {
			t.Fatal(err)
		}
		f.PairTests, f.Out, f.AdaptCommand = defaultPairTests(), t.TempDir(), f.cluster.withLauncher
		f.Profile, _ = profile.Builtin("hgx-h100-ndr")
		f.Invocation.Sweep = f.sweepCommand(cmd.Flags())
		got, err := measure.Accept(t.Context(), simulatedSetup(sim), f.AcceptOptions)
		if err != nil {
			t.Fatal(err)
		}
		_, line, _ := strings.Cut(got.Conclusion.Next, "busbw sweep ")
		line, _, _ = strings.Cut(line, "#")

		s := &sweepFlags{caseFlags: newCaseFlags()}
		cmd = s.newCommand()
		if err := cmd.ParseFlags(strings.Fields(line)); err != nil || cmd.Flags().NArg() > 0 {
			t.Fatalf("%q: %v", got.Conclusion.Next, err)
		}
		if err := s.resolveNCCLTests(cmd.Flags(), io.Discard); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		if err := s.plan(cmd.Flags()); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		if nodes := s.cluster.listedNodes(); !slices.Equal(nodes, []string{"gpu000", "gpu001"}) || s.ranks != 8 {
			t.Errorf("%s: %d ranks on %q", line, s.ranks, nodes)
		}
		sim, s.Dir = simulatedH100s(2), t.TempDir()
		if _, err := measure.Sweep(t.Context(), simulatedSetup(sim), s.SweepOptions); err != nil || sim.GPUs.Communicators == 0 {
			t.Errorf("%s: %v, after %d launches on NCCL", line, err, sim.GPUs.Communicators)
		}
	})
}
