package main

import (
	"strings"
	"testing"
)

// In each case, only one rule keeps a node from passing.
func TestEachDoubtWithholdsAPass(t *testing.T) {
	const (
		ready1, ready2 = "1" + initComplete, "2" + initComplete
		banner         = "# nThread 1 nGpus 1 minBytes 8 maxBytes 8 step: 2(factor) warmup iters: 5 iters: 20 validation: 1\n"
		crash          = "srun: error: gpu02: task 1: Segmentation fault (core dumped)\n"
		kernelLog      = "[1.0] NVRM: loading NVIDIA UNIX x86_64 Kernel Module\n"
		filtered       = "[2.0] EDAC MC2: 1 CE\n"
		portError      = "1W Got async event : port error"
	)
	wrongRow := strings.TrimSuffix(strings.TrimSpace(logRow), "0") + "3\n"
	wrongOnOne := banner + "# Rank 0 Pid 7 on gpu01 device 0 [0x01] H100\n" + jobLines(ready1) + wrongRow + logSummary
	cancelled := logCancelled + "TIME LIMIT ***\n"
	ofBoth := func(text string) string { return "=== n1 ===\n" + text + "=== n2 ===\n" + text }
	type files = map[string]string
	endsWith := func(warning string) files { // on gpu02, while gpu01 fails for another reason
		return files{"job": jobLines(ready1, ready2, portError, warning, "2I init.cc:2 -> 2")}
	}
	for name, c := range map[string]struct {
		files  files
		passed string
	}{
		"wrong data in a row":              {files{"job": banner + jobLines(ready1) + wrongRow + logSummary}, ""},
		"an error of its own":              {files{"job": jobLines(ready1, ready2, "1I init.cc:1 -> 2", "2I init.cc:2 -> 2")}, ""},
		"an unknown warning":               {endsWith("2W out of wool"), ""},
		"a warning that is harmless alone": {endsWith("2W NET/OFI aws-ofi-nccl initialization failed"), ""},
		"an error of CUDA":                 {endsWith("2W Cuda failure 'unknown error'"), ""},
		"a report without log":             {files{"n1": savedPort + "ncclSystemError: System call failed\n", "n2": savedPort}, "n2"},
		"the test broke off":               {files{"n1": savedPort + banner + logRow + cancelled}, ""},
		"cancelled after wrong data":       {files{"job": wrongOnOne + jobLines(ready2) + cancelled}, ""},
		"only a log":                       {files{"n1": savedPort, "n2": savedPort, "n3": jobLines(ready1)}, "n1 n2"},
		"no kernel log":                    {files{"all": ofBoth(savedPort+kernelLog) + "=== n3 ===\n" + savedPort + ofBoth(filtered)}, "n1 n2"},
		"a failure outside its series": {
			files{"slurm-4.out": jobLines(ready1), "slurm-5.out": crash, "slurm-6.out": crash, "worker.err": crash}, ""},
	} {
		statuses, _ := statusesOf(t, c.files)
		var passed []string
		for status := range strings.SplitSeq(statuses, "; ") {
			if node, ok := strings.CutPrefix(status, "passed "); ok {
				passed = append(passed, node)
			}
		}
		if strings.Join(passed, " ") != c.passed {
			t.Errorf("%s: got %q, want only %q to pass", name, statuses, c.passed)
		}
	}
}

func TestCheckExitsWithZeroOnlyIfItJudged(t *testing.T) {
	const denied = "17:00.0 PCI bridge: Broadcom / LSI PEX890xx PCIe Gen 5 Switch (rev b0)\n\tCapabilities: <access denied>\n"
	for name, c := range map[string]struct {
		text string
		want int
	}{
		"a healthy port":          {savedPort, exitOK},
		"lspci ran without root":  {savedPort + denied, exitOK},
		"nothing else is there":   {denied, exitFail},
		"the job did not connect": {jobLines("1I NCCL version 2.27.5"), exitFail},
		"a fault":                 {savedPort + savedXid, exitFound},
		"a harmless message":      {"could not read /sys/0/max_link_speed, ignoring\n", exitFail},
		"words of a channel":      {"look for via NET/IB/0/GDRDMA\n", exitFail},
		"words of a decision":     {"look for GPU Direct RDMA Enabled for HCA 0\n", exitFail},
	} {
		cmd := checkCommand()
		cmd.SetArgs([]string{"--from", "-"})
		var out strings.Builder
		cmd.SetIn(strings.NewReader(c.text))
		cmd.SetOut(&out)
		cmd.SetErr(&out)
		if got := statusOf(cmd.Execute()); got != c.want {
			t.Errorf("%s: status %d, expected %d\n%s", name, got, c.want, &out)
		}
	}
}
