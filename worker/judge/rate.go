package judge

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// PortRates judges the rate of each active port. It compares the rate with want (Gb/s; 0 if unknown), with the ports of
// the same type on all nodes, and with the maximum of the type. The rate of an inactive port is stale and is not
// judged.
//
// If ports of one type reach want and no port of another type does, the other type is assumed to serve another
// purpose, such as storage, and want does not apply to it.
func PortRates(ports []Port, want float64) []record.Finding {
	kinds := map[string]*peerRates{} // by typeKey
	active := slices.DeleteFunc(slices.Clone(ports), func(p Port) bool { return !p.isActive() || p.Gbps <= 0 || p.Switches })
	for _, p := range active {
		t := kinds[p.typeKey()]
		if t == nil {
			t = &peerRates{}
			kinds[p.typeKey()] = t
		}
		t.all++
		t.best, t.bestNIC = max(t.best, p.Gbps), max(t.bestNIC, p.nicGbps())
	}
	for _, p := range active {
		if t := kinds[p.typeKey()]; p.Gbps >= t.best*0.99 {
			t.fast++
		}
	}
	reaches := func(t *peerRates) bool { return t != nil && t.bestNIC >= want*0.99 }
	anyReaches := slices.ContainsFunc(slices.Collect(maps.Values(kinds)), reaches)
	var out []record.Finding
	for _, p := range ports {
		w, t := want, kinds[p.typeKey()]
		if anyReaches && !reaches(t) {
			w = 0
		}
		out = append(out, rateFinding(p, w, t))
	}
	return out
}

// peerRates summarizes the active ports of one type: their best rate in Gb/s, how many run at it, and how many
// there are.
type peerRates struct {
	best      float64
	bestNIC   float64 // of nicGbps
	fast, all int
}

// typeKey returns a key that is equal for ports that should run at the same rate.
func (p Port) typeKey() string {
	return fmt.Sprint(p.Layer, " ", p.Type, " ", p.Board, " ", len(p.Bond.Members) > 0, p.Bond.Failover)
}

// nicGbps returns the rate of the port's NIC if all its active planes were like this one. So a slow plane misses an
// expected rate, and the others do not.
func (p Port) nicGbps() float64 { return p.Gbps * float64(max(p.Planes, 1)) }

// rateText returns the rate of a port, and what it is made of.
func (p Port) rateText() string {
	text := formatNumber(p.Gbps) + " Gb/s"
	switch {
	case len(p.Bond.Members) > 0:
		text += " (" + describeMembers(p.Bond) + ")"
	case p.Planes > 1:
		text += fmt.Sprintf(", one of %d active planes", p.Planes)
	case p.Width > 0:
		text += fmt.Sprintf(", %d lanes", p.Width)
	}
	return text
}

// lowestIBGbps is the rate of four lanes at InfiniBand's lowest speed, SDR.
const lowestIBGbps = 10

func rateFinding(p Port, want float64, peers *peerRates) record.Finding {
	f := record.Finding{ID: findingid.RDMAPortRate, Node: p.Node, Subject: p.Subject(), Device: p.device(), Verdict: record.Pass}
	if !p.isActive() || p.Gbps == 0 {
		f.Verdict, f.Got = p.whyNoRate()
		return f
	}
	f.Got = p.rateText()
	f.Evidence = append(f.Evidence, p.evidence("rate", f.Got))
	if p.Type != "" {
		f.Evidence = append(f.Evidence, p.evidence("hca_type", p.Type))
	}
	const remedy = "reseat or replace the cable or module, then compare the enabled speeds (mlxlink) and the firmware at both ends"
	nic := hardware.NICOf(p.Type)
	maxGbps := nic.MaxGbps
	slow, fastest := slowMember(p.Bond)
	isLowest := p.isAtLowestSpeed()
	switch {
	case p.Switches:
		f.Verdict = record.NA
		f.Got += ": assumed to be one of the four NVSwitch management ports"
	case want > 0 && p.nicGbps() < want*0.99:
		f.Verdict, f.Want, f.Remedy = record.Fail, formatNumber(want)+" Gb/s", remedy
		if p.Planes > 1 {
			f.Want += " over all planes"
		}
	case slow != nil:
		f.Verdict, f.Want, f.Remedy = record.Fail, fmt.Sprintf("%s Gb/s on %s too", formatNumber(fastest), slow.Name), remedy
		if slow.Backup && p.Bond.Failover {
			f.Verdict = record.Warn
		}
	case p.isInfiniBand() && p.Width == 1 && (want == 0 || p.Gbps < want):
		f.Verdict, f.Want, f.Remedy = record.Fail, "4 lanes", remedy
		f.Got += ": 3 of 4 lanes are down"
	case isLowest && maxGbps >= 40:
		f.Verdict, f.Want, f.Remedy = record.Fail, fmt.Sprintf("up to %s Gb/s (type %s)", formatNumber(maxGbps), p.Type), remedy
		f.Got += ": the link fell back to the lowest speed"
	case isLowest && nic.Virtual: // every card with such functions is faster
		f.Verdict, f.Want, f.Remedy = record.Fail, "more than the lowest InfiniBand speed", remedy
	case isLowest && maxGbps == 0 && want == 0:
		f.Verdict, f.Want = record.Warn, "more than the lowest InfiniBand speed"
		f.Remedy = remedy + " (a kernel older than the NIC also shows this rate)"
	case p.Gbps < peers.best*0.99:
		f.Verdict, f.Remedy = record.Warn, remedy
		if peers.fast*2 > peers.all {
			f.Verdict = record.Fail
		}
		f.Want = fmt.Sprintf("%s Gb/s, like %d of %d ports of this type", formatNumber(peers.best), peers.fast, peers.all)
	case want == 0 && maxGbps >= p.nicGbps()*3.9:
		f.Verdict, f.Want, f.Remedy = record.Warn, fmt.Sprintf("up to %s Gb/s (type %s)", formatNumber(maxGbps), p.Type),
			"check whether the switch or cable is rated for only a quarter of the NIC's speed; otherwise "+remedy
	case want == 0 && maxGbps > p.nicGbps()*1.01:
		f.Want = fmt.Sprintf("up to %s Gb/s (type %s); less is normal with a slower NIC model, cable or switch",
			formatNumber(maxGbps), p.Type)
		if p.isOnHalfItsLanes() && peers.all == 1 { // a splitter cable has two lanes too
			f.State = record.InDoubt
		}
	}
	return f
}

// whyNoRate returns the verdict and the reason for a port that has no current rate.
func (p Port) whyNoRate() (record.Verdict, string) {
	switch {
	case p.isActive():
		return record.Unknown, "the rate is not reported"
	case p.State == stateUnknown:
		return record.Unknown, "the port state is not reported"
	}
	return record.NA, "the port is not active, so its rate is stale"
}

func (p Port) isAtLowestSpeed() bool { return p.isInfiniBand() && p.Gbps <= lowestIBGbps }

func (p Port) isOnHalfItsLanes() bool { return p.isInfiniBand() && p.Width == 2 }

// fullMTU is the largest MTU of InfiniBand and RoCE, in bytes.
const fullMTU = 4096

// MTUs judges the active MTU of each port. The cost of a small MTU follows from the header size: 26 B per packet on
// InfiniBand, 82 B on RoCE v2.
func MTUs(ports []Port) []record.Finding {
	var out []record.Finding
	for _, p := range ports {
		f := record.Finding{ID: findingid.RDMAMTU, Node: p.Node, Subject: p.Subject(), Device: p.device(), Verdict: record.Pass,
			Want: fmt.Sprint(fullMTU, " B")}
		mtu := p.MTU
		switch {
		case !p.isActive(), p.Switches:
			continue
		case mtu > 0:
			f.Evidence = append(f.Evidence, p.evidence("active_mtu", mtu))
		case p.isEthernet() && p.NetMTU > 0:
			f.Evidence = append(f.Evidence,
				record.Evidence{From: "/sys/class/net/" + cmp.Or(p.Netdev, "?") + "/mtu", Value: fmt.Sprint(p.NetMTU)})
			for _, m := range []int{256, 512, 1024, 2048, 4096} {
				if m+82-24 <= p.NetMTU { // the interface MTU excludes preamble, gap and frame check sequence
					mtu = m
				}
			}
		}
		f.Got = fmt.Sprintf("%d B", mtu)
		header := 26
		if p.isEthernet() {
			header = 82
		}
		share := 100 * float64(mtu) / float64(mtu+header)
		switch {
		case mtu == 0:
			f.Verdict = record.Unknown
			f.Got = "neither sysfs nor a network interface reports the active MTU (ibv_devinfo shows active_mtu)"
		case mtu >= fullMTU, p.MaxMTU > 0 && mtu >= p.MaxMTU:
		case mtu == fullMTU/2 && p.isInfiniBand():
			f.Got += fmt.Sprintf(" (%.1f %% of the rate is payload)", share)
		default:
			f.Verdict = record.Warn
			f.Got += fmt.Sprintf(": only %.1f %% of the rate is payload", share)
			f.Remedy = "set the MTU of the interface to 4200 or more on every node and switch in the path"
			if p.isInfiniBand() {
				f.Remedy = "set the MTU of the partition in the subnet manager to 4096 (mtu=5)"
			}
		}
		out = append(out, f)
	}
	return out
}
