//go:build linux && cgo

package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure"
	"busbw/coordinator/measure/sweeptest"
	"busbw/reports/record"
)

// startWorkerWith starts a worker with one rank and more variables. It returns its gossip address and its log.
func startWorkerWith(t *testing.T, name, key, seed string, env ...string) (string, *launch.Tail) {
	t.Helper()
	args := []string{"worker", "--ranks", "1", "--name", name, "--secret-file", key, "--bind", "127.0.0.1:0"}
	if seed != "" {
		args = append(args, "--join", seed)
	}
	cmd, _, _ := clitest.Command(t, args...)
	log := &launch.Tail{}
	cmd.Env, cmd.Stdout, cmd.Stderr = append(cmd.Env, env...), log, log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	clitest.WaitForLog(t, log, ", gossip ")
	_, address, _ := strings.Cut(log.String(), ", gossip ")
	address, _, _ = strings.Cut(address, "\n")
	return address, log
}

// writeKey writes a key of one repeated digit to a new directory.
func writeKey(t *testing.T, digit string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(path, []byte(strings.Repeat(digit, 64)), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// runOn runs a short command on the two workers at seed. It returns its directory, all of its output and its exit code.
func runOn(t *testing.T, seed, key, args string, env ...string) (dir, output string, status int) {
	t.Helper()
	cmd, out, errs := clitest.Command(t, append(strings.Fields(args+" --nodes 2 --op all_reduce --scope global --sizes 64K -n 3 -w 1"),
		"--secret-file", key, "--bind", "127.0.0.1:0", "--join", seed)...)
	cmd.Env = append(cmd.Env, env...)
	status = clitest.ExitCode(cmd.Run())
	return cmd.Dir, errs.String() + out.String(), status
}

func wantAll(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(strings.Join(strings.Fields(text), " "), part) {
			t.Errorf("no %q in\n%s", part, text)
		}
	}
}

// The variables of workers apply beneath those of the job, on both engines, and --trusted-dirs refuses the job's files.
func TestWorkerVariables(t *testing.T) {
	if testing.Short() {
		t.Skip("six commands")
	}
	t.Parallel()
	if !onNCCL(t) {
		return
	}
	key, trusted := writeKey(t, "1"), t.TempDir()
	own := []string{"NCCL_ALGO=Tree", "NCCL_PROTO=LL", "BUSBW_TRUSTED_DIRS=" + trusted}
	seed, log := startWorkerWith(t, "a", key, "", append(own, "CUDA_VISIBLE_DEVICES=0")...)
	startWorkerWith(t, "b", key, seed, append(own, "CUDA_VISIBLE_DEVICES=1", "FI_PROVIDER=efa")...)

	dir, output, status := runOn(t, seed, key, "run --engine nccl", "NCCL_PROTO=Simple", "NCCL_DEBUG=WARN")
	if status != exitOK {
		t.Fatalf("exit %d: %s", status, output)
	}
	r := clitest.Results(t, dir)[0]
	if r.Effective[record.NCCLAlgorithm] != "Tree" || r.Effective[record.NCCLProtocol] != "Simple" || r.Config["NCCL_ALGO"] != "Tree" {
		t.Errorf("config %v took effect as %v", r.Config, r.Effective)
	}
	wantAll(t, output, "defaults set on all nodes: NCCL_ALGO=Tree by the worker's environment",
		"nodes differ: FI_PROVIDER=efa on b by the worker's environment; not set on a")
	wantAll(t, log.String(), `variables="NCCL_DEBUG=WARN NCCL_PROTO=Simple"`)
	stored, _ := filepath.Glob(filepath.Join(dir, "results", "*"))
	if _, output, status := runOn(t, seed, key, "run --engine nccl --resume "+stored[0], "NCCL_PROTO=Simple"); status != exitOK {
		t.Errorf("resumed: exit %d: %s", status, output)
	}

	for want, env := range map[string][]string{"tree": nil, "ring": {"NCCL_ALGO=Ring"}} {
		dir, output, status = runOn(t, seed, key, "run --memory host", env...)
		if status != exitOK || clitest.Results(t, dir)[0].Algorithm != want {
			t.Errorf("native with %q: exit %d, want %s: %s", env, status, want, output)
		}
		wantAll(t, output, "NCCL_PROTO=LL by the worker's environment, not applied by the native engine")
	}

	kept := writeKey(t, "2")
	_, output, status = runOn(t, seed, key, "run --engine nccl", "NCCL_DEBUG_FILE="+kept)
	if text, _ := os.ReadFile(kept); status != exitFail || len(text) != 64 {
		t.Errorf("exit %d, and the file has %q", status, text)
	}
	wantAll(t, output, "NCCL_DEBUG_FILE="+kept+" is refused", "--trusted-dirs "+trusted)
	_, output, status = runOn(t, seed, key, "run --engine nccl", "NCCL_DEBUG_FILE="+trusted+"/%p.log")
	if logs, _ := filepath.Glob(trusted + "/*.log"); status != exitOK || len(logs) != 2 {
		t.Errorf("exit %d, logs %q: %s", status, logs, output)
	}
}

// Each arm of a sweep gets its library, registration and plugin variables. A refused arm ends only itself.
func TestSweepOfLibraries(t *testing.T) {
	if testing.Short() {
		t.Skip("twelve launches")
	}
	t.Parallel()
	if !onNCCL(t) {
		return
	}
	key, trusted := writeKey(t, "1"), t.TempDir()
	for _, dir := range filepath.SplitList(os.Getenv("LD_LIBRARY_PATH")) {
		if library, err := os.ReadFile(filepath.Join(dir, "libnccl.so.2")); err == nil {
			clitest.WriteFile(t, trusted+"/libnccl.so.2", string(library))
		}
	}
	seed, _ := startWorkerWith(t, "a", key, "", "CUDA_VISIBLE_DEVICES=0", "BUSBW_TRUSTED_DIRS="+trusted)
	_, log := startWorkerWith(t, "b", key, seed, "CUDA_VISIBLE_DEVICES=1", "BUSBW_TRUSTED_DIRS="+trusted)
	matrix := filepath.Join(t.TempDir(), "matrix.yaml")
	clitest.WriteFile(t, matrix, "engine: nccl\nvariants: [{name: new, env: {library: "+trusted+"}}, {name: local, env: {register: local}}, "+
		"{name: efa, env: {FI_PROVIDER: efa}}, {name: elsewhere, env: {library: /opt/libnccl.so.2}}, {name: graph, env: {graphs: 2}}]")
	dir, output, status := runOn(t, seed, key, "sweep --aa 0 --launches 2 --output s --matrix "+matrix)
	s, err := sweeptest.Read(filepath.Join(dir, "s"))
	if status != exitOK || err != nil {
		t.Fatalf("exit %d, %v: %s", status, err, output)
	}
	for _, trial := range s.Trials() {
		r := trial.Results[0]
		got := []bool{r.Effective["nccl library"] == trusted+"/libnccl.so.2", r.Engine == record.NCCLLocal, r.Config["FI_PROVIDER"] == "efa",
			strings.Contains(r.Error, "--trusted-dirs"), r.GraphLaunches == 2}
		for i, name := range []string{"new", "local", "efa", "elsewhere", "graph"} {
			if got[i] != (trial.Name == name) || len(r.Seconds) == 0 && trial.Name != "elsewhere" {
				t.Errorf("%s: what only %s should have: %+v", trial.Name, name, r)
			}
		}
	}
	wantAll(t, log.String(), "FI_PROVIDER=efa")
	tuning, err := s.Compare(0.02)
	if err != nil {
		t.Fatal(err)
	}
	for _, arm := range tuning.Settings {
		if arm.Name != "elsewhere" && (arm.Launches != 2 || arm.Inert || arm.Unheard != nil) {
			t.Errorf("this arm could not win: %+v", arm)
		}
	}

	dir, output, _ = runOn(t, seed, key, "sweep --aa 0 --launches 2 --env NCCL_PROTO=LL --output s")
	if m, err := measure.ReadManifest(filepath.Join(dir, "s")); err != nil || m.Engine != record.NCCLEngine {
		t.Errorf("a sweep on GPUs did not choose NCCL: %v\n%s", err, output)
	}
}

// The key of two running workers is replaced one worker at a time. After each step they measure together.
func TestKeyRotation(t *testing.T) {
	if testing.Short() {
		t.Skip("workers read their keys every five seconds")
	}
	t.Parallel()
	old, next := writeKey(t, "1"), writeKey(t, "2")
	keys := []string{writeKey(t, "1"), writeKey(t, "1")}
	seed, logA := startWorkerWith(t, "a", keys[0], "")
	_, logB := startWorkerWith(t, "b", keys[1], seed)
	logs := []*launch.Tail{logA, logB}
	accept := func(key string) error { return os.Link(next, key+".accept-new") }
	use := func(key string) error {
		return errors.Join(os.Link(key, key+".accept-old"), os.Rename(key+".accept-new", key))
	}
	retire := func(key string) error { return os.Remove(key + ".accept-old") }
	for _, step := range []struct {
		do      func(string) error
		workers []int
		logged  string
	}{
		{accept, []int{0, 1}, "accepted=2 switched=false"},
		{use, []int{0}, "accepted=2 switched=true"},
		{use, []int{1}, "accepted=2 switched=true"},
		{retire, []int{0, 1}, "accepted=1 switched=false"},
	} {
		for _, w := range step.workers {
			if err := step.do(keys[w]); err != nil {
				t.Fatal(err)
			}
		}
		for _, w := range step.workers {
			clitest.WaitForLog(t, logs[w], step.logged)
		}
		if _, output, status := runOn(t, seed, keys[1], "run"); status != exitOK {
			t.Fatalf("after %s on %v: exit %d: %s", step.logged, step.workers, status, output)
		}
	}
	if _, output, status := runOn(t, seed, old, "run"); status != exitFail || !strings.Contains(output, "different secret") {
		t.Errorf("the old key: exit %d: %s", status, output)
	}
	if slices.ContainsFunc(logs, func(l *launch.Tail) bool { return strings.Contains(l.String(), "member lost") }) {
		t.Errorf("a member was lost:\n%s\n%s", logA, logB)
	}
}
