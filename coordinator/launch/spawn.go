package launch

import (
	"os/exec"
	"runtime"
	"sync"
	"syscall"
)

// A Spawner starts processes that die with this one, however it ends. The kernel ties PR_SET_PDEATHSIG to the
// thread that started a process, so a Spawner holds one thread until Close.
type Spawner struct {
	start chan func()
	once  sync.Once
}

// NewSpawner returns a Spawner with its own thread.
func NewSpawner() *Spawner {
	n := &Spawner{start: make(chan func())}
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		for f := range n.start {
			f()
		}
	}()
	return n
}

// Start starts cmd in its own process group. Ctrl-C then reaches only this process, which stops the others in
// order.
func (n *Spawner) Start(cmd *exec.Cmd) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	err := make(chan error, 1)
	n.start <- func() { err <- cmd.Start() }
	return <-err
}

// Close releases the thread. All processes must have exited.
func (n *Spawner) Close() { n.once.Do(func() { close(n.start) }) }
