package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
)

// expectStatuses checks the exit status of report and check --from for one text, and the line with the statuses of its nodes.
func expectStatuses(t *testing.T, text string, status int, nodes string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "saved.txt")
	clitest.WriteFile(t, path, text)
	for _, command := range []string{"report ", "check --from "} {
		if out, errs, got := runHere(t, command+path); got != status || !strings.Contains(out, "\nstatus      "+nodes+"\n") {
			t.Errorf("%shas status %d, want %d and %q\n%s%s\nfor\n%s", command, got, status, nodes, out, errs, text)
		}
	}
}

func TestANodeThatPdshOrClushLosesIsUnverified(t *testing.T) {
	t.Parallel()
	ports := portOutput("Active", "LinkUp")
	var labeled strings.Builder
	for line := range strings.Lines(ports) {
		fmt.Fprintf(&labeled, "gpu1: %sgpu2: %[1]s", line)
	}
	gathered := "---------------\ngpu[1-2] (2)\n---------------\n" + ports
	const allPass, thirdIsLost = "passed: gpu1, gpu2", "unverified: gpu3; passed: gpu1, gpu2"
	for end, want := range map[string]string{
		"pdsh@head: gpu3: command timeout":               thirdIsLost,
		"pdsh@head: gpu3: connect: timed out":            thirdIsLost,
		"pdsh@head: gpu3: ssh exited with exit code 255": thirdIsLost,
		"pdsh@head: gpu3: ssh killed by signal 9":        thirdIsLost,
		"clush: gpu3: exited with exit code 9":           thirdIsLost,
		"clush: gpu[3-4] (2): exited with exit code 255": "unverified: gpu3, gpu4; passed: gpu1, gpu2",
		"clush: gpu[2-3]: command timeout":               "unverified: gpu2, gpu3; passed: gpu1",
		"pdsh@head: gpu2: command timeout":               "unverified: gpu2; passed: gpu1",
		"clush: gpu[1-2] (2): exited with exit code 127": allPass, // a later command is missing on all nodes
		"clush: gpu3: exited with exit code 1":           allPass, // grep has found nothing
	} {
		status := exitFail
		if want == allPass {
			status = exitOK
		}
		for _, output := range []string{labeled.String(), gathered} {
			expectStatuses(t, output+end+"\n", status, want)
			expectStatuses(t, end+"\n"+output, status, want)
		}
	}
}

func TestOtherOutputSettlesNoFailedHealthCheck(t *testing.T) {
	t.Parallel()
	const gpus = "GPU 0: " + loggedH100 + " (UUID: GPU-0)\nGPU 1: " + loggedH100 + " (UUID: GPU-1)\n"
	for _, failure := range []string{
		"check_nccl_allreduce: NCCL allreduce, BUS BW (expected >=431.0 GB/s, but measured 15.1043 GB/s).\n",
		"check_nvBW_gpu_bw: Bandwidth 256.63 is less than 335\n",
		"check_nvlink_status: GPU 0 has nvlinks inactive:     Link 4: Inactive\n         Link 5: Inactive\n", // not links of GPU 1
	} {
		expectStatuses(t, portOutput("Active", "LinkUp")+gpus+"ERROR:  nhc:  Health check failed:  "+failure, exitFail, "unverified")
	}
}

func TestAProfileOfSlowerGPUsPassesNothing(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		profile string
		gbps    float64
		want    int
	}{{"hgx-h100-ndr", 240, exitFound}, {"hgx-a100-hdr", 240, exitFail}, {"l40s-pcie", 240, exitFail}, {"hgx-h200-ndr", 480, exitOK}} {
		log := filepath.Join(t.TempDir(), "a.log")
		clitest.WriteFile(t, log, allReduceLog(loggedH100, c.gbps, ""))
		out, errs, status := runHere(t, "report --profile "+c.profile+" "+log)
		if namesModel := strings.Contains(out, "slower GPUs than "+loggedH100); status != c.want || namesModel != (c.want == exitFail) {
			t.Errorf("%s: status %d, want %d\n%s%s", c.profile, status, c.want, closingLines(out), errs)
		}
	}
}

func TestResultsHideNoAcceptanceBesideThem(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(t, os.CopyFS(dir+"/acceptance", os.DirFS("../../"+failedAcceptance)))
	clitest.WriteFile(t, dir+"/a.log", allReduceLog(loggedH100, 480, ""))
	if _, errs, status := runHere(t, "report "+dir+"/a.log -o "+dir+"/a.jsonl.zst"); status != exitOK {
		t.Fatalf("status %d: %s", status, errs)
	}
	if out, errs, status := runHere(t, "report "+dir); status != exitFound || !strings.Contains(out, "failed: gpu005") {
		t.Errorf("status %d, want %d\n%s%s", status, exitFound, closingLines(out), errs)
	}
}
