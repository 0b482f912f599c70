package inputs

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"busbw/reports/compare"

	"busbw/reports/record"
)

// The parts of a log.
const (
	logHeader = `# Collective test starting: all_reduce_perf
# nThread 1 nGpus 1 minBytes 1048576 maxBytes 2097152 step: 2(factor) warmup iters: 5 iters: 20 validation: 1
# Using devices
#  Rank 0 Group 0 Pid 10 on gpu00 device 0 [0x18] NVIDIA H100
#  Rank 1 Group 0 Pid 10 on gpu01 device 0 [0x18] NVIDIA H100
# size count type redop root time algbw busbw #wrong time algbw busbw #wrong
`
	cutLog   = logHeader + "1048576 262144 float sum -1 100.0 10.49 10.49 0 100.0 10.49 10.49 0\n"
	wholeLog = cutLog + "2097152 524288 float sum -1 200.0 10.49 10.49 0 200.0 10.49 10.49 0\n" +
		"# Out of bounds values : 0 OK\n# Avg bus bandwidth : 10.4858\n"
	segfault  = "mpirun noticed that process rank 1 with PID 10 on node gpu01 exited on signal 11 (Segmentation fault).\n"
	timeLimit = "slurmstepd: error: *** STEP 7.0 ON gpu00 CANCELLED AT 2026-12-01T10:00:00 DUE TO TIME LIMIT ***\n"
)

// readLogs saves logs as a directory or as one file, and reads them.
func readLogs(t *testing.T, logs []string, oneFile bool) compare.Input {
	t.Helper()
	dir := t.TempDir()
	arg := dir
	if oneFile {
		logs, arg = []string{strings.Join(logs, "")}, filepath.Join(dir, "0.log")
	}
	for i, text := range logs {
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprint(i, ".log")), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	side, _, err := ReadVariant(arg)
	if err != nil {
		t.Fatal(err)
	}
	return side
}

// among returns ten whole logs, of which the first n each follow the log odd.
func among(odd string, n int) []string {
	return slices.Concat(slices.Repeat([]string{odd, wholeLog}, n), slices.Repeat([]string{wholeLog}, 10-n))
}

func TestLoadNamesTheFailureOfAJob(t *testing.T) {
	for log, want := range map[string]struct{ hasFailure, hasCrashed bool }{
		wholeLog: {}, wholeLog + segfault: {true, true}, cutLog + timeLimit: {true, false},
	} {
		results, failure := readLog(t, log).Files[0].Results()
		if (failure != "") != want.hasFailure || (results[0].Stated.Crash != "") != want.hasCrashed {
			t.Errorf("failure %q; expected %+v of\n%s", failure, want, log)
		}
	}
}

func TestEveryFailedLaunchIsACrash(t *testing.T) {
	for name, launch := range map[string]struct {
		log     string
		crashed bool
	}{
		"before the header":           {segfault, true},
		"a hang":                      {logHeader, true},
		"a hang until the time limit": {logHeader + timeLimit, true},
		"within the table":            {cutLog + segfault, true},
		"after the table":             {wholeLog + segfault, true},
		"a lost node":                 {cutLog + "slurmstepd: error: *** JOB 7 ON gpu00 CANCELLED AT 10:00 DUE TO NODE FAILURE\n", true},
		"a bus error":                 {cutLog + "job.sh: line 5: 12 Bus error (core dumped) ./all_reduce_perf\n", true},
		"no MPI":                      {"*** An error occurred in MPI_Init\n", true},
		"no library":                  {"./all_reduce_perf: error while loading shared libraries: libnccl.so.2\n", true},
		"merely cut":                  {cutLog, false},
		"the time limit after rows":   {cutLog + timeLimit, false},
		"the time limit at the end":   {wholeLog + timeLimit, false},
	} {
		for _, n := range []struct {
			before, after int
			exceeds       bool
		}{{0, 1, true}, {0, 2, true}, {1, 0, false}, {1, 3, false}, {2, 2, false}, {1, 10, true}} {
			for _, oneFile := range []bool{false, true} {
				sides := []compare.Input{readLogs(t, among(launch.log, n.before), oneFile), readLogs(t, among(launch.log, n.after), oneFile)}
				c, err := compare.Compare(sides, compare.CompareOptions{Gated: true})
				if err != nil {
					t.Fatal(name, err)
				}
				g := compare.ApplyGate(c, 0.05)
				contradicts := g.Regressions == nil && strings.Contains(g.Conclusion.Behind, " failed")
				crashed := launch.crashed || oneFile && launch.log == cutLog // the next test begins, so the log was not merely cut
				mayHang, isCancelled := !crashed && launch.log == cutLog, strings.HasSuffix(launch.log, timeLimit) && !crashed
				isUndecided := n.after > n.before && mayHang || n.after > 0 && (isCancelled || crashed && !n.exceeds)
				if (g.Regressions != nil) != (crashed && n.exceeds) || (g.Undecided != "") != isUndecided || contradicts || len(c.Differ) > 0 {
					t.Errorf("%s, %d against %d, one file %t: regressions %q, undecided %q, findings %q, differs %v",
						name, n.after, n.before, oneFile, g.Regressions, g.Undecided, g.Conclusion.Behind, c.Differ)
				}
			}
		}
	}
}

func TestNoLaunchReachesItsHeader(t *testing.T) {
	for _, oneFile := range []bool{false, true} {
		good, bad := readLogs(t, among("", 0), oneFile), readLogs(t, []string{segfault, segfault}, oneFile)
		if _, err := compare.Compare([]compare.Input{good, bad}, compare.CompareOptions{}); !errors.Is(err, compare.ErrLost) {
			t.Errorf("in the variant, one file %t: %v", oneFile, err)
		}
		_, err := compare.Compare([]compare.Input{bad, good}, compare.CompareOptions{})
		if err == nil || errors.Is(err, compare.ErrLost) || !strings.Contains(err.Error(), "signal 11") {
			t.Errorf("in the baseline, one file %t: %v", oneFile, err)
		}
		_, err = compare.Compare([]compare.Input{bad, bad}, compare.CompareOptions{})
		if !errors.Is(err, compare.ErrNothingInCommon) || errors.Is(err, compare.ErrLost) {
			t.Errorf("in both, one file %t: %v", oneFile, err)
		}
	}
}

func TestACrashBeforeATestIsALaunchOfItsOwn(t *testing.T) {
	const command = "$ mpirun ./all_reduce_perf -b 1M -e 2M -f 2\n"
	for log, want := range map[string][]bool{ // whether each launch crashed
		segfault + wholeLog:                                          {true, false},
		segfault + wholeLog + segfault:                               {true, true},
		segfault + cutLog + segfault:                                 {true, true},
		command + wholeLog + command + segfault + command + wholeLog: {false, true, false},
		segfault + logHeader:                                         {true}, // standard error may overtake the output
		segfault + cutLog:                                            {true},
		timeLimit + wholeLog:                                         {false},
	} {
		results, _ := readLog(t, log).Files[0].Results()
		var got []bool
		for i, r := range results {
			if i == 0 || r.Run != results[i-1].Run {
				got = append(got, r.Stated.Crash != "")
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("crashed: %v, expected %v of\n%s", got, want, log)
		}
	}
}

// Slurm calls much an error that a job survives. The first line is from github.com/NVIDIA/deepops/issues/1179.
func TestSlurmFailsALogOnlyIfSomethingEndedOrNothingRan(t *testing.T) {
	for line, hasEnded := range map[string]bool{
		"slurmstepd: error: couldn't chdir to `/work': No such file or directory: going to /tmp instead":      false,
		"slurmstepd: error: Unable to create TMPDIR [/scratch]: Permission denied":                            false,
		"srun: error: ioctl(TIOCGWINSZ): Inappropriate ioctl for device":                                      false,
		"srun: error: gpu1: tasks 0-7: Exited with exit code 1":                                               true,
		"srun: error: Unable to create step for job 7: More processors requested than permitted":              true,
		"srun: error: Application launch failed: Socket timed out on send/recv operation":                     true,
		"srun: error: Ignoring --x11 option for a job step within an existing job.":                           false,
		"srun: error: SLURM_JOB_NUM_NODES environment variable conflicts with allocated node count (2 != 4).": false,
		"srun: error: Only allocated 2 nodes asked for 4":                                                     true,
		"srun: error: task 3 launch failed: Unspecified error":                                                true,
		"srun: error: timeout waiting for task launch, started 8 of 16 tasks":                                 true,
		"srun: error: Invalid MPI type 'pmix', --mpi=list for acceptable types":                               true,
		"srun: error: Slurm job 7 has expired":                                                                true,
		"srun: error: Cannot communicate with node 1.  Aborting job.":                                         true,
		"srun: fatal: Failed to broadcast 'a'. Step launch aborted.":                                          true,
		"slurmstepd: error: *** STEP 7.0 ON gpu1 FAILED (non-zero exit code or other failure mode) ***":       true,
		"srun: error: Node failure on gpu1":                                                                   true,
		"slurmstepd: error: Detected 1 oom_kill event in StepId=7.0.":                                         true,
	} {
		line += "\n"
		for log, want := range map[string]bool{line: true, line + wholeLog: hasEnded, wholeLog + line: hasEnded} {
			expectFailure(t, log, want)
		}
	}
}

func readLog(t *testing.T, log string) *Set {
	t.Helper()
	path := filepath.Join(t.TempDir(), "job.log")
	if err := os.WriteFile(path, []byte(log), 0o600); err != nil {
		t.Fatal(err)
	}
	set, err := Read([]string{path}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	return set
}

// expectFailure checks whether a log has failed. No launch of one that has not may have crashed.
func expectFailure(t *testing.T, log string, want bool) {
	t.Helper()
	results, failure := readLog(t, log).Files[0].Results()
	hasCrashed := slices.ContainsFunc(results, func(r record.Result) bool { return r.Stated != nil && r.Stated.Crash != "" })
	if failure != "" != want || hasCrashed && !want {
		t.Errorf("failure %q, crashed: %v, in\n%s", failure, hasCrashed, log)
	}
}

// A launcher's pod retries until the workers' sshd listens. In a loop over nodes, the same line is all that a dead one leaves.
func TestSSHFailsALogOnlyIfItKeptATestFromRunning(t *testing.T) {
	const noDaemons = "ORTE was unable to reliably start one or more daemons.\n"
	const initialized = "gpu00:10:10 [0] NCCL INFO comm 0x1 rank 0 nranks 2 cudaDev 0 busId 18000 - Init COMPLETE\n"
	const command = "$ mpirun ./all_reduce_perf -b 1M -e 2M -f 2\n"
	onOneNode := strings.ReplaceAll(wholeLog, "gpu00 device 0", "gpu01 device 1")
	for _, form := range []string{
		"ssh: connect to host %s port 22: Connection refused\n", "ssh: connect to host %s port 22: No route to host\n",
		"ssh: Could not resolve hostname %s: Name or service not known\n", "root@%s: Permission denied (publickey).\n",
	} {
		ssh := func(host string) string { return fmt.Sprintf(form, host) }
		for log, want := range map[string]bool{
			ssh("gpu01") + onOneNode:                      false,
			ssh("gpu01.job.default.svc") + onOneNode:      false,
			command + ssh("gpu01") + wholeLog:             false,
			ssh("gpu01") + cutLog:                         false,
			ssh("192.0.2.1") + ssh("worker-1") + wholeLog: false,
			ssh("gpu01"):                            true,
			ssh("gpu02") + onOneNode:                true,
			ssh("192.0.2.1") + onOneNode:            true,
			ssh("gpu02") + initialized + onOneNode:  true,
			ssh("gpu01") + ssh("gpu02") + onOneNode: true,
			wholeLog + ssh("gpu01"):                 true,
			ssh("gpu02") + noDaemons + wholeLog:     true,
			ssh("gpu02") + perftestLog:              true,
		} {
			expectFailure(t, log, want)
		}
		for host, want := range map[string]bool{"gpu01": false, "gpu02": true} {
			findings := readLog(t, ssh(host)+wholeLog).Ends.Findings()
			warns := func(f record.Finding) bool { return f.Verdict == record.Warn && strings.Contains(f.Got, host) }
			if slices.ContainsFunc(findings, warns) != want {
				t.Errorf("after %q: %+v", ssh(host), findings)
			}
		}
	}
}

const perftestLog = "RDMA_Write BW Test\n#bytes #iterations BW peak[Gb/sec] BW average[Gb/sec] MsgRate[Mpps]\n65536 5000 390.1 390.0 0.74\n"

// The messages are those of Open MPI's help files, Hydra, OpenSSH, pam_slurm_adopt and bash.
func TestAWholeTestHidesNoLaunchThatDidNotStart(t *testing.T) {
	for line, want := range map[string]bool{
		"There are not enough slots available in the system to satisfy the 16":                       true,
		"mpirun was unable to launch the specified application as it could not access":               true,
		"mpirun was unable to start the specified application as it encountered an":                  true,
		"mpirun was unable to find the specified executable file, and therefore":                     true,
		"Open RTE was unable to open the hostfile:":                                                  true,
		"[proxy:0:1@gpu02] HYDU_sock_connect (sock.c:145): unable to connect (Connection refused)":   true,
		"[proxy:0:1@gpu02] HYDU_create_process (launch.c:73): execvp error on file a (No such file)": true,
		"Host key verification failed.":                                                              true,
		"Access denied by pam_slurm_adopt: you have no active jobs on this node":                     true,
		"bash: line 1: /opt/all_reduce_perf: No such file or directory":                              true,
		"bash: all_reduce_perf: command not found":                                                   true,
		"Couldn't connect to gpu02:18515":                                                            true,
		"ConnectionRefusedError: [Errno 111] Connection refused":                                     false,
		"cat: /etc/nccl.conf: No such file or directory":                                             false,
	} {
		expectFailure(t, wholeLog+line+"\n", want)
	}
	expectFailure(t, perftestLog, false)
	findings := readLog(t, "[proxy:0:1@gpu02] HYDU_sock_connect (sock.c:145): unable to connect\n").Ends.Findings()
	if len(findings) != 1 || !strings.Contains(findings[0].Remedy, "gpu02") {
		t.Errorf("Hydra's host is not named: %+v", findings)
	}
}
