package runner

import (
	"io/fs"
	"net/netip"
	"slices"
	"strings"

	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/worker/node"
)

// isBehindNAT reports whether the node's data address is that of another machine, such as a container's host.
func isBehindNAT(addr netip.Addr) bool { return !addr.IsLoopback() && ifaceOf(addr) == "" }

// onlyInterface returns the interface that leads to other machines, or "" if there may be several.
func onlyInterface() string {
	ifs, _ := cluster.Interfaces() // Pick then fails
	choice, err := cluster.Pick(ifs, cluster.AddrPreference{})
	if err != nil || slices.ContainsFunc(choice.Others, func(d cluster.DataAddr) bool { return d.Iface != choice.Iface }) {
		return ""
	}
	return choice.Iface
}

// sparesFor returns the interfaces that are faster than those in use. If these have no line rate, it goes by the speed that they
// claim, so that a pod on a veth learns of its fast port.
func (r *runner) sparesFor(reply *launch.OpenReply) []launch.SpareInterface {
	usedGBps := node.ClaimedRate(r.root, reply.Iface)
	if reply.LineGBps != nil {
		usedGBps = *reply.LineGBps
	}
	if usedGBps == 0 {
		return nil
	}
	ifs, _ := cluster.Interfaces() // only for a note
	return fasterInterfaces(r.root, ifs, usedGBps)
}

// fasterInterfaces returns the interfaces that other nodes could use, and whose line rate exceeds that of the used ones.
func fasterInterfaces(root fs.FS, ifs []cluster.Interface, usedGBps float64) (faster []launch.SpareInterface) {
	choice, err := cluster.Pick(ifs, cluster.AddrPreference{}) // without local bridges and tunnels
	if err != nil {
		return nil
	}
	usable := append([]cluster.DataAddr{choice.DataAddr}, choice.Others...)
	for _, i := range ifs {
		at := slices.IndexFunc(usable, func(d cluster.DataAddr) bool { return d.Iface == i.Name })
		if at < 0 {
			continue
		}
		if rate := node.LineRate(root, i.Name); rate != nil && *rate > usedGBps {
			extendsName := func(o cluster.Interface) bool { return o.Name != i.Name && strings.HasPrefix(o.Name, i.Name) }
			faster = append(faster, launch.SpareInterface{DataAddr: usable[at], LineGBps: *rate, IsPrefix: slices.ContainsFunc(ifs, extendsName)})
		}
	}
	return faster
}
