package main

import (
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
	"busbw/coordinator/verdict"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/base/textio"
	"busbw/reports/record"
)

// maxHostFile limits the size of a file of node names, in bytes.
const maxHostFile = 4 << 20

// hostlist is a flag with node names, written as for --ssh. As for srun, a value with a slash is a file of such names.
// Repeating the flag adds names.
type hostlist struct {
	names []string
	given bool
}

func (*hostlist) Type() string { return "hosts" }

// String returns the names, never the file, which may have changed when a command is resumed or repeated.
func (h *hostlist) String() string { return textfmt.HostlistArgument(h.names) }

func (h *hostlist) Set(value string) error {
	list, err := hostsText(value)
	if err != nil {
		return err
	}
	names, err := ssh.ParseNames(h.String() + "\n" + list)
	h.names, h.given = names, true
	return err
}

// hostsText returns the value of a flag for hosts, or the text of the file that it names.
func hostsText(value string) (string, error) {
	if strings.Contains(value, "/") && !strings.Contains(value, `"`) {
		return readHostFile(value)
	}
	if _, err := os.Stat(value); err == nil && strings.HasSuffix(value, ".txt") {
		return "", fmt.Errorf("%s is a file; to use the names in it, write %s", textfmt.Printable(value), textfmt.ShellQuote("./"+value))
	}
	return value, nil
}

// readHostFile returns the text of a file without its comments.
func readHostFile(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	text, err := textio.ReadAll(f, maxHostFile)
	if err != nil {
		return "", err
	}
	return ssh.HostFileList(string(text))
}

func (c *clusterFlags) addSelectionFlags(fl *pflag.FlagSet) {
	fl.Var(&c.nodelist, "nodelist", "use only these nodes of the cluster: gpu[01-16,20],login, or ./FILE with such names")
	fl.Var(&c.exclude, "exclude", "leave out these nodes of the cluster, written as for --nodelist")
}

func (c *clusterFlags) selection() cluster.Selection {
	return cluster.NewSelection(c.nodelist.names, c.exclude.names, c.ssh.nodes...)
}

// listedNodes returns the names of --nodelist that are not excluded.
func (c *clusterFlags) listedNodes() []string { return c.selection().Filter(c.nodelist.names) }

// takeOnly returns the names of --only, and makes the command wait for them.
func (f *placeFlags) takeOnly(only hostlist) ([]string, error) {
	if only.given && len(only.names) == 0 {
		return nil, errors.New("--only names no node")
	}
	f.named = only.names
	if f.cluster.source() == fromSSH {
		f.cluster.ssh.only = only.names // checked once the host names are known
		return only.names, nil
	}
	return only.names, f.cluster.checkOnlyIsSelected(only.names)
}

func (c *clusterFlags) checkOnlyIsSelected(only []string) error {
	if len(c.selection().Filter(only)) < len(only) {
		return errors.New("--only names a node that --nodelist or --exclude leaves out")
	}
	return nil
}

// gatherWorkers waits for the workers of o. If o asks for neither a number nor names, it waits for those of --nodelist.
func (c *clusterFlags) gatherWorkers(ctx context.Context, cl *launch.Client, o measure.GatherOptions) ([]cluster.Member, error) {
	if c.source() == fromSSH {
		return c.gatherStarted(cl, o)
	}
	if o.Nodes == 0 && len(o.Named) == 0 {
		o.Named = c.listedNodes()
	}
	workers, err := measure.GatherWorkers(ctx, cl, o)
	switch {
	case err == nil:
		c.noteUnknownNames(cl, o.Errs, c.listedNodes())
	case errors.Is(err, measure.ErrNoWorkers):
		err = c.noWorkersError(cl)
	}
	return workers, err
}

// awaitMembers waits until all workers are known, and returns a line for the nodes that were asked for and have none.
func (c *clusterFlags) awaitMembers(ctx context.Context, cl *launch.Client, errs io.Writer) (absent []string, err error) {
	if c.source() == fromSSH {
		return c.ssh.failures.Lines(), nil
	}
	if err := pause(ctx, gossipSettleTime); err != nil {
		return nil, err
	}
	c.noteUnknownNames(cl, errs, nil)
	if names := cluster.NewNames(c.listedNodes()).Missing(cl.Workers()); len(names) > 0 {
		absent = append(absent, measure.NoSuchWorkerError(names).Error())
	}
	return absent, nil
}

// missingWorkers returns the findings of a check for the workers that were asked for and are absent.
func (c *clusterFlags) missingWorkers(cl *launch.Client, workers []cluster.Member, nodes int) []record.Finding {
	if c.source() == fromSSH {
		return sliceutil.Map(verdict.MissingWorkers(workers, cl.Members(), 0, c.ssh.failures.Hosts()), c.explainAbsence)
	}
	return verdict.MissingWorkers(workers, cl.Members(), nodes, c.listedNodes())
}

// noteUnknownNames prints the names of --exclude that match no worker, and those of listed, which are from --nodelist.
// They may be misspelled, or nodes that are down.
func (c *clusterFlags) noteUnknownNames(cl *launch.Client, errs io.Writer, listed []string) {
	workers := slices.Concat(cl.Workers(), cl.LeftOut())
	note := func(flag string, names []string) {
		if unknown := cluster.NewNames(names).Missing(workers); len(unknown) > 0 {
			fmt.Fprintf(errs, "busbw: note: %s: no worker is named %s\n", flag, textfmt.Hostlist(unknown))
		}
	}
	note("--nodelist", listed)
	note("--exclude", c.exclude.names)
}

// warnOfMixedReleases is for commands that only inspect nodes. They go on, but no test would run.
func warnOfMixedReleases(cl *launch.Client, errs io.Writer, workers []cluster.Member) {
	if err := cluster.CheckReleases(cl.Self(), workers); err != nil {
		warn(errs, []string{"no test can run: " + err.Error()})
	}
}

// noWorkersError explains why a command has no worker.
func (c *clusterFlags) noWorkersError(cl *launch.Client) error {
	switch {
	case c.nodelist.given:
		return measure.NoSuchWorkerError(c.listedNodes())
	case len(cl.LeftOut()) > 0:
		return errors.New("--exclude leaves out every worker of the cluster")
	}
	return measure.ErrNoWorkers
}
