package ncclmodel

import (
	"math"
	"slices"
	"strings"

	"busbw/reports/hardware"
)

// Generation is a family of GPUs that NCCL tunes alike.
type Generation string

// The generations. PCIe is any GPU without NVLink, and AMD any GPU that runs RCCL.
const (
	Ampere               = Generation(hardware.Ampere)
	Hopper               = Generation(hardware.Hopper)
	Blackwell            = Generation(hardware.Blackwell)
	AMD                  = Generation(hardware.AMD)
	PCIe      Generation = "pcie"
)

// GenerationOf returns the generation with this name, or that of a product such as "NVIDIA H100 80GB HBM3". It reports false if the
// product is unlisted, or the model has no tuning for its family.
func GenerationOf(name string) (Generation, bool) {
	gpu, words := hardware.GPUOf(name), hardware.Words(strings.ToLower(name))
	if gpu.IsListed() && gpu.IsCard() {
		return PCIe, true
	}
	for _, g := range []Generation{PCIe, Ampere, Hopper, Blackwell, AMD} {
		if hardware.Family(g) == gpu.Family || slices.Contains(words, string(g)) {
			return g, true
		}
	}
	return "", false
}

// GenerationAt returns the generation whose data sheet is nearest to a rate between GPUs, in GB/s per direction.
func GenerationAt(gbps float64) Generation {
	switch {
	case gbps < 100:
		return PCIe
	case gbps < 350:
		return Ampere // 300
	case math.Abs(gbps-7*64) < 1, math.Abs(gbps-7*76.8) < 3: // seven links of Infinity Fabric: MI300X, MI355X
		return AMD
	case gbps < 650:
		return Hopper // 450
	}
	return Blackwell // 900
}

// Link returns the name of the link between these GPUs.
func (g Generation) Link() string {
	switch g {
	case PCIe:
		return "PCIe"
	case AMD:
		return "xGMI"
	}
	return "NVLink"
}

// Fabric is the kind of network between nodes. The zero value is unknown, and is timed as InfiniBand.
type Fabric string

// The fabrics.
const (
	InfiniBand Fabric = "infiniband"
	RoCE       Fabric = "roce"
	EFA        Fabric = "efa"
	Slingshot  Fabric = "slingshot"
	TCP        Fabric = "tcp" // with GPUDirect, as TCPX and TCPXO
)

// Fabrics returns the known fabrics.
func Fabrics() []Fabric { return []Fabric{InfiniBand, RoCE, EFA, Slingshot, TCP} }

// usesPlugin reports whether NCCL reaches the fabric through a network plugin instead of its own verbs transport.
func (f Fabric) usesPlugin() bool { return f == EFA || f == Slingshot || f == TCP }

// System is a cluster of identical nodes. Rates are those of the data sheets, in GB/s per direction.
type System struct {
	GPU        Generation
	GPUGuessed bool // GPU comes from GenerationAt, which widens the interval
	Fabric     Fabric
	SHARP      bool
	NoNVLS     bool    // it is switched off, or does not work
	NoSwitch   bool    // NVLink joins the GPUs of a node directly
	Path       Path    // between GPUs without NVLink
	GPUs, NICs int     // per node
	Domain     int     // GPUs per NVLink domain
	NVLinkGBps float64 // per GPU
	NICGBps    float64 // per NIC
	Leaf       Leaf
	Links      Links
	OnTwo      TwoDomains
	Group      Group // the zero value is all ranks of the job

	HostMeasured bool // the rate between GPUs was fitted to this host, so the interval need not cover other hosts or paths
}

// TwoDomains is the algorithm of a large all_reduce on two NVLink domains, where a tree sends about half of a ring's bytes
// over the network. Published runs show both. The zero value is the choice by NCCL's constants.
type TwoDomains uint8

// The algorithms on two domains. TreeOnTwo includes NVLSTree.
const (
	RingOnTwo TwoDomains = iota + 1
	TreeOnTwo
)

// Path is how GPUs without NVLink reach each other. The zero value is unknown: it is timed as PeerAccess, and its
// interval covers both.
type Path uint8

// The paths.
const (
	PeerAccess Path = iota + 1
	ThroughHost
)

// Placement is how a job's ranks lie on the leaves. The zero value is unknown: it is timed as Packed, and its interval
// covers both.
type Placement string

// The placements. Neither divides an NVLink domain.
const (
	Packed    Placement = "packed"    // ranks are numbered leaf by leaf
	Scattered Placement = "scattered" // the domains are in random order
)

// Group is one of the groups that a job's ranks form. All run at once, so each has its ranks' share of the links.
// Predictions for groups have not been checked against published results.
type Group struct {
	Ranks, Domains int
	Fewest         int     // ranks in one of its domains
	Leaves         int     // if the job is packed
	UplinkUsers    float64 // the share of a leaf's ranks whose groups span leaves, if the job is packed
}

// Leaf describes the leaf switches. The zero value is one non-blocking switch.
type Leaf struct {
	Nodes            int
	Oversubscription float64
	Latency          float64 // µs, added to a hop between leaves
	Placement        Placement
}

// Links holds the constants that a description may state, or that may be fitted to a cluster's own measurements.
// They do not affect NCCL's choice. Latencies are those of protocol LL; the others follow from them.
type Links struct {
	NVLinkEfficiency float64 // share of NVLinkGBps that a ring reaches
	NICEfficiency    float64 // share of NICGBps that a ring reaches
	NVLinkLatency    float64 // µs per hop
	NICLatency       float64 // µs per hop of a tree
	Overhead         float64 // µs per collective
}

// DefaultLinks returns the constants fitted to published measurements of a generation and a fabric.
func DefaultLinks(g Generation, f Fabric) Links {
	p := fitted()
	return p.links(g, f)
}

// job is a System on a number of nodes. As in NCCL, an NVLink domain counts as one node.
type job struct {
	*System
	ranks, domains float64
	local          float64 // ranks per domain
	nvlink         float64 // GB/s from a GPU to the other ranks of its domain
	nics           float64 // of the domain with the fewest; below 1 if domains share a NIC
	leaves         float64
	leafRanks      float64
	uplinkShare    float64 // the rate of the uplinks as a share of that of the NICs
	crossing       float64 // if scattered: the share of the hops between domains that leave their leaf
}

// Domains returns the fewest NVLink domains that hold a number of nodes. A job is spread evenly over them.
func (s *System) Domains(nodes int) int { return (nodes*s.GPUs + s.Domain - 1) / s.Domain }

// Locate returns the NVLink domain and the leaf of a rank in a packed job.
func (s *System) Locate(rank, nodes int) (domain, leaf int) {
	domain = rank / s.Domain
	if s.Domain > s.GPUs {
		domain = rank / s.GPUs * s.Domains(nodes) / nodes
	}
	if s.Leaf.Nodes > 0 {
		leaf = domain / s.leafDomains()
	}
	return domain, leaf
}

func (s *System) leafDomains() int { return s.Leaf.Nodes * s.GPUs / s.Domain }

func (s *System) job(nodes int) job {
	j := job{System: s, ranks: float64(nodes * s.GPUs), domains: float64(s.Domains(nodes)), leaves: 1}
	j.leafRanks, j.uplinkShare = j.ranks, 1/max(1, s.Leaf.Oversubscription)
	fewest := s.Domain
	if s.Domain > s.GPUs {
		fewest = nodes / s.Domains(nodes) * s.GPUs
	}
	if perLeaf := float64(s.leafDomains()); perLeaf > 0 && j.domains > perLeaf {
		j.leaves, j.leafRanks = math.Ceil(j.domains/perLeaf), perLeaf*j.ranks/j.domains
		if s.Leaf.Placement == Scattered {
			j.crossing = (j.domains - perLeaf) / (j.domains - 1)
		}
	}
	if g := s.Group; g.Ranks > 0 {
		j.ranks, j.domains, j.leaves, fewest = float64(g.Ranks), float64(g.Domains), float64(g.Leaves), g.Fewest
		j.leafRanks = j.ranks / j.leaves
		if j.leaves > 1 && j.crossing == 0 {
			j.uplinkShare /= g.UplinkUsers
		}
	}
	j.local, j.nics = j.ranks/j.domains, float64(fewest*s.NICs)/float64(s.GPUs)
	j.nvlink = s.rateAmong(j.local)
	return j
}

// isMesh reports whether each pair of GPUs has a link of its own, instead of a switch.
func (s *System) isMesh() bool { return (s.GPU == AMD || s.NoSwitch) && s.Domain <= s.GPUs }

// rateAmong returns the GB/s from a GPU to the others of so many in its domain.
func (s *System) rateAmong(gpus float64) float64 {
	if s.isMesh() && gpus > 1 && gpus < float64(s.Domain) {
		return s.NVLinkGBps * (gpus - 1) / float64(s.Domain-1)
	}
	return s.NVLinkGBps
}

// onePeer returns the inverse of the share of j.nvlink that reaches a single GPU.
func (j *job) onePeer() float64 {
	if j.isMesh() {
		return j.local - 1
	}
	return 1
}

// WithGPUs returns the system with another number of GPUs per node, each with its share of the links.
func (s *System) WithGPUs(gpus int) System {
	used := *s
	if gpus != s.GPUs {
		used.GPUs, used.NICs, used.NVLinkGBps = gpus, max(1, s.NICs*gpus/s.GPUs), s.rateAmong(float64(gpus))
		used.Domain = max(min(s.Domain, gpus), s.Domain/s.GPUs*gpus)
	}
	return used
}

// network returns the line rate of one domain's NICs in GB/s.
func (j *job) network() float64 { return j.nics * j.NICGBps }

// uplinks returns the line rate of one leaf's uplinks in GB/s. With rails, a leaf is the group of one leaf per rail.
func (j *job) uplinks() float64 {
	return j.leafRanks / j.local * j.network() * j.uplinkShare
}

// nvlinkHops returns the share of the hops of a ring or chain that use NVLink.
func (j *job) nvlinkHops() float64 {
	if j.domains == 1 {
		return 1
	}
	return (j.local - 1) / j.local
}
