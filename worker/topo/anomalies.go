package topo

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware"
	"busbw/reports/record"
	"busbw/worker/judge"
)

// findAnomalies describes what differs from the rest of the node, or is wrong on any node. That includes machines
// that are asymmetric by design.
func findAnomalies(t record.Topology) (out []string) {
	for _, f := range judge.GPUFaults(t.GPUs, "", "") {
		if f.Verdict != record.Unknown {
			out = append(out, f.Subject+": "+f.Got)
		}
	}
	out = append(out, linkAnomalies(t.GPUs)...)
	out = append(out, fabricAnomalies(t.GPUs)...)
	out = append(out, pathAnomalies(t)...)
	if len(t.Hidden) == 0 { // a share of a machine need not be regular
		out = append(out, nicAnomalies(t)...)
	}
	return append(out, widthAnomalies(t)...)
}

// countUpLinks returns the number of a GPU's active links and the indices of the inactive ones. known is false if
// the state of a link is unknown.
func countUpLinks(g record.GPU) (n int, down []int, known bool) {
	known = true
	for _, l := range g.NVLinks {
		switch {
		case l.Up == nil:
			known = false
		case *l.Up:
			n++
		default:
			down = append(down, l.Link)
		}
	}
	return n, down, known
}

func linkAnomalies(gpus []record.GPU) (out []string) {
	maxByModel, have, upAny := map[string]int{}, false, false // by model
	for _, g := range gpus {
		n, _, _ := countUpLinks(g)
		maxByModel[g.Name] = max(maxByModel[g.Name], n)
		have, upAny = have || len(g.NVLinks) > 0, upAny || n > 0
	}
	if have && !upAny && slices.ContainsFunc(gpus, func(g record.GPU) bool { return hardware.GPUOf(g.Name).IsCard() }) {
		return nil // no bridges are installed, which is a valid configuration
	}
	if have && !upAny {
		return []string{"no NVLink of any GPU is up: with NVSwitches, " + hardware.GPUOf(gpus[0].Name).FabricRemedy()}
	}
	for i, g := range gpus {
		if len(g.NVLinks) == 0 { // it has none, or does not report them
			if maxByModel[g.Name] > 0 {
				out = append(out, fmt.Sprintf("GPU%d reports no NVLink; other %s have %d", i, g.Name, maxByModel[g.Name]))
			}
			continue
		}
		n, down, known := countUpLinks(g)
		want, from := maxByModel[g.Name], "other "+g.Name+" have"
		if b := hardware.GPUOf(g.Name).Links; b > want {
			want, from = b, g.Name+" normally has"
		}
		if !known {
			out = append(out, fmt.Sprintf("GPU%d: the state of some of its NVLinks is unknown", i))
		} else if n < want {
			out = append(out, fmt.Sprintf("GPU%d has %d NVLinks up, %s %d%s", i, n, from, want, formatInts("; down: ", down)))
		}
		out = append(out, slowLinks(i, g)...)
	}
	return out
}

// slowLinks describes the links of a GPU that are slower than its fastest.
func slowLinks(i int, g record.GPU) (out []string) {
	var best float64
	for _, l := range g.NVLinks {
		if l.GBps != nil {
			best = max(best, *l.GBps)
		}
	}
	for _, l := range g.NVLinks {
		if l.GBps != nil && *l.GBps < best*0.99 {
			out = append(out, fmt.Sprintf("GPU%d: NVLink %d runs at %g GB/s, its other links at %g", i, l.Link, *l.GBps, best))
		}
	}
	return out
}

func formatInts(before string, ns []int) string {
	if len(ns) == 0 {
		return ""
	}
	return before + strings.Trim(strings.ReplaceAll(fmt.Sprint(ns), " ", ", "), "[]")
}

// fabricAnomalies checks the registration with the NVSwitch fabric. A GPU that has not completed it cannot use
// NVLink.
func fabricAnomalies(gpus []record.GPU) (out []string) {
	cliques := map[string][]string{}
	for i, g := range gpus {
		f := g.Fabric
		switch {
		case f == nil || f.State == record.FabricNone:
			continue
		case f.State != record.FabricCompleted:
			out = append(out, fmt.Sprintf("GPU%d: its registration with the NVSwitch fabric is %q, not completed: "+
				"NVLink cannot be used; if that persists, %s", i, f.State, hardware.GPUOf(g.Name).FabricRemedy()))
		case !f.Ready():
			out = append(out, fmt.Sprintf("GPU%d: its registration with the NVSwitch fabric failed: %s", i, f.Status))
		case f.CliqueID != nil:
			c := fmt.Sprintf("%s/%d", f.ClusterUUID, *f.CliqueID)
			cliques[c] = append(cliques[c], fmt.Sprintf("GPU%d", i))
		}
	}
	if len(cliques) > 1 {
		var parts []string
		for _, c := range slices.Sorted(maps.Keys(cliques)) {
			parts = append(parts, strings.Join(cliques[c], " "))
		}
		out = append(out, "the fabric is partitioned: "+strings.Join(parts, " | ")+" do not reach each other over NVLink")
	}
	return out
}

// pathAnomalies compares the paths from each GPU to the others. A GPU without NVLink is reported once, and the
// paths to it are not held against the others.
func pathAnomalies(t record.Topology) (out []string) {
	isolated := IsolatedGPUs(t)
	for _, i := range isolated {
		if len(t.GPUs[i].NVLinks) == 0 { // otherwise linkAnomalies reports it
			out = append(out, IsolatedGPUText(i))
		}
	}
	var profile, significant []string
	var which []int
	for i := range t.GPUs {
		if slices.Contains(isolated, i) || slices.Contains(t.Paths[i][:len(t.GPUs)], record.PathUnknown) {
			continue
		}
		count := map[string]int{}
		for j := range t.GPUs {
			if slices.Contains(isolated, j) {
				continue
			}
			if w := t.Paths[i][j]; i != j && nvlinkCount(w) > 0 && len(t.GPUs[i].NVLinks) > 0 {
				count["NV#"]++ // linkAnomalies reports the count
			} else if i != j {
				count[w]++
			}
		}
		var parts, significantParts []string
		for _, w := range slices.Sorted(maps.Keys(count)) {
			part := fmt.Sprintf("%d × %s", count[w], w)
			parts = append(parts, part)
			if w != record.PathPHB && w != record.PathNODE { // which slots share a host bridge depends on the board
				significantParts = append(significantParts, part)
			}
		}
		significant = append(significant, strings.Join(significantParts, ", "))
		profile, which = append(profile, strings.Join(parts, ", ")), append(which, i)
	}
	usual, ok := majority(significant)
	sums := linkSums(t)
	for k, p := range profile {
		if isolated != nil && sums[which[k]] == slices.Max(sums) { // it lacks no link; omitting its neighbors made it look different
			continue
		}
		if ok && significant[k] != usual && len(t.Hidden) == 0 {
			out = append(out, fmt.Sprintf("GPU%d reaches the other GPUs by %s; most GPUs by %s", which[k],
				p, profile[slices.Index(significant, usual)]))
		}
	}
	return out
}

// nicAnomalies compares the distance from each GPU to its nearest NIC.
func nicAnomalies(t record.Topology) (out []string) {
	labels := sliceutil.Map(t.Use, func(u record.Affinity) string { return u.Path })
	usual, ok := majority(labels)
	if len(labels) > 1 && !slices.ContainsFunc(labels, func(w string) bool { return w != record.PathSYS }) {
		return []string{"no GPU has a NIC on its socket: all paths cross the link between sockets (SYS)"}
	}
	for _, u := range t.Use {
		switch {
		case len(u.NICs) == 0, u.Path == record.PathUnknown:
		case u.Path == record.PathSYS && numaNodeHasNIC(t, u.GPU):
			out = append(out, fmt.Sprintf("GPU%d has a SYS path to every NIC, although its NUMA node has one", u.GPU))
		case u.Path == record.PathSYS:
			out = append(out, fmt.Sprintf("GPU%d has no NIC on its socket: "+
				"the nearest, %s, is across the link between sockets (SYS)", u.GPU, t.NICs[u.NICs[0]].Name))
		case ok && distanceRank(u.Path) > distanceRank(usual):
			out = append(out, fmt.Sprintf("GPU%d's nearest NIC, %s, is %s away; most GPUs have one at %s",
				u.GPU, t.NICs[u.NICs[0]].Name, u.Path, usual))
		}
	}
	return out
}

// numaNodeHasNIC reports whether another GPU of the same NUMA node has a NIC nearer than SYS. Some machines show
// SYS between the host bridges of one socket.
func numaNodeHasNIC(t record.Topology, gpu int) bool {
	for _, u := range t.Use {
		a, b := t.GPUs[gpu].NUMA, t.GPUs[u.GPU].NUMA
		if len(u.NICs) > 0 && u.Path != record.PathSYS && u.Path != record.PathUnknown && a != nil && b != nil && *a == *b {
			return true
		}
	}
	return false
}

// widthAnomalies compares the PCIe width of GPUs of one model. Unlike the speed, the width does not drop when a GPU
// is idle.
func widthAnomalies(t record.Topology) (out []string) {
	maxByModel := map[string]int{}
	for _, g := range t.GPUs {
		if g.PCIeWidth != nil {
			maxByModel[g.Name] = max(maxByModel[g.Name], *g.PCIeWidth)
		}
	}
	for i, g := range t.GPUs {
		if g.PCIeWidth != nil && *g.PCIeWidth < maxByModel[g.Name] {
			out = append(out, fmt.Sprintf("GPU%d's PCIe link is x%d wide, other %s have x%d", i, *g.PCIeWidth, g.Name, maxByModel[g.Name]))
		}
	}
	return out
}

// majority returns the value that makes up more than half of values, if there is one.
func majority(values []string) (string, bool) {
	count := map[string]int{}
	for _, v := range values {
		count[v]++
		if count[v]*2 > len(values) {
			return v, true
		}
	}
	return "", false
}

// IsolatedGPUs returns the GPUs that have no NVLink to any other GPU, if most GPUs do or the node has NVSwitches.
// Otherwise it returns nil, because bridges may be installed on only a few cards.
func IsolatedGPUs(t record.Topology) (out []int) {
	for i := range t.GPUs {
		if !slices.ContainsFunc(t.Paths[i][:len(t.GPUs)], func(w string) bool { return nvlinkCount(w) > 0 || w == record.PathUnknown }) {
			out = append(out, i)
		}
	}
	const bridge = 4                                                         // the most links between two workstation cards
	if len(t.GPUs) == 3 && len(t.Bonds) == 1 && t.Bonds[0].Links <= bridge { // the third has no partner
		return nil
	}
	if len(out)*2 >= len(t.GPUs) && !usesNVSwitch(t) {
		return nil
	}
	return out
}

// usesNVSwitch reports whether the links from some GPU to its peers add up to more than a GPU has. Only switches
// let it use the same links for every peer.
func usesNVSwitch(t record.Topology) bool {
	const maxLinks = 18
	return slices.ContainsFunc(linkSums(t), func(n int) bool { return n > maxLinks })
}

// linkSums returns, for each GPU, the sum of the NV# entries in its row.
func linkSums(t record.Topology) []int {
	sums := make([]int, len(t.GPUs))
	for i := range sums {
		for _, w := range t.Paths[i][:len(sums)] {
			sums[i] += nvlinkCount(w)
		}
	}
	return sums
}

// IsolatedGPUText describes the anomaly of a GPU that Alone returned.
func IsolatedGPUText(gpu int) string {
	return fmt.Sprintf("GPU%d reaches no other GPU over NVLink, although others do", gpu)
}
