package agent

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"net"
	"syscall"
	"time"

	"busbw/coordinator/launch"
)

// machineLockName is an abstract socket. All users of a network namespace share it, it needs no file, and the kernel frees it
// with its process. Workers of different secrets have nothing else in common.
const machineLockName = "@busbw-measuring"

const maxActivityBytes = 1 << 10

// lockMachine takes the lock for a claim, or returns what its holder does. Both are nil where such sockets are forbidden.
func lockMachine(name string, c *claim) (io.Closer, *launch.Activity) {
	l, err := net.Listen("unix", name)
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil, cmp.Or(askHolder(name), unknownActivity())
	}
	if err != nil {
		return nil, nil
	}
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			_ = json.NewEncoder(conn).Encode(c.activity()) // fits the socket's buffer
			conn.Close()
		}
	}()
	return l, nil
}

// unknownActivity is that of a holder that does not tell. Its age is 0, so that the command soon tries again.
func unknownActivity() *launch.Activity { return &launch.Activity{Command: "worker"} }

// askHolder returns what the holder of the lock does, or nil if there is none.
func askHolder(name string) *launch.Activity {
	conn, err := net.DialTimeout("unix", name, time.Second)
	if err != nil {
		return nil
	}
	defer conn.Close()
	conn.SetReadDeadline(time.Now().Add(time.Second))
	busy := unknownActivity()
	_ = json.NewDecoder(io.LimitReader(conn, maxActivityBytes)).Decode(busy)
	return busy
}

// takeMachine shows the other workers of this machine that it is reserved. Only a worker that ssh has started yields to them:
// otherwise any local user could block a service. Workers on loopback only test busbw itself. The caller holds a.mu.
func (a *agent) takeMachine(c *claim) (busy *launch.Activity) {
	if a.machineLock != nil || a.opts.Bind.Addr().IsLoopback() {
		return nil
	}
	a.machineLock, busy = lockMachine(machineLockName, c)
	if a.opts.Lease == nil {
		return nil
	}
	return busy
}

// otherWorkersActivity returns what keeps a worker that ssh has started from measuring, or nil. Another command may have taken the
// machine while this one was suspended or cut off. The caller holds a.mu.
func (a *agent) otherWorkersActivity() *launch.Activity {
	if a.opts.Lease == nil || a.reservation != nil {
		return nil
	}
	return askHolder(machineLockName)
}

// freeMachine undoes takeMachine. The caller holds a.mu.
func (a *agent) freeMachine() {
	if a.machineLock != nil {
		a.machineLock.Close()
		a.machineLock = nil
	}
}
