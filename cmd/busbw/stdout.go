package main

import (
	"errors"
	"io"
	"os"
	"sync/atomic"
	"syscall"

	"busbw/reports/terminal"
)

// pipeOutput is an output whose reader may exit early, as head does. Later writes are discarded, and the command
// continues.
type pipeOutput struct {
	file *os.File
	used atomic.Bool
}

// ignoreBrokenPipe returns a writer for f that ignores a broken pipe. A terminal is returned as it is, so that progress bars
// recognize it.
func ignoreBrokenPipe(f *os.File) io.Writer {
	if terminal.IsTerminal(f) {
		return f
	}
	return &pipeOutput{file: f}
}

// messageOutput returns the writer for progress, warnings and errors. In a file or pipe, each message stays on one line.
func messageOutput() io.Writer {
	if terminal.IsTerminal(os.Stderr) {
		return terminal.Messages(os.Stderr)
	}
	return ignoreBrokenPipe(os.Stderr)
}

// isUnused reports whether w is a file or a pipe to which nothing was written.
func isUnused(w io.Writer) bool {
	p, ok := w.(*pipeOutput)
	return ok && !p.used.Load()
}

func (p *pipeOutput) Write(b []byte) (int, error) {
	p.used.Store(true)
	n, err := p.file.Write(b)
	if errors.Is(err, syscall.EPIPE) {
		return len(b), nil
	}
	return n, err
}
