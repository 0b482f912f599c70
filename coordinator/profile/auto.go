package profile

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Auto names the profile that For builds from the hardware that it is given.
const Auto = "auto"

// NewAuto returns the profile Auto, which has no hardware and no limits yet.
func NewAuto() *Profile { return &Profile{Name: Auto, Selector: Auto, auto: true} }

// IsAuto reports whether the profile, which may be nil, still waits for its hardware.
func (p *Profile) IsAuto() bool { return p != nil && p.auto }

// asFound is the source of hardware that nobody has stated.
const asFound = "as found, not as ordered"

// fromHardware builds the profile Auto. A known board gets the shared limits of its built-in profile, but none of a vendor.
// Other hardware gets only those for its ports.
func (p *Profile) fromHardware(found Found) *Profile {
	out := &Profile{Name: Auto, Selector: Auto, AsFound: true, WarnPercent: new(0.0), NICs: p.NICs}
	g := found.gpus
	var groups, title []string
	if g.count > 0 {
		product := strings.Join(sliceutil.Map(found.models(), regexp.QuoteMeta), "|")
		out.GPUs = &GPUs{Count: g.count, Product: product, NVLinks: g.up, Source: asFound}
	}
	known := builtinWhere(func(b *Profile) bool { return len(b.Include) > 0 && b.NICs.Fabric == "" && b.hasGPUs(g) })
	if known != nil {
		out.GPUs, out.SourceNodes = known.GPUs, known.SourceNodes
		groups = slices.DeleteFunc(known.Include, func(name string) bool { return name == portGroup })
	}
	switch {
	case p.isOrdered() && found.overTCP && known == nil && p.NICs.network().Link == "":
		interfaces := *p.NICs
		interfaces.Fabric, out.NICs = tcpFabric, &interfaces
	case p.isOrdered():
	case found.Network.Ports > 0:
		out.NICs = nicsOf(found.Network, asFound)
	case known != nil && g.count == 0: // a log
		out.NICs, out.PCIe = known.NICs, known.PCIe
		out.NICs.Link = ""
	case found.Network.Gbps > 0:
		out.NICs = &NICs{Count: 1, Gbps: found.Network.Gbps, Source: asFound}
	}
	if out.GPUs != nil {
		title = append(title, fmt.Sprintf("%d × %s", out.GPUs.Count, textfmt.OneLine(strings.Join(found.models(), " or "))))
		if g.count == 0 { // results show only the model
			title[0] = "an assumed " + title[0]
		}
	}
	if out.NICs != nil && out.NICs.Fabric != tcpFabric {
		if !found.inSoftware {
			groups = append(groups, pairGroup(out.NICs.network()))
		}
		if !p.isOrdered() {
			title = append(title, describeNetwork(out.NICs.network()))
		}
	}
	out.Title = cmp.Or(strings.Join(title, ", "), "no devices")
	out.Limits = out.included(groups...)
	for i := range out.Limits {
		if l := &out.Limits[i]; l.Percent.Port > 0 && known == nil && g.count > 0 && !g.nearNICs {
			l.Memory = record.MemoryHost // no source says what GPU memory reaches through a CPU
		}
	}
	out.renewProducts()
	return out
}

// builtinWhere returns the first built-in profile that fits, as its file states it, or nil.
func builtinWhere(fits func(*Profile) bool) *Profile {
	i := slices.IndexFunc(builtins(), fits)
	if i < 0 {
		return nil
	}
	return mustDecodeBuiltin(Names()[i]) // the caller may change it
}

// builtins returns the built-in profiles in the order of Names. Callers must not change them.
var builtins = sync.OnceValue(func() []*Profile { return sliceutil.Map(Names(), mustDecodeBuiltin) })

func mustDecodeBuiltin(name string) *Profile {
	p, err := decodeBuiltin(name)
	if err != nil {
		panic(err) // the files are embedded, and tested
	}
	return p
}

// hasGPUs reports whether a built-in profile is for a set of GPUs and their NVLinks. What was not reported counts as equal.
func (p *Profile) hasGPUs(g gpuSet) bool {
	lacksSwitch := p.GPUs.NVLinkGBps > 0 && g.withoutSwitch
	sameLinks := (g.nvlinks == 0 || g.nvlinks >= p.GPUs.NVLinks) && !lacksSwitch
	return p.GPUs.fits(g.model) && (g.count == 0 || g.count == p.GPUs.Count) && sameLinks
}

// Fitting returns the name of a built-in profile that has limits for the hardware, or else Auto. It returns "" if Auto
// has none either, as for PCIe cards on plain Ethernet.
func Fitting(found Found) string {
	n := found.Network
	p := builtinWhere(func(p *Profile) bool {
		if p.NICs == nil || !p.hasGPUs(found.gpus) {
			return false
		}
		least := p.NICs.network()
		sameLink := least.Link == n.Link || least.Link == "" && n.Link != efaLink
		ports := n.Ports
		if n.LinkGbps >= least.Gbps {
			ports *= int(n.Gbps / n.LinkGbps)
		}
		return sameLink && n.Gbps >= least.Gbps && ports >= least.Ports
	})
	switch {
	case p != nil:
		return p.Name
	case len(NewAuto().For(found).Limits) == 0:
		return ""
	}
	return Auto
}

// HardwareWarnings returns warnings about hardware that the profile accepts, and by which all nodes have lower limits.
// No comparison between them shows that. The profile is nil, or a result of For.
func (p *Profile) HardwareWarnings() (out []record.Finding) {
	if p == nil || p.NICs == nil {
		return nil
	}
	add := func(byDesign bool, subject, got, want, remedy string) {
		out = append(out, record.Finding{ID: findingid.Hardware, Verdict: record.Warn, Subject: subject,
			Got: got, Want: want, Remedy: remedy})
		if byDesign {
			out[len(out)-1].State = record.ByDesign
		}
	}
	const ifOrdered = "; if that is what was ordered, state it with --network"
	if p.AsFound && !p.isOrdered() && len(p.found.down) > 0 {
		add(!p.found.needsAllPorts(), "ports beside GPUs", "down on all nodes: "+textfmt.Some(p.found.down), "all up",
			"check their cables and switches"+ifOrdered)
	}
	n := p.networkFor(p.found.Network)
	if n.Cards == 0 || !slices.ContainsFunc(p.Limits, func(l Limit) bool { return l.followsNetwork() }) {
		return out
	}
	card := totalGbps(n) / float64(n.Cards)
	admitsSeveral, pathAllowsMore := p.AsFound || p.NICs.Assumed != "", n.PathGbps == 0 || n.PathGbps >= n.MaxGbps
	switch {
	case n.PathGbps > 0 && n.PathGbps < card:
		isSound := !n.TrainedDown && p.found.Network.PathGbps >= p.MinSlotGbps()
		add(isSound, "PCIe paths of the NICs", fmt.Sprintf("%g Gb/s on most nodes, which lowers the limits", n.PathGbps),
			fmt.Sprintf("the %g Gb/s of a NIC's ports", card), "check the width and generation of the slots, and the BIOS (busbw check)")
	case !p.isOrdered() && card < n.MaxGbps && (admitsSeveral || pathAllowsMore):
		add(true, "rate of the ports", fmt.Sprintf("%g Gb/s per NIC on most nodes, so they may have trained down", card),
			fmt.Sprintf("the %g Gb/s that such a NIC can reach", n.MaxGbps), "check the cables and the speed of the switch ports"+ifOrdered)
	}
	return out
}

// missingLimits returns a finding that names the tests between nodes for which hardware as found has no limit. Those within a node
// have the rate of their links.
func (p *Profile) missingLimits() []record.Finding {
	var missing []string
	for _, kind := range []struct {
		name    string
		isLimit func(Limit) bool
	}{
		{"collectives between nodes", func(l Limit) bool { return l.Scope == record.GlobalScope }},
		{"the bandwidth of ports", func(l Limit) bool { return l.Test == PairTest }},
		{"latency", func(l Limit) bool { return l.Test == LatencyTest }},
	} {
		if p.AsFound && !slices.ContainsFunc(p.Limits, kind.isLimit) {
			missing = append(missing, kind.name)
		}
	}
	if missing == nil {
		return nil
	}
	return []record.Finding{{ID: findingid.Hardware, Verdict: record.Unknown, Subject: "limits of profile " + p.Name,
		Got:  "none for " + strings.Join(missing, ", ") + ": the nodes are only compared with each other there",
		Want: "a published table of healthy nodes with this hardware" + hardware.IfUnlisted(p.found.gpus.model)}}
}

// Origin says where the hardware of a profile as found comes from. It is "" for other profiles, and for nil.
func (p *Profile) Origin() string {
	switch {
	case p == nil || !p.AsFound:
		return ""
	case p.isOrdered():
		return fmt.Sprintf("GPUs %s (%s); network as ordered (%s)", asFound, p.Title, describeNetwork(p.NICs.network()))
	}
	return fmt.Sprintf("hardware %s (%s)", asFound, p.Title)
}
