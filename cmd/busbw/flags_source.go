package main

import (
	"github.com/spf13/pflag"

	"busbw/coordinator/launcher"
)

// A workerSource is where the workers of a command come from.
type workerSource int

const (
	fromThisMachine workerSource = iota // the command starts them on loopback, also on the only node of a launcher's job
	fromJoin                            // they run already
	fromLauncher                        // a task of each node is one
	fromSSH                             // the command starts them on the hosts of --ssh
)

// source is valid after resolve.
func (c *clusterFlags) source() workerSource {
	switch {
	case c.ssh.hosts.given:
		return fromSSH
	case c.task.Launcher != launcher.None && !c.onlyTask:
		return fromLauncher
	case len(c.join) > 0:
		return fromJoin
	}
	return fromThisMachine
}

func (c *clusterFlags) isLocal() bool { return c.source() == fromThisMachine }

// flagsOfOtherSources returns the stored flags that would contradict the command line's source of workers.
func flagsOfOtherSources(fl *pflag.FlagSet) []string {
	switch {
	case fl.Changed("ssh"):
		return []string{"join", "secret-file", "config"}
	case fl.Changed("join"):
		return append(sshProgramFlags(), "ssh")
	}
	return nil
}
