package launch

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"busbw/coordinator/cluster"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
)

// LocalOptions describes a cluster on this machine.
type LocalOptions struct {
	Nodes, Ranks int
	Name         string // name of a single node; default local0, local1, …
	Version      string
	Log          *slog.Logger
}

// Local is a cluster of worker processes on loopback. It runs until Close.
type Local struct {
	Client
	Started []cluster.Member
	dir     string
	spawner *Spawner
	procs   []*localWorker
	wait    sync.WaitGroup // for the workers to exit
}

// localWorker is one worker process.
type localWorker struct {
	cmd  *exec.Cmd
	log  Tail
	gone chan struct{}
	err  error // exit status
}

// StartLocal starts the workers and returns when all have joined. Each counts as a node, although they share a
// machine.
func StartLocal(ctx context.Context, o LocalOptions) (l *Local, err error) {
	dir, err := os.MkdirTemp("", "busbw-")
	if err != nil {
		return nil, fmt.Errorf("local cluster: cannot create a directory for its secret (TMPDIR=%q): %w", os.Getenv("TMPDIR"), err)
	}
	l = &Local{dir: dir, spawner: NewSpawner()}
	defer func() {
		if err != nil {
			err = errors.Join(err, l.Close())
			l = nil
		}
	}()
	path, secret, err := cluster.WriteSecret(dir)
	if err != nil {
		return l, err
	}
	bind := netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), 0)
	if l.Cluster, err = cluster.Join(ctx, cluster.JoinOptions{Secret: secret, Bind: bind, Version: o.Version, Log: o.Log}); err != nil {
		return l, err
	}
	exe, err := os.Executable()
	if err != nil {
		return l, fmt.Errorf("local cluster: %w", err)
	}
	for i := range o.Nodes {
		name := "local" + strconv.Itoa(i)
		if o.Nodes == 1 && o.Name != "" {
			name = o.Name
		}
		// Ignore the machine's worker.yaml. The log is kept only for errors.
		args := []string{"worker", "--config=", "--log-level=warn", "--bind", bind.String(), "--join", l.Addr(), "--secret-file", path,
			"--ranks", strconv.Itoa(o.Ranks), "--name", name, "--" + OwnWorkerFlag}
		if err := l.spawn(exe, args); err != nil {
			return l, fmt.Errorf("local worker %d: %w", i, err)
		}
	}
	return l, l.waitReady(ctx, o.Nodes)
}

// OwnWorkerFlag is the hidden flag of a worker that a command starts for itself. It runs as the same user, so its jobs may name any file.
const OwnWorkerFlag = "own"

func (l *Local) spawn(exe string, args []string) error {
	w := &localWorker{cmd: exec.Command(exe, args...), gone: make(chan struct{})}
	w.cmd.Stdout, w.cmd.Stderr = &w.log, &w.log
	w.cmd.WaitDelay = time.Second // in case a grandchild holds the pipe
	if err := l.spawner.Start(w.cmd); err != nil {
		return err
	}
	l.procs = append(l.procs, w)
	l.wait.Go(func() {
		w.err = w.cmd.Wait()
		close(w.gone)
	})
	return nil
}

// waitReady waits until all workers have joined or one exits.
func (l *Local) waitReady(ctx context.Context, n int) (err error) {
	// On two cores, 64 workers join within a few seconds.
	wait, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	ended := make(chan error, 1)
	for i, w := range l.procs {
		go func() {
			select {
			case <-w.gone:
				select {
				case ended <- fmt.Errorf("local worker %d ended: %v: %s", i, w.err, textfmt.Clean(w.log.String(), 2000)):
					cancel()
				default:
				}
			case <-wait.Done():
			}
		}()
	}
	l.Started, err = l.WaitWorkers(wait, n, nil)
	select {
	case e := <-ended:
		return e
	default:
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}

// Reserve does nothing: no other command has the secret of these workers.
func (*Local) Reserve(context.Context, []cluster.Member) error { return nil }

// Pids returns the process IDs of the workers, in starting order.
func (l *Local) Pids() []int {
	return sliceutil.Map(l.procs, func(w *localWorker) int { return w.cmd.Process.Pid })
}

// Logs returns the workers' output, each line prefixed with its worker.
func (l *Local) Logs() string {
	var b strings.Builder
	for i, w := range l.procs {
		for line := range strings.Lines(w.log.String()) {
			fmt.Fprintf(&b, "local%d: %s\n", i, strings.TrimRight(line, "\n"))
		}
	}
	return b.String()
}

// Close kills the workers and their runners, and removes the secret. A graceful leave is not needed: the whole
// cluster ends, and workers have no state to save.
func (l *Local) Close() error {
	for _, w := range l.procs {
		select {
		case <-w.gone:
		default: // its process group includes the queries of a driver, which may hang
			_ = syscall.Kill(-w.cmd.Process.Pid, syscall.SIGKILL)
		}
	}
	l.wait.Wait()
	l.spawner.Close()
	var err error
	if l.Cluster != nil {
		err = l.Shutdown()
	}
	return errors.Join(err, os.RemoveAll(l.dir))
}
