package main

import (
	"strings"
	"testing"
)

// In a whole journal, an error counts only if a job wrote it, or if it is about a GPU or an RDMA device.
func TestAJournalFailsOnlyForItsJobsAndDevices(t *testing.T) {
	const (
		start    = "kernel: mlx5_core 0000:19:00.0: firmware version: 28.39.1002\n"
		job      = "python[7]: gpu01:7:7 [0] NCCL INFO comm 0x1 rank 0 nranks 2 - Init COMPLETE\n"
		services = "nginx[5]: accept4() failed (24: Too many open files)\n" + start +
			"sshd[6]: error: Bind to port 22 on 0.0.0.0 failed: Address already in use.\n" +
			"kubelet[8]: pod nccl-test: dial tcp 192.0.2.1:6443: connect: No route to host; Connection refused\n" +
			"backup.sh[9]: Segmentation fault (core dumped)\n"
	)
	for lines, want := range map[string]int{
		services:       exitOK,
		services + job: exitOK,
		services + job + "python[7]: OSError: [Errno 24] Too many open files\n":                exitFound,
		services + "dcgm[4]: Failed to initialize NVML: Driver/library version mismatch\n":     exitFound,
		services + "kernel: NVRM: Xid (PCI:0000:3b:00): 79, pid=1, GPU has fallen off the bus": exitFound,
		"python[7]: NCCL version 2.27.5\npython[7]: OSError: [Errno 24] Too many open files\n": exitFound,
	} {
		for _, time := range []string{"Nov 30 10:00:00", "2026-11-30T10:00:00+0000"} {
			var journal strings.Builder
			for line := range strings.Lines(lines) {
				journal.WriteString(time + " gpu01 " + line)
			}
			if out, _, failed := runCheck(t, map[string]string{"journal": journal.String()}); failed != (want == exitFound) {
				t.Errorf("check of\n%s\ngives\n%s", &journal, out)
			}
			if _, out, errs, status := reportOfLogs(t, "table", journal.String()); status != want {
				t.Errorf("report of\n%s\nhas status %d:\n%s%s", &journal, status, out, errs)
			}
		}
	}
}
