package cables

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"busbw/rdma/ibdiag"
	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// Cable connects a NIC's port to a switch.
type Cable struct {
	Node     string // host name
	Device   string // "mlx5_0", or a network interface
	Port     int
	PCI      string // "" if the node did not report it
	GPU      string // index of the first GPU that uses the NIC; "" if none or unknown
	Rail     int    // index of the rail; -1 if the NIC serves no GPU
	Leaf     string // name of the switch
	LeafPort string // port of the switch
	Rate     string // as printed by the fabric's tools: "4xHDR", "4X 53.125 Gbps"

	Kind, Length, Serial string // of the cable; "" if unknown

	added   []addedCell // in the columns that a user has added to the map
	guid    string      // identifies the NIC in its node's topology
	could   string      // the higher speed or width that both ends have enabled, according to iblinkinfo
	lldp    bool        // reported by a switch's LLDP
	unnamed bool        // the fabric's description identifies no node and NIC
}

// Limits of a map. A row with all columns has about 130 bytes.
const (
	MaxCables    = 1 << 18
	MaxFileBytes = 64 << 20
)

// Join gives each cable the node's own name for its NIC, and the NIC's PCI address, GPU and rail. It sorts the
// cables by node and device. Nodes without a topology keep the fabric's names, and their rails are numbered in the
// order of their devices.
func Join(cables []Cable, nodes []record.Topology) []Cable {
	type place struct {
		node *record.Topology
		nic  int
	}
	byGUID, byName := map[string]place{}, map[string]place{}
	for i := range nodes {
		t := &nodes[i]
		for k, n := range t.NICs {
			p := place{t, k}
			if n.GUID != "" {
				byGUID[ibdiag.NormalizeGUID(n.GUID)] = p
			}
			byName[t.Node+" "+n.Name] = p
			for _, dev := range n.Netdev {
				byName[t.Node+" "+dev] = p
			}
		}
	}
	out, nameOf := slices.Clone(cables), NodeNames(nodes)
	withGPUs := map[string]bool{} // nodes that reported a NIC of the map and have GPUs
	for i := range out {
		c := &out[i]
		c.Rail = -1
		p, ok := byGUID[c.guid]
		if !ok || c.guid == "" {
			p, ok = byName[nameOf(c.Node)+" "+c.Device]
		}
		if !ok {
			c.Node = nameOf(c.Node)
			continue
		}
		n := p.node.NICs[p.nic]
		c.Node, c.Device, c.PCI, c.unnamed = p.node.Node, n.Name, n.PCI, false
		withGPUs[shortHost(c.Node)] = len(p.node.GPUs) > 0
		if rail, gpu := railOf(p.node, p.nic); rail >= 0 {
			c.Rail, c.GPU = rail, strconv.Itoa(gpu)
		}
	}
	slices.SortStableFunc(out, func(a, b Cable) int {
		return cmp.Or(textfmt.CompareNatural(a.Node, b.Node), textfmt.CompareNatural(a.Device, b.Device), a.Port-b.Port)
	})
	have := newPortLists(out)
	for i := range out {
		if c := &out[i]; !c.unnamed && !withGPUs[shortHost(c.Node)] {
			c.Rail = have.rail(*c)
		}
	}
	return out
}

// railOf returns a NIC's index among the NICs that are some GPU's first choice, and that GPU. Both are -1 for other
// NICs.
func railOf(t *record.Topology, nic int) (rail, gpu int) {
	first := map[int]int{} // NIC → its first GPU
	for _, u := range t.Use {
		if len(u.NICs) > 0 {
			if g, ok := first[u.NICs[0]]; !ok || u.GPU < g {
				first[u.NICs[0]] = u.GPU
			}
		}
	}
	gpu, ok := first[nic]
	if !ok {
		return -1, -1
	}
	for _, g := range first {
		if g < gpu {
			rail++
		}
	}
	return rail, gpu
}

// shortHost returns a host name without its domain, or an address as it is.
func shortHost(s string) string {
	if strings.Trim(s, "0123456789.") == "" {
		return s
	}
	s, _, _ = strings.Cut(strings.ToLower(s), ".")
	return s
}

var (
	// moduleDevice matches the line that names the device of mlxlink -m, mlxcables or ethtool -m.
	moduleDevice = lazyregexp.New(`(?:mlxlink\b.*?-d\s+|ethtool\s+-m\s+|^\s*Device\s*:\s*)([\w./:-]+)`)
	moduleLine   = lazyregexp.New(`^\s*([A-Z][\w ()\[\]/,.-]{2,60}?)\s*:\s*(.+?)\s*$`)
)

// ByDevice finds the cables of a map by node and device.
type ByDevice map[[2]string]*Cable

// Index returns the index of cables. It points into the slice.
func Index(cables []Cable) ByDevice {
	index := ByDevice{}
	for i, c := range cables {
		index[[2]string{shortHost(c.Node), c.Device}] = &cables[i]
	}
	return index
}

// AddModules adds the type, length and serial number of a node's cables from the output of mlxlink -m or ethtool
// -m. Each output must follow its command. It reports whether the text names a device.
func (index ByDevice) AddModules(node, text string) (found bool) {
	var cur *Cable
	for l := range strings.Lines(text) {
		if m := moduleDevice.FindStringSubmatch(l); m != nil {
			cur, found = index[[2]string{shortHost(node), m[1]}], true
		}
		if cur == nil {
			continue
		}
		m := moduleLine.FindStringSubmatch(strings.TrimRight(l, "\r\n"))
		if m == nil {
			continue
		}
		switch name := strings.ToLower(m[1]); {
		case name == "cable type", name == "transmitter technology", name == "cable technology" && cur.Kind == "":
			cur.Kind = m[2]
		case name == "cable length [m]":
			cur.Length = m[2] + " m"
		case strings.HasPrefix(name, "length (") && m[2] != "0m" && m[2] != "0km":
			cur.Length = m[2]
		case name == "vendor serial number", name == "vendor sn":
			cur.Serial = m[2]
		}
	}
	return found
}

// nodeEnd identifies a node's port. An edited map may omit the number of a device's first port.
func (c Cable) nodeEnd() string {
	return fmt.Sprintf("%s %s %d", shortHost(c.Node), c.Device, max(c.Port, 1))
}

func (c Cable) hasSwitchEndOf(other Cable) bool {
	return c.Leaf == other.Leaf && c.LeafPort == other.LeafPort
}

func (c Cable) replaces(old Cable) bool {
	return old.Serial != "" && c.Serial != "" && old.Serial != c.Serial
}

func byNodeEnd(cables []Cable) map[string]Cable {
	index := map[string]Cable{}
	for _, c := range cables {
		index[c.nodeEnd()] = c
	}
	return index
}

// Keep returns now, with the values that only before has: those of each NIC and of added columns, and those of each cable
// whose two ends are unchanged. hasNews reports whether now says something new about such a cable or NIC, apart from its rate.
func Keep(before, now []Cable) (kept []Cable, hasNews bool) {
	was := byNodeEnd(before)
	for _, c := range now {
		old, known := was[c.nodeEnd()]
		if c.added == nil {
			c.added = old.added
		}
		if known && c.PCI == "" && old.PCI != "" { // without its node's topology, a rail is a guess
			c.PCI, c.GPU, c.Rail = old.PCI, old.GPU, old.Rail
		}
		if known && c.hasSwitchEndOf(old) && !c.replaces(old) {
			c.Rate, c.Kind = cmp.Or(c.Rate, old.Rate), cmp.Or(c.Kind, old.Kind)
			c.Length, c.Serial = cmp.Or(c.Length, old.Length), cmp.Or(c.Serial, old.Serial)
			isSameCable := c.Kind == old.Kind && c.Length == old.Length && c.Serial == old.Serial
			hasNews = hasNews || c.PCI != old.PCI || !isSameCable
		}
		kept = append(kept, c)
	}
	return kept, hasNews
}

// Change describes a port whose cable differs from the previous map.
type Change struct {
	Node string
	What string
}

// Diff compares two maps. A cable with a new serial number also counts as a change, because it should be measured.
func Diff(before, now []Cable) []Change {
	was := byNodeEnd(before)
	var out []Change
	for _, c := range now {
		name := c.Node + " " + c.Device
		switch b, ok := was[c.nodeEnd()]; {
		case !ok:
			out = append(out, Change{c.Node, fmt.Sprintf("%s is new, on %s port %s", name, c.Leaf, c.LeafPort)})
		case !b.hasSwitchEndOf(c):
			out = append(out, Change{c.Node,
				fmt.Sprintf("%s moved from %s port %s to %s port %s", name, b.Leaf, b.LeafPort, c.Leaf, c.LeafPort)})
		case c.replaces(b):
			out = append(out, Change{c.Node, fmt.Sprintf("%s has a new cable: %s, was %s", name, c.Serial, b.Serial)})
		case b.Rate != "" && c.Rate != "" && !sameRate(b.Rate, c.Rate):
			out = append(out, Change{c.Node, fmt.Sprintf("%s runs at %s, was %s", name, c.Rate, b.Rate)})
		}
		delete(was, c.nodeEnd())
	}
	for _, b := range before {
		if _, gone := was[b.nodeEnd()]; gone {
			out = append(out, Change{b.Node, fmt.Sprintf("%s %s is gone; it was on %s port %s", b.Node, b.Device, b.Leaf, b.LeafPort)})
		}
	}
	return out
}

// ChangedNodes returns the distinct nodes of changes.
func ChangedNodes(changes []Change) []string {
	return sliceutil.Distinct(sliceutil.Map(changes, func(c Change) string { return c.Node }))
}
