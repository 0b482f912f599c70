// Package ibdiag parses the output of the InfiniBand fabric tools: links from iblinkinfo (also with -l) and
// ibnetdiscover (also with -p), counters from ibqueryerrors, and findings from ibdiagnet. It does not use cgo.
package ibdiag

import (
	"cmp"
	"iter"
	"strconv"
	"strings"

	"busbw/reports/base/lazyregexp"
)

// Kind is the type of a device in the fabric.
type Kind int

// The types of device.
const (
	Unknown Kind = iota
	Switch
	Adapter // a channel adapter (CA)
	Router
)

// Format identifies the output that a link was parsed from.
type Format int

// The supported formats.
const (
	LinkInfo Format = iota // iblinkinfo, also with -l
	Topology               // ibnetdiscover
	PortList               // ibnetdiscover -p
)

// End is one end of a link. Fields that the output does not show are zero.
type End struct {
	Kind        Kind
	Description string // the node description: "gpu-01 mlx5_0", "MF0;leaf1:MQM8700/U1"
	GUID        string // as printed; see NormalizeGUID
	LID, Port   int
	Ambiguous   bool // several devices have this description and LID, so the GUID is unknown
}

// Link is one line of output. Most links appear twice, once from each end.
type Link struct {
	Format        Format
	Local, Remote End    // Local is the device whose port the line describes
	Rate          string // as printed: "4xHDR" or "4X 53.125 Gbps"
	Width         int    // lanes; 0 if the link is down
	Speed         string // of a lane: a name such as "HDR" or, for LinkInfo, a number in Gb/s
	State, Phys   string // logical and physical state: "Active", "LinkUp"; for ibnetdiscover, State is "" or "Initialize"
	CouldBe       string // iblinkinfo's remark on a degraded link: "Could be 106.25 Gbps"
}

// initialize is the state of a link that no subnet manager has configured. ibnetdiscover shows it only by the LID 0.
const initialize = "Initialize"

// Up reports whether the cable works. ibnetdiscover lists only such links.
func (l Link) Up() bool {
	return l.Format != LinkInfo || l.Width > 0 && l.Phys == "LinkUp"
}

// Unconfigured reports whether a link in this logical state waits for a subnet manager.
func Unconfigured(state string) bool { return strings.HasPrefix(state, "Init") || state == "Armed" }

// NormalizeGUID returns a GUID in lower case, without "0x", colons and leading zeros.
func NormalizeGUID(guid string) string {
	guid = strings.TrimPrefix(strings.ToLower(guid), "0x")
	return strings.TrimLeft(strings.ReplaceAll(guid, ":", ""), "0")
}

var (
	// Switch 41 "S-b8ce…"   # "leaf1" …
	// Ca 1 "H-b859…"   # "gpu-01 mlx5_0"
	topologyHeader = lazyregexp.New(`^(Switch|Ca|Rt)\s+\d+\s+"[SHR]-([0-9a-fA-F]+)"\s*#\s*"([^"]*)"`)
	// [17] "H-b859…"[1](b859…)   # "gpu-01 mlx5_0" lid 5 4xHDR
	// [1](b859…) "S-b8ce…"[17]   # lid 5 lmc 0 "leaf1" lid 12 4xHDR
	topologyRow = lazyregexp.New(`^\[(\d+)\](?:\[[^\]]*\])?(?:\s*\([0-9a-fA-F]+\))?\s+"([SHR])-([0-9a-fA-F]+)"\[(\d+)\](?:\[[^\]]*\])?` +
		`(?:\s*\([0-9a-fA-F]+\))?\s*#\s*(?:lid\s+(\d+))?[^"]*"([^"]*)"(?:\s+lid\s+(\d+))?\s*(\S*)`)
	// CA 5 1 0xb859… 4x HDR - SW 12 17 0xb8ce… ( 'gpu-01 mlx5_0' - 'leaf1' )
	portListRow = lazyregexp.New(`^(CA|SW)\s+(\d+)\s+(\d+)\s+(0x\w+)\s+(\d{1,2}[xX])\s+(\S+)\s+-\s+` +
		`(CA|SW|RT)\s+(\d+)\s+(\d+)\s+(0x\w+)\s+\(\s*'\s*(.*?)\s*' - '\s*(.*?)\s*'\s*\)`)
	// Switch: 0xb8ce… leaf1:
	// CA: gpu-01 mlx5_0:
	linkInfoHeader = lazyregexp.New(`^(Switch|CA)(?::\s*(?:(0x[0-9a-fA-F]+)\s+)?|\s+(0x[0-9a-fA-F]+)\s+)(.*?):?$`)
	// 12 17[  ] ==( 4X  53.125 Gbps Active/  LinkUp)==>  5  1[  ] "gpu-01 mlx5_0" ( )
	// An adapter's row begins with its GUID. With -l every row begins with a GUID and a description.
	linkInfoRow = lazyregexp.New(`^(?:(0x[0-9a-fA-F]+)\s+)?(?:"([^"]*)"\s+)?(?:(\d+)\s+)?(\d+)\[[\s\d]*\]\s*==\(\s*(.*?)\)\s*==>` +
		`\s*(?:(0x[0-9a-fA-F]+)\s+)?(?:(\d+)\s+(\d+)\s*)?\[[\s\d]*\]\s*"([^"]*)"(.*)$`)
	linkInfoRate  = lazyregexp.New(`(?i)(\d{1,2})X\s+([\d.]+)\s*Gbps`)
	linkInfoState = lazyregexp.New(`(\w+)\s*/\s*(\w+)`)
	couldBe       = lazyregexp.New(`(?i)could be [^)"]*`)

	// switchDescription matches "MF0;leaf1:MQM8700/U1" and "Quantum-2 Mellanox Technologies".
	switchDescription = lazyregexp.New(`:|^(?:Quantum|Switch|Infiniscale).* Mellanox Technologies$`)
)

// maxLinks limits the memory that Parse uses. It is far above the size of any subnet.
const maxLinks = 1 << 20

// Parse returns the links in lines, in order, and ignores all other text. It infers the types of device that the
// output omits. Lines may be indented or quoted with ">".
func Parse(lines iter.Seq[string]) []Link {
	var links []Link
	var device End // whose ports follow
	for line := range lines {
		if len(links) == maxLinks {
			break
		}
		line = strings.TrimSpace(strings.TrimLeft(line, "> "))
		if link, ok := parseRow(line, device); ok {
			links = append(links, link)
		} else if m := topologyHeader.FindStringSubmatch(line); m != nil {
			device = End{Kind: parseKind(m[1]), GUID: m[2], Description: strings.TrimSpace(m[3])}
		} else if m := linkInfoHeader.FindStringSubmatch(line); m != nil {
			device = End{Kind: parseKind(m[1]), GUID: m[2] + m[3], Description: strings.TrimSpace(m[4])}
		}
	}
	inferLocalKinds(links)
	completeRemoteEnds(links)
	return links
}

// parseRow parses the line of one port. device is the last header, or zero.
func parseRow(line string, device End) (link Link, ok bool) {
	if m := linkInfoRow.FindStringSubmatch(line); m != nil {
		return parseLinkInfo(m, device), true
	}
	if m := portListRow.FindStringSubmatch(line); m != nil {
		link = Link{
			Format: PortList,
			Local:  End{Kind: parseKind(m[1]), LID: atoi(m[2]), Port: atoi(m[3]), GUID: m[4], Description: m[11]},
			Remote: End{Kind: parseKind(m[7]), LID: atoi(m[8]), Port: atoi(m[9]), GUID: m[10], Description: m[12]},
		}
		link.setNamedRate(m[5] + m[6])
		if m[2] == "0" || m[8] == "0" {
			link.State = initialize
		}
		return link, true
	}
	if m := topologyRow.FindStringSubmatch(line); m != nil {
		link = Link{
			Format: Topology,
			Local:  device,
			Remote: End{Kind: parseKind(m[2]), GUID: m[3], LID: atoi(m[7]), Port: atoi(m[4]), Description: strings.TrimSpace(m[6])},
		}
		link.Local.LID, link.Local.Port = atoi(m[5]), atoi(m[1])
		link.setNamedRate(m[8])
		if m[5] == "0" || m[7] == "0" {
			link.State = initialize
		}
		return link, true
	}
	return link, false
}

// setNamedRate sets the rate of a link of ibnetdiscover, such as "4xHDR".
func (l *Link) setNamedRate(rate string) {
	l.Rate, l.Phys = rate, "LinkUp"
	if i := strings.IndexAny(rate, "xX"); i > 0 {
		l.Width, l.Speed = atoi(rate[:i]), rate[i+1:]
	}
}

// parseLinkInfo converts the groups of linkInfoRow.
func parseLinkInfo(m []string, device End) Link {
	guid, description, status := m[1], m[2], m[5]
	switch {
	case description != "" && (guid != "" || device.Description == ""): // -l; see inferLocalKinds
		device = End{Description: strings.TrimSpace(description)}
	case device.Kind == Unknown && guid != "": // an excerpt without headers
		device.Kind = Adapter
	case device.Kind == Unknown:
		device.Kind = Switch
	}
	device.GUID = cmp.Or(guid, device.GUID)
	device.LID, device.Port = atoi(m[3]), atoi(m[4])
	link := Link{
		Format:  LinkInfo,
		Local:   device,
		Remote:  End{GUID: m[6], LID: atoi(m[7]), Port: atoi(m[8]), Description: strings.TrimSpace(m[9])},
		CouldBe: strings.TrimSpace(couldBe.FindString(m[10])),
	}
	if state := linkInfoState.FindStringSubmatch(status); state != nil {
		link.State, link.Phys = state[1], state[2]
	}
	if rate := linkInfoRate.FindStringSubmatch(status); rate != nil {
		link.Rate, link.Speed = strings.Join(strings.Fields(rate[0]), " "), rate[2]
		if !strings.EqualFold(link.State, "Down") {
			link.Width = atoi(rate[1])
		}
	}
	return link
}

// inferLocalKinds distinguishes switches from adapters in iblinkinfo -l. An adapter has at most two ports, each with
// its own GUID, and can only be discovered through a port that is up. The ports of a switch share one GUID.
func inferLocalKinds(links []Link) {
	id := func(e End) string { return cmp.Or(NormalizeGUID(e.GUID), e.Description) }
	firstPort := map[string]int{}
	isSwitch := map[string]bool{}
	for _, l := range links {
		for _, e := range []End{l.Local, l.Remote} {
			key := id(e)
			firstPort[key] = cmp.Or(firstPort[key], e.Port)
			isSwitch[key] = isSwitch[key] || e.Port > 2 || e.Port != firstPort[key]
		}
		if l.Width == 0 {
			isSwitch[id(l.Local)] = true
		}
	}
	for i := range links {
		e := &links[i].Local
		switch {
		case e.Kind != Unknown || links[i].Format != LinkInfo:
		case isSwitch[id(*e)] || switchDescription.MatchString(e.Description):
			e.Kind = Switch
		default:
			e.Kind = Adapter
		}
	}
}

// completeRemoteEnds fills in the remote ends of iblinkinfo, which have only a LID and a description. It uses the
// device's own rows or, if there are none, the form of its description.
func completeRemoteEnds(links []Link) {
	type identity struct {
		lid         int
		description string
	}
	listed := map[identity]End{}
	for _, l := range links {
		key, own := identity{l.Local.LID, l.Local.Description}, l.Local
		if other, ok := listed[key]; ok && own.LID == 0 && other.GUID != own.GUID { // no subnet manager has assigned LIDs
			own.GUID, own.Ambiguous = "", true
		}
		listed[key] = own
	}
	for i := range links {
		remote := &links[i].Remote
		own, ok := listed[identity{remote.LID, remote.Description}]
		switch {
		case remote.Kind != Unknown:
		case ok && remote.GUID != "": // -l
			remote.Kind = own.Kind
		case ok:
			remote.Kind, remote.GUID, remote.Ambiguous = own.Kind, own.GUID, own.Ambiguous
		case links[i].Local.Kind == Adapter, switchDescription.MatchString(remote.Description):
			remote.Kind = Switch
		case strings.Contains(remote.Description, " "):
			remote.Kind = Adapter
		}
	}
}

func parseKind(word string) Kind {
	switch word {
	case "Switch", "SW", "S":
		return Switch
	case "Ca", "CA", "H":
		return Adapter
	}
	return Router
}

// atoi parses a LID, port or width. It returns 0 if s is empty or exceeds 16 bits.
func atoi(s string) int {
	n, err := strconv.ParseUint(s, 10, 16)
	if err != nil {
		return 0
	}
	return int(n)
}
