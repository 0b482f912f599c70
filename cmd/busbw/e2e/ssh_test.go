package e2e

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/launch"
	"busbw/reports/store"
)

const (
	sshRun      = "busbw run --op all_reduce --algo ring --scope global --sizes 64K -n 2 -w 1 "
	exitTimeout = 20 * time.Second // on a busy machine
	copyMessage = "copying busbw"
)

func TestSSHMeasures(t *testing.T) {
	t.Parallel()
	l := newSSHLab(t, "", "")
	l.asRoot("echo 'printf Welcome; echo again >&2' >" + l.home(0) + "/.bashrc")
	l.asRoot(fmt.Sprint("nsenter -m -t ", l.sshds[1], " mount -o remount,bind,noexec /home"))
	l.asRoot("rm " + l.home(2) + "/.ssh/authorized_keys") // this machine needs no login
	for i, c := range []struct {
		flags        string
		nodes, ranks int
	}{{"--ssh n0:3,tester@n1:3", 2, 6}, {"--ssh 'n[0-2]:3' --ranks 1 --data-ports 7950-7999", 3, 3}} {
		out := l.run(exitOK, fmt.Sprint("BUSBW_JOIN=n0:1 ", sshRun, c.flags, " --output ", i, ".jsonl"))
		results, _, err := store.ReadFile(fmt.Sprint(l.home(2), "/", i, ".jsonl"))
		if err != nil || results[0].Nodes != c.nodes || results[0].TotalRanks() != c.ranks || strings.Contains(out, copyMessage) != (i == 0) {
			t.Errorf("%s: %v; want %d ranks on %d nodes, and one copy\n%s", c.flags, err, c.ranks, c.nodes, out)
		}
		l.awaitGone("", exitTimeout)
	}
	l.run(exitOK, "busbw topo --ssh n0,n1", "2 workers")
	l.run(exitUsage, sshRun+"--ssh n0,"+l.addr(0), "same machine")
	l.run(exitFail, sshRun+"--ssh n0,n1 --ssh-program /opt/busbw", "n0, n1: cannot run")
	l.run(exitFail, sshRun+"--ssh n0,other@n1", "n1: other@n1: Permission denied")

	l.asRoot("rm " + l.home(2) + "/.ssh/known_hosts")
	out := l.run(exitFail, sshRun+"--ssh n0,n1", "n0, n1: Host key verification failed")
	l.run(exitOK, sshRun+"--ssh n0:1,n1:1 "+regexp.MustCompile(`--ssh-command '.*'`).FindString(out))

	l.asRoot(fmt.Sprint("ip -n ", l.ns(2), " route add prohibit ", l.addr(1))) // as on a laptop behind a jump host
	l.run(exitFail, sshRun+"--ssh n1 --ssh-command 'ssh -J n0'", "cannot reach the worker", "run the command on one of the nodes")
	l.awaitGone("", exitTimeout)
}

func TestSSHWatchesAndKeepsItsMachines(t *testing.T) {
	t.Parallel()
	l := newSSHLab(t, "100mbit", "100mbit")
	watch, out := l.start("busbw watch --ssh n0:1,n1:1 --bytes 64K")
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(200 * time.Millisecond) {
		if results, _, _ := store.ReadFile(l.home(2) + "/watch.jsonl.zst"); len(results) > 0 && results[0].Bytes == 64<<10 {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("no test has run:\n%s", out)
		}
	}
	l.run(exitFail, sshRun+"--ssh n1", "busy with busbw watch")
	_ = watch.Process.Signal(syscall.SIGTERM)
	_ = watch.Wait()
	l.run(exitOK, "busbw selftest --ssh n0:1,n1:1 -e 64")
}

func (l *sshLab) startSoak(variables string) (*exec.Cmd, *launch.Tail) {
	cmd, out := l.start(variables + " " + sshRun + "--ssh n0:1,n1:1 --soak 10m")
	clitest.WaitForLog(l.t, out, "repeating")
	return cmd, out
}

// runners returns the runners of a node. A worker also starts "runner gpus" now and then, which only reads the GPUs.
func (l *sshLab) runners(node int) map[int]string {
	found := l.processes(node, "runner")
	maps.DeleteFunc(found, func(_ int, line string) bool { return !strings.HasSuffix(line, "\x00runner\x00") })
	return found
}

// dropSSH kills the ssh process for a host.
func (l *sshLab) dropSSH(host string, out *launch.Tail) {
	for pid := range l.processes(l.login(), "\x00--\x00"+host+"\x00") {
		_ = syscall.Kill(pid, syscall.SIGKILL)
	}
	clitest.WaitForLog(l.t, out, "the ssh session of "+host+" has ended")
}

func TestSSHWorkersLiveAsLongAsTheirCommand(t *testing.T) {
	t.Parallel()
	l := newSSHLab(t, "10mbit", "10mbit")
	soak, out := l.startSoak("LD_LIBRARY_PATH=/opt/nccl VIRTUAL_ENV=/opt/venv")
	before := l.runners(0)
	for pid := range before {
		env, _ := os.ReadFile(fmt.Sprint("/proc/", pid, "/environ"))
		if !strings.Contains(string(env), "LD_LIBRARY_PATH=/opt/nccl\x00") || !strings.Contains(string(env), "/opt/venv") {
			t.Errorf("the runner's environment: %q", env)
		}
	}
	l.dropSSH("n0", out)
	time.Sleep(4 * time.Second)
	l.run(exitFail, sshRun+"--ssh n0", "busy with busbw run of n2", "--wait-busy")
	if after := l.runners(0); len(before) == 0 || !maps.Equal(after, before) {
		t.Errorf("runners before ssh was dropped: %v; after: %v", before, after)
	}
	waiter, waiting := l.start(sshRun + "--ssh n0:1,n1:1 --wait-busy 5m")
	clitest.WaitForLog(t, waiting, "trying for")
	_ = soak.Process.Kill()
	_ = soak.Wait()
	if err := waiter.Wait(); err != nil {
		t.Errorf("--wait-busy: %v\n%s", err, waiting)
	}
	l.awaitGone("", exitTimeout)

	soak, out = l.startSoak("")
	_ = syscall.Kill(-soak.Process.Pid, syscall.SIGINT) // Ctrl-C reaches the whole group
	_ = soak.Wait()
	if !strings.Contains(out.String(), "kept in results/") || strings.Contains(out.String(), "ssh session") {
		t.Errorf("after Ctrl-C:\n%s", out)
	}
	l.awaitGone("", exitTimeout)
}

// printedAccept returns the last acceptance that an output suggests.
func printedAccept(t *testing.T, out string) string {
	t.Helper()
	all := regexp.MustCompile(`busbw accept --ssh .*`).FindAllString(out, -1)
	if len(all) == 0 {
		t.Fatalf("no command with --ssh in\n%s", out)
	}
	return all[len(all)-1]
}

// It judges speed, so it runs alone.
func TestSSHAcceptsWithoutTheFirstHost(t *testing.T) {
	l := newSSHLab(t, "100mbit", "100mbit", "100mbit")
	statuses := func(dir string) []string {
		return strings.Fields(l.asRoot("cat " + l.home(l.login()) + "/" + dir + "/node_status.txt"))
	}
	l.asRoot(fmt.Sprint("ip -n ", l.ns(3), " route add unreachable ", l.addr(0)))
	l.run(exitFail, sshRun+"--ssh 'n[0-2]'", "n0: ssh: connect to host n0 port 22: No route to host")
	l.run(exitFound, "busbw check --ssh 'n[0-2]' --watch 0s", "No route to host")
	out := l.run(exitFound, "busbw accept --ssh 'n[0-2]:1' --bytes 256K --time 20ms --watch 0s --min 0.001 --min-both 0.001 --output first")
	if got := statuses("first"); !slices.Equal(got, strings.Fields("passed n1 passed n2 unverified n0")) {
		t.Errorf("statuses: %q\n%s", got, out)
	}
	l.asRoot("grep -q 'No route to host' " + l.home(3) + "/first/report.json")
	out = l.run(exitFound, printedAccept(t, out)+" --output early", "No route to host")
	if got := statuses("early"); !slices.Equal(got, []string{"unverified", "n0"}) {
		t.Errorf("statuses before the repair: %q\n%s", got, out)
	}
	l.asRoot(fmt.Sprint("ip -n ", l.ns(3), " route del unreachable ", l.addr(0)))
	out = l.run(exitOK, printedAccept(t, out))
	out = l.run(exitOK, strings.Replace(printedAccept(t, out), "--soak 30m", "", 1)+" --output last")
	if got := statuses("last"); !slices.Equal(got, strings.Fields("passed n0 passed n1 passed n2")) {
		t.Errorf("statuses: %q\n%s", got, out)
	}
}

var (
	sshOutages = flag.Bool("ssh-outages", false, "run TestSSHOutages, which waits for minutes")
	benchStart = flag.Bool("bench-start", false, "run TestBenchStart")
)

func TestSSHOutages(t *testing.T) {
	if !*sshOutages {
		t.Skip("left to make test-ssh-outages")
	}
	l := newSSHLab(t, "10mbit", "10mbit")
	soak, out := l.startSoak("")
	l.dropSSH("n0", out)
	l.plug(l.login(), false)
	time.Sleep(45 * time.Second)
	l.plug(l.login(), true)
	time.Sleep(30 * time.Second)
	if len(l.runners(0)) == 0 || len(l.runners(1)) == 0 {
		t.Errorf("the soak does not go on after an outage:\n%s", out)
	}
	l.plug(l.login(), false)
	_ = soak.Process.Kill()
	_ = soak.Wait()
	l.awaitGone("busbw", 3*time.Minute)
}

// TestBenchStart prints the time from the start to the end of a command that only asks each node one question.
func TestBenchStart(t *testing.T) {
	if !*benchStart {
		t.Skip("left to make bench-start")
	}
	const rounds = 9
	for _, nodes := range []int{4, 32} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			l := newSSHLab(t, make([]string, nodes)...)
			hosts := "n0"
			for i := 1; i < nodes; i++ {
				hosts += fmt.Sprint(",n", i)
			}
			l.asRoot(`echo '#include <mpi.h>
int main(void) { MPI_Init(0, 0); MPI_Barrier(MPI_COMM_WORLD); return MPI_Finalize(); }' | mpicc.openmpi -x c -o barrier -
for home in n*/home/tester; do cp barrier $home; done`)
			rows := []struct {
				name, line string
				seconds    []float64
			}{
				{name: "busbw, with the copy", line: "busbw topo --ssh " + hosts},
				{name: "busbw", line: "busbw topo --ssh " + hosts},
				{name: "mpirun, MPI_Barrier", line: "mpirun.openmpi --bind-to none --mca mpi_yield_when_idle 1 -H " + hosts + " ./barrier"},
				{name: "mpirun, true", line: "mpirun.openmpi --bind-to none -H " + hosts + " true"},
			}
			for range rounds {
				l.asRoot("rm -rf n*/home/tester/.cache")
				for i := range rows {
					began := time.Now()
					l.run(exitOK, rows[i].line)
					rows[i].seconds = append(rows[i].seconds, time.Since(began).Seconds())
				}
			}
			for _, row := range rows {
				slices.Sort(row.seconds)
				fmt.Printf("%2d nodes  %-21s %.2f s (%.2f to %.2f)\n", nodes, row.name, row.seconds[rounds/2], row.seconds[0], row.seconds[rounds-1])
			}
		})
	}
}
