package render

import (
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// A tableSeries has one row at each size where scopes are side by side: an engine, or one of the algorithms that
// the user has named for it.
type tableSeries struct {
	engine    string
	algorithm string // as requested; "" stands for all of the engine's
}

func (v tableSeries) has(m *record.Measurement) bool {
	return m.Engine == v.engine && (v.algorithm == "" || m.RequestedAlgorithm() == v.algorithm)
}

// chooses reports whether the algorithm that ran may differ from cell to cell.
func (v tableSeries) chooses() bool { return v.algorithm == "" || v.algorithm == record.AutoAlgorithm }

// seriesList holds the series of a table, engine by engine.
type seriesList []tableSeries

// byEngine returns a series for each engine.
func (s *resultTable) byEngine() (all seriesList) {
	for _, engine := range s.engines {
		all = append(all, tableSeries{engine: engine})
	}
	return all
}

// byAlgorithm is like byEngine, but an engine that compares algorithms has a series for each.
func (s *resultTable) byAlgorithm() (all seriesList) {
	for _, v := range s.byEngine() {
		algorithms := record.ComparedAlgorithms(s.measurements, v.engine)
		if len(algorithms) == 0 {
			all = append(all, v)
		}
		for _, v.algorithm = range algorithms {
			all = append(all, v)
		}
	}
	return all
}

func (all seriesList) hasAlgorithms() bool {
	return slices.ContainsFunc(all, func(v tableSeries) bool { return v.algorithm != "" })
}

// heading returns the heading of the labels, or "" if there is a single series, which needs none.
func (all seriesList) heading() string {
	switch {
	case all.hasAlgorithms():
		return "Algorithm"
	case len(all) > 1:
		return "Engine"
	}
	return ""
}

// label tells v apart from the other series. It is "" for a single one.
func (all seriesList) label(v tableSeries) string {
	switch {
	case len(all) == 1:
		return ""
	case v.algorithm != "" && v.engine == all[0].engine:
		return textfmt.SanitizeCell(v.algorithm)
	}
	return textfmt.Words(v.engine, v.algorithm)
}

// fastest returns the best valid measurement of each scope that the series has among those of one size.
func (v tableSeries) fastest(ofSize []*record.Measurement) map[string]*record.Measurement {
	best := map[string]*record.Measurement{}
	for _, m := range sliceutil.Filter(ofSize, v.has) {
		bus, ok := m.Busbw()
		if !ok {
			continue
		}
		if g := best[m.Scope]; g != nil {
			if top, _ := g.Busbw(); top >= bus {
				continue
			}
		}
		best[m.Scope] = m
	}
	return best
}

// engineRatio divides the busbw of engine i by that of the first engine, each with its fastest algorithm.
func (s *resultTable) engineRatio(ofSize []*record.Measurement, i int, scope string) string {
	engines := s.byEngine()
	return optionalRatio(engines[i].fastest(ofSize)[scope], engines[0].fastest(ofSize)[scope])
}

// engineRatioLabel is the label of a row of engineRatio.
func (s *resultTable) engineRatioLabel(i int) string {
	return textfmt.SanitizeCell(s.engines[i] + "/" + s.engines[0])
}

// engineRatioMeaning explains engineRatio where the table has a row for each algorithm.
const engineRatioMeaning = "A ratio of engines compares their fastest algorithms"
