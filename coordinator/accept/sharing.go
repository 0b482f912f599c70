package accept

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"busbw/coordinator/pairs"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/stats/straggler"
)

// A sharing says which failures do not set a node apart: a setting that most nodes fail, a speed limit
// that most miss by about as much, and a limit that a part misses although it is like its peers. A hardware error is never shared.
type sharing struct {
	nodes  int // whose worker answered
	paired int // that took part in the tests between nodes
	trials map[trialKey]*trial

	wasFaster bool // a rail or all pairs were faster at another time, which no setting explains
}

// A trialKey is equal for the findings of one check or speed test, on all nodes and devices.
type trialKey struct{ id, test, heading string }

func trialOf(f *record.Finding) trialKey {
	if f.ID == findingid.Limit && f.Measured.Network { // a block and the node that a search finds in it
		return trialKey{id: f.ID, heading: f.Measured.Heading}
	}
	return trialKey{f.ID, f.Measured.Test, f.Measured.Heading}
}

// A trial is a check or speed test that some nodes failed.
type trial struct {
	failures []*record.Finding
	failed   map[string]bool // by node
	tested   map[string]bool // by node
	rates    []float64       // of all devices

	lowest        float64             // rate that is like the others; 0 if only a minority failed
	lowestOfPart  map[string]float64  // the same for a part that is slower than the others on most nodes
	lowestByLimit map[float64]float64 // the results of lowestLikePeers
}

// isMost reports whether n is more than half, and at least two. The share is our choice.
func isMost(n, of int) bool { return n > 1 && 2*n > of }

// rateOf returns a measurement so that more is better.
func rateOf(m record.Measured) float64 {
	if m.AtMost {
		return 1 / m.Value
	}
	return m.Value
}

// limitOf returns the limit of a measurement as a rate.
func limitOf(m record.Measured) float64 {
	m.Value = m.Limit
	return rateOf(m)
}

// missOf returns the share by which a measurement misses its limit.
func missOf(m record.Measured) float64 { return math.Abs(m.Value/m.Limit - 1) }

// lowestAlike returns the lowest rate that does not stand out from rates, which must not be empty. Among few or noisy
// ones, only a large loss against the better ones does.
func lowestAlike(rates []float64) float64 {
	if g := newPeerGroup(rates); g.setsLimit() {
		return g.limit()
	}
	upperQuartile := slices.Sorted(slices.Values(rates))[len(rates)*3/4] // our choice: it is healthy even if most are slow
	return (1 - straggler.MaxNoiseShare) * upperQuartile
}

// lowestLikePeers returns the lowest rate that is like those of its peers, or +Inf if no part passes. The peers are the
// parts that reach the limit, and those that do not stand out from them. So slow parts are not peers, however many they are.
func lowestLikePeers(rates []float64, limit float64) float64 {
	from := func(lowest float64) []float64 {
		return slices.DeleteFunc(slices.Clone(rates), func(rate float64) bool { return rate < lowest })
	}
	passed := newPeerGroup(from(limit))
	if len(passed.gbps) == 0 {
		return math.Inf(1)
	}
	if peers := from(passed.limit()); len(peers) >= straggler.MinPeers { // enough to estimate their noise
		return lowestAlike(peers)
	}
	return straggler.PeerBandwidth.Limit(passed.median)
}

// newSharing compares the findings of the input's nodes.
func (in *Input) newSharing(lists ...[]record.Finding) *sharing {
	s := &sharing{trials: map[trialKey]*trial{}}
	s.wasFaster = in.Pairs != nil && slices.ContainsFunc(in.Pairs.Culprits, func(c pairs.Culprit) bool {
		return c.WasFaster() && c.Verdict == record.Fail && (c.Kind == pairs.All || c.Kind == pairs.Leaf)
	})
	silent := map[string]bool{} // has every node
	forEach(lists, func(f *record.Finding) {
		silent[f.Node] = silent[f.Node] || f.Verdict == record.Fail && (f.ID == findingid.Member || f.ID == findingid.NodeAnswer)
		if f.ID == findingid.Pairs && isSpeed(f) { // also of suspects
			s.trial(trialOf(f))
		}
		if f.Verdict != record.Fail || !isSetting(f) && !isSpeed(f) {
			return
		}
		t := s.trial(trialOf(f))
		t.failures, t.failed[f.Node] = append(t.failures, f), true
	})
	s.addBlocks(in.blocks)
	for _, is := range silent {
		s.nodes += stats.Bit(!is)
	}
	if s.paired = s.nodes; in.Table != nil {
		s.paired = len(in.Table.Nodes)
		for _, x := range in.Table.Bandwidth { // ports that pass have no finding of their own
			if t := s.trials[trialKey{id: findingid.Pairs, heading: pairsHeading(x.Direction)}]; t != nil {
				t.rates = append(t.rates, x.Value)
			}
		}
	}
	forEach(lists, func(f *record.Finding) {
		if t := s.trials[trialOf(f)]; t != nil && hasValue(f.Measured) {
			t.rates, t.tested[f.Node] = append(t.rates, rateOf(f.Measured)), true
		}
	})
	for _, t := range s.trials {
		t.compare(s.paired)
	}
	return s
}

func (s *sharing) trial(key trialKey) *trial {
	if s.trials[key] == nil {
		s.trials[key] = &trial{failed: map[string]bool{}, tested: map[string]bool{}, lowestByLimit: map[float64]float64{}}
	}
	return s.trials[key]
}

// addBlocks adds the rate of each node in its best block, because nodes that pass have no finding of their own.
func (s *sharing) addBlocks(blocks []Block) {
	type key struct{ heading, node string }
	best := map[key]float64{}
	for _, b := range blocks {
		for _, node := range b.Hosts {
			k := key{b.Measured.Heading, node}
			best[k] = max(best[k], b.GBps)
		}
	}
	for k, gbps := range best {
		t := s.trial(trialKey{id: findingid.Limit, heading: k.heading})
		t.rates = append(t.rates, gbps)
	}
}

// forEach calls do with each finding that is about a node.
func forEach(lists [][]record.Finding, do func(*record.Finding)) {
	for _, fs := range lists {
		for i := range fs {
			if fs[i].Node != "" {
				do(&fs[i])
			}
		}
	}
}

// pairsHeading tells the directions of the pair tests apart, as the Heading of their findings.
func pairsHeading(d pairs.Direction) string { return fmt.Sprint("pairs, ", d) }

// measuredOf returns the bandwidth of a culprit of the pair tests, if its transfers worked.
func measuredOf(c *pairs.Culprit) record.Measured {
	if c.GBps <= pairs.FailedGBps || c.Wrong {
		return record.Measured{}
	}
	return record.Measured{Heading: pairsHeading(c.Direction), Unit: "GB/s", Value: c.GBps, Limit: c.Want, Network: true}
}

// compare sets the lowest rates that are alike, if most nodes failed the speed test.
func (t *trial) compare(paired int) {
	nodes := len(t.tested)
	if len(t.failures) > 0 && t.failures[0].Measured.Network {
		nodes = max(nodes, paired)
	}
	apart := map[string]bool{} // nodes that are only like their peers do not make a slower part a shared problem
	for _, f := range t.failures {
		if !t.isLikePeers(f.Measured) {
			apart[f.Node] = true
		}
	}
	if len(t.rates) == 0 || !isMost(len(apart), nodes) {
		return
	}
	t.lowest, t.lowestOfPart = lowestAlike(t.rates), map[string]float64{}
	slower := map[string][]float64{}
	for _, f := range t.failures {
		if rate := rateOf(f.Measured); rate < t.lowest {
			slower[f.Device.Name] = append(slower[f.Device.Name], rate)
		}
	}
	for part, rates := range slower {
		if isMost(len(rates), nodes) {
			t.lowestOfPart[part] = lowestAlike(rates)
		}
	}
}

func isSetting(f *record.Finding) bool { return findingid.Of(f.ID).Nature.Setting }

// isSpeed reports whether a finding is about a test that worked, so that it can only have been too slow.
func isSpeed(f *record.Finding) bool {
	return hasValue(f.Measured) && findingid.Of(f.ID).Basis == findingid.Measured
}

// has reports whether f is a failure that does not set its node apart.
func (s *sharing) has(f *record.Finding) bool {
	return f.Verdict == record.Fail && s.isLikePeers(f) || s.isOnMost(f)
}

// isLikePeers reports whether f is a missed limit of a part that does not stand out from its peers.
func (s *sharing) isLikePeers(f *record.Finding) bool {
	m, t := f.Measured, s.trials[trialOf(f)]
	isFlagged := f.Verdict == record.Fail || f.ID == findingid.Pairs // the pair tests also name suspects
	return t != nil && isFlagged && isSpeed(f) && t.isLikePeers(m)
}

func (t *trial) isLikePeers(m record.Measured) bool {
	if m.Relative || m.Limit == 0 {
		return false
	}
	if _, known := t.lowestByLimit[m.Limit]; !known {
		t.lowestByLimit[m.Limit] = lowestLikePeers(t.rates, limitOf(m))
	}
	return rateOf(m) >= t.lowestByLimit[m.Limit]
}

// isOnMost reports whether f is a failure that most nodes share.
func (s *sharing) isOnMost(f *record.Finding) bool {
	t := s.trials[trialOf(f)]
	switch isOfBlock := f.ID == findingid.Limit && f.Node == ""; {
	case f.Verdict != record.Fail || t == nil || isOfBlock:
		return false
	case isSetting(f):
		return isMost(len(t.failed), s.nodes)
	case !isSpeed(f):
		return false
	case len(f.Nodes) > 1: // the test itself found that they are slow together
		return isMost(len(f.Nodes), s.paired)
	}
	rate := rateOf(f.Measured)
	ofPart, isSlowerOnMost := t.lowestOfPart[f.Device.Name]
	return t.lowest > 0 && rate >= t.lowest || isSlowerOnMost && rate >= ofPart
}

// standsOut reports whether other parts, on any node, reach the limit that f misses, or are clearly faster.
func (s *sharing) standsOut(f *record.Finding) bool {
	m, t := f.Measured, s.trials[trialOf(f)]
	if m.Relative || t == nil {
		return m.Relative
	}
	reachesLimit := func(rate float64) bool { return rate >= limitOf(m) }
	return slices.ContainsFunc(t.rates, reachesLimit) || rateOf(m) < lowestAlike(t.rates)
}

// setsApart reports whether f is any other failure.
func (s *sharing) setsApart(f record.Finding) bool { return f.Verdict == record.Fail && !s.has(&f) }

// markAlike sets Alike in the blocks of one limit.
func markAlike(blocks []Block) {
	shares, anyPassed := map[int][]float64{}, map[int]bool{} // by size
	for _, b := range blocks {
		k := len(b.Hosts)
		shares[k], anyPassed[k] = append(shares[k], b.GBps/b.Measured.Limit), anyPassed[k] || !b.Failed
	}
	lowest := map[int]float64{}
	for k, all := range shares {
		lowest[k] = lowestAlike(all)
	}
	for i := range blocks {
		b := &blocks[i]
		b.Alike = !anyPassed[len(b.Hosts)] && b.GBps/b.Measured.Limit >= lowest[len(b.Hosts)]
	}
}

// summary returns the clause of a headline on the failures that are shared, or "".
func (s *sharing) summary() string {
	nodes := map[string]bool{}
	checks, misses, anyLikePeers := map[trialKey]bool{}, map[limitKey]float64{}, false
	for key, t := range s.trials {
		var ofMost []float64
		var limit limitKey
		for _, f := range t.failures {
			switch {
			case !s.has(f):
				continue
			case !isSpeed(f):
				checks[key] = true
			case s.isLikePeers(f):
				misses[limitKeyOf(f)], anyLikePeers = max(misses[limitKeyOf(f)], missOf(f.Measured)), true
			default:
				ofMost, limit = append(ofMost, missOf(f.Measured)), limitKeyOf(f)
			}
			nodes[f.Node] = true
		}
		if ofMost != nil {
			misses[limit] = max(misses[limit], stats.Median(ofMost))
		}
	}
	limits, worst := len(misses), slices.Max(slices.AppendSeq([]float64{0}, maps.Values(misses)))
	if len(nodes) == 0 {
		return ""
	}
	who := fmt.Sprintf("%d of %d nodes", len(nodes), s.nodes)
	if len(nodes) == 1 && anyLikePeers {
		return fmt.Sprintf("one node misses %s by %s, but is like the others", countInWords(limits, "limit"), textfmt.Percent(worst))
	}
	if len(nodes) == s.nodes {
		who = formatAll(s.nodes, "node")
	}
	var what []string
	if len(checks) > 0 {
		what = append(what, "fail "+countInWords(len(checks), "check"))
	}
	if limits == 0 {
		return fmt.Sprintf("%s %s; suspect a setting", who, what[0])
	}
	what = append(what, "miss "+countInWords(limits, "limit"))
	by, suspect := "by", "a setting or the limit"
	if s.wasFaster && len(checks) == 0 {
		suspect = "other traffic, or a fault under load"
	} else if limits > 1 {
		suspect = "a setting or the limits"
	}
	if limits > 1 || anyLikePeers {
		by = "by up to"
	}
	return fmt.Sprintf("%s %s %s %s; suspect %s", who, strings.Join(what, " and "), by, textfmt.Percent(worst), suspect)
}

func countInWords(n int, noun string) string {
	if n == 1 {
		return "one " + noun
	}
	return textfmt.Count(n, noun)
}

// failsLikeMost reports whether a node is not blamed, and has no failures but those that most nodes share.
func (r *Report) failsLikeMost(n *NodeReport) bool {
	return n.Verdict == record.Fail && n.Status == Unverified && !slices.ContainsFunc(n.Findings, r.shared.setsApart)
}

// failsBesideAJob reports whether a node is not blamed, and differs from most only by being slow while its GPUs were in use.
func (r *Report) failsBesideAJob(n *NodeReport) bool {
	isOtherFailure := func(f record.Finding) bool { return r.shared.setsApart(f) && !isSpeed(&f) }
	isBusy := slices.ContainsFunc(n.Findings, IsBusy)
	return n.Verdict == record.Fail && n.Status == Unverified && isBusy && !slices.ContainsFunc(n.Findings, isOtherFailure)
}

// sharedClauses returns what the headline says about failures that most nodes or all blocks share.
func (r *Report) sharedClauses() (clauses []string) {
	if slices.ContainsFunc(r.Nodes, func(n NodeReport) bool { return r.failsLikeMost(&n) }) {
		clauses = append(clauses, r.shared.summary())
		if i := slices.IndexFunc(r.Causes, func(c Cause) bool { return isOneOfTwo(c.root.culprit) }); i >= 0 {
			clauses = append(clauses, textfmt.OneLine(r.Causes[i].who)+" is slow too") // it fails no node, so no other clause has it
		}
	}
	if i := slices.IndexFunc(r.Causes, func(c Cause) bool { return c.sweeps() }); i >= 0 {
		m := r.Causes[i].root.finding.Measured
		miss := textfmt.Percent(1 - m.Value/m.Limit)
		clauses = append(clauses, "collectives between nodes miss a limit by "+miss+", although ports and pairs pass")
	}
	return clauses
}
