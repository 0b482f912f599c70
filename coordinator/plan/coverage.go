package plan

import (
	"errors"
	"fmt"
	"math"
	"strings"

	"busbw/collectives/schedule"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// machineOf returns the nodes that one group of a measurement ran on, with the paths of m. It is nil if they differ from each other.
func (m *Machine) machineOf(t *timedPoint) *Machine {
	nodes := t.key().nodes
	if nodes < 1 || t.Ranks%nodes != 0 {
		return nil
	}
	c := Cluster{Nodes: nodes, GPUs: t.Ranks / nodes, Chunk: t.point.chunk, Channels: t.point.params.Channels}
	if c.applyDefaults() != nil {
		return nil
	}
	c.NICs = min(c.GPUs, m.Measured.nics)
	return &Machine{Cluster: c, Intra: m.Intra, Cross: m.Cross, Measured: m.Measured,
		oneRail: m.oneRail, throughAllRanks: m.throughAllRanks || m.Measured.wentThroughAllRanks(t)}
}

// predictMeasured predicts the time of a measured case, without a range. ok is false if the case cannot be
// predicted.
func (m *Machine) predictMeasured(t *timedPoint) (p Prediction, ok bool) {
	like, x := m.machineOf(t), &t.point
	if like == nil {
		return p, false
	}
	s, err := like.study(x.op, x.algorithm, x.bytes, like.Nodes)
	if err != nil {
		return p, false
	}
	p = Prediction{Op: x.op, Algorithm: x.algorithm, Nodes: like.Nodes, Ranks: t.Ranks, Bytes: x.bytes}
	p.Seconds, err = s.time(likelyCase, func(f *schedule.Fabric) {
		for i := range f.Cross {
			f.Cross[i].GBps /= float64(m.Measured.groupsPerNIC(&t.Result))
		}
	})
	return p, err == nil
}

// errorFactor returns the range of measured over predicted time for an algorithm, or for all algorithms if it was
// not measured.
func (m *Measured) errorFactor(op schedule.Op, algorithm string) Range {
	if s, ok := m.errorFactors[caseName(op, algorithm)]; ok {
		return s
	}
	all := Range{Low: 1, High: 1}
	for _, s := range m.errorFactors {
		all = Range{Low: min(all.Low, s.Low), High: max(all.High, s.High)}
	}
	return all
}

// The narrowest range of a prediction from measurements, as fractions of its time. Both are assumptions: two runs
// differ by some percent, and each doubling of the nodes may add a switch or a slower node.
const (
	minUncertainty         = 0.05
	uncertaintyPerDoubling = 0.10
)

// doublings returns how often measured must be doubled to reach nodes.
func doublings(measured, nodes int) float64 {
	return max(0, math.Log2(float64(nodes)/float64(max(1, measured))))
}

// widen makes the range of p cover the errors of the fit, a measurement of the same case, the noise of the
// measurements and the distance from them. A fit of two points has no errors, however noisy they are.
func (m *Measured) widen(p *Prediction) {
	spread := m.errorFactor(p.Op, p.Algorithm)
	least := (1 + max(m.noise, minUncertainty)) * math.Pow(1+uncertaintyPerDoubling, doublings(m.Nodes, p.Nodes))
	k := caseKey{caseName(p.Op, p.Algorithm), p.Nodes, p.Ranks, p.Bytes}
	spread = spread.scaled(1 / m.corrections.factor(k)) // the errors are those of the paths alone
	p.Low, p.High = min(p.Low*spread.Low, p.Seconds/least), max(p.High*spread.High, p.Seconds*least)
	if t, ok := m.times[k]; ok {
		p.Low, p.High = min(p.Low, t.Low), max(p.High, t.High)
	}
}

// outsideSizes says that a size is not among the measured ones.
func outsideSizes(what string, smallest, largest int64) string {
	if smallest == largest {
		return fmt.Sprintf("%s was measured only at %s", what, textfmt.Size(smallest))
	}
	return fmt.Sprintf("%s was measured only from %s to %s", what, textfmt.Size(smallest), textfmt.Size(largest))
}

func beyondNodes(measured int) string {
	return "more than twice the measured " + textfmt.Count(max(1, measured), "node")
}

// extrapolations lists the ways in which a prediction goes beyond the measurements: an unmeasured algorithm or
// size, or more than twice the ranks or nodes.
func (m *Measured) extrapolations(p Prediction) (why []string) {
	k := caseWithScope(p.Op, p.Algorithm, p.Nodes == 1)
	switch m.coverageOf(p.Op, p.Algorithm, p.Nodes, p.Bytes) {
	case notMeasured:
		why = append(why, k+" was not measured")
	case otherSizes:
		why = append(why, outsideSizes(k, m.minBytes[k], m.maxBytes[k]))
	}
	switch {
	case p.Nodes > 2*max(m.Nodes, 1):
		why = append(why, beyondNodes(m.Nodes))
	case p.Ranks > 2*m.Ranks:
		why = append(why, fmt.Sprintf("more than twice the measured %d ranks", m.Ranks))
	}
	return why
}

// coverage describes how well measurements cover a case. Lower is better.
type coverage int

const (
	thisSize coverage = iota
	otherSizes
	notMeasured
)

// coverageOf returns the coverage of an algorithm and size, within one node or between nodes.
func (m *Measured) coverageOf(op schedule.Op, algorithm string, nodes int, bytes int64) coverage {
	k := caseWithScope(op, algorithm, nodes == 1)
	switch most, ok := m.maxBytes[k]; {
	case !ok:
		return notMeasured
	case bytes < m.minBytes[k] || bytes > most:
		return otherSizes
	}
	return thisSize
}

// ErrOneSize means that only one size was measured and another is to be predicted.
var ErrOneSize = errors.New("only one message size was measured, which cannot separate latency from bandwidth: " +
	"measure small and large sizes")

// measuredPath is the fitted model of a path.
type measuredPath struct {
	name  string
	model PathModel
}

// measuredPaths returns the fitted paths that an algorithm uses on a number of nodes.
func (m *Machine) measuredPaths(op schedule.Op, algorithm string, nodes int) (paths []measuredPath) {
	if m.Measured == nil {
		return nil
	}
	noIntra := m.NVLink.Domain == 1 || m.networkOnly(nodes)
	for _, path := range []string{record.IntraScope, record.CrossScope} {
		if path == record.CrossScope && nodes*m.GPUs <= m.NVLink.Domain || path == record.IntraScope && noIntra {
			continue
		}
		ranks := min(nodes*m.GPUs, m.NVLink.Domain)
		if path == record.CrossScope {
			ranks = (nodes*m.GPUs + m.NVLink.Domain - 1) / m.NVLink.Domain
		}
		w := m.Measured.pathModel(path, op, algorithm, ranks)
		if m.onePath(nodes) {
			w = m.Measured.pathModel(record.GlobalScope, op, algorithm, nodes*m.GPUs)
		}
		if w != nil {
			paths = append(paths, measuredPath{path, w})
		}
	}
	return paths
}

// checkPredictable returns ErrOneSize if a path was measured at a single message size and bytes is more than a
// factor of two away from the measured sizes.
func (m *Machine) checkPredictable(op schedule.Op, algorithm string, bytes int64, nodes int) error {
	for _, path := range m.measuredPaths(op, algorithm, nodes) {
		if !path.model[0].Single {
			continue
		}
		for k, most := range m.Measured.maxBytes {
			if strings.HasPrefix(k, op.String()+" ") && bytes <= 2*most && 2*bytes >= m.Measured.minBytes[k] {
				return nil
			}
		}
		return fmt.Errorf("%s %s of %s: %s: %w", op, algorithm, textfmt.Size(bytes), path.name, ErrOneSize)
	}
	return nil
}
