package main

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/measure"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

const twoGPUProfile = `name: two
gpus: {count: 2, product: H100, source: test}
limits:
- {test: all_reduce, scope: intra, engine: nccl, memory: device, ranks: 2, bytes: 16MiB, at_least: 1, unit: GB/s, source: test}
`

// simulateProfileRun runs with a profile for gpuNodes.
func simulateProfileRun(flags string) simulation { return simulateRunBy(twoGPUProfile, flags) }

func simulateRunBy(profileText, flags string) simulation {
	return func(t *testing.T, c *simcluster.Cluster, path string) (string, error) {
		profile := filepath.Join(t.TempDir(), "two.yaml")
		clitest.WriteFile(t, profile, profileText)
		f := &runFlags{caseFlags: newCaseFlags()}
		cmd := f.newCommand()
		args := strings.Fields("--op all_reduce --sizes 16M -n 5 --output " + path + " --profile " + profile + " " + flags)
		if err := errors.Join(cmd.ParseFlags(args), f.loadProfile(io.Discard), f.resolve(cmd.Flags(), io.Discard)); err != nil {
			t.Fatal(err)
		}
		f.Freedom, f.profile.name = f.freedom(cmd.Flags()), "two"
		return onClock(t, func(ctx context.Context, out io.Writer) error {
			got, end := measure.Run(ctx, simulatedSetup(c), f.RunOptions)
			return f.show(out, io.Discard, got, end)
		})
	}
}

func TestARunSaysWhatItsProfileJudged(t *testing.T) {
	t.Parallel()
	onNode := func(edit func(*record.Topology)) func(*simcluster.Cluster) {
		return func(c *simcluster.Cluster) { editTopology(c, "gpu000", edit) }
	}
	oneGPU := func(c *simcluster.Cluster) { c.Ranks = 1 }
	hidden := onNode(func(t *record.Topology) { t.Hidden = []record.HiddenDevice{{Class: record.GPUs}} })
	masked := onNode(func(t *record.Topology) { t.GPUs = append(t.GPUs, t.GPUs...) })
	lost := onNode(func(t *record.Topology) { t.GPUs[1].Fault = record.GPULost })
	otherModel := onNode(func(t *record.Topology) { t.GPUs[0].Name = "NVIDIA L4" })
	noNCCL := func(c *simcluster.Cluster) { c.GPUs.NoNCCL = []int{0} }
	noLaunch := func(c *simcluster.Cluster) {
		c.Fail = func(simcluster.Command) error { return errors.New("refused") }
	}
	type changes []func(*simcluster.Cluster)
	missing := []string{"GPUs are missing on gpu000", "expected 2 × H100", "next check the kernel log"}
	for name, c := range map[string]struct {
		flags   string
		changes changes
		status  int
		texts   []string
	}{
		"healthy":               {"", nil, exitOK, []string{"meets all limits"}},
		"a GPU is missing":      {"", changes{oneGPU}, exitFound, missing},
		"a GPU does not answer": {"--min 9999", changes{lost}, exitFound, missing},
		"and nothing can run":   {"", changes{oneGPU, noLaunch}, exitFound, missing},
		"in a soak":             {"--soak 5s", changes{lost}, exitFound, missing},
		"another job has it":    {"", changes{oneGPU, hidden}, exitFail, []string{"each of 2 GPUs", "next give it all GPUs"}},
		"a variable hides it":   {"", changes{oneGPU, masked}, exitFail, []string{"each of 2 GPUs", "next give it all GPUs"}},
		"another model":         {"", changes{oneGPU, otherModel}, exitFail, []string{"NVIDIA L4", "busbw profile list"}},
		"no NCCL":               {"", changes{noNCCL}, exitFail, []string{"could be checked: gpu000", "next install NCCL", "not of NCCL"}},
		"flags":                 {"--engine native", nil, exitFail, []string{"a limit needs", "next busbw run --profile two"}},
	} {
		nodes := gpuNodes()
		nodes.Nodes = 1
		for _, change := range c.changes {
			change(nodes)
		}
		out, err := simulateProfileRun(c.flags)(t, nodes, filepath.Join(t.TempDir(), "in"))
		ending{out, statusOf(err)}.check(t, name, allWell, c.texts...)
		if statusOf(err) != c.status {
			t.Errorf("%s: status %d, expected %d: %v", name, statusOf(err), c.status, err)
		}
	}
}

func TestAReportOfRunsEndsAsTheWorstDid(t *testing.T) {
	t.Parallel()
	tooHigh := strings.Replace(twoGPUProfile, "at_least: 1,", "at_least: 9000,", 1)
	runs := []struct {
		simulation
		status int
	}{
		{simulateRun("--sizes 16M"), exitOK},
		{simulateProfileRun(""), exitOK},
		{simulateProfileRun("--engine native"), exitFail},
		{simulateRunBy(tooHigh, ""), exitFound},
		{simulateRunBy(tooHigh, "--soak 1s"), exitFound},
	}
	var paths []string
	for i, run := range runs {
		nodes := gpuNodes()
		nodes.Nodes, paths = 1, append(paths, filepath.Join(t.TempDir(), "in"))
		if out, err := run.simulation(t, nodes, paths[i]); statusOf(err) != run.status {
			t.Fatalf("run %d: %v, expected status %d\n%s", i, err, run.status, out)
		}
	}
	for i := range len(runs) * len(runs) {
		a, b := i/len(runs), i%len(runs)
		var out strings.Builder
		got := statusOf(renderFiles(&out, &out, []string{paths[a], paths[b]}, "table", false))
		if want := max(runs[a].status, runs[b].status); got != want {
			t.Errorf("runs %d and %d: status %d, expected %d\n%s", a, b, got, want, &out)
		}
	}
	easier := filepath.Join(t.TempDir(), "two.yaml")
	clitest.WriteFile(t, easier, twoGPUProfile)
	if out, errs, status := clitest.Run(t, "report", "--profile", easier, paths[3]); status != exitOK {
		t.Errorf("--profile does not replace the stored one: status %d\n%s%s", status, out, errs)
	}
}

func TestASoakShorterThanItsStartMeasuresOneRound(t *testing.T) {
	t.Parallel()
	out, err := simulateRun("--sizes 16M --soak 1ns")(t, gpuNodes(), filepath.Join(t.TempDir(), "in"))
	if err != nil || !strings.Contains(out, "1 round") {
		t.Errorf("%v\n%s", err, out)
	}
}

func shownRun(t *testing.T, flags string, results []record.Result) ending {
	f, _ := resolvedRun(t, flags)
	var out strings.Builder
	status := statusOf(f.show(&out, io.Discard, measure.Outcome{Results: results}, nil))
	return ending{out.String(), status}
}

func TestOnlyNativeResultsOnGPUsAreNoted(t *testing.T) {
	nodes := recordtest.HGXH100(2)
	inHost := recordtest.Modify(nodes.Run(record.NativeEngine), func(r *record.Result) { r.Memory = record.MemoryHost })
	for name, results := range map[string][]record.Result{
		"native": nodes.Run(record.NativeEngine), "nccl": nodes.Run(record.NCCLEngine), "host": inHost,
	} {
		if text := shownRun(t, "", results).text(); strings.Contains(text, "not of NCCL") != (name == "native") {
			t.Errorf("%s: %s", name, text)
		}
	}
}

// The ports carry 49.68 GB/s. A minimum that they could reach, or that another scope misses too, is not excused.
func TestAMinimumAboveTheLineRateLeadsToScope(t *testing.T) {
	for _, c := range []struct{ minimum, slowScope, next string }{
		{"300", "", "busbw run --local 2x2 --engine nccl --min 300 --scope intra,global"},
		{"49.7", "", "busbw run --local 2x2 --engine nccl --min 49.7 --scope intra,global"},
		{"49.6", "", "busbw check"},
		{"300", record.GlobalScope, "busbw check"},
		{"300", record.CrossScope, "busbw pairs --local 2x2"},
	} {
		results := recordtest.Modify(recordtest.HGXH100(2).Run(record.NCCLEngine), func(r *record.Result) {
			if r.Scope == c.slowScope {
				r.Seconds = []float64{2 * r.Seconds[0]}
			}
		})
		end := shownRun(t, "--engine nccl --scope intra,cross,global --min "+c.minimum, results)
		end.check(t, "--min "+c.minimum, hasFailed, "next "+c.next)
		if strings.Contains(end.text(), "line rate allows 49.68 GB/s per GPU") == (c.next == "busbw check") {
			t.Errorf("--min %s with a slow scope %q: %s", c.minimum, c.slowScope, end.text())
		}
	}
}
