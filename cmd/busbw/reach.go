package main

import (
	"strings"

	"busbw/coordinator/launcher"
	"busbw/coordinator/settings"
	"busbw/reports/base/textfmt"
)

// targetFlags returns the shell-quoted flags with which another command reaches the same nodes, or "". The nodes of a
// launcher's job need no --join.
func (c *clusterFlags) targetFlags() string {
	switch c.source() {
	case fromJoin:
		return "--join " + textfmt.ShellQuote(strings.Join(c.join, ",")) + c.otherFlags()
	case fromSSH:
		return c.ssh.words() + c.otherFlags()
	case fromLauncher:
		return c.taskFlags
	default:
		return ""
	}
}

// otherFlags returns the cluster flags other than --join, wherever their values came from.
func (c *clusterFlags) otherFlags() (s string) {
	for _, f := range []struct{ flag, value string }{{"--secret-file", c.secretFile}, {"--advertise", c.advertise},
		{"--iface", c.dataIface()}, {"--data-ports", c.dataPorts}, {"--bind", c.bind}, {"--config", c.config},
		{"--nodelist", c.nodelist.String()}, {"--exclude", c.exclude.String()}} {
		if f.value != "" {
			s += " " + f.flag + " " + textfmt.ShellQuote(f.value)
		}
	}
	if c.noConfig {
		s += " --config ''"
	}
	return s
}

// withLauncher returns a command as the user must type it. The workers of a Slurm step exit with it, so the next command
// needs srun again. Other launchers do not show how they were started.
func (c *clusterFlags) withLauncher(command string) string {
	if remedy, rest, ok := strings.Cut(command, "; then busbw "); ok {
		return remedy + "; then " + c.withLauncher("busbw "+rest)
	}
	if !strings.HasPrefix(command, "busbw ") || strings.HasPrefix(command, "busbw report ") ||
		strings.HasPrefix(command, "busbw profile ") || strings.HasPrefix(command, "busbw plan ") {
		return command
	}
	if c.task.Launcher != launcher.Slurm {
		return withVariables(command)
	}
	if strings.HasPrefix(command, "busbw check ") && c.taskFlags != "" {
		command = strings.Replace(command, " "+c.taskFlags, "", 1)
	}
	return withVariables(c.task.Step.Srun() + " " + command)
}

// withVariables puts this command's NCCL variables before another. They may have been typed for this one alone.
func withVariables(command string) string { return settings.Assignments() + command }

// withSetting puts NAME=VALUE before a result of withLauncher, in place of this command's value.
func withSetting(setting, command string) string {
	name, _, _ := strings.Cut(setting, "=")
	return setting + " " + settings.WithoutAssignment(command, name)
}

// targetFlags returns the flags for the measured nodes, including local workers.
func (f *placeFlags) targetFlags() string {
	if !f.cluster.isLocal() || f.local == "" || f.cluster.onlyTask {
		return f.cluster.targetFlags()
	}
	return "--local " + textfmt.ShellQuote(f.local)
}

// command returns another busbw command for the same nodes.
func (f *placeFlags) command(verb string) string {
	return strings.TrimSpace("busbw " + verb + " " + f.targetFlags())
}

// targetFlags returns the flags for the measured nodes, or "" if the measurements came from a file.
func (f *pairFlags) targetFlags() string {
	if f.from != "" {
		return ""
	}
	return f.placeFlags.targetFlags()
}
