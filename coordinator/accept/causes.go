package accept

import (
	"cmp"
	"slices"

	"busbw/coordinator/pairs"
	"busbw/reports/findingid"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// A problem is a finding that did not pass, and where its cause may be.
type problem struct {
	finding record.Finding
	culprit *pairs.Culprit // nil unless it is from the main pair test
	shared  bool           // it is about several nodes, or about none
	depth   depth
	places  []place // its own device, then the related ones; for a culprit, all its ports
}

// covers returns the places in which p can explain other problems.
func (p *problem) covers() []place {
	switch {
	case p.finding.ID == findingid.NICLoopback: // it uses no cable
		return []place{{p.places[0].Device, p.places[0].area & (slotArea | pathArea)}}
	case p.depth.isTest() && p.culprit == nil:
		return p.places[:1]
	}
	return p.places
}

// explains reports whether p accounts for q in one of q's places.
func (p *problem) explains(q *problem, at place) bool {
	isCheck := q.depth <= bridgeCheck
	if isCheck && !at.isSingle() {
		return false // it does not say which device it is about
	}
	if p.places[0].Class == "" && len(p.places) == 1 && p.limits(q) { // it is not known whose slot that is
		return true
	}
	return slices.ContainsFunc(p.covers(), func(own place) bool { return own.meets(at) && (own.isSingle() || !isCheck) })
}

// limits reports whether p is a PCIe link that carries just what a port reached in the pair tests.
func (p *problem) limits(q *problem) bool {
	s, isSlot := slotOf(p.finding)
	return isSlot && q.culprit != nil && matchesSlot(8*q.culprit.GBps, s.gbps)
}

// A fault is a root cause and its symptoms.
type fault struct {
	root     *problem
	verdict  record.Verdict
	symptoms []*problem
}

func (f *fault) explains(q *problem, at place) bool {
	if f.root.explains(q, at) {
		return true
	}
	// A symptom passes its cause on to later tests: from a GPU's slot over the loopback in its memory to the pairs.
	// It does so only in the areas of the cause: a slow slot does not explain slow NVLinks.
	var areas area
	for _, own := range f.root.places {
		areas |= own.area
	}
	at.area &= areas
	return q.depth.isTest() && slices.ContainsFunc(f.symptoms, func(p *problem) bool {
		return !p.shared && p.depth.isTest() && p.depth < q.depth && p.places[0].isSingle() && p.explains(q, at)
	})
}

// explanation returns the first of a node's faults that explains q, or nil. A test of several ports needs a fault for each.
func explanation(faults []*fault, q *problem, places []place) *fault {
	var first *fault
	if q.depth == bridgeCheck && len(places) > 2 { // no single device explains a bridge above several
		places = places[:1]
	}
	for _, at := range places {
		i := slices.IndexFunc(faults, func(f *fault) bool { return f.explains(q, at) })
		switch {
		case i < 0 && q.culprit != nil:
			return nil
		case i >= 0 && first == nil:
			first = faults[i]
		}
	}
	return first
}

// findFaults groups the problems of the nodes and the set by their root cause. Failures come first.
func (in *Input) findFaults(nodes []NodeReport, set []record.Finding) (all []*fault) {
	problems := in.problemsOf(nodes, set)
	slices.SortStableFunc(problems, func(a, b *problem) int {
		return cmp.Or(stats.Bit(a.shared)-stats.Bit(b.shared),
			compareVerdicts(a.finding.Verdict, b.finding.Verdict), cmp.Compare(a.depth, b.depth))
	})
	byNode := map[string][]*fault{}
	var shared []*fault
	for _, p := range problems {
		var f *fault
		if p.shared {
			f = cmp.Or(in.nodeFaultBehind(p, byNode, all), sharedFaultBehind(p, shared))
		} else {
			f = explanation(byNode[p.finding.Node], p, p.places)
		}
		if f != nil {
			f.add(p)
			continue
		}
		if p.finding.Verdict == record.Unknown && !p.isUndecided() {
			continue
		}
		f = &fault{root: p, verdict: p.finding.Verdict}
		if p.shared {
			shared = append(shared, f)
		} else {
			all, byNode[p.finding.Node] = append(all, f), append(byNode[p.finding.Node], f)
		}
	}
	for _, f := range all {
		f.preferCulprit()
	}
	position := map[string]int{}
	for i, n := range nodes {
		position[n.Node] = i
	}
	slices.SortStableFunc(all, func(a, b *fault) int { return position[a.root.finding.Node] - position[b.root.finding.Node] })
	all = append(all, shared...)
	slices.SortStableFunc(all, func(a, b *fault) int { return compareVerdicts(a.verdict, b.verdict) })
	return all
}

func compareVerdicts(a, b record.Verdict) int {
	return slices.Index(record.Verdicts, a) - slices.Index(record.Verdicts, b)
}

func (f *fault) add(symptom *problem) {
	f.symptoms = append(f.symptoms, symptom)
	if compareVerdicts(symptom.finding.Verdict, f.verdict) < 0 {
		f.verdict = symptom.finding.Verdict
	}
}

// preferCulprit lets the pair test speak for a port that is as slow in loopback, because its diagnosis covers both.
func (f *fault) preferCulprit() {
	i := slices.IndexFunc(f.symptoms, func(p *problem) bool { return p.culprit != nil && !p.shared && p.culprit.Cause != "" })
	if f.root.finding.ID == findingid.NICLoopback && i >= 0 && len(f.symptoms[i].places) == 1 {
		f.root, f.symptoms[i] = f.symptoms[i], f.root
	}
}

// isUndecided reports whether p says that one of several nodes is slow.
func (p *problem) isUndecided() bool {
	if p.culprit != nil {
		return p.culprit.Kind == pairs.Undecided
	}
	return p.finding.Verdict == record.Unknown && len(p.finding.Nodes) > 1
}

// An identity is equal for the copies of a finding on several nodes.
type identity struct{ id, subject, got string }

func identityOf(f *record.Finding) identity { return identity{f.ID, f.Subject, f.Got} }

// problemsOf returns the problems among the findings. One that several nodes share is returned once.
func (in *Input) problemsOf(nodes []NodeReport, set []record.Finding) (out []*problem) {
	known := map[identity]*problem{}
	if in.Pairs != nil {
		r := in.pairsWithoutGPUFaults()
		for i, f := range r.Findings()[:len(r.Culprits)] {
			p := in.culpritProblem(&r.Culprits[i], f)
			known[identityOf(&f)] = p
			if isProblem(&f) || p.isUndecided() || p.culprit.Down != "" {
				out = append(out, p)
			}
		}
	}
	ids := findingid.NewIndex()
	add := func(fs []record.Finding, ofSet bool) {
		for i := range fs {
			f := &fs[i]
			if !isProblem(f) && (f.Verdict != record.Unknown || len(f.Nodes) == 0) {
				continue
			}
			key := identityOf(f)
			if p := known[key]; p != nil {
				if p.culprit == nil && compareVerdicts(f.Verdict, p.finding.Verdict) < 0 {
					p.finding.Verdict = f.Verdict
				}
				continue
			}
			p := &problem{finding: *f, shared: ofSet || len(f.Nodes) > 0}
			in.locate(p, ids[f.ID])
			if p.shared {
				known[key] = p
			}
			out = append(out, p)
		}
	}
	for i := range nodes {
		add(nodes[i].Findings, nodes[i].Node == "")
	}
	add(set, true)
	return out
}

func (in *Input) culpritProblem(c *pairs.Culprit, f record.Finding) *problem {
	p := &problem{finding: f, culprit: c, shared: !isPortOrNode(c), depth: partnerTest}
	if !p.shared {
		p.places = in.portPlaces(f.Node, c)
		return p
	}
	p.finding.Nodes = c.Nodes
	if c.Kind == pairs.All && in.Table != nil {
		p.finding.Nodes = in.Table.Nodes
	}
	return p
}

// nodeFaultBehind returns the fault of a single node that explains a problem of several, or nil.
func (in *Input) nodeFaultBehind(p *problem, byNode map[string][]*fault, all []*fault) *fault {
	if p.culprit == nil && len(p.finding.Nodes) == 0 { // nodes differ, or are missing
		if p.depth != countCheck && p.depth != workerResult {
			return nil
		}
		return explanation(all, p, p.places)
	}
	var first *fault
	unexplained := 0
	for _, node := range p.finding.Nodes {
		places := []place{{record.Device{Class: record.NICs}, trafficAreas}, {record.Device{Class: record.GPUs}, trafficAreas}}
		if p.culprit != nil {
			places = in.portPlaces(node, p.culprit)
		}
		f := explanation(byNode[node], p, places)
		if f == nil || f.verdict != record.Fail && f.root.culprit == nil { // healthy nodes have warnings too
			unexplained++
		} else if first == nil {
			first = f
		}
	}
	if p.culprit != nil && !p.isUndecided() && unexplained > 1 { // two of the others make a slow pair
		return nil
	}
	return first
}

// sharedFaultBehind returns the fault of the fabric or of several nodes that explains p, or nil.
func sharedFaultBehind(p *problem, shared []*fault) *fault {
	for _, f := range shared {
		root := f.root
		switch {
		case p.culprit != nil:
			if root.culprit != nil && isSamePart(root.culprit, p.culprit) {
				return f
			}
		case p.finding.ID == findingid.Data:
			if root.finding.ID == findingid.Data {
				return f
			}
		case p.depth == wholeTest && root.depth.isTest() && shareNodes(root.finding.Nodes, p.finding.Nodes):
			return f
		}
	}
	return nil
}

// isSamePart reports whether two culprits differ only in their direction.
func isSamePart(a, b *pairs.Culprit) bool {
	return a.Kind == b.Kind && a.Leaf == b.Leaf && slices.Equal(a.Nodes, b.Nodes) && slices.Equal(a.Rails, b.Rails)
}

// shareNodes reports whether two problems have a node in common. One without nodes concerns all.
func shareNodes(a, b []string) bool {
	if len(a) > len(b) {
		a, b = b, a
	}
	return len(a) == 0 || slices.ContainsFunc(a, func(n string) bool { return slices.Contains(b, n) })
}
