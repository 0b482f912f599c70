package judge

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/hardware/naming"
	"busbw/reports/imports/nccllog"
	"busbw/reports/record"
)

// Route is an entry of the IPv4 routing table.
type Route struct {
	Net    string // "10.0.0.0/24"
	Iface  string
	Metric string
	Down   bool   // the interface has no carrier
	Line   string // the input line
}

// Routes warns about networks that are reachable over several interfaces with the same metric. The kernel's choice
// is then arbitrary, so a test may measure the wrong cable. It also warns if the preferred route has no carrier.
func Routes(routes []Route, from Origin, node string) []record.Finding {
	seen := map[string]string{}
	var out []record.Finding
	first := map[string]Route{} // ip route lists the lowest metric first
	for _, r := range routes {
		if f, ok := first[r.Net]; !ok {
			first[r.Net] = r
		} else if f.Down && !r.Down && f.Metric != r.Metric {
			out = append(out, record.Finding{ID: findingid.Routes, Node: node, Subject: "network " + r.Net, Verdict: record.Warn,
				Got:      f.Iface + " has no carrier, but its route takes precedence over that of " + r.Iface,
				Want:     "a preferred route whose link is up",
				Evidence: []record.Evidence{from.evidence("", f.Line)}, Remedy: "remove the address from " +
					f.Iface + ", or give its route a higher metric"})
		}
		key := r.Net + " " + r.Metric
		if other, ok := seen[key]; ok && other != r.Iface {
			out = append(out, record.Finding{ID: findingid.Routes, Node: node, Subject: "network " + r.Net,
				Verdict: record.Warn, Got: "reachable over " + other + " and " + r.Iface + " at metric " + r.Metric,
				Want: "one interface, or different metrics", Evidence: []record.Evidence{from.evidence("", r.Line)},
				Remedy: "give the interfaces different networks or metrics, or select one (--iface, NCCL_SOCKET_IFNAME); " +
					"otherwise the kernel's choice is arbitrary"})
		}
		seen[key] = r.Iface
	}
	if out == nil {
		out = []record.Finding{{ID: findingid.Routes, Node: node, Subject: "IPv4 routes", Verdict: record.Pass,
			Got: "each network is reachable over one interface"}}
	}
	return out
}

// Netdev is the network interface of a port, as ibdev2netdev reports it.
type Netdev struct {
	Origin
	Node, Device string
	Num          int
	Iface        string
	Up           bool
	Layer        string // "InfiniBand", "Ethernet"
	Line         string
}

func (n Netdev) port() Port { return Port{Node: n.Node, Device: n.Device, Num: n.Num} }

// Netdevs judges the interfaces of the RDMA ports of all nodes. ports adds what other tools report about them.
//
// RDMA over InfiniBand needs no IP interface. But if one interface is down while others are up, its port may be
// down.
func Netdevs(all []Netdev, ports []Port) []record.Finding {
	active := map[string]bool{} // by node and port
	for _, p := range ports {
		if p.isActive() {
			active[p.Node+" "+p.Subject()] = true
		}
	}
	up := map[string]int{} // by link layer
	members := make([]portUsage, len(all))
	for i, n := range all {
		members[i] = portUsage{n.Node, n.Layer, n.Layer, n.Up || active[n.Node+" "+n.port().Subject()]}
		if n.Up {
			up[n.Layer]++
		}
	}
	unused, idle := countUnused(members), idleVFs(ports)
	var out []record.Finding
	for i, n := range all {
		f := record.Finding{ID: findingid.RDMAInterface, Node: n.Node, Subject: n.port().Subject(),
			Verdict: record.Pass, Got: n.Iface + " is up", Evidence: []record.Evidence{n.evidence("", n.Line)}}
		ib := n.Layer == naming.InfiniBand
		switch {
		case n.Up:
		case idle[n.Node+" "+n.port().Subject()]:
			f.Verdict, f.Got = record.NA, n.Iface+" is down: its virtual function is assumed idle"
		case ib && (members[i].up || up[n.Layer] == 0):
			f.Verdict, f.Got = record.NA, n.Iface+" is down: RDMA over InfiniBand needs no IP interface"
		case ib:
			f.Verdict = record.Warn
			f.Got = fmt.Sprintf("%s is down while %d others are up: either the port or only its IP interface is down", n.Iface, up[n.Layer])
			f.Want = "up, like the others"
			f.Remedy = "check the port state (ibstat " + n.Device +
				"); if it is not active, check the cable, the remote port and the subnet manager"
		default:
			f.Verdict, f.Got, f.Want = record.Warn, n.Iface+" is down: RoCE cannot use the port", "up, if the port should be in use"
			f.Remedy = "ip link set " + textfmt.ShellQuote(n.Iface) + " up; if it stays down, check the cable and the switch port"
			downgradeUnused(&f, unused[i])
		}
		out = append(out, f)
	}
	return out
}

// Interfaces judges the addresses that a job announced to its peers.
func Interfaces(as []nccllog.Address, node string, from Origin) []record.Finding {
	var out []record.Finding
	var good []string
	for _, a := range as {
		if a.Problem() == "" {
			good = append(good, a.Iface+" "+a.Addr.String())
		}
	}
	for _, a := range as {
		why := a.Problem()
		if why == "" {
			continue
		}
		f := record.Finding{ID: findingid.Interface, Node: node, Subject: cmp.Or(a.Iface, "address"),
			Verdict: record.Fail, Got: a.Addr.String() + ": " + why, Want: "an address that other nodes can reach"}
		f.Evidence = []record.Evidence{from.evidence(a.Iface, a.Addr)}
		f.Remedy = nccllog.SelectInterface
		if len(good) > 0 {
			f.Remedy += ", such as " + joinNames(good)
		}
		out = append(out, f)
	}
	if len(out) == 0 && len(as) > 0 {
		out = append(out, record.Finding{ID: findingid.Interface, Node: node, Subject: "announced addresses",
			Verdict: record.Pass, Got: joinNames(good), Evidence: []record.Evidence{from.evidence("addresses", joinNames(good))}})
	}
	return out
}

// HostName judges the addresses that /etc/hosts assigns to the host's own name.
func HostName(host string, at []netip.Addr, node string, from Origin) record.Finding {
	f := record.Finding{ID: findingid.HostName, Node: node, Subject: "host name " + host, Verdict: record.Pass,
		Want: "an address that other nodes can reach"}
	texts := sliceutil.Map(at, netip.Addr.String)
	f.Got = joinNames(texts)
	switch {
	case host == "":
		f.Verdict, f.Subject, f.Got = record.Unknown, "host name", "not reported"
	case len(at) == 0:
		f.Verdict, f.Got, f.Want = record.NA, "not in the hosts file", ""
	case slices.ContainsFunc(at, netip.Addr.IsLoopback):
		f.Verdict = record.Warn
		f.Got += " (loopback); programs that announce this address are unreachable from other nodes"
		f.Remedy = "map the name to a network address in /etc/hosts, or announce an address (--advertise, --iface)"
		f.Evidence = []record.Evidence{from.evidence("", host+" → "+joinNames(texts))}
	}
	return f
}
