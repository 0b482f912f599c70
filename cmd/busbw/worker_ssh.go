package main

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"time"

	"github.com/spf13/cobra"

	"busbw/coordinator/cluster"
	"busbw/coordinator/ssh"
	"busbw/worker/agent"
	"busbw/worker/check"
	"busbw/worker/check/sudo"
)

const (
	// sshOutageTimeout is how long a worker waits for a command that is cut off. With the 30 s in which it notices that, and
	// sshExitTimeout, it is gone within three minutes.
	sshOutageTimeout = 2 * time.Minute
	// sshExitTimeout limits an orderly stop. A driver may hang, and nobody is left to kill this worker.
	sshExitTimeout = 10 * time.Second
)

// sshWorkerCommand returns the hidden command that --ssh runs on each host. It reads no configuration file.
func sshWorkerCommand() *cobra.Command {
	return &cobra.Command{
		Use:    ssh.WorkerVerb,
		Short:  "Serve one command (started by --ssh)",
		Hidden: true,
		Args:   noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, stop := context.WithCancel(cmd.Context())
			context.AfterFunc(ctx, func() { time.AfterFunc(sshExitTimeout, func() { os.Exit(exitFail) }) })
			lease, expired := agent.NewLease(), make(chan error, 1)
			go func() {
				expired <- lease.Wait(ctx, sshOutageTimeout)
				stop()
			}()
			err := serveParent(ctx, stop, ssh.NewParent(os.Stdin, os.Stdout), lease)
			stop()
			return errors.Join(err, <-expired)
		},
	}
}

func serveParent(ctx context.Context, stop context.CancelFunc, parent *ssh.Parent, lease *agent.Lease) error {
	order, err := parent.ReadOrder()
	if err != nil {
		return err
	}
	go func() {
		if parent.AwaitStop() {
			stop()
		}
		lease.EndInput()
	}()
	secret, err := cluster.SecretOf(order.Secret)
	if err := errors.Join(err, order.Apply()); err != nil {
		return err
	}
	access := check.WithoutSudo
	if order.Sudo {
		access = check.WithSudo
		if err := sudo.Try(ctx); err != nil {
			parent.ReportSudoFailure(err)
			return err
		}
	}
	return agent.Serve(ctx, agent.Options{
		Secret: secret, Seeds: order.Seeds, Ports: order.Ports, Want: cluster.AddrPreference{Reached: ssh.ReachedAddress()},
		Slots: agent.Slots{Count: order.Slots, EveryGPU: order.EveryGPU}, Name: order.Name, Version: version,
		Log: logger(os.Stderr, slog.LevelError), Out: io.Discard, Lease: lease, Ready: parent.Announce, Access: access,
	})
}
