package accept

import (
	"fmt"
	"slices"
	"strings"

	"busbw/reports/findingid"
	"busbw/reports/record"
)

// Uncabled holds, by node, the data NICs that are down and that a profile does not ask for.
type Uncabled map[string]uncabledNICs

type uncabledNICs struct {
	nics    []record.NIC
	surplus bool // more ports work than the profile asks for, so it does not describe the node's cables
}

// Uncabled returns the NICs that are down on nodes which have the profile's number of working ports. p may be nil.
func (p *Profile) Uncabled(nodes []record.Topology) Uncabled {
	u := Uncabled{}
	if p == nil || p.NICs == nil || p.NICs.Count == 0 {
		return u
	}
	for _, t := range nodes {
		cardOf := func(x record.NIC) string { return record.Device{PCI: x.PCI}.Card() }
		cards, ports := map[string]bool{}, 1e-6 // shares may not add up exactly
		for _, x := range t.NICs {
			if x.Works() && p.NICs.portsIn(x) > 0 {
				cards[cardOf(x)], ports = true, ports+p.NICs.portsIn(x)
			}
		}
		// A count may be a minimum that a node exceeds with two ports on each card. Then it excuses no dead port.
		own := uncabledNICs{surplus: int(ports) > p.NICs.Count}
		for _, x := range t.DownNICs() {
			if !x.Named && (int(ports) == p.NICs.Count || len(cards) >= p.NICs.Count && !cards[cardOf(x)]) {
				own.nics = append(own.nics, x)
			}
		}
		u[t.Node] = own
	}
	return u
}

// Has reports whether an RDMA device of a node is uncabled.
func (u Uncabled) Has(node, device string) bool {
	return slices.ContainsFunc(u[node].nics, func(x record.NIC) bool { return x.Name == device })
}

// Drop removes the findings about uncabled NICs.
func (u Uncabled) Drop(found []record.Finding) []record.Finding {
	return slices.DeleteFunc(found, func(f record.Finding) bool {
		return slices.ContainsFunc(u[f.Node].nics, func(x record.NIC) bool {
			return f.Device.Name == x.Name || f.Device.Name == "" && x.PCI != "" && f.Device.PCI == x.PCI
		})
	})
}

// Excuse is like Drop, and names those NICs among the other ports of their node.
func (u Uncabled) Excuse(found []record.Finding) []record.Finding {
	named := map[string]bool{}
	for i := range found {
		f := &found[i]
		// The other ports come first. Without any, the first port that is down takes the line.
		hasLine := f.ID == findingid.OtherPorts
		if named[f.Node] || len(u[f.Node].nics) == 0 || !hasLine && !u.Has(f.Node, f.Device.Name) {
			continue
		}
		var names []string
		for _, x := range u[f.Node].nics {
			names = append(names, x.Name)
		}
		got := fmt.Sprintf("%s (down, and beyond the profile's number of ports)", strings.Join(names, ", "))
		if hasLine {
			got += "; " + f.Got
		}
		*f = record.Finding{ID: findingid.OtherPorts, Verdict: record.NA, Node: f.Node, Subject: "not judged", Got: got}
		if u[f.Node].surplus {
			f.Verdict, f.Want = record.Warn, "as many working ports as the profile says, or all"
			f.Remedy = "if these are unused on purpose, name the data ports in NCCL_IB_HCA; otherwise see busbw check without --profile"
		}
		named[f.Node] = true
	}
	return u.Drop(found)
}
