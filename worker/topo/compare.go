package topo

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// CompareNodes compares the topologies of a cluster's nodes, and describes where each differs from the majority.
func CompareNodes(ts []record.Topology) []string {
	var facts []map[string]string
	var order []string
	seen := map[string]bool{}
	for _, t := range ts {
		f := map[string]string{}
		for _, kv := range comparableFacts(t) {
			f[kv.key] = kv.value
			if !seen[kv.key] {
				seen[kv.key] = true
				order = append(order, kv.key)
			}
		}
		facts = append(facts, f)
	}
	differences := make([][]string, len(ts)) // by node
	var tied []string
	for _, key := range order {
		var values []string
		for i := range ts {
			if v, ok := facts[i][key]; ok {
				values = append(values, v)
			}
		}
		if allEqual(values) {
			continue
		}
		usual, ok := majority(values)
		if !ok {
			var parts []string
			for i, t := range ts {
				if v, has := facts[i][key]; has {
					parts = append(parts, v+" on "+t.Node)
				}
			}
			tied = append(tied, fmt.Sprintf("%s: %s", key, joinFirst(parts, 4)))
			continue
		}
		for i := range ts {
			if v, has := facts[i][key]; has && v != usual {
				differences[i] = append(differences[i], fmt.Sprintf("%s: %s (most nodes: %s)", key, v, usual))
			}
		}
	}
	var out []string
	for i, s := range differences {
		if len(s) > 0 {
			out = append(out, fmt.Sprintf("node %s: %s", ts[i].Node, joinFirst(s, 4)))
		}
	}
	if len(tied) > 0 {
		out = append(out, "the nodes differ, with no majority: "+joinFirst(tied, 4))
	}
	return out
}

func allEqual(values []string) bool {
	return !slices.ContainsFunc(values, func(v string) bool { return v != values[0] })
}

// joinFirst joins the first n parts and counts the rest.
func joinFirst(parts []string, n int) string {
	if len(parts) <= n {
		return strings.Join(parts, "; ")
	}
	return fmt.Sprintf("%s; and %d more", strings.Join(parts[:n], "; "), len(parts)-n)
}

// fact is one property of a node.
type fact struct{ key, value string }

// comparableFacts returns the properties that should be equal on all nodes. Unknown ones are omitted, so that they
// do not count as differences.
func comparableFacts(t record.Topology) (out []fact) {
	add := func(key, value string) { out = append(out, fact{key, value}) }
	isWhole := len(t.Hidden) == 0 // the numbers and paths of a share depend on what it was given
	if isWhole && (t.NoGPUs == "" || len(t.GPUs) > 0) {
		models := sliceutil.Map(t.GPUs, func(g record.GPU) string { return g.Name })
		add("GPUs", cmp.Or(textfmt.CountEach(models), "none"))
	}
	addLink := func(device string, gen, width *int) {
		if gen != nil && *gen > 0 {
			add("PCIe speed of "+device, fmt.Sprintf("Gen%d", *gen))
		}
		if width != nil {
			add("PCIe width of "+device, fmt.Sprintf("x%d", *width))
		}
	}
	var nics []string
	for _, n := range t.NICs {
		if n.RDMA {
			nics = append(nics, n.Name)
			addLink(n.Name, n.PCIeGen, n.PCIeWidth)
		}
	}
	if isWhole && t.NoNICs == "" {
		add("RDMA devices", fmt.Sprintf("[%s]", strings.Join(nics, " ")))
	}
	for i, g := range t.GPUs {
		if n, _, told := countUpLinks(g); told && len(g.NVLinks) > 0 {
			add(fmt.Sprintf("NVLinks up on GPU%d", i), fmt.Sprint(n))
		}
		addLink(fmt.Sprintf("GPU%d", i), g.PCIeGenMax, g.PCIeWidth) // the current speed drops when a GPU is idle
		if isWhole && g.NUMA != nil {
			add(fmt.Sprintf("NUMA node of GPU%d", i), fmt.Sprint(*g.NUMA))
		}
	}
	for _, s := range t.Shared {
		if s.Lanes > 0 {
			addLink("bridge "+s.Port, &s.Gen, &s.Lanes)
		}
	}
	if !isWhole {
		return out
	}
	ns := deviceNames(t)
	for i := range t.GPUs {
		for j := i + 1; j < len(ns); j++ {
			if j >= len(t.GPUs) && !t.NICs[j-len(t.GPUs)].RDMA {
				continue // interface names may differ between nodes
			}
			if w := t.Paths[i][j]; w != record.PathUnknown {
				add(ns[i]+"–"+ns[j], w)
			}
		}
	}
	return out
}

// GroupIdentical groups the indices of nodes that have the same comparable facts and anomalies, in order of first
// appearance.
func GroupIdentical(ts []record.Topology) (groups [][]int) {
	at := map[string]int{}
	for i, t := range ts {
		key := fmt.Sprint(comparableFacts(t), t.NoGPUs, t.NoNICs, t.Hidden, t.Odd, len(t.NICs))
		k, ok := at[key]
		if !ok {
			k = len(groups)
			at[key] = k
			groups = append(groups, nil)
		}
		groups[k] = append(groups[k], i)
	}
	return groups
}
