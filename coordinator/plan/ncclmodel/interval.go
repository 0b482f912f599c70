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
	scale        // doublings of the number of NVLink domains, in tens
	ringOp       // all_gather, reduce_scatter, broadcast and reduce
	p2pOp        // alltoall, gather, scatter and sendrecv
	pluginFabric
	featureCount
)

type features [featureCount]float64

func (j *job) features(op collectives.Op, e Estimate) features {
	f := features{always: 1, latencyBound: e.Shares.Latency, scale: math.Log2(j.domains) / 10}
	switch {
	case isP2P(op):
		f[p2pOp] = 1
	case op != collectives.AllReduce:
		f[ringOp] = 1
	}
	if j.domains > 1 && j.Fabric.usesPlugin() {
		f[pluginFabric] = 1
	}
	return f
}

// errorModel predicts the error of an Estimate, as the logarithm of measured over predicted time.
type errorModel struct {
	weights        features // the typical error is the sum of weight × feature
	faster, slower float64  // the ends of the interval, in typical errors
}

// fittedErrors returns the fit to the errors on clusters that were left out. TestFittedValues prints it.
func fittedErrors() errorModel {
	return errorModel{weights: features{0.03, 0.2, 0.2, 0.03, 0.05, 0.1}, faster: 1.5, slower: 2.5}
}

func (m *errorModel) typical(f features) (sum float64) {
	for i, w := range m.weights {
		sum += w * f[i]
	}
	return sum
}

// Margins for what the published tables cannot show. They are assumptions, not fits.
const (
	guessedGPUMargin = 1.25 // on the typical error
	untestedError    = 0.15 // added to the typical error
	// rackAllToAll is how much slower than predicted an alltoall between racks has been published, rounded up.
	rackAllToAll = 4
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
	switch {
	case op == collectives.AllToAll && s.Domain > s.GPUs:
		out.High = max(out.High, rackAllToAll*out.Seconds)
		out.Note = "alltoall between NVLink racks: published tables disagree; GB200 is as predicted, GB300 over three times slower"
	case op == collectives.AllReduce && s.SHARP:
		halved := *s
		halved.Links.NICEfficiency *= 2
		out.Low = min(out.Low, halved.estimate(p, op, bytes, nodes).Seconds)
		out.Note = "SHARP can halve the load on the NICs, but the one published table shows no such gain; the interval has both"
	}
	if s.Fabric == "" && s.Links == p.links(s.Fabric) {
		plugin := *s
		plugin.Fabric, plugin.Links = EFA, p.links(EFA)
		out.High = max(out.High, plugin.predict(p, errs, op, bytes, nodes).High)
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
