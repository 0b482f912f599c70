package cables

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
)

var (
	lldpIface = lazyregexp.New(`^\s*Interface:\s+([\w./@-]+),`)
	lldpField = lazyregexp.New(`^\s*(ChassisID|SysName|PortID|PortDescr):\s+(.*?)\s*$`)
	lldpKey   = lazyregexp.New(`^\s*lldp\.([\w@-]+(?:\.\d+)?)\.(via|chassis\.(?:mac|local|name)|port\.(?:ifname|local|descr))=(.*)$`)
	// lldptool does not print the interface. lldptoolInterface finds it in the command, or in a line printed by a
	// shell loop.
	lldptoolInterface = lazyregexp.New(`lldptool .*-[tn]*i ?([\w.@-]+)|^\W*(?:(?i:interface):? +)?((?:eth|en[opsxP]|em` +
		`|rdma|p\d+p)\d[\w.]*)\W*$`)
	// networkdRow matches a row of networkctl lldp: link, chassis, name, capabilities, port, description.
	networkdRow      = lazyregexp.New(`^\s*([\w.@-]+) +(\S+) +(\S.*?) +[.opbwrtdacsm]{11} +(\S+) *(.*)$`)
	macAddress       = lazyregexp.New(`^(?:\w\w:){5}\w\w$`)
	virtualInterface = lazyregexp.New(`^(?:tap|veth|vnet|vif|fwpr|fwln|cali|lxc|docker|virbr)`)
)

// neighbor is an LLDP neighbor of an interface.
type neighbor struct {
	iface, chassis, name string
	port, descr          string // port is "" if it is only a MAC address
	nexus                bool   // reported by NX-OS, which abbreviates Ethernet to Eth
}

// switchScore is higher for a switch than for a host or NIC firmware, which identify their ports by MAC address.
func (n neighbor) switchScore() int { return 2*min(len(n.port), 1) + min(len(n.name), 1) }

// ParseLLDP parses the output of lldpctl, lldptool or networkctl on one node. If an interface has several
// neighbors, it picks the one most like a switch. It ignores virtual interfaces.
func ParseLLDP(node, text string) (out []Cable) {
	best := map[string]neighbor{}
	var order []string
	all := parseLinuxNeighbors(text)
	if isSwitchView(all) { // ParseSwitchLLDP handles this
		return nil
	}
	for _, n := range all {
		if n.iface == "" || n.name+n.chassis == "" || virtualInterface.MatchString(n.iface) || len(order) == 4096 {
			continue
		}
		old, had := best[n.iface]
		if !had {
			order = append(order, n.iface)
		}
		if n.switchScore() >= old.switchScore() {
			best[n.iface] = n
		}
	}
	for _, iface := range order {
		n := best[iface]
		out = append(out, Cable{Node: node, Device: iface, Port: 1,
			Leaf: strings.Join(strings.Fields(cmp.Or(n.name, n.chassis)), "_"), LeafPort: cmp.Or(n.port, n.descr)})
	}
	return out
}

// parseLinuxNeighbors parses the formats of the Linux tools.
func parseLinuxNeighbors(text string) []neighbor {
	lines := splitLines(text)
	return slices.Concat(parseLldpctlText(lines), parseLldpctlKeys(lines), parseLldptool(lines), parseNetworkctl(lines),
		parseLldpctlJSON(text))
}

func splitLines(text string) []string { return strings.Split(strings.ReplaceAll(text, "\r", ""), "\n") }

// set stores a field of lldpctl or lldptool. IDs are preceded by their subtype.
func (n *neighbor) set(field, value string) {
	kind, id, _ := strings.Cut(value, " ")
	switch field {
	case "ChassisID", "Chassis ID TLV":
		n.chassis = id
	case "chassis.mac", "chassis.local":
		n.chassis = value
	case "SysName", "System Name TLV", "chassis.name":
		n.name = value
	case "PortID", "Port ID TLV":
		if kind != "mac" && kind != "MAC:" {
			n.port = id
		}
	case "port.ifname", "port.local":
		n.port = value
	case "PortDescr", "Port Description TLV", "port.descr":
		n.descr = value
	}
}

func parseLldpctlText(lines []string) (out []neighbor) {
	for _, l := range lines {
		if m := lldpIface.FindStringSubmatch(l); m != nil && !strings.Contains(l, "via: unknown") {
			out = append(out, neighbor{iface: m[1]})
		} else if strings.HasPrefix(strings.TrimSpace(l), "Interface:") || strings.Contains(l, "Local chassis:") { // the node itself
			out = append(out, neighbor{})
		} else if m := lldpField.FindStringSubmatch(l); m != nil && out != nil {
			out[len(out)-1].set(m[1], m[2])
		}
	}
	return out
}

func parseLldpctlKeys(lines []string) (out []neighbor) {
	at := map[string]int{}
	for _, l := range lines {
		if m := lldpKey.FindStringSubmatch(l); m != nil {
			if i, had := at[m[1]]; !had || m[2] == "via" && out[i].name+out[i].chassis != "" {
				at[m[1]], out = len(out), append(out, neighbor{iface: m[1]})
			}
			out[at[m[1]]].set(m[2], m[3])
		}
	}
	return out
}

func parseLldptool(lines []string) (out []neighbor) {
	iface, before := "", ""
	for _, l := range lines {
		l = strings.TrimSpace(l)
		if l == "Chassis ID TLV" {
			out, iface = append(out, neighbor{iface: iface}), ""
		} else if out != nil && strings.HasSuffix(before, " TLV") && !strings.HasPrefix(before, "End") {
			out[len(out)-1].set(before, l)
		} else if m := lldptoolInterface.FindStringSubmatch(l); m != nil {
			iface = m[1] + m[2]
			if m[1] != "" && !lldptoolNeighborFlag.MatchString(l) {
				iface = ""
			}
		}
		before = l
	}
	return out
}

// lldptoolNeighborFlag matches lldptool's -n. Without it, lldptool prints what the node itself sends.
var lldptoolNeighborFlag = lazyregexp.New(` -t?n`)

func parseNetworkctl(lines []string) (out []neighbor) {
	headed := false
	for _, l := range lines {
		if f := strings.Fields(l); len(f) > 1 && f[0] == "LINK" {
			headed = strings.HasPrefix(f[1], "CHASSIS")
		} else if m := networkdRow.FindStringSubmatch(l); headed && m != nil {
			for i := 3; i < len(m); i++ {
				if m[i] == "n/a" || m[i] == "-" || macAddress.MatchString(m[i]) {
					m[i] = ""
				}
			}
			if strings.Contains(m[3], "…") || strings.Contains(m[3], "...") { // truncated names of two switches may be equal
				m[3] = ""
			}
			out = append(out, neighbor{iface: m[1], chassis: m[2], name: m[3], port: m[4], descr: m[5]})
		}
	}
	return out
}

// parseLldpctlJSON parses lldpctl -f json, which uses names as keys, and -f json0, which wraps everything in lists.
func parseLldpctlJSON(text string) (out []neighbor) {
	begin := strings.Index(text, `{`)
	var doc any
	if begin < 0 || !strings.Contains(text, `"lldp"`) || json.NewDecoder(strings.NewReader(text[begin:])).Decode(&doc) != nil {
		return nil
	}
	ifaces := jsonObject(jsonObject(doc)["lldp"])["interface"]
	list, several := ifaces.([]any)
	if !several {
		list = []any{ifaces}
	}
	for _, item := range list {
		byName := jsonObject(item)
		if name := jsonString(byName["name"]); name != "" {
			byName = map[string]any{name: item}
		}
		for _, iface := range slices.Sorted(maps.Keys(byName)) {
			reported := jsonObject(byName[iface])
			chassis, port := jsonObject(reported["chassis"]), jsonObject(reported["port"])
			n := neighbor{iface: iface, chassis: jsonString(chassis["id"]), name: jsonString(chassis["name"]),
				descr: jsonString(port["descr"])}
			if n.chassis+n.name == "" && len(chassis) == 1 {
				n.name = slices.Collect(maps.Keys(chassis))[0]
			}
			if jsonString(jsonObject(port["id"])["type"]) != "mac" {
				n.port = jsonString(port["id"])
			}
			out = append(out, n)
		}
	}
	return out
}

// jsonObject returns v, or the first element of a list, as an object. It returns nil if it is not one.
func jsonObject(v any) map[string]any {
	if list, ok := v.([]any); ok && len(list) > 0 {
		v = list[0]
	}
	m, _ := v.(map[string]any)
	return m
}

// jsonString returns v, or the "value" of an object, as a string.
func jsonString(v any) string {
	if m := jsonObject(v); m != nil {
		v = m["value"]
	}
	s, _ := v.(string)
	return s
}
