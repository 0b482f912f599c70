package profile

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"

	"busbw/collectives/schedule"
	"busbw/coordinator/document"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware"
	"busbw/reports/record"
)

// Share states a limit in percent of a line rate. Of several, the lowest product counts.
type Share struct {
	Network float64 `yaml:"network,omitempty"` // see Profile.networkRate
	Port    float64 `yaml:"port,omitempty"`
	NVLink  float64 `yaml:"nvlink,omitempty"`
}

//go:embed shares.yaml
var sharesFile []byte

// Groups of shares.yaml that the program needs itself.
const (
	portGroup     = "port"
	efaGroup      = "efa"
	ringsGroup    = "rings"
	allToAllGroup = "alltoall"
)

// A limitGroup is a set of limits that profiles include by its name.
type limitGroup struct {
	Name   string  `yaml:"name"`
	Limits []Limit `yaml:"limits"`
}

// limitGroups returns the groups of shares.yaml, which callers must not change.
var limitGroups = sync.OnceValue(func() (groups []limitGroup) {
	if err := document.Decode(sharesFile, &groups); err != nil {
		panic(err) // the file is embedded, and tested
	}
	return groups
})

// included returns the limits of some groups, for the profile's GPUs. Unknown names add none; see checkInclude.
func (p *Profile) included(names ...string) (out []Limit) {
	for _, g := range limitGroups() {
		if slices.Contains(names, g.Name) {
			out = append(out, g.Limits...)
		}
	}
	for i := range out {
		l := &out[i]
		l.setDefaultUnit()
		if p.GPUs != nil && (l.Scope == record.IntraScope || l.MaxNodes == 2) {
			l.Ranks = p.GPUs.Count * max(1, l.MaxNodes)
		}
	}
	return out
}

func (p *Profile) checkInclude() error {
	known := sliceutil.Map(limitGroups(), func(g limitGroup) string { return g.Name })
	for _, name := range p.Include {
		if !slices.Contains(known, name) {
			return fmt.Errorf("include %.40q: expected one of %s", name, strings.Join(known, ", "))
		}
	}
	return nil
}

// pairGroup returns the group with the limit for pairs on a network.
func pairGroup(n record.Network) string {
	if n.Link == efaLink {
		return efaGroup
	}
	return portGroup
}

func (l *Limit) isShare() bool { return l.Percent != Share{} }

// isForPorts reports whether the limit is for the bandwidth of single ports.
func (l *Limit) isForPorts() bool { return l.isForPairs() || l.Test == LoopbackTest }

// isForPairs reports whether the limit is for the bandwidth between two nodes.
func (l *Limit) isForPairs() bool { return l.Test == PairTest || l.Test == BothWaysTest }

func (l *Limit) followsNetwork() bool { return l.Percent.Network > 0 || l.Percent.Port > 0 }

// isForNetwork reports whether the limit of a collective is what the network alone must carry.
func (l *Limit) isForNetwork() bool {
	return l.Scope == record.GlobalScope && l.Domain == "" && l.Percent.NVLink == 0 && (l.Percent.Network > 0 || l.PerRank)
}

func (l *Limit) setDefaultUnit() {
	if l.isShare() && l.Unit == "" {
		l.Unit = "GB/s"
		if l.isForPorts() {
			l.Unit = "Gb/s"
		}
	}
}

func (l *Limit) validateShare() error {
	s, isLatency := l.Percent, l.Unit == "µs" || l.Test == LatencyTest
	switch {
	case slices.ContainsFunc([]float64{s.Network, s.Port, s.NVLink}, func(v float64) bool { return !(v >= 0 && v <= 100) }):
		return errors.New("percent_of: expected percentages up to 100")
	case slices.ContainsFunc([]float64{s.Network, s.Port, s.NVLink}, func(v float64) bool { return v > 0 && v <= 1 }):
		return errors.New("percent_of: 1 % or less is likely a fraction; for 0.8 of a rate, write 80")
	case l.isShare() && (l.AtMost != 0 || !(l.AtLeast >= 0) || isLatency):
		return errors.New("percent_of is only for a least bandwidth")
	case s.Port > 0 && !l.isForPorts(), s.Network > 0 && !l.isForPorts() && l.Scope != record.GlobalScope, s.NVLink > 0 && l.PerRank:
		return errors.New("percent_of: port is for pairs and loopback, network for those and scope global, and nvlink excludes per_rank")
	case l.Network != "":
		if _, err := ParseNetwork(l.Network); err != nil {
			return fmt.Errorf("network %w", err)
		}
	}
	return nil
}

// setProducts gives each share the at_least that it comes to on the profile's own hardware. A limit that states another
// at_least keeps that, and loses its share: in a copy of a built-in profile, that is the number that users change.
func (p *Profile) setProducts() error {
	own := p.networkFor(record.Network{})
	for i := range p.Limits {
		l := &p.Limits[i]
		if !l.isShare() {
			continue
		}
		switch product, _ := p.product(l, own); {
		case product == 0:
			return fmt.Errorf("limit for %s: percent_of needs its rate: count and gbps in nics, count and nvlink_gb_per_s in gpus",
				l.Describe())
		case l.AtLeast != 0 && l.AtLeast != product:
			p.overridden = append(p.overridden, fmt.Sprintf("%s: %g instead of %g %s", l.Describe(), l.AtLeast, product, l.Unit))
			l.Percent = Share{}
		default:
			l.AtLeast = product
		}
	}
	return nil
}

// Warnings returns what a user should know about the file of a profile.
func (p *Profile) Warnings() []string {
	if len(p.overridden) == 0 {
		return nil
	}
	return []string{textfmt.OneLine(fmt.Sprintf("profile %s: at_least is not the product of percent_of in %d of its limits (%s); "+
		"these do not follow the ports, unless you delete at_least", p.Name, len(p.overridden), p.overridden[0]))}
}

// HasFixedLimits reports whether the profile has limits, of which none follows the network.
func (p *Profile) HasFixedLimits() bool {
	return len(p.Limits) > 0 && !slices.ContainsFunc(p.Limits, func(l Limit) bool { return l.followsNetwork() })
}

// WithNetwork returns the profile for nodes that must have another network. Without a link layer, the profile's holds.
func (p *Profile) WithNetwork(n record.Network) *Profile {
	out := *p
	var old record.Network
	if p.NICs != nil {
		old = p.NICs.network()
	}
	n.Link = cmp.Or(n.Link, old.Link)
	out.NICs, out.Limits = nicsOf(n, "--network"), slices.Clone(p.Limits)
	if out.NICs.Ordered = true; p.NICs != nil && n.Link == old.Link {
		out.NICs.Fabric = p.NICs.Fabric
	}
	if !p.auto && pairGroup(n) != pairGroup(old) { // EFA has no RC queue pairs, so its pairs are another test
		isOfOldPairs := func(l Limit) bool { return l.isForPorts() || l.Test == LatencyTest }
		out.Limits = append(slices.DeleteFunc(out.Limits, isOfOldPairs), p.included(pairGroup(n))...)
	}
	out.renewProducts()
	return &out
}

// renewProducts multiplies the shares by the profile's own hardware, and removes those for which it has no rate.
func (p *Profile) renewProducts() {
	own := p.networkFor(record.Network{})
	for i := range p.Limits {
		if l := &p.Limits[i]; l.isShare() {
			l.AtLeast, _ = p.product(l, own)
		}
	}
	p.Limits = slices.DeleteFunc(p.Limits, func(l Limit) bool { return l.isShare() && l.AtLeast == 0 })
}

func (p *Profile) isOrdered() bool { return p.NICs != nil && p.NICs.Ordered }

// For returns the profile with the limits for the hardware that was found: shares are multiplied out, and limits for other
// networks are left out. Every command judges by its result. The profile may be nil, or a result of For.
func (p *Profile) For(found Found) *Profile {
	if p == nil {
		return nil
	}
	if p = cmp.Or(p.stated, p); p.auto {
		p = p.fromHardware(found)
	}
	out, n := *p, p.networkFor(found.Network)
	out.stated, out.found, out.Limits = p, found, nil
	if n.Planes && n.LinkGbps < p.NICs.Gbps {
		out.planeGbps = n.LinkGbps
	}
	for _, l := range p.limitsOn(found.Network) {
		switch {
		case !l.holdsOn(n):
		case l.isShare():
			out.Limits = append(out.Limits, out.multiply(l, n)...)
		case l.isForPorts() && out.planeGbps > 0:
			l.terms = fmt.Sprintf("%g %s, scaled from a port of %g Gb/s to a plane of %g Gb/s", l.AtLeast, l.Unit, p.NICs.Gbps, out.planeGbps)
			l.AtLeast *= out.planeGbps / p.NICs.Gbps
			fallthrough
		default:
			out.Limits = append(out.Limits, l)
		}
	}
	return &out
}

// limitsOn returns the limits for the link layer that was found. If a profile admits any, its share of a port does not apply
// on EFA, which has no RC queue pairs. EFA's own share takes its place.
func (p *Profile) limitsOn(found record.Network) []Limit {
	needsVerbs := func(l Limit) bool { return l.Link == record.LinkVerbs }
	isPortShare := func(l Limit) bool { return needsVerbs(l) && l.Percent.Port > 0 }
	admitsEFA := p.GPUs != nil && p.GPUs.Count > 0 && p.NICs != nil && p.NICs.network().Link == ""
	if found.Link != efaLink || !admitsEFA || !slices.ContainsFunc(p.Limits, isPortShare) {
		return p.Limits
	}
	return append(slices.DeleteFunc(slices.Clone(p.Limits), needsVerbs), p.included(efaGroup)...)
}

// networkFor returns the network to which shares refer: the one that was found, but no less than the profile accepts.
func (p *Profile) networkFor(found record.Network) record.Network {
	if p.NICs == nil {
		return record.Network{}
	}
	least, n := p.NICs.network(), found
	switch {
	case found.Ports == 0:
		n = least
		if assumed, err := ParseNetwork(p.NICs.Assumed); err == nil {
			n = assumed
		}
		if found.Gbps > n.Gbps {
			n.Ports, n.Gbps = max(least.Ports, int(totalGbps(n)/found.Gbps)), found.Gbps
		}
	case found.Gbps < least.Gbps:
		n = least
	case totalGbps(found) < totalGbps(least):
		n.Ports, n.Cards = int(math.Ceil(totalGbps(least)/n.Gbps)), 0
	}
	n.Link = cmp.Or(least.Link, n.Link)
	if p.PCIe != nil {
		slot := hardware.SlotGbps(p.PCIe.Gen, p.PCIe.Width)
		n.HostGbps = max(n.HostGbps, math.Round(slot/float64(max(1, n.HostCards))))
		if n.PathGbps > 0 {
			n.PathGbps = max(n.PathGbps, slot)
		}
	}
	return n
}

// holdsOn reports whether a limit is for a network. A test of ports needs the rate of its source, and a collective its total.
func (l *Limit) holdsOn(n record.Network) bool {
	of, err := ParseNetwork(l.Network)
	switch {
	case err != nil, n.Ports == 0: // it names none, or the profile states none
		return true
	case of.Link != "" && n.Link != "" && of.Link != n.Link:
		return false
	case l.Scope == "":
		return of.Gbps == l.portGbps(n)
	}
	return totalGbps(n) >= totalGbps(of)
}

// multiply returns a share as a plain limit, or as one for each memory if their PCIe paths differ.
func (p *Profile) multiply(l Limit, n record.Network) (out []Limit) {
	inGPU, inHost := l, l
	inGPU.Memory, inHost.Memory = inDevice, record.MemoryHost
	a, _ := p.product(&inGPU, n)
	b, _ := p.product(&inHost, n)
	switch out = []Limit{l}; {
	case a == 0: // without its rate, the stated product holds
		return out
	case l.Memory == "" && a != b:
		out = []Limit{inGPU, inHost}
	}
	for i := range out {
		out[i].AtLeast, out[i].terms = p.product(&out[i], n)
	}
	return out
}

// product returns a share in the limit's unit, and what it is of. It returns 0 if a rate is unknown.
func (p *Profile) product(l *Limit, n record.Network) (value float64, basis string) {
	value = math.Inf(1)
	take := func(percent, gbps float64, of string) {
		if percent > 0 && percent*gbps/100 < value {
			value, basis = percent*gbps/100, fmt.Sprintf("%g %% of %s", percent, of)
		}
	}
	gpus := cmp.Or(p.GPUs, &GPUs{})
	take(l.Percent.NVLink, gpus.NVLinkGBps, fmt.Sprintf("NVLink, %g GB/s", gpus.NVLinkGBps))
	gbps, of := p.portRate(l, n)
	take(l.Percent.Port, gbps, of)
	gbps, of = p.networkRate(l, n)
	take(l.Percent.Network, gbps, of)
	if l.Unit == "Gb/s" {
		value *= 8
	}
	if !(value > 0 && value < 1e9) {
		return 0, ""
	}
	scale := math.Pow(10, max(1, 2-math.Floor(math.Log10(value)))) // one decimal, or three digits
	return math.RoundToEven(math.Round(value*scale*1e6)/1e6) / scale, basis
}

// portGbps returns the rate of what the limit's test loads: a port, a plane, or with one queue pair a member of a bond.
func (l *Limit) portGbps(n record.Network) float64 {
	if n.LinkGbps > 0 && (n.Planes || l.Test == LoopbackTest) {
		return n.LinkGbps
	}
	return n.Gbps
}

// pathGbps returns the rate of an adapter's PCIe path to the limit's memory.
func (l *Limit) pathGbps(n record.Network) float64 {
	if l.Memory == record.MemoryHost {
		return cmp.Or(n.HostGbps, math.Inf(1))
	}
	return cmp.Or(n.PathGbps, math.Inf(1))
}

// portsInSlot returns how many ports of one card the limit's test loads at once.
func (p *Profile) portsInSlot(l *Limit, n record.Network) float64 {
	if !l.isForPairs() || n.Cards == 0 {
		return 1
	}
	loaded := min(math.Round(totalGbps(n)/l.portGbps(n)), float64(p.found.portsAtOnce))
	return math.Ceil(loaded / float64(n.Cards))
}

// portRate returns the GB/s of one port for a limit, and names it.
func (p *Profile) portRate(l *Limit, n record.Network) (float64, string) {
	gbps, name := l.portGbps(n), "the port"
	switch path, ports := l.pathGbps(n), p.portsInSlot(l, n); {
	case ports > 1 && path/ports < gbps:
		gbps, name = math.Round(path/ports), fmt.Sprintf("a port's part of a PCIe slot that %g ports share", ports)
	case path < gbps:
		gbps, name = path, "the port's PCIe path"
	case gbps < n.Gbps:
		name = "one link of the port"
	}
	if p.found.Network.Gbps == 0 && !p.isOrdered() {
		return gbps / 8, fmt.Sprintf("%s, assumed to have %g Gb/s", name, gbps)
	}
	return gbps / 8, fmt.Sprintf("%s, %g Gb/s", name, gbps)
}

// networkRate returns the GB/s that a node's network allows in the limit's test, and names it. For a pair, and with
// per_rank, that is one GPU's part. For another collective, it is the busbw at line rate on max_nodes nodes.
func (p *Profile) networkRate(l *Limit, n record.Network) (float64, string) {
	if p.GPUs == nil || p.GPUs.Count == 0 || n.Ports == 0 {
		return 0, ""
	}
	gpus := p.GPUs.Count
	if n.Ports > gpus {
		n.Ports -= n.Ports % gpus // all ranks use equally many
	}
	gbps, ports := totalGbps(n), fmt.Sprintf("%d × %g Gb/s", n.Ports, n.Gbps)
	if cards := min(n.Ports, cmp.Or(n.Cards, n.Ports)); float64(cards)*l.pathGbps(n) < gbps {
		gbps, ports = float64(cards)*l.pathGbps(n), fmt.Sprintf("%d PCIe paths of %g Gb/s", cards, l.pathGbps(n))
	}
	if p.found.Network.Ports == 0 && !p.isOrdered() {
		ports = "an assumed " + ports
	}
	perGPU := gbps / 8 / float64(gpus)
	op, err := schedule.ParseOp(l.Test)
	if err != nil || l.PerRank {
		return perGPU, fmt.Sprintf("the network, %.4g GB/s per GPU from %s", perGPU, ports)
	}
	local, ranks := gpus, gpus*l.MaxNodes
	if l.Domain == BetweenDomains {
		local *= p.domainNodes()
	}
	allowed, terms := perGPU, fmt.Sprintf("%.4g GB/s per GPU from %s", perGPU, ports)
	isRing := op == schedule.AllReduce || op == schedule.AllGather || op == schedule.ReduceScatter
	if isRing || op == schedule.Broadcast || op == schedule.Reduce {
		allowed *= float64(local)
		terms += fmt.Sprintf(" × %d GPUs", local)
	}
	if ranks > local && (isRing || op == schedule.AllToAll) { // what stays on NVLink counts in busbw too
		allowed = allowed * float64(ranks-1) / float64(ranks-local)
		terms += fmt.Sprintf(" × %d peers ÷ %d that are across the network on %d nodes", ranks-1, ranks-local, l.MaxNodes)
	}
	return allowed, "the network, " + terms
}

// AssumedNetwork describes the network that limits refer to if it was neither found nor stated, and is otherwise "".
func (p *Profile) AssumedNetwork() string {
	if p.isOrdered() || p.found.Network.Ports > 0 || !slices.ContainsFunc(p.Limits, func(l Limit) bool { return l.followsNetwork() }) {
		return ""
	}
	return describeNetwork(p.networkFor(p.found.Network))
}
