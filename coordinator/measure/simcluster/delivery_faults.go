package simcluster

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"busbw/rdma"
	"busbw/reports/record"
	"busbw/worker/judge"
)

// A FaultKind is what is wrong with a part of a delivery.
type FaultKind string

// The kinds of fault.
const (
	BadCable         FaultKind = "bad cable" // no check shows it
	CableErrors      FaultKind = "cable with errors"
	FlappingLink     FaultKind = "flapping link"
	HalfRatePort     FaultKind = "port at half rate"
	DeadPort         FaultKind = "dead port"
	SlowNIC          FaultKind = "slow NIC" // also in loopback
	NarrowNIC        FaultKind = "NIC at x8"
	NarrowGPU        FaultKind = "GPU at x8"
	DeadNVLink       FaultKind = "dead NVLink"
	ECCErrors        FaultKind = "ECC errors"
	ACSRedirect      FaultKind = "ACS redirect" // on all bridges of the node
	LateCable        FaultKind = "cable that goes bad"
	UnsteadyPort     FaultKind = "unsteady port"
	UnsteadySender   FaultKind = "unsteady sender"
	UnsteadyReceiver FaultKind = "unsteady receiver"
	PortOnNCCL       FaultKind = "port that is slow only on NCCL"
	NodeOnNCCL       FaultKind = "node that is slow only on NCCL"
	SlowUplinks      FaultKind = "slow uplinks" // of the node's leaves, for each flow
)

// ConstantFaults returns the kinds of hardware fault that a node has all the time.
func ConstantFaults() []FaultKind {
	return []FaultKind{BadCable, CableErrors, FlappingLink, HalfRatePort, DeadPort, SlowNIC, NarrowNIC, NarrowGPU, DeadNVLink,
		ECCErrors, ACSRedirect}
}

// A Fault is a faulty port or GPU. The times apply to its transfers between nodes.
type Fault struct {
	Kind        FaultKind
	Node, Index int
	Share       float64       // of its rate that it keeps while it is slow
	Duty        float64       // the share of the time for which it is slow; 0: all
	Spell       time.Duration // the mean time for which it then stays slow
	From, Until time.Duration // since the delivery started; Until 0: it stays
	InSoak      bool          // they count from the start of the soak instead
}

// drawFault returns a fault of a kind, without its place. The ranges are assumptions.
func drawFault(r *rand.Rand, kind FaultKind) Fault {
	f := Fault{Kind: kind, Share: between(r, 0.4, 0.9)}
	switch kind {
	case HalfRatePort, DeadPort, NarrowGPU:
		f.Share = 0.5
	case NarrowNIC:
		f.Share = 0.565
	case ACSRedirect:
		f.Share = 0.35
	case LateCable:
		f.From = duration(between(r, 40, 200))
	case PortOnNCCL, NodeOnNCCL:
		f.Share = between(r, 0.2, 0.7)
	case UnsteadyPort, UnsteadySender, UnsteadyReceiver:
		f.Share, f.Duty = between(r, 0.2, 0.7), between(r, 0.1, 0.5)
		f.Spell = duration(math.Exp(between(r, math.Log(0.2), math.Log(30))))
	}
	return f
}

// A period is a time in which a part is slow.
type period struct{ from, to time.Duration }

// horizon is longer than any simulated acceptance.
const horizon = 5 * time.Hour

// drawSpells returns when a fault slows its part, in order.
func (f *Fault) drawSpells(r *rand.Rand) (spells []period) {
	until := cmp.Or(f.Until, horizon)
	if f.Duty == 0 {
		return []period{{f.From, until}}
	}
	slow := f.Spell.Seconds()
	for at := f.From - duration(20*slow/f.Duty); at < until; { // an early start makes the state at From random
		from := at + duration(r.ExpFloat64()*slow*(1-f.Duty)/f.Duty)
		at = from + duration(r.ExpFloat64()*slow)
		if at > f.From && from < until {
			spells = append(spells, period{max(from, f.From), min(at, until)})
		}
	}
	return spells
}

// slowShare returns the share of a time that is within the spells.
func slowShare(spells []period, from, to time.Duration) float64 {
	var slow time.Duration
	i, _ := slices.BinarySearchFunc(spells, from, func(p period, at time.Duration) int { return cmp.Compare(p.to, at) })
	for ; i < len(spells) && spells[i].from < to; i++ {
		slow += min(to, spells[i].to) - max(from, spells[i].from)
	}
	return float64(slow) / float64(to-from)
}

// affects reports whether a fault is in the path of a flow.
func (s *site) affects(fault *Fault, f flow, t *transfer) bool {
	usesNode := f.from == fault.Node || f.to == fault.Node
	usesPort := usesNode && f.rail == fault.Index
	switch fault.Kind {
	case FlappingLink, DeadNVLink, ECCErrors:
		return false
	case NarrowGPU:
		return usesPort && t.inGPU
	case ACSRedirect:
		return usesNode && t.inGPU
	case UnsteadySender:
		return usesPort && f.from == fault.Node
	case UnsteadyReceiver:
		return usesPort && f.to == fault.Node
	case PortOnNCCL:
		return usesPort && t.onNCCL
	case NodeOnNCCL:
		return usesNode && t.onNCCL
	case SlowUplinks:
		leaf := s.LeafOf(fault.Node)
		return (s.LeafOf(f.from) == leaf) != (s.LeafOf(f.to) == leaf)
	}
	return usesPort
}

// leftByFaults returns the mean share of its rate that the faults leave to a flow.
func (s *site) leftByFaults(f flow, t *transfer) float64 {
	share := 1.0
	for i := range s.Faults {
		fault, from, to := &s.Faults[i], t.from, t.to
		if !s.affects(fault, f, t) || fault.InSoak && s.soakFrom == 0 {
			continue
		}
		if fault.InSoak {
			from, to = from-s.soakFrom, to-s.soakFrom
		}
		share = min(share, 1-(1-fault.Share)*slowShare(s.spells[i], from, to))
	}
	return share
}

// plant gives a fault its effect inside its node, and returns what the node's checks find.
func (c *Cluster) plant(f Fault) []record.Finding {
	host := Host(f.Node)
	switch f.Kind {
	case HalfRatePort:
		return c.portFindings(f)
	case DeadPort:
		c.DownPorts = append(c.DownPorts, Port{f.Node, f.Index})
		return c.portFindings(f)
	case SlowNIC, NarrowNIC:
		c.SlowParts[Part{NICSlot, f.Node, f.Index}] = f.Share * portGBps / LineRate
		if f.Kind == NarrowNIC {
			return narrowSlotFindings(host, judge.NIC, NIC(f.Index))
		}
	case NarrowGPU:
		c.SlowParts[Part{GPUSlot, f.Node, f.Index}] = f.Share
		return narrowSlotFindings(host, judge.GPU, GPU(f.Index))
	case DeadNVLink:
		c.SlowParts[Part{NVLinks, f.Node, f.Index}] = 17. / 18
		return judge.NVLinks(c.TopologyOf(host).GPUs, "NVML", host, nil)
	case ECCErrors:
		gpu := c.TopologyOf(host).GPUs[f.Index]
		gpu.ECCUncorrected = new(uint64(2))
		return judge.GPUMemory([]record.GPU{gpu}, "NVML", host)
	case ACSRedirect:
		return c.acsFindings(host)
	}
	return nil
}

func narrowSlotFindings(host string, kind judge.Kind, d record.Device) []record.Finding {
	return judge.PCIeLinks([]judge.PCI{{Node: host, Addr: d.PCI, Kind: kind, Speed: 32, MaxSpeed: 32, Width: 8, MaxWidth: 16}})
}

// portFindings judges the ports of a node of which one is dead, or has half of its lanes.
func (c *Cluster) portFindings(f Fault) []record.Finding {
	const down, active = 1, 4    // logical states
	const polling, linkUp = 2, 5 // physical states
	var ports []judge.Port
	for rail := range c.Ranks {
		ports = append(ports, judge.Port{Node: Host(f.Node), Device: NIC(rail).Name, Num: 1, PCI: NIC(rail).PCI, Type: "MT4129",
			State: active, Phys: linkUp, Layer: c.linkLayer(), Gbps: 400, Width: 4})
	}
	if p := &ports[f.Index]; f.Kind == DeadPort {
		p.State, p.Phys = down, polling
	} else {
		p.Gbps, p.Width = 200, 2
	}
	return slices.Concat(judge.DataPortStates(ports), judge.PortRates(ports, 400))
}

func (c *Cluster) acsFindings(host string) (found []record.Finding) {
	const redirects uint16 = 0x1d // the ACS control register as Linux sets it with an IOMMU
	for i := range c.Ranks {
		bridge := judge.PCI{Node: host, Kind: judge.Bridge, Addr: fmt.Sprintf("0000:%x0:01.0", i+1), ACS: new(redirects)}
		f := judge.ACSRedirects([]judge.PCI{bridge})[0]
		f.Related = []record.Device{NIC(i), GPU(i)}
		found = append(found, f)
	}
	return found
}

// counterFindings returns what the counters of a faulty port show after the load.
func (f *Fault) counterFindings() []record.Finding {
	nic := NIC(f.Index)
	counters := judge.Counters{Node: Host(f.Node), Subject: nic.Name + " port 1", Device: nic,
		Interval: 5 * time.Minute, Gbps: 400, SharedLoad: true}
	switch f.Kind {
	case CableErrors:
		counters.Before, counters.After = rdma.Counters{"port_rcv_errors": 0}, rdma.Counters{"port_rcv_errors": 40000}
	case FlappingLink:
		counters.Before, counters.After = rdma.Counters{"link_downed": 0}, rdma.Counters{"link_downed": 2}
	default:
		return nil
	}
	return judge.ErrorCounters([]judge.Counters{counters})
}
