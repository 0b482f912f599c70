package fleet

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Facts that have rules outside this file.
const (
	gpusFact       = "GPUs"
	linkedGPUsFact = "GPUs with NVLink"
)

// A factRule defines how a fact is compared across nodes. A fact without a rule should be equal, and a difference
// is a warning.
type factRule struct {
	name    string // the fact's name, or its first words: saved output adds the program, as in "GPUs in nvidia-smi"
	unique  bool   // must differ
	verdict record.Verdict
	remedy  string
}

func factRules() []factRule {
	return []factRule{
		{"machine id", true, record.Warn,
			"cloned images share it, which confuses DHCP and logs: regenerate it on each node (systemd-machine-id-setup)"},
		{"host name", true, record.Warn, "give each node a unique name, so that logs and reports can tell them apart"},
		{linkedGPUsFact, false, record.Fail,
			"check the node's links (nvidia-smi nvlink -s), its fabric manager, and whether MIG is on"},
		{gpusFact, false, record.Fail, "if a GPU is missing, check the kernel log (Xid 79) and its slot; accept other builds separately"},
		{record.RDMADevicesFact, false, record.Fail,
			"if a NIC is missing, check lspci, the kernel log and its slot; accept other models separately"},
		{"RDMA ports active", false, record.Fail, "check the cable and the switch port of each port that is down"},
		{"RDMA port rates", false, record.Fail, "check the cable of the slower port, and the speed of its switch port"},
		{"subnet manager", false, record.Warn, "check that the nodes are on one fabric: ports in a subnet report the same subnet manager"},
		{"RoCE GID row", false, record.Warn, "leave NCCL_IB_GID_INDEX unset: one index for all nodes cannot work"},
		{"NCCL files", false, record.Warn, "make /etc/nccl.conf equal on all nodes, or remove it"},
	}
}

// countedDevices returns the devices whose number a fact depends on, so that one that is down explains a difference.
func countedDevices(fact string) record.Device {
	switch ruleFor(fact).name {
	case gpusFact, linkedGPUsFact:
		return record.Device{Class: record.GPUs}
	case record.RDMADevicesFact, "RDMA ports active", "RDMA port rates", "RDMA interface MTU", "RoCE GID row", "subnet manager":
		return record.Device{Class: record.NICs}
	}
	return record.Device{}
}

// differenceOf describes a fact that differs. by holds the nodes with each value.
func differenceOf(fact string, by map[string][]string) *record.Difference {
	d := &record.Difference{Fact: fact, Nodes: by}
	switch {
	case fact == record.RDMADevicesFact, fact == "RDMA driver", strings.HasPrefix(fact, "firmware of "),
		strings.HasPrefix(fact, "board of "):
		d.MaySlow, d.Class = true, record.NICs
	default:
		d.MaySlow = fact == gpusFact || countedDevices(fact) == record.Device{}
	}
	return d
}

func ruleFor(name string) factRule {
	for _, f := range factRules() {
		if f.name == name || strings.HasPrefix(name, f.name+" ") {
			return f
		}
	}
	return factRule{name, false, record.Warn, "give the differing nodes the same version or setting as the others"}
}

// compareFacts compares the facts of the nodes and flags those that differ from the majority. Without a majority it flags
// no node.
func compareFacts(nodes []record.NodeFacts) []record.Finding {
	if len(nodes) < 2 {
		return nil
	}
	names := map[string]bool{}
	for _, n := range nodes {
		for k := range n.Facts {
			names[k] = true
		}
	}
	machines := map[string]string{}
	for _, n := range nodes {
		machines[n.Node] = n.Machine
	}
	var out []record.Finding
	for _, name := range slices.Sorted(maps.Keys(names)) {
		by := map[string][]string{} // nodes by value
		compared := 0
		for _, n := range nodes {
			if v, isShown := n.Facts[name]; v != record.NotCompared && (isShown || !n.Saved) {
				by[v] = append(by[v], n.Node)
				compared++
			}
		}
		if compared < 2 {
			continue
		}
		f := ruleFor(name)
		if f.unique {
			out = append(out, checkDistinct(f, name, by, machines)...)
			continue
		}
		out = append(out, checkEqual(f, name, by, compared)...)
	}
	return out
}

func checkDistinct(f factRule, name string, by map[string][]string, machine map[string]string) []record.Finding {
	var out []record.Finding
	for _, v := range slices.Sorted(maps.Keys(by)) {
		one := machine[by[v][0]]
		other := slices.ContainsFunc(by[v], func(n string) bool { return machine[n] != one || one == "" })
		switch {
		case len(by[v]) > 1 && !other:
			out = append(out, record.Finding{ID: findingid.NodesDistinct, Verdict: record.NA, Subject: name,
				Got: listNodes(by[v]) + " are workers on one machine"})
		case len(by[v]) > 1 && v != "":
			out = append(out, record.Finding{ID: findingid.NodesDistinct, Verdict: f.verdict, Subject: name,
				Got: "the same on " + listNodes(by[v]), Want: "different on each node", Remedy: f.remedy,
				Evidence: []record.Evidence{{From: listNodes(by[v]), Value: v}}})
		}
	}
	if out == nil {
		out = []record.Finding{{ID: findingid.NodesDistinct, Verdict: record.Pass, Subject: name, Got: "different on each node"}}
	}
	return out
}

func checkEqual(f factRule, name string, by map[string][]string, n int) []record.Finding {
	values := commonestFirst(by)
	if len(values) == 1 {
		return []record.Finding{{ID: findingid.NodesEqual, Verdict: record.Pass, Subject: name,
			Got: factText(values[0]), Want: "equal on all nodes"}}
	}
	most, difference := by[values[0]], differenceOf(name, by)
	var evidence []record.Evidence
	for _, v := range values[:min(len(values), 8)] {
		evidence = append(evidence, record.Evidence{From: listNodes(by[v]), Value: factText(v)})
	}
	if len(most)*2 <= n {
		return []record.Finding{splitFinding(f, difference, evidence)}
	}
	var out []record.Finding
	for _, v := range values[1:] {
		for _, node := range by[v] {
			g := record.Finding{ID: findingid.NodesEqual, Verdict: f.verdict, Node: node, Subject: name, Got: factText(v),
				Want: fmt.Sprintf("%s, as on %d of %d nodes", factText(values[0]), len(most), n), Evidence: evidence, Remedy: f.remedy}
			g.Device, g.Difference = countedDevices(name), difference
			if v == "" {
				g.Verdict, g.Remedy = record.Unknown, ""
			}
			out = append(out, g)
		}
	}
	return out
}

// commonestFirst returns the values of a fact. by holds the nodes with each.
func commonestFirst(by map[string][]string) []string {
	return slices.SortedFunc(maps.Keys(by), func(a, b string) int {
		return cmp.Or(len(by[b])-len(by[a]), strings.Compare(factText(a), factText(b)))
	})
}

// splitFinding reports a difference without saying which nodes are wrong.
func splitFinding(rule factRule, d *record.Difference, evidence []record.Evidence) record.Finding {
	return record.Finding{ID: findingid.NodesEqual, Verdict: withoutMajority(rule.verdict), Subject: d.Fact,
		Got: describeSplit(commonestFirst(d.Nodes), d.Nodes), Want: "equal on all nodes", Evidence: evidence,
		Device: countedDevices(d.Fact), Difference: d, Remedy: "decide which is right: " + rule.remedy}
}

// describeSplit lists the nodes that have each value, for a fact without a majority.
func describeSplit(values []string, by map[string][]string) string {
	if len(values) > 4 {
		return fmt.Sprintf("%d different values and no majority", len(values))
	}
	all := sliceutil.Map(values, func(v string) string { return factText(v) + " on " + listNodes(by[v]) })
	return strings.Join(all, "; ")
}

// withoutMajority downgrades a failure to a warning, since the faulty node is unknown.
func withoutMajority(v record.Verdict) record.Verdict {
	if v == record.Fail {
		return record.Warn
	}
	return v
}

// listNodes joins at most four names and counts the rest.
func listNodes(names []string) string { return textfmt.List(names, 4) }

// factText formats the value of a fact, which is empty if the node did not report it.
func factText(value string) string { return cmp.Or(value, "not reported") }
