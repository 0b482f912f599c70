package nodetest

import (
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"busbw/reports/testkit/hosttest"
	"busbw/reports/testkit/skiptest"
	"busbw/worker/recording"
)

// Reading sysfs runs a driver's code. This test logs each attempt to open an attribute, also one that the machine does not have.
func TestOnlySafeAttributesAreOpened(t *testing.T) {
	if _, err := exec.LookPath("strace"); err != nil {
		skiptest.Missing(t, "%v: CI=true .ci/needs long installs it", err)
	}
	for _, name := range []string{"hgx-b200", "h800-bonded", "b300-planes", "mi300x"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := withTraps(New(platform(name), 1))
			dir := install(t, m)
			for command, control := range map[string]string{
				"check --watch 100ms": "symbol_error", "topo": "local_cpulist", "selftest --local 1x1 -e 8": "phys_switch_id",
			} {
				log := filepath.Join(t.TempDir(), "opens")
				cmd := Command(dir, m, slices.Concat(tracer(log), []string{built + "/busbw"}, strings.Fields(command))...)
				cmd.Dir = dir
				out, _ := cmd.CombinedOutput() // the control shows whether it ran
				if expectSafeOpens(t, command, openedAttributes(t, log, dir), m, control); t.Failed() {
					t.Fatalf("%s", out)
				}
			}
		})
	}
	t.Run("workers", testOpensOfWorkers)
}

// testOpensOfWorkers traces one of two workers, which starts anew for each use.
func testOpensOfWorkers(t *testing.T) {
	t.Parallel()
	p, dir, metrics := platform("hgx-b200"), t.TempDir(), hosttest.FreeAddress(t)
	join, workers := startWorkers(t, built, t.TempDir(), nil, New(p, 1), withTraps(New(p, 2)))
	writeProfile(t, dir, p.Profile, testLimits)
	w := workers[1]
	plain := append(w.args, "--metrics", metrics)
	command := func(line string) {
		if code, out, errs := outside(t, dir, append(strings.Fields(line), join...)...); code != 0 && code != 3 {
			t.Fatalf("%s: exit %d\n%s%s", line, code, out, errs)
		}
	}
	trace := func(what, control string, use func()) {
		log := filepath.Join(t.TempDir(), "opens")
		w.stop()
		w.args = append(tracer(log), plain...)
		w.start(t)
		awaitTrue(t, "the worker has joined", func() bool {
			_, out, _ := outside(t, dir, append([]string{"members"}, join...)...)
			return strings.Contains(out, w.Host)
		})
		use()
		w.stop()
		expectSafeOpens(t, what, openedAttributes(t, log, w.dir), w.Machine, control)
	}
	trace("/metrics", "symbol_error", func() { scrape(t, metrics) })
	const onlyInState = "temp1_input" // of a CPU
	trace("watch", onlyInState, func() { command("watch --soak 2s --every 500ms --share 100 --bytes 64K --memory host") })
	trace("the soak", onlyInState, func() {
		command("accept --nodes 2 --profile ./own.yaml --time 2ms --bytes 64K --memory host --watch 0s --soak 1s --output out")
	})
}

func scrape(t *testing.T, address string) {
	t.Helper()
	r, err := http.Get("http://" + address + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	text, _ := io.ReadAll(r.Body) // a part lacks what is expected
	expectAll(t, string(text), `busbw_port_counter_total{counter="symbol_error",device="mlx5_0"`, `busbw_port_active{device="mlx5_8"`)
}

// trapName is in the path of each attribute that withTraps makes up.
const trapName = "trap"

// withTraps puts an attribute that must not be opened into each directory of a machine's NICs, and adds real ones that do harm.
func withTraps(m *Machine) *Machine {
	for link, to := range maps.Clone(m.links) {
		switch dir := path.Join(path.Dir(link), to); path.Dir(link) {
		case "sys/class/infiniband":
			m.putAll(dir, map[string]string{trapName: "1", "ports/1/" + trapName: "1", "hw_counters/" + trapName: "1"})
		case "sys/class/net":
			m.putAll(dir, map[string]string{trapName: "1", "num_prio_hp": "0", "dev_id": "0x0", "phys_switch_id": "a088c20300abcdef"})
		case "sys/bus/pci/devices":
			m.putAll(dir, map[string]string{trapName: "1", "rom": "", "resource0": ""})
		}
	}
	const sensor = "sys/devices/platform/coretemp.0/hwmon/hwmon0"
	m.putAll(sensor, map[string]string{"name": "coretemp", "temp1_input": "45000", trapName: "1"})
	m.Link("sys/class/hwmon/hwmon0", sensor)
	return m
}

// tracer returns the start of a command that logs what a program and its children open. The program keeps the process's id.
func tracer(log string) []string {
	strace, _ := exec.LookPath("strace") // the test has found it
	return []string{strace, "-D", "-f", "--seccomp-bpf", "-qq", "-e", "trace=/^open", "-e", "signal=none", "-o", log}
}

var openCall = regexp.MustCompile(`open\w*\(.*"/+(sys/[^"]*)", (.*)`)

// openedAttributes returns the files below sys that a log of tracer names, without links. root is the machine's directory.
func openedAttributes(t *testing.T, log, root string) (names []string) {
	t.Helper()
	text, err := os.ReadFile(log)
	if err != nil {
		t.Fatal(err)
	}
	isAskedFor := map[string]bool{}
	for _, call := range openCall.FindAllStringSubmatch(string(text), -1) {
		name, flags := call[1], call[2]
		// Go's runtime and the fake libraries, which have files of their own, do not use the flags of package os.
		isOfBusbw := strings.Contains(flags, "O_CLOEXEC") && !strings.Contains(flags, "O_NOCTTY")
		if isOfBusbw && !strings.Contains(flags, "O_DIRECTORY") {
			isAskedFor[name] = true
		}
	}
	for name := range isAskedFor {
		names = append(names, strings.TrimPrefix(withoutLinks(filepath.Join(root, name)), withoutLinks(root)+"/"))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// withoutLinks resolves as much of a path as exists.
func withoutLinks(name string) string {
	if resolved, err := filepath.EvalSymlinks(name); err == nil {
		return resolved
	}
	return filepath.Join(withoutLinks(filepath.Dir(name)), filepath.Base(name))
}

// expectSafeOpens fails for an attribute that is not on the list, and for the harmful ones even if they are.
// control is a file that the command must have opened.
func expectSafeOpens(t *testing.T, command string, opened []string, m *Machine, control string) {
	t.Helper()
	var wrong []string
	for _, name := range opened {
		switch file := path.Base(name); {
		case slices.Contains([]string{trapName, "num_prio_hp", "dev_id", "rom", "resource0"}, file):
			wrong = append(wrong, name+" may do harm")
		case file == "vpd":
			wrong = append(wrong, name+", although the functions and the link show what the card is")
		case isCounterOfManager(m, name):
			wrong = append(wrong, name+" is a counter of a function that manages NVSwitches")
		case !recording.IsSafe(name):
			wrong = append(wrong, name+" is not in safeAttributes")
		}
	}
	if len(wrong) > 0 {
		t.Errorf("%s opened %d files that it must not:\n%s", command, len(wrong), strings.Join(wrong[:min(len(wrong), 20)], "\n"))
	}
	if !slices.ContainsFunc(opened, func(name string) bool { return path.Base(name) == control }) {
		t.Errorf("%s did not open %s, among %d files", command, control, len(opened))
	}
}

func isCounterOfManager(m *Machine, name string) bool {
	for _, slot := range m.Slots {
		for _, c := range slot.NICs {
			if c.Card == nvswitchManager && strings.HasPrefix(name, m.Port(c.Name)+"/") {
				return strings.HasSuffix(path.Dir(name), "counters")
			}
		}
	}
	return false
}
