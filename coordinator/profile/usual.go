package profile

import (
	"fmt"
	"maps"
	"slices"

	"busbw/collectives/schedule"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats/straggler"
)

// Usual is the largest size of a test within one node, beside what such hardware usually reaches. What is unknown is zero.
type Usual struct {
	Result     *record.Result
	Test, Node string
	GBps       float64

	Normal     Band    // it begins no lower than MinGBps
	WithSwitch Band    // set if the board is unknown; Normal is then for one without NVSwitch
	WithNVLS   Band    // set if NVLS did not run, and would be faster; Normal is then for rings
	MinGBps    float64 // of an acceptance

	MayLackNVLS bool    // it has only the rate of rings, and neither a setting nor NCCL's version explains that
	Peers       int     // the nodes that ran the same test, this one included
	PeerGBps    float64 // their median
}

// IsBelowRange reports whether the test is slower than such hardware usually is.
func (u *Usual) IsBelowRange() bool { return u.GBps < u.Normal.Slow }

// IsBelowPeers reports whether the test is slower than on like nodes. The range is wide enough to hide that.
func (u *Usual) IsBelowPeers() bool { return straggler.GPUTransfer.Slow(u.GBps, u.PeerGBps) }

// Usual returns each test within a node. All results are of the same GPU model.
func (p *Profile) Usual(results []*record.Result, predict Predictor) (all []Usual) {
	type test struct{ group, op string }
	inNode := sliceutil.Filter(p.measurementsOf(results, nil, true), func(g measurement) bool { return g.nodes == 1 })
	peers := peersByCase(inNode)
	for _, sizes := range sliceutil.GroupBy(inNode, func(g measurement) test { return test{g.group, g.result.Op} }) {
		g := &sizes[0]
		for i := range sizes {
			if sizes[i].outranks(g) {
				g = &sizes[i]
			}
		}
		like := peers[caseOf(g)]
		u := Usual{Result: g.result, Test: fmt.Sprint(g.op, " ", nominalSize(g.bytes)), Node: textfmt.Some(g.hosts), GBps: g.gbps,
			MinGBps: p.minimumFor(g), Peers: like.nodes, PeerGBps: like.gbps}
		p.setRanges(&u, g, predict)
		if mayBeOtherBoard := u.GBps <= u.Normal.Fast && u.Normal.Fast < min(u.WithSwitch.Slow, u.PeerGBps); mayBeOtherBoard {
			u.Peers, u.PeerGBps = 0, 0
		}
		all = append(all, u)
	}
	return all
}

// minimumFor returns the highest limit that a measurement must reach with any algorithm, or 0.
func (p *Profile) minimumFor(g *measurement) (gbps float64) {
	for i := range p.Limits {
		if l := &p.Limits[i]; !l.NVLS && !l.Mean && l.covers(g) {
			at := l.at(g)
			gbps = max(gbps, at.Value())
		}
	}
	return gbps
}

func (p *Profile) setRanges(u *Usual, g *measurement, predict Predictor) {
	if _, ok := p.band(predict, g); !ok {
		return
	}
	rangeOf := func(s Shape) Band {
		band, _ := predict(s)
		return Band{Slow: max(band.Slow, u.MinGBps), Fast: max(band.Fast, u.MinGBps)}
	}
	shape := g.shape()
	u.Normal = rangeOf(shape)
	if p.mayLackSwitch(g) {
		shape.NoSwitch = true
		u.Normal, u.WithSwitch = rangeOf(shape), u.Normal
		return
	}
	with, without := shape, shape
	with.NoNVLS, without.NoNVLS = false, true
	nvls, rings := rangeOf(with), rangeOf(without)
	if g.op != schedule.AllReduce || nvls.Fast <= rings.Fast {
		return
	}
	if shape.NoNVLS {
		u.WithNVLS = nvls
	}
	hasRateOfRings := rings.Slow <= u.GBps && u.GBps <= rings.Fast
	isSlowForNVLS := u.GBps < nvls.Slow || u.IsBelowPeers()
	u.MayLackNVLS = hasRateOfRings && isSlowForNVLS && !cannotUseNVLS(g.result) && !ranNVLS(g.result)
}

// A peerCase is equal for measurements in which healthy nodes are equally fast.
type peerCase struct {
	op, dtype, redop, variant string
	size                      Size
	ranks                     int
	excludesNVLS              bool
}

func caseOf(g *measurement) peerCase {
	r := g.result
	return peerCase{r.Op, r.Dtype, r.Redop, r.Variant(), nominalSize(g.bytes), r.Ranks, excludesNVLS(r)}
}

type peerMedian struct {
	nodes int
	gbps  float64
}

// peersByCase returns the median of the nodes' best results. It takes three nodes to tell which one is unusual.
func peersByCase(all []measurement) map[peerCase]peerMedian {
	const minNodes = 3
	medians := map[peerCase]peerMedian{}
	for _, same := range sliceutil.GroupBy(sliceutil.Pointers(all), caseOf) {
		best := map[string]float64{}
		for _, g := range same {
			for _, host := range g.hosts {
				best[host] = max(best[host], g.gbps)
			}
		}
		if len(best) >= minNodes {
			medians[caseOf(same[0])] = peerMedian{len(best), straggler.GPUTransfer.Typical(slices.Collect(maps.Values(best)))}
		}
	}
	return medians
}

// BoardOf returns the profile that describes the GPUs of results: p if it states their NVLink, and otherwise Auto. p may be nil.
func (p *Profile) BoardOf(results []*record.Result) *Profile {
	found := statedIn(results)
	statesNVLink := p != nil && p.GPUs != nil && p.GPUs.NVLinkGBps > 0
	if statesNVLink && (found.gpus.model == "" || p.GPUs.fits(found.gpus.model)) {
		return p.For(found)
	}
	return NewAuto().For(found)
}

// WithLimitFor returns the name of a built-in profile for the GPUs of results that has a limit for one of them, or "".
func WithLimitFor(results []record.Result) string {
	model := FoundInResults(results).gpus.model
	found := builtinWhere(func(p *Profile) bool {
		return p.GPUs.fits(model) && len(p.WithoutLimit(results)) < len(results)
	})
	if found == nil {
		return ""
	}
	return found.Name
}
