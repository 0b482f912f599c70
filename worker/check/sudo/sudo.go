// Package sudo reads the inputs of the checks that need root. It runs two fixed commands of the system, and never busbw, which
// the user could replace. Administrators allow these commands by name, so keep them as SECURITY.md states them.
package sudo

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"busbw/reports/base/textfmt"
	"busbw/worker/node"
	"busbw/worker/topo"
)

const (
	timeout    = 20 * time.Second // of one command; sudo may wait for DNS or LDAP
	maxMessage = 300              // bytes that an error quotes
)

// KernelLog is like [node.KernelLog].
func KernelLog(ctx context.Context) (string, error) {
	log, err := run(ctx, "/bin/dmesg", "-r")
	return string(log), err
}

// ConfigSpace returns the configuration space of a PCI function.
func ConfigSpace(ctx context.Context, address string) ([]byte, error) {
	if !topo.IsAddress(address) {
		return nil, fmt.Errorf("%q is not a PCI address", address)
	}
	return run(ctx, "/bin/cat", "/sys/bus/pci/devices/"+address+"/config")
}

// Try returns an error unless both commands work without a password.
func Try(ctx context.Context) error {
	if _, err := KernelLog(ctx); err != nil {
		return err
	}
	root := os.DirFS("/")
	addresses, _ := topo.Addresses(root) // the checks read nothing of an unreadable bus
	for _, address := range addresses {
		// Some other devices do not tolerate a read of their whole space (lspci(8)).
		if d := topo.ReadDevice(root, address); d.IsGPU() {
			_, err := ConfigSpace(ctx, address)
			return err
		}
	}
	if cards := topo.RDMACards(root); len(cards) > 0 {
		_, err := ConfigSpace(ctx, cards[0])
		return err
	}
	return nil
}

// run returns the output of a command. It gets neither the worker's variables nor its directory, which root may be unable to enter.
func run(ctx context.Context, command ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var out, errs tail
	cmd := exec.CommandContext(ctx, "sudo", append([]string{"-n"}, command...)...)
	cmd.Env, cmd.Dir, cmd.Stdout, cmd.Stderr = []string{"LC_ALL=C"}, "/", &out, &errs
	line := strings.Join(cmd.Args, " ")
	done := make(chan error, 1)
	go func() { done <- cmd.Run() }()
	select {
	case <-ctx.Done(): // a user may be unable to kill root's process
		return nil, fmt.Errorf("%s: no answer: %w", line, ctx.Err())
	case err := <-done:
		if err != nil {
			return nil, fmt.Errorf("%s: %s", line, cmp.Or(errs.lastLine(), err.Error()))
		}
		return out.kept, nil
	}
}

// A tail keeps the last node.MaxFileBytes of an output.
type tail struct{ kept []byte }

func (t *tail) Write(b []byte) (int, error) {
	t.kept = append(t.kept, b...)
	t.kept = t.kept[max(0, len(t.kept)-node.MaxFileBytes):]
	return len(b), nil
}

func (t *tail) lastLine() string {
	text := bytes.TrimSpace(t.kept)
	line := string(text[bytes.LastIndexByte(text, '\n')+1:])
	return textfmt.Clean(strings.TrimPrefix(line, "sudo: "), maxMessage)
}
