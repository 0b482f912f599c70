package ib

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/hardware/findingid"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
	"busbw/worker/capture/section"
	"busbw/worker/judge"
)

var (
	// ibdev2netdevLine matches "mlx5_0 port 1 ==> ib0 (Up)". With -v the line also has the PCI address, type and
	// firmware.
	ibdev2netdevLine = lazyregexp.New(`^\s*(?:[0-9a-f]{4}:[0-9a-f:.]+\s+)?([\w-]+)(?:\s+\((MT\d+)?.*\).*)?\s+port` +
		`\s+(\d{1,3})\s+(?:\(([\w ]+)\)\s+)?==>\s+([\w.@-]+)\s+\((Up|Down)\)`)
	// ipRoute matches "10.0.0.0/24 dev eth0 proto kernel scope link src 10.0.0.5 metric 100".
	ipRoute      = lazyregexp.New(`^\s*(\d+\.\d+\.\d+\.\d+/\d{1,2}) dev ([\w.@-]+)\b(?:.*\bmetric (\d+))?`)
	routeTable   = lazyregexp.New(` table (\S+)`)
	defaultRoute = lazyregexp.New(`^\s*default via [\d.]+ dev `)
)

// linkLayerOf infers the link layer from the name of a network interface.
func linkLayerOf(iface string) string {
	if strings.HasPrefix(iface, "ib") && !strings.HasPrefix(iface, "ibmveth") {
		return naming.InfiniBand
	}
	return naming.Ethernet
}

// ParseNetdevs parses the output of ibdev2netdev.
func ParseNetdevs(s section.Section) []judge.Netdev {
	var all []judge.Netdev
	for _, l := range s.Lines {
		if !strings.Contains(l, "==>") {
			continue
		}
		if m := ibdev2netdevLine.FindStringSubmatch(l); m != nil && len(all) < section.MaxItems && !naming.IsPlaneDevice(m[1]) {
			all = append(all, judge.Netdev{Origin: "ibdev2netdev", Node: s.Node, Device: m[1], Num: section.Int(m[3]),
				Iface: m[5], Up: m[6] == "Up", Layer: linkLayerOf(m[5]), Line: section.Shorten(l)})
		}
	}
	return all
}

// CheckRoutes checks the output of ip route.
func CheckRoutes(s section.Section) []record.Finding {
	var all []judge.Route
	for _, l := range s.Lines {
		m := ipRoute.FindStringSubmatch(l)
		if m == nil || len(all) == section.MaxItems {
			continue
		}
		if net, err := netip.ParsePrefix(m[1]); err == nil && net.Bits() < 32 {
			name := net.Masked().String()
			if t := routeTable.FindStringSubmatch(l); t != nil && t[1] != "main" { // routing rules choose between tables
				name += " in table " + t[1]
			}
			all = append(all, judge.Route{Net: name, Iface: m[2], Metric: cmp.Or(m[3], "0"),
				Down: strings.Contains(l, "linkdown"), Line: section.Shorten(l)})
		}
	}
	if _, m := s.Grep(defaultRoute); all == nil && m == nil {
		return nil
	}
	out := judge.Routes(all, "ip route", s.Node)
	first := map[string]string{} // first interface of each network
	for _, r := range all {
		first[r.Net] = cmp.Or(first[r.Net], r.Iface)
		if out[0].Verdict == record.Pass && first[r.Net] != r.Iface {
			out[0].Got = r.Net + " is routed through both " + first[r.Net] + " and " + r.Iface +
				": the lower metric selects one interface for all its traffic"
			break
		}
	}
	return out
}

// ipLink matches the first line of an interface in the output of ip link and ip addr.
var ipLink = lazyregexp.New(`^\d{1,6}: ([\w.-]{1,32})(?:@\S+)?: <([A-Z0-9_,-]*)> mtu (\d{1,6}) `)

// ParseMTUs returns "name MTU" for each interface that has a link, except for virtual ones.
func ParseMTUs(s section.Section) (all []string) {
	for _, l := range s.Lines {
		m := ipLink.FindStringSubmatch(l)
		if m == nil || !slices.Contains(strings.Split(m[2], ","), "LOWER_UP") ||
			slices.ContainsFunc([]string{"lo", "docker", "veth", "virbr", "cali", "cni", "flannel", "tun", "br-", "lxc", "cilium"},
				func(inside string) bool { return strings.HasPrefix(m[1], inside) }) {
			continue
		}
		if len(all) < 256 {
			all = append(all, m[1]+" "+m[3])
		}
	}
	return all
}

// CheckMTUs lists the MTUs of a node's interfaces. They are compared between nodes as facts.
func CheckMTUs(s section.Section) []record.Finding {
	all := ParseMTUs(s)
	if all == nil {
		return nil
	}
	return []record.Finding{{ID: findingid.NetdevMTU, Node: s.Node, Subject: "network interfaces", Verdict: record.Pass,
		Got: fmt.Sprintf("MTU in bytes: %s", strings.Join(all, ", "))}}
}
