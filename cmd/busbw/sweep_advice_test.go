package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure"
	"busbw/coordinator/measure/simcluster"
	"busbw/coordinator/measure/sweeptest"
	"busbw/reports/record"
	"busbw/reports/terminal"
	"busbw/reports/testkit/goldentest"
)

// tunableCluster has busbw's tuner plugin on every node, unless it lacks it on all.
type tunableCluster struct {
	*simcluster.Cluster
	lacksPlugin bool
}

func (c tunableCluster) NodeInfo(_ context.Context, m cluster.Member) (launch.NodeInfo, error) {
	return launch.NodeInfo{Host: m.Host, Tuner: !c.lacksPlugin}, nil
}

// plantedChoice returns the algorithm of a case and its made-up time. Left to itself, the simulated NCCL takes Tree up
// to 64 MiB and Ring above, although NVLSTree is the fastest from 32 to 256 MiB.
func plantedChoice(c simcluster.Command) (algorithm string, seconds float64) {
	size := 4 * c.Case.Count
	algorithm = "Tree"
	if size > 64<<20 {
		algorithm = "Ring"
	}
	for rule := range strings.Lines(c.Spec.Tuner) {
		var from, to int64
		if _, err := fmt.Sscanf(rule, "allreduce,%d,%d,nvls_tree", &from, &to); err == nil && from <= size && size <= to {
			algorithm = "NVLSTree"
		}
	}
	forced, _, _ := strings.Cut(strings.TrimPrefix(c.Spec.NCCL["NCCL_ALGO"], "allreduce:"), ";")
	algorithm = cmp.Or(forced, algorithm)
	model := map[string]struct{ latency, rate float64 }{
		"Tree": {60e-6, 115e9}, "NVLSTree": {100e-6, 155e9}, "Ring": {600e-6, 190e9},
	}[algorithm]
	if c.Spec.NCCL["NCCL_IB_QPS_PER_CONNECTION"] == "4" {
		model.rate *= 1.08
	}
	return algorithm, model.latency + float64(size)/model.rate
}

// plantedCost returns the made-up cost of an algorithm.
func plantedCost(algorithm string) *record.Cost {
	if algorithm == "NVLSTree" {
		return &record.Cost{Memory: record.NewMemoryUse(400<<20, 560<<20, 2<<30), StartupSeconds: 4.4}
	}
	return &record.Cost{Memory: record.NewMemoryUse(400<<20, 320<<20, 2<<30), StartupSeconds: 4.1}
}

// plantedSweep runs a sweep of planted times into ./sweep, and returns its screen without the progress.
func plantedSweep(t *testing.T, nodes int, args string) string {
	t.Chdir(t.TempDir())
	return plantedSweepHere(t, nodes, args+" --output sweep")
}

func plantedSweepHere(t *testing.T, nodes int, args string) string {
	return plantedSweepOn(t, tunableCluster{Cluster: simulatedH100s(nodes)}, args)
}

func plantedSweepOn(t *testing.T, c tunableCluster, args string) string {
	t.Setenv("COLUMNS", "80")
	t.Setenv("LC_ALL", "C.UTF-8")
	c.EditReply = func(command simcluster.Command, _ int, reply any) any {
		algorithm, seconds := plantedChoice(command)
		switch r := reply.(type) {
		case launch.CaseReply:
			r.Effective = map[string]string{record.NCCLAlgorithm: algorithm, record.NCCLProtocol: "Simple", record.NCCLVersion: "2.26.2"}
			maps.Copy(r.Effective, command.Spec.NCCL)
			return r
		case launch.PortsReply:
			r.Cost = plantedCost(algorithm)
			return r
		case launch.BatchReply:
			for i := range r.Seconds {
				r.Seconds[i] = seconds * (1 + 0.002*math.Sin(float64(len(c.Launches)-1))) // the first only asks for the GPUs' memory
			}
		}
		return reply
	}
	setup := measure.Setup{Errs: io.Discard, Gather: func(context.Context) (measure.Cluster, []cluster.Member, error) {
		return c, c.Workers(), nil
	}}
	return simulatedPage(t, func(_ *testing.T, screen *strings.Builder) error {
		f := &sweepFlags{caseFlags: newCaseFlags()}
		cmd := f.newCommand()
		err := cmd.ParseFlags(words(args + " -n 2 -w 1")[0])
		if f.Manifest.Seed = 1; f.resume != "" {
			err = cmp.Or(err, f.loadResumed(cmd.Flags()))
		}
		if err := cmp.Or(err, f.plan(cmd.Flags())); err != nil {
			return err
		}
		f.Margin = 0.02
		got, end := measure.Sweep(context.Background(), setup, f.SweepOptions)
		if got == nil {
			return end
		}
		return f.show(screen, screen, got, f.Margin, end)
	})
}

func textOfFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// The guide shows the screen without its first table, which a golden file holds. -samples renews both, and the sample page.
func TestSweepOfTheGuide(t *testing.T) {
	if testing.Short() {
		t.Skip("two sweeps of 16 nodes")
	}
	path := filepath.Join(top, "docs", "guide", "tune.md")
	guide := textOfFile(t, path)
	args := regexp.MustCompile(`(?m)^busbw sweep (.* --output sweep)$`).FindStringSubmatch(guide)[1]
	asInstalled := func(text string) string {
		dir, _ := os.Getwd()
		return regexp.MustCompile(` *# This busbw lacks.*\n`).ReplaceAllString(strings.ReplaceAll(text, dir, "/shared"), "")
	}
	var screen, page string
	for _, sizes := range []string{" -b 1K", ""} { // the default sizes, and the guide's
		t.Run("sizes"+sizes, func(t *testing.T) {
			screen = asInstalled(plantedSweep(t, 16, args+sizes))
			page = asInstalled(textOfFile(t, "sweep/report.html"))
			lines := strings.Split(strings.TrimSpace(screen), "\n")
			for _, line := range lines {
				if len(lines) > 50 || terminal.Width(line) > 80 {
					t.Fatalf("%d lines, one of %d columns:\n%s", len(lines), terminal.Width(line), screen)
				}
			}
			for _, want := range []string{
				`2\.26\.2 on 16 nodes`,
				`128 MiB +20[34]\S* +NCCL_ALGO=NVLSTree +27[56]\S* +\+3[45]\.\d %`, // 1306 µs against 966 µs
				`all_reduce +32 MiB to 256 MiB +16 nodes, 128 ranks +NVLSTree/Simple +\+1[89]\.\d %`,
				`ranks hang.\n +export NCCL_TUNER_PLUGIN=.*\n +export NCCL_TUNER_CONFIG_FILE=/shared/sweep/nccl_tuner.conf`,
				`\nspeed +NCCL_ALGO=NVLSTree against base: bandwidth 30[23]\.\d against 34[01]\.\d`,
				`\ncost +the advice needs 960 MiB instead of 720 MiB`,
				`largest loss: .*, which the tuner file avoids`,
				`\n\nadvice +use the tuner file.* 3[45]\.\d % .*128 MiB`,
			} {
				if !regexp.MustCompile(want).MatchString(screen) || strings.Count(screen, "export ") != 2 {
					t.Errorf("expected %s and two exports in\n%s", want, screen)
				}
			}
		})
	}
	keepPage(t, "sweep", simulatedNote, page, "<h1>use the tuner file", "<td>16 nodes, 128 ranks</td>", "2.26.2", "ranks hang", "chart sizes")
	trimmed := regexp.MustCompile(` +\n`).ReplaceAllString(screen, "\n")
	parts := regexp.MustCompile(`(?s)^(.*?\nbusbw in GB/s.*?\n)\n(.*)`).FindStringSubmatch(trimmed)
	if parts == nil {
		t.Fatalf("expected a table with a legend in\n%s", screen)
	}
	table, ending := parts[1], parts[2]
	golden := filepath.Join("testdata", "sweep_table.txt")
	if *samples {
		clitest.WriteFile(t, golden, strings.TrimRight(table, "\n"))
	}
	goldentest.Check(t, golden, []byte(table))
	sample := "```text\n" + ending + "```"
	if *samples {
		renewed := regexp.MustCompile("(?s)```text\n.*?```").ReplaceAllLiteralString(guide, sample)
		clitest.WriteFile(t, path, strings.TrimRight(renewed, "\n")) // WriteFile ends the last line
	} else if !strings.Contains(guide, sample) {
		t.Errorf("the guide's sample is stale (make demo renews it). The screen is\n%s", screen)
	}
}

// NVLSTree wins at every size. Release 0.4 confirmed its lines, and earlier ones confirmed nothing.
func TestStoredSweepsGetSafeAdvice(t *testing.T) {
	plantedSweep(t, 2, "--join 10.0.0.1 --secret-file key --engine nccl --env NCCL_ALGO=NVLSTree --sizes 64M,128M")
	confirmations, _ := filepath.Glob("sweep/confirm-*")
	if len(confirmations) != 1 || os.Rename(confirmations[0], "sweep/confirm-01") != nil {
		t.Fatalf("confirmations %q, expected one of the tuner file", confirmations)
	}
	manifest := textOfFile(t, "sweep/sweep.json")
	for confirms, want := range map[string]int{`"confirms": true,`: exitFail, "": exitOK} {
		clitest.WriteFile(t, "sweep/sweep.json", strings.Replace(manifest, `"confirms": true,`, confirms, 1))
		for _, format := range []string{"table", "md", "html"} {
			var out strings.Builder
			status := statusOf(showStored(&out, &out, "sweep", format))
			marked := regexp.MustCompile(`(?s)# NOT confirmed.*export NCCL_TUNER_PLUGIN`).MatchString(out.String())
			if status != want || !marked || strings.Contains(out.String(), "export NCCL_ALGO") {
				t.Errorf("%q as %s: exit %d, expected %d\n%.3000s", confirms, format, status, want, &out)
			}
		}
	}

	// A sweep of 0.3 is complete, and is shown without a cluster. One of 0.4 would have to measure its advice, and is refused.
	for release, confirms := range map[string]string{"133c6168": "", "0.4.0+9bd7c39f": `"confirms": true,`} {
		asStored := strings.NewReplacer(`"confirms": true,`, confirms, `"version": "`+version, `"version": "`+release)
		clitest.WriteFile(t, "sweep/sweep.json", asStored.Replace(manifest))
		s, err := sweeptest.Read("sweep")
		if err != nil {
			t.Fatal(err)
		}
		_, err = measure.Sweep(t.Context(), measure.Setup{}, measure.SweepOptions{Manifest: s.Manifest, Dir: s.Dir, Resume: true})
		var out strings.Builder
		status := statusOf(showStored(&out, &out, "sweep", "table"))
		if isComplete := confirms == ""; (err == nil) != isComplete || strings.Contains(out.String(), "--resume") != isComplete {
			t.Errorf("%s: %v; its report exits with %d:\n%s", release, err, status, &out)
		}
	}
}

// Four queue pairs are faster with any algorithm, but each forced algorithm loses more at one of the sizes.
func TestAGridFindsTheGainOfOneVariable(t *testing.T) {
	const cases = "--join 10.0.0.1 --secret-file key --engine nccl --sizes 64M,1G "
	const want = "use the printed shell lines for NCCL_IB_QPS_PER_CONNECTION=4"
	if screen := plantedSweep(t, 2, cases+"--env NCCL_ALGO=Ring,Tree --env NCCL_IB_QPS_PER_CONNECTION=4"); !strings.Contains(screen, want) {
		t.Errorf("expected %q in\n%s", want, screen)
	}
	for matrix, advice := range map[string]string{
		"matrix: {NCCL_ALGO: [Ring, Tree], NCCL_IB_QPS_PER_CONNECTION: [4]}": want,
		"matrix: {NCCL_ALGO: [NVLSTree], NCCL_BUFFSIZE: [8388608]}":          "use the tuner file",
		"{base: {NCCL_ALGO: Tree}, matrix: {NCCL_ALGO: [Ring]}}":             "use the printed shell lines for NCCL_ALGO=Ring",
	} {
		args := cases + "--matrix " + describeIn(t, matrix)
		if !strings.Contains(matrix, "], ") {
			args += " --sizes 16M -m 2" // Ring then loses overall, and -m rules out a tuner file
		}
		screen := plantedSweep(t, 2, args)
		next := regexp.MustCompile(`busbw sweep (.*)`).FindStringSubmatch(screen)
		if next == nil || strings.Contains(screen, "keep the") {
			t.Fatalf("%s: expected another sweep in\n%s", matrix, screen)
		}
		if screen = plantedSweepHere(t, 2, next[1]); !strings.Contains(screen, advice) {
			t.Errorf("%s: expected %q in\n%s", next[0], advice, screen)
		}
	}
}

// The lines name the operation, as in allreduce:Tree, so they differ from the setting that the stored launches had.
func TestResumedSweepConfirmsItsLines(t *testing.T) {
	want := "use the printed shell lines"
	plantedSweep(t, 2, "--join 10.0.0.1 --secret-file key --engine nccl --env NCCL_ALGO=Tree --sizes 96M,128M")
	if err := os.RemoveAll("sweep/confirm-01"); err != nil {
		t.Fatal(err)
	}
	screen := plantedSweepHere(t, 2, "--resume sweep")
	if !strings.Contains(screen, want) || strings.Contains(screen, "NOT confirmed") {
		t.Errorf("expected %q in\n%s", want, screen)
	}
}

// Tree wins at both sizes. The simulated NCCL follows no rule for them, as if it had not loaded the plugin.
func TestLinesReplaceAnUnusableTunerFile(t *testing.T) {
	want := regexp.MustCompile(`(?s)export NCCL_ALGO.*use the printed shell lines.*risk: sizes below 96 MiB and above 128 MiB`)
	for _, lacksPlugin := range []bool{false, true} {
		t.Chdir(t.TempDir())
		screen := plantedSweepOn(t, tunableCluster{simulatedH100s(2), lacksPlugin},
			"--join 10.0.0.1 --secret-file key --engine nccl --env NCCL_ALGO=Tree --sizes 96M,128M --output sweep")
		tried, _ := filepath.Glob("sweep/confirm-tuner-*")
		if !want.MatchString(screen) || len(tried) != 1 {
			t.Fatalf("lacks the plugin: %t; tried %q\n%s", lacksPlugin, tried, screen)
		}
		var stored strings.Builder // as release 0.9 left it, which measured only the lines
		err := cmp.Or(os.RemoveAll(tried[0]), showStored(&stored, &stored, "sweep", "table"))
		if err != nil || !want.MatchString(stored.String()) {
			t.Errorf("%v\n%s", err, &stored)
		}
	}
}
