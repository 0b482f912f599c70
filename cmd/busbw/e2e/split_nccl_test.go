//go:build linux && cgo

package e2e

import (
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/record"
	"busbw/reports/testkit/skiptest"
)

func TestSplitMaskOnNCCL(t *testing.T) {
	if testing.Short() {
		t.Skip("TestSplitMask has the native engine")
	}
	t.Parallel()
	if onNCCL(t) {
		checkSplitMask(t, record.NCCLEngine)
	}
}

func TestSplitIntoUnequalGroupsOnNCCL(t *testing.T) {
	if testing.Short() {
		t.Skip("every operation")
	}
	t.Parallel()
	if onNCCL(t, "FAKENCCL_VERSION=22803") {
		checkUnequalGroups(t, record.NCCLEngine, "--local 2x2 --split DIV3", 3, 4)
	}
}

// As in nccl-tests, -d all leaves out FP8 where NCCL cannot reduce it. The native engine keeps it.
func TestAllTypesWithoutFP8(t *testing.T) {
	t.Parallel()
	for _, c := range skiptest.First(1, []struct {
		compute, version string
		types            int
	}{{"80", "22803", 10}, {"90", "22304", 10}, {"90", "22803", 12}}) {
		t.Run(c.compute+"_"+c.version, func(t *testing.T) {
			if !onNCCL(t, smallGPUs, "FAKECUDA_CC="+c.compute, "FAKENCCL_VERSION="+c.version) {
				return
			}
			line := "run --local 1x2 --engine native,nccl --scope intra --op all_reduce -d all --sizes 64 -n 1 -w 1"
			cmd, out, errs := clitest.Command(t, strings.Fields(line)...)
			if err := cmd.Run(); err != nil {
				t.Fatalf("%v\n%s\n%s", err, out, errs)
			}
			results := clitest.Results(t, cmd.Dir)
			noted := strings.Contains(errs.String(), "-d all leaves out f8e4m3")
			if want := 12 + c.types; len(results) != want || results[0].Planned != want || noted != (c.types < 12) {
				t.Errorf("%d results of %d planned, expected %d\n%s", len(results), results[0].Planned, want, errs)
			}
		})
	}
}
