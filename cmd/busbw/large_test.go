package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"busbw/coordinator/launch"
	"busbw/coordinator/measure"
	"busbw/coordinator/measure/simcluster"
	"busbw/coordinator/pairs"
	"busbw/coordinator/pairs/parse"
	"busbw/coordinator/profile"
	"busbw/reports/hardware/findingid"
	"busbw/reports/inputs"
	"busbw/reports/record"
	"busbw/reports/store"
)

var large = flag.Bool("large", false, "run the TestLarge tests at their full size")

// logCost prints the time and the peak memory of this process so far, which include the simulated nodes.
func logCost(t *testing.T, after string) {
	t.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		t.Fatal(err)
	}
	t.Logf("after %s: %.0f s of CPU, peak memory %d MiB", after, time.Duration(u.Utime.Nano()+u.Stime.Nano()).Seconds(), u.Maxrss>>10)
}

// soakOn runs the guide's soak. Few iterations save the simulation's CPU time, and a pause takes the place of the others.
func soakOn(t *testing.T, nodes int, flags string) measure.Outcome {
	f, c := &runFlags{caseFlags: newCaseFlags()}, simulatedH100s(nodes)
	c.Done = func(command simcluster.Command, _ []int) {
		if command.Kind == launch.KindCase {
			time.Sleep(time.Second)
		}
	}
	cmd, args := f.newCommand(), "--join 10.0.0.1 --secret-file key --op all_reduce --sizes 8,256M -w 1 -n 22 "+flags
	if err := cmp.Or(cmd.ParseFlags(strings.Fields(args)), f.resolve(cmd.Flags(), io.Discard)); err != nil {
		t.Fatal(err)
	}
	out, err := measure.Run(t.Context(), simulatedSetup(c), f.RunOptions)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func TestLargeSoak(t *testing.T) {
	t.Parallel()
	nodes, length, file := 4, 8*time.Minute, filepath.Join(t.TempDir(), "day.jsonl.zst")
	if *large {
		nodes, length = 64, 24*time.Hour
	}
	simulatedPage(t, func(t *testing.T, screen *strings.Builder) error {
		first := soakOn(t, nodes, fmt.Sprint("--soak ", length, " --output ", file))
		rounds := first.Drift.Rounds
		logCost(t, fmt.Sprint(rounds, " rounds"))
		var errs strings.Builder
		err := renderFiles(screen, &errs, []string{file}, "table", false)
		if err != nil || errs.Len() > 0 || !strings.Contains(screen.String(), first.Drift.NoChangeText()) {
			t.Errorf("report of %d rounds: %v\n%s%s", rounds, err, &errs, screen)
		}
		logCost(t, "report")
		const perRound = 2*3 + 2 // sizes in each scope, and the directions of the pairs
		second := soakOn(t, nodes, "--soak 10s --resume "+file)
		if second.Drift.Rounds != rounds+1 || second.Stored.Records != perRound*(rounds+1) || second.Drift.Found() {
			t.Errorf("resumed after %d rounds: %s, %+v", rounds, second.Stored, second.Drift)
		}
		logCost(t, "--resume")
		return nil
	})
}

func TestLargeAcceptance(t *testing.T) {
	if testing.Short() {
		t.Skip("takes some seconds")
	}
	t.Parallel()
	const checks, reportBytes = 330, 223_000 // of an H100 node
	nodes, slow, dir := 6, 1, t.TempDir()
	if *large {
		nodes, slow = 2000, 20
	}
	c := simulatedH100s(nodes)
	c.SlowPorts = map[simcluster.Port]float64{}
	for i := range slow {
		c.SlowPorts[simcluster.Port{Node: 100*i + 5, Rail: i % 8}] = 0.42
	}
	evidence := []record.Evidence{{
		From:  "/sys/devices/pci0000:15/0000:15:01.0/0000:16:00.0/0000:17:00.0/0000:18:00.0/0000:19:00.0/0000:1a:00.0/current_link_speed",
		Value: "32.0 GT/s PCIe",
	}}
	for i := range nodes * checks {
		c.Findings = append(c.Findings, record.Finding{ID: findingid.PCIeLink, Verdict: record.Pass, Node: simcluster.Host(i / checks),
			Subject: fmt.Sprint("PCI bridge ", i%checks), Got: "32 GT/s x16", Want: "32 GT/s x16", Evidence: evidence})
	}
	simulatedPage(t, func(t *testing.T, _ *strings.Builder) (err error) {
		o := measure.AcceptOptions{PairTests: defaultPairTests(), Soak: 30 * time.Second, Out: dir, GPUBytes: measure.GPUCollectiveBytes}
		o.AdaptCommand = func(command string) string { return command }
		if o.Profile, err = profile.Builtin("hgx-h100-ndr"); err != nil {
			return err
		}
		got, err := measure.Accept(t.Context(), simulatedSetup(c), o)
		if err != nil {
			return err
		}
		if len(got.Quarantined()) != slow || len(got.Passing()) != nodes-slow {
			t.Errorf("%d nodes passed, and %v failed: %+v", len(got.Passing()), got.Quarantined(), got.Conclusion)
		}
		logCost(t, fmt.Sprintf("an acceptance of %.0f s (modelled)", got.Seconds))
		return nil
	})
	for name, least := range map[string]int{"report.json": nodes * reportBytes, "report.html": 1, "report.md": 1} {
		info, err := os.Stat(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		if info.Size() < int64(least) {
			t.Errorf("%s has %d bytes, expected at least %d", name, info.Size(), least)
		}
	}
	for _, name := range []string{"results.jsonl.zst", "pairs-nccl.jsonl.zst", store.SoakFile} {
		records, warnings, err := store.ReadFile(filepath.Join(dir, name))
		if err != nil || len(warnings) > 0 {
			t.Errorf("%s: %v, %q", name, err, warnings)
		}
		size := store.BudgetOf(records)
		t.Logf("%s: %d records, %.2f %% of the limit", name, len(records), 100*size.Used())
	}
	if err := os.WriteFile(filepath.Join(dir, store.SoakFile), []byte(`{"format":999}`), 0o600); err != nil { // report must not need it
		t.Fatal(err)
	}
	var page strings.Builder
	err := renderFiles(&page, t.Output(), []string{dir}, "md", false)
	if !errors.Is(err, errFound) || !strings.Contains(page.String(), fmt.Sprintf("%d of %d nodes failed", slow, nodes)) {
		t.Errorf("report: %v\n%.500s", err, &page)
	}
	logCost(t, "report")
	isWhole := func(table *pairs.Table) bool { return len(table.Nodes) == nodes }
	tree, err := inputs.Find([]string{dir}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if in, err := parse.Files(dir, tree.Files); err != nil || !slices.ContainsFunc(in.Tables, isWhole) {
		t.Errorf("pairs --from lacks the test of all nodes: %v", err)
	}
	logCost(t, "pairs --from")
}
