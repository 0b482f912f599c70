package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/measure"
	"busbw/coordinator/measure/simcluster"
)

// A clusterCommand measures on the nodes of s, and stores its results at path.
type clusterCommand func(t *testing.T, screen io.Writer, s measure.Setup, path string) error

func mustParse(t *testing.T, cmd *cobra.Command, args string) {
	t.Helper()
	if err := cmd.ParseFlags(strings.Fields(args)); err != nil {
		t.Fatal(err)
	}
}

func runOnCluster(flags string) clusterCommand {
	return func(t *testing.T, screen io.Writer, s measure.Setup, path string) error {
		f := &runFlags{caseFlags: newCaseFlags()}
		cmd := f.newCommand()
		mustParse(t, cmd, "--op all_reduce --sizes 4M -n 5 --output "+path+" "+flags)
		if err := f.resolve(cmd.Flags(), io.Discard); err != nil {
			t.Fatal(err)
		}
		got, end := measure.Run(t.Context(), s, f.RunOptions)
		return f.show(screen, io.Discard, got, end)
	}
}

func sweepOnCluster(t *testing.T, screen io.Writer, s measure.Setup, path string) error {
	f := &sweepFlags{caseFlags: newCaseFlags()}
	cmd := f.newCommand()
	mustParse(t, cmd, "--env NCCL_IB_SL=1 --sizes 1K -n 5 --aa 0 --launches 2 --output "+path)
	if err := f.plan(cmd.Flags()); err != nil {
		t.Fatal(err)
	}
	got, end := measure.Sweep(t.Context(), s, f.SweepOptions)
	return f.show(screen, io.Discard, got, 0.02, end)
}

func pairTestsWithMinimum() measure.PairTests {
	tests := defaultPairTests()
	tests.MinGBps, tests.MinBothGBps = 1, 1
	return tests
}

func pairsOnCluster(t *testing.T, screen io.Writer, s measure.Setup, path string) error {
	f := pairFlags{format: "table"}
	f.PairTests, f.Output = pairTestsWithMinimum(), path
	return f.run(t.Context(), screen, s)
}

func acceptOnCluster(t *testing.T, screen io.Writer, s measure.Setup, path string) error {
	f := acceptFlags{format: "table"}
	f.PairTests, f.Out = pairTestsWithMinimum(), path
	err := f.run(t.Context(), screen, s)
	statuses, _ := os.ReadFile(filepath.Join(path, "node_status.txt"))
	if strings.Count(string(statuses), "passed ") != 3 || strings.Contains(string(statuses), "unverified gone7") != (err != nil) {
		t.Errorf("%s%v", statuses, err)
	}
	return err
}

func TestADeadWorkerIsAGap(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		command clusterCommand
		status  int // beside a dead worker, without --nodes
	}{
		{"run", runOnCluster(""), exitFail},
		{"soak", runOnCluster("--soak 20s"), exitFail},
		{"sweep", sweepOnCluster, exitFail},
		{"pairs", pairsOnCluster, exitFail},
		{"accept", acceptOnCluster, exitFound},
	} {
		for _, given := range []struct {
			dead          []string
			nodes, status int
		}{{nil, 0, exitOK}, {[]string{"gone7"}, 0, c.status}, {[]string{"gone7"}, 3, exitOK}} {
			path, status := filepath.Join(t.TempDir(), "out.jsonl"), 0
			screen := simulatedPage(t, func(t *testing.T, screen *strings.Builder) error {
				s := simulatedSetup(&simcluster.Cluster{Nodes: 3, Ranks: 1, Dead: given.dead})
				s.Nodes = given.nodes
				status = statusOf(c.command(t, screen, s, path))
				return nil
			})
			report, _, stored := clitest.Run(t, "report", path)
			isGap := given.status != exitOK
			isNamed := strings.Contains(screen, "gone7") == isGap && strings.Contains(report, "gone7") == isGap
			if status != given.status || stored != status || !isNamed {
				t.Errorf("%s, %+v: status %d, and %d from its files:\n%s\n%s", c.name, given, status, stored, screen, report)
			}
		}
	}
}
