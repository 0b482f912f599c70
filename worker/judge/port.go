package judge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/rdma"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
)

// Port describes an RDMA port. Nil and zero values mean unknown.
type Port struct {
	Origin
	Node, Device string
	Num          int
	Type, Board  string // hca_type "MT4129", board_id "MT_0000000838"
	PCI          string // "0000:3b:00.0"
	Card         string // identifies the NIC if its PCI address is unknown
	State        int    // 1 down, 2 init, 3 armed, 4 active
	Phys         int    // 1 sleep, 2 polling, 3 disabled, 4 training, 5 link up, 6 error recovery
	Layer        string // "InfiniBand", "Ethernet"
	LID, SMLID   *int
	Gbps         float64
	Width        int // lanes
	Netdev       string
	MTU, MaxMTU  int    // active and maximum InfiniBand MTU, bytes
	NetMTU       int    // MTU of the network interface, bytes
	Switches     bool   // the port is assumed to manage the board's NVSwitches
	Virtual      bool   // an SR-IOV virtual function of a NIC in this node
	Idle         bool   // a virtual function that is only administratively down, while its uplinks are up
	Expected     bool   // it is down, but has been in use, or NCCL_IB_HCA names it
	GUID         string // of the device

	Bond   rdma.Bond // Gbps is then the total of its members
	Planes int       // active planes of the NIC; 0 if it has none
}

// Subject returns the name of the port in findings.
func (p Port) Subject() string { return fmt.Sprintf("%s port %d", p.Device, p.Num) }

func (p Port) device() record.Device { return record.Device{Name: p.Device, Port: p.Num, PCI: p.PCI} }

// Logical port states (InfiniBand specification 14.2.5.6, PortInfo).
const (
	stateUnknown = iota
	stateDown
	stateInit
	stateArmed
	stateActive
	stateActiveDefer
)

// Physical port states.
const (
	physUnknown = iota
	physSleep
	physPolling
	physDisabled
	physTraining
	physLinkUp
	physErrorRecovery
)

// PortArmed is the state of a port that the subnet manager is about to activate.
const PortArmed = "ARMED"

// Names of the logical and physical port states.
var (
	stateNames     = []string{"unknown", record.PortDown, record.PortInit, PortArmed, "ACTIVE", "ACTIVE_DEFER"}
	physStateNames = []string{"unknown", "Sleep", "Polling", "Disabled", "PortConfigurationTraining",
		"LinkUp", "LinkErrorRecovery", "Phy Test"}
)

func enumName(names []string, n int) string {
	if n < 0 || n >= len(names) {
		return fmt.Sprintf("%d", n)
	}
	return names[n]
}

func (p Port) isInfiniBand() bool { return p.Layer == naming.InfiniBand }
func (p Port) isEthernet() bool   { return p.Layer == naming.Ethernet }
func (p Port) isActive() bool     { return p.State == stateActive || p.State == stateActiveDefer }

// isDownWithoutDetail reports whether the port is down and its physical state is unknown. That is how ibv_devinfo shows
// a disabled port.
func (p Port) isDownWithoutDetail() bool { return p.State == stateDown && p.Phys == physUnknown }

// lacksLID reports whether the port is known to have no LID. 0xffff is the permissive LID, used until one is
// assigned.
func (p Port) lacksLID() bool { return p.LID != nil && (*p.LID == 0 || *p.LID == 0xffff) }

// DataPortStates judges the physical and logical state of ports that are known to carry data, and of their bonds' members.
func DataPortStates(ports []Port) (out []record.Finding) {
	isUnused := sliceutil.All(ports, func(p Port) bool { return p.hasPeer() || !p.Expected && p.Phys != physTraining })
	before, after := remediesIfUnused(ports, isUnused)
	unplugged := len(ports) - sliceutil.Count(ports, Port.hasPeer)
	for _, p := range ports {
		f := stateFinding(p)
		if f.Verdict == record.Fail && !p.hasPeer() {
			f.Remedy = before + f.Remedy + after
			f.MayBeUncabled = isUnused && unplugged > 1 && 2*unplugged >= len(ports)
		}
		out = append(append(out, f), memberStates(p)...)
	}
	return out
}

// remediesIfUnused returns what to put around the remedy of a port without a link, if so many have none that it may be by design.
// isUnused means that nothing speaks against that. The conclusion shows only the first clause.
func remediesIfUnused(ports []Port, isUnused bool) (before, after string) {
	switch {
	case !slices.ContainsFunc(ports, Port.hasPeer):
		return "connect the ports, or if the node has no fabric on purpose, test it without them: NCCL_IB_DISABLE=1 busbw run; ",
			"; if other RDMA ports carry its data, name them in NCCL_IB_HCA"
	case mayBeUncabled(ports) && isUnused:
		return "connect the ports, or if they are unused on purpose, state the data ports with --network or NCCL_IB_HCA; ", ""
	case mayBeUncabled(ports):
		return "", "; if it is unused on purpose, name the data ports in NCCL_IB_HCA, or state them with --network or a profile"
	}
	return "", ""
}

// mayBeUncabled reports whether the ports without a link may be so by design, as with four of eight NICs cabled.
func mayBeUncabled(ports []Port) bool {
	unplugged := len(slices.DeleteFunc(slices.Clone(ports), Port.hasPeer))
	return 2*unplugged >= len(ports) && unplugged < len(ports)
}

// WithoutUncabled returns the data ports without those that may be uncabled by design.
func WithoutUncabled(ports []Port) []Port {
	if !mayBeUncabled(ports) {
		return ports
	}
	return slices.DeleteFunc(slices.Clone(ports), func(p Port) bool { return !p.hasPeer() && p.Phys != physTraining })
}

// hasPeer reports whether the port's link is up, or that of its uplinks, so that it is in use.
func (p Port) hasPeer() bool {
	return p.isActive() || p.Phys == physLinkUp || p.State == stateInit || p.State == stateArmed || p.Idle
}

// usualDataPorts is the number of data ports of a node, or half of it if they are split.
const usualDataPorts = 8

// A port should be up if its type has more than upPerDown active ports for each other one. The ratio is busbw's own.
const upPerDown = 3

// PortStates judges the state of each port in saved output, which does not show what a port is for. Pass the ports of all
// nodes at once.
//
// A port that is not active fails, unless it may be down on purpose:
//   - A port beside a working port of the same NIC gets a warning.
//   - A disabled Ethernet port on a node with working ports gets a warning: its interface may not have been brought up.
//   - A disabled InfiniBand port on such a node is n/a, unless most of its type are up: one without a cable reads the same.
//     Several beside a full set of working ports are n/a.
//   - Ports of a type that is not in use are not flagged (see countUnused).
//
// Ports that manage NVSwitches are always up, so they say nothing about the others.
func PortStates(ports []Port) []record.Finding {
	active := map[string]int{}                     // by NIC and by node
	up, down := map[string]int{}, map[string]int{} // by node and port type
	seenActive := map[string]int{}                 // by port: saved output may show it several times
	members := make([]portUsage, len(ports))
	for i, p := range ports {
		switch {
		case p.Switches:
			continue
		case p.isActive():
			active[cardKey(p)]++
			active[p.Node]++
			seenActive[p.Node+" "+p.Subject()]++
			up[p.Node+p.typeKey()]++
		default:
			down[p.Node+p.typeKey()]++
		}
		members[i] = portUsage{p.Node, p.Layer, p.typeKey(), p.hasPeer()}
	}
	unused, idle := countUnused(members), idleVFs(ports)
	var out []record.Finding
	for i, p := range ports {
		f := stateFinding(p)
		alikeUp, alikeDown := up[p.Node+p.typeKey()], down[p.Node+p.typeKey()]
		shouldBeUp := alikeUp > upPerDown*alikeDown
		isDisabledIB := p.Phys == physDisabled && p.isInfiniBand()
		isBesideFullSet := alikeUp%usualDataPorts == 0 && alikeDown > 1 // as the two storage ports of a DGX are
		hasNoLink := f.Verdict == record.Fail && !p.isActive() && p.Phys != physLinkUp
		hasActiveTwin := active[cardKey(p)] > seenActive[p.Node+" "+p.Subject()]
		switch {
		case idle[p.Node+" "+p.Subject()]:
			f.Verdict, f.Got, f.Want, f.Remedy = record.NA, "a virtual function that is down; assumed idle", "", ""
		case active[p.Node] == 0, isDisabledIB && shouldBeUp && !isBesideFullSet:
		case isDisabledIB && alikeUp == 0 && alikeDown > active[p.Node]: // the few that work may serve only storage or management
			f.Verdict = record.Warn
		case isDisabledIB:
			f.Verdict, f.Got, f.Want, f.Remedy = record.NA, "disabled, not in use", "", ""
		case p.Phys == physDisabled || p.isEthernet() && p.isDownWithoutDetail() && !shouldBeUp:
			f.Verdict = record.Warn
		case hasNoLink && hasActiveTwin && (p.Card == "" || !shouldBeUp):
			f.Verdict = record.Warn
			f.Remedy = "another port of this NIC is active; if this one should be too, " + f.Remedy
		}
		downgradeUnused(&f, unused[i])
		out = append(out, f)
	}
	return out
}

// cardKey returns a key that is equal for the ports of one NIC: those of one device, or of the functions of one PCI
// device.
func cardKey(p Port) string {
	if n := len(p.PCI); n > 2 && p.PCI[n-2] == '.' {
		return p.Node + " " + p.PCI[:n-2]
	}
	return p.Node + " " + cmp.Or(p.Card, p.Device)
}

func stateFinding(p Port) record.Finding {
	f := record.Finding{ID: findingid.RDMAPortState, Node: p.Node, Subject: p.Subject(), Verdict: record.Fail, Want: "ACTIVE, LinkUp"}
	got := enumName(stateNames, p.State)
	f.Device = p.device()
	if p.State != stateUnknown {
		f.State = got
	}
	if p.Phys != physUnknown {
		got += ", " + enumName(physStateNames, p.Phys)
	}
	f.Evidence = p.stateEvidence()
	explain := func(why, remedy string) { f.Got, f.Remedy = got+": "+why, remedy }
	switch {
	case p.State == stateUnknown && p.Phys == physUnknown:
		f.Verdict, f.Got = record.Unknown, "neither the state nor the physical state is reported"
	case p.isActive() && p.Phys >= physSleep && p.Phys <= physTraining:
		f.Verdict, f.Got = record.Unknown, got+": the two states contradict each other"
	case p.Idle:
		f.State = record.IdleFunction
		explain("the virtual function is administratively down, but its uplinks are up",
			"bring the function up"+upCommand(p.Netdev)+", and give it its address; the cable is not the cause")
	case p.isEthernet() && (p.Phys == physDisabled || p.isDownWithoutDetail()): // drivers report Disabled for both causes
		explain("no carrier, or the interface is administratively down",
			"check that the cable or module is seated; then enable the interface"+upCommand(p.Netdev)+" and the switch port")
	case p.Phys == physDisabled:
		explain("no cable or module, or disabled by an administrator or by the switch",
			"check that the cable or module is seated; then enable the port, with ibportstate or in the switch configuration")
	case p.Phys == physPolling:
		explain("no link partner", "check that the cable or module is seated, and that the remote port is powered and enabled")
	case p.Phys == physSleep:
		explain("the port is in sleep mode", "enable it; then check the cable and the remote port")
	case p.Phys == physTraining:
		explain("link training does not complete", "check the cable or module, and the speeds enabled at both ends")
	case p.Phys == physErrorRecovery:
		explain("the link retrains after errors", "replace the cable or module, then try another remote port")
	case p.isActive() && (p.Phys == physLinkUp || p.Phys == physUnknown):
		f.Verdict, f.Got = record.Pass, got
	case p.isDownWithoutDetail():
		f.Got = got + ": the physical state is not reported, so the cause is the cable or the subnet manager"
		f.Remedy = "read the physical state (ibstat): LinkUp indicates the subnet manager, anything else the cable, module or remote port"
	case p.isEthernet():
		explain("the link is up but the network interface is not",
			"bring the interface up"+upCommand(p.Netdev)+" and check its bond, VLAN and driver")
	default:
		p.judgeActivation(&f, got)
	}
	return f
}

func (p Port) stateEvidence() (all []record.Evidence) {
	all = append(all, p.evidence("state", enumName(stateNames, p.State)))
	if p.Phys != physUnknown {
		all = append(all, p.evidence("phys_state", enumName(physStateNames, p.Phys)))
	}
	if p.LID != nil && !p.isEthernet() { // Ethernet ports have no LID
		all = append(all, p.evidence("lid", *p.LID))
	}
	if p.SMLID != nil && !p.isEthernet() {
		all = append(all, p.evidence("sm_lid", *p.SMLID))
	}
	if p.Type != "" {
		all = append(all, p.evidence("hca_type", p.Type))
	}
	return all
}

// judgeActivation judges an InfiniBand port that is not active although its physical link shows no fault. got names its states.
func (p Port) judgeActivation(f *record.Finding, got string) {
	explain := func(why, remedy string) { f.Got, f.Remedy = got+": "+why, remedy }
	switch {
	case p.State == stateInit && p.SMLID != nil && *p.SMLID != 0:
		explain(fmt.Sprintf("the subnet manager at LID %d has not configured this port", *p.SMLID),
			"check the subnet manager's log for stopped sweeps or a flapping link; the cable is not the cause")
	case p.State == stateInit:
		explain("no subnet manager has configured it",
			"start a subnet manager (opensm, or the one in the switch); sminfo shows whether one responds; the cable is not the cause")
	case p.State == stateArmed:
		f.Verdict = record.Warn
		explain("the subnet manager is still configuring it", "check again in a minute; if it persists, check the subnet manager's log")
	case p.State == stateDown:
		explain("the link is up, but the subnet manager has not activated this (virtual) port",
			"enable virtualization in the subnet manager (opensm: virt_enabled 2) "+
				"and give the virtual function non-zero node and port GUIDs; do not replace the cable")
		if !p.lacksLID() && (p.SMLID == nil || *p.SMLID == 0) {
			explain("the link is up, but no subnet manager has activated the port",
				"check that a subnet manager is running (sminfo) and, for a virtual function, that it has GUIDs; do not replace the cable")
		}
	default:
		f.Verdict, f.Got = record.Unknown, got
	}
}

// portUsage is what countUnused needs to know about a port.
type portUsage struct {
	node, layer, kind string
	up                bool
}

// countUnused returns, for each port of an unused type, the number of ports of that type on its node, and 0 for
// every other port.
//
// A type is unused if none of its ports is up on any node, while a larger number of other ports is up on this node.
// Active Ethernet ports, which every machine has, never make InfiniBand ports count as unused.
func countUnused(all []portUsage) []int {
	type place struct{ node, kind string }
	const anyLayer = "any layer"
	used := map[string]bool{}
	has, active := map[place]int{}, map[place]int{}
	for _, m := range all {
		has[place{m.node, m.kind}]++
		if m.up {
			used[m.kind] = true
			active[place{m.node, m.layer}]++
			active[place{m.node, anyLayer}]++
		}
	}
	out := make([]int, len(all))
	for i, m := range all {
		peerLayer := anyLayer
		if m.layer != naming.Ethernet {
			peerLayer = m.layer
		}
		if n := has[place{m.node, m.kind}]; !used[m.kind] && active[place{m.node, peerLayer}] > n {
			out[i] = n
		}
	}
	return out
}

// downgradeUnused lowers the verdict on a port whose type is unused; n comes from countUnused. A single such port
// may just as well be broken, so it keeps a warning.
func downgradeUnused(f *record.Finding, n int) {
	if n == 0 || f.Verdict != record.Fail && (n == 1 || f.Verdict != record.Warn) {
		return
	}
	if n == 1 {
		f.Verdict = record.Warn
		f.Got += "; it is the only port of its type and may be unused"
		return
	}
	f.Verdict, f.Want, f.Remedy = record.NA, "", ""
	f.Got += "; assumed unused, because only ports of other types are up"
}

// idleVFs returns the virtual functions that are waiting for a guest, keyed by node and subject: they are down
// while a physical port works. A function that has a link and an InfiniBand GUID should be up, and is not idle.
func idleVFs(ports []Port) map[string]bool {
	type network struct{ node, layer string }
	active, out := map[network]bool{}, map[string]bool{}
	for _, p := range ports {
		if p.isActive() && !p.Virtual {
			active[network{p.Node, p.Layer}] = true
		}
	}
	for _, p := range ports {
		provisioned := p.isInfiniBand() && p.Phys == physLinkUp && strings.Trim(p.GUID, "0x:f") != ""
		if p.Virtual && p.State == stateDown && !provisioned && active[network{p.Node, p.Layer}] {
			out[p.Node+" "+p.Subject()] = true
		}
	}
	return out
}

// upCommand returns the command that brings an interface up, in parentheses, or "" if its name is unknown.
func upCommand(netdev string) string {
	if netdev == "" {
		return ""
	}
	return " (ip link set " + textfmt.ShellQuote(netdev) + " up)"
}
