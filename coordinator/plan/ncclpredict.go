package plan

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"busbw/collectives/schedule"
	"busbw/coordinator/plan/ncclmodel"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/stats"
)

// measuredRun is the points of one operation and number of nodes, sorted by size.
type measuredRun []ncclPoint

// trustedDoublings is the number of doublings of the measured nodes after which a range includes the whole error that
// the model has on published measurements.
const trustedDoublings = 3

// predict returns the prediction of the fitted cluster, with a range that covers its rivals.
func (f *ncclFit) predict(op schedule.Op, asked int64, nodes int, g ncclmodel.Group) (Prediction, error) {
	var all []Prediction
	for _, fit := range append([]*ncclFit{f}, f.rivals...) {
		p, err := fit.predictAlone(op, asked, nodes, g)
		if err != nil {
			return p, err
		}
		all = append(all, p)
	}
	all[0].cover(all[1:])
	if g.Ranks == 0 {
		f.coverLargerSizes(&all[0])
	}
	return all[0], nil
}

// predictAlone returns the fitted model's time, corrected by what the model missed in the nearest measurements.
func (f *ncclFit) predictAlone(op schedule.Op, asked int64, nodes int, g ncclmodel.Group) (Prediction, error) {
	m := f.machine
	p := m.newPrediction(op, asked, nodes, g)
	if f.noNetwork && (p.Ranks > m.NVLink.Domain || g.Domains > 1) {
		why := "no result crosses the network"
		if f.rackGPUs > 0 {
			why += fmt.Sprintf(", to judge by their rates (the GPU %q is unlisted)", textfmt.SanitizeCell(f.unlistedGPU))
		}
		return p, fmt.Errorf("%w: %s: %s; measure more nodes, or add --network, --profile or a description",
			ErrRequest, textfmt.Count(nodes, "node"), why)
	}
	system := f.system
	system.Group, system.Leaf.Placement = g, cmp.Or(system.Leaf.Placement, ncclmodel.Packed)
	system.HostMeasured = f.measuredHost(nodes)
	model := system.Predict(op, p.Bytes, nodes)
	p.Algorithm, p.Terms = model.Choice.String(), ncclTerms(model.Shares)
	runs := f.runsLike(op, nodes)
	p.Extrapolated = f.extrapolations(&p, runs)
	if g.Ranks > 0 {
		runs, p.Extrapolated = nil, []string{"the groups have the fitted links, but were not measured"}
	}

	// All of these are logarithms of factors on the time. novelty is the share of the model's own error that applies.
	correction, scatter, novelty := 0.0, Range{}, 1.0
	if len(runs) > 0 {
		correction, scatter = correct(runs, asked, nodes)
		nearest := runs[len(runs)-1]
		unlike := f.latencyShareChange(nearest, asked)
		correction *= 1 - unlike
		novelty = min(1, max(unlike, doublings(nearest[0].Nodes, nodes)/trustedDoublings, doublings(nodes, runs[0][0].Nodes)))
	}
	isOtherDesign := f.original != nil && f.original.Estimate(op, p.Bytes, nodes) != f.system.Estimate(op, p.Bytes, nodes)
	if len(runs) > 0 && isOtherDesign {
		novelty, p.Extrapolated = 1, append(p.Extrapolated, "this design was not measured")
	}
	own := math.Hypot(math.Log1p(minUncertainty), f.deviation(system, &p, model.Seconds))
	p.Seconds = model.Seconds * math.Exp(correction)
	p.Low = p.Seconds / math.Exp(math.Hypot(math.Hypot(own, scatter.Low), novelty*math.Log(model.Low/model.Seconds)))
	p.High = p.Seconds * math.Exp(math.Hypot(math.Hypot(own, scatter.High), novelty*math.Log(model.High/model.Seconds)))
	thinner := f.original != nil && system.Leaf.Oversubscription > f.original.Leaf.Oversubscription
	if m.Leaf.Placement == "" && (nodes > f.nodes || thinner) { // the measurements do not show what scattering costs
		system.Leaf.Placement = ncclmodel.Scattered
		p.High *= max(1, system.Estimate(op, p.Bytes, nodes).Seconds/model.Seconds)
	}
	hasMoreRanks := len(runs) == 0 || nodes > runs[len(runs)-1][0].Nodes
	if op == schedule.SendRecv && hasMoreRanks && cmp.Or(g.Domains, system.Domains(nodes)) > 1 {
		p.High = max(p.High, p.High*model.Shares.Latency+ncclmodel.OneChannelSeconds(p.Bytes))
	}
	if hasMoreRanks || isOtherDesign {
		f.boundByRing(&p, g)
	}
	p.boundBy(f.lineRates, g)
	if novelty == 1 {
		p.Note = model.Note
	}
	if len(runs) > 0 {
		f.noteErraticSizes(&p, asked)
	}
	return p, nil
}

// noteErraticSizes explains the range of p if the measurements near its size are erratic.
func (f *ncclFit) noteErraticSizes(p *Prediction, asked int64) {
	if r := f.erratic[p.Op]; asked >= r.from/2 && asked/2 <= r.to && r.to > 0 {
		p.Note = fmt.Sprintf("the measurements of %s are erratic between %s and %s: a larger size took much less time than a smaller; "+
			"ranges are wide there", p.Op, textfmt.Size(r.from), textfmt.Size(r.to))
	}
}

// runsLike returns the runs of op that a prediction for nodes rests on: that of the same nodes, the two around it, or
// the two nearest. Runs within an NVLink domain say nothing about the network, and the reverse.
func (f *ncclFit) runsLike(op schedule.Op, nodes int) (runs []measuredRun) {
	m := f.machine
	inDomain := func(nodes int) bool { return nodes*m.GPUs <= m.NVLink.Domain }
	for _, run := range f.byRun {
		if p := &run[0]; p.op == op && p.Ranks == p.Nodes*m.GPUs && inDomain(p.Nodes) == inDomain(nodes) {
			runs = append(runs, run)
		}
	}
	i, same := slices.BinarySearchFunc(runs, nodes, func(r measuredRun, nodes int) int { return cmp.Compare(r[0].Nodes, nodes) })
	switch {
	case same:
		return runs[i : i+1]
	case i == len(runs):
		return runs[max(0, i-2):]
	}
	return runs[max(0, i-1) : i+1]
}

// correct returns the residual to expect for a case, and by how much the residuals around it are lower and higher.
// On measured nodes it reproduces the measurements. Elsewhere NCCL changes its algorithm at other sizes, so it takes
// the median of the nearest sizes.
func correct(runs []measuredRun, bytes int64, nodes int) (residual float64, scatter Range) {
	first, last := runs[0], runs[len(runs)-1]
	var near []ncclPoint
	if first[0].Nodes == nodes {
		near = first.around(bytes, 1)
		a, b := near[0], near[len(near)-1]
		residual = a.residual
		if a.Bytes != b.Bytes {
			residual += (b.residual - a.residual) * logShare(float64(a.Bytes), float64(bytes), float64(b.Bytes))
		}
	} else {
		near = slices.Concat(first.around(bytes, nearSizes), last.around(bytes, nearSizes))
		residual = medianResidual(last.around(bytes, nearSizes))
		if first[0].Nodes < nodes && nodes < last[0].Nodes {
			share := logShare(float64(first[0].Nodes), float64(nodes), float64(last[0].Nodes))
			residual = share*residual + (1-share)*medianResidual(first.around(bytes, nearSizes))
		}
	}
	for _, p := range near {
		scatter.Low = min(scatter.Low, p.residual+math.Log(p.extremes.Low/p.Seconds)-residual)
		scatter.High = max(scatter.High, p.residual+math.Log(p.extremes.High/p.Seconds)-residual)
	}
	return residual, scatter
}

// logShare returns how far x is from a to b, on a logarithmic scale.
func logShare(a, x, b float64) float64 { return math.Log(x/a) / math.Log(b/a) }

func medianResidual(points []ncclPoint) float64 {
	return stats.Median(sliceutil.Map(points, func(p ncclPoint) float64 { return p.residual }))
}

// nearSizes is the factor within which sizes count as near.
const nearSizes = 4

// around returns the points within a factor of a size, and at least the size's own or its neighbours.
func (r measuredRun) around(bytes, factor int64) []ncclPoint {
	to, same := slices.BinarySearchFunc(r, bytes, func(p ncclPoint, bytes int64) int { return cmp.Compare(p.Bytes, bytes) })
	from := to
	if !same {
		from, to = max(0, to-1), min(to, len(r)-1)
	}
	for from > 0 && r[from-1].Bytes >= bytes/factor {
		from--
	}
	for to+1 < len(r) && r[to+1].Bytes/factor <= bytes {
		to++
	}
	return r[from : to+1]
}

// latencyShareChange returns how unlike a size is to the nearest in a run: 0 within the run's sizes, and 1 if one is
// all latency and the other all bandwidth.
func (f *ncclFit) latencyShareChange(r measuredRun, bytes int64) float64 {
	share := func(bytes int64) float64 { return f.system.Estimate(r[0].op, bytes, r[0].Nodes).Shares.Latency }
	return math.Abs(share(bytes) - share(min(max(bytes, r[0].Bytes), r[len(r)-1].Bytes)))
}

// deviation returns the standard deviation of the logarithm of a modelled time that the fitted constants leave open.
// It is large if, for example, NVLink has limited all measurements and the network limits the prediction.
func (f *ncclFit) deviation(system ncclmodel.System, p *Prediction, seconds float64) float64 {
	const delta = 1e-4
	var slope vector
	for i := range slope {
		var x vector
		x[i] = delta
		slope[i] = math.Log(scaled(system, x).Estimate(p.Op, p.Bytes, p.Nodes).Seconds/seconds) / delta
	}
	return math.Sqrt(max(0, slope.dot(f.covariance.times(slope))))
}

// sizeRange is a range of bytes that includes both ends.
type sizeRange struct{ from, to int64 }

// erraticSizes returns the range of sizes that took over 1.5 times as long as a larger size, for each operation that has any.
func erraticSizes(runs [][]ncclPoint) map[schedule.Op]sizeRange {
	all := map[schedule.Op]sizeRange{}
	for _, run := range runs {
		fastest := math.Inf(1) // of the larger sizes
		for _, p := range slices.Backward(run) {
			if p.extremes.Low > 1.5*fastest {
				r := all[p.op]
				all[p.op] = sizeRange{min(cmp.Or(r.from, p.Bytes), p.Bytes), max(r.to, p.Bytes)}
			}
			fastest = min(fastest, p.extremes.High)
		}
	}
	return all
}

func (f *ncclFit) extrapolations(p *Prediction, runs []measuredRun) (why []string) {
	what := p.Op.String() + " over the network"
	if p.Ranks <= f.machine.NVLink.Domain {
		what = p.Op.String() + " within an NVLink domain"
	}
	if len(runs) == 0 {
		return []string{fmt.Sprintf("%s was not measured with %s per node", what, textfmt.Count(f.machine.GPUs, "rank"))}
	}
	last := runs[len(runs)-1]
	if smallest, largest := last[0].Bytes, last[len(last)-1].Bytes; p.Asked < smallest || p.Asked-largest > largest/10 {
		why = append(why, outsideSizes(what, smallest, largest))
	}
	if p.Nodes > 2*last[0].Nodes {
		why = append(why, beyondNodes(last[0].Nodes))
	}
	return why
}
