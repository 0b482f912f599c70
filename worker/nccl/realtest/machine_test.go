package realtest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/record"
	"busbw/worker/gpu/gputest"
	"busbw/worker/nccl/nccltest"
)

// The releases that fetch.sh installs.
const (
	newest  = nccltest.Newest
	older   = nccltest.Older
	oldest  = nccltest.Oldest
	fetched = "BUSBW_REAL_NCCL" // the variable with their directory
)

// gpusPerHost is also the number of NICs. The fake driver has the GPUs of two hosts.
const gpusPerHost = 8

func TestMain(m *testing.M) {
	if os.Getenv(fetched) == "" {
		os.Exit(m.Run()) // every test skips, so the program is not needed
	}
	os.Exit(clitest.Main(m, clitest.QuickLimits))
}

// machine has H100 GPUs on NVSwitches and a real NCCL. Each runner on it is a host of its own.
type machine struct {
	*testing.T
	dir string // for LD_LIBRARY_PATH

	launcher []string // the words before each command; may be nil
}

// skipShort leaves a test to make test-nccl. With -short, only the newest release is installed.
func skipShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("make test-nccl runs this")
	}
}

// newMachine takes further lines of fakecuda.conf in knobs.
func newMachine(t *testing.T, version string, knobs ...string) machine {
	t.Helper()
	if os.Getenv(fetched) == "" {
		t.Skip("make test-nccl runs this")
	}
	if version != newest {
		skipShort(t)
	}
	m := machine{T: t, dir: t.TempDir()}
	gputest.Watch(t, m.dir)
	driver := filepath.Join(gputest.Library(t, "../../gpu"), "libcuda.so.1")
	for name, dir := range map[string]string{
		"libcuda.so.1":         filepath.Dir(driver),
		"libnvidia-ml.so.1":    buildLibrary(t, "libnvidia-ml.so.1", "nvml", driver),
		"libnccl-net-rails.so": buildLibrary(t, "libnccl-net-rails.so", "net", driver),
	} {
		if err := os.Symlink(filepath.Join(dir, name), filepath.Join(m.dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink(library(t, version), filepath.Join(m.dir, "libnccl.so.2")); err != nil {
		t.Fatal(err)
	}
	var buses []string
	for i := range 2 * gpusPerHost {
		buses = append(buses, busID(i))
	}
	knobs = append(knobs, "FAKECUDA_MEM=32", fmt.Sprint("FAKECUDA_DEVICES=", len(buses)), "FAKECUDA_PCI="+strings.Join(buses, ","),
		"REALNCCL_TOPOLOGY="+m.path("topology.xml"), "REALNCCL_TRACE="+m.path("trace"))
	clitest.WriteFile(t, m.path("fakecuda.conf"), strings.Join(knobs, "\n"))
	clitest.WriteFile(t, m.path("topology.xml"), topology(gpusPerHost))
	return m
}

func (m machine) path(name string) string { return filepath.Join(m.dir, name) }

// buildLibrary compiles a directory of testdata, and returns the library's directory.
func buildLibrary(t *testing.T, name, source string, libraries ...string) string {
	t.Helper()
	flags := []string{"-O0", "-Wno-unused-parameter", "-Wl,--no-as-needed"}
	for _, path := range libraries {
		flags = append(flags, "-Xlinker", path)
	}
	return gputest.BuildLibrary(t, name, filepath.Join("testdata", source), flags...)
}

// library returns the path of a library that loads a release of NCCL and replaces its CUDA runtime.
func library(t *testing.T, version string) string {
	t.Helper()
	stub := filepath.Join(os.Getenv(fetched), version, "stub.so")
	if _, err := os.Stat(stub); err != nil {
		t.Fatalf("run fetch.sh: %v", err)
	}
	const name = "libnccl-runtime.so"
	driver := filepath.Join(gputest.Library(t, "../../gpu"), "libcuda.so.1")
	return filepath.Join(buildLibrary(t, name, "runtime", stub, driver), name)
}

func busID(device int) string { return fmt.Sprintf("0000:%02x:00.0", 0x10+8*device) }

// topology returns an NCCL_TOPO_FILE for both hosts, from which NCCL drops the other host's GPUs. Each GPU has 18
// NVLinks, and shares a PCIe switch with a port of the plugin in testdata/net.
func topology(rails int) string {
	var b strings.Builder
	openPCI := func(bus, class string) {
		fmt.Fprintf(&b, `<pci busid="%s" class="%s" vendor="0x10de" device="0x2330" subsystem_vendor="0x10de" subsystem_device="0x16c1" `+
			`link_speed="32.0 GT/s PCIe" link_width="16">`, bus, class)
	}
	b.WriteString(`<system version="1"><cpu numaid="0" affinity="ffffffff" arch="x86_64" vendor="GenuineIntel" familyid="6" modelid="143">`)
	for rail := range rails {
		openPCI(fmt.Sprintf("0000:a%d:00.0", rail), "0x060400")
		for gpu := rail; gpu < 2*gpusPerHost; gpu += rails {
			openPCI(busID(gpu), "0x030200")
			fmt.Fprintf(&b, `<gpu dev="%d" sm="90" gdr="1"><nvlink target="0000:05:00.0" count="18" tclass="0x068000"/></gpu></pci>`, gpu)
		}
		openPCI(fmt.Sprintf("0000:b%d:00.0", rail), "0x020700")
		fmt.Fprintf(&b, `<nic><net name="rail%d" dev="%[1]d"/></nic></pci></pci>`+"\n", rail)
	}
	return b.String() + "</cpu></system>"
}

// outcome is what a command left behind.
type outcome struct {
	dir    string
	stdout string
	all    string // stdout and stderr
	status int
}

// busbw runs a command on NCCL. The words of line that have the form NAME=value and come first are its environment.
func (m machine) busbw(line string, more ...string) outcome {
	m.Helper()
	words := strings.Fields(line)
	verb := slices.IndexFunc(words, func(w string) bool { return !strings.Contains(w, "=") })
	defaults := strings.Fields("--engine nccl -c 0 -n 3 -w 1 --no-rotate")
	if slices.Contains(words, "--resume") {
		defaults = nil
	}
	cmd, stdout, stderr := clitest.Command(m.T, slices.Concat(words[verb:verb+1], defaults, words[verb+1:], more)...)
	cmd.Env = slices.DeleteFunc(cmd.Env, func(v string) bool { return strings.HasPrefix(v, "NCCL_") })
	cmd.Env = slices.Concat(cmd.Env, []string{"LD_LIBRARY_PATH=" + m.dir}, words[:verb])
	if m.launcher != nil {
		launched := exec.Command(m.launcher[0], slices.Concat(m.launcher[1:], cmd.Args)...)
		cmd.Path, cmd.Args = launched.Path, launched.Args
	}
	status := clitest.ExitCode(cmd.Run())
	return outcome{dir: cmd.Dir, stdout: stdout.String(), all: stdout.String() + stderr.String(), status: status}
}

// measure runs a command that must succeed with n results, and returns them.
func (m machine) measure(n int, line string, more ...string) []record.Result {
	m.Helper()
	o := m.busbw(line, more...)
	if o.status != 0 {
		m.Fatalf("%s: exit %d\n%s", line, o.status, o.all)
	}
	results := clitest.Results(m.T, o.dir)
	if len(results) != n {
		m.Fatalf("%s: %d results, expected %d\n%s", line, len(results), n, o.all)
	}
	return results
}

// traced returns how often each event of REALNCCL_TRACE occurred since the last call.
func (m machine) traced() map[string]int {
	m.Helper()
	text, err := os.ReadFile(m.path("trace"))
	if err = errors.Join(err, os.Remove(m.path("trace"))); err != nil {
		m.Fatal(err)
	}
	counts := map[string]int{}
	for event := range strings.FieldsSeq(string(text)) {
		counts[event]++
	}
	return counts
}

// choice is what NCCL logged for a collective.
type choice struct{ algorithm, protocol, channels string }

func choiceOf(r record.Result) choice {
	return choice{r.Effective[record.NCCLAlgorithm], r.Effective[record.NCCLProtocol], r.Effective[record.NCCLChannels]}
}
