package node

import (
	"context"
	"fmt"
	"io"
	"os/exec"
	"time"

	"busbw/worker/nvml"
)

// HoldFlag is the flag of GPUsVerb that makes a runner call HoldDriver.
const HoldFlag = "hold"

// HoldDriver opens every GPU through NVML, which creates no CUDA context, and prints a line. It returns when ctx or in
// ends, even if the driver hangs. The GPUs stay open until the process exits.
func HoldDriver(ctx context.Context, in io.Reader, out io.Writer) error {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	go func() {
		_, err := io.Copy(io.Discard, in)
		end(err)
	}()
	go func() {
		if err := nvml.OpenGPUs(); err != nil {
			end(err)
			return
		}
		fmt.Fprintln(out, "open")
	}()
	<-ctx.Done()
	return context.Cause(ctx)
}

// A Hold is a child process that keeps the GPU driver open. Without persistence mode, the driver shuts a GPU down with
// its last client, and the GPU's error counters restart. A Hold blocks a GPU reset, so it must not outlast its command.
type Hold struct {
	open, done chan struct{}
	kill       context.CancelFunc
}

// StartHold starts a Hold that ends with ctx, or with this process, which alone has its standard input. Without an NVIDIA
// driver it ends at once. runner is the command line of a runner.
func StartHold(ctx context.Context, runner []string) *Hold {
	ctx, kill := context.WithCancel(ctx)
	h := &Hold{open: make(chan struct{}), done: make(chan struct{}), kill: kill}
	cmd := exec.CommandContext(ctx, runner[0], append(runner[1:len(runner):len(runner)], GPUsVerb, "--"+HoldFlag)...)
	cmd.Env = Environment(nil)
	go func() {
		defer close(h.done)
		_, inErr := cmd.StdinPipe()
		out, outErr := cmd.StdoutPipe()
		if inErr != nil || outErr != nil || cmd.Start() != nil {
			return
		}
		if _, err := out.Read(make([]byte, 1)); err == nil {
			close(h.open)
		}
		_ = cmd.Wait() // the query of the driver reports what is wrong with it
	}()
	return h
}

// Await reports whether the driver answers before ctx ends, if only with an error.
func (h *Hold) Await(ctx context.Context) bool {
	select {
	case <-h.open:
	case <-h.done:
	case <-ctx.Done():
		return false
	}
	return true
}

// Done is closed when the child has exited.
func (h *Hold) Done() <-chan struct{} { return h.done }

// IsAlive reports whether the child still runs. h may be nil.
func (h *Hold) IsAlive() bool {
	if h == nil {
		return false
	}
	select {
	case <-h.done:
		return false
	default:
		return true
	}
}

// Close kills the child and waits for it, but not for long: a driver that hangs in the kernel prevents its exit.
func (h *Hold) Close() {
	const exitTimeout = 5 * time.Second
	h.kill()
	select {
	case <-h.done:
	case <-time.After(exitTimeout):
	}
}
