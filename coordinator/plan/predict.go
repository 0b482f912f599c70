package plan

import (
	"cmp"
	"runtime"
	"slices"
	"sync"

	"busbw/collectives/schedule"
	"busbw/reports/conclusion/scaling"
	"busbw/reports/record"
)

// Prediction is the predicted time of one operation, size and number of nodes.
type Prediction struct {
	Op           schedule.Op
	Algorithm    string
	Nodes, Ranks int
	Split        *record.Split // if set, Ranks and Bytes are those of its first group
	Bytes        int64
	Asked        int64 // the size before RoundSize; 0: same as Bytes
	Seconds      float64
	Low, High    float64 // seconds in the best and worst case
	Terms        []Term  // components of the time, largest first
	OpenRate     bool    // it needs a bandwidth that the measurements do not determine, so it has no Terms
	Extrapolated []string
	Note         string // optional footnote

	cell     *scaling.Cell  // nil unless the case was measured; Seconds is its time, if that is valid
	table    *scaling.Table // of cell
	modelled float64        // with a cell, the seconds of the model
}

// Term is a component of the time. Share is the fraction of the time that would vanish if it were free.
type Term struct {
	Name  string
	Share float64
	links []string // in the model of NCCL: those that the name stands for
}

// Predict predicts the time of a collective of the given size with one algorithm.
func (m *Machine) Predict(op schedule.Op, algorithm string, bytes int64, nodes int) (Prediction, error) {
	return m.predict(op, algorithm, bytes, nodes, 0)
}

// predict is Predict for a caller that may know the likely time in seconds already; 0 means unknown.
func (m *Machine) predict(op schedule.Op, algorithm string, bytes int64, nodes int, likely float64) (Prediction, error) {
	p := Prediction{Op: op, Algorithm: algorithm, Nodes: nodes, Ranks: nodes * m.GPUs, Bytes: bytes}
	s, err := m.withSimulators().study(op, algorithm, bytes, nodes)
	if err != nil {
		return p, err
	}
	terms, err := s.terms()
	if err != nil {
		return p, err
	}
	if p.OpenRate = m.hasOpenRate(op, algorithm, bytes, nodes); p.OpenRate {
		terms = nil
	}
	cases := []simulation{{e: bestCase}, {e: likelyCase, known: likely}, {e: worstCase}}
	for _, t := range terms {
		cases = append(cases, simulation{e: likelyCase, change: t.change})
	}
	times, err := s.times(cases)
	if err != nil {
		return p, err
	}
	p.Low, p.Seconds, p.High = times[0], times[1], times[2]
	p.Terms = shares(terms, times[1], times[3:])
	if m.Measured != nil {
		m.Measured.widen(&p)
		p.Extrapolated = m.Measured.extrapolations(p)
	}
	return p, nil
}

// simulation is one run of the model: a scenario and an optional change to the fabric.
type simulation struct {
	known  float64 // seconds, if an earlier run has the result; otherwise 0
	e      scenario
	change func(*schedule.Fabric)
}

// times runs simulations in parallel.
func (s *study) times(all []simulation) ([]float64, error) {
	times, errs := make([]float64, len(all)), make([]error, len(all))
	var wait sync.WaitGroup
	free := make(chan struct{}, runtime.GOMAXPROCS(0))
	for i, x := range all {
		times[i] = x.known
		if x.known > 0 {
			continue
		}
		free <- struct{}{}
		wait.Go(func() {
			times[i], errs[i] = s.time(x.e, x.change)
			<-free
		})
	}
	wait.Wait()
	return times, cmp.Or(errs...)
}

// epsilon is the relative slowdown that measures a term's share.
const epsilon = 1e-4

// perturbation slows one component of the fabric by epsilon.
type perturbation struct {
	name   string
	change func(*schedule.Fabric)
}

// terms returns a perturbation for each component of the time. The time is a sum of latencies and transfer times on
// the critical path, so slowing one component slightly reveals its share.
func (s *study) terms() ([]perturbation, error) {
	f, err := s.m.fabric(s.op, s.algorithm, s.nodes, likelyCase)
	if err != nil {
		return nil, err
	}
	slower := func(p schedule.Path, alpha, gbps float64) schedule.Path {
		out := slices.Clone(p)
		for i := range out {
			out[i].Alpha *= alpha
			out[i].GBps /= gbps
		}
		return out
	}
	const more = 1 + epsilon
	near, far := s.m.NVLink.Domain > 1, f.Node != nil
	inside, outside := "link in the node", "link between nodes"
	if s.m.Measured == nil {
		inside, outside = "NVLink", "NIC"
	}
	if s.m.networkOnly(s.nodes) {
		outside = "links in or between nodes"
	}
	var terms []perturbation
	for _, t := range []struct {
		there bool
		perturbation
	}{
		{near, perturbation{inside, func(f *schedule.Fabric) { f.Intra = slower(f.Intra, 1, more) }}},
		{far, perturbation{outside, func(f *schedule.Fabric) {
			f.Cross, f.Spine = slower(f.Cross, 1, more), slower(f.Spine, 1, more)
		}}},
		{f.UplinkGBps > 0, perturbation{"leaf uplinks", func(f *schedule.Fabric) { f.UplinkGBps /= more }}},
		{near, perturbation{"latency in nodes", func(f *schedule.Fabric) { f.Intra = slower(f.Intra, more, 1) }}},
		{far, perturbation{"latency between nodes", func(f *schedule.Fabric) {
			f.Cross, f.Spine = slower(f.Cross, more, 1), slower(f.Spine, more, 1)
		}}},
		{f.CombineGBps > 0, perturbation{"reduction", func(f *schedule.Fabric) { f.CombineGBps /= more }}},
	} {
		if t.there {
			terms = append(terms, t.perturbation)
		}
	}
	return terms, nil
}

// shares returns each term's share of the time, largest first. Equally critical terms would add up to more than 1,
// so the shares are normalized.
func shares(terms []perturbation, seconds float64, slow []float64) (all []Term) {
	sum := 0.0
	for i, t := range terms {
		if share := (slow[i] - seconds) / seconds / epsilon; share >= 0.005 {
			all = append(all, Term{Name: t.name, Share: share})
			sum += share
		}
	}
	for i := range all {
		all[i].Share /= max(1, sum)
	}
	slices.SortStableFunc(all, func(a, b Term) int { return cmp.Compare(b.Share, a.Share) })
	return all
}

// asked returns the size that the user requested.
func (p *Prediction) asked() int64 { return cmp.Or(p.Asked, p.Bytes) }

// RoundSize rounds a size to one equal block per rank, if op has such blocks. Blocks of 16 bytes or more are
// multiples of 16.
func RoundSize(op schedule.Op, bytes int64, ranks int) int64 {
	if !op.Blocked() {
		return bytes
	}
	block := max(bytes/int64(ranks), 1)
	if block >= 16 {
		block -= block % 16
	}
	return block * int64(ranks)
}
