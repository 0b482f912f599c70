//go:build linux && cgo

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/imports/nccllog"
	"busbw/reports/testkit/skiptest"
	"busbw/worker/gpu/gputest"
	"busbw/worker/nccl/nccltest"
)

// Warnings, each after its place in NCCL's source.
const (
	nvlsWarning    = "transport/nvls.cc:254 Cuda failure 999 'unknown error'"
	unknownWarning = "init.cc:7 something new"
)

// onNCCLWithWarnings is like onNCCL, with six GPUs, for tests that call plantWarnings.
func onNCCLWithWarnings(t *testing.T, env ...string) bool {
	t.Helper()
	return gputest.OnFake(t, gpuDir, append(env, "FAKECUDA_DEVICES=6", gputest.Libraries+nccltest.Library(t, ncclDir),
		"FAKENCCL_WARNINGS="+filepath.Join(t.TempDir(), "warnings"))...)
}

// plantWarnings replaces the lines of FAKENCCL_WARNINGS.
func plantWarnings(t *testing.T, lines ...string) {
	t.Helper()
	clitest.WriteFile(t, os.Getenv("FAKENCCL_WARNINGS"), strings.Join(lines, "\n")+"\n")
}

// failing runs a command that must not succeed. It returns its directory, its closing lines as one, and all its output.
func failing(t *testing.T, line string) (dir, closing, all string) {
	t.Helper()
	cmd, out, errs := clitest.Command(t, strings.Fields(line)...)
	if status := clitest.ExitCode(cmd.Run()); status == exitOK || status == exitUsage {
		t.Fatalf("%s: exit %d\n%s%s", line, status, out, errs)
	}
	oneLine := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	paragraphs := strings.Split(strings.TrimSpace(out.String()), "\n\n")
	return cmd.Dir, oneLine(paragraphs[len(paragraphs)-1]), oneLine(out.String() + errs.String())
}

// logLine returns a warning as NCCL writes it.
func logLine(warning string) string {
	return "node1:700:731 [1] " + strings.Replace(warning, " ", " NCCL WARN ", 1) + "\n"
}

const oneCaseOnNCCL = "run --local 1x2 --engine nccl --op all_reduce --scope global --sizes 1K -n 2 -w 1"

func TestRunAndImportExplainWarningsAlike(t *testing.T) {
	t.Parallel()
	if !onNCCLWithWarnings(t) {
		return
	}
	warnings := []string{
		nvlsWarning, // its cause depends on its place
		"transport/nvls.cc:223 Cuda failure 'invalid argument'",
		"transport/net_ib.cc:9 NET/IB: Got completion from peer 10.0.0.2<1> with status=12 opcode=0 len=0 vendor err 129",
		"misc/socket.cc:9 Call to socket failed: Too many open files",
		"nccl_ofi_rdma.c:9 NET/OFI Request 0x1 completed with error. RC: 103. Error: Unresponsive receiver",
		"nccl_ofi_rdma.c:9 NET/OFI Request 0x1 completed with error. RC: 5",
		"nccl_ofi_rdma.c:9 NET/OFI Unable to register memory (type = 2) for device 0",
	}
	for _, w := range nccltest.Wordings() {
		_, isConnect := nccllog.FailedConnect(w.Message()) // a run knows whose address it is, so it has a remedy of its own
		if d, isRow := nccllog.Diagnose(w.Message()); isRow && d.Fatal() && !isConnect {
			warnings = append(warnings, "init.cc:7 "+w.Message())
		}
	}
	for _, warning := range skiptest.First(1, warnings) {
		plantWarnings(t, "CommInitRank 1 -1 "+warning)
		dir, ran, all := failing(t, oneCaseOnNCCL)
		cause := clitest.Results(t, dir)[0].ErrorCause
		log := filepath.Join(dir, "job.log")
		clitest.WriteFile(t, log, "# nThread 1 nGpus 1 minBytes 8 maxBytes 8 step: 2(factor) warmup iters: 5 iters: 20 agg iters: 1 validation: 1\n"+
			logLine(warning)+"node1: Test NCCL failure common.cu:1005 'unhandled system error (run with NCCL_DEBUG=INFO for details) / '\n")
		_, imported, _ := failing(t, "import "+log)
		for _, closing := range []string{ran, imported} {
			if !cause.IsKnown() || !strings.Contains(closing, cause.What) || !strings.HasSuffix(closing, " next "+cause.Remedy) {
				t.Errorf("%s: the run found %+v, but a command ends with: %s", warning, cause, closing)
			}
		}
		if strings.Contains(all, "a CUDA call failed") {
			t.Errorf("%s: the guess from the result code is printed too: %s", warning, all)
		}
	}
}

func TestOnlyAFatalWarningOfTheFailedCallExplainsIt(t *testing.T) {
	t.Parallel()
	if !onNCCLWithWarnings(t, "FAKENCCL_VERSION=22803") {
		return
	}
	nvls, _ := nccllog.Diagnose(logLine(nvlsWarning))
	for _, c := range skiptest.First(2, []struct {
		first, second string
		want          string
	}{
		{"GetUniqueId 0 -1 " + nvlsWarning, "CommInitRank 1 -1 " + unknownWarning, ""},
		{"CommInitRank 0 -1 misc/ibvsymbols.cc:9 Failed to open libibverbs.so[.1]", "CommInitRank 1 -1 " + unknownWarning, ""},
		{"CommInitRank 0 -1 " + nvlsWarning, "AllReduce 1 -1 " + unknownWarning, ""},
		{"CommInitRank 1 -1 enqueue.cc:1400 Cuda failure 1 'invalid argument'", "", ""},
		{"AllReduce 0 -1 " + nvlsWarning, "AllReduce 1 -1 " + unknownWarning, nvls.What},
		{"CommInitRank 0 -1 " + nvlsWarning, "CommInitRank 1 -1 misc/socket.cc:9 socketStartConnect: connect to 127.0.0.1<9> failed", nvls.What},
	}) {
		plantWarnings(t, c.first, c.second)
		dir, _, all := failing(t, oneCaseOnNCCL+" -t 2") // in one process, the rank that fails first has all warnings in its log
		hasGuess := strings.Contains(all, "Xid")
		if got := clitest.Results(t, dir)[0].ErrorCause.What; got != c.want || hasGuess != (c.want == "") {
			t.Errorf("%s, then %s: cause %q, expected %q: %s", c.first, c.second, got, c.want, all)
		}
	}
}

func TestEachCommandEndsWithTheRemedyOfNCCLsError(t *testing.T) {
	if testing.Short() {
		t.Skip("three acceptances take seconds")
	}
	t.Parallel()
	if !onNCCLWithWarnings(t) {
		return
	}
	const (
		allGPUs = -1
		accept  = "accept --bytes 64K --time 1ms --watch 0s --local "
		sweep   = "sweep --local 1x2 --engine nccl --env NCCL_ALGO=Ring --aa 0 --launches 2 "
	)
	want, _ := nccllog.Diagnose(logLine(nvlsWarning))
	for _, c := range []struct {
		line string
		gpu  int
	}{
		{"run --local 1x2 --engine nccl -b 1K -e 64K", allGPUs},
		{oneCaseOnNCCL + " -t 2", 1},
		{sweep + "--sizes 1K", allGPUs},
		{sweep + "-b 1K -e 64K", allGPUs},
		{"selftest --local 1x2 -e 1K", allGPUs},
		{accept + "1x2", allGPUs},
		{accept + "2x2", allGPUs},
		{accept + "3x2", 5},
	} {
		plantWarnings(t, fmt.Sprintf("CommInitRank 1 %d %s", c.gpu, nvlsWarning))
		_, closing, all := failing(t, c.line)
		label := "next "
		if strings.HasPrefix(c.line, accept) && c.gpu != allGPUs { // the node fails, and is listed with its fix
			closing, label = all, "fix: "
		}
		if !strings.Contains(closing, want.What) || !strings.Contains(closing, label+want.Remedy) {
			t.Errorf("%s ends with: %s", c.line, closing)
		}
		for _, falseLead := range []string{"for an Xid", "--engine native", "compare its NCCL settings", "network plugin", "ACS"} {
			if strings.Contains(all, falseLead) {
				t.Errorf("%s says %q: %s", c.line, falseLead, all)
			}
		}
	}
}
