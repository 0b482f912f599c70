package judge

import (
	"fmt"
	"strings"

	"busbw/rdma"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// memberStates judges each member of an active port's bond as a link. A virtual function stays active without its uplinks.
func memberStates(p Port) (out []record.Finding) {
	if !p.isActive() {
		return nil
	}
	kind, whole, file := "member", "bond", "bonding_slave"
	if p.Bond.Uplinks {
		kind, whole, file = "uplink", "NIC", "operstate"
		if len(p.Bond.Members) > 1 {
			kind = "plane"
		}
	}
	for _, m := range p.Bond.Members {
		f := record.Finding{ID: findingid.RDMAPortState, Node: p.Node, Subject: p.Subject() + " " + kind + " " + m.Name, Device: p.device(),
			Verdict: record.Pass, Got: memberState(m), Want: "up",
			Evidence: []record.Evidence{{From: "/sys/class/net/" + m.Name + "/" + file, Value: memberState(m)}}}
		switch {
		case !m.Up:
			f.Verdict, f.Got = record.Fail, "down: the "+whole+" has lost this link's bandwidth"
			f.Remedy = "enable it (ip link set " + textfmt.ShellQuote(m.Name) + " up); if it stays down, check the cable and the switch port"
			if p.Bond.Failover {
				f.Verdict, f.Got = record.Warn, "down: the bond keeps its rate, but cannot fail over to this link"
			}
		case m.Backup && !p.Bond.Failover: // on two independent switches, that is by design
			f.Verdict, f.Got, f.Want = record.Warn, "up, but not in the bond's active aggregator: it carries no traffic", "active"
			f.Remedy = "compare the speed and the LACP settings of the members' switch ports"
		}
		out = append(out, f)
	}
	return out
}

func memberState(m rdma.Member) string {
	switch {
	case !m.Up:
		return "down"
	case m.Backup:
		return "backup"
	}
	return "up"
}

// describeMembers lists the members of a bond: "eth0 200 Gb/s, eth1 down".
func describeMembers(b rdma.Bond) string {
	var list []string
	for _, m := range b.Members {
		text := m.Name
		if m.Up && m.Gbps > 0 {
			text += fmt.Sprintf(" %s Gb/s", formatNumber(m.Gbps))
		}
		list = append(list, strings.TrimSuffix(text+" "+memberState(m), " up"))
	}
	return strings.Join(list, ", ")
}

// slowMember returns the slowest member of a bond if another is faster, and the rate of the fastest in Gb/s.
func slowMember(b rdma.Bond) (slow *rdma.Member, best float64) {
	for i, m := range b.Members {
		if m.Up && m.Gbps > 0 {
			best = max(best, m.Gbps)
			if slow == nil || m.Gbps < slow.Gbps {
				slow = &b.Members[i]
			}
		}
	}
	if slow == nil || slow.Gbps == best {
		return nil, best
	}
	return slow, best
}
