package judge

import (
	"fmt"

	"busbw/collectives/ncclenv"
	"busbw/rdma"
	"busbw/reports/hardware/findingid"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
)

// GIDs is the GID table of a port, without its empty entries.
type GIDs struct {
	Origin
	Node, Subject string
	Device        record.Device
	Ethernet      bool
	Rows          []rdma.GID
	Chosen        int                          // the job's NCCL_IB_GID_INDEX; −1 if unknown
	Setting       func(ncclenv.Checked) string // returns the job's value of an NCCL variable, or ""; may be nil
}

// entry returns the GID at an index.
func (t GIDs) entry(index int) (rdma.GID, bool) {
	for _, g := range t.Rows {
		if g.Index == index {
			return g, true
		}
	}
	return rdma.GID{}, false
}

// Best returns the GID that queue pairs should use: preferably RoCE v2, IPv4 and routable.
func (t GIDs) Best() (rdma.GID, error) {
	s, _, err := rdma.ParseSettings(nil)
	if err != nil {
		return rdma.GID{}, err
	}
	layer := naming.InfiniBand
	if t.Ethernet {
		layer = naming.Ethernet
	}
	return rdma.PickGID(t.Subject, rdma.Port{LinkLayer: layer, GIDs: t.Rows}, s)
}

// GIDTable judges the best GID of a port, and the entry that NCCL uses.
func GIDTable(t GIDs) []record.Finding {
	f := record.Finding{ID: findingid.RDMAGID, Node: t.Node, Subject: t.Subject, Verdict: record.Pass}
	if !t.Ethernet {
		f.Verdict, f.Got = record.NA, "InfiniBand routes by LID"
		return []record.Finding{f}
	}
	f.Want = "a RoCE v2 GID with an IPv4 or global IPv6 address"
	best, err := t.Best()
	if err != nil {
		f.Verdict, f.Got = record.Fail, "no GID: the network interface has no address"
		f.Remedy = "assign an address to the port's interface and bring it up" + orOtherPorts
		return []record.Finding{f}
	}
	f.Got = "index " + best.String()
	f.Evidence = append(f.Evidence, t.evidence(fmt.Sprintf("gids/%d", best.Index), best.String()))
	switch {
	case best.Addr.IsLinkLocalUnicast():
		f.Verdict = record.Warn
		f.Got += ": link-local, not routable"
		f.Remedy = "assign an IPv4 address to the interface; link-local GIDs reach only the local segment" + orOtherPorts
	case best.Version() == 1:
		f.Verdict = record.Warn
		f.Got += ": RoCE v1, not routable"
		f.Remedy = "switch the interface to RoCE v2 (cma_roce_mode, or the driver's configuration)"
	case best.Version() == 0:
		f.Verdict = record.Unknown
		f.Got += "; the table has no RoCE versions"
	}
	out := []record.Finding{f}
	if t.Chosen >= 0 {
		return append(out, t.judgeChosen(best))
	}
	if f.Verdict == record.Pass {
		out = append(out, t.judgeAutomatic(best)...)
	}
	return out
}

// orOtherPorts extends the remedy for a port without an address, which may not be meant to carry data.
const orOtherPorts = "; if other ports carry the data, name them in NCCL_IB_HCA"

// judgeAutomatic warns if NCCL selects an unroutable entry although best is routable. It does not fail, because a
// job's environment may correct that.
func (t GIDs) judgeAutomatic(best rdma.GID) []record.Finding {
	family := ncclenv.CheckedAddrFamily.Name()
	values := map[string]string{}
	if t.Setting != nil {
		for _, v := range []ncclenv.Checked{ncclenv.CheckedAddrFamily, ncclenv.CheckedAddrRange, ncclenv.CheckedRoCEVersion} {
			values[v.Name()] = t.Setting(v)
		}
	}
	selected := func() (index int, routable bool) {
		index = rdma.NCCLGIDIndex(t.Rows, ncclenv.From(values).IB)
		g, ok := t.entry(index)
		return index, ok && !g.Addr.IsLinkLocalUnicast() && g.Version() != 1
	}
	index, routable := selected()
	if routable {
		return nil
	}
	got := fmt.Sprintf("NCCL selects index %d, which has no address in this table", index)
	if g, ok := t.entry(index); ok {
		got = fmt.Sprintf("NCCL selects index %s, which is not routable", g)
	}
	values[family] = "AF_INET6"
	if best.Addr.Unmap().Is4() {
		values[family] = "AF_INET"
	}
	setting := family + "=" + values[family]
	if _, routable = selected(); !routable {
		setting = fmt.Sprintf("NCCL_IB_GID_INDEX=%d", best.Index)
	}
	return []record.Finding{{ID: findingid.RDMAGIDIndex, Node: t.Node, Subject: t.Subject, Verdict: record.Warn,
		Got: got, Want: "index " + best.String(), Remedy: "set " + setting + " in /etc/nccl.conf or for every job",
		Evidence: []record.Evidence{t.evidence(fmt.Sprintf("gids/%d", best.Index), best.String())}}}
}

// judgeChosen judges the entry at t.Chosen.
func (t GIDs) judgeChosen(best rdma.GID) record.Finding {
	f := record.Finding{ID: findingid.RDMAGIDIndex, Node: t.Node, Subject: t.Subject, Verdict: record.Pass,
		Want: "index " + best.String()}
	f.Evidence = []record.Evidence{{From: "NCCL_IB_GID_INDEX", Value: fmt.Sprint(t.Chosen)}}
	f.Remedy = fmt.Sprintf("leave NCCL_IB_GID_INDEX unset, or set it to %d on this node", best.Index)
	g, ok := t.entry(t.Chosen)
	f.Got = "index " + g.String()
	switch {
	case !ok:
		f.Verdict, f.Got = record.Fail, fmt.Sprintf("index %d is empty", t.Chosen)
	case g.Addr.IsLinkLocalUnicast() && !best.Addr.IsLinkLocalUnicast():
		f.Verdict = record.Fail
		f.Got += ": link-local and not routable, so queue pairs between subnets time out"
	case g.Version() == 1 && best.Version() == 2:
		f.Verdict = record.Fail
		f.Got += ": RoCE v1, which works only within one segment"
	default:
		f.Remedy = ""
	}
	return f
}

// GIDAgreement compares the best GID index of several ports. One NCCL_IB_GID_INDEX for all nodes works only if they
// agree.
func GIDAgreement(tables []GIDs) []record.Finding {
	index, differ, chosen := -1, false, -1
	f := record.Finding{ID: findingid.RDMAGIDEqual, Subject: "GID rows of all ports", Verdict: record.Pass,
		Want: "the same index on all ports"}
	for _, t := range tables {
		best, err := t.Best()
		if !t.Ethernet || err != nil || best.Addr.IsLinkLocalUnicast() { // GIDTable reports that port
			continue
		}
		chosen = max(chosen, t.Chosen)
		differ = differ || index >= 0 && best.Index != index
		index = best.Index
		f.Evidence = append(f.Evidence, record.Evidence{From: t.Node + " " + t.Subject, Value: "index " + best.String()})
	}
	if len(f.Evidence) < 2 {
		return nil
	}
	f.Got = fmt.Sprintf("index %d", index)
	if differ {
		f.Verdict, f.Got = record.Warn, "the best GID index differs between ports"
		f.Remedy = "leave NCCL_IB_GID_INDEX unset, so that each node selects its own; no single index fits all ports"
		if chosen >= 0 {
			f.Verdict = record.Fail
		}
	}
	return []record.Finding{f}
}
