package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/render"
	"busbw/reports/testkit/hosttest"
)

const quickRun = "run --op all_reduce --scope intra --sizes 8 -n 1 -w 0 --output "

func TestRunWithoutGPUsSaysThatItMeasuredHostMemory(t *testing.T) {
	t.Parallel()
	hosttest.NeedNoGPU(t)
	for flags, isNoted := range map[string]bool{"-g 2": true, "-g 2 --memory host": false, "--local 1x2": false} {
		out, errs, status := clitest.Run(t, strings.Fields(quickRun+filepath.Join(t.TempDir(), "r.jsonl")+" "+flags)...)
		if status != exitOK || strings.Contains(out, "measured host memory") != isNoted {
			t.Errorf("%s: exit %d, expected a note: %t\n%s%s", flags, status, isNoted, out, errs)
		}
	}
}

func TestHostMemoryMeetsNoMinimumForGPUs(t *testing.T) {
	t.Parallel()
	hosttest.NeedNoGPU(t)
	for flags, want := range map[string]int{"-g 2": exitFail, "-g 2 --memory host": exitOK, "--local 1x2": exitOK} {
		out, errs, status := clitest.Run(t, strings.Fields(quickRun+filepath.Join(t.TempDir(), "r.jsonl")+" --min 1e-12 "+flags)...)
		if status != want {
			t.Errorf("%s: exit %d, expected %d\n%s%s", flags, status, want, out, errs)
		}
	}
}

func TestProfileOfGPUsEndsALocalRunWithoutAny(t *testing.T) {
	t.Parallel()
	hosttest.NeedNoGPU(t)
	host, _ := os.Hostname()
	host, _, _ = strings.Cut(host, ".")
	path := filepath.Join(t.TempDir(), "r.jsonl")
	for _, format := range render.Formats() {
		out, errs, status := clitest.Run(t, strings.Fields(quickRun+path+" --profile hgx-h100-ndr --format "+format)...)
		if status != exitFound || !strings.Contains(out+errs, "GPUs are missing on "+host) || strings.Contains(errs, "busbw: \n") {
			t.Errorf("%s: exit %d\n%s%s", format, status, out, errs)
		}
		if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			t.Fatalf("%s: the run stored results (%v)", format, err)
		}
	}
	// This profile expects no GPUs here, and has no limit for host memory.
	if out, errs, status := clitest.Run(t, strings.Fields(quickRun+path+" --profile auto")...); status != exitFail {
		t.Errorf("auto: exit %d\n%s%s", status, out, errs)
	}
	if _, err := os.Stat(path); err != nil {
		t.Errorf("auto: %v", err)
	}
}
