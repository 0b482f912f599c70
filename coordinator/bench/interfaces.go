package bench

import (
	"cmp"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
)

// DataNodes returns the nodes of the open launch, with the addresses at which they listen for data.
func (b *Bench) DataNodes() []launch.Node {
	nodes := slices.Clone(b.Nodes)
	for i, r := range b.opened {
		if at, err := netip.ParseAddrPort(r.Addr); err == nil {
			nodes[i].Addr = at.Addr().WithZone("").String()
		}
	}
	return nodes
}

// sendsOverInterfaces reports whether the native engine's data go over TCP between machines.
func (b *Bench) sendsOverInterfaces() bool {
	isElsewhere := func(r launch.OpenReply) bool { return r.Machine != b.opened[0].Machine }
	return b.verbs == nil && !b.req.onlyBarriers() && slices.ContainsFunc(b.opened, isElsewhere)
}

// InterfaceLines returns header lines with the interfaces that carry the data over TCP, if any do.
func (b *Bench) InterfaceLines() []string {
	if !b.sendsOverInterfaces() {
		return nil
	}
	return b.deviceLines("TCP interface on", b.opened, func(r *launch.OpenReply) string { return r.Iface })
}

// SlowerInterface returns a note if the data go over TCP, and every node has a faster interface for them. Otherwise it returns "".
func (b *Bench) SlowerInterface() string {
	if !b.sendsOverInterfaces() {
		return ""
	}
	spares := fastestSpares(b.opened)
	if spares == nil {
		return ""
	}
	var used, faster []string
	usedGBps, fasterGBps, exact := math.Inf(1), math.Inf(1), false
	for i, s := range spares {
		used, faster = textfmt.AppendUnique(used, b.opened[i].Iface), textfmt.AppendUnique(faster, s.Iface)
		fasterGBps = min(fasterGBps, s.LineGBps)
		if rate := b.opened[i].LineGBps; rate != nil {
			usedGBps = min(usedGBps, *rate)
		}
		exact = exact || s.IsPrefix
	}
	names, how := textfmt.Clean(strings.Join(faster, ","), 200), "--iface "
	if exact {
		names, how = "="+names, "--iface=" // zsh expands a word that starts with =
	}
	if b.req.env().SocketIfname != "" { // it overrides the flag
		how = ncclenv.SocketIfnameName + "="
	}
	usedRate := "virtual"
	if !math.IsInf(usedGBps, 1) {
		usedRate = fmt.Sprintf("%.4g Gb/s", 8*usedGBps)
	}
	return fmt.Sprintf("TCP uses %s (%s), but all nodes have a faster interface (%.4g Gb/s): measure it with %s%s",
		textfmt.Clean(strings.Join(used, "/"), 200), usedRate, 8*fasterGBps, how, textfmt.ShellQuote(names))
}

// fastestSpares returns a faster interface for each node, or nil if a node has none. It prefers a name that all have.
func fastestSpares(nodes []launch.OpenReply) (spares []launch.SpareInterface) {
	owners, isPrivate, nodesWith := map[netip.Addr]string{}, map[netip.Addr]bool{}, map[string]int{}
	for _, n := range nodes {
		for _, s := range n.Faster {
			if owner, taken := owners[s.Addr]; taken && owner != n.Machine {
				isPrivate[s.Addr] = true
			}
			owners[s.Addr] = n.Machine
			nodesWith[s.Iface]++
		}
	}
	for _, n := range nodes {
		usable := sliceutil.Filter(n.Faster, func(s launch.SpareInterface) bool { return !isPrivate[s.Addr] })
		if len(usable) == 0 {
			return nil
		}
		spares = append(spares, slices.MaxFunc(usable, func(a, b launch.SpareInterface) int {
			return cmp.Or(cmp.Compare(nodesWith[a.Iface], nodesWith[b.Iface]), cmp.Compare(a.LineGBps, b.LineGBps), cmp.Compare(b.Iface, a.Iface))
		}))
	}
	return spares
}
