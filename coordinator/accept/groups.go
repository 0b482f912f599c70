package accept

import (
	"fmt"
	"math"
	"slices"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/stats/straggler"
)

// A faultGroup is faults with one cause outside their nodes: a limit that lies among healthy parts, a switch, or a fact in
// which their nodes differ from the others.
type faultGroup struct {
	members    []*fault
	ofSuspects bool // its members are blocks, in which no node was found

	subject, got string
	cause        string // with medium confidence; "" for parts or blocks that miss a limit alike
	remedy       string
}

// minGroupNodes is the fewest nodes whose faults can have a common cause. It is our choice: two may share a switch or a
// version by chance.
const minGroupNodes = 3

// groupFaults replaces the faults that have a common cause by one, whose symptoms they are.
func (in *Input) groupFaults(faults []*fault) []*fault {
	var groups []*faultGroup
	rest := slices.Clone(faults)
	for _, find := range []func(rest, all []*fault) []*faultGroup{in.groupsBySwitch, in.groupsByFact, in.groupsByLimit, groupsOfBlocks} {
		grouped := map[*fault]bool{}
		for _, g := range find(rest, faults) {
			groups = append(groups, g)
			for _, f := range g.members {
				grouped[f] = true
			}
		}
		rest = slices.DeleteFunc(rest, func(f *fault) bool { return grouped[f] })
	}
	for _, g := range groups {
		rest = append(rest, in.faultOf(g))
	}
	return rest
}

// faultOf returns a group as one fault of its nodes, without the partners of --only.
func (in *Input) faultOf(g *faultGroup) *fault {
	first := g.members[0].root
	root := record.Finding{ID: first.finding.ID, Subject: g.subject, Got: g.got, Remedy: g.remedy}
	f := &fault{verdict: record.Warn, group: g}
	var ofBlocks []string // a search has cleared some of their nodes, if it found the others
	for _, m := range g.members {
		for _, p := range m.problems() {
			f.add(p)
		}
		switch x := &m.root.finding; {
		case x.Node != "":
			root.Nodes = append(root.Nodes, x.Node)
		case m.root.culprit != nil:
			root.Nodes = append(root.Nodes, x.Nodes...)
		default:
			ofBlocks = append(ofBlocks, x.Nodes...)
		}
	}
	if root.Nodes == nil {
		root.Nodes, g.ofSuspects = ofBlocks, true
	}
	root.Verdict = f.verdict
	root.Nodes = in.withoutPartners(union(root.Nodes, nil))
	f.root = &problem{finding: root, ofSeveral: true, depth: first.depth, places: []place{{}}}
	return f
}

// isDown reports whether p is a port without a link.
func (p *problem) isDown() bool {
	return p.finding.ID == findingid.RDMAPortState && p.finding.State == record.PortDown || p.culprit != nil && p.culprit.Down != ""
}

// mayBeCommon reports whether a fault is a part that is slow or down, and that no failed check of its own explains.
func (f *fault) mayBeCommon() bool {
	p := f.root
	isSlow := isSpeed(&p.finding) || p.finding.ID == findingid.Soak || p.culprit != nil && !p.culprit.Wrong
	setsNodeApart := !p.ofSeveral && !p.likePeers && p.finding.Verdict == record.Fail
	return setsNodeApart && (isSlow || p.isDown()) && f.evidence() != record.Fail
}

// evidence returns the worst verdict of the checks that point to the part itself, or pass.
func (f *fault) evidence() record.Verdict {
	worst := record.Pass
	for _, p := range f.problems() {
		id := findingid.Of(p.finding.ID)
		followsFromDown := f.root.isDown() && (id.Kind == findingid.Fabric || id.Basis == findingid.Circumstantial)
		switch {
		case !p.isCheck(), p.isHint(), followsFromDown:
		case p.finding.Verdict == record.Fail:
			return record.Fail
		case p.places[0].area&(findingid.SlotArea|findingid.LinkArea) != 0:
			worst = record.Warn
		}
	}
	return worst
}

// share returns the fraction of its limit that a fault's part reaches, or in the soak of its earlier rate. It is 0 without a rate.
func (f *fault) share() float64 {
	m := f.root.finding.Measured
	if !hasValue(m) || m.Limit == 0 {
		return m.Kept
	}
	return rateOf(m) / limitOf(m)
}

// isAsSlowAs reports whether a fault's share is within the margin for peers, on either side.
func (f *fault) isAsSlowAs(share float64) bool {
	return math.Abs(f.share()-share) <= straggler.PeerBandwidth.Margin()*share
}

// slowAlike returns those of the faults that are as slow as their median, and that share. It returns none unless enough
// of their nodes have no evidence of their own.
func slowAlike(faults []*fault) (alike []*fault, share float64) {
	var shares []float64
	for _, f := range faults {
		shares = append(shares, f.share())
	}
	share, nodes := stats.Median(shares), map[string]bool{}
	for _, f := range faults {
		if !f.isAsSlowAs(share) {
			continue
		}
		if alike = append(alike, f); f.evidence() == record.Pass {
			nodes[f.root.finding.Node] = true
		}
	}
	if len(nodes) < minGroupNodes || !isMost(len(alike), len(faults)) {
		return nil, 0
	}
	return alike, share
}

// describeGroup says in which way the members are faulty, with the measurement of the first.
func describeGroup(members []*fault) string {
	p := members[0].root
	state, part := "equally slow", p.finding.Subject
	if p.isDown() {
		state = "down"
	}
	if p.culprit == nil { // the subject of a culprit names its node
		part = p.finding.Node + " " + part
	}
	return fmt.Sprintf("are %s; for example, %s: %s", state, part, gotAndWant(p.finding))
}

// A nodeDevice is a device of a node, by its name.
type nodeDevice struct{ node, name string }

// devices returns those that a problem of one node is about.
func (p *problem) devices() (out []nodeDevice) {
	for _, at := range p.places {
		if out = append(out, nodeDevice{p.finding.Node, at.Name}); p.culprit == nil {
			break
		}
	}
	return out
}
