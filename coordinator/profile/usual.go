package profile

import (
	"cmp"
	"fmt"
	"slices"

	"busbw/reports/record"
	"busbw/reports/sliceutil"
	"busbw/reports/textfmt"
)

// Usual is a result beside what healthy nodes reach.
type Usual struct {
	Test, Node    string // Node may be ""
	GBps, MinGBps float64
	Text          string // the healthy bandwidth and its source
}

// Usual returns the collective that is lowest against its limit. A test without a limit is compared with its prediction, at its
// largest size. ok is false if no test has either.
func (p *Profile) Usual(results []record.Result, predict Predictor) (lowest Usual, ok bool) {
	type test struct{ group, op string }
	var all []Usual
	for _, own := range sliceutil.GroupBy(p.measurements(results, nil, true), func(g measurement) test { return test{g.group, g.result.Op} }) {
		all = append(all, p.usualOfTest(own, predict)...)
	}
	if all == nil {
		return lowest, false
	}
	return slices.MinFunc(all, func(a, b Usual) int { return cmp.Compare(a.GBps/a.MinGBps, b.GBps/b.MinGBps) }), true
}

func (p *Profile) usualOfTest(sizes []measurement, predict Predictor) (all []Usual) {
	add := func(g *measurement, minGBps float64, text string) {
		all = append(all, Usual{Test: fmt.Sprint(g.op, " ", nominalSize(g.bytes)), Node: textfmt.Some(g.hosts),
			GBps: g.gbps, MinGBps: minGBps, Text: text})
	}
	for i := range p.Limits {
		l := &p.Limits[i]
		for _, g := range l.pick(sizes, false) {
			at := l.at(&g)
			add(&g, at.Value(), fmt.Sprintf("at least %g GB/s (profile %s)", at.Value(), p.Name))
		}
	}
	if all != nil {
		return all
	}
	largest := &sizes[0]
	for i := range sizes {
		if sizes[i].outranks(largest) {
			largest = &sizes[i]
		}
	}
	if band, ok := p.band(predict, largest); ok {
		add(largest, band.Slow, band.String()+" with NVSwitch")
	}
	return all
}

// WithLimitFor returns the name of a built-in profile for the GPUs of results that has a limit for one of them, or "".
func WithLimitFor(results []record.Result) string {
	model := FoundInResults(results).gpus.model
	found := builtinWhere(func(p *Profile) bool {
		if !p.GPUs.fits(model) {
			return false
		}
		_, hasLimit := p.Usual(results, nil)
		return hasLimit
	})
	if found == nil {
		return ""
	}
	return found.Name
}
