package ncclmodel

import (
	"math"

	"busbw/collectives"
)

// Prediction is an Estimate with an interval that is meant to hold nine of ten measurements.
type Prediction struct {
	Estimate
	Low, High float64 // seconds
	Note      string  // why the interval is wide, if it is wider than usual; the same for all sizes
}

// Predict returns the time of a collective of at least one byte, with its interval.
func (s *System) Predict(op collectives.Op, bytes int64, nodes int) Prediction {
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

func (j *job) features(op collectives.Op, e Estimate) features {
	f := features{always: 1, latencyBound: e.Shares.Latency, scale: max(0, min(math.Log2(j.ranks/64), 5)) / 5}
	switch {
	case isP2P(op):
		f[p2pOp] = 1
	case op != collectives.AllReduce:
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
			always:            0.04,
			latencyBound:      0.169,
			scale:             0.185,
			ringOp:            0.009,
			p2pOp:             0.077,
			rack:              0.092,
			pluginFabric:      0.035,
			efaLatencyBound:   0.225,
			otherLatencyBound: 0.765,
		},
		faster: 1.36,
		slower: 2.5,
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
)

func (s *System) predict(p *parameters, errs *errorModel, op collectives.Op, bytes int64, nodes int) Prediction {
	j := s.job(nodes)
	out := Prediction{Estimate: s.estimate(p, op, bytes, nodes)}
	typical := errs.typical(j.features(op, out.Estimate))
	if s.GPUGuessed {
		typical *= guessedGPUMargin
	}
	if out.Note = j.untested(op); out.Note != "" {
		typical += untestedError
	}
	out.Low = out.Seconds * math.Exp(-errs.faster*typical)
	out.High = out.Seconds * math.Exp(errs.slower*typical)
	if j.domains == 1 {
		return out
	}
	if s.Fabric == "" && s.Links == p.links(s.Fabric) {
		plugin := *s
		plugin.Links = p.links(EFA)
		out.High *= plugin.estimate(p, op, bytes, nodes).Seconds / out.Seconds
	}
	switch {
	case op == collectives.AllToAll && s.Domain > s.GPUs:
		out.High = max(out.High, rackAllToAll*out.Seconds)
		out.Note = "alltoall between NVLink racks: published tables disagree; GB200 is as predicted, GB300 over three times slower"
	case op == collectives.AllReduce && s.SHARP:
		halved := *s
		halved.Links.NICEfficiency *= 2
		out.Low = min(out.Low, halved.estimate(p, op, bytes, nodes).Seconds)
		out.Note = "SHARP can halve the load on the NICs, but the one published table shows no such gain; the interval has both"
	case out.Note != "":
	case s.Fabric.usesPlugin():
		out.Note = "published latencies on EFA, Slingshot and TCP differ tenfold, so the interval of small sizes is wide"
	case j.ranks > 256:
		out.Note = "less certain beyond 256 GPUs: few tables are published, and one (of GB200) took twice the predicted time"
	}
	out.Low = min(max(out.Low, j.wireTime(op, bytes)), out.Seconds)
	return out
}

// untested returns a note if too few tables are published to know the error.
func (j *job) untested(op collectives.Op) string {
	const wider = ", so the interval has an assumed margin"
	switch {
	case j.GPU == PCIe && j.GPUs > 1:
		return "the model was not checked on GPUs without NVLink" + wider
	case op.Rooted():
		return "the model was not checked on broadcast, reduce, gather or scatter" + wider
	case op == collectives.SendRecv:
		return "sendrecv depends on NCCL's channels per peer and was checked on one cluster" + wider
	case op == collectives.AllToAll && j.leaves > 1 && j.Leaf.Oversubscription > 1:
		return "the model was not checked on alltoall over oversubscribed leaves" + wider
	}
	return ""
}

// wireTime returns the seconds that the NICs need at line rate, whatever the algorithm.
func (j *job) wireTime(op collectives.Op, bytes int64) float64 {
	volume := (j.domains - 1) / j.domains
	switch {
	case op == collectives.AllToAll:
		volume *= j.local
	case op == collectives.AllReduce && !j.SHARP:
		volume *= 2
	}
	return volume * float64(bytes) / j.network() / 1e9
}
