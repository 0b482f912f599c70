package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/measure/sweeptest"
	"busbw/reports/compare"
	"busbw/reports/store"
)

// TestSweep has a slow variant (sockets instead of shared memory) and an ineffective one (a channel limit above the
// channels in use).
func TestSweep(t *testing.T) {
	if testing.Short() {
		t.Skip("18 launches take a while")
	}
	cmd, out, errs := clitest.Command(t, "sweep", "--local", "1x2", "--op", "broadcast", "--scope", "intra", "--sizes", "64K", "-n", "200", "-w", "20", "--launches", "6", "--aa", "0",
		"--matrix", "m.yaml", "--file", "slow=slow.env", "--format", "json", "--output", "sweep", "--seed", "7")
	for name, text := range map[string]string{"m.yaml": "variants: [{name: inert, env: {NCCL_MAX_CTAS: 32}}]\n", "slow.env": "-x NCCL_SHM_DISABLE=1 -x PATH\n"} {
		if err := os.WriteFile(filepath.Join(cmd.Dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := cmd.Run(); clitest.ExitCode(err) != exitOK {
		t.Fatalf("exit %d\n%s\n%s", clitest.ExitCode(err), out, errs)
	}
	judge := func(text []byte) {
		t.Helper()
		var got compare.Tuning
		if err := json.Unmarshal(text, &got); err != nil {
			t.Fatalf("%v\n%s", err, text)
		}
		if len(got.Settings) != 3 || !got.Settings[1].Inert || got.Settings[2].Inert || !strings.Contains(strings.Join(got.Settings[2].Effects, ";"), "link memory → tcp") {
			t.Errorf("settings %+v; want one without effect and one that changed the link", got.Settings)
		}
		if len(got.Bands) != 1 || got.Bands[0].Winner != 0 || len(got.One) != 1 || got.One[0].Setting != 0 {
			t.Fatalf("%+v; want the base to stay", got)
		}
		for _, e := range got.Bands[0].Entries {
			if e.Setting == 2 && (e.Verdict == compare.Faster || e.P == nil || e.Change == nil) { // significance depends on the machine's load
				t.Errorf("setting %d: %s with p = %v, %v; want it judged, and no faster", e.Setting, e.Verdict, e.P, e.Change)
			}
			if e.Launches != 6 {
				t.Errorf("setting %d has %d launches", e.Setting, e.Launches)
			}
		}
	}
	judge(out.Bytes())
	files, _ := filepath.Glob(filepath.Join(cmd.Dir, "sweep", "*.jsonl.zst"))
	if len(files) != 3 {
		t.Fatalf("%q; want a file for each setting, and none for A/A with --aa 0", files)
	}

	// busbw results shows the sweep by any of its names, both finished and with a launch missing.
	show := func(status int, want, format string, names ...string) {
		t.Helper()
		for _, name := range names {
			show, out, errs := clitest.Command(t, "results", "show", "--dir", ".", name, "--format", format)
			show.Dir = cmd.Dir
			if err := show.Run(); clitest.ExitCode(err) != status || !strings.Contains(errs.String(), want) {
				t.Fatalf("results show %s: exit %d, want %q\n%s\n%s", name, clitest.ExitCode(err), want, out, errs)
			}
			if format == "json" {
				judge(out.Bytes())
			}
		}
	}
	show(exitOK, "all 18 launches saved", "json", "sweep", "sw", "./sweep/")
	show(exitOK, "", "csv", "sweep")

	// --resume repeats a missing launch with the original flags. After that it has nothing to do.
	loseLaunch(t, files[2])
	show(exitFail, "17 of 18 launches saved; continue with busbw sweep --resume sweep", "table", "sweep")
	again, out, errs := clitest.Command(t, "sweep", "--resume", "sweep", "--format", "json")
	again.Dir = cmd.Dir
	if err := again.Run(); clitest.ExitCode(err) != exitOK || strings.Count(errs.String(), "\nlaunch ") != 1 {
		t.Fatalf("resume: exit %d\n%s\n%s", clitest.ExitCode(err), out, errs)
	}
	judge(out.Bytes())
	again, out, errs = clitest.Command(t, "sweep", "--resume", "sweep")
	again.Dir = cmd.Dir
	if err := again.Run(); clitest.ExitCode(err) != exitOK || strings.Contains(errs.String(), "; about ") ||
		!strings.Contains(out.String(), "BEST OTHER SETTING") {
		t.Errorf("resume of a finished sweep: exit %d\n%s\n%s", clitest.ExitCode(err), out, errs)
	}
	cmp, out, errs := clitest.Command(t, "compare", "base="+files[0], "slow="+files[2])
	cmp.Dir = cmd.Dir
	if err := cmp.Run(); clitest.ExitCode(err) != exitOK || !strings.Contains(out.String(), "NCCL_SHM_DISABLE: 0 → 1") ||
		!strings.Contains(out.String(), "slow: 1 ") || strings.Contains(out.String(), "1 faster") || strings.Contains(out.String(), "a change in the machine would look the same") {
		t.Errorf("compare: exit %d\n%s\n%s", clitest.ExitCode(err), out, errs)
	}
}

// loseLaunch takes the last launch out of a results file.
func loseLaunch(t *testing.T, path string) {
	t.Helper()
	all, _, err := store.ReadFile(path)
	if err != nil || len(all) < 2 {
		t.Fatalf("%d results, %v", len(all), err)
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	w, err := store.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range all[:len(all)-1] {
		if err := w.Write(r); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestSweepBudget(t *testing.T) {
	t.Parallel()
	cmd, out, errs := clitest.Command(t, "sweep", "--local", "1x2", "--scope", "intra", "--sizes", "8", "-n", "10", "--aa", "1", "--env", "NCCL_MIN_CTAS=2", "--budget", "1ms")
	if err := cmd.Run(); clitest.ExitCode(err) != exitFail || !strings.Contains(errs.String(), "is too short") ||
		!strings.Contains(errs.String(), "--resume") && !strings.Contains(errs.String(), "saved in results") {
		t.Errorf("exit %d\n%s\n%s", clitest.ExitCode(err), out, errs)
	}
}

// timeout(1) signals a process and then its group, which counts as one interrupt. The sweep still prints its
// results and how to resume, and the resumed sweep mentions the budget.
func TestSweepInterrupted(t *testing.T) {
	if testing.Short() {
		t.Skip("launches take a while")
	}
	t.Parallel()
	cmd, out, errs := clitest.Command(t, "sweep", "--local", "1x2", "--scope", "intra", "--sizes", "8",
		"-n", "10", "--aa", "1", "--env", "NCCL_MIN_CTAS=2", "--budget", "10m", "--output", "s")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(20 * time.Millisecond) {
		if _, err := os.Stat(filepath.Join(cmd.Dir, "s", "aa.jsonl.zst")); err == nil {
			break
		}
		if time.Now().After(deadline) {
			cmd.Process.Kill()
			t.Fatalf("no launch began\n%s\n%s", out, errs)
		}
	}
	for range 3 {
		if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		time.Sleep(20 * time.Millisecond)
	}
	if err := cmd.Wait(); clitest.ExitCode(err) != exitFail || !strings.Contains(errs.String(), "interrupted: continue with busbw sweep --resume s") {
		t.Fatalf("exit %d\n%s\n%s", clitest.ExitCode(err), out, errs)
	}
	again, out, errs := clitest.Command(t, "sweep", "--resume", "s")
	again.Dir = cmd.Dir
	if err := again.Run(); clitest.ExitCode(err) != exitOK || !strings.Contains(errs.String(), "the sweep began with --budget 10m0s") {
		t.Errorf("exit %d\n%s\n%s", clitest.ExitCode(err), out, errs)
	}
}

// The baseline runs auto's choice, whatever algorithm the previous variant set.
func TestSweepKeepsTheBasesAlgorithm(t *testing.T) {
	if testing.Short() {
		t.Skip("launches take a while")
	}
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "s")
	args := strings.Fields("sweep --env NCCL_ALGO=Ring,Tree --local 1x2 --sizes 64K -n 5 -w 1 --launches 2 --aa 1 --seed 1 --output")
	if out, errs, status := clitest.Run(t, append(args, dir)...); status != exitOK {
		t.Fatalf("exit %d\n%s%s", status, out, errs)
	}
	s, err := sweeptest.Read(dir)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, trial := range s.Trials() {
		for _, r := range trial.Results {
			got = append(got, r.Algorithm)
		}
	}
	if want := "direct direct ring ring tree tree"; strings.Join(got, " ") != want {
		t.Errorf("%v, want %s", got, want)
	}
}
