package accept

import (
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/hardware/findingid"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
)

// TestedPorts returns each RDMA port that the device tests have used. The tests between nodes use the same.
func (in *Input) TestedPorts() (out []record.TestedPort) {
	nics := map[string][]record.NIC{}
	for _, t := range in.Topologies {
		nics[t.Node] = t.NICs
	}
	type port struct {
		node   string
		device record.Device
	}
	seen := map[port]bool{}
	for i := range in.Results {
		r := &in.Results[i]
		if r.Op != record.NICLoopback || len(r.Hosts) != 1 {
			continue
		}
		p := port{r.Hosts[0], record.PortDevice(r.Config[record.DeviceName])}
		if seen[p] {
			continue
		}
		seen[p] = true
		tested := record.TestedPort{Node: p.node, Device: p.device}
		if k := slices.IndexFunc(nics[p.node], func(n record.NIC) bool { return n.Name == p.device.Name }); k >= 0 {
			tested.NIC = nics[p.node][k]
			tested.Device.PCI = tested.NIC.PCI
		}
		out = append(out, tested)
	}
	return out
}

// RDMAOff says that the site has told NCCL to use sockets, on nodes that have RDMA ports. It is zero otherwise.
type RDMAOff struct {
	Setting      string // such as "NCCL_IB_DISABLE=1"
	PortsCleared bool   // the pair tests have used them nevertheless
}

func (off RDMAOff) unexamined() string {
	if off.PortsCleared {
		return "NCCL over the RDMA ports"
	}
	return "the RDMA ports between nodes"
}

// addUnexamined says what no test has covered. These are not findings, because they affect no verdict.
func (in *Input) addUnexamined(r *Report) {
	if unread := r.unreadWithoutRoot(); unread != "" { // the screen has it in its closing lines
		r.NotExamined = append(r.NotExamined, unread)
	}
	if ports := in.TestedPorts(); len(ports) > 0 {
		in.addSwitchPorts(r, ports)
		r.leaveUnexamined(opticsPart, "light levels and bit error rates; give this acceptance and the output of mlxlink to busbw report")
		if in.Table != nil && in.Table.Rails > 1 {
			r.leaveUnexamined("paths between rails", "busbw run --op alltoall --algo direct uses them")
		}
	}
	if in.isAlone() {
		r.leaveUnexamined("the network", "no test used it, because there was only one node")
	}
	if why := in.whyNetworkIsUnexamined(); why != "" {
		r.leaveUnexamined(networkSubject, why)
	}
	if off := in.RDMAOff; off.Setting != "" {
		r.leaveUnexamined(off.unexamined(), off.Setting+" turns them off")
	}
	if in.HostMemory && slices.ContainsFunc(in.Topologies, hasNVIDIA) {
		r.leaveUnexamined("GPUDirect, NVLink and NCCL", "--memory host leaves out the tests in GPU memory")
	}
	var restarted []string
	for _, f := range in.Findings {
		if CountersRestarted(f) {
			restarted = textfmt.AppendUnique(restarted, f.Node)
		}
	}
	if restarted != nil {
		r.leaveUnexamined("error counters of GPUs on "+textfmt.Hostlist(restarted),
			"they may have been reset during the test; run nvidia-smi -pm 1, and accept these nodes again")
	}
	if slices.ContainsFunc(in.Topologies, hasNVIDIA) {
		r.leaveUnexamined(dcgmPart, "GPU memory, tensor cores and full power; run dcgmi diag -r 3 on every node")
	}
}

func (r *Report) unreadWithoutRoot() string {
	return conclusion.DescribeNeedsRoot(r.findingsWith(record.Unknown))
}

// CountersRestarted reports whether f says that the error counters of a node's GPUs may have restarted between two readings.
func CountersRestarted(f record.Finding) bool {
	return f.ID == findingid.GPUPersistence && f.Verdict == record.Unknown
}

func hasNVIDIA(t record.Topology) bool {
	return slices.ContainsFunc(t.GPUs, func(g record.GPU) bool { return g.Vendor == record.NVIDIA })
}

func (in *Input) addSwitchPorts(r *Report, ports []record.TestedPort) {
	count := in.SwitchPorts
	if count == nil {
		count = &record.SwitchPorts{Total: len(ports), Why: []string{"only a switch counts node-to-switch errors; add --switch-counters"}}
		if !slices.ContainsFunc(ports, func(p record.TestedPort) bool { return p.NIC.Layer != naming.Ethernet }) {
			count.Why = []string{"only a switch counts node-to-switch errors; on Ethernet, read the counters on the switches"}
		}
	}
	r.SwitchPorts = count
	if count.Examined > 0 {
		r.Covered = append(r.Covered, "error counters of "+textfmt.Count(count.Examined, "switch port"))
	}
	if rest := count.Total - count.Examined; rest > 0 {
		why := strings.Join(count.Why, "; ")
		r.leaveUnexamined(fmt.Sprintf("%d of %s", rest, textfmt.Count(count.Total, "switch port")), why)
		if in.SwitchPorts != nil { // the user asked for them
			r.unexamined[0] += " (" + why + ")"
		}
	}
}

func (r *Report) leaveUnexamined(part, detail string) {
	r.unexamined, r.NotExamined = append(r.unexamined, part), append(r.NotExamined, part+": "+detail)
}

// What saved output can add to an acceptance.
const (
	opticsPart = "optics"
	dcgmPart   = "DCGM's tests"
)

// dropExamined removes from the lists of what was not examined the parts that the nodes' findings cover. If they cover only some nodes,
// the lists name the others.
func (r *Report) dropExamined() {
	for part, id := range map[string]string{opticsPart: findingid.RDMAModule, dcgmPart: findingid.GPUDiag} {
		examines := func(f record.Finding) bool {
			isJudged := f.Verdict != record.Unknown && f.Verdict != record.NA
			return f.ID == id && isJudged && f.State != record.HealthWatch
		}
		var others []string
		for _, n := range r.Nodes {
			if !slices.ContainsFunc(n.Findings, examines) {
				others = append(others, n.Node)
			}
		}
		if len(others) == len(r.Nodes) {
			continue
		}
		for _, list := range []*[]string{&r.NotExamined, &r.Screen.NotExamined} {
			i := slices.IndexFunc(*list, func(entry string) bool { return strings.HasPrefix(entry, part) })
			if i >= 0 && others == nil {
				*list = slices.Delete(*list, i, i+1)
			} else if i >= 0 {
				(*list)[i] = part + " on " + textfmt.Hostlist(others)
			}
		}
	}
}
