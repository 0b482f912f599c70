package cables

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"busbw/rdma/ibdiag"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/base/textio"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
)

// FarEnds knows the switch ports to which nodes are connected, from a cable map and from the subnets themselves.
type FarEnds struct {
	AskSwitches bool      // read the switches' error counters
	Root        fs.FS     // of this machine
	Notes       io.Writer // receives progress, and why the switches cannot be read
	// Judge is judge.SwitchPort: the rules for error counters are the worker's.
	Judge func(near record.TestedPort, far ibdiag.SwitchPort) (found []record.Finding, examined bool)

	mapped    []Cable
	mapSource string
	subnets   []*subnet
	before    map[string]reading // by the node GUID of the switch
	refusals  []string
}

// LoadMap loads a cable map. It ignores a file that is missing or no map, such as a list of leaves.
func (e *FarEnds) LoadMap(file string) {
	info, err := os.Stat(file)
	if err != nil || !info.Mode().IsRegular() { // a pipe can be read only once
		return
	}
	if text, err := textio.ReadFile(file, MaxFileBytes); err == nil {
		stored, _ := ParseCSV(text, file)
		e.mapped = stored.Cables
		e.mapSource = info.Name() + " of " + info.ModTime().Format(time.DateOnly)
	}
}

// Begin discovers the subnets of this machine and reads their switches, first the leaves of the nodes. It reports whether
// that was requested.
func (e *FarEnds) Begin(ctx context.Context, nodes func() []record.Topology) bool {
	if !e.AskSwitches {
		return false
	}
	fmt.Fprintln(e.Notes, "switch counters: reading them before the load")
	if e.discoverAll(ctx); len(e.subnets) == 0 {
		return true
	}
	tested := map[string]bool{} // by GUID
	for _, t := range nodes() {
		for _, n := range t.NICs {
			tested[ibdiag.NormalizeGUID(n.GUID)] = true
		}
	}
	var leaves, others []switchQuery
	for _, s := range e.subnets {
		for _, l := range s.links {
			if q := (switchQuery{s, l.remote.GUID}); l.remote.isSwitch() && tested[l.local.GUID] {
				leaves = append(leaves, q)
			} else if l.remote.isSwitch() {
				others = append(others, q)
			}
		}
	}
	e.before = e.readSwitches(ctx, append(leaves, others...))
	return true
}

func (e *FarEnds) discoverAll(ctx context.Context) {
	ctx, cancel := context.WithTimeoutCause(ctx, phaseLimit, errTooSlow)
	defer cancel()
	ports, err := localPorts(e.Root)
	e.note(err)
	for _, from := range ports {
		if slices.ContainsFunc(e.subnets, func(s *subnet) bool { return s.has(from.adapterPort) }) {
			continue
		}
		s, err := discover(ctx, from)
		if err == nil {
			e.subnets = append(e.subnets, s)
		}
		e.note(err)
	}
}

// note records and prints an obstacle. The ports of a machine usually fail alike, so a few are enough.
func (e *FarEnds) note(err error) {
	const maxRefusals = 3
	if err != nil && len(e.refusals) < maxRefusals && !slices.Contains(e.refusals, err.Error()) {
		e.refusals = append(e.refusals, err.Error())
		fmt.Fprintln(e.Notes, "busbw: note: --switch-counters:", err)
	}
}

// End reads the switches again. It judges the cables of the tested ports, and the links between the switches of their subnets.
func (e *FarEnds) End(ctx context.Context, ports []record.TestedPort) (out []record.Finding, count record.SwitchPorts) {
	count.Total = len(ports)
	ports = slices.DeleteFunc(slices.Clone(ports), func(p record.TestedPort) bool { return p.NIC.Layer == naming.Ethernet })
	if n := count.Total - len(ports); n > 0 {
		count.Why = append(count.Why, fmt.Sprintf("%d on Ethernet", n))
	}
	var own, uplinks []watchedLink
	unfound := ports
	for _, s := range e.subnets {
		var found []watchedLink
		if found, unfound = s.portsOfNodes(unfound); len(found) > 0 && len(e.before) > 0 {
			own, uplinks = append(own, found...), append(uplinks, s.uplinks()...)
		}
	}
	links := slices.Concat(own, uplinks)
	queries := sliceutil.Map(links, func(l watchedLink) switchQuery { return switchQuery{l.subnet, l.remote.GUID} })
	if len(own) > 0 {
		fmt.Fprintf(e.Notes, "switch counters: reading those of %s after the load\n", textfmt.Count(len(own), "port"))
	}
	after := e.readSwitches(ctx, queries)
	for _, l := range links {
		findings, examined := e.Judge(l.near, l.farEnd(e.before[l.remote.GUID], after[l.remote.GUID]))
		out = append(out, findings...)
		if examined && l.near.Node != "" {
			count.Examined++
		}
	}
	if n := len(own) - count.Examined; n > 0 {
		count.Why = append(count.Why, fmt.Sprintf("%d did not answer, or had a counter that was saturated or cleared", n))
	}
	if n := len(unfound); n > 0 && len(e.subnets) > 0 {
		count.Why = append(count.Why, fmt.Sprintf("%d not found in the subnets of the coordinator's machine", n))
	}
	if count.Examined < len(ports) {
		count.Why = append(count.Why, e.refusals...)
	}
	return out, count
}

// watchedLink is a link whose remote end is judged. near is its local end, or zero if that is a switch.
type watchedLink struct {
	link
	subnet *subnet
	near   record.TestedPort
}

// portsOfNodes returns the links of the tested ports, and the ports that the subnet lacks.
func (s *subnet) portsOfNodes(ports []record.TestedPort) (out []watchedLink, others []record.TestedPort) {
	for _, p := range ports {
		if l, ok := s.adapters[adapterPort{ibdiag.NormalizeGUID(p.NIC.GUID), p.Device.Port}]; ok {
			out = append(out, watchedLink{l, s, p})
		} else {
			others = append(others, p)
		}
	}
	return out, others
}

// uplinks returns each link between two switches, in both directions.
func (s *subnet) uplinks() (out []watchedLink) {
	for _, l := range s.links {
		if l.local.isSwitch() && l.remote.isSwitch() {
			out = append(out, watchedLink{link: l, subnet: s})
		}
	}
	return out
}

// farEnd returns both readings of the switch port at the remote end of a link.
func (l watchedLink) farEnd(before, after reading) ibdiag.SwitchPort {
	from, guid := cmp.Or(l.near.Device.Name, l.local.leaf), l.subnet.portGUID(l.remote.GUID)
	far := ibdiag.SwitchPort{
		Subject: textfmt.Printable(fmt.Sprintf("%s port %d to %s port %d", from, l.local.Port, l.remote.leaf, l.remote.Port)),
		Address: fmt.Sprintf("%d %d", l.remote.LID, l.remote.Port), Gbps: ibdiag.ParseRate(l.rate).Gbps(),
		Before: before.Counters(guid, l.remote.LID, l.remote.Port), After: after.Counters(guid, l.remote.LID, l.remote.Port),
	}
	for _, flag := range l.subnet.from.flags() { // a LID is valid only in its subnet
		far.Address += " " + textfmt.ShellQuote(flag)
	}
	if before.Sweep != nil {
		far.Interval = after.at.Sub(before.at)
	}
	if l.near.NIC.Gbps != nil { // tools that are older than the link cannot name its speed
		far.Gbps = cmp.Or(far.Gbps, *l.near.NIC.Gbps)
	}
	return far
}

// Cables returns the far ends of the nodes' ports. The discovery is newer than the map, which adds the serial numbers
// and the links that are down.
func (e *FarEnds) Cables(nodes []record.Topology) (out []record.Cable) {
	type nic struct{ node, name string }
	mapped := map[nic][]record.Cable{}
	for _, c := range Join(e.mapped, nodes) {
		k := nic{c.Node, c.Device}
		mapped[k] = append(mapped[k], record.Cable{Node: c.Node, Device: c.Device, Port: c.Port, Switch: c.Leaf, SwitchPort: c.LeafPort,
			Serial: c.Serial, Source: e.mapSource})
	}
	for _, t := range nodes {
		for _, n := range t.NICs {
			known := mapped[nic{t.Node, n.Name}]
			for _, c := range e.discovered(t.Node, n) {
				i := slices.IndexFunc(known, func(old record.Cable) bool { return cmp.Or(old.Port, 1) == c.Port })
				if i < 0 {
					known = append(known, c)
					continue
				}
				if old := known[i]; old.Serial != "" && strings.EqualFold(old.Switch, c.Switch) && old.SwitchPort == c.SwitchPort {
					c.Serial, c.Source = old.Serial, c.Source+" and "+old.Source
				}
				known[i] = c
			}
			out = append(out, known...)
		}
	}
	return out
}

// discovered returns the cables of an adapter that the discovery has found.
func (e *FarEnds) discovered(node string, n record.NIC) (out []record.Cable) {
	const maxPorts = 2 // of an adapter
	for _, s := range e.subnets {
		for port := 1; port <= maxPorts; port++ {
			if l, ok := s.adapters[adapterPort{ibdiag.NormalizeGUID(n.GUID), port}]; ok {
				out = append(out, record.Cable{Node: node, Device: n.Name, Port: port, Switch: l.remote.leaf,
					SwitchPort: strconv.Itoa(l.remote.Port), Source: "ibnetdiscover"})
			}
		}
	}
	return out
}
