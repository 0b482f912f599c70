package accept

import (
	"cmp"
	"slices"
	"strings"

	"busbw/coordinator/pairs"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/stats/straggler"
)

// A problem is a finding that did not pass, and where its cause may be.
type problem struct {
	finding   record.Finding
	culprit   *pairs.Culprit // nil unless it is from the main pair test
	test      *judgedDevice  // nil unless it is from the test of a device
	ofSeveral bool           // it is about several nodes, or about none
	depth     findingid.Depth
	places    []place // its own device, then the related ones; for a culprit, all its ports

	onMost     bool            // it is a failure that most nodes share
	likePeers  bool            // it is a missed limit of a part that does not stand out; onMost is then false
	likeBlocks bool            // it is a block that misses a limit, as all others of its size do
	collective *slowCollective // nil unless it is a missed limit that NCCL explains
	diagnosis  *diagnosis      // nil unless it is a slow measurement
}

// isCheck reports whether a node reported the problem about itself, without a measurement.
func (p *problem) isCheck() bool { return p.depth <= findingid.AtBridge }

// isHint reports whether p is a warning about a setting that slows some machines down, and others not.
func (p *problem) isHint() bool { return p.finding.Verdict == record.Warn && isTuning(p.finding.ID) }

// isVague reports whether p only says that a node is busy, or differs from the others. A finding with a repair is a better root.
func (p *problem) isVague() bool { return IsBusy(p.finding) || p.finding.ID == findingid.NodesEqual }

func (p *problem) isSlowCopy() bool {
	return p.finding.ID == findingid.GPUPeerCopy && isSpeed(&p.finding)
}

// missesLimitInNode reports whether p is a collective within one node that is slower than its limit.
func (p *problem) missesLimitInNode() bool {
	return p.finding.ID == findingid.Limit && isSpeed(&p.finding) && p.places[0].Class == record.GPUs
}

// isNearItsLimit reports whether p is only the warning that a device passes narrowly.
func (p *problem) isNearItsLimit() bool {
	m := p.finding.Measured
	reachesLimit := !m.Relative && m.Limit > 0 && m.Value >= m.Limit
	return p.finding.Verdict == record.Warn && p.test != nil && (p.test.keepsUp || reachesLimit)
}

// weight returns the verdict by which problems are ordered. A job on a GPU, a slow pair whose faulty end is unknown, and
// a loopback that passes slowly are not failures, but they make tests fail.
func (p *problem) weight() record.Verdict {
	if IsBusy(p.finding) || isOneOfTwo(p.culprit) || p.test.passesSlowly() {
		return record.Fail
	}
	return p.finding.Verdict
}

// covers returns the places in which p can explain other problems.
func (p *problem) covers() []place {
	switch {
	case p.finding.ID == findingid.NICLoopback: // it uses no cable
		return []place{{p.places[0].Device, p.places[0].area & (findingid.SlotArea | findingid.PathArea)}}
	case p.depth.IsTest() && p.culprit == nil:
		return p.places[:1]
	}
	return p.places
}

// explains reports whether p accounts for q in one of q's places.
func (p *problem) explains(q *problem, at place) bool {
	// Healthy nodes have warnings too, so one counts only for the very device that it names.
	isWarning := p.isCheck() && p.weight() != record.Fail
	switch {
	case IsBusy(q.finding):
		// Another job on the GPUs is never the result of a fault.
		return false
	case IsBusy(p.finding) && (!q.depth.IsTest() || q.finding.ID == findingid.GPUCorruption):
		// Another job slows tests down, but it causes neither a failed check nor wrong results.
		return false
	case (p.finding.ID == findingid.Memlock || p.finding.ID == findingid.MemlockRegister) && isSpeed(&q.finding):
		// Too little locked memory keeps a test from running, but does not slow it down.
		return false
	case p.finding.State == record.ByDesign && !p.limits(q):
		// A limit by design explains only the rate that it allows.
		return false
	case p.finding.ID == findingid.Data:
		// Wrong data in one test explains wrong data in the others, and nothing else.
		return q.finding.ID == findingid.Data
	case q.isNearItsLimit():
		// A device that passes narrowly is healthy, so it needs no explanation.
		return false
	case p.isHint(), q.isCheck() && !at.isSingle():
		// A setting that is often harmless explains nothing, and a check that names no device is a cause of its own.
		return false
	case p.isSlowOnAnotherScale(q, at):
		// If all devices of a node are slow and one is slower still, those are two faults.
		return false
	case p.places[0].Class == "" && len(p.places) == 1 && at.area&findingid.SlotArea != 0 && p.limits(q):
		// The device in this narrow slot is unknown, but the slot carries just the rate that q's part reached.
		return true
	}
	// Otherwise, p explains q if both concern the same area of the same device.
	return slices.ContainsFunc(p.covers(), func(own place) bool {
		if p.depth.IsTest() && q.depth.IsTest() && own.area != findingid.ChipArea {
			// Two slow paths of a device are two faults, unless a check finds the device itself at fault.
			own.area &^= findingid.ChipArea
		}
		if isWarning {
			return own.isSingle() && at.isSingle() && own.meets(place{at.Device, at.area &^ findingid.WorkerArea})
		}
		return own.meets(at) && (own.isSingle() || !q.isCheck())
	})
}

// isSlowOnAnotherScale reports whether p and q say that all GPUs or ports of a node are slow, and that some are slower still.
func (p *problem) isSlowOnAnotherScale(q *problem, at place) bool {
	if p.culprit != nil && q.culprit != nil {
		return p.culprit.Kind == pairs.Node && q.culprit.Kind == pairs.Port
	}
	return p.isSlowCopy() && q.isSlowCopy() && p.places[0].isSingle() != at.isSingle()
}

// limits reports whether p is a PCIe link that carries just what q's part reached.
func (p *problem) limits(q *problem) bool {
	if !q.hasRate() {
		return false
	}
	s, isSlot := slotOf(p.finding)
	switch {
	case !isSlot:
		return false
	case q.culprit != nil:
		return matchesSlot(q.culprit.GBps, s.gbps)
	}
	return matchesSlot(q.test.gbps, s.gbps)
}

// hasRate reports whether p is from a test that measures a part.
func (p *problem) hasRate() bool { return p.culprit != nil || p.test != nil }

// A fault is a root cause and its symptoms.
type fault struct {
	root     *problem
	verdict  record.Verdict
	symptoms []*problem
	group    *faultGroup // nil unless it stands for the faults of several parts
}

// problems returns the root, and then the symptoms.
func (f *fault) problems() []*problem { return append([]*problem{f.root}, f.symptoms...) }

// explains reports whether the root or a symptom of f accounts for q in one of q's places.
func (f *fault) explains(q *problem, at place) bool {
	isSlow := q.finding.Verdict == record.Fail && hasValue(q.finding.Measured) || q.isUndecided()
	if f.root.onMost && !q.onMost && !q.likeBlocks && isSlow {
		// A failure that the other nodes have too cannot make this one slower than them.
		return false
	}
	isOfOneDevice := !f.root.onMost && f.root.places[0].isSingle() && !IsBusy(f.root.finding)
	if isOfAllDevices := q.onMost && q.test != nil && !at.isSingle(); isOfOneDevice && isOfAllDevices {
		// One faulty device does not explain why all devices of most nodes are slow.
		return false
	}
	if f.root.explains(q, at) {
		return true
	}
	// A symptom passes its cause on to later tests: from a GPU's slot over the loopback in its memory to the pairs.
	// It does so only in the areas of the cause: a slow slot does not explain slow NVLinks.
	var areas findingid.Area
	for _, own := range f.root.places {
		areas |= own.area
	}
	at.area &= areas
	return q.depth.IsTest() && slices.ContainsFunc(f.symptoms, func(p *problem) bool {
		isEarlierTest := p.depth.IsTest() && p.depth < q.depth
		return isEarlierTest && !p.ofSeveral && p.places[0].isSingle() && p.explains(q, at)
	})
}

// compareNodes marks the failures that set no node apart, and the slow collectives that have a cause of their own.
func (in *Input) compareNodes(problems []*problem, others [][]record.Finding) {
	if !slices.ContainsFunc(problems, func(p *problem) bool { return p.finding.Verdict == record.Fail || p.culprit != nil }) {
		return
	}
	sharing := in.newSharing(append(slices.Clip(others), shownFindings(in.index().devices), in.pairFindings())...)
	var failed []record.Finding
	for _, p := range problems {
		isUnsteady := p.culprit != nil && p.culprit.Unsteady != nil // its limit follows from its own usual rate
		p.likePeers = !isUnsteady && sharing.isLikePeers(&p.finding) && (p.culprit == nil || in.portsBelow(p.culprit) != nil)
		if p.finding.Verdict == record.Fail && !p.likePeers {
			p.onMost, failed = sharing.has(&p.finding), append(failed, p.finding)
		}
	}
	collectives, isAlike := in.diagnoseCollectives(failed), map[collectiveKey]bool{}
	for _, b := range in.blocks {
		isAlike[newCollectiveKey(b.Limit.Describe(), b.Hosts)] = b.Alike
	}
	for _, p := range problems {
		if p.finding.IsProfileLimit() && !p.likePeers {
			key := collectiveKeyOf(&p.finding)
			p.collective, p.likeBlocks = collectives[key], isAlike[key]
		}
		if p.missesLimitInNode() && sharing.setsApart(p.finding) && sharing.standsOut(&p.finding) {
			p.finding.Remedy = in.index().onNCCL[p.finding.Node].remedy() // the node is in doubt, and not the profile
		}
	}
}

// explanation returns the first of a node's faults that explains q, or nil. A test of several ports needs a fault for each.
// A slot that carries just what q reached comes before the others.
func explanation(faults []*fault, q *problem, places []place) *fault {
	var first *fault
	if q.depth == findingid.AtBridge && len(places) > 2 && !q.isHint() { // no single device explains a bridge above several
		places = places[:1]
	}
	for _, at := range places {
		i := slices.IndexFunc(faults, func(f *fault) bool { return f.root.limits(q) && f.explains(q, at) })
		if i < 0 {
			i = slices.IndexFunc(faults, func(f *fault) bool { return f.explains(q, at) })
		}
		switch {
		case i < 0 && q.culprit != nil:
			return nil
		case i >= 0 && first == nil:
			first = faults[i]
		}
	}
	return first
}

// findFaults is the one place that links findings to parts. It groups the culprits of the pair tests, the device tests and
// the other findings by their root cause. Failures come first, in the order of the nodes.
func (in *Input) findFaults(nodes []string, others ...[]record.Finding) (all []*fault) {
	position := map[string]int{}
	for i, node := range nodes {
		position[node] = i
	}
	problems := in.problemsOf(position, others)
	in.compareNodes(problems, others)
	slices.SortStableFunc(problems, func(a, b *problem) int {
		return cmp.Or(stats.Bit(a.ofSeveral)-stats.Bit(b.ofSeveral), compareVerdicts(a.weight(), b.weight()),
			stats.Bit(a.isHint())-stats.Bit(b.isHint()), cmp.Compare(a.depth, b.depth), stats.Bit(a.isVague())-stats.Bit(b.isVague()))
	})
	known := newFaultIndex()
	var shared, likePeers []*fault
	for _, p := range problems {
		var f *fault
		switch {
		case p.likePeers: // it has no cause, and explains nothing
			likePeers = append(likePeers, &fault{root: p, verdict: p.finding.Verdict})
			continue
		case p.ofSeveral:
			f = cmp.Or(in.nodeFaultBehind(p, known.byNode, all), sharedFaultBehind(p, shared))
		default:
			f = explanation(known.candidates(p), p, p.places)
		}
		if f != nil {
			f.add(p)
			continue
		}
		if p.finding.Verdict == record.Unknown && !p.isUndecided() || p.test.passesSlowly() {
			continue
		}
		f = &fault{root: p, verdict: p.finding.Verdict}
		if p.ofSeveral {
			shared = append(shared, f)
		} else {
			all = append(all, f)
			known.add(f)
		}
	}
	slices.SortStableFunc(all, func(a, b *fault) int { return position[a.root.finding.Node] - position[b.root.finding.Node] })
	all = in.groupFaults(slices.Concat(all, shared, likePeers))
	slices.SortStableFunc(all, func(a, b *fault) int { return compareVerdicts(a.verdict, b.verdict) })
	return all
}

func compareVerdicts(a, b record.Verdict) int {
	return slices.Index(record.Verdicts, a) - slices.Index(record.Verdicts, b)
}

func (f *fault) add(symptom *problem) {
	f.symptoms = append(f.symptoms, symptom)
	standsOut := symptom.finding.ID == findingid.NodeSpeed && symptom.finding.Verdict == record.Fail && !symptom.ofSeveral
	if standsOut && f.group == nil && f.root.finding.ID == findingid.Limit { // the node is in doubt, and not the profile
		f.root.finding.Remedy = symptom.finding.Remedy
	}
	isOfAllPairs := f.group == nil && f.root.culprit != nil && f.root.culprit.Kind == pairs.All
	if isOfAllPairs && symptom.finding.ID == findingid.Pairs && symptom.finding.Verdict == record.Fail { // some had only host memory
		f.root.finding.Nodes = union(f.root.finding.Nodes, symptom.finding.Nodes)
	}
	if compareVerdicts(symptom.finding.Verdict, f.verdict) < 0 {
		f.verdict = symptom.finding.Verdict
	}
}

// preferCulprit lets the pair test speak for a port that is as slow in loopback, because its diagnosis covers both.
func (f *fault) preferCulprit() {
	i := slices.IndexFunc(f.symptoms, func(p *problem) bool { return p.culprit != nil && !p.ofSeveral && p.diagnosis.hasCause() })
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
type identity struct {
	id, nodes string
	device    record.Device
	measured  record.Measured
}

func identityOf(f *record.Finding) identity {
	return identity{f.ID, cmp.Or(strings.Join(f.Nodes, "\n"), f.Node), f.Device, f.Measured}
}

// problemsOf returns the problems of the pair tests, the device tests and the other findings. One that several nodes share
// is returned once.
func (in *Input) problemsOf(position map[string]int, others [][]record.Finding) (out []*problem) {
	if in.Pairs != nil {
		for i, f := range in.pairsWithoutGPUFaults().Findings()[:len(in.Pairs.Culprits)] {
			if p := in.culpritProblem(&in.Pairs.Culprits[i], f); isProblem(&f) || p.isUndecided() || p.culprit.Down != "" {
				out = append(out, p)
			}
		}
	}
	known := map[identity]*problem{}
	add := func(f *record.Finding, test *judgedDevice) {
		if !isProblem(f) && !test.passesSlowly() && (f.Verdict != record.Unknown || len(f.Nodes) == 0) {
			return
		}
		_, isOfNode := position[f.Node]
		p := &problem{finding: *f, test: test, ofSeveral: !isOfNode || len(f.Nodes) > 0}
		if first := known[identityOf(f)]; first != nil && len(f.Nodes) > 0 {
			first.finding.Verdict = slices.MinFunc([]record.Verdict{first.finding.Verdict, f.Verdict}, compareVerdicts)
			return
		}
		if len(f.Nodes) > 0 {
			known[identityOf(f)] = p
		}
		in.doubtNode(p)
		in.locate(p)
		out = append(out, p)
	}
	devices := in.index().devices
	for i := range devices {
		if d := &devices[i]; !d.hidden {
			add(&d.finding, d)
		}
	}
	for _, findings := range others {
		for i := range findings {
			add(&findings[i], nil)
		}
	}
	return out
}

func (in *Input) culpritProblem(c *pairs.Culprit, f record.Finding) *problem {
	p := &problem{finding: f, culprit: c, ofSeveral: !isPortOrNode(c), depth: findingid.AtPartner}
	p.finding.Measured = measuredOf(c)
	if !p.ofSeveral {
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
	if p.collective != nil && p.collective.cause == ncclOrFabric { // its nodes have no slow part
		return nil
	}
	if p.finding.ID == findingid.Soak && p.finding.Measured.Network {
		return in.faultOfSoakBehind(p, all)
	}
	if p.culprit == nil && len(p.finding.Nodes) == 0 { // nodes differ, or are missing
		if p.depth != findingid.AtCount && p.depth != findingid.AtWorker {
			return nil
		}
		return explanation(all, p, p.places)
	}
	var first *fault
	unexplained := 0
	for _, node := range p.finding.Nodes {
		places := allTraffic()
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
	switch {
	case p.culprit == nil, p.isUndecided(), unexplained == 0:
	case unexplained > 1: // two of the others make a slow pair
		return nil
	case p.isNarrowMissOfAllPairs(): // healthy parts miss a limit by that much
		return nil
	}
	return first
}

func (p *problem) isNarrowMissOfAllPairs() bool {
	m := p.finding.Measured
	return p.culprit.Kind == pairs.All && hasValue(m) && missOf(m) <= straggler.PeerBandwidth.Margin()
}

// allTraffic returns the places that a collective between nodes depends on.
func allTraffic() []place {
	return []place{{record.Device{Class: record.NICs}, findingid.TrafficAreas}, {record.Device{Class: record.GPUs}, findingid.TrafficAreas}}
}

// faultOfSoakBehind returns the fault that explains a slowdown between all nodes, or nil. One that sets a node of the soak
// apart has begun in it. A slowdown of a part does not count: the soak would have named it, had it come at the same time.
func (in *Input) faultOfSoakBehind(p *problem, all []*fault) *fault {
	isSlowdown := func(q *problem) bool { return q.finding.ID == findingid.Soak && !q.ofSeveral }
	return explanation(slices.DeleteFunc(slices.Clone(all), func(f *fault) bool {
		_, wasSoaked := in.beforeSoak[f.root.finding.Node]
		return !wasSoaked || f.verdict != record.Fail || f.root.onMost || slices.ContainsFunc(f.problems(), isSlowdown)
	}), p, allTraffic())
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
		case p.collective != nil:
			if root.collective != nil && root.collective.cause == p.collective.cause {
				return f
			}
		case p.finding.ID == findingid.Oversubscription && root.culprit == nil: // no slow collective causes it
			isNamed := root.collective != nil && root.collective.cause == sharedUplinks
			if isNamed && p.finding.Verdict == record.Warn {
				return f
			}
		case p.finding.ID == findingid.Data:
			if root.finding.ID == findingid.Data && root.finding.Node == p.finding.Node {
				return f
			}
		case p.depth == findingid.AtNode && root.depth.IsTest() && shareNodes(root.finding.Nodes, p.finding.Nodes):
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
