package profile

import (
	"cmp"
	"fmt"
	"slices"

	"busbw/collectives/schedule"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware"
	"busbw/reports/imports/nccllog"
	"busbw/reports/record"
)

// A Shape is a collective on some nodes of a profile.
type Shape struct {
	Op                  schedule.Op
	Bytes               int64
	Nodes, RanksPerNode int
	NoRack              bool // NVLink joins no nodes, even if the profile says so
	NoSwitch            bool // the board has SwitchlessGPUs, with direct links
	NoNVLS              bool
}

// A Band is the range of the bus bandwidth that healthy clusters reach, in GB/s.
type Band struct{ Slow, Fast float64 }

func (b Band) String() string { return "busbw plan predicts " + b.Range() + " GB/s" }

// Range returns both ends without their unit.
func (b Band) Range() string {
	return textfmt.PreciseRate(b.Slow) + " to " + textfmt.PreciseRate(b.Fast)
}

// A Predictor returns the band of NCCL for a shape, or false if it has none.
type Predictor func(Shape) (Band, bool)

// hopelessShare is the share of a band's slow end below which a result fails. It is our own choice: one in ten
// healthy results is outside its band.
const hopelessShare = 0.5

// minFailingBytes is the size below which a missed prediction proves no fault. There, the CPUs and the timing decide the result.
const minFailingBytes = 1 << 20

// band returns the prediction for a measurement, on any board that it may have run on. predict may be nil.
func (p *Profile) band(predict Predictor, g *measurement) (Band, bool) {
	r := g.result
	if predict == nil || !r.OnNCCL() {
		return Band{}, false
	}
	if g.nodes < 1 || r.Ranks < 2 || r.Ranks%g.nodes != 0 {
		return Band{}, false
	}
	shape := g.shape()
	band, ok := predict(shape)
	if ok && p.mayLackSwitch(g) {
		shape.NoSwitch = true
		direct, _ := predict(shape)
		band.Slow = min(band.Slow, direct.Slow)
	}
	return band, ok
}

func (g *measurement) shape() Shape {
	r := g.result
	return Shape{Op: g.op, Bytes: r.Bytes, Nodes: g.nodes, RanksPerNode: r.Ranks / g.nodes, NoRack: g.domain == "",
		NoNVLS: g.nodes == 1 && (cannotUseNVLS(r) || choseRings(r))}
}

// SwitchlessGPUs is the number of GPUs on the HGX boards without NVSwitch, which exist for A100, H100 and H200.
const SwitchlessGPUs = 4

// mayLackSwitch reports whether a test within a node may have run on such a board.
func (p *Profile) mayLackSwitch(g *measurement) bool {
	r := g.result
	gpu := hardware.GPUOf(r.GPUModelName())
	hasSuchBoard := gpu.Form == hardware.Board && (gpu.Family == hardware.Ampere || gpu.Family == hardware.Hopper)
	statesLargerBoard := !p.AsFound && p.GPUs != nil && p.GPUs.Count > SwitchlessGPUs
	return g.nodes == 1 && hasSuchBoard && !statesLargerBoard && r.TotalRanks() <= SwitchlessGPUs*max(1, r.Nodes)
}

// excuseScale turns a missed limit into a warning if the limit is extrapolated to so many nodes, and the result is within the
// prediction. Healthy clusters can lie there, and so can congested ones.
func (p *Profile) excuseScale(f record.Finding, g *measurement, predict Predictor) record.Finding {
	if f.Verdict != record.Fail || p.SourceNodes == 0 || g.nodes <= p.SourceNodes {
		return f
	}
	if band, ok := p.band(predict, g); ok && g.gbps >= band.Slow {
		f.Verdict, f.Excuse = record.Warn, fmt.Sprintf("the limit's sources end at %d nodes, and %s", p.SourceNodes, band)
		f.Got += "; " + f.Excuse
		f.Remedy = "look for congestion, and test blocks of fewer nodes: busbw accept does both"
	}
	return f
}

// Why a test whose nodes were guessed may be slow, and how to tell.
const (
	unknownNodes = "its list of ranks is incomplete or damaged, and has more hosts than these ranks would fill"
	listNodes    = "give the whole output of the test, as it was printed"
)

// excuseGuess excuses a miss that may follow from a wrong guess of the nodes. The guess is the fewest nodes, so a pass stands.
func (p *Profile) excuseGuess(f record.Finding, g *measurement, predict Predictor) record.Finding {
	if f.Verdict == record.Fail && p.mayBeMoreNodes(g, predict, 1) {
		f.Verdict, f.Excuse, f.Remedy = record.Warn, unknownNodes, listNodes
	}
	return f
}

// mayBeMoreNodes reports whether the log of a measurement contradicts the guess of its nodes, and it is not below a share of the slowest
// prediction for its ranks: that for one rank per node.
func (p *Profile) mayBeMoreNodes(g *measurement, predict Predictor, share float64) bool {
	if stated := g.result.Stated; !g.guessed || stated == nil || stated.ListedHosts <= g.nodes {
		return false
	}
	apart := *g
	apart.nodes, apart.domain = g.result.Ranks, ""
	band, ok := p.band(predict, &apart)
	return !ok || g.gbps >= share*band.Slow
}

// predictedFindings compares the largest size of each test that no limit judged with its prediction, and adds it to judged.
func (p *Profile) predictedFindings(measurements []measurement, judged map[testKey]bool, predict Predictor) (out []record.Finding) {
	type groupTest struct {
		testKey
		group string
	}
	index := map[groupTest]int{}
	var largest []*measurement
	for i := range measurements {
		g := &measurements[i]
		k := groupTest{testOf(g.result), g.group}
		switch at, seen := index[k]; {
		case judged[k.testKey]:
		case !seen:
			index[k], largest = len(largest), append(largest, g)
		case g.outranks(largest[at]):
			largest[at] = g
		}
	}
	for _, g := range largest {
		if band, ok := p.band(predict, g); ok {
			judged[testOf(g.result)] = true
			out = append(out, p.predictedFinding(g, band, predict))
		}
	}
	return slices.CompactFunc(out, func(a, b record.Finding) bool { return a.Node == b.Node && a.Subject == b.Subject && a.Got == b.Got })
}

// outranks reports whether g is of a larger size than other, or faster at the same size.
func (g *measurement) outranks(other *measurement) bool {
	return g.bytes > other.bytes || g.bytes == other.bytes && g.gbps > other.gbps
}

func (p *Profile) predictedFinding(g *measurement, band Band, predict Predictor) record.Finding {
	f := p.withoutLimit(g.result)
	f.Predicted = true
	figure := fmt.Sprintf("%s GB/s at %s", textfmt.PreciseRate(g.gbps), nominalSize(g.bytes))
	if g.guessed {
		figure += ", taken as " + textfmt.Count(g.nodes, "node")
	}
	f.Got = fmt.Sprintf("%s; no limit applies, and %s", figure, band)
	if g.scope == record.IntraScope && len(g.hosts) == 1 {
		f.Node = g.hosts[0]
	}
	least := hopelessShare * band.Slow
	if g.gbps >= least {
		return f
	}
	f.Want = fmt.Sprintf("at least %s GB/s (%.0f %% of the slow end of that prediction)", textfmt.PreciseRate(least), 100*hopelessShare)
	f.Verdict, f.Remedy = record.Fail, "run busbw accept with this profile"
	if hasDebugLines := g.result.Effective[record.NCCLTransports] != ""; !hasDebugLines {
		f.Remedy = "check the transport in NCCL's log (NCCL_DEBUG=INFO), or " + f.Remedy
	}
	if excuse, remedy := p.excuseForPrediction(g, predict); excuse != "" {
		f.Verdict, f.Excuse, f.Remedy = record.Warn, excuse, remedy
	}
	return f
}

// excuseForPrediction returns why healthy hardware may be far below its prediction, and how to tell. Both are "" if it may not.
func (p *Profile) excuseForPrediction(g *measurement, predict Predictor) (excuse, remedy string) {
	reaches := func(s Shape) bool {
		band, ok := predict(s)
		return ok && g.gbps >= hopelessShare*band.Slow
	}
	onRings, inTwoRacks := g.shape(), g.shape()
	onRings.NoNVLS, inTwoRacks.NoRack = true, true
	switch setting := g.disabledPath(); {
	case setting != "":
		return setting + " disables a faster path", "repeat the test without " + setting
	case nominalSize(g.bytes) < minFailingBytes:
		return "sizes below " + Size(minFailingBytes).String() + " show latency, not bandwidth", "measure larger sizes (-b 8 -e 8G -f 2)"
	case !ranNVLS(g.result) && reaches(onRings):
		return unknownNVLS, NVLSRemedy
	case p.mayBeMoreNodes(g, predict, hopelessShare):
		return unknownNodes, listNodes
	case g.nodes == 1 || g.onlyNVLink:
		return "", ""
	case p.AssumedNetwork() != "":
		return "a node's ports are only assumed to be " + p.AssumedNetwork(), "state the ports of a node with --network, such as 8x400"
	case g.domains == 0 && reaches(inTwoRacks):
		return unknownRacks, compareCliques
	}
	return "", ""
}

// disabledPath returns a setting that keeps NCCL from a path which the measurement would use, or "".
func (g *measurement) disabledPath() string {
	var names []string
	if g.result.Ranks > g.nodes {
		names = append(names, record.P2PDisableName, record.P2PLevelName, "NCCL_SHM_DISABLE")
	}
	if g.nodes > 1 {
		names = append(names, "NCCL_IB_DISABLE", "NCCL_NET", "NCCL_NET_GDR_LEVEL")
	}
	for _, name := range names {
		value := cmp.Or(g.result.Effective[name], g.result.Config[name])
		if _, disables := nccllog.HarmfulSetting(name, value); disables {
			return name + "=" + value
		}
	}
	return ""
}
