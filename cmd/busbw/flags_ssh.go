package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure"
	"busbw/coordinator/ssh"
	"busbw/reports/base/textfmt"
	"busbw/reports/base/textio"
	"busbw/reports/record"
	"busbw/reports/record/cmdline"
	"busbw/reports/record/nodename"
	"busbw/worker/nccl/tuner"
	"busbw/worker/node"
)

// sshFlags say where and how a command starts its workers.
type sshFlags struct {
	hosts            sshHosts
	command, program string
	sudo             bool
	hasRanks         bool     // -g or --ranks replaces the slots
	minHosts         int      // --nodes
	only             []string // --only

	// After the start:
	nodes    []nodename.Node // of all hosts
	failures ssh.Failures    // of the selected hosts
}

// sshProgramFlags returns the flags that name a program to run. sweep --resume asks for them again, so that it never runs a program
// that a stored file names.
func sshProgramFlags() []string { return []string{cmdline.SSHCommandFlag, "ssh-program"} }

func (s *sshFlags) add(fl *pflag.FlagSet) {
	fl.Var(&s.hosts, "ssh", "start the workers on these hosts through ssh: gpu[01-16], a:8,b:8 with slots, or ./HOSTFILE")
	fl.StringVar(&s.command, cmdline.SSHCommandFlag, "", "the ssh program with its options, such as 'ssh -p 2222' (default ssh)")
	fl.StringVar(&s.program, "ssh-program", "", "path of a busbw that the hosts of --ssh have (default: they get a copy of this one)")
	fl.BoolVar(&s.sudo, "sudo", false, "with --ssh: let the checks read ACS and the kernel log through sudo -n")
}

// words returns the flags, quoted for a shell.
func (s *sshFlags) words() string {
	text := "--ssh " + textfmt.ShellQuote(s.hosts.String())
	if s.command != "" {
		text += " " + cmdline.Flag(cmdline.SSHCommandFlag, s.command)
	}
	if s.program != "" {
		text += " --ssh-program " + textfmt.ShellQuote(s.program)
	}
	if s.sudo {
		text += " --sudo"
	}
	return text
}

// sshHosts is the value of --ssh. Repeating the flag adds hosts.
type sshHosts struct {
	all   []ssh.Host
	given bool
}

func (*sshHosts) Type() string { return "hosts" }

func (h *sshHosts) String() string { return ssh.FormatHosts(h.all) }

func (h *sshHosts) Set(value string) error {
	list, err := hostsText(value)
	if err != nil {
		return err
	}
	h.all, err = ssh.ParseHosts(h.String() + "\n" + list)
	h.given = true
	return err
}

// checkSSH rejects what contradicts --ssh.
func (c *clusterFlags) checkSSH(fl *pflag.FlagSet) error {
	for _, name := range []string{"join", "local", "secret-file", "config"} {
		if fl.Changed(name) && fl.Lookup(name).Value.String() != "" {
			return fmt.Errorf("--ssh starts its own workers with a fresh secret: omit --%s", name)
		}
	}
	if words, err := textio.ShellWords(c.ssh.command); err != nil || len(words) == 0 && c.ssh.command != "" {
		return errors.New("--ssh-command: expected a program and its options, with each quotation mark closed")
	}
	if c.ssh.command == record.Redacted {
		return errors.New("--ssh-command may hold a secret, so busbw did not repeat it: replace " + record.Redacted + " by your command")
	}
	if strings.HasPrefix(c.ssh.program, "-") || textfmt.Printable(c.ssh.program) != c.ssh.program {
		return fmt.Errorf("--ssh-program %q: expected the path of a program", c.ssh.program)
	}
	if c.command != record.AcceptVerb { // a delivery may have more nodes than a re-test
		c.ssh.minHosts = neededNodes(fl)
	}
	return c.ssh.checkCount(len(c.hostsToStart()))
}

func (c *clusterFlags) sshOptions(errs io.Writer) (o ssh.Options, err error) {
	o = ssh.Options{Installed: c.ssh.program, EveryGPU: c.command == record.AcceptVerb, Ports: c.ports(),
		Timeout: cmp.Or(c.joinWait, defaultWait), Errs: errs, Sudo: c.ssh.sudo, DriverVariables: node.DriverVariables()}
	for _, h := range c.hostsToStart() {
		if c.ssh.hasRanks {
			h.Slots = 0
		}
		o.Hosts = append(o.Hosts, h)
	}
	o.Command, _ = textio.ShellWords(c.ssh.command) // checked by checkSSH
	o.Plugin, _ = tuner.Installed()
	o.Program, err = os.Executable()
	return o, err
}

// startOverSSH starts the workers and joins them. It fails only if none runs; the other failures are in c.ssh.failures.
func (c *clusterFlags) startOverSSH(ctx context.Context, errs io.Writer) (*launch.Client, error) {
	o, err := c.sshOptions(errs)
	if err != nil {
		return nil, err
	}
	workers, err := ssh.Start(ctx, o)
	if errors.Is(err, ssh.ErrSameMachine) {
		return nil, usageError{fmt.Errorf("--ssh: %w", err)}
	}
	if err != nil {
		return nil, err
	}
	selected, err := c.selectStarted(workers, errs)
	if err != nil {
		return nil, errors.Join(err, workers.Close())
	}
	listed := workers.Listed(selected)
	if len(listed) == 0 {
		return nil, errors.Join(workers.Failures(), hostFileHint(o.Hosts), workers.Close())
	}
	options := c.joinOptions(workers.Secret, errs)
	options.Seeds, options.EverySeed, options.Listed = workers.Seeds(), true, listed
	joined, err := cluster.Join(ctx, options)
	if err != nil {
		return nil, errors.Join(err, workers.Close())
	}
	workers.FailAbsent(joined.Members())
	c.ssh.failures = workers.Failures().Among(selected)
	client := c.newClient(joined, errs)
	client.Owned, client.Stacks = workers, errs // nobody can read the logs of these workers
	return client, nil
}

// hostFileHint returns advice if the only host, which has failed, is also the name of a file.
func hostFileHint(hosts []ssh.Host) error {
	if info, err := os.Stat(hosts[0].Name); len(hosts) > 1 || err != nil || info.IsDir() {
		return nil
	}
	return fmt.Errorf("to use the hosts in the file of that name, write --ssh ./%s", hosts[0].Name)
}

// gatherStarted chooses among the workers that ssh has started. No more will join, so it does not wait.
func (c *clusterFlags) gatherStarted(cl *launch.Client, o measure.GatherOptions) ([]cluster.Member, error) {
	needed := c.ssh.failures
	if len(o.Named) > 0 { // the others are only possible partners
		needed = needed.Among(c.ssh.selectedBy(cluster.NewSelection(o.Named, nil)))
	}
	if len(needed) > 0 && !o.AllowFewer || len(cl.Workers()) == 0 && len(c.ssh.failures) > 0 {
		return nil, c.ssh.failures
	}
	warn(o.Errs, c.ssh.failures.Lines())
	return measure.ChooseWorkers(cl.Workers(), o)
}

// explainAbsence gives the finding of a node without a worker ssh's reason and remedy.
func (c *clusterFlags) explainAbsence(f record.Finding) record.Finding {
	absent := cluster.NewNames([]string{f.Node})
	i := slices.IndexFunc(c.ssh.failures, func(x ssh.Failure) bool { return absent.Has(cluster.Member{Host: x.Host}) })
	if i < 0 {
		f.Remedy = "list every node in --ssh, and check that ssh can log in"
		return f
	}
	failure := c.ssh.failures[i]
	f.Got, f.Want, f.Remedy, f.Evidence = failure.Reason, "a running worker", failure.Cause.Remedy(), nil
	return f
}
