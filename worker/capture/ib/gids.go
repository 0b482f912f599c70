package ib

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/rdma"
	"busbw/reports/base/lazyregexp"
	"busbw/worker/capture/section"
	"busbw/worker/judge"
)

var (
	showGIDsRow = lazyregexp.New(`^\s*(\S+)\s+(\d{1,3})\s+(\d{1,3})\s+([0-9a-fA-F:.]{3,45})\s+(?:(\d+\.\d+\.\d+\.\d+)` +
		`\s+)?(?:RoCE )?[vV]?([12])\b(?:\s+(\S+))?`)
	devinfoGID = lazyregexp.New(`GID\[\s*(\d{1,3})\]:?\s*([0-9a-fA-F:.]{3,45})(?:\s*,\s*(.*))?$`)
	sysfsGID   = lazyregexp.New(`/?sys/class/infiniband/([\w.-]+)/ports/(\d{1,3})/(?:gids/(\d{1,3})` +
		`|gid_attrs/types/(\d{1,3}))[:=\s]\s*(\S.*)$`)
	layerLine = lazyregexp.New(`^\s*(?i:link)[A-Za-z _/]{0,37}\s*:\s*(.*)$`)
)

// gidTables collects GID tables from show_gids, sysfs and ibv_devinfo -v. An excerpt of ibv_devinfo may have only
// rows; an index that does not increase then starts the next table.
type gidTables struct {
	node string
	list []*judge.GIDs
	ib   map[*judge.GIDs]bool // tables of ports known to be InfiniBand
}

func (g *gidTables) table(subject string, from judge.Origin) *judge.GIDs {
	matches := func(t *judge.GIDs) bool { return t.Subject == subject }
	return findOrAdd(&g.list, matches, judge.GIDs{Origin: from, Node: g.node, Subject: subject, Chosen: -1})
}

// addGID appends a row unless its GID is zero.
func addGID(t *judge.GIDs, index int, addr, kind string) {
	a, err := netip.ParseAddr(strings.ToLower(addr))
	if err != nil || !a.Is6() || a.IsUnspecified() || len(t.Rows) >= 1024 {
		return
	}
	t.Rows = append(t.Rows, rdma.GID{Index: index, Raw: a.As16(), Addr: a.Unmap(), Type: gidType(kind)})
}

// gidType returns the kernel's name for a RoCE version.
func gidType(s string) string {
	s = strings.ToLower(s)
	switch {
	case strings.Contains(s, "v2") || s == "2":
		return "RoCE v2"
	case strings.Contains(s, "v1") || s == "1":
		return "IB/RoCE v1"
	}
	return ""
}

// ParseGIDs returns the GID tables of the RoCE ports in a section.
func ParseGIDs(s section.Section) []judge.GIDs {
	g := &gidTables{node: s.Node, ib: map[*judge.GIDs]bool{}}
	device, port, last, n := "", "1", 99999, 0
	chosen := indexSetting(s, "NCCL_IB_GID_INDEX")
	var cur *judge.GIDs
	layer := ""
	heads, firstUnder := 0, map[string]int{} // show_gids headers seen; a port repeated below a later one is another node's
	for _, l := range s.Lines {
		if m := deviceLine.FindStringSubmatch(l); m != nil {
			device, cur, layer = m[1]+m[2]+m[4], nil, ""
		}
		if m := portLine.FindStringSubmatch(l); m != nil {
			port, cur = m[1], nil
		}
		if m := layerLine.FindStringSubmatch(l); m != nil {
			layer = strings.ToLower(m[1])
		}
		switch {
		case devinfoGID.MatchString(l):
			m := devinfoGID.FindStringSubmatch(l)
			i := section.Int(m[1])
			if cur == nil || i <= last {
				subject := device + " port " + port
				if device == "" {
					n++
					subject = fmt.Sprintf("table %d", n)
				}
				cur = g.table(subject, "ibv_devinfo")
			}
			last = i
			g.ib[cur] = strings.HasPrefix(layer, "inf")
			addGID(cur, i, m[2], m[3])
		case sysfsGID.MatchString(l):
			m := sysfsGID.FindStringSubmatch(l)
			t := g.table(m[1]+" port "+m[2], judge.Origin("/sys/class/infiniband/"+m[1]+"/ports/"+m[2]))
			if m[3] != "" {
				i := section.Int(m[3])
				addGID(t, i, m[5], "")
				continue
			}
			i := section.Int(m[4])
			for k := range t.Rows {
				if t.Rows[k].Index == i {
					t.Rows[k].Type = gidType(m[5])
				}
			}
		case strings.Contains(l, "INDEX") && strings.HasPrefix(strings.TrimSpace(l), "DEV"):
			heads++
		case strings.Count(l, ":") > 1 && showGIDsRow.MatchString(l):
			m := showGIDsRow.FindStringSubmatch(l)
			i := section.Int(m[3])
			subject := m[1] + " port " + m[2]
			if under, ok := firstUnder[subject]; !ok {
				firstUnder[subject] = heads
			} else if under != heads {
				subject += fmt.Sprint(" of output ", heads)
			}
			addGID(g.table(subject, "show_gids"), i, m[4], m[6])
		}
	}
	var out []judge.GIDs
	for _, t := range g.list {
		// Rows without a RoCE version and without an IPv4 address belong to an InfiniBand port.
		for _, r := range t.Rows {
			t.Ethernet = t.Ethernet || r.Type != "" && r.Version() == 2 || r.Addr.Is4()
		}
		t.Ethernet = t.Ethernet && !g.ib[t]
		if !t.Ethernet || len(t.Rows) == 0 {
			continue
		}
		t.Chosen, t.Setting = chosen, func(v ncclenv.Checked) string { return s.Setting(v.Name()) }
		out = append(out, *t)
	}
	return out
}

// indexSetting returns the table index that an NCCL variable selects, or -1 if it selects none.
func indexSetting(s section.Section, name string) int {
	index, err := strconv.ParseUint(s.Setting(name), 10, 16)
	if err != nil {
		return -1
	}
	return int(index)
}
