package cables

import (
	"cmp"
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/textfmt"
)

var (
	// switchPrompt matches "leaf1#show lldp …", "admin@leaf1:~$ sudo lldpctl" and "<leaf1>display lldp …".
	switchPrompt = lazyregexp.New(`^\s*(?:[\w.-]+@|<|\[[~*]?)?([A-Za-z][\w.-]*)(?:[:(][^#$>]*)?[#$>\]] ?(?:sudo |net ` +
		`|nv )?(?:(?:sh|dis)\w* .*)?lldp`)
	// frontPort matches the data ports of Cumulus, SONiC, Arista and NX-OS, and those of H3C, Huawei and Junos.
	frontPort = lazyregexp.New(`^(?:swp|etp|Ethernet|Eth?)\d[\w/]*$|^(?:(?:[\dA-LN-Z][\w-]*)?(?:GE|GigE` +
		`|GigabitEthernet)|et-|xe-|ge-)\d+/[\d/:]+(?:\.0)?$`)
	// otherPort matches the port names of other switches.
	otherPort = lazyregexp.New(`^(?:(?:Port |Management)?\d+|[\w-]*\d/\d[\d/:]*)$`)
	// hostPort matches a Linux interface, alone or as lldpad describes it.
	hostPort = lazyregexp.New(`^(?:Interface +\d+ as )?([a-z][a-zP_]*\d[\w.]*)$`)
	anyMAC   = lazyregexp.New(`^(?:(?:\w\w:){5}\w\w|(?:[0-9a-f]{4}[.-]){2}[0-9a-f]{4})$`)
)

// isSwitchView reports whether the neighbors were listed on a switch.
func isSwitchView(all []neighbor) bool {
	return slices.ContainsFunc(all, func(n neighbor) bool { return frontPort.MatchString(n.iface) })
}

// ParseSwitchLLDP parses the LLDP neighbors that switches print. A switch is named by the prompt above its output,
// or else by leaf. Management ports and inter-switch links are ignored. It reads the output of these commands:
//
//   - Cumulus: lldpctl, net show lldp, nv show interface lldp
//   - SONiC: show lldp neighbors, show lldp table
//   - Arista and NX-OS: show lldp neighbors, also with detail
//   - Junos: show lldp neighbors
//   - H3C: display lldp neighbor-information list or verbose
//   - Huawei: display lldp neighbor
func ParseSwitchLLDP(leaf, text string) (out []Cable) {
	begin, at := 0, 0
	for l := range strings.Lines(text) {
		if m := switchPrompt.FindStringSubmatch(l); m != nil {
			out = append(out, parseSwitch(leaf, text[begin:at])...)
			begin = at
			if !isDefaultName(m[1]) {
				leaf = m[1]
			}
		}
		at += len(l)
	}
	return append(out, parseSwitch(leaf, text[begin:])...)
}

// isDefaultName reports whether a switch or node still has its factory name.
func isDefaultName(name string) bool {
	return slices.Contains([]string{"localhost", "sonic", "cumulus", "switch", "h3c", "huawei"}, shortHost(name))
}

func parseSwitch(leaf, text string) (out []Cable) {
	lines := splitLines(text)
	for _, n := range slices.Concat(parseLinuxNeighbors(text), parseWideTable(lines), parseTightTable(lines),
		parseNexusTable(lines), parseDetails(lines)) {
		if !frontPort.MatchString(n.iface) || n.name+n.chassis+n.port == "" || n.isSwitch() || len(out) > MaxCables {
			continue
		}
		c := Cable{Node: strings.Join(strings.Fields(cmp.Or(n.name, n.chassis, "unknown")), "_"), Port: 1, Leaf: leaf,
			LeafPort: n.iface, Device: n.device(), lldp: true}
		if rest, ok := strings.CutPrefix(c.LeafPort, "Et"); ok && textfmt.LeadingDigits(rest) > 0 { // the full name, as nodes receive it
			c.LeafPort = "Ethernet" + rest
		} else if rest, ok := strings.CutPrefix(c.LeafPort, "Eth"); ok && textfmt.LeadingDigits(rest) > 0 && n.nexus {
			c.LeafPort = "Ethernet" + rest
		}
		c.unnamed = c.Device == "" || n.name == "" || anyMAC.MatchString(n.name) || isDefaultName(n.name)
		out = append(out, c)
	}
	return out
}

func (n neighbor) isSwitch() bool {
	port := n.port
	if port == "" || anyMAC.MatchString(port) {
		port = n.descr
	}
	return frontPort.MatchString(port) || otherPort.MatchString(port)
}

// device returns the interface of a neighbor that is a node, or "".
func (n neighbor) device() string {
	for _, s := range []string{n.port, n.descr} {
		if m := hostPort.FindStringSubmatch(s); m != nil && !anyMAC.MatchString(s) {
			return m[1]
		}
	}
	return ""
}

// Merge adds the cables from ParseSwitchLLDP to those known from the nodes' side. Each cable appears once, and
// nodes and switches keep the names that they have in known.
func Merge(known, fromSwitches []Cable) []Cable {
	type nic struct{ node, device string }
	nodes, leaves := map[string]string{}, map[string]string{} // full names by short name
	leafOf := map[nic]string{}
	taken := map[switchPort]bool{}
	for _, c := range known {
		nodes[shortHost(c.Node)], leaves[shortHost(c.Leaf)] = c.Node, c.Leaf
		leafOf[nic{shortHost(c.Node), c.Device}], taken[switchPort{c.Leaf, c.LeafPort}] = c.Leaf, true
	}
	knownAs := map[string]string{}
	switches := map[string]bool{}
	sameName := map[nic]int{}
	fromSwitches = onePerPort(fromSwitches)
	for _, c := range fromSwitches {
		knownAs[c.Leaf] = cmp.Or(knownAs[c.Leaf], leaves[shortHost(c.Leaf)], leafOf[nic{shortHost(c.Node), c.Device}])
		switches[shortHost(c.Leaf)] = true
		sameName[nic{c.Node, c.Device}]++
	}
	out := slices.Clone(known)
	for _, c := range fromSwitches {
		c.Leaf = cmp.Or(knownAs[c.Leaf], c.Leaf)
		if switches[shortHost(c.Node)] || taken[switchPort{c.Leaf, c.LeafPort}] || leafOf[nic{shortHost(c.Node), c.Device}] != "" {
			continue
		}
		if c.unnamed || sameName[nic{c.Node, c.Device}] > 1 {
			c.unnamed, c.Device = true, cmp.Or(c.Device, "adapter")+"@"+c.Leaf+"/"+c.LeafPort
		}
		c.Node = cmp.Or(nodes[shortHost(c.Node)], c.Node)
		out = append(out, c)
	}
	return out
}

// onePerPort keeps the most informative neighbor of each switch port. A NIC's firmware may send LLDP as well as its
// host.
func onePerPort(fromSwitches []Cable) (out []Cable) {
	at := map[switchPort]int{}
	for _, c := range fromSwitches {
		port := switchPort{c.Leaf, c.LeafPort}
		if i, had := at[port]; !had {
			at[port], out = len(out), append(out, c)
		} else if was := out[i]; was.unnamed && (!c.unnamed || was.Node == "unknown" || anyMAC.MatchString(was.Node)) {
			out[i] = c
		}
	}
	return out
}

var (
	tableHead = lazyregexp.New(`^\s*(?:LocalPort|Interface|Port)\s.*(?:Remote ?Host|RemoteDevice|Neighbor Device ID)`)
	// The tables of H3C, Junos and NX-OS may have only one space between columns.
	tightHead  = lazyregexp.New(`^\s*(?:System Name +)?Local Interface .*Chassis I[Dd]`)
	tightName  = lazyregexp.New(`\S+ \S+`)
	restOfName = lazyregexp.New(`^[\w.-]+\s*$`) // continues a name that fills its column
	nexusHead  = lazyregexp.New(`^\s*Device ID +Local Intf +Hold-time`)
	nexusRow   = lazyregexp.New(`^\s*(\S*?) *(Eth\d[\d/]*) +\d+ +(?:[A-Z]+ +)?(\S+)\s*$`)
	// detailPort matches the start of a port's details on Arista, Huawei and H3C.
	detailPort = lazyregexp.New(`^\s*(?:Interface (\S+) detected \d+ LLDP neighbor|(\S+) has \d+ neighbor` +
		`|LLDP neighbor-information of port \d+\[(\S+)\])`)
	detailField = lazyregexp.New(`^[\s-]*(Chassis (?:ID|id)|(?:Local )?Port (?:ID|id)|Port [Dd]escription` +
		`|System [Nn]ame)\s*: ?"?(.*?)"?\s*$`)
)

// cell is a text between wide gaps, and its column in the line.
type cell struct {
	text string
	at   int
}

func splitCells(line string) (out []cell) {
	const most = 32
	at := 0
	for part := range strings.SplitSeq(strings.ReplaceAll(line, "\t", "  "), "  ") {
		if text := strings.TrimSpace(part); text != "" && len(out) < most {
			out = append(out, cell{text, at + strings.Index(part, text)})
		}
		at += len(part) + 2
	}
	return out
}

// parseWideTable parses the neighbor tables of Cumulus, SONiC and Arista.
func parseWideTable(lines []string) (out []neighbor) {
	var head []cell
	for _, l := range lines {
		switch {
		case tableHead.MatchString(l):
			head = splitCells(l)
		case head == nil:
		case l == "" || strings.ContainsAny(strings.SplitN(l, " ", 2)[0], "#$>"): // the next prompt
			head = nil
		default:
			out = append(out, parseRow(head, splitCells(l)))
		}
	}
	return out
}

// parseRow assigns cells to columns by their order or, if some are empty, by their position.
func parseRow(head, row []cell) (n neighbor) {
	gapped := len(row) > 1 && slices.ContainsFunc(row[:len(row)-1],
		func(c cell) bool { return c.at == head[len(head)-1].at }) // the last column contains gaps
	for i, c := range row {
		rest := row[i:]
		if len(row) != len(head) || gapped {
			i = slices.IndexFunc(head, func(h cell) bool { return c.at < h.at+len(h.text) && h.at < c.at+len(c.text) })
		}
		if i < 0 || isPlaceholder(c.text) {
			continue
		}
		switch strings.ReplaceAll(head[i].text, " ", "") {
		case "LocalPort", "Interface", "Port", "LocalInterface":
			n.iface = c.text
		case "RemoteHost", "RemoteDevice", "NeighborDeviceID", "SystemName":
			n.name = c.text
		case "RemotePort", "RemotePortID", "NeighborPortID", "PortID", "Portinfo":
			n.port = c.text
		case "RemotePortDescr": // the last column, which may contain gaps
			for _, part := range rest {
				n.descr = strings.TrimSpace(n.descr + " " + part.text)
			}
			return n
		}
	}
	return n
}

// parseTightTable parses the tables of H3C and Junos. A row with spaces inside a value is split at wide gaps.
func parseTightTable(lines []string) (out []neighbor) {
	var head []cell
	for _, l := range lines {
		switch {
		case tightHead.MatchString(l):
			head = nil
			for _, m := range tightName.FindAllStringSubmatch(l, 8) {
				head = append(head, cell{m[0], strings.Index(l, m[0])})
			}
		case head == nil, l == "":
			head = nil
		case head[0].text == "System Name" && out != nil && restOfName.MatchString(l) && len(out[len(out)-1].name) >= head[1].at-1:
			out[len(out)-1].name += strings.TrimSpace(l)
		default:
			row := splitCells(l)
			if f := strings.Fields(l); len(f) == len(head) {
				row = splitCells(strings.Join(f, "  "))
			}
			out = append(out, parseRow(head, row))
		}
	}
	return out
}

// parseNexusTable parses the table of NX-OS, in which a long name is on a line of its own.
func parseNexusTable(lines []string) (out []neighbor) {
	head := slices.IndexFunc(lines, nexusHead.MatchString)
	for i := head + 1; head >= 0 && i < len(lines); i++ {
		if m := nexusRow.FindStringSubmatch(lines[i]); m != nil {
			if above := strings.Fields(lines[i-1]); m[1] == "" && len(above) == 1 {
				m[1] = above[0]
			}
			out = append(out, neighbor{iface: m[2], name: m[1], port: m[3], nexus: true})
		}
	}
	return out
}

// isPlaceholder reports whether value is a switch's marker for a missing value.
func isPlaceholder(value string) bool {
	return slices.Contains([]string{"-", "--", "null", "not advertised"}, value)
}

// parseDetails parses the detailed output of Arista, NX-OS, H3C and Huawei.
func parseDetails(lines []string) (out []neighbor) {
	iface, n := "", &neighbor{}
	for _, l := range lines {
		if m := detailPort.FindStringSubmatch(l); m != nil {
			iface, n = m[1]+m[2]+m[3], &neighbor{}
		}
		m := detailField.FindStringSubmatch(l)
		if m == nil || isPlaceholder(m[2]) {
			continue
		}
		switch strings.ToLower(m[1]) {
		case "chassis id":
			out = append(out, neighbor{iface: iface, chassis: m[2]})
			n = &out[len(out)-1]
		case "local port id":
			n.iface, n.nexus = m[2], true
		case "port id":
			n.port = cmp.Or(n.port, m[2]) // a second one belongs to link aggregation
		case "port description":
			n.descr = m[2]
		case "system name":
			n.name = m[2]
		}
	}
	return out
}
