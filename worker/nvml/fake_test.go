//go:build cgo && linux

package nvml

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/NVIDIA/go-nvml/pkg/nvml"

	"busbw/reports/record"
	"busbw/reports/testkit/skiptest"
	"busbw/worker/judge"
)

// fakeLibrary builds the fake library in testdata with extra compiler flags.
func fakeLibrary(t *testing.T, flags ...string) string {
	t.Helper()
	if _, err := exec.LookPath("gcc"); err != nil {
		skiptest.Missing(t, "no gcc to build the library with")
	}
	dir, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/NVIDIA/go-nvml").Output()
	if err != nil {
		t.Fatalf("where is the binding: %v", err)
	}
	so := filepath.Join(t.TempDir(), "libnvidia-ml.so.1")
	args := append(flags, "-w", "-fPIC", "-shared", "-Wl,-soname,libnvidia-ml.so.1", "-I"+filepath.Join(strings.TrimSpace(string(dir)), "pkg/nvml"), "-o", so, "testdata/fakenvml.c")
	if out, err := exec.Command("gcc", args...).CombinedOutput(); err != nil {
		t.Fatalf("gcc: %v\n%s", err, out)
	}
	return so
}

// readGPUs opens a library and returns its GPUs.
func readGPUs(t *testing.T, so string) []record.GPU {
	t.Helper()
	d, err := open(nvml.New(nvml.WithLibraryPath(so)))
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	gpus, err := d.GPUs()
	if err != nil {
		t.Fatal(err)
	}
	return gpus
}

// eq reports whether p points to the value v.
func eq[T comparable](p *T, v T) bool { return p != nil && *p == v }

func TestThroughTheRealBinding(t *testing.T) {
	t.Setenv("FAKE_DOWN", "2:17,2:3")
	t.Setenv("FAKE_LOST", "7")
	gpus := readGPUs(t, fakeLibrary(t))
	if len(gpus) != 8 {
		t.Fatalf("%d GPUs", len(gpus))
	}
	g := gpus[2]
	if g.Name != "NVIDIA H100 80GB HBM3" || g.UUID != "GPU-00000000-0000-0000-0000-000000000002" || g.PCI != "0000:3b:00.0" || g.Capability != "9.0" ||
		!eq(g.MemoryBytes, 85520809984) || !eq(g.PCIeGen, 1) || !eq(g.PCIeGenMax, 5) || !eq(g.PCIeWidth, 16) || !eq(g.ECC, true) || !eq(g.ECCCorrected, 7) ||
		!eq(g.ECCUncorrected, 0) || !eq(g.RemappedRows, 2) || !eq(g.RemapPending, true) || !eq(g.RemapFailed, false) || !eq(g.ClockMHz, 345) || !eq(g.ClockMaxMHz, 1980) ||
		!eq(g.PowerW, 71.5) || !slices.Equal(g.Throttle, []record.Throttle{record.ThrottleHardwareHeat}) || !slices.Equal(g.ProcessIDs, []int{4242}) {
		t.Errorf("GPU 2: %+v", g)
	}
	if f := g.Fabric; f == nil || f.State != record.FabricCompleted || f.Status != record.FabricOK || !eq(f.CliqueID, 3) || !eq(f.HealthMask, 0x1aa) || f.ClusterUUID != "abababab-abab-abab-abab-abababababab" {
		t.Errorf("fabric %+v", f)
	}
	for _, f := range judge.Fabric(gpus[:7], "NVML", "") { // the judge must accept what this package reads
		if f.Verdict != record.Pass {
			t.Errorf("a GPU whose registration is complete: %+v", f)
		}
	}
	if len(g.NVLinks) != 18 {
		t.Fatalf("%d links", len(g.NVLinks))
	}
	up, down := g.NVLinks[5], g.NVLinks[17]
	if !eq(up.Up, true) || up.Version != 4 || !eq(up.GBps, 25) || up.RemoteKind != "switch" || up.RemotePCI != "0000:08:00.0" || up.Errors["replay"] != 3 ||
		up.TxBytes == nil || *up.TxBytes == 0 || *up.TxBytes%(1<<20) != 0 {
		t.Errorf("link 5: %+v", up)
	}
	if !eq(down.Up, false) || down.GBps != nil || down.RemoteKind != "" {
		t.Errorf("link 17, which is down: %+v", down)
	}
	// A missing function, an unsupported value and a denied permission are reported differently, and none as 0.
	for _, want := range []string{
		"temperature_c: this driver is too old", "retired_pages: this GPU does not report it", "persistence: permission denied", "pcie_tx_bytes:",
	} {
		if !slices.ContainsFunc(g.Absent, func(s string) bool { return strings.HasPrefix(s, want) }) {
			t.Errorf("missing: %q in %q", want, g.Absent)
		}
	}
	if g.TemperatureC != nil || g.RetiredPages != nil || g.Persistence != nil || g.PCIeTxBytes != nil || g.PCIeRxBytes != nil {
		t.Errorf("unreported values are set: %+v", g)
	}
	if lost := gpus[7]; len(lost.Absent) != 1 || !strings.Contains(lost.Absent[0], "fallen off the bus") {
		t.Errorf("a lost GPU: %+v", lost)
	}
}

// "Not supported" means that a GPU has no NVLink-C2C. After a failed call, or with an old driver, that is unknown.
func TestC2C(t *testing.T) {
	so, yes, no := fakeLibrary(t), true, false
	for _, c := range []struct {
		knob, absent string
		want         *bool
	}{{"", "", &no}, {"0", "", &no}, {"1", "", &yes}, {"2", "c2c: NVML: Unknown Error", nil}} {
		t.Setenv("FAKE_C2C", c.knob)
		g := readGPUs(t, so)[0]
		if (g.C2C == nil) != (c.want == nil) || c.want != nil && *g.C2C != *c.want {
			t.Errorf("FAKE_C2C=%s: %v", c.knob, g.C2C)
		}
		if told := slices.ContainsFunc(g.Absent, func(s string) bool { return strings.HasPrefix(s, "c2c:") }); told != (c.absent != "") || told && !slices.Contains(g.Absent, c.absent) {
			t.Errorf("FAKE_C2C=%s: absent are %q", c.knob, g.Absent)
		}
	}
	if g := readGPUs(t, fakeLibrary(t, "-DOLD"))[0]; g.C2C != nil || !slices.Contains(g.Absent, "c2c: this driver is too old to report it") {
		t.Errorf("an old driver: %v, %q", g.C2C, g.Absent)
	}
}

// Empty lists of processes and throttle reasons are distinct from unknown ones, also after a round trip through
// JSON.
func TestIdle(t *testing.T) {
	t.Setenv("FAKE_BUSY", "0")
	text, err := json.Marshal(readGPUs(t, fakeLibrary(t))[0])
	if err != nil {
		t.Fatal(err)
	}
	var g record.GPU
	if err := json.Unmarshal(text, &g); err != nil || g.ProcessIDs == nil || len(g.ProcessIDs) > 0 || g.Throttle == nil || len(g.Throttle) > 0 {
		t.Fatalf("%v, %v, %v", g.ProcessIDs, g.Throttle, err)
	}
	for _, f := range judge.GPUClocks([]record.GPU{g}, "GPU driver", "") {
		if f.ID == "gpu-processes" && f.Verdict != record.Pass {
			t.Errorf("%+v", f)
		}
	}
}

// Counters are summed over a GPU's links. A lost GPU has none.
func TestCounters(t *testing.T) {
	t.Setenv("FAKE_LOST", "2")
	d, err := open(nvml.New(nvml.WithLibraryPath(fakeLibrary(t))))
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	before, err := d.Counters()
	if err != nil {
		t.Fatal(err)
	}
	after, err := d.Counters()
	if err != nil {
		t.Fatal(err)
	}
	b, a := before["GPU1"], after["GPU1"]
	for _, name := range []string{"nvlink_tx_bytes", "nvlink_rx_bytes"} {
		if b[name] == 0 || a[name] <= b[name] {
			t.Errorf("%s: %d, then %d", name, b[name], a[name])
		}
	}
	if a["nvlink_errors/replay"] != 3 || a["ecc_corrected"] != 7 {
		t.Errorf("%v", a)
	}
	if _, ok := a["nvlink_errors/crc_flit"]; !ok {
		t.Error("Hopper counts CRC errors only for each link, and they are missing")
	}
	if v, ok := a["ecc_uncorrected"]; !ok || v != 0 {
		t.Error("a counter at 0 is missing")
	}
	if _, ok := a["pcie_replays"]; ok {
		t.Error("a counter that the driver does not have is reported")
	}
	if len(after) != 8 || len(after["GPU2"]) != 0 {
		t.Errorf("%d GPUs, the lost one counted %v", len(after), after["GPU2"])
	}
}

// Functions that an old driver lacks must not be called, because that would end the process.
func TestOldDriver(t *testing.T) {
	g := readGPUs(t, fakeLibrary(t, "-DOLD"))[1]
	if g.Name == "" || g.PCI != "0000:2b:00.0" || g.Capability != "" || g.MemoryBytes != nil || len(g.NVLinks) != 0 {
		t.Errorf("%+v", g)
	}
	tooOld := 0
	for _, a := range g.Absent {
		if strings.HasSuffix(a, "this driver is too old to report it") {
			tooOld++
		}
	}
	if tooOld < 20 {
		t.Errorf("only %d facts are said to be absent: %q", tooOld, g.Absent)
	}
}

func TestNoDriver(t *testing.T) {
	if _, err := open(nvml.New(nvml.WithLibraryPath(filepath.Join(t.TempDir(), "none.so")))); !errors.Is(err, ErrNoLibrary) {
		t.Errorf("no library: %v", err)
	}
	so := fakeLibrary(t)
	for code, want := range map[string]error{"9": ErrNoDriver, "18": ErrMismatch} { // nvml.h, nvmlReturn_t
		t.Setenv("FAKE_INIT", code)
		if _, err := open(nvml.New(nvml.WithLibraryPath(so))); !errors.Is(err, want) {
			t.Errorf("nvmlInit gives %s: %v", code, err)
		}
	}
	t.Setenv("FAKE_INIT", "999")
	if _, err := open(nvml.New(nvml.WithLibraryPath(so))); err == nil || !strings.Contains(err.Error(), "failed to initialize") {
		t.Errorf("nvmlInit fails: %v", err)
	}
}

func TestImplausibleGPUCount(t *testing.T) {
	t.Setenv("FAKE_GPUS", "1000000000")
	d, err := open(nvml.New(nvml.WithLibraryPath(fakeLibrary(t))))
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if _, err := d.GPUs(); err == nil {
		t.Error("a billion GPUs were accepted")
	}
	if os.Getenv("FAKE_GPUS") == "" {
		t.Error("FAKE_GPUS is not set")
	}
}
