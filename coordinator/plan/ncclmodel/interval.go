package ncclmodel

import (
	"math"

	"busbw/collectives/schedule"
)

// Prediction is an Estimate with an interval that is meant to hold nine of ten measurements.
type Prediction struct {
	Estimate
	Low, High float64 // seconds
	Note      string  // why the interval is wide, if it is wider than usual; the same for all sizes
}

// Predict returns the time of a collective of at least one byte, with its interval.
func (s *System) Predict(op schedule.Op, bytes int64, nodes int) Prediction {
	p, errs := fitted(), fittedErrors()
	return s.predict(&p, &errs, op, bytes, nodes)
}

// The features on which the size of the error depends.
const (
	always       = iota
	latencyBound // the share of latency in the time: 1 for small sizes, 0 for large ones
	scale        // doublings of the ranks beyond 64, up to 5, as a share of 5
	ringOp       // all_gather, reduce_scatter, broadcast and reduce
	p2pOp        // alltoall, gather, scatter and sendrecv
	rack         // the NVLink domain spans nodes
	pluginFabric
	efaLatencyBound   // latencyBound, on EFA
	otherLatencyBound // latencyBound, on Slingshot and TCP
	featureCount
)

type features [featureCount]float64

func (j *job) features(op schedule.Op, e Estimate) features {
	f := features{always: 1, latencyBound: e.Shares.Latency, scale: max(0, min(math.Log2(j.ranks/64), 5)) / 5}
	switch {
	case isP2P(op):
		f[p2pOp] = 1
	case op != schedule.AllReduce:
		f[ringOp] = 1
	}
	if j.local > float64(j.GPUs) {
		f[rack] = 1
	}
	switch {
	case j.domains == 1:
	case j.Fabric == EFA:
		f[pluginFabric], f[efaLatencyBound] = 1, e.Shares.Latency
	case j.Fabric.usesPlugin():
		f[pluginFabric], f[otherLatencyBound] = 1, e.Shares.Latency
	}
	return f
}

// errorModel predicts the error of an Estimate, as the logarithm of measured over predicted time.
type errorModel struct {
	weights        features
	faster, slower float64 // the ends of the interval, in typical errors
}

// fittedErrors returns the fit to the errors on clusters that were left out. TestAccuracy repeats it.
func fittedErrors() errorModel {
	return errorModel{
		weights: features{
			always:            0.0363,
			latencyBound:      0.196,
			scale:             0.273,
			ringOp:            0.0435,
			p2pOp:             0.0639,
			rack:              0.0465,
			pluginFabric:      0.0281,
			efaLatencyBound:   0.163,
			otherLatencyBound: 0.733,
		},
		faster: 1.3,
		slower: 2.48,
	}
}

func (m *errorModel) sum(f features) (sum float64) {
	for i, w := range m.weights {
		sum += w * f[i]
	}
	return sum
}

func (m *errorModel) typical(f features) float64 {
	return max(minTypicalError, min(m.sum(f), maxTypicalError))
}

// Margins that are assumed, not fitted.
const (
	minTypicalError  = 0.08 // vendors publish their good runs, which agree better than clusters do
	maxTypicalError  = 0.7  // a factor of 2; a wider interval would be of no use
	guessedGPUMargin = 1.25 // on the typical error
	untestedError    = 0.15 // added to the typical error
	rackAllToAll     = 4    // an alltoall between racks has been published almost this much slower than predicted
	hostSpread       = 3    // the two published hosts are about this much slower and faster than their mean
)

// predict returns the likely time with an interval that covers every system which the description leaves open.
func (s *System) predict(p *parameters, errs *errorModel, op schedule.Op, bytes int64, nodes int) Prediction {
	likely, slow := *s, *s
	switch {
	case s.GPU == PCIe && s.Path == 0 && !s.HostMeasured:
		likely.Path, slow.Path = PeerAccess, ThroughHost
	case s.Leaf.Placement == "" && s.Leaf.Nodes > 0:
		likely.Leaf.Placement, slow.Leaf.Placement = Packed, Scattered
	default:
		return s.interval(p, errs, op, bytes, nodes)
	}
	out := likely.predict(p, errs, op, bytes, nodes)
	out.High = max(out.High, slow.predict(p, errs, op, bytes, nodes).High)
	return out
}

func (s *System) interval(p *parameters, errs *errorModel, op schedule.Op, bytes int64, nodes int) Prediction {
	j := s.job(nodes)
	out := Prediction{Estimate: s.estimate(p, op, bytes, nodes)}
	typical := errs.typical(j.features(op, out.Estimate))
	if s.GPUGuessed {
		typical *= guessedGPUMargin
	}
	if out.Note = j.untested(op); out.Note != "" {
		typical += untestedError
	}
	fast, slow := out.Seconds, out.Seconds
	for _, other := range s.otherGenerations(p) {
		t := other.estimate(p, op, bytes, nodes).Seconds
		fast, slow = min(fast, t), max(slow, t)
	}
	if op.Rooted() { // queued iterations overlap, which hides the hops: in ABCI's logs, 5 µs on 2 to 32 nodes
		overlapped := *s
		overlapped.Links.NVLinkLatency, overlapped.Links.NICLatency = 0, 0
		fast = min(fast, overlapped.estimate(p, op, bytes, nodes).Seconds)
	}
	if s.GPU == PCIe && s.Path == ThroughHost && !s.HostMeasured {
		good, poor := *p, *p
		good.hostRate, poor.hostRate = p.hostRate*hostSpread, p.hostRate/hostSpread
		fast, slow = min(fast, s.estimate(&good, op, bytes, nodes).Seconds), max(slow, s.estimate(&poor, op, bytes, nodes).Seconds)
	}
	out.Low, out.High = fast*math.Exp(-errs.faster*typical), slow*math.Exp(errs.slower*typical)
	if j.domains > 1 {
		j.widenForNetwork(p, op, bytes, nodes, &out)
	}
	out.Low = min(max(out.Low, s.LeastTime(op, bytes, nodes)), out.Seconds)
	return out
}

// otherGenerations returns s with the fixed costs of each generation that has tables, if its own are not known.
func (s *System) otherGenerations(p *parameters) (all []System) {
	own, known := p.costs(s.GPU)
	if known && !s.GPUGuessed || own != (fixedCosts{s.Links.Overhead, s.Links.NVLinkLatency}) { // stated or measured
		return nil
	}
	for _, c := range []fixedCosts{p.ampere, p.hopper, p.blackwell} {
		other := *s
		other.Links.Overhead, other.Links.NVLinkLatency = c.overhead, c.hop
		all = append(all, other)
	}
	return all
}

// widenForNetwork adds to an interval what differs from one network to another.
func (j *job) widenForNetwork(p *parameters, op schedule.Op, bytes int64, nodes int, out *Prediction) {
	lossless := *p // on some clusters, NVLink and the NICs do not slow each other
	lossless.linkOverlap = 100
	out.Low = min(out.Low, j.estimate(&lossless, op, bytes, nodes).Seconds)
	if op == schedule.SendRecv || op == schedule.Scatter { // published tables reach the line rates
		out.Low = min(out.Low, out.Low*out.Shares.Latency+j.LeastTime(op, bytes, nodes))
	}
	if j.Fabric == "" && j.Links == p.links(j.GPU, j.Fabric) {
		plugin := *j.System
		plugin.Links = p.links(j.GPU, EFA)
		out.High *= plugin.estimate(p, op, bytes, nodes).Seconds / out.Seconds
	}
	curve := j.curve(p, op, nodes)
	out.High = max(out.High, curve.seconds(curve.choose(bytes), bytes)) // see pick
	switch {
	case op == schedule.AllToAll && j.Domain > j.GPUs:
		out.High = max(out.High, rackAllToAll*out.Seconds)
		out.Note = "alltoall between NVLink racks: published tables disagree; GB200 is as predicted, GB300 over three times slower"
	case op == schedule.AllReduce && j.SHARP:
		plain := *j.System
		plain.SHARP = false
		out.High = max(out.High, plain.estimate(p, op, bytes, nodes).Seconds)
		out.Note = "with SHARP each NIC sends the data once, but no published table reaches the likely time; the slow end has no gain"
	case out.Note != "":
	case j.Fabric.usesPlugin():
		out.Note = "published latencies on EFA, Slingshot and TCP differ tenfold, so the interval of small sizes is wide"
	case j.ranks > 256:
		out.Note = "less certain beyond 256 GPUs: few benchmarks are published at this scale, and one (on GB200) took twice the predicted time"
	}
}

// untested returns a note if too few tables are published to know the error.
func (j *job) untested(op schedule.Op) string {
	const wider = ", so the interval has an assumed margin"
	switch {
	case j.GPU == PCIe && j.GPUs > 1:
		return "GPUs without NVLink were checked on only two machines" + wider
	case op.Rooted():
		return "the model was not checked on broadcast, reduce, gather or scatter" + wider
	case op == schedule.SendRecv:
		return "sendrecv depends on NCCL's channels per peer and was checked on one cluster" + wider
	case op == schedule.AllToAll && j.leaves > 1 && j.Leaf.Oversubscription > 1:
		return "the model was not checked on alltoall over oversubscribed leaves" + wider
	}
	return ""
}

// LeastTime returns the seconds that NVLink, the NICs and the uplinks need at line rate, whatever the algorithm.
func (s *System) LeastTime(op schedule.Op, bytes int64, nodes int) float64 {
	j, ns := s.job(nodes), 0.0 // per byte
	if j.local > 1 {
		volume := j.ringVolume(op) * j.nvlinkHops()
		switch {
		case op == schedule.SendRecv:
			volume = j.onePeer()
		case isP2P(op):
			volume = (j.local - 1) / j.ranks
		case op == schedule.AllReduce && j.nvlsRate(op, NVLS) > 0:
			volume = 1
		}
		ns = volume / j.nvlink
	}
	if j.domains > 1 {
		volume := j.leastVolume(op, j.local)
		switch op {
		case schedule.SendRecv, schedule.Gather:
			volume *= j.oneNIC()
		case schedule.Scatter: // with PXN, the root reaches the other NICs over NVLink
			ns = max(ns, (1-1/j.ranks)/(min(j.local-1, 1)*j.nvlink+j.network()/j.oneNIC()))
		}
		ns = max(ns, volume/j.network())
	}
	if j.leaves > 1 {
		ns = max(ns, j.leastVolume(op, j.leafRanks)/j.uplinks())
	}
	return ns * float64(bytes) / 1e9
}

// LeastRingTime returns the seconds that the NICs need for a ring at line rate. It is 0 where NCCL has an algorithm that sends less.
func (s *System) LeastRingTime(op schedule.Op, bytes int64, nodes int) float64 {
	j := s.job(nodes)
	if j.domains <= 2 || isP2P(op) || op == schedule.AllReduce && j.SHARP {
		return 0
	}
	return j.ringVolume(op) / j.network() * float64(bytes) / 1e9
}

// leastVolume returns the bytes that must enter or leave a part of the ranks, per byte of the collective.
func (j *job) leastVolume(op schedule.Op, part float64) float64 {
	outside := 1 - part/j.ranks
	switch op {
	case schedule.AllToAll:
		return part * outside
	case schedule.AllReduce:
		if j.SHARP {
			return 1
		}
		return 2 * outside
	case schedule.Broadcast, schedule.Reduce, schedule.SendRecv:
		return 1
	}
	return outside
}
