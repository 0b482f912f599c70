package accept

import (
	"fmt"
	"slices"
	"strings"

	"busbw/coordinator/pairs"
	"busbw/reports/findingid"
	"busbw/reports/record"
	"busbw/reports/textfmt"
)

// equivalent returns the commands of perftest or nccl-tests that repeat the measurement of a problem, or nil. Their
// flags are from perftest(1) and the README of nccl-tests.
func (in *Input) equivalent(p *problem) []record.NodeCommand {
	f := &p.finding
	switch {
	case p.culprit != nil:
		return in.perftestOfPair(p.culprit)
	case f.ID == findingid.NICLoopback:
		return in.perftestOfLoopback(f)
	case f.Measured.Op == "":
		return nil
	}
	m := &f.Measured
	test := fmt.Sprintf("%s -b %d -e %[2]d", textfmt.ShellQuote(m.Op+"_perf"), m.Bytes)
	if f.Node != "" {
		return []record.NodeCommand{{Node: f.Node, Command: fmt.Sprintf("%s -g %d", test, m.Ranks)}}
	}
	if len(f.Nodes) == 0 || m.Ranks%len(f.Nodes) != 0 {
		return nil
	}
	slots := fmt.Sprintf(":%d", m.Ranks/len(f.Nodes))
	hosts := textfmt.ShellQuote(strings.Join(f.Nodes, slots+",") + slots)
	return []record.NodeCommand{{Node: f.Nodes[0], Command: fmt.Sprintf("mpirun -np %d -H %s %s -g 1", m.Ranks, hosts, test)}}
}

// perftestOfPair tests a slow port with a healthy partner, or else a slow path. The client sends.
func (in *Input) perftestOfPair(c *pairs.Culprit) []record.NodeCommand {
	var ends []string
	switch c.Kind {
	case pairs.Path:
		ends = c.Nodes
	case pairs.All:
		ends = in.Table.Nodes
	case pairs.Port, pairs.Node, pairs.Leaf, pairs.Uplink:
		if i := slices.IndexFunc(in.Pairs.Good, func(n string) bool { return !slices.Contains(c.Nodes, n) }); i >= 0 && len(c.Nodes) > 0 {
			ends = []string{c.Nodes[0], in.Pairs.Good[i]}
		}
	}
	x := in.index()
	if len(ends) < 2 || !x.pairKind.Streamed || c.Down != "" {
		return nil
	}
	client, server, rail := ends[0], ends[1], 0
	if c.Side == pairs.Receiving {
		client, server = server, client
	}
	if len(c.Rails) > 0 {
		rail = c.Rails[0]
	}
	if rail >= min(len(x.ports[client]), len(x.ports[server])) {
		return nil
	}
	on := func(node string) string {
		command := in.writeBW(loopback{node, x.ports[node][rail], in.memory() != record.MemoryHost}, pairBytes(in.Results))
		if c.Direction == pairs.Both {
			command += " -b"
		}
		return command
	}
	return []record.NodeCommand{{Node: server, Command: on(server)}, {Node: client, Command: on(client) + " " + textfmt.ShellQuote(server)}}
}

// perftestOfLoopback makes the port of a finding both server and client.
func (in *Input) perftestOfLoopback(f *record.Finding) []record.NodeCommand {
	for _, inGPU := range []bool{false, true} {
		port := loopback{f.Node, f.Device.String(), inGPU}
		if d := in.index().loopbacks[port]; d != nil && d.finding.Subject == f.Subject {
			command := in.writeBW(port, d.result.Bytes)
			return []record.NodeCommand{{Node: f.Node, Command: command + " & sleep 3; " + command + " localhost"}}
		}
	}
	return nil
}

// writeBW returns ib_write_bw on a port, with the GID and the GPU that busbw used with it.
func (in *Input) writeBW(port loopback, bytes int64) string {
	d := record.PortDevice(port.port)
	command := fmt.Sprintf("ib_write_bw -d %s -i %d -s %d -D 10 --report_gbits", textfmt.ShellQuote(d.Name), max(1, d.Port), bytes)
	if gid, ok := in.gidIndex(port); ok {
		command += fmt.Sprintf(" -x %d", gid)
	}
	if test := in.index().loopbacks[port]; test != nil && port.inGPU {
		if _, gpus := devicesOf(test.result); len(gpus) > 0 && gpus[0].PCI != "" {
			command += " --use_cuda_bus_id=" + textfmt.ShellQuote(gpus[0].PCI)
		}
	}
	return command
}

// gidIndex returns the index of the GID that a port had in the pair tests; see record.Verbs.
func (in *Input) gidIndex(port loopback) (index int, ok bool) {
	for i := range in.Results {
		r := &in.Results[i]
		k := slices.Index(r.Hosts, port.node)
		if r.Scope != pairs.Scope || r.Verbs == nil || k < 0 {
			continue
		}
		per := len(r.Verbs.Rails) / len(r.Hosts)
		for _, rail := range r.Verbs.Rails[k*per : (k+1)*per] {
			if address, found := strings.CutPrefix(rail, port.port+" "); found {
				_, err := fmt.Sscanf(address, "GID %d:", &index)
				return index, err == nil
			}
		}
	}
	return 0, false
}
