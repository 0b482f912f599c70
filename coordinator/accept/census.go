package accept

import (
	"cmp"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/stats/straggler"
)

// A symptom is a failure that may have one cause on all nodes that show it.
type symptom struct{ id, port, state string }

func symptomOf(f *record.Finding) symptom {
	state := cmp.Or(f.State, f.Got) // findings about bond members and missing ports have no State
	switch {
	case f.ID != findingid.RDMAPortState:
		return symptom{id: f.ID}
	case strings.HasPrefix(state, record.PortInit): // one subnet manager serves all ports
		return symptom{id: f.ID, state: state}
	}
	return symptom{f.ID, cmp.Or(f.Device.String(), f.Subject), state}
}

// A group is a set of nodes that are compared with each other.
type group struct {
	nodes    int
	failures map[string]int // nodes by the id of a failed finding
}

func (g *group) add(failed map[string]bool) {
	if g.nodes++; g.failures == nil {
		g.failures = map[string]int{}
	}
	for id := range failed {
		g.failures[id]++
	}
}

// isRare reports whether at most half of the nodes have the failure. The share is our choice.
func (g *group) isRare(id string) bool { return 2*g.failures[id] <= g.nodes }

// A census counts how the nodes of a report fared.
type census struct {
	tested   group // nodes whose worker answered
	ofType   group // those of the profile's type
	measured int   // those whose devices could be used

	shared     *sharing
	anyPassed  bool            // a measured node passed all but what most share, which shows that the set-up works
	symptoms   map[symptom]int // the nodes that have each
	fit        map[string]fit
	busy       map[string]bool // by node: another job uses its GPUs
	starting   map[string]bool // by node: a GPU is still registering with its fabric
	badSetup   map[string]bool // by node: it fails a check of the set-up that most nodes pass
	noStandard map[string]bool // by pairsHeading: too few nodes to compare, and their typical pair is far below the limit
	hasProfile bool

	trainedDown map[nodeDevice]bool // the NICs of nodes of another type that are slower than a like NIC of their node
}

func (in *Input) takeCensus(r *Report) *census {
	c := &census{symptoms: map[symptom]int{}, fit: r.fit, hasProfile: r.Profile != ""}
	c.busy, c.badSetup, c.noStandard = map[string]bool{}, map[string]bool{}, map[string]bool{}
	c.starting, c.trainedDown = map[string]bool{}, in.trainedDownNICs(r.fit)
	if in.Pairs != nil {
		for _, lv := range in.Pairs.Levels {
			c.noStandard[pairsHeading(lv.Direction)] = !lv.Relative && lv.Typical < (1-straggler.MaxNoiseShare)*lv.Absolute
		}
	}
	nodes := slices.Concat(r.Nodes, r.Partners)
	var lists [][]record.Finding
	for _, n := range nodes {
		lists = append(lists, n.Findings)
	}
	c.shared = in.newSharing(lists...)
	for _, n := range nodes {
		failed, at, isApart := map[string]bool{}, map[symptom]bool{}, false
		for i := range n.Findings {
			if f := &n.Findings[i]; f.Verdict == record.Fail {
				s := symptomOf(f)
				c.symptoms[s] += stats.Bit(!at[s])
				failed[f.ID], at[s] = true, true
				if !c.shared.has(f) {
					isApart = true
					c.badSetup[n.Node] = c.badSetup[n.Node] || findingid.Of(f.ID).Kind == findingid.Setup
				}
			}
		}
		c.busy[n.Node] = slices.ContainsFunc(n.Findings, IsBusy)
		c.starting[n.Node] = slices.ContainsFunc(n.Findings, isRegistering)
		if failed[findingid.Member] || failed[findingid.NodeAnswer] {
			continue
		}
		c.tested.add(failed)
		if c.fit[n.Node] != otherType {
			c.ofType.add(failed)
		}
		if c.fit[n.Node] == measurable {
			c.measured++
			c.anyPassed = c.anyPassed || !isApart && (len(failed) > 0 || len(evidenceIn(n.Findings).missing) == 0)
		}
	}
	return c
}

func (in *Input) trainedDownNICs(fits map[string]fit) map[nodeDevice]bool {
	slow := map[nodeDevice]bool{}
	for _, t := range in.Topologies {
		if fits[t.Node] != otherType {
			continue
		}
		working := sliceutil.Filter(t.NICs, record.NIC.Works)
		for _, x := range working {
			isFaster := func(y record.NIC) bool { return y.MaxGbps == x.MaxGbps && y.Layer == x.Layer && *y.Gbps > *x.Gbps }
			slow[nodeDevice{t.Node, x.Name}] = isMost(sliceutil.Count(working, isFaster)+1, len(working))
		}
	}
	return slow
}

// isCentral reports whether most nodes have the symptom of f, so that its cause may be in the fabric.
func (c *census) isCentral(f *record.Finding) bool {
	return isMost(c.symptoms[symptomOf(f)], c.tested.nodes)
}

// fit is how far the tests apply to a node.
type fit int

const (
	measurable      fit = iota
	unusableDevices     // its worker could not use NVIDIA GPUs or RDMA devices, as without libcuda or libibverbs
	otherType           // the profile is not for it
)

// fits returns the fit of each node.
func (in *Input) fits() map[string]fit {
	copied := map[string]bool{}
	for i := range in.Results {
		if r := &in.Results[i]; r.Op == record.HostToDevice && len(r.Hosts) == 1 {
			copied[r.Hosts[0]] = true
		}
	}
	out := map[string]fit{}
	for _, f := range in.Findings {
		if f.ID == findingid.MemlockRegister && f.Verdict == record.Unknown {
			out[f.Node] = unusableDevices
		}
	}
	for _, t := range in.Topologies {
		switch {
		case in.Profile != nil && (!in.Profile.IsFor(t) || in.Profile.MayBeSmaller(t)):
			out[t.Node] = otherType
		case in.HostMemory:
		case hasNVIDIA(t) && !copied[t.Node], len(t.GPUs) == 0 && in.Profile != nil && in.Profile.GPUs != nil:
			out[t.Node] = unusableDevices
		}
	}
	return out
}
