package accept

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"busbw/rdma/naming"
	"busbw/reports/record"
	"busbw/reports/terminal"
	"busbw/reports/textfmt"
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

// addUnexamined says which parts of the fabric no test has covered. They are no findings, because they affect no verdict.
func (in *Input) addUnexamined(d *record.Details) {
	ports := in.TestedPorts()
	if len(ports) == 0 {
		return
	}
	count := in.SwitchPorts
	if count == nil {
		count = &record.SwitchPorts{Total: len(ports), Why: []string{"only they count errors from node to switch; add --switch-counters"}}
		if !slices.ContainsFunc(ports, func(p record.TestedPort) bool { return p.NIC.Layer != naming.Ethernet }) {
			count.Why = []string{"only they count errors from node to switch; on Ethernet, read their counters on the switches"}
		}
	}
	d.SwitchPorts = count
	if count.Examined > 0 {
		d.Covered = append(d.Covered, "error counters of "+textfmt.Count(count.Examined, "switch port"))
	}
	if rest := count.Total - count.Examined; rest > 0 {
		share := fmt.Sprintf("%d of %s", rest, textfmt.Count(count.Total, "switch port"))
		d.NotExamined = append(d.NotExamined, share+": "+strings.Join(count.Why, "; "))
	}
	d.NotExamined = append(d.NotExamined, "optics: light levels and bit error rates; busbw check --from reads the output of mlxlink")
	if in.Table != nil && in.Table.Rails > 1 {
		d.NotExamined = append(d.NotExamined, "paths between rails: busbw run --op alltoall --algo direct uses them")
	}
}

func writeUnexamined(b *bytes.Buffer, look terminal.Terminal, parts []string) {
	for _, part := range parts {
		look.Wrap(b, "not examined: ", "  ", oneLine(part))
	}
}
