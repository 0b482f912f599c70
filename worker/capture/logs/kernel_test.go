package logs

import (
	"fmt"
	"strings"
	"testing"

	"busbw/worker/capture/section"
)

func TestMismatchOnlyWarnsBeforeALaterLoad(t *testing.T) {
	const (
		mismatch = "[9.0] NVRM: API mismatch: the client has the version 570.86.15, but\n" +
			"[9.0] NVRM: this kernel module has the version 550.54.15.  Please\n" +
			"[9.0] NVRM: make sure that this kernel module and all NVIDIA driver\n" +
			"[9.0] NVRM: components have the same version.\n"
		load     = "[5.0] NVRM: loading NVIDIA UNIX x86_64 Kernel Module  570.86.15\n"
		openLoad = "[5.0] NVRM: loading NVIDIA UNIX Open Kernel Module for x86_64  570.86.15\n"
		noGPU    = "[9.0] NVRM: GPU 0000:1b:00.0: RmInitAdapter failed! (0x62:0x0:2477)\n"
	)
	for log, want := range map[string]string{
		mismatch:                   "fail gpu-driver;",
		load + mismatch:            "fail gpu-driver;",
		mismatch + load:            "warn gpu-driver;",
		load + mismatch + openLoad: "warn gpu-driver;",
		mismatch + load + mismatch: "warn gpu-driver;fail gpu-driver;",
		noGPU + load:               "fail gpu-driver;",
	} {
		got := ""
		for _, f := range CheckSyslog(section.Section{Lines: strings.Split(log, "\n")}) {
			got += fmt.Sprintf("%s %s;", f.Verdict, f.ID)
		}
		if got != want {
			t.Errorf("got %q, want %q for\n%s", got, want, log)
		}
	}
}

// The first line is of a healthy H200. The same interrupt after the driver's start is an error.
func TestInterruptBeforeTheDriversStart(t *testing.T) {
	for line, want := range map[string]int{
		"<4>[    0.835669] NVRM: gpuClearFbhubPoisonIntrForBug2924523_GA100: FBHUB Interrupt detected. Clearing it.":   0,
		"[   35.757629] NVRM: GPU3 gpuClearFbhubPoisonIntrForBug2924523_GA100: FBHUB Interrupt detected. Clearing it.": 0,
		"[   35.757629] NVRM: GPU3 FBHUB Poison Interrupt detected.":                                                   1,
	} {
		if found := UnknownMessages([]string{line}, ""); len(found) != want {
			t.Errorf("%s: %+v", line, found)
		}
	}
}
