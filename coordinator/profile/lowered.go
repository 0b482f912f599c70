package profile

import (
	"slices"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// BeyondMemory describes the limits that would have judged the results, had their run not lowered its sizes to fit the GPUs.
func (p *Profile) BeyondMemory(results []record.Result) (limits []string) {
	if !slices.ContainsFunc(results, func(r record.Result) bool { return r.LoweredFrom > 0 }) {
		return nil
	}
	measurements := p.measurements(results, nil, true)
	largest := map[string]int64{} // by run
	for _, g := range measurements {
		largest[g.result.Run] = max(largest[g.result.Run], g.bytes)
	}
	for i := range p.Limits {
		l := &p.Limits[i]
		needed := int64(l.Bytes)
		if l.Mean {
			needed = slices.Max(l.sizes())
		}
		wasCut := func(g measurement) bool {
			g.bytes = needed
			return largest[g.result.Run] < needed && needed <= g.result.LoweredFrom && l.covers(&g)
		}
		if slices.ContainsFunc(measurements, wasCut) {
			limits = textfmt.AppendUnique(limits, l.Describe())
		}
	}
	return limits
}
