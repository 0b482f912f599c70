//go:build linux && cgo

package gpu

import (
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The fake driver's values mean nothing, but every constant of the GPU must be measured, under the header's name.
func TestMeasureModel(t *testing.T) {
	if !onFake(t, "FAKECUDA_DEVICES=2") {
		return
	}
	d := open(t)
	gpus, err := d.Devices()
	ok(t, err)
	constants, err := d.MeasureModel(slices.Repeat(gpus, 4), 4096, true)
	ok(t, err)
	header, err := os.ReadFile("testdata/model_constants.h")
	ok(t, err)
	var got []string
	for _, c := range constants {
		got = append(got, c.Name+" "+c.How)
		if !regexp.MustCompile(`(?m)^#define `+c.Name+` `).Match(header) || !(c.Value > 0) {
			t.Errorf("%+v: expected a positive value of a constant in the header", c)
		}
	}
	for _, want := range []string{
		"HBM_GBPS", "PCIE_GBPS 4 KiB to", "PCIE_GBPS 4 KiB from", "NVLINK_GBPS", "MEMCPY_GBPS", "KERNEL_NS", "COPY_NS",
		"SIGNAL_NS within", "SIGNAL_NS between", "CALL_LAUNCH_NS 1 thread", "CALL_LAUNCH_NS 8 threads",
		"CALL_EVENT_NS 1 thread", "CALL_EVENT_NS 8 threads", "CALL_QUERY_NS 1 thread", "CALL_QUERY_NS 8 threads",
	} {
		if !slices.ContainsFunc(got, func(c string) bool { return strings.HasPrefix(c, want) }) {
			t.Errorf("%s is not among %q", want, got)
		}
	}
}

// A value whose measurement failed is absent, and so are all later ones.
func TestMeasureModelFails(t *testing.T) {
	if !onFake(t, "FAKECUDA_DEVICES=2", "FAKECUDA_FAIL=cuLaunchKernel:20:719") {
		return
	}
	d := open(t)
	gpus, err := d.Devices()
	ok(t, err)
	constants, err := d.MeasureModel(gpus, 4096, true)
	if !errors.Is(err, Code(719)) || len(constants) == 0 || constants[len(constants)-1].Name != "MEMCPY_GBPS" {
		t.Errorf("expected the constants before KERNEL_NS and error 719, got %v and %v", constants, err)
	}
}
