package record

import (
	"cmp"
	"maps"
	"math"
	"slices"
)

// Values of LineRate.NarrowedBy.
const (
	NarrowedBySlot  = "PCIe slot"
	NarrowedByCable = "shared cable"
)

// LineRate is what some ports of one node carry per direction.
type LineRate struct {
	GBps       float64 `json:"gb_per_s"`
	NarrowedBy string  `json:"narrowed_by,omitempty"` // what carries less than the ports themselves
	OneRank    bool    `json:"one_rank,omitempty"`    // only the ports of one rank count; see Traffic.UsesOneRank
}

// Label names the rate.
func (l LineRate) Label() string {
	if l.NarrowedBy == NarrowedBySlot || l.NarrowedBy == NarrowedByCable {
		return LineRateLimit + " (" + l.NarrowedBy + ")"
	}
	return LineRateLimit
}

// Among returns the part of each of n users.
func (l LineRate) Among(n float64) LineRate {
	l.GBps /= max(1, n)
	return l
}

// Lower returns the lower of two rates. An unknown one, which is zero, does not count.
func (l LineRate) Lower(other LineRate) LineRate {
	if l.GBps == 0 || other.GBps > 0 && other.GBps < l.GBps {
		return other
	}
	return l
}

// Wiring says what a port may share with other ports of its node. What is unknown is zero.
type Wiring struct {
	Card     string  `json:"card,omitempty"`          // equal for the ports in one slot
	SlotGBps float64 `json:"slot_gb_per_s,omitempty"` // the data for which that slot is built
	Cable    string  `json:"cable,omitempty"`         // the name of the first port with the same cable, if that is another

	HostLink string  `json:"host_link,omitempty"`     // equal for the ports whose narrowest PCIe link to the CPU is the same
	HostGBps float64 `json:"host_gb_per_s,omitempty"` // the data for which that link is built
}

// InHostMemory returns the wiring for a test in host memory, in which the narrowest link to the CPU counts as the slot.
func (w Wiring) InHostMemory() Wiring {
	if w.HostGBps > 0 {
		w.Card, w.SlotGBps = w.HostLink, w.HostGBps
	}
	return w
}

// A WiredPort is an RDMA port or a network interface.
type WiredPort struct {
	Name string
	GBps float64
	Wiring
}

func (p WiredPort) cable() string { return cmp.Or(p.Cable, p.Name) }

// Shares reports whether two ports of a node have the same slot or cable.
func (p WiredPort) Shares(other WiredPort) bool {
	return p.cable() == other.cable() || p.Card != "" && p.Card == other.Card
}

// LineRateOf returns what the ports of a node carry together. A port may be listed repeatedly.
func LineRateOf(ports []WiredPort) LineRate {
	byName, byCable, byCard := map[string]float64{}, map[string]float64{}, map[string]float64{}
	for _, p := range ports {
		if _, seen := byName[p.Name]; seen {
			continue
		}
		card := cmp.Or(p.Card, p.Name)
		byName[p.Name] = p.GBps
		byCable[p.cable()] = max(byCable[p.cable()], p.GBps)
		byCard[card] = min(byCard[card]+p.GBps, cmp.Or(p.SlotGBps, math.Inf(1)))
	}
	line := LineRate{GBps: sumOfRates(byName)}
	for _, other := range []LineRate{
		{GBps: sumOfRates(byCable), NarrowedBy: NarrowedByCable},
		{GBps: sumOfRates(byCard), NarrowedBy: NarrowedBySlot},
	} {
		if IsLowerRate(other.GBps, line.GBps) {
			line = other
		}
	}
	return line
}

// sumOfRates adds in a fixed order, so that equal nodes get equal sums.
func sumOfRates(rates map[string]float64) (sum float64) {
	for _, gbps := range slices.Sorted(maps.Values(rates)) {
		sum += gbps
	}
	return sum
}

// IsLowerRate reports whether a rate is known, and lower than another by more than rounding.
func IsLowerRate(gbps, other float64) bool { return gbps > 0 && gbps < 0.999*other }
