//go:build linux && cgo

package nvidiatest

import (
	"debug/elf"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/worker/gpu"
	"busbw/worker/nccl"
	"busbw/worker/nvml"
)

// exported returns the functions that a library exports.
func exported(t *testing.T, library string) []string {
	t.Helper()
	f, err := elf.Open(fetched(t, "lib/"+library))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	all, err := f.DynamicSymbols()
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, s := range all {
		if s.Section != elf.SHN_UNDEF {
			names = append(names, s.Name)
		}
	}
	return names
}

// newerThanLibraries lists the functions that driver 550 and NCCL 2.22 do not have yet. Only the fake library covers
// those of NVML; make test-nccl calls the others in a newer NCCL.
var newerThanLibraries = []string{"nvmlDeviceGetRepairStatus", "nvmlDeviceGetUnrepairableMemoryFlag_v1", "AlltoAll", "Gather", "Scatter"}

// The libraries export every required and optional function, and one of each set of alternatives.
func TestSymbols(t *testing.T) {
	for _, l := range []struct {
		library, sources, prefix string
		find                     *regexp.Regexp // the names of one set
		least                    int
	}{
		{"libcuda.so.1", "../gpu/cuda.h", "cu", regexp.MustCompile(`(?m)^ +[RO]\((\w+),`), 50},
		{"libnccl.so.2", "../nccl/nccl.h", "nccl", regexp.MustCompile(`(?m)^ +[RO]\((\w+),`), 15},
		{"libnvidia-ml.so.1", "../nvml/*.go", "", regexp.MustCompile(`"(nvml[A-Z]\w+(?:", "nvml\w+)*)"`), 30},
	} {
		t.Run(l.library, func(t *testing.T) {
			have := exported(t, l.library)
			files, err := filepath.Glob(l.sources)
			if err != nil {
				t.Fatal(err)
			}
			sets := 0
			for _, name := range files {
				if strings.HasSuffix(name, "_test.go") {
					continue
				}
				text, err := os.ReadFile(name)
				if err != nil {
					t.Fatal(err)
				}
				for _, m := range l.find.FindAllStringSubmatch(string(text), -1) {
					if slices.Contains(newerThanLibraries, m[1]) {
						continue
					}
					sets++
					if set := strings.Split(m[1], `", "`); !slices.ContainsFunc(set, func(s string) bool { return slices.Contains(have, l.prefix+s) }) {
						t.Errorf("%s wants %s%s, which is not there", name, l.prefix, strings.Join(set, " or "))
					}
				}
			}
			t.Logf("%d functions or sets of them, all there", sets)
			if sets < l.least {
				t.Errorf("only %d functions were found in the sources", sets)
			}
		})
	}
}

// With the driver's libraries and without its kernel module there is no device, and
// the module is named as the reason.
func TestDriverWithoutDevice(t *testing.T) {
	fetched(t, "")
	if _, err := os.Stat("/proc/driver/nvidia/version"); err == nil {
		t.Skip("this machine has the driver: make test-gpu")
	}
	if _, err := gpu.Open(); !errors.Is(err, gpu.ErrNoDevice) || !strings.Contains(err.Error(), "kernel module is not loaded") {
		t.Errorf("CUDA: %v", err)
	}
	if _, err := nvml.Open(); !errors.Is(err, nvml.ErrNoDriver) {
		t.Errorf("NVML: %v", err)
	}
}

// NCCL loads, reports its version and creates an id. The missing device is reported in NCCL's words; NCCL looks for
// one before it reads its configuration.
func TestNCCL(t *testing.T) {
	fetched(t, "")
	t.Setenv("NCCL_SOCKET_IFNAME", "lo")
	l, err := nccl.Open("")
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("NCCL %s", l)
	if l.Name != "libnccl.so.2" || l.Version < 22000 || l.Version > 40000 {
		t.Errorf("%+v", l)
	}
	id, err := nccl.NewID()
	other, err2 := nccl.NewID()
	if err != nil || err2 != nil || id == (nccl.ID{}) || id == other {
		t.Errorf("ids %x and %x, %v, %v", id[:16], other[:16], err, err2)
	}
	if _, err := os.Stat("/proc/driver/nvidia/version"); err == nil {
		return
	}
	began := time.Now()
	var e *nccl.Error
	if _, err := nccl.Join(t.Context(), 1, id, 0, nccl.Use{}, func() error { return nil }); !errors.As(err, &e) || e.Code != 1 ||
		!strings.Contains(e.Last, "no CUDA-capable device is detected") || !strings.Contains(err.Error(), e.Last) {
		t.Errorf("joining without a device: %v", err)
	}
	if took := time.Since(began); took > 20*time.Second {
		t.Errorf("the refusal took %s", took)
	}
}
