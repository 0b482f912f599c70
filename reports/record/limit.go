package record

import (
	"fmt"
	"slices"
	"strings"

	"busbw/collectives/schedule"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/naming"
)

// LimitTolerance is the factor by which noise can put a busbw above its limit.
const LimitTolerance = 1.05

// maxLimitCorrection is the factor up to which the largest size of a run can raise a measured limit. Beyond it, the
// machine was busy while the limit was measured, or the data never left the caches.
const maxLimitCorrection = 2

// Measured reports whether busbw measures this limit. Other load can make such a limit too low, and data in caches
// can exceed it. All other limits are rated values.
func (l *Limit) Measured() bool { return l.Name == MemoryLimit || l.Name == LoopbackLimit }

// validate checks the rates of a limit, which may be nil.
func (l *Limit) validate() error {
	inRange := func(gbps float64) bool { return gbps >= MinNumber && gbps <= MaxNumber }
	switch {
	case l == nil:
	case !inRange(l.GBps):
		return fmt.Errorf("limit of %g GB/s: expected %g to %g", l.GBps, MinNumber, MaxNumber)
	case l.Rate != 0 && !inRange(l.Rate):
		return fmt.Errorf("limit's rate is %g GB/s: expected %g to %g", l.Rate, MinNumber, MaxNumber)
	case l.Line.GBps != 0 && !inRange(l.Line.GBps):
		return fmt.Errorf("line rate of %g GB/s: expected %g to %g", l.Line.GBps, MinNumber, MaxNumber)
	}
	return nil
}

// higherLimit merges the limits of two launches. Of two measured limits it returns the higher, because interference
// only lowers them.
func higherLimit(a, b *Limit) *Limit {
	if a == nil || b != nil && a.Measured() && b.Measured() && b.GBps > a.GBps {
		return b
	}
	return a
}

// unifyLimits gives each measured limit one rate for the whole run: the highest that was measured, or that a
// measurement reached. A faster measurement shows that the limit was disturbed. Beyond LimitTolerance only the
// largest size counts, because smaller sizes may stay in caches.
func unifyLimits(measurements []Measurement) {
	type limit struct {
		rate   float64
		size   int64 // the largest size with this limit
		raised bool  // rate was reached, not measured
	}
	all := map[string]*limit{}
	lookup := func(m *Measurement) (*limit, float64) {
		l := m.Limit
		key, rate := []string{m.Run, l.Name, m.Memory}, l.Rate
		if m.Verb == RunVerb { // each count of a series measures its own limits
			key = append(key, fmt.Sprint(m.Nodes))
		}
		if rate == 0 { // older releases stored no rate; limits then compare only for the same operation and ranks
			key, rate = append(key, m.Op, m.Scope, fmt.Sprint(m.Ranks, m.Nodes, m.Groups)), l.GBps
		}
		k := fmt.Sprintf("%q", key)
		if all[k] == nil {
			all[k] = &limit{}
		}
		return all[k], rate
	}
	measured := func(do func(m *Measurement, l *limit, rate float64)) {
		for i := range measurements {
			if m := &measurements[i]; m.Limit != nil && m.Limit.Measured() && m.Limit.GBps > 0 {
				l, rate := lookup(m)
				do(m, l, rate)
			}
		}
	}
	measured(func(m *Measurement, l *limit, rate float64) {
		l.rate, l.size = max(l.rate, rate), max(l.size, m.RequestedBytes())
	})
	highest := map[*limit]float64{}
	measured(func(m *Measurement, l *limit, rate float64) {
		bus, ok := m.Busbw()
		reached := bus / m.Limit.GBps * rate
		if ok && (reached <= LimitTolerance*l.rate || m.RequestedBytes() == l.size && reached <= maxLimitCorrection*l.rate) {
			highest[l] = max(highest[l], reached)
		}
	})
	for l, reached := range highest {
		l.raised = reached > l.rate
		l.rate = max(l.rate, reached)
	}
	measured(func(m *Measurement, l *limit, rate float64) {
		raised := *m.Limit
		raised.GBps *= l.rate / rate
		if raised.Rate > 0 {
			raised.Rate = l.rate
		}
		if l.raised {
			raised.How += "; raised to what this run reached"
		}
		m.Limit = &raised
	})
}

// String returns the name of the limit and its value as a busbw.
func (l *Limit) String() string {
	return fmt.Sprintf("%s, %s GB/s", l.Label(), textfmt.PreciseRate(l.GBps))
}

// Label returns the name of the limit. A group on several nodes can exceed the rate of the link between a node's
// GPUs by each rank's share of the network, and the label then includes the network.
func (l *Limit) Label() string {
	if l.IncludesNetwork() {
		return l.Name + " + network"
	}
	return textfmt.SanitizeCell(l.Name)
}

// IncludesNetwork reports whether GBps adds a share of the network to the link between GPUs.
func (l *Limit) IncludesNetwork() bool { return l.IsPeerLink() && l.Rate > 0 && l.GBps > 1.001*l.Rate }

// IsPeerLink reports whether the limit is the link between the GPUs of a node.
func (l *Limit) IsPeerLink() bool {
	return l.Name == NVLinkLimit || l.Name == XGMILimit || l.Name == PCIeLimit
}

// IsLineRate reports whether the limit is the line rate of a NIC or port.
func (l *Limit) IsLineRate() bool { return l.Name == LineRateLimit }

// ReliableLimit returns the limit to compare the busbw with. It returns nil if there is none, or if the busbw is so far
// above a measured limit that the measurement of the limit must have been disturbed.
func (m *Measurement) ReliableLimit() *Limit {
	bus, ok := m.Busbw()
	if l := m.Limit; ok && l != nil && l.Measured() && l.GBps > 0 && bus > LimitTolerance*l.GBps {
		return nil
	}
	return m.Limit
}

// Share returns Busbw divided by the limit. ok is false if there is no reliable limit. Reports show Utilization.
func (m *Measurement) Share() (share float64, ok bool) {
	bus, ok := m.Busbw()
	l := m.ReliableLimit()
	if !ok || l == nil || l.GBps <= 0 {
		return 0, false
	}
	return bus / l.GBps, true
}

// ExceedsRatedLimit reports whether the busbw is impossible: it is above a rated limit by more than any algorithm
// that may have run explains.
func (m *Measurement) ExceedsRatedLimit() bool { return m.limitRemark().Kind == RemarkAboveRatedLimit }

// limitRemark explains a busbw above the limit. It returns the zero Remark if the busbw is within the limit.
func (m *Measurement) limitRemark() Remark {
	if l := m.Limit; l != nil && m.ReliableLimit() == nil {
		bus, _ := m.Busbw()
		why := "the machine was busy while the ceiling was measured"
		if l.Name == MemoryLimit {
			why = "this size stays in caches, or " + why
		}
		return Remark{RemarkUnreliableLimit, fmt.Sprintf("ceiling unreliable: busbw is %.1f times the measured %s (%s GB/s); %s",
			bus/l.GBps, l.Name, textfmt.PreciseRate(l.GBps), why)}
	}
	share, ok := m.Share()
	if !ok || share <= LimitTolerance {
		return Remark{}
	}
	if allowed, why := m.AllowanceOverLimit(); share <= allowed {
		return Remark{RemarkNote, "above the link rate, which is possible: " + why}
	}
	return Remark{RemarkAboveRatedLimit, "above the rated ceiling"} // a measured limit would be unreliable
}

// AboveWire returns the factor by which a correct busbw may exceed the link rate, and the reason. busbw is defined
// by the traffic of a ring, so an algorithm that moves less data shows more than the link carries. The factor is 1
// if there is no such allowance. algorithm is NCCL's or busbw's name, or "" for whatever NCCL chose.
//
//   - NVLS: the NVSwitch reduces and multicasts. A GPU sends its buffer and 1/n of the result, which is (n+1)/n of
//     the size. A ring sends 2(n−1)/n.
//   - Tree on two nodes: the buffer crosses once in each direction. A ring sends 2(n−1)/n of it through every
//     NIC.
//   - CollNet (SHARP): the network switches reduce, so the buffer is sent once. NCCL uses NVLS between nodes only
//     in this way.
//
// NCCL's src/graph/tuning.cc has the same ratios. doc/PERFORMANCE.md of nccl-tests defines busbw.
func AboveWire(op, algorithm string, ranks, nodes int) (factor float64, why string) {
	if op != schedule.AllReduce.String() || ranks < 2 || nodes < 1 {
		return 1, "" // busbw counts exactly what every rank must send or receive
	}
	n := float64(ranks)
	ring := 2 * (n - 1) / n
	allowed := []struct {
		algorithm string
		here      bool
		factor    float64
		why       string
	}{
		{"nvls", nodes == 1 && ranks > 2, ring * n / (n + 1),
			"the NVSwitch reduces (NVLS), so that each GPU sends less than in a ring"},
		{"tree", nodes == 2, ring, "a tree on two nodes sends each buffer across once, a ring nearly twice"},
		{algorithm, nodes == 2 && schedule.HasTrait(schedule.AllReduce, strings.ToLower(algorithm), schedule.CrossesOnce),
			ring, "two nodes send each buffer across once, a ring nearly twice"},
		{"nvlstree", nodes == 2, ring, "a tree on two nodes sends each buffer across once, a ring nearly twice"},
		{"nvls", nodes > 1, ring, "switches reduce (NVLS, SHARP), so that each buffer crosses once"},
		{"collnetchain", nodes > 1, ring, "the network's switches reduce (SHARP), so that each buffer crosses once"},
		{"collnetdirect", nodes > 1, ring, "the network's switches reduce (SHARP), so that each buffer crosses once"},
	}
	factor = 1
	for _, a := range allowed {
		if a.here && a.factor > factor && (algorithm == "" || strings.EqualFold(algorithm, a.algorithm)) {
			factor, why = a.factor, a.why
		}
	}
	if why != "" && algorithm == "" {
		why = "the algorithm is unknown; perhaps " + why
	}
	return factor, why
}

// algorithms returns the algorithms that ran, with "" for an unknown one. NCCL's choice is in its log, which may be
// missing or use a tuner's own name.
func (r *Result) algorithms() (algorithms []string) {
	named := strings.ToLower(r.Algorithm)
	if !r.OnNCCL() {
		return []string{named}
	}
	if named == strings.ToLower(r.Engine) {
		named = strings.ToLower(r.Effective[NCCLAlgorithm])
	}
	for a := range strings.SplitSeq(named, "/") {
		if !slices.Contains([]string{"ring", "tree", "pat", "nvls", "nvlstree", "collnetchain", "collnetdirect"}, a) {
			a = ""
		}
		algorithms = append(algorithms, a)
	}
	return algorithms
}

// AllowanceOverWire returns the largest AboveWire of the algorithms that ran.
func (r *Result) AllowanceOverWire() (factor float64, why string) {
	return r.maxAllowance(r.algorithms())
}

// AllowanceOverLimit is like AllowanceOverWire, relative to r.Limit. That limit already allows for every algorithm
// in which the ranks reduce, so only reduction in switches counts.
func (r *Result) AllowanceOverLimit() (factor float64, why string) {
	return r.maxAllowance(slices.DeleteFunc(r.algorithms(), func(a string) bool {
		return a != "" && !strings.HasPrefix(a, "nvls") && !strings.HasPrefix(a, "collnet")
	}))
}

func (r *Result) maxAllowance(algorithms []string) (factor float64, why string) {
	factor = 1
	for _, a := range algorithms {
		if f, w := AboveWire(r.Op, a, r.Ranks, r.NodesPerGroup()); f > factor {
			factor, why = f, w
		}
	}
	return factor, why
}

// IsPortBandwidth reports whether r is a bandwidth test of perftest or busbw link, such as read_bw. It has no busbw.
func (r *Result) IsPortBandwidth() bool {
	return r.Scope != PairScope && strings.HasSuffix(r.Op, naming.Bandwidth)
}

// PortShare returns the bandwidth of such a test divided by the rate of its port. ok is false if either is unknown.
func (r *Result) PortShare() (share float64, ok bool) {
	if !r.IsPortBandwidth() || r.Limit == nil || r.Error != "" || len(r.Seconds) == 0 {
		return 0, false
	}
	return float64(r.Bytes) / r.LaunchTime() / 1e9 / r.Limit.GBps, true
}

// PortShare is that of all launches. The embedded result is only the first.
func (m *Measurement) PortShare() (share float64, ok bool) {
	if !m.IsPortBandwidth() || m.Limit == nil || m.Launches == 0 {
		return 0, false
	}
	return float64(m.Bytes) / m.Stats.Median / 1e9 / m.Limit.GBps, true
}
