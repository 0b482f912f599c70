package main

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/profile"
)

func importFiles(out, errs io.Writer, files []string, format, output string, p *profile.Profile) error {
	return (&reportFlags{format: format, output: output, loadedProfile: p}).runImport(out, errs, files)
}

func renderFiles(out, errs io.Writer, files []string, format string, plot bool) error {
	return renderWithProfile(out, errs, files, format, plot, nil)
}

func renderWithProfile(out, errs io.Writer, files []string, format string, plot bool, p *profile.Profile) error {
	return (&reportFlags{format: format, plot: plot, loadedProfile: p}).run(out, errs, files)
}

// A shape is a way to put the one faulty input among healthy ones. It writes the text as name in dir.
type shape struct {
	hide func(t *testing.T, dir, name, text string)
	// The exit status where a directory is a set of results, and where it is a tree of nodes.
	ofSet, ofTree int
}

func shapes() map[string]shape {
	write := func(t *testing.T, dir, name, text string) {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	link := func(t *testing.T, dir, name, text string) {
		elsewhere := t.TempDir()
		if text != "" {
			write(t, elsewhere, "target", text)
		}
		must(t, os.Symlink(filepath.Join(elsewhere, "target"), filepath.Join(dir, name)))
	}
	return map[string]shape{
		"flat":        {write, exitFound, exitFound},
		"linked file": {link, exitFound, exitFound},
		"lost link":   {func(t *testing.T, dir, name, _ string) { link(t, dir, name, "") }, exitFail, exitFail},
		"hidden file": {func(t *testing.T, dir, name, text string) { write(t, dir, "."+name, text) }, exitOK, exitOK},
		"README":      {func(t *testing.T, dir, _, text string) { write(t, dir, "README.md", text) }, exitOK, exitFound},
		"compressed": {func(t *testing.T, dir, name, text string) {
			var packed bytes.Buffer
			z := gzip.NewWriter(&packed)
			_, err := io.WriteString(z, text)
			must(t, errors.Join(err, z.Close()))
			write(t, dir, name+".gz", packed.String())
		}, exitFound, exitFound},
		"beside an archive and an empty file": {func(t *testing.T, dir, name, text string) {
			write(t, dir, name, text)
			write(t, dir, "old.zip", zipOf(t, "run.sh", "#!/bin/sh\n"))
			write(t, dir, "job.err", "")
		}, exitFound, exitFound},
		"subdirectories": {func(t *testing.T, dir, name, text string) {
			write(t, dir, name, text)
			files, err := os.ReadDir(dir)
			must(t, err)
			for _, f := range files {
				below := filepath.Join(dir, strings.TrimSuffix(f.Name(), ".txt"))
				must(t, errors.Join(os.Mkdir(below, 0o755), os.Rename(filepath.Join(dir, f.Name()), filepath.Join(below, f.Name()))))
			}
		}, exitFound, exitFound},
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func portOutput(state, physical string) string {
	return "CA 'mlx5_0'\n\tCA type: MT4129\n\tNumber of ports: 1\n\tPort 1:\n\t\tState: " + state + "\n\t\tPhysical state: " + physical +
		"\n\t\tRate: 400\n\t\tBase lid: 5\n\t\tSM lid: 1\n\t\tLink layer: InfiniBand\n"
}

// runHere runs a command line in this process.
func runHere(t *testing.T, line string) (out, errs string, status int) {
	t.Helper()
	var stdout, stderr strings.Builder
	root := rootCommand()
	root.SetArgs(strings.Fields(line))
	root.SetOut(&stdout)
	root.SetErr(&stderr)
	err := root.Execute()
	if status = statusOf(err); errors.As(err, new(usageError)) {
		status = exitUsage
	}
	return stdout.String(), fmt.Sprint(&stderr, err), status
}

// fleetOfFiles is a kind of input, with the commands that read it.
type fleetOfFiles struct {
	healthy func(node, partner string) string
	faulty  string
	isSet   bool
	// Commands that judge have "". The others give no verdict, and print this mark if they have read the fault.
	commands map[string]string
}

func fleetsOfFiles() map[string]fleetOfFiles {
	log := func(a, b string) string {
		return strings.NewReplacer(" on a ", " on "+a+" ", " on b ", " on "+b+" ").Replace(logPassed)
	}
	crashed := log("gpu1", "gpu2") + "srun: error: gpu2: task 1: Segmentation fault (core dumped)\n"
	wrong := strings.NewReplacer("10.00 0", "10.00 7", "0 OK", "2 FAILED").Replace(log("gpu1", "gpu2"))
	matrix := func(link string) string {
		return "\tGPU0\tGPU1\tCPU Affinity\nGPU0\t X \t" + link + "\t0-7\nGPU1\t" + link + "\t X \t0-7\n"
	}
	fabric := func(node string) string {
		return "Switch: 0x00000000000000b1 leaf1:\n   7    " + node[3:] + "[  ] ==( 4X 53.125 Gbps Active/  LinkUp)==>  1" + node[3:] +
			"    1[  ] \"" + node + " HCA-1\" ( )\n"
	}
	return map[string]fleetOfFiles{
		"logs": {log, crashed, true, map[string]string{
			"report DIR": "", "import DIR": "", "results show DIR": "", "report DIR -o OUT": "", "report --min 1 DIR": "",
			"compare GOOD DIR --fail-if slower=5%": "", "compare --baseline DIR GOOD": "from 9 launches",
			"plan --nodes 2 --like DIR": "a job failed", "profile learn DIR": "a job failed",
		}},
		"pair logs": {log, wrong, false, map[string]string{"pairs --min 1 --from DIR": ""}},
		"pair tables": {
			func(a, b string) string { return "node a,node b,GB/s\n" + a + "," + b + ",48\n" }, "node a,node b,GB/s\ngpu1,gpu2,FAILED\n", false,
			map[string]string{"pairs --min 45 --from DIR": "", "report --min 45 DIR": ""},
		},
		"ports": {
			func(_, _ string) string { return portOutput("Active", "LinkUp") }, portOutput("Down", "Polling"), false,
			map[string]string{"check --from DIR": "", "report DIR": ""},
		},
		"matrices": {func(_, _ string) string { return matrix("NV18") }, matrix("SYS"), false, map[string]string{"topo --from DIR": ""}},
		"cables":   {func(node, _ string) string { return fabric(node) }, fabric("gpu9"), false, map[string]string{"map --output OUT --from DIR": "gpu9"}},
	}
}

func (f fleetOfFiles) writeHealthy(t *testing.T) string {
	dir := t.TempDir()
	for i := 1; i <= 8; i++ {
		node := fmt.Sprint("gpu", i)
		clitest.WriteFile(t, filepath.Join(dir, node+".txt"), f.healthy(node, fmt.Sprint("gpu", i%8+1)))
	}
	return dir
}

func TestEveryCommandReadsEveryShape(t *testing.T) {
	for kind, f := range fleetsOfFiles() {
		good := f.writeHealthy(t)
		for name, s := range shapes() {
			dir, want := f.writeHealthy(t), s.ofTree
			if f.isSet {
				want = s.ofSet
			}
			s.hide(t, dir, "gpu9.txt", f.faulty)
			for command, mark := range f.commands {
				want := want
				if strings.HasPrefix(command, "report") {
					want = s.ofSet
				}
				line := strings.NewReplacer("DIR", dir, "GOOD", good, "OUT", filepath.Join(t.TempDir(), "out.jsonl")).Replace(command)
				out, errs, got := runHere(t, line)
				refuses := got == exitFail && strings.HasPrefix(command, "profile learn")
				if mark != "" && (got == exitOK || refuses) && strings.Contains(out+errs, mark) {
					got = exitFound
				}
				if got != want {
					t.Errorf("%s, %s: %s: status %d, expected %d\n%s%s", kind, name, command, got, want, out, errs)
				}
			}
		}
	}
}

func TestAnUnfinishedSweepPassesNowhere(t *testing.T) {
	parent := t.TempDir()
	dir := filepath.Join(parent, "monday")
	must(t, os.CopyFS(dir, os.DirFS("../../docs/examples/sweep")))
	if out, _, status := runHere(t, "report "+parent); status != exitOK || !strings.Contains(out, "NCCL_TUNER_PLUGIN") {
		t.Errorf("the whole sweep has status %d, or no advice:\n%s", status, out)
	}
	lost, _ := filepath.Glob(filepath.Join(dir, "02-*"))
	must(t, os.Remove(lost[0]))
	for _, command := range []string{"report", "import", "results show", "profile learn"} {
		for _, arg := range []string{dir, parent} {
			if _, _, status := runHere(t, command+" "+arg); status != exitFail {
				t.Errorf("%s %s: status %d", command, arg, status)
			}
		}
	}
}

func TestReportRecognizesEachInput(t *testing.T) {
	table, err := os.ReadFile("../../docs/examples/pairs.txt")
	must(t, err)
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"a.log": logPassed, "pairs.txt": string(table), "up.txt": portOutput("Active", "LinkUp"), "down.txt": portOutput("Down", "Polling"),
		"empty.txt": "", "nccl.log": "a:7:8 [0] NCCL INFO Bootstrap : Using eth0:10.0.0.1<0>\n",
		"job.env":     "export NCCL_MIN_CTAS=2\nexport NCCL_P2P_LEVEL=5\n",
		"mixed/a.log": logPassed, "mixed/down.txt": portOutput("Down", "Polling"),
		"deep/up.txt": portOutput("Active", "LinkUp"), "deep/x/y/a.log": logHeader,
		"packed/gpu1.txt": portOutput("Active", "LinkUp"), "packed/gpu2.zip": "PK\x03\x04 and so on",
	} {
		clitest.WriteFile(t, name, text)
	}
	for _, c := range []struct {
		line   string
		status int
		says   string
	}{
		{"report pairs.txt", exitFound, "simulated-4"},
		{"report up.txt", exitOK, "passed"},
		{"report --format json down.txt", exitFound, `"statuses"`},
		{"report up.txt down.txt empty.txt", exitFound, "unverified: empty"},
		{"check --from up.txt down.txt", exitFound, "failed: down"},
		{"report a.log down.txt", exitFound, "==> tool output"},
		{"report pairs.txt up.txt", exitFound, "(simulated-4)"},
		{"report a.log nccl.log", exitOK, "nccl.log (no results)"},
		{"report a.log job.env", exitOK, "job.env (no results)"},
		{"report --format json a.log down.txt", exitFound, "FAIL"},
		{"report --format csv pairs.txt", exitUsage, "junit"},
		{"report --min 45 up.txt", exitUsage, "pairs of nodes"},
		{"report --min 45 a.log", exitFound, "45"},
		{"report mixed", exitFound, "mlx5_0"},
		{"report deep", exitFound, "hung"},
		{"report packed", exitFail, "gpu2.zip"},
		{"check --from packed", exitFail, "unverified: gpu2"},
		{"report a.log up.txt -o some.jsonl", exitOK, "not the pair tables and the tool output"},
		{"report a.log -o results/3f2a.jsonl", exitOK, "2 results kept"},
		{"report 3f2", exitOK, "reading results/3f2a.jsonl"},
		{"report 4f2", exitFail, "no such file"},
	} {
		if out, errs, status := runHere(t, c.line); status != c.status || !strings.Contains(out+errs, c.says) {
			t.Errorf("%s: status %d, expected %d and %q in\n%s%s", c.line, status, c.status, c.says, out, errs)
		}
	}
	cmd, out, _ := clitest.Command(t, "report", "-")
	cmd.Stdin = bytes.NewReader(table)
	if status := clitest.ExitCode(cmd.Run()); status != exitFound || !strings.Contains(out.String(), "simulated-4") {
		t.Errorf("a table in a pipe has status %d:\n%s", status, out)
	}
}

func TestMapNamesNodesAfterDirectories(t *testing.T) {
	for path, want := range map[string]string{
		"gpu1/lldp.txt": "gpu1", "gpu1/mlxlink-mlx5_0.txt": "gpu1-mlx5_0", "lldp/gpu1.txt": "gpu1", "castor/neighbors.txt": "castor",
	} {
		if got := nameOfText(path, true); got != want {
			t.Errorf("%s: %s, expected %s", path, got, want)
		}
	}
}

func TestOnlyNodesAreUnverifiedInSavedOutput(t *testing.T) {
	for extra, unverified := range map[string]string{
		"README.md": "", "collect.sh": "", "gpu1/empty/": "", "gpu3/": "gpu3", "gpu3.txt": "gpu3", "gpu3/ibstat.txt": "gpu3",
	} {
		dir := t.TempDir()
		write := func(name, text string) {
			parent, file := filepath.Split(name)
			must(t, os.MkdirAll(filepath.Join(dir, parent), 0o755))
			if file != "" {
				clitest.WriteFile(t, filepath.Join(dir, name), text)
			}
		}
		write("gpu1/ibstat.txt", portOutput("Active", "LinkUp"))
		write("gpu2/ibstat.txt", portOutput("Active", "LinkUp"))
		write(extra, "Collected on Monday.")
		want := exitOK
		if unverified != "" {
			want = exitFail
		}
		for _, command := range []string{"check --from ", "report "} {
			out, errs, status := runHere(t, command+dir)
			if status != want || strings.Contains(out, "unverified: "+unverified) != (unverified != "") {
				t.Errorf("%swith %s: exit %d, expected %d\n%s%s", command, extra, status, want, out, errs)
			}
		}
	}
}

func TestASweepThatHasNotMeasuredItsAdvicePassesNowhere(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "sweep")
	must(t, os.CopyFS(dir, os.DirFS(filepath.Join(top, "docs", "examples", "sweep"))))
	confirmations, _ := filepath.Glob(filepath.Join(dir, "confirm-*"))
	for _, want := range []int{exitOK, exitFail} {
		for _, command := range []string{"report ", "report --format csv ", "import ", "results show "} {
			if out, errs, status := runHere(t, command+dir); status != want || strings.Contains(out, "all files:") {
				t.Errorf("%s: exit %d, expected %d\n%.2000s%s", command, status, want, out, errs)
			}
		}
		must(t, os.RemoveAll(confirmations[0]))
	}
}
