package ib

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
	"busbw/worker/capture/section"
	"busbw/worker/judge"
)

var (
	deviceLine = lazyregexp.New(`^\s*(?:CA\s+['"]([^'"]{1,64})['"]` +
		`|(?i:infiniband device)\s+['"]([^'"]{1,64})['"](?:\s+port\s+(\d{1,3}))?|hca_id:\s*(\S{1,64}))`)
	portLine   = lazyregexp.New(`^\s*(?i:port)\s*:?\s*(\d{1,3})\s*:?\s*$`)
	firstState = lazyregexp.New(`^\s*(?:state:\s+PORT_|State: (?:Active|Down|Initializing|Armed)$)`)
	keyLine    = lazyregexp.New(`^\s*([A-Za-z][A-Za-z _/]{1,40}?)\s*:\s*(.*)$`)
	rdmaLink   = lazyregexp.New(`^\s*(?:\d+/\d+:\s*|link\s+)([\w.-]+)/(\d{1,3})[: ].*\bstate (\S+)` +
		`(?: physical_state (\S+))?(?:.*netdev (\S+))?`)
	sysfsPort = lazyregexp.New(`/?sys/class/infiniband/([\w.-]+)/ports/(\d{1,3})/([\w/]+)[:=\s]\s*(\S.*)$`)
	// sysfsSummary matches a port's sysfs values on one line, as printed by a shell loop.
	sysfsSummary = lazyregexp.New(`^\s*((?:mlx\d|bnxt_re|ionic|irdma|roce|ibp|rdmap|hfi1)\w*)(?:(?:/|:` +
		`| port )(\d))?:?\s+(?:state[=:] ?)?(\d: (?:DOWN|INIT|ARMED|ACTIVE))`)
	sysfsRate  = lazyregexp.New(`[\d.]+ Gb/sec(?: \(\w+)?`)
	sysfsLayer = lazyregexp.New(`Ethernet|InfiniBand`)
	rateValue  = lazyregexp.New(`^\s*(\d+(?:\.\d+)?)\s*(?:G|$)`)
	widthValue = lazyregexp.New(`\b(\d{1,2})[Xx]\b`)
)

// Port states, numbered as in the InfiniBand specification.
const (
	StateActive      = 4
	stateActiveDefer = 5
	physDisabled     = 3
)

// Ports holds the RDMA ports shown by ibstat, ibstatus, ibv_devinfo, rdma link and /sys/class/infiniband.
type Ports struct {
	s          section.Section
	List       []*judge.Port
	portGUIDs  map[string]string // device → port GUID
	nodeGUIDs  map[string]string // device → node GUID
	types      map[string]string // device → CA type
	boards     map[string]string // device → board ID
	imageGUIDs map[string]string // device → system image GUID
	lastDevice string            // the last device seen
	duplicates []record.Finding

	representors []string // devices that are left out
}

// set stores a field and warns if a better value replaces an earlier one. The text then holds either two unnamed
// nodes, or one node before and after a change.
func (p *Ports) set(x *judge.Port, key, v string) {
	was := *x
	setPortField(x, key, v)
	got := ""
	switch {
	case was.State > 0 && was.State < StateActive && x.State >= StateActive:
		got, x.Phys, x.Gbps, x.MTU = "not active, then active", 0, 0, 0
	case was.Gbps > 0 && x.Gbps > was.Gbps*1.1:
		got = fmt.Sprintf("%g Gb/s, then %g Gb/s", was.Gbps, x.Gbps)
	case was.MTU > 0 && x.MTU > was.MTU:
		got = fmt.Sprintf("MTU %d B, then %d B", was.MTU, x.MTU)
	}
	if got != "" && !naming.IsPlaneDevice(x.Device) && len(p.duplicates) < section.MaxItems {
		p.duplicates = append(p.duplicates,
			record.Finding{ID: findingid.Output, Node: x.Node, Subject: x.Subject(), Verdict: record.Warn, Want: "one output per node",
				Got:      "the port appears twice (" + got + "); the last entry was checked",
				Evidence: []record.Evidence{{From: string(x.Origin), Value: got}},
				Remedy: "if these are two nodes, give each its own file or heading (## NAME); " +
					"if it is one unchanged node, check whether its link flaps"})
	}
}

func (p *Ports) port(device string, num int, from judge.Origin) *judge.Port {
	matches := func(x *judge.Port) bool { return x.Device == device && x.Num == num }
	return findOrAdd(&p.List, matches, judge.Port{Origin: from, Node: p.s.Node, Device: device, Num: num})
}

// findOrAdd returns the element that matches, or else a copy of fresh, which it appends unless the list is full.
func findOrAdd[T any](list *[]*T, matches func(*T) bool, fresh T) *T {
	if i := slices.IndexFunc(*list, matches); i >= 0 {
		return (*list)[i]
	}
	x := new(fresh)
	if len(*list) < 4096 {
		*list = append(*list, x)
	}
	return x
}

// ParsePorts parses the ports in a section.
func ParsePorts(s section.Section) *Ports {
	if !s.Mentions("CA '", `CA "`, "nfiniband", "hca_id", "link ", "ate", "==>", ": ACTIVE", ": DOWN", ": INIT") {
		return &Ports{s: s}
	}
	p := &Ports{s: s, portGUIDs: map[string]string{}, nodeGUIDs: map[string]string{}, types: map[string]string{},
		boards: map[string]string{}, imageGUIDs: map[string]string{}}
	device, from := "", judge.Origin("")
	var cur *judge.Port
	numbered := false // the device's port headers are present; grep removes them
	for i, l := range s.Lines {
		if m := sysfsPort.FindStringSubmatch(l); m != nil {
			n := section.Int(m[2])
			if sysfsFields[m[3]] {
				setPortField(p.port(m[1], n, judge.Origin("/sys/class/infiniband/"+m[1]+"/ports/"+m[2])), m[3], m[4])
			}
			continue
		}
		if m := rdmaLink.FindStringSubmatch(l); m != nil {
			n := section.Int(m[2])
			x := p.port(m[1], n, "rdma link")
			p.set(x, "state", m[3])
			setPortField(x, "physstate", m[4])
			x.Netdev = m[5]
			if x.Netdev != "" {
				x.Layer = linkLayerOf(x.Netdev)
			} else if strings.Contains(l, "subnet_prefix") {
				x.Layer = naming.InfiniBand
			}
			continue
		}
		if m := sysfsSummary.FindStringSubmatch(l); m != nil {
			x := p.port(m[1], max(1, section.Int(m[2])), "sysfs")
			p.set(x, "state", m[3])
			p.set(x, "rate", sysfsRate.FindString(l))
			p.set(x, "linklayer", sysfsLayer.FindString(l))
			continue
		}
		if strings.Contains(l, "==>") {
			if m := ibdev2netdevLine.FindStringSubmatch(l); m != nil && m[4] != "" { // -v adds the state of the port itself
				x := p.port(m[1], section.Int(m[3]), "ibdev2netdev")
				setPortField(x, "state", m[4])
				x.Netdev, x.Layer = m[5], linkLayerOf(m[5])
				if address, _, _ := strings.Cut(strings.TrimSpace(l), "."); section.PCIAddress(address) == address {
					x.Card = address
				}
				if m[2] != "" {
					p.types[m[1]] = m[2]
				}
			}
			continue
		}
		if m := deviceLine.FindStringSubmatch(l); m != nil {
			device, cur = m[1]+m[2]+m[4], nil
			p.lastDevice, numbered = device, false
			switch {
			case m[1] != "":
				from = "ibstat"
			case m[4] != "":
				from = "ibv_devinfo"
			default:
				from = "ibstatus"
				n := section.Int(m[3])
				cur, numbered = p.port(device, max(n, 1), from), true
			}
			continue
		}
		if p.lastDevice == "" && i+1 < len(s.Lines) && firstState.MatchString(s.Lines[i+1]) &&
			portLine.MatchString(l) { // an excerpt without the device's header
			device, from = cmp.Or(s.Device, "device"), "the text"
		}
		if device == "" {
			continue
		}
		if m := portLine.FindStringSubmatch(l); m != nil {
			n := section.Int(m[1])
			cur, numbered = p.port(device, n, from), true
			continue
		}
		m := keyLine.FindStringSubmatch(l)
		if m == nil {
			if t := strings.TrimSpace(l); strings.Trim(t, "-.…") != "" && l == t && !strings.HasPrefix(t, "#") &&
				!strings.HasPrefix(t, "GID") {
				device, cur = "", nil // another program's output
			}
			continue
		}
		key := normalizeKey(m[1])
		if key == "state" && !numbered {
			n := 1
			if cur != nil {
				n += cur.Num
			}
			cur = p.port(device, n, from)
		}
		switch {
		case key == "catype":
			p.types[device] = m[2]
		case key == "vendorpartid":
			p.types[device] = "MT" + m[2]
		case key == "nodeguid":
			p.nodeGUIDs[device] = m[2]
		case key == "boardid":
			p.boards[device] = m[2]
		case (key == "sysimageguid" || key == "systemimageguid") && strings.Trim(m[2], "0x:") != "":
			p.imageGUIDs[device] = m[2]
		case cur == nil:
		case key == "portguid":
			p.portGUIDs[device] = m[2]
		default:
			p.set(cur, key, m[2])
		}
	}
	p.dropPlanes()
	p.dropRepresentors()
	sharing := map[string]int{}
	for _, guid := range p.imageGUIDs {
		sharing[guid]++
	}
	for _, x := range p.List {
		if guid := p.imageGUIDs[x.Device]; sharing[guid] == 2 { // more than two are virtual functions or a whole board
			x.Card = guid
		}
		x.Type, x.Board, x.GUID = p.types[x.Device], p.boards[x.Device], p.nodeGUIDs[x.Device]
	}
	p.markNVSwitchPorts()
	p.markVirtual()
	return p
}

// dropPlanes removes the management devices of multi-plane adapters, which repeat their adapter's GUIDs.
func (p *Ports) dropPlanes() {
	p.List = slices.DeleteFunc(p.List, func(x *judge.Port) bool { return naming.IsPlaneDevice(x.Device) })
	isPlane := func(device, _ string) bool { return naming.IsPlaneDevice(device) }
	maps.DeleteFunc(p.portGUIDs, isPlane)
	maps.DeleteFunc(p.imageGUIDs, isPlane)
	if naming.IsPlaneDevice(p.lastDevice) {
		p.lastDevice = ""
	}
}

// maxEthernetPorts is above the two ports of any NIC's RDMA device. An embedded switch has one for each possible virtual function.
const maxEthernetPorts = 4

// dropRepresentors removes the devices of NICs in switchdev mode. Their virtual functions show the rate of only one plane.
func (p *Ports) dropRepresentors() {
	ports := map[string]int{}
	for _, x := range p.List {
		if x.Layer != naming.InfiniBand {
			ports[x.Device]++
		}
	}
	adapters := map[string]bool{}
	for _, device := range slices.Sorted(maps.Keys(ports)) {
		if ports[device] > maxEthernetPorts {
			p.representors, adapters[p.imageGUIDs[device]] = append(p.representors, device), true
			delete(p.portGUIDs, device)
			delete(p.imageGUIDs, device)
		}
	}
	p.List = slices.DeleteFunc(p.List, func(x *judge.Port) bool { return ports[x.Device] > maxEthernetPorts })
	for _, x := range p.List {
		if guid := p.imageGUIDs[x.Device]; guid != "" && adapters[guid] {
			x.Gbps = 0
		}
	}
	if ports[p.lastDevice] > maxEthernetPorts {
		p.lastDevice = ""
	}
}

// Check returns the ports and the findings that need no other node. The caller judges states and rates once it has
// the ports of all nodes.
func (p *Ports) Check() (list []judge.Port, out []record.Finding) {
	s := p.s
	list = sliceutil.Map(p.List, func(x *judge.Port) judge.Port { return *x })
	out = section.WithoutUnknown(judge.MTUs(list))
	if p.lastDevice != "" && !slices.ContainsFunc(list, func(x judge.Port) bool { return x.Device == p.lastDevice }) {
		out = append(out, s.Truncated(p.lastDevice, "the output shows no port of this device"))
	}
	if len(p.representors) > 0 {
		out = append(out, record.Finding{ID: findingid.OtherPorts, Node: s.Node, Subject: "planes", Verdict: record.Unknown,
			Got:    textfmt.Some(p.representors) + ": representors of embedded switches, which do not show the state and rate of the planes",
			Remedy: "run busbw check on the node"})
	}
	return list, slices.Concat(out, p.duplicates, judge.SharedPorts(p.portGUIDs, s.Node))
}

// sysfsFields are the sysfs files of a port that setPortField understands.
var sysfsFields = map[string]bool{"state": true, "phys_state": true, "rate": true, "lid": true, "sm_lid": true, "link_layer": true}

// setPortField stores one field of a port. key is lower case and has no spaces.
func setPortField(p *judge.Port, key, v string) {
	v = strings.TrimSpace(v)
	switch strings.ReplaceAll(key, "_", "") {
	case "state":
		p.State = parseState(v, []string{"down", "init", "arm", "activ"})
		if strings.Contains(strings.ToLower(v), "defer") {
			p.State = stateActiveDefer
		}
	case "physstate", "physicalstate":
		p.Phys = parseState(v, []string{"sleep", "poll", "disab", "train", "linkup", "recover"})
	case "rate":
		if m := rateValue.FindStringSubmatch(v); m != nil {
			p.Gbps = section.Float(m[1])
		}
		if m := widthValue.FindStringSubmatch(v); m != nil {
			p.Width = section.Int(m[1])
		}
	case "activewidth":
		if m := widthValue.FindStringSubmatch(v); m != nil {
			p.Width = section.Int(m[1])
		}
	case "activespeed": // per lane
		if m := rateValue.FindStringSubmatch(v); m != nil && p.Width > 0 {
			lane := section.Float(m[1])
			p.Gbps = lane * float64(p.Width)
		}
	case "lid", "baselid", "portlid":
		p.LID = section.FirstInt(v)
	case "smlid":
		p.SMLID = section.FirstInt(v)
	case "linklayer":
		switch l := strings.ToLower(v); {
		case strings.HasPrefix(l, "eth"):
			p.Layer = naming.Ethernet
		case strings.HasPrefix(l, "inf"), l == "ib":
			p.Layer = naming.InfiniBand
		}
	case "activemtu":
		if n := section.FirstInt(v); n != nil {
			p.MTU = *n
		}
	case "maxmtu":
		if n := section.FirstInt(v); n != nil {
			p.MaxMTU = *n
		}
	}
}

// parseState returns the number of a state, or 0. names lists the states in order, starting at 1. "4: ACTIVE",
// "PORT_ACTIVE (4)" and "Active" are equivalent.
func parseState(v string, names []string) int {
	l := normalizeKey(v)
	for i, n := range names {
		if strings.Contains(l, n) {
			return i + 1
		}
	}
	if n := section.FirstInt(v); n != nil && *n >= 1 && *n <= len(names) {
		return *n
	}
	return 0
}

// normalizeKey returns name in lower case without spaces, underscores and slashes.
func normalizeKey(name string) string {
	return strings.Map(func(r rune) rune {
		if r == ' ' || r == '_' || r == '/' {
			return -1
		}
		return unicode.ToLower(r)
	}, name)
}

// markNVSwitchPorts marks the ports that manage the NVSwitches of an HGX board, from B200 on. Saved output lacks
// the vital product data that identifies them (see rdma.HCA). They are four InfiniBand functions of one ConnectX-7
// at 100 Gb/s, so their GUIDs are consecutive. Without GUIDs, there must be exactly four of them, plus a faster NIC
// for each of eight GPUs.
func (p *Ports) markNVSwitchPorts() {
	const functions, gpus = 4, 8
	var alike []*judge.Port
	byGUID := map[uint64]*judge.Port{}
	faster := 0
	for _, x := range p.List {
		switch {
		case x.Type == "MT4129" && x.Layer == naming.InfiniBand && x.Gbps == 100 && x.Width != 1:
			alike = append(alike, x)
			if guid, err := strconv.ParseUint(p.portGUIDs[x.Device], 0, 64); err == nil {
				byGUID[guid] = x
			}
		case x.Gbps > 100:
			faster++
		}
	}
	for _, x := range alike {
		x.Switches = len(byGUID) == 0 && len(alike) == functions && faster >= gpus
	}
	for guid := range byGUID {
		var run []*judge.Port
		for g := guid; byGUID[guid-1] == nil && byGUID[g] != nil; g++ {
			run = append(run, byGUID[g])
		}
		for _, x := range run {
			x.Switches = len(run) == functions
		}
	}
}

// markVirtual marks the virtual functions whose physical function is also shown, matched by system image GUID or
// PCI bus. A guest has only virtual functions, so they count as NICs there.
func (p *Ports) markVirtual() {
	adapter := func(x *judge.Port) string {
		return cmp.Or(p.imageGUIDs[x.Device], x.Card[:strings.LastIndex(x.Card, ":")+1], x.Layer)
	}
	shown := map[string]bool{}
	for _, x := range p.List {
		if x.Type != "" && !hardware.NICOf(x.Type).Virtual {
			shown[adapter(x)] = true
		}
	}
	for _, x := range p.List {
		x.Virtual = hardware.NICOf(x.Type).Virtual && shown[adapter(x)]
	}
}

// ExpandRDMALinkJSON replaces the output of rdma -j link with the equivalent text.
func ExpandRDMALinkJSON(text string) string {
	if !strings.Contains(text, `"physical_state"`) || !strings.Contains(text, `"ifname"`) {
		return text
	}
	return section.ReplaceJSON(text, "[", func(d *json.Decoder, out *strings.Builder) bool {
		var links []struct {
			Device string `json:"ifname"`
			Port   int    `json:"port"`
			State  string `json:"state"`
			Phys   string `json:"physical_state"`
			Netdev string `json:"netdev"`
			Subnet string `json:"subnet_prefix"`
		}
		if err := d.Decode(&links); err != nil || len(links) == 0 || links[0].State == "" {
			return false
		}
		for _, l := range links {
			fmt.Fprintf(out, "\nlink %s/%d ", l.Device, l.Port)
			if l.Subnet != "" {
				out.WriteString("subnet_prefix " + l.Subnet + " ")
			}
			out.WriteString("state " + l.State)
			if l.Phys != "" {
				out.WriteString(" physical_state " + l.Phys)
			}
			if l.Netdev != "" {
				out.WriteString(" netdev " + l.Netdev)
			}
		}
		out.WriteByte('\n')
		return true
	})
}
