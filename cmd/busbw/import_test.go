package main

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
)

// Parts of a log of nccl-tests.
const (
	logHeader = "# nThread 1 nGpus 1 minBytes 1048576 maxBytes 1048576 step: 2(factor) warmup iters: 5 iters: 20 validation: 1\n" +
		"#  Rank  0 Group  0 Pid 7 on a device  0 [0x10] NVIDIA H200\n#  Rank  1 Group  0 Pid 7 on b device  0 [0x10] NVIDIA H200\n"
	logRow     = "1048576 262144 float sum -1 104.86 10.00 10.00 0 104.86 10.00 10.00 0\n"
	logSummary = "# Out of bounds values : 0 OK\n# Avg bus bandwidth    : 10\n"
	logPassed  = logHeader + logRow + logSummary
	logPrefix  = "a:7:8 [0] "
	logNVLS    = logPrefix + "transport/nvls.cc:301 NCCL WARN Cuda failure 1 'invalid argument'\n" +
		"a: Test NCCL failure common.cu:1100 'unhandled cuda error'\n"
)

func writeLog(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "job.log")
	clitest.WriteFile(t, name, text)
	return name
}

// importLog returns the standard output of busbw import, and whether its exit status is 3. Only a log without a table may have no verdict.
func importLog(t *testing.T, text, format, output string) (stdout string, found bool) {
	t.Helper()
	var out bytes.Buffer
	err := importFiles(&out, io.Discard, []string{writeLog(t, text)}, format, output, nil)
	found = errors.Is(err, errFound)
	if err != nil && !found && (!isConcluded(err) || strings.Contains(text, " float ")) {
		t.Fatal(err)
	}
	return out.String(), found
}

func TestImportReportsAgreeWithExitStatus(t *testing.T) {
	for name, c := range map[string]struct{ log, verdict, says string }{
		"healthy":         {logPassed, "", "2 passed"},
		"separate runs":   {logHeader + logHeader + logRow + logRow + logSummary + logSummary, "FAIL", "2 separate runs"},
		"hang":            {logHeader, "FAIL", "header but no rows"},
		"known cause":     {logHeader + logNVLS, "FAIL", "restart the fabric manager"},
		"ended by error":  {logHeader + logRow + logNVLS, "FAIL", "restart the fabric manager"},
		"wrong data":      {logHeader + logRow + "# Out of bounds values : 2 FAILED\n", "FAIL", "wrong data"},
		"below a minimum": {logHeader + logRow + "# Out of bounds values : 0 OK\n# Avg bus bandwidth : 10 FAILED\n", "FAIL", "less than 0.9"},
		"only a warning":  {logPrefix + "NCCL WARN something new\n", "INCOMPLETE", "something new"},
		"and a test":      {logPrefix + "NCCL WARN something new\n" + logPassed, "WARN", "something new"},
		"slow setting":    {logPrefix + "NCCL INFO NCCL_IB_DISABLE set by environment to 1\n" + logPassed, "WARN", "RDMA is not used"},
	} {
		failed := c.verdict == "FAIL"
		for format, agrees := range map[string]func(string) bool{
			"html":  func(s string) bool { return strings.Contains(s, `class="verdict good"`) == (c.verdict == "") },
			"md":    func(s string) bool { return strings.HasPrefix(s, "# "+cmp.Or(c.verdict, "Validation")+":") },
			"junit": func(s string) bool { return strings.Contains(s, "<failure") == failed },
		} {
			out, found := importLog(t, c.log, format, "")
			if found != failed || !agrees(out) || !strings.Contains(out, c.says) {
				t.Errorf("%s as %s: exit status 3 is %v; expected %q and %q in\n%.300s", name, format, found, c.verdict, c.says, out)
			}
		}
	}
}

func TestStoredRecordsNoteTheFailure(t *testing.T) {
	for log, want := range map[string]bool{logPassed: false, logHeader + logRow + logNVLS: true} {
		stored := filepath.Join(t.TempDir(), "r.jsonl")
		importLog(t, log, "table", stored)
		var out bytes.Buffer
		if err := renderFiles(&out, io.Discard, []string{stored}, "md", false); (err != nil) != want {
			t.Fatalf("expected a failure: %v, got %v", want, err)
		}
		if strings.Contains(out.String(), "the imported log FAILED") != want {
			t.Errorf("expected a note: %v, in\n%s", want, &out)
		}
	}
}

func TestImportReportsEachCauseOnce(t *testing.T) {
	otherRank := strings.ReplaceAll(logNVLS, "[0]", "[1]")
	out, _ := importLog(t, logHeader+logNVLS+otherRank, "table", "")
	if summary, _, _ := strings.Cut(out, "\n\n"); strings.Count(summary, "(NVLS) could not be set up") != 1 {
		t.Errorf("got\n%s", out)
	}
}

func TestInferredRanksGetNoExtraNote(t *testing.T) {
	out, _ := importLog(t, "$ all_reduce_perf\n"+logRow+logSummary, "table", "")
	if summary, _, _ := strings.Cut(out, "\n\n"); strings.Count(summary, "from busbw/algbw") != 1 {
		t.Errorf("got\n%s", out)
	}
}

func TestImportWeighsHints(t *testing.T) {
	const (
		bridge   = logPrefix + "NCCL INFO Bootstrap : Using docker0:172.17.0.1<0>\n"
		noDevice = logPrefix + "NCCL INFO NET/IB : No device found.\n"
	)
	for _, harmless := range []string{bridge, noDevice + logPrefix + "NCCL INFO Using network Libfabric\n"} {
		if out, _ := importLog(t, harmless+logPassed, "table", ""); strings.Contains(out, "WARN") {
			t.Errorf("%s gives\n%s", harmless, out)
		}
	}
	for line, want := range map[string]string{
		bridge: "next        select a reachable interface", logPrefix + "NCCL WARN Call to ibv_create_cq failed\n": "next        the locked-memory limit",
	} {
		if out, _ := importLog(t, logHeader+line, "table", ""); !strings.Contains(out, want) {
			t.Errorf("a hang after %s gives\n%s", line, out)
		}
	}
}
