package plan

import (
	"fmt"
	"math"

	"busbw/collectives/schedule"
	"busbw/coordinator/plan/ncclmodel"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

// Machine is a cluster with models of its paths.
type Machine struct {
	Cluster
	Intra, Cross PathModel // from the description; nil: not described
	Measured     *Measured // overrides the description; nil: no measurements

	oneRail         bool            // rings and trees use one NIC, because nothing shows that there are more
	throughAllRanks bool            // rings and trees ignore the nodes and their NICs
	simulators      *simulatorCache // nil: none are kept
}

// PathModel is a path's latency and bandwidth by message size, in the best, likely and worst case.
type PathModel []Band

// Band is the part of a PathModel for messages of up to UpTo bytes.
type Band struct {
	UpTo        int64
	At          [3]schedule.Class // by scenario
	Alpha, GBps Range             // seconds and GB/s; separate ranges, whereas At varies both together
	// Single is set if only one message size was measured, which cannot separate α from B.
	Single bool
	// OpenAbove is the size of the largest measured collective if that shows only a lower bound of B, and otherwise 0.
	OpenAbove int64
}

// Described returns the machine that the description alone defines.
func (c *Cluster) Described() *Machine {
	m := &Machine{Cluster: *c}
	one := func(latency, gbps, efficiency Range, n float64) PathModel {
		if !gbps.isSet() {
			return nil
		}
		b := Band{Alpha: latency.scaled(1e-6), GBps: Range{Low: gbps.Low * efficiency.Low * n, High: gbps.High * efficiency.High * n}}
		for e := range b.At {
			b.At[e] = schedule.Class{Alpha: scenario(e).value(b.Alpha, false), GBps: scenario(e).value(b.GBps, true)}
		}
		return PathModel{b}
	}
	m.Intra = one(c.NVLink.Latency, c.NVLink.GBps, c.NVLink.Efficiency, 1)
	m.Cross = one(c.NIC.Latency, c.NIC.GBps, c.NIC.Efficiency, float64(max(1, c.NICs/c.GPUs))) // several NICs of one GPU act as one
	return m
}

// withExtraLatency returns a copy of w with us microseconds added to each latency.
func (w PathModel) withExtraLatency(us Range) PathModel {
	out := append(PathModel(nil), w...)
	for i := range out {
		for e := range out[i].At {
			out[i].At[e].Alpha += scenario(e).value(us, false) * 1e-6
		}
	}
	return out
}

func (r Range) scaled(x float64) Range { return Range{Low: r.Low * x, High: r.High * x} }

// scenario selects the value that is used from every Range.
type scenario int

const (
	bestCase scenario = iota
	likelyCase
	worstCase
)

// value returns the value of r in this scenario. fast reports whether higher values are faster.
func (e scenario) value(r Range, fast bool) float64 {
	switch {
	case r.Low == r.High:
		return r.Low
	case e == likelyCase && r.Low <= 0:
		return (r.Low + r.High) / 2
	case e == likelyCase:
		return math.Sqrt(r.Low) * math.Sqrt(r.High)
	case (e == bestCase) == fast:
		return r.High
	}
	return r.Low
}

func (w PathModel) path(e scenario) schedule.Path {
	return sliceutil.Map(w, func(b Band) schedule.Segment { return schedule.Segment{UpTo: b.UpTo, Class: b.At[e]} })
}

// pathModel returns the model of a path for an algorithm and rank count: the measured one if there is one,
// otherwise the described one.
func (m *Machine) pathModel(path string, op schedule.Op, algorithm string, ranks int) (PathModel, error) {
	described, field := m.Intra, "nvlink.gb_per_s"
	if path == record.CrossScope {
		described, field = m.Cross, "nic.gb_per_s"
	}
	if m.Measured != nil {
		if w := m.Measured.pathModel(path, op, algorithm, ranks); w != nil {
			return w, nil
		}
	}
	if described == nil {
		return nil, fmt.Errorf("%w: %s is missing, and that path was not measured", ErrDescription, field)
	}
	return described, nil
}

// fabric returns the simulator's input for an algorithm on a number of nodes.
func (m *Machine) fabric(op schedule.Op, algorithm string, nodes int, e scenario) (f schedule.Fabric, err error) {
	if err := m.CheckNodes(nodes); err != nil {
		return f, err
	}
	if m.hasPartialRacks(nodes) {
		return f, fmt.Errorf("%w: %d nodes: the native engine needs as many in each NVLink domain; use --engine nccl", ErrRequest, nodes)
	}
	if m.Leaf.Placement == ncclmodel.Scattered {
		return f, fmt.Errorf("%w: leaf.placement: the native engine has ranks in leaf order; use --engine nccl", ErrDescription)
	}
	if m.SHARP.Yes {
		return f, fmt.Errorf("%w: sharp: the native engine does not reduce in switches; omit it, or use --engine nccl", ErrDescription)
	}
	ranks, domain := nodes*m.GPUs, m.NVLink.Domain
	f.CombineGBps = e.value(m.CombineGBps, true)
	near, far := PathModel(nil), PathModel(nil)
	if m.onePath(nodes) {
		far = m.Measured.pathModel(record.GlobalScope, op, algorithm, ranks)
		f.Intra = far.path(e)
	} else if m.networkOnly(nodes) {
		f.Intra = freePath()
	} else if domain > 1 {
		if near, err = m.pathModel(record.IntraScope, op, algorithm, min(ranks, domain)); err != nil {
			return f, err
		}
		f.Intra = near.path(e)
	}
	if ranks <= domain {
		return f, nil
	}
	ports := min(m.NICs, m.GPUs) // per node; those of one GPU count as one
	if far != nil {
		ports = 1 // the log's bandwidth is that of a whole node
	} else if far, err = m.pathModel(record.CrossScope, op, algorithm, (ranks+domain-1)/domain); err != nil {
		return f, err
	}
	at := m.simulators.placement(nodes, ports, func() placement { return m.place(ranks, ports) })
	f.Cross, f.Node, f.NIC, f.Leaf = far.path(e), at.node, at.nic, at.leaf
	if domain == 1 {
		f.Intra = f.Cross // there is no intra-node path
	}
	if m.Leaf.Nodes == 0 {
		return f, nil
	}
	f.Spine = far.withExtraLatency(m.Leaf.Latency).path(e)
	onLeaf := m.Leaf.Nodes * ports
	if m.NIC.Rails {
		onLeaf = m.Leaf.Nodes
	}
	if m.Leaf.Oversubscription > 1 {
		f.UplinkGBps = float64(onLeaf) * f.Cross[len(f.Cross)-1].GBps / m.Leaf.Oversubscription
	}
	return f, nil
}

// placement holds the slices of a schedule.Fabric. Fabrics share them, so they must not be changed.
type placement struct{ node, nic, leaf []int }

// place assigns ranks to NVLink domains, NICs and leaves. ports is the number of NICs of a node.
func (m *Machine) place(ranks, ports int) placement {
	p := placement{node: mapRanks(ranks, func(r int) int { return r / m.NVLink.Domain })}
	nic := func(r int) int { return r * ports / m.GPUs }
	if ports < m.GPUs {
		p.nic = mapRanks(ranks, nic)
	}
	switch {
	case m.Leaf.Nodes > 0 && m.NIC.Rails:
		p.leaf = mapRanks(ranks, func(r int) int { return r/m.GPUs/m.Leaf.Nodes*ports + nic(r)%ports })
	case m.Leaf.Nodes > 0:
		p.leaf = mapRanks(ranks, func(r int) int { return r / m.GPUs / m.Leaf.Nodes })
	}
	return p
}

// onePath reports whether all ranks communicate over the single path fitted to logs over all ranks.
func (m *Machine) onePath(nodes int) bool {
	return m.Measured != nil && m.Measured.onePath && nodes*m.GPUs > m.NVLink.Domain
}

// networkOnly reports whether the path between nodes accounts for all time, including that within the nodes.
func (m *Machine) networkOnly(nodes int) bool {
	return m.Measured != nil && m.Measured.networkOnly && nodes*m.GPUs > m.NVLink.Domain
}

// freePath returns a path that takes no time to speak of.
func freePath() schedule.Path { return schedule.Uniform(0, 1e12) }

// layout returns the machine as the formulas see it, without leaf switches.
func (m *Machine) layout(nodes int, f schedule.Fabric) schedule.Layout {
	ranks := nodes * m.GPUs
	domain := min(m.NVLink.Domain, ranks)
	return schedule.Layout{Nodes: ranks / domain, PerNode: domain, NICs: max(1, domain*min(m.NICs, m.GPUs)/m.GPUs),
		Intra: f.Intra, Cross: f.Cross, CombineGBps: f.CombineGBps, Rails: len(m.rails(nodes)), OnDevices: m.onDevices()}
}

func (m *Machine) onDevices() bool { return m.Measured != nil && m.Measured.onDevices }

func mapRanks(ranks int, of func(int) int) []int {
	out := make([]int, ranks)
	for r := range out {
		out[r] = of(r)
	}
	return out
}
