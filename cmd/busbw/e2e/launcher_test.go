package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/store"
	"busbw/reports/testkit/hosttest"
)

func freePort(t *testing.T) string {
	_, port, _ := strings.Cut(hosttest.FreeAddress(t), ":")
	return port
}

func privateHome(t *testing.T) string {
	home := t.TempDir()
	if err := os.Chmod(home, 0o700); err != nil {
		t.Fatal(err)
	}
	return home
}

func quickRun(flags ...string) []string {
	return append(strings.Fields("run --sizes 1K -n 5 --op all_reduce --scope cross --ranks 1 --output r.jsonl"), flags...)
}

// slurmTask and torchrunTask return the variables of a task in a job with two nodes of two tasks.
func slurmTask(rank int) string {
	return fmt.Sprintf("SLURM_JOB_ID=7 SLURM_STEP_ID=0 SLURM_STEP_NUM_TASKS=4 SLURM_STEP_NUM_NODES=2 SLURM_STEP_NODELIST=127.0.0.[1-2] "+
		"SLURM_PROCID=%d SLURM_LOCALID=%d SLURMD_NODENAME=n%d", rank, rank%2, rank/2)
}

func torchrunTask(rank int) string {
	return fmt.Sprintf("MASTER_ADDR=127.0.0.1 MASTER_PORT=29500 WORLD_SIZE=4 LOCAL_WORLD_SIZE=2 RANK=%d LOCAL_RANK=%d BUSBW_NODE_NAME=n%d",
		rank, rank%2, rank/2)
}

// startTask starts a task whose job meets at a port. On one machine, each node needs its own address for that.
func startTask(t *testing.T, node int, port, variables string, args ...string) *exec.Cmd {
	cmd, _, _ := clitest.Command(t, slices.Concat(args, []string{fmt.Sprintf("--bind=127.0.0.%d:%s", node+1, port)})...)
	cmd.Env = append(cmd.Env, strings.Fields(variables)...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return cmd
}

func expectExit(t *testing.T, task *exec.Cmd, want int) {
	t.Helper()
	if got := clitest.ExitCode(task.Wait()); got != want {
		t.Errorf("exit status %d, expected %d:\n%s%s", got, want, task.Stdout, task.Stderr)
	}
}

func expectTwoNodes(t *testing.T, dir string) (hosts []string) {
	t.Helper()
	results, _, err := store.ReadFile(filepath.Join(dir, "r.jsonl"))
	if err != nil || len(results) == 0 || results[0].Nodes != 2 {
		t.Fatalf("%+v, %v", results, err)
	}
	return slices.Sorted(slices.Values(results[0].Hosts))
}

// All tasks have the same command, and no secret file. They form one cluster, and all exit with it.
func TestTasksFormOneCluster(t *testing.T) {
	t.Parallel()
	for name, variables := range map[string]func(int) string{"Slurm": slurmTask, "torchrun": torchrunTask} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			home, port := privateHome(t), freePort(t)
			var tasks []*exec.Cmd
			for rank := range 4 {
				tasks = append(tasks, startTask(t, rank/2, port, variables(rank)+" HOME="+home, quickRun("--wait=5m")...))
			}
			for _, task := range tasks {
				expectExit(t, task, 0)
			}
			if hosts := expectTwoNodes(t, tasks[0].Dir); !slices.Equal(hosts, []string{"n0", "n1"}) {
				t.Errorf("measured %q", hosts)
			}
			worker, _, _ := clitest.Command(t, "worker")
			worker.Env = append(worker.Env, append(strings.Fields(variables(0)), "HOME="+home)...)
			if status := clitest.ExitCode(worker.Run()); status != exitUsage {
				t.Errorf("busbw worker without a secret: exit status %d", status)
			}
		})
	}
}

func TestOnlyTasksWithTheSecretOfTheJobJoin(t *testing.T) {
	t.Parallel()
	home := " HOME=" + privateHome(t)
	for name, stranger := range map[string]string{"another home": " HOME=" + privateHome(t), "another job": home + " SLURM_JOB_ID=8"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			port, args := freePort(t), quickRun("--wait=3s")
			first, other := startTask(t, 0, port, slurmTask(0)+home, args...), startTask(t, 1, port, slurmTask(2)+stranger, args...)
			expectExit(t, first, exitFail)
			expectExit(t, other, exitFail)
			if said := fmt.Sprint(other.Stderr); !strings.Contains(said, "--secret-file") {
				t.Errorf("no remedy: %s", said)
			}
		})
	}
}

func TestFlagsWinOverTheLauncher(t *testing.T) {
	t.Parallel()
	cmd, _, _ := clitest.Command(t, "run", "--local=2x1", "--sizes=1K", "-n5", "--op=all_reduce", "--output=r.jsonl")
	cmd.Env = append(cmd.Env, strings.Fields(torchrunTask(3)+" "+slurmTask(3))...)
	if err := cmd.Run(); err != nil {
		t.Fatalf("%v\n%s", err, cmd.Stderr)
	}
	expectTwoNodes(t, cmd.Dir)
}

// Without GPUs, a node has a rank for each CPU that its task may use.
func TestTaskWidensToTheCPUsOfItsJob(t *testing.T) {
	online, _ := os.ReadFile("/sys/devices/system/cpu/online")
	if runtime.NumCPU() < 2 || string(online) != fmt.Sprintf("0-%d\n", runtime.NumCPU()-1) {
		t.Skip("needs all of at least two CPUs")
	}
	t.Parallel()
	for jobCPUs, isWarned := range map[int]bool{1: true, runtime.NumCPU(): false} {
		cmd, _, errs := clitest.Command(t, "run", "--op=no-such-operation") // it ends after the warnings
		cmd.Args = append([]string{"taskset", "1"}, cmd.Args...)
		cmd.Path, cmd.Err = exec.LookPath("taskset")
		cmd.Env = append(cmd.Env, strings.Fields(slurmTask(0)+fmt.Sprintf(" SLURM_STEP_NUM_NODES=1 SLURM_JOB_CPUS_PER_NODE=%d", jobCPUs))...)
		if status := clitest.ExitCode(cmd.Run()); status != exitUsage || strings.Contains(errs.String(), "--cpus-per-task") != isWarned {
			t.Errorf("a job with %d CPUs: exit status %d\n%s", jobCPUs, status, errs)
		}
	}
}

// Two agents of the real torchrun each start two tasks. A failure of the command fails the first agent.
func TestRealTorchrun(t *testing.T) {
	torchrun := os.Getenv("BUSBW_TORCHRUN")
	if torchrun == "" {
		t.Skip("run make test-torchrun")
	}
	for name, c := range map[string]struct {
		rendezvous, flag string
		status           int
	}{
		"static":           {"--node-rank=NODE --master-addr=127.0.0.1 --master-port=PORT", "--min=0", 0},
		"c10d":             {"--rdzv-backend=c10d --rdzv-id=7 --rdzv-endpoint=127.0.0.1:PORT --local-addr=127.0.0.1", "--min=0", 0},
		"a missed minimum": {"--node-rank=NODE --master-addr=127.0.0.1 --master-port=PORT", "--min=1000000", 1},
	} {
		t.Run(name, func(t *testing.T) {
			home, port := privateHome(t), freePort(t)
			var agents []*exec.Cmd
			for _, node := range []string{"0", "1"} {
				cmd, _, _ := clitest.Command(t, quickRun(c.flag)...)
				flags := strings.NewReplacer("NODE", node, "PORT", port).Replace("--nnodes=2 --nproc-per-node=2 --no-python " + c.rendezvous)
				cmd.Path, cmd.Args = torchrun, slices.Concat([]string{torchrun}, strings.Fields(flags), cmd.Args)
				cmd.Dir, cmd.Env = home, append(cmd.Env, "HOME="+home)
				if err := cmd.Start(); err != nil {
					t.Fatal(err)
				}
				agents = append(agents, cmd)
			}
			expectExit(t, agents[0], c.status)
			if err := agents[1].Wait(); err != nil && c.status == 0 {
				t.Errorf("%v\n%s", err, agents[1].Stderr)
			}
			t.Logf("%s%s%s", agents[0].Stderr, agents[0].Stdout, agents[1].Stderr)
			expectTwoNodes(t, home)
		})
	}
}

// The command line of a job, such as that of run.yaml, also works if the job has one node.
func TestOnlyNodeTakesTheFlagsOfItsJob(t *testing.T) {
	t.Parallel()
	cmd, _, errs := clitest.Command(t, strings.Fields("run --sizes 1K -n 5 --op all_reduce --secret-file key --wait 10m --wait-busy 1m "+
		"--iface lo --advertise 127.0.0.1 --bind :1 --data-ports 20000-20100")...)
	cmd.Env = append(cmd.Env, "RANK=0", "WORLD_SIZE=1", "MASTER_ADDR=127.0.0.1", "BUSBW_NODE_NAME=gpu7")
	if err := cmd.Run(); err != nil || !strings.Contains(errs.String(), ": gpu7 (") {
		t.Errorf("%v\n%s", err, errs)
	}
}
