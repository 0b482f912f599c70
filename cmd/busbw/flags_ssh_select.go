package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"busbw/coordinator/cluster"
	"busbw/coordinator/ssh"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record/nodename"
)

func (h *sshHosts) names() []string {
	return sliceutil.Map(h.all, func(h ssh.Host) string { return h.Name })
}

// hostsToStart returns the hosts that --nodelist and --exclude may select. Only a login shows a node's own host name.
func (c *clusterFlags) hostsToStart() []ssh.Host {
	selection := c.selection()
	if len(namesOutside(nodename.Named(c.ssh.hosts.names(), nil), c.listedNodes())) > 0 {
		selection = cluster.NewSelection(nil, c.exclude.names)
	}
	return sliceutil.Filter(c.ssh.hosts.all, func(h ssh.Host) bool { return selection.Selects(cluster.Member{Host: h.Name}) })
}

// namesOutside returns the names that refer to none of the nodes.
func namesOutside(nodes []nodename.Node, names []string) []string {
	index := nodename.NewIndex(nodes)
	return sliceutil.Filter(names, func(name string) bool { return !index.Has(nodename.Node{Name: name}) })
}

// selectStarted learns the host names, checks the flags that name nodes, and returns the nodes that they select.
func (c *clusterFlags) selectStarted(workers *ssh.Workers, errs io.Writer) ([]nodename.Node, error) {
	s := &c.ssh
	s.nodes = nodename.Distinguish(nodename.Named(s.hosts.names(), workers.HostNames()))
	if err := s.checkAmongHosts("--exclude", c.exclude.names); err != nil {
		fmt.Fprintln(errs, "busbw: note:", err)
	}
	selected := s.selectedBy(c.selection())
	err := cmp.Or(s.checkAmongHosts("--nodelist", c.listedNodes()), s.checkAmongHosts("--only", s.only),
		c.checkOnlyIsSelected(s.only), s.checkCount(len(selected)))
	if err != nil {
		warn(errs, workers.Failures().Lines()) // one of them may have that host name
		return nil, usageError{err}
	}
	return selected, nil
}

func (s *sshFlags) selectedBy(selection cluster.Selection) []nodename.Node {
	return sliceutil.Filter(s.nodes, func(n nodename.Node) bool {
		return selection.Selects(cluster.Member{Host: n.Name, HostName: n.HostName})
	})
}

// checkAmongHosts returns an error if a flag names a node that is none of the hosts.
func (s *sshFlags) checkAmongHosts(flag string, names []string) error {
	if absent := namesOutside(s.nodes, names); len(absent) > 0 {
		return fmt.Errorf("%s names %s, which --ssh does not", flag, textfmt.Hostlist(absent))
	}
	return nil
}

// checkCount returns an error if so many hosts are too few.
func (s *sshFlags) checkCount(hosts int) error {
	switch {
	case hosts == 0:
		return errors.New("--ssh names no host, or only those of --exclude")
	case hosts < s.minHosts:
		return fmt.Errorf("--nodes is %d, but --ssh names %s", s.minHosts, textfmt.Count(hosts, "host"))
	}
	return nil
}
