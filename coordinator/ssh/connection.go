package ssh

import (
	"bufio"
	"errors"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"busbw/coordinator/launch"
	"busbw/reports/record/cmdline"
)

// sshArguments returns the command line that starts a shell on a host. ssh keeps the first value of an option, so those of the
// user's command win.
func sshArguments(command []string, h Host) []string {
	var port []string
	if h.Port > 0 {
		port = []string{"-p", strconv.Itoa(h.Port)}
	}
	return slices.Concat(command, port, []string{
		"-T", "-x", "-a",
		"-o", "BatchMode=yes", "-o", "ConnectTimeout=10",
		"-o", "ServerAliveInterval=15", "-o", "ServerAliveCountMax=8",
		// These undo what a configuration sets up for interactive logins, as scp does. An existing master is still used.
		"-o", "ClearAllForwardings=yes", "-o", "RemoteCommand=none", "-o", "ControlMaster=no",
		"--", h.destination(), "exec /bin/sh",
	})
}

// A connection is an ssh process, or the worker of this machine.
type connection struct {
	cmd      *exec.Cmd
	command  []string // the part of cmd that the user gave
	stdin    *os.File
	stdout   *os.File
	messages *bufio.Reader // of stdout
	stderr   launch.Tail
	exited   chan struct{}
}

// connect starts cmd. It gets a session of its own, so that Ctrl-C does not reach it, and a jump host cannot prompt.
func connect(spawner *launch.Spawner, cmd *exec.Cmd, command []string) (*connection, error) {
	theirInput, stdin, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer theirInput.Close()
	stdout, theirOutput, err := os.Pipe()
	if err != nil {
		return nil, errors.Join(err, stdin.Close())
	}
	defer theirOutput.Close()
	c := &connection{cmd: cmd, command: command, stdin: stdin, stdout: stdout, messages: bufio.NewReader(stdout),
		exited: make(chan struct{})}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = theirInput, theirOutput, &c.stderr
	cmd.WaitDelay = time.Second // in case a grandchild holds the pipe
	if err := spawner.StartDetached(cmd); err != nil {
		c.closePipes()
		return nil, err
	}
	go func() {
		_ = cmd.Wait() // cmd.ProcessState has the status
		close(c.exited)
	}()
	return c, nil
}

// send writes to the host. An error is left to the next receive, which finds out why.
func (c *connection) send(data io.Reader, timeout time.Duration) {
	_ = c.stdin.SetWriteDeadline(time.Now().Add(timeout))
	_, _ = io.Copy(c.stdin, data)
}

// exchange sends an answer, and returns the next message.
func (c *connection) exchange(answer io.Reader, timeout time.Duration) (message, error) {
	_ = c.stdout.SetReadDeadline(time.Now().Add(timeout))
	c.send(answer, timeout)
	return readMessage(c.messages)
}

// stopTimeout is how long a worker may take to stop. It gives its runner two seconds.
const stopTimeout = 3 * time.Second

// stop asks the worker to stop, and closes the connection.
func (c *connection) stop() {
	c.send(strings.NewReader(stopLine+"\n"), stopTimeout)
	c.close(stopTimeout)
}

// close ends the input, and kills the process and its proxies unless it exits within the timeout.
func (c *connection) close(timeout time.Duration) {
	c.stdin.Close()
	select {
	case <-c.exited:
	case <-time.After(timeout):
		_ = syscall.Kill(-c.cmd.Process.Pid, syscall.SIGKILL)
		<-c.exited
	}
	c.stdout.Close()
}

func (c *connection) closePipes() {
	c.stdin.Close()
	c.stdout.Close()
}

// errorOutput returns the end of standard error, without the secrets of the user's command.
func (c *connection) errorOutput() string {
	return cmdline.HideSSHCommand(c.stderr.String(), c.command)
}

// lastWords returns why the process has exited.
func (c *connection) lastWords() string {
	if crash := c.stderr.Crash(); crash != "" {
		return lastLine(cmdline.HideSSHCommand(crash, c.command))
	}
	if line := lastLine(c.errorOutput()); line != "" {
		return strings.TrimPrefix(line, "busbw: ")
	}
	return c.cmd.ProcessState.String()
}
