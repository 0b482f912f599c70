package judge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/rdma/ibdiag"
	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// LinkEnd is one end of a link, as iblinkinfo or ibnetdiscover shows it.
type LinkEnd struct {
	Origin
	From, To string // "gpu-node-3 HCA-1", "MF0;switch01:MQM8700/U1"
	Switch   bool   // From is a switch
	LID      int
	Port     int
	Width    int     // lanes; 0 if the link is down
	Gbps     float64 // signaling rate per lane
	State    string  // "Active"
	Phys     string  // "LinkUp"
	Could    string  // "Could be 53.125 Gbps"
}

func (l LinkEnd) describe() string {
	if l.Width == 0 {
		return cmp.Or(l.State, "down") + "/" + cmp.Or(l.Phys, "?")
	}
	return fmt.Sprintf("%dX %s, %s Gb/s", l.Width, cmp.Or(hardware.LaneAt(l.Gbps).Name, formatNumber(l.Gbps)), formatNumber(l.rate()))
}

// mode returns the width and speed. 2X HDR and 4X EDR have the same rate, but different causes.
func (l LinkEnd) mode() ibdiag.Rate {
	return ibdiag.Rate{Width: l.Width, LaneGbps: hardware.LaneAt(l.Gbps).Gbps}
}

func (l LinkEnd) rate() float64 { return l.mode().Gbps() }

func (l LinkEnd) subject() string {
	return fmt.Sprintf("%s port %d", strings.TrimSpace(l.From), l.Port)
}

// showsSupport reports whether the tool would have remarked on a link that is slower than its ends support.
func (l LinkEnd) showsSupport() bool { return l.Origin != "ibnetdiscover" }

// isInterSwitch reports whether the link joins two switches. names is the set of switch names.
func (l LinkEnd) isInterSwitch(names map[string]bool) bool {
	return l.Switch && l.To != "" && names[l.To]
}

// isAggregationNode reports whether this end is part of a switch (in-network reduction), not a host.
func (l LinkEnd) isAggregationNode() bool { return strings.Contains(l.From, "Aggregation Node") }

// isHost reports whether this end is the port of a host.
func (l LinkEnd) isHost() bool { return !l.Switch && !l.isAggregationNode() }

// subnet is what the links of a subnet are compared with. Rates are in Gb/s.
type subnet struct {
	listed, switches map[string]bool // the names of all devices whose ports are listed, and of the switches among them
	hosts            []LinkEnd       // those that are up
	hostsByRate      map[float64]int
	models           hostPorts
	hostRate         float64 // the most common rate of hosts
	trunkRate        float64 // that of links between switches
	edgeRate         float64 // that of switch ports whose peer is not listed
	topRate          float64
}

func surveySubnet(lanes []LinkEnd) *subnet {
	s := &subnet{listed: map[string]bool{}, switches: map[string]bool{}, hostsByRate: map[float64]int{}}
	for _, l := range lanes {
		s.listed[strings.TrimSpace(l.From)] = true
		if l.Switch {
			s.switches[strings.TrimSpace(l.From)] = true
		}
	}
	trunks, edges := map[float64]int{}, map[float64]int{}
	for _, l := range lanes {
		s.topRate = max(s.topRate, l.rate())
		if l.Width <= 0 {
			continue
		}
		if l.Switch && !s.listed[l.To] {
			edges[l.rate()]++
		}
		if l.isHost() {
			s.hosts = append(s.hosts, l)
			s.hostsByRate[l.rate()]++
		}
		if l.isInterSwitch(s.switches) {
			trunks[l.rate()]++
		}
	}
	s.hostRate, s.trunkRate, s.edgeRate = mostCommonRate(s.hostsByRate), mostCommonRate(trunks), mostCommonRate(edges)
	s.models = countHostPorts(s.hosts, s.hostRate)
	return s
}

// Subnet judges the links of an InfiniBand subnet. A host that is slower than most hosts fails. If all hosts are
// slower than the switches, that is only a remark, because their NICs may be slower models.
func Subnet(lanes []LinkEnd) []record.Finding {
	var out []record.Finding
	s := surveySubnet(lanes)
	unmanaged, isUnmanaged := unmanagedSubnet(lanes)
	if isUnmanaged {
		out = append(out, unmanaged)
	}
	for _, l := range lanes {
		if f, ok := s.judgeLink(l, !isUnmanaged); ok {
			out = append(out, f)
		}
	}
	if out == nil && s.topRate > 0 {
		out = append(out, record.Finding{ID: findingid.FabricLink, Subject: "switch ports", Verdict: record.Pass,
			Got: "no active link is slow; ports without a link partner are assumed empty"})
	}
	if len(s.hosts) > 1 && len(s.hostsByRate) == 1 && s.hostRate < s.topRate {
		out = append(out, record.Finding{ID: findingid.FabricRate, Subject: "all hosts", Verdict: record.Pass,
			Got: fmt.Sprintf("%d hosts run at %s Gb/s on a subnet that also runs %s Gb/s: "+
				"normal if their NICs or cables are slower models (compare the active and supported speed of one)",
				len(s.hosts), formatNumber(s.hostRate), formatNumber(s.topRate)),
			Evidence: []record.Evidence{s.hosts[0].evidence("host links", s.hosts[0].describe()),
				s.hosts[0].evidence("link type", "InfiniBand (LIDs are assigned)")}})
	}
	return append(out, sharedLIDs(s.hosts)...)
}

// judgeLink judges one end of a link. ok is false if there is nothing to report. managed means that a subnet manager runs.
func (s *subnet) judgeLink(l LinkEnd, managed bool) (f record.Finding, ok bool) {
	f = record.Finding{ID: findingid.FabricLink, Subject: l.subject(), Verdict: record.Pass, Got: l.describe()}
	f.Evidence = []record.Evidence{l.evidence(fmt.Sprintf("%s port %d → %s", l.From, l.Port, l.To),
		l.describe()+" "+strings.Join(nonEmpty(l.State, l.Phys), "/"))}
	host := l.isHost()
	const remedy = "reseat or replace the cable or module; compare the speeds enabled at both ends"
	switch {
	case l.Width == 0 && l.Switch && l.To == "": // an empty port
		return f, false
	case l.Width == 0 && strings.EqualFold(l.Phys, "Disabled"):
		f.Verdict = record.NA
		f.Got += ": disabled, not in use"
	case l.Width == 0:
		f.Verdict, f.Want, f.Remedy = record.Fail, "up", "check the cable and the remote port"
	case ibdiag.Unconfigured(l.State) && managed:
		f.Verdict, f.Want = record.Fail, "Active"
		f.Remedy = subnetManagerRemedy
		f.Got += ": no subnet manager has configured it"
	case l.Gbps == 0:
		f.Verdict, f.Got = record.Unknown, fmt.Sprintf("%dX at a speed that the tool did not recognize", l.Width)
	case host && l.rate() < s.hostRate && s.models.maySupportNoMore(l):
		f.Verdict, f.Want = record.Warn, fmt.Sprintf("%s Gb/s, like most hosts", formatNumber(s.hostRate))
		why := "neither end supports more, and "
		if !l.showsSupport() {
			why = ""
		}
		f.Got += fmt.Sprintf(": %s%d hosts run at this rate", why, s.models.byMode[l.mode()])
		f.Remedy = "check whether these hosts have slower NICs, as storage hosts may; otherwise " + remedy
	case host && l.rate() < s.hostRate:
		f.Verdict, f.Want, f.Remedy = record.Fail, fmt.Sprintf("%s Gb/s, like most hosts", formatNumber(s.hostRate)), remedy
	case l.Width == 1:
		f.Verdict, f.Want, f.Remedy = record.Fail, "4X", remedy
	case l.Could == "" && l.rate() < s.trunkRate && l.isInterSwitch(s.switches):
		f.Verdict, f.Want = record.Warn, fmt.Sprintf("%s Gb/s, like most links between switches", formatNumber(s.trunkRate))
		f.Remedy = remedy
	case host && l.Width == 2 && l.Could == "" && s.hostsByRate[l.rate()] == 1:
		f.Verdict, f.Want, f.Remedy = record.Warn, "4X", "check the lane count of the NIC and cable models; if it is 4, "+remedy
		f.Got += ": " + twoLanesText
	case l.Could != "":
		f.Verdict, f.Remedy = record.Warn, remedy
		f.Want = strings.TrimPrefix(strings.ReplaceAll(l.Could, " Could be ", " "), "Could be ") + ", which both ends support"
	case l.Switch && !s.listed[l.To] && l.rate() < s.edgeRate:
		f.Verdict, f.Want = record.Warn, fmt.Sprintf("%s Gb/s, like most switch ports", formatNumber(s.edgeRate))
		f.Remedy = "check whether the peer is a slower NIC; otherwise " + remedy
		f.Got += ", to " + l.To
	case !host || ibdiag.Unconfigured(l.State):
		return f, false
	}
	return f, true
}

const subnetManagerRemedy = "check that a subnet manager responds (sminfo), and read its log; the cable is not the cause"

// unmanagedSubnet returns one finding for all links that wait for a subnet manager, if most do. They have one cause.
func unmanagedSubnet(ends []LinkEnd) (f record.Finding, ok bool) {
	var waiting []string
	up := 0
	for _, l := range ends {
		if l.Width == 0 {
			continue
		}
		up++
		if ibdiag.Unconfigured(l.State) {
			waiting = append(waiting, l.subject())
		}
	}
	if len(waiting) <= 2 || 2*len(waiting) <= up {
		return f, false
	}
	return record.Finding{ID: findingid.FabricLink, Subject: "fabric", Verdict: record.Fail, Want: "Active",
		Got:      fmt.Sprintf("no subnet manager has configured %d of the %d ports that are up", len(waiting), up),
		Evidence: []record.Evidence{ends[0].evidence("ports", joinNames(waiting))}, Remedy: subnetManagerRemedy}, true
}

// hostPorts counts the ports of hosts, to tell a slower model of NIC from a degraded link.
type hostPorts struct {
	byMode   map[ibdiag.Rate]int
	fastHost map[string]bool // the host has a port at the usual rate
	fastLead map[string]int  // by device: ports at the usual rate minus slower ones
}

// hostAndDevice splits a description such as "gpu-01 mlx5_0". It reports false if that names no host.
func (l LinkEnd) hostAndDevice() (host, device string, ok bool) {
	words := strings.Fields(l.From)
	if len(words) != 2 || strings.HasPrefix(words[0], "localhost") {
		return "", "", false
	}
	return words[0], fmt.Sprint(words[1], "/", l.Port), true
}

func countHostPorts(hosts []LinkEnd, usual float64) hostPorts {
	p := hostPorts{byMode: map[ibdiag.Rate]int{}, fastHost: map[string]bool{}, fastLead: map[string]int{}}
	for _, l := range hosts {
		p.byMode[l.mode()]++
		switch host, device, ok := l.hostAndDevice(); {
		case !ok:
		case l.rate() >= usual:
			p.fastHost[host] = true
			p.fastLead[device]++
		default:
			p.fastLead[device]--
		}
	}
	return p
}

// maySupportNoMore reports whether a slow port may be a slower model: it has all lanes, and others are like it.
// If the tool does not show what a port supports, one that is slower than both its host and its rail is degraded.
func (p hostPorts) maySupportNoMore(l LinkEnd) bool {
	if l.Width != 4 || l.Could != "" || p.byMode[l.mode()] < 2 {
		return false
	}
	host, device, _ := l.hostAndDevice()
	return l.showsSupport() || !p.fastHost[host] || p.fastLead[device] <= 0
}

// mostCommonRate returns the rate with the highest count. The higher rate wins a tie.
func mostCommonRate(counts map[float64]int) (hostRate float64) {
	for r, n := range counts {
		if n > counts[hostRate] || n == counts[hostRate] && r > hostRate {
			hostRate = r
		}
	}
	return hostRate
}

// sharedLIDs finds NICs that present one physical port as several devices.
func sharedLIDs(hosts []LinkEnd) []record.Finding {
	by := map[int][]string{}
	var lids []int
	for _, h := range hosts {
		if h.LID > 0 && !slices.Contains(by[h.LID], h.From) {
			if by[h.LID] == nil {
				lids = append(lids, h.LID)
			}
			by[h.LID] = append(by[h.LID], h.From)
		}
	}
	var out []record.Finding
	for _, lid := range lids {
		if len(by[lid]) > 1 {
			out = append(out, sharedPortFinding(by[lid], fmt.Sprintf("LID %d", lid)))
		}
	}
	return out
}

func sharedPortFinding(names []string, proof string) record.Finding {
	return record.Finding{ID: findingid.FabricSharedPort, Subject: strings.Join(names, ", "), Verdict: record.Pass,
		Got:      "one cable, shown as " + fmt.Sprint(len(names)) + " devices that share its bandwidth",
		Evidence: []record.Evidence{{From: "same port", Value: proof}}}
}

// SharedPorts finds devices of one node that have the same port GUID. A NIC with two PCIe connections (Socket
// Direct) has only one cable.
func SharedPorts(guids map[string]string, node string) []record.Finding {
	by := map[string][]string{}
	for dev, g := range guids {
		by[g] = append(by[g], dev)
	}
	var out []record.Finding
	for g, devs := range by {
		if len(devs) > 1 && strings.Trim(g, "0x:") != "" {
			slices.Sort(devs)
			f := sharedPortFinding(devs, "port GUID "+g)
			f.Node = node
			out = append(out, f)
		}
	}
	slices.SortFunc(out, func(a, b record.Finding) int { return strings.Compare(a.Subject, b.Subject) })
	return out
}
