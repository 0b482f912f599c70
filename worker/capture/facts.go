package capture

import (
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/hardware/naming"
	"busbw/worker/capture/ib"
	"busbw/worker/capture/nvidia"
	"busbw/worker/capture/section"
	"busbw/worker/judge"
)

var (
	firmwareLine = lazyregexp.New(`^\s*(?:fw_ver|Firmware version)\s*:\s*(\d[\w.]*)| fw (\d[\w.]*) port \d`)
	driverLine   = lazyregexp.New(`^\s*(?:\| NVIDIA-SMI \S+\s+)?Driver Version\s*:\s*(\d[\d.]*)(?:\s|$)`)
)

// The numbers of GPUs in the outputs that also name them.
const (
	listedGPUsFact  = "GPUs in nvidia-smi"
	queriedGPUsFact = "GPUs in nvidia-smi -q"
	busGPUsFact     = "GPUs in lspci"
)

// collectFacts returns the values that should be equal on all nodes, keyed by node and fact name. fleet.Judge
// compares them and looks up its rules by the fact's name.
func collectFacts(all []parsedSection) map[string]map[string]string {
	out := map[string]map[string]string{}
	put := func(node, name string, values []string) {
		if values == nil {
			return
		}
		if out[node] == nil {
			out[node] = map[string]string{}
		}
		slices.Sort(values)
		out[node][name] = strings.Join(slices.Compact(values), ", ")
	}
	have := inventory{}
	for _, s := range all {
		have.addGPUs(s)
		var mtus, rates []string
		for _, p := range s.ports.List {
			have.addPort(p)
			if p.State != ib.StateActive || p.Switches {
				continue
			}
			if p.MTU > 0 {
				mtus = append(mtus, fmt.Sprint(p.MTU))
			}
			if p.Gbps > 0 {
				rates = append(rates, fmt.Sprintf("%g Gb/s", p.Gbps))
			}
		}
		put(s.Node, "firmware of RDMA devices", findVersions(s.Section, firmwareLine, "fw", "Firmware version"))
		put(s.Node, "NVIDIA driver", findVersions(s.Section, driverLine, "Driver Version"))
		put(s.Node, "RDMA MTU", mtus)
		put(s.Node, "RDMA port rates", rates)
		put(s.Node, "NVLinks between two GPUs, at most", s.matrices.MaxNVLinks())
		var links []string
		if s.Mentions("Operational Info") {
			for _, m := range ib.ParseMlxlink(s.Section) {
				if m.Gbps > 0 {
					links = append(links, fmt.Sprintf("%g Gb/s", m.Gbps))
				}
			}
		}
		put(s.Node, "RDMA link rates of mlxlink", links)
		var speeds []string
		if s.Mentions("Settings for ") {
			up, _ := ib.ParseEthtool(s.Section)
			for _, m := range up {
				speeds = append(speeds, fmt.Sprintf("%g Gb/s", m.Gbps))
			}
		}
		put(s.Node, "Ethernet link rates", speeds)
		for _, m := range ib.ParseMTUs(s.Section) {
			name, mtu, _ := strings.Cut(m, " ")
			put(s.Node, "MTU of "+name, []string{mtu + " B"})
		}
		up, ports := 0, 0
		for _, n := range ib.ParseNetdevs(s.Section) {
			if n.Layer == naming.InfiniBand {
				ports++
				if n.Up {
					up++
				}
			}
		}
		if ports > 0 {
			put(s.Node, "IP interfaces of InfiniBand ports", []string{fmt.Sprintf("%d of %d up", up, ports)})
		}
	}
	for of, names := range have {
		put(of.node, of.fact, []string{fmt.Sprint(len(names))})
	}
	return out
}

// findVersions returns the version in each line that matches a pattern. Each such line has one of the words.
func findVersions(s section.Section, pattern *lazyregexp.Pattern, words ...string) (versions []string) {
	if !s.Mentions(words...) {
		return nil
	}
	for _, l := range s.Lines {
		if m := pattern.FindStringSubmatch(l); m != nil {
			versions = append(versions, strings.Join(m[1:], ""))
		}
	}
	return versions
}

// inventory holds the names of the parts of which all nodes should have the same number. Each program has its own
// count, because they list different things.
type inventory map[nodeFact]map[string]bool

type nodeFact struct{ node, fact string }

// add records that the node reports the fact, and counts the part if counts is set.
func (p inventory) add(node, fact, name string, counts bool) {
	of := nodeFact{node, fact}
	if p[of] == nil {
		p[of] = map[string]bool{}
	}
	if counts {
		p[of][name] = true
	}
}

func (p inventory) addPort(x *judge.Port) {
	if x.State == 0 {
		return
	}
	p.add(x.Node, nicsFactOf(x), x.Device, true)
	p.add(x.Node, "RDMA ports active in "+programOf(x), x.Subject(), x.State >= ib.StateActive)
}

// nicsFactOf returns the fact that counts the device of a port.
func nicsFactOf(x *judge.Port) string { return "RDMA devices in " + programOf(x) }

func programOf(x *judge.Port) string {
	if strings.HasPrefix(string(x.Origin), "/") {
		return "/sys"
	}
	return string(x.Origin)
}

func (p inventory) addGPUs(s parsedSection) {
	if s.Mentions("Product Name") {
		for _, g := range nvidia.ParseQuery(s.Lines) {
			p.add(s.Node, queriedGPUsFact, g.PCI, true)
		}
	}
	for _, g := range nvidia.ParseTable(s.Section) {
		p.add(s.Node, listedGPUsFact, fmt.Sprint(g.Index), true)
	}
	for _, t := range s.matrices.Topologies {
		for g := range t.GPUs {
			p.add(s.Node, "GPUs in nvidia-smi topo", fmt.Sprint(g), true)
			p.add(s.Node, "GPUs with NVLink", fmt.Sprint(g),
				slices.ContainsFunc(t.Paths[g], func(w string) bool { return strings.HasPrefix(w, "NV") }))
		}
	}
}
