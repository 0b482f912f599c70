package logs

import (
	"net/netip"
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/hardware/findingid"
	"busbw/reports/imports/nccllog"
	"busbw/reports/record"
	"busbw/worker/capture/section"
	"busbw/worker/judge"
)

var (
	interfaceHeader = lazyregexp.New(`^(?:\d+:\s+)?([a-zA-Z][\w.@-]{0,31}?)(?:@\S+)?:?\s+(?:Link encap|flags=|<[A-Z_,]+>|mtu\b)`)
	inetAddress     = lazyregexp.New(`\binet6? (?:addr: ?)?([0-9a-fA-F:.]+)`)
	connectFailed   = lazyregexp.New(`connect(?:\(\))? to ([0-9a-fA-F:.]+) failed:? (.*)$`)
	rankAndSize     = lazyregexp.New(`\(?rank=(\d+), ?size=(\d+)`)
	hostsLine       = lazyregexp.New(`^\s*(127\.\d+\.\d+\.\d+|::1)\s+(\S.*)$`)
)

func checkAddresses(s section.Section) []record.Finding {
	var as []nccllog.Address
	owner := map[string]string{} // address → interface, from ifconfig or ip addr
	iface := ""
	var out []record.Finding
	for _, l := range s.Lines {
		for _, a := range nccllog.ParseAddresses(l) {
			if !slices.Contains(as, a) && len(as) < section.MaxItems {
				as = append(as, a)
			}
		}
		if m := interfaceHeader.FindStringSubmatch(l); m != nil {
			iface = m[1]
		}
		if m := inetAddress.FindStringSubmatch(l); m != nil && iface != "" && len(owner) < 4096 {
			owner[m[1]] = iface
		}
		if m := connectFailed.FindStringSubmatch(l); m != nil {
			a, err := netip.ParseAddr(m[1])
			if name := owner[m[1]]; err == nil && name != "" {
				out = append(out, judge.Interfaces([]nccllog.Address{{Iface: name, Addr: a}}, s.Node, "interfaces")...)
				f := &out[len(out)-1]
				f.Evidence = append(f.Evidence, record.Evidence{From: "message", Value: section.Shorten(l)})
				if others := otherInterfaces(owner, name); f.Verdict == record.Fail && others != "" {
					f.Remedy = "select the right interface (NCCL_SOCKET_IFNAME; MPI: --mca btl_tcp_if_include); this node has " + others
				}
			}
		}
	}
	if len(as) > 0 {
		out = append(judge.Interfaces(as, s.Node, "NCCL log"), out...)
	}
	return append(out, checkLoopbackPeer(s)...)
}

// otherInterfaces lists up to four routable interfaces other than bad, sorted by name.
func otherInterfaces(owner map[string]string, bad string) string {
	var names []string
	for addr, name := range owner {
		a, err := netip.ParseAddr(addr)
		if err == nil && name != bad && !a.IsLoopback() && !a.IsLinkLocalUnicast() {
			names = append(names, name+" "+addr)
		}
	}
	slices.Sort(names)
	return strings.Join(names[:min(4, len(names))], ", ")
}

// checkLoopbackPeer finds a rank that tried to reach a peer at a loopback address. The earliest such line is the
// cause of all later failures.
func checkLoopbackPeer(s section.Section) []record.Finding {
	for i, l := range s.Lines {
		if !strings.Contains(l, "remote=") {
			continue
		}
		d, ok := nccllog.Diagnose(l)
		if !ok || d.ID != findingid.RendezvousLoopback {
			continue
		}
		f := record.Finding{ID: d.ID, Node: s.Node, Subject: "announced address", Verdict: d.Verdict,
			Got: d.Object + ": " + d.What, Want: "an address that other nodes can reach", Remedy: d.Remedy,
			Evidence: []record.Evidence{{From: "message", Value: section.Shorten(l)}}}
		for _, near := range s.Lines[i:min(i+3, len(s.Lines))] {
			if r := rankAndSize.FindStringSubmatch(near); r != nil {
				f.Got += " (rank " + r[1] + " of " + r[2] + ")"
				f.Evidence = append(f.Evidence, record.Evidence{From: "message", Value: section.Shorten(near)})
				break
			}
		}
		return []record.Finding{f}
	}
	return nil
}

// CheckHostsFile finds host names that /etc/hosts maps to a loopback address.
func CheckHostsFile(s section.Section) []record.Finding {
	var out []record.Finding
	for _, l := range s.Lines {
		m := hostsLine.FindStringSubmatch(l)
		if m == nil {
			continue
		}
		text, _, _ := strings.Cut(m[2], "#")
		for _, name := range strings.Fields(text) {
			if !strings.HasPrefix(name, "localhost") && !strings.HasPrefix(name, "ip6-") && len(out) < 32 {
				a, err := netip.ParseAddr(m[1])
				if err == nil {
					out = append(out, judge.HostName(name, []netip.Addr{a}, s.Node, "hosts file"))
				}
				break
			}
		}
	}
	return out
}
