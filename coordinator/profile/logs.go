package profile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/collectives/schedule"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
	"busbw/reports/stats/straggler"
)

// Rates judges the results of runs or logs against the profile's limits: per node for the intra scope, otherwise for
// the set. For each limit, the best result of a run counts. A test to which no limit applies is unknown, unless
// it is far below its prediction. A miss is a failure, or a warning with an excuse. predict may be nil.
func (p *Profile) Rates(results []record.Result, predict Predictor) (out []record.Finding) {
	measurements := p.measurements(results, nil, true)
	ofGroup, isSeries := byGroup(measurements), conclusion.IsSeries(results)
	judged, inOneRack := map[testKey]bool{}, false
	var overNVLink []measurement // to which a limit of the network does not apply
	for i := range p.Limits {
		l := &p.Limits[i]
		if _, err := schedule.ParseOp(l.Test); err != nil {
			out = append(out, p.portFindings(l, results)...)
			out = append(out, p.deviceRates(l, results)...)
			for k := range results {
				if r := &results[k]; l.appliesToDevice(r) || len(l.portMeasurements(r)) > 0 {
					judged[testOf(r)] = true
				}
			}
			continue
		}
		for _, g := range l.pick(measurements, false) {
			l := p.forLoggedRacks(l, &g)
			f := p.judgeMeasurement(l, &g)
			if f.Verdict == record.NA {
				overNVLink = append(overNVLink, g)
				continue
			}
			judged[testOf(g.result)] = true
			inOneRack = inOneRack || l.Domain == InsideDomain && f.Verdict == record.Pass
			if g.guessed {
				f.Got += ", taken as " + textfmt.Count(g.nodes, "node")
			} else if isSeries {
				f.Got += " (" + textfmt.Count(g.result.Nodes, "node") + ")"
			}
			f = p.excuseRack(p.excuseRings(f, l, &g, ofGroup[g.group]), l, &g)
			f = p.doubtGPUCount(p.excuseGuess(p.excuseScale(f, &g, predict), &g, predict), l, &g)
			out = append(out, p.judgeCollapse(f, l, &g, ofGroup[g.group], predict))
		}
	}
	for i := range out {
		if out[i].Verdict == record.Fail { // there is no diagnosis to refer to
			out[i].Remedy = "run busbw accept with this profile to find the slow part; check that the profile matches this hardware"
			if assumed := p.AssumedNetwork(); assumed != "" {
				out[i].Remedy += ", and that a node has " + assumed + " (--network)"
			}
		}
	}
	withoutLimit := p.unjudgedOverNVLink(overNVLink, judged)
	withoutLimit = append(withoutLimit, p.predictedFindings(measurements, judged, predict)...)
	nvlink := guessedMNNVLFindings(measurements, inOneRack)
	if len(out) > 0 || slices.ContainsFunc(nvlink, isNoPass) || record.Worst(withoutLimit) == record.Fail {
		out = slices.Concat(out, nvlink, p.otherModels(results), p.HardwareWarnings())
	} else if slices.ContainsFunc(withoutLimit, func(f record.Finding) bool { return f.Predicted }) {
		out = p.otherModels(results)
	}
	return slices.Concat(out, withoutLimit, p.unjudged(results, judged))
}

func isNoPass(f record.Finding) bool { return f.Verdict != record.Pass }

// doubtGPUCount says that a test with few ranks per node is taken to use a part of the node's GPUs, and so of its network.
// Under the profile Auto nobody has stated their number, so a pass that depends on it becomes a warning.
func (p *Profile) doubtGPUCount(f record.Finding, l *Limit, g *measurement) record.Finding {
	used := p.partOfGPUs(l, g)
	if used == 0 {
		return f
	}
	f.Got += fmt.Sprintf(", taken as %d of a node's %d GPUs", used, p.GPUs.Count)
	if smaller, least := p.smallerNode(l, g); f.Verdict != record.Fail && smaller != nil {
		f.Verdict, f.Remedy = record.Warn, "" // the share of the ports decides the step
		f.Got += fmt.Sprintf(", but a node of only %d would fail its limit of %.6g GB/s", used, least)
	}
	return f
}

// partOfGPUs returns how many of a node's GPUs a test has used, if that lowers its limit, and otherwise 0.
func (p *Profile) partOfGPUs(l *Limit, g *measurement) int {
	used := g.result.Ranks / max(1, g.nodes)
	if g.scope == record.CrossScope {
		used = max(1, g.result.Groups)
	}
	if l.Percent.Network == 0 || p.GPUs == nil || used >= p.GPUs.Count {
		return 0
	}
	return used
}

// smallerNode returns the profile of a node with only the GPUs of a test and all ports, and its limit in GB/s, if the test may have
// run on such nodes and misses that limit. Otherwise it returns nil.
func (p *Profile) smallerNode(l *Limit, g *measurement) (_ *Profile, least float64) {
	used := p.partOfGPUs(l, g)
	n := p.networkFor(p.found.Network)
	if used == 0 || !p.mayBeAllGPUs(used, n) {
		return nil, 0
	}
	smaller, share := *p, *l
	smaller.GPUs = new(*p.GPUs)
	smaller.GPUs.Count = used
	share.AtLeast, _ = smaller.product(l, n)
	if limit := share.at(g); g.gbps < limit.Value() {
		return &smaller, limit.Value()
	}
	return nil, 0
}

// mayBeAllGPUs reports whether a node with network n may have only so many GPUs. An assumed network is that of the
// board, and no GPU has more than the fastest port.
func (p *Profile) mayBeAllGPUs(gpus int, n record.Network) bool {
	return p.AsFound && p.AssumedNetwork() == "" && totalGbps(n) <= float64(gpus)*hardware.FastestPortGbps()
}

// WithAssumedNetwork returns the profile as if --network had stated the network of AssumedNetwork.
func (p *Profile) WithAssumedNetwork() *Profile {
	return cmp.Or(p.stated, p).WithNetwork(p.networkFor(p.found.Network))
}

// StatedNetwork returns the ports of --network that belong to so many of a node's GPUs. Without that flag, it has none.
func (p *Profile) StatedNetwork(gpus int) record.Network {
	if !p.isOrdered() {
		return record.Network{}
	}
	n := p.NICs.network()
	if p.GPUs != nil && gpus < p.GPUs.Count && !p.mayBeAllGPUs(gpus, n) {
		n.Ports = (n.Ports*gpus + p.GPUs.Count - 1) / p.GPUs.Count
	}
	return n
}

// OwnPorts returns how many ports of --network are nearest to so many of a node's GPUs. Where StatedNetwork is an upper bound,
// this is the likely number: a node of unknown type is taken to have a GPU for each port, up to those of a full board.
func (p *Profile) OwnPorts(gpus int) int {
	const fullBoard = 8
	if !p.isOrdered() {
		return 0
	}
	ports := p.NICs.network().Ports
	all := max(1, min(ports, fullBoard))
	if p.GPUs != nil && p.GPUs.Count > 0 {
		all = min(all, p.GPUs.Count)
	}
	return min(p.StatedNetwork(gpus).Ports, (ports*gpus+all-1)/all)
}

// WithoutLimit returns the results of the tests to which no limit of a collective applies at any size.
func (p *Profile) WithoutLimit(results []record.Result) []*record.Result {
	measurements, judged := p.measurements(results, nil, true), map[testKey]bool{}
	for i := range p.Limits {
		for _, g := range p.Limits[i].pick(measurements, false) {
			judged[testOf(g.result)] = true
		}
	}
	return sliceutil.Filter(sliceutil.Pointers(results), func(r *record.Result) bool { return !judged[testOf(r)] })
}

// MeetOnlyAsPart returns the results of the tests that meet a limit only as a part of a larger node. It spares those that reach the
// prediction for the smaller node, because on hundreds of nodes even 1 GiB is a small size.
func (p *Profile) MeetOnlyAsPart(results []record.Result, predictorOf func(*Profile) Predictor) []*record.Result {
	measurements, isOpen := p.measurements(results, nil, true), map[testKey]bool{}
	ofGroup := byGroup(measurements)
	for i := range p.Limits {
		l := &p.Limits[i]
		for _, best := range l.pick(measurements, false) {
			smaller, _ := p.smallerNode(l, &best)
			if smaller == nil || p.judgeMeasurement(l, &best).Verdict != record.Pass {
				continue
			}
			last := largestSize(l, &best, ofGroup[best.group])
			if band, ok := smaller.band(predictorOf(smaller), last); !ok || last.gbps < band.Slow {
				isOpen[testOf(best.result)] = true
			}
		}
	}
	return sliceutil.Filter(sliceutil.Pointers(results), func(r *record.Result) bool { return isOpen[testOf(r)] })
}

// largestSize returns the largest size of a test that a limit covers. best is any of its sizes.
func largestSize(l *Limit, best *measurement, ofGroup []measurement) *measurement {
	last := best
	for i := range ofGroup {
		if g := &ofGroup[i]; l.covers(g) && g.outranks(last) {
			last = g
		}
	}
	return last
}

// judgeCollapse withdraws the pass of a test's best size if its largest size is far below the limit. That size is then judged as if no
// limit applied, except that it cannot pass.
func (p *Profile) judgeCollapse(f record.Finding, l *Limit, best *measurement, ofGroup []measurement, predict Predictor) record.Finding {
	last := largestSize(l, best, ofGroup)
	limit := l.at(last)
	if f.Verdict == record.Fail || f.Excuse != "" || !straggler.LargestSize.Slow(last.gbps, limit.Value()) {
		return f
	}
	f.Verdict, f.Excuse = record.Warn, "a smaller size reaches the limit"
	f.Got += fmt.Sprintf(", but only %s GB/s at %s", textfmt.PreciseRate(last.gbps), last.result.SizeText())
	f.Remedy = "large sizes should not be slower: repeat the test, and look for congestion or throttling"
	if band, ok := p.band(predict, last); ok && p.predictedFinding(last, band, predict).Verdict == record.Fail {
		f.Verdict, f.Excuse = record.Fail, ""
	}
	return f
}

// deviceRates judges the device tests to which a limit applies.
func (p *Profile) deviceRates(l *Limit, results []record.Result) (out []record.Finding) {
	for i := range results {
		r := &results[i]
		if len(r.Hosts) == 1 && l.appliesToDevice(r) && p.DeviceLimit(r) == l && DeviceGBps(r) > 0 {
			f := p.finding(l, r.Hosts[0], DeviceGBps(r))
			f.Subject = DeviceSubject(r)
			out = append(out, f)
		}
	}
	return out
}

// testKey is equal for all sizes of one test.
type testKey struct {
	run, op, scope, engine string
	ranks                  int
}

func testOf(r *record.Result) testKey { return testKey{r.Run, r.Op, r.Scope, r.Engine, r.Ranks} }

// unjudged returns an unknown finding for each kind of test that no limit judged.
func (p *Profile) unjudged(results []record.Result, judged map[testKey]bool) (out []record.Finding) {
	open := sliceutil.Filter(sliceutil.Pointers(results), func(r *record.Result) bool { return !judged[testOf(r)] })
	inAnyRun := func(r *record.Result) testKey {
		k := testOf(r)
		k.run = ""
		return k
	}
	for _, test := range sliceutil.GroupBy(open, inAnyRun) {
		largest := slices.MaxFunc(test, func(a, b *record.Result) int {
			shareOfA, _ := a.PortShare()
			shareOfB, _ := b.PortShare()
			return cmp.Or(cmp.Compare(a.Bytes, b.Bytes), cmp.Compare(shareOfB, shareOfA)) // the slowest of several ports
		})
		out = append(out, p.withoutLimit(largest))
	}
	return out
}

// unjudgedOverNVLink returns an unknown finding for each test that has only limits of the network, and adds it to judged.
func (p *Profile) unjudgedOverNVLink(measurements []measurement, judged map[testKey]bool) (out []record.Finding) {
	for _, g := range measurements {
		if !judged[testOf(g.result)] {
			f := p.withoutLimit(g.result)
			f.Got = "not judged: it ran only on NVLink, and its limit is for the network"
			if !ncclpath.Of(g.result.Effective).NVLink {
				f.Got = "not judged: it is faster than the ports of a tray, so it is taken as NVLink, and its limit is for the network"
			}
			f.Remedy = "to measure the network, repeat the test with " + conclusion.MNNVLVariable + "=0"
			out, judged[testOf(g.result)] = append(out, f), true
		}
	}
	return out
}

// withoutLimit returns the finding of a test that no limit judged. r is its largest size.
func (p *Profile) withoutLimit(r *record.Result) record.Finding {
	parts := []string{r.Op, r.Scope, r.Engine, "ranks not stated", "up to " + r.SizeText()}
	if r.Ranks > 0 {
		parts[3] = textfmt.Count(r.Ranks, "rank")
	}
	f := record.Finding{ID: findingid.Limit, Verdict: record.Unknown, Got: "not judged: no limit applies", Want: p.limitsFor(r),
		Subject: strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), ", "),
		Remedy:  "measure under the conditions of a limit; busbw profile show lists them"}
	m := record.MergeLaunches([]record.Result{*r})
	if share, ok := m.Utilization(); ok && m.Ceiling().Line.GBps > 0 {
		f.Got += "; it reaches " + textfmt.Percent(share) + " of the line rate"
	}
	if share, ok := r.PortShare(); ok {
		f.Got += "; it reaches " + textfmt.Percent(share) + " of the port"
	}
	if r.Error != "" || r.HasWrongData() {
		f.Got = "not judged: the test failed"
	}
	return f
}

// limitsFor describes the conditions of the profile's limits for the test of a result.
func (p *Profile) limitsFor(r *record.Result) string {
	var same, other []string // by scope
	for _, l := range p.Limits {
		switch {
		case l.Test != cmp.Or(portTest(r), r.Op):
		case l.Scope == r.Scope:
			same = append(same, l.Describe())
		default:
			other = append(other, l.Describe())
		}
	}
	if len(same) == 0 {
		same = other
	}
	if len(same) == 0 && r.IsPortBandwidth() {
		return "a test of RDMA writes (ib_write_bw), because no source has a limit for this operation"
	}
	if len(same) == 0 && p.AsFound && p.found.gpus.model == "" {
		return "the GPU model, which these results do not show: name a profile (busbw profile list); --network alone suits only tests of ports"
	}
	if model := gpuModelOf(r); len(same) == 0 && p.AsFound && p.GPUs == nil && model != "" {
		remedy := "derive a profile from healthy nodes (busbw profile learn)"
		if r.IsImported() { // that command reads no logs
			remedy = "compare it with the log of a healthy node of the same type (busbw compare)"
		}
		fits := func(b *Profile) bool { return b.GPUs.fits(model) && b.GPUs.Count*max(1, r.Nodes) >= r.TotalRanks() }
		if fitting := builtinWhere(fits); fitting != nil {
			remedy = "try the profile " + fitting.Name
		}
		return "a profile for the " + model + hardware.IfUnlisted(model) +
			": auto does not know how these GPUs are connected, so it has no limit or range; " + remedy
	}
	if len(same) == 0 {
		return "a test for which profile " + p.Name + " has a limit" + hardware.IfUnlisted(p.found.gpus.model)
	}
	return strings.Join(same[:min(len(same), 3)], "; or ")
}

// gpuModelOf returns the GPU model on which a collective ran, or "".
func gpuModelOf(r *record.Result) string {
	if _, err := schedule.ParseOp(r.Op); err != nil {
		return ""
	}
	return r.GPUModelName()
}

// otherModels warns about GPU models in the results that the profile is not for.
func (p *Profile) otherModels(results []record.Result) (out []record.Finding) {
	if p.GPUs == nil {
		return nil
	}
	seen := map[string]bool{"": true}
	for i := range results {
		model := gpuModelOf(&results[i])
		if !seen[model] && !p.GPUs.fits(model) {
			f := record.Finding{ID: findingid.Hardware, Verdict: record.Warn, Subject: "GPUs", Got: model,
				Remedy: "the profile is for another GPU model; see busbw profile list"}
			expectation{describePattern(p.GPUs.Product), p.GPUs.Source}.setIn(&f)
			if hardware.GPUOf(model).NVLinkGBps() > p.GPUs.NVLinkGBps {
				f.State = record.FasterModel
			}
			out = append(out, f)
		}
		seen[model] = true
	}
	return out
}
