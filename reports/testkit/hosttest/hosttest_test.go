package hosttest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"busbw/rdma/verbstest"
)

// directoryVariable makes the test binary isolate itself, and hide this directory too.
const directoryVariable = "BUSBW_TEST_HIDE"

func TestMain(m *testing.M) {
	if dir := os.Getenv(directoryVariable); dir != "" {
		Isolate(m, func() []string { return append(Machine(), dir) })
	}
	m.Run()
}

func run(command []string, env ...string) (out string, code int) {
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Env = slices.Concat(os.Environ(), []string{stateVariable + "="}, env)
	text, _ := cmd.CombinedOutput()
	return string(text), cmd.ProcessState.ExitCode()
}

func TestIsolate(t *testing.T) {
	const kept, passed = "lib/libother.so.1", 42
	files := []string{kept, ".nccl.conf", "lib/libcuda.so.1", "lib/libnvidia-ml.so.1", "lib/libnccl.so.2", "cluster/worker.yaml"}
	variables := []string{"BUSBW_JOIN=gpu-01", "NCCL_DEBUG=INFO", "SLURMD_NODENAME=gpu-01", "SLURM_STEP_ID=0", "CUDA_VISIBLE_DEVICES=1"}
	readable := func(home string) []string {
		return slices.DeleteFunc(slices.Clone(files), func(name string) bool {
			_, err := os.ReadFile(filepath.Join(home, name))
			return err != nil
		})
	}
	if os.Getenv(directoryVariable) != "" {
		set := slices.DeleteFunc(variables, func(v string) bool { return !slices.Contains(os.Environ(), v) })
		if got := readable(os.Getenv("HOME")); !slices.Equal(got, []string{kept}) || len(set) > 0 {
			t.Fatalf("readable: %q; set: %q", got, set)
		}
		os.Exit(passed) // which also shows that a failure's exit code would arrive
	}
	verbstest.NeedNamespace(t)
	home := t.TempDir()
	for _, name := range files {
		path := filepath.Join(home, name)
		if os.MkdirAll(filepath.Dir(path), 0o700) != nil || os.WriteFile(path, nil, 0o600) != nil {
			t.Fatal("cannot write", path)
		}
	}
	env := []string{"HOME=" + home, "LD_LIBRARY_PATH=" + home + "/lib", directoryVariable + "=" + home + "/cluster"}
	if out, code := run([]string{os.Args[0], "-test.run=^TestIsolate$"}, slices.Concat(env, variables)...); code != passed {
		t.Errorf("exit code %d:\n%s", code, out)
	}
	if got := readable(home); !slices.Equal(got, files) {
		t.Errorf("outside the namespace, only %q are left", got)
	}
}

func TestNothingRunsUnlessIsolated(t *testing.T) {
	command := []string{"../../../.ci/count-skips", os.Args[0], "-test.v", "-test.run=^TestIsolate$"}
	tooLong := directoryVariable + "=/" + strings.Repeat("x", 5000)
	names, _ := run([]string{os.Args[0], "-test.list=^Test"})
	ownTests := fmt.Sprintf(`\nskipped %[1]d tests: namespaces .* \(%[1]d\)\n`, len(strings.Fields(names)))
	lastLine := regexp.MustCompile(ownTests + `The busbw program was NOT TESTED: namespaces .* sysctl .* --cap-add .*\n$`)
	if out, code := run(command, tooLong, "CI="); code != 0 || strings.Contains(out, "=== RUN") || !lastLine.MatchString(out) {
		t.Errorf("exit code %d:\n%s", code, out)
	}
	if out, code := run(command, tooLong, "CI=true"); code != 1 || strings.Contains(out, "=== RUN") {
		t.Errorf("in CI, exit code %d:\n%s", code, out)
	}
	out, code := run(command[1:], tooLong, "CI=", "BUSBW_TEST_SKIPS=")
	if code != 1 || strings.Contains(out, "=== RUN") || !strings.Contains(out, allowNamespaces) {
		t.Errorf("under plain go test, exit code %d:\n%s", code, out)
	}
}

func TestFirstHazard(t *testing.T) {
	const cuda, nvml, nccl, rccl = "/lib/libcuda.so.1", "/lib/libnvidia-ml.so.1", "/lib/libnccl.so.2", "/lib/librccl.so.1"
	for _, c := range []struct {
		name   string
		paths  []string
		hasGPU bool
		want   string
	}{
		{"a CUDA container without GPUs", []string{cuda, nvml, nccl}, false, ""},
		{"a laptop with AMD graphics", []string{"/dev/kfd", nccl}, false, ""},
		{"a ROCm container without GPUs", []string{rccl}, true, ""},
		{"AMD GPUs with RCCL", []string{"/dev/kfd", rccl}, false, rccl},
		{"a GPU whose kernel module is not loaded yet", []string{nvml}, true, nvml},
		{"a GPU", []string{"/dev/kfd", "/dev/nvidia0", cuda}, false, "/dev/nvidia0"},
		{"a cluster", []string{nccl, "/etc/busbw"}, false, "/etc/busbw"},
		{"settings", []string{"/etc/nccl.conf"}, false, "/etc/nccl.conf"},
	} {
		if got := firstHazard(c.paths, c.hasGPU); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

func TestHasNVIDIAGPU(t *testing.T) {
	onBus := func(vendor, class string) fstest.MapFS {
		const dir = "sys/bus/pci/devices/0000:01:00.0/"
		return fstest.MapFS{dir + "vendor": {Data: []byte(vendor + "\n")}, dir + "class": {Data: []byte(class + "\n")}}
	}
	for name, c := range map[string]struct {
		root fstest.MapFS
		want bool
	}{
		"an H100":           {onBus("0x10de", "0x030200"), true},
		"a bridge of Grace": {onBus("0x10de", "0x060400"), false},
		"AMD graphics":      {onBus("0x1002", "0x030000"), false},
		"WSL":               {fstest.MapFS{"dev/dxg": {}}, true},
		"Jetson":            {fstest.MapFS{"dev/nvmap": {}}, true},
	} {
		if got := hasNVIDIAGPU(c.root); got != c.want {
			t.Errorf("%s: %t, want %t", name, got, c.want)
		}
	}
}

// In a user namespace without a mapping, no further namespace can be made.
func TestLibraryAloneSkipsNothing(t *testing.T) {
	if os.Getenv(directoryVariable) != "" {
		t.Run("without RCCL", func(t *testing.T) { NeedNoLibrary(t, "rccl") })
		t.Run("without NCCL", func(t *testing.T) { NeedNoLibrary(t, "nccl") })
		return
	}
	if len(Machine()) > 0 || hasNVIDIAGPU(os.DirFS("/")) {
		t.Skip("this machine has a GPU, its libraries or settings")
	}
	command := []string{os.Args[0], "-test.v", "-test.run=^TestLibraryAloneSkipsNothing$"}
	if exec.Command("unshare", "--user", "true").Run() == nil {
		command = append([]string{"unshare", "--user"}, command...)
	} else if exec.Command("unshare", "--mount", "true").Run() == nil {
		t.Skip("without a user namespace, the test cannot give up the right to mount")
	}
	library := filepath.Join(t.TempDir(), "libnccl.so.2")
	if err := os.WriteFile(library, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	out, code := run(command, "LD_LIBRARY_PATH="+filepath.Dir(library), directoryVariable+"="+library, "CI=", "BUSBW_TEST_SKIPS=")
	if code != 0 || !regexp.MustCompile(`--- PASS: \S+without_RCCL .*\n *--- SKIP: \S+without_NCCL`).MatchString(out) {
		t.Errorf("exit code %d:\n%s", code, out)
	}
}

// A package that builds busbw, can load a driver or can read NCCL's settings must isolate its tests.
func TestEveryPackageIsIsolated(t *testing.T) {
	var (
		linksDriver = regexp.MustCompile(` busbw/(cmd/busbw/clitest|worker/(gpu|nccl|nvml|nodetest))\s`)
		usesMachine = regexp.MustCompile(`(cmd|bin)/busbw"|Command(Context)?\((\w+, )?"busbw"|rdma\.Open\(|\npackage rdma\n`)
		hidesAll    = regexp.MustCompile(`hosttest\.Isolate\(m, hosttest\.Machine\)|clitest\.Main\(m`)
	)
	out, err := exec.Command("go", "list", "-test", "-f", `{{.ImportPath}} {{join .Deps " "}}`, "../../../...").Output()
	if err != nil || !linksDriver.Match(out) {
		t.Fatalf("go list: %v", err)
	}
	for line := range strings.Lines(string(out)) {
		pkg, isTest := strings.CutSuffix(strings.Fields(line)[0], ".test")
		if !isTest {
			continue
		}
		var source []byte
		for _, file := range existing("../../.." + strings.TrimPrefix(pkg, "busbw") + "/*.go") {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			source = append(source, text...)
		}
		const hidesSettings = "hosttest.Isolate(m, hosttest.Settings)"
		switch {
		case hidesAll.Match(source) || pkg == "busbw/reports/testkit/hosttest":
		case linksDriver.MatchString(line) || usesMachine.Match(source):
			t.Errorf("%s: TestMain must call hosttest.Isolate(m, hosttest.Machine)", pkg)
		case strings.Contains(line, " busbw/coordinator/settings ") && !strings.Contains(string(source), hidesSettings):
			t.Errorf("%s: TestMain must call %s", pkg, hidesSettings)
		}
	}
}
