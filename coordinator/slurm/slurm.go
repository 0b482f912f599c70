// Package slurm lets the tasks of a Slurm job step form one busbw cluster, so that "srun busbw run" needs no other setup.
//
// Every task is a worker, and all join at the step's first node. The first task also runs the command.
package slurm

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"time"

	"busbw/coordinator/cluster"
	"busbw/reports/base/textfmt"
)

// JoinTimeout is how long the other tasks of a step wait for the first, at the start and during an outage.
const JoinTimeout = 2 * time.Minute

// The range of default gossip ports. It ends below Linux's ephemeral ports, which start at 32768.
const (
	firstPort = 24000
	portCount = 8000
)

// Step is a job step with one task per node, as seen by one of its tasks.
type Step struct {
	Task      int       // the number of this task, from 0
	Tasks     int       // the number of tasks, and of nodes
	FirstHost string    // the name of the step's first node
	Node      string    // Slurm's name of this task's node, which may differ from the host name; "" if unknown
	Granted   Resources // what the step has on this node; 0 if Slurm does not say
	hash      int       // of the job and step IDs
	nodeList  string
	partition string
}

// CurrentStep returns the step that this process is a task of, from the variables that srun(1) lists under
// "output environment variables". ok is false if there is none.
func CurrentStep(getenv func(string) string) (s Step, ok bool, err error) {
	number := func(name string) int {
		n, err := strconv.Atoi(getenv(name))
		if err != nil {
			return -1
		}
		return n
	}
	s = Step{
		Task:      number("SLURM_PROCID"),
		Tasks:     number("SLURM_STEP_NUM_TASKS"),
		Node:      getenv("SLURMD_NODENAME"),
		Granted:   Resources{CPUs: max(0, number("SLURM_CPUS_ON_NODE")), GPUs: max(0, number("SLURM_GPUS_ON_NODE"))},
		nodeList:  getenv("SLURM_STEP_NODELIST"),
		partition: getenv("SLURM_JOB_PARTITION"),
		hash:      number("SLURM_JOB_ID")*7 + number("SLURM_STEP_ID"),
	}
	if s.Tasks < 1 || s.Task < 0 || getenv("SLURM_STEP_ID") == "" {
		return Step{}, false, nil
	}
	if nodes := number("SLURM_STEP_NUM_NODES"); nodes != s.Tasks {
		return s, false, fmt.Errorf("this Slurm step has %d tasks on %d nodes, but busbw needs one task per node: "+
			"use srun --ntasks-per-node=1, and --ranks for the ranks per node", s.Tasks, nodes)
	}
	names := s.Nodes()
	if len(names) == 0 {
		return s, false, fmt.Errorf("SLURM_STEP_NODELIST=%q names no node", getenv("SLURM_STEP_NODELIST"))
	}
	s.FirstHost = names[0]
	return s, true, nil
}

// Nodes returns the names of the step's nodes, or nil if their list is malformed.
func (s Step) Nodes() []string {
	names, _ := textfmt.ParseHostlist(s.nodeList)
	return names
}

// GossipPort returns the default gossip port of the step's workers. It depends on the job and step, so that it does
// not collide with other steps or with a permanent worker on the same node. If allowed is not zero, the port is in
// its upper half; data connections take the lower ports.
func (s Step) GossipPort(allowed cluster.Ports) int {
	from, n := firstPort, portCount
	if allowed != (cluster.Ports{}) {
		n = (int(allowed.To) - int(allowed.From) + 1) / 2
		from = int(allowed.To) - n + 1
	}
	return from + max(s.hash, 0)%n
}

// Worker is the busbw worker that the first task runs as a child process.
type Worker struct{ cmd *exec.Cmd }

// StartWorker runs this program as "busbw worker" with the given flags and no configuration file.
// It logs only warnings to errs, because its lines would mix with the command's.
func StartWorker(flags []string, errs io.Writer) (*Worker, error) {
	exe, err := os.Executable()
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(exe, append([]string{"worker", "--config=", "--log-level=warn"}, flags...)...)
	cmd.Stderr = errs
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C goes to the command, which then stops the worker
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	return &Worker{cmd}, nil
}

// Stop terminates the worker and waits for it. It returns an error if the worker exited with one.
func (w *Worker) Stop() error {
	_ = w.cmd.Process.Signal(syscall.SIGTERM) // fails only if it has exited, which Wait reports
	err := w.cmd.Wait()
	var exit *exec.ExitError
	if err == nil || errors.As(err, &exit) && exit.Sys().(syscall.WaitStatus).Signaled() {
		return nil
	}
	return fmt.Errorf("this node's worker: %w", err)
}
