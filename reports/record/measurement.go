package record

import (
	"fmt"
	"slices"
	"strings"

	"busbw/collectives/schedule"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/naming"
	"busbw/reports/stats"
)

// Measurement is one case, merged over all its launches. The samples of a launch are correlated. With several
// launches, the median and its interval are therefore those of the launches' medians. The other statistics cover
// all iterations.
type Measurement struct {
	Result               // settings and samples of the first launch; Wrong, Notes, Skew, Staged and Waits of all
	Launches int         // launches that have samples
	Stats    stats.Stats // times in seconds
	Timed    bool        // Stats is valid; for a prediction, it holds the predicted time and interval
	Faults   []error     // errors of the failed launches, in order
	// GroupSeconds holds the time of each group of a split; nil for other results.
	GroupSeconds []float64
}

// maxSkew is the largest start skew, as a fraction of the time, at which ranks still measure the network and not
// each other's lateness.
const maxSkew = 0.10

// Measurements merges the launches of each case. Cases stay in the order in which
// they first appear.
func Measurements(results []Result) []Measurement {
	cases := sliceutil.GroupBy(sliceutil.Pointers(WithoutIncidents(results)), (*Result).Key)
	measurements := make([]Measurement, len(cases))
	for i, launches := range cases {
		measurements[i] = Merge(launches)
	}
	unifyLimits(measurements)
	return measurements
}

// Batches cuts results wherever no run has records on both sides. The [Measurements] of each batch, one after the other, are those
// of all results, but they need not be in memory together.
func Batches(results []Result) (batches [][]Result) {
	lastOf := map[string]int{}
	for i := range results {
		lastOf[results[i].Run] = i
	}
	start, last := 0, 0
	for i := range results {
		if last = max(last, lastOf[results[i].Run]); last == i {
			batches, start = append(batches, results[start:i+1:i+1]), i+1
		}
	}
	return batches
}

// MergeLaunches merges the launches of one case. launches must not be empty.
func MergeLaunches(launches []Result) Measurement { return Merge(sliceutil.Pointers(launches)) }

// Merge is like [MergeLaunches], and spares a copy of selected results.
func Merge(launches []*Result) Measurement {
	m := Measurement{Result: *launches[0]}
	var all, medians []float64
	var notes []string
	var skews, queueing []float64
	m.Settled, m.Wrong, m.AtLeast = true, nil, false
	for _, r := range launches {
		if r.Error != "" {
			m.Faults = append(m.Faults, &launchError{r.Launch, r.Error})
		}
		if r.Wrong != nil {
			sum := *r.Wrong
			if m.Wrong != nil {
				sum += *m.Wrong
			}
			m.Wrong, m.AtLeast = &sum, m.AtLeast || r.AtLeast && r.HasWrongData()
		}
		notes = textfmt.AppendUnique(notes, r.Notes...)
		if r.Error != "" || len(r.Seconds) == 0 {
			continue
		}
		if m.Launches == 0 {
			m.Link = r.Link // a launch that failed early has no link
		}
		m.Launches++
		m.Limit = higherLimit(m.Limit, r.Limit)
		m.Settled = m.Settled && r.Settled
		if r.Skew != nil {
			skews = append(skews, *r.Skew)
		}
		if r.CPUSeconds != nil {
			queueing = append(queueing, *r.CPUSeconds)
		}
		all = append(all, r.Seconds...)
		medians = append(medians, r.LaunchTime())
	}
	m.Staged, m.GroupSeconds = mergeStaged(launches), mergeGroupTimes(launches)
	m.Notes, m.Skew, m.Waits = notes, nil, mergeWaits(launches)
	if len(queueing) > 0 {
		m.CPUSeconds = new(stats.Median(queueing))
	}
	if len(skews) > 0 {
		m.Skew = new(stats.Median(skews))
	}
	if m.Stats, m.Timed = stats.Describe(all); m.Timed && (m.Launches > 1 || m.Average != "") {
		overLaunches, _ := stats.Describe(medians)
		m.Stats.Median, m.Stats.Interval = overLaunches.Median, overLaunches.Interval
	}
	if !m.Timed && m.IsPrediction() {
		t := *m.Predicted
		m.Stats, m.Timed = stats.Stats{Min: t, Median: t, Max: t, Interval: m.Expected}, true
		if m.Expected != nil {
			m.Stats.Min, m.Stats.Max = m.Expected[0], m.Expected[1]
		}
	}
	return m
}

// Algbw returns the size divided by the median time, in GB/s. ok is false without a valid time, for a single rank,
// and for a size of 0.
func (m *Measurement) Algbw() (gbps float64, ok bool) {
	if !m.Timed || m.HasWrongData() || m.Ranks == 1 || m.Bytes == 0 || m.Stats.Median <= 0 {
		return 0, false
	}
	return float64(m.Bytes) / m.Stats.Median / 1e9, true
}

// Busbw returns Algbw times the operation's factor, as nccl-tests defines it. ok is also false if the factor is
// unknown. For an import that lacks the operation, the ranks or the time, it returns the busbw that the log states.
func (m *Measurement) Busbw() (gbps float64, ok bool) {
	if alg, ok := m.Algbw(); ok {
		if len(m.Pairs) > 0 && m.Op == naming.WriteBandwidth { // a stream has the factor of sendrecv
			return alg, true
		}
		if op, err := schedule.ParseOp(m.Op); err == nil {
			if gbps, ok := op.Busbw(m.Ranks, m.Bytes, m.Stats.Median); ok {
				return gbps, true
			}
		}
	}
	// A printed 0.00 is rounded, so the real value is unknown.
	if m.Stated == nil || m.Stated.Busbw == nil || *m.Stated.Busbw == 0 || m.HasWrongData() || m.Ranks == 1 ||
		m.Bytes == 0 || m.Launches > 1 {
		return 0, false
	}
	return *m.Stated.Busbw, true
}

// Skewed reports whether the ranks started too far apart for the time to be trusted.
func (m *Measurement) Skewed() bool {
	return m.Timed && m.Skew != nil && *m.Skew > maxSkew*m.Stats.Median
}

// PredictionRatio returns the predicted time divided by the measured time. ok is false unless m has both.
func (m *Measurement) PredictionRatio() (factor float64, ok bool) {
	if !m.Timed || m.HasWrongData() || m.IsPrediction() || m.Predicted == nil || m.Stats.Median <= 0 || *m.Predicted <= 0 {
		return 0, false
	}
	return *m.Predicted / m.Stats.Median, true
}

// mergeStaged returns the mean staged share of the timed launches, or nil unless all of them counted it.
func mergeStaged(launches []*Result) *float64 {
	sum, n := 0.0, 0
	for _, r := range launches {
		if r.Error != "" || len(r.Seconds) == 0 {
			continue
		}
		if r.Staged == nil {
			return nil
		}
		sum += *r.Staged
		n++
	}
	if n == 0 {
		return nil
	}
	return new(sum / float64(n))
}

// IsNoisy reports whether m is too uncertain for a verdict: its ranks started far apart, its warm-up did not
// settle, or its confidence interval is wider than ±10 %.
func (m *Measurement) IsNoisy() bool {
	return m.Skewed() || m.Unsettled() || m.Stats.IsNoisy()
}

// MarkedNoisy reports whether tables mark m with a "?": it is a valid measurement, but noisy.
func (m *Measurement) MarkedNoisy() bool {
	return m.Timed && !m.HasWrongData() && !m.IsPrediction() && m.IsNoisy()
}

// Unsettled reports whether the warm-up is known not to have settled.
func (m *Measurement) Unsettled() bool {
	untested := (len(m.Pairs) > 0 || m.Average != "") && m.Warmup <= shortWarmup
	return !m.Settled && m.Stated == nil && !untested
}

// shortWarmup is the longest warm-up that has no two windows to compare, and so never settles. Pair tests have such a
// one, and so do the defaults of nccl-tests.
const shortWarmup = 2

// Name identifies m in a sentence: "broadcast 4 MiB cross tree".
func (m *Measurement) Name() string {
	return textfmt.Words(m.Op, m.SizeText(), m.Scope, m.Algorithm)
}

// WrongElementsText returns the number of wrong elements in words. m must have wrong data.
func (m *Measurement) WrongElementsText() string {
	if m.AtLeast {
		return "wrong elements (number not reported)"
	}
	return textfmt.Count(int(*m.Wrong), "wrong element")
}

// RatioText formats the ratio of the busbw of two measurements, with a "?" if either is noisy.
func RatioText(m, g *Measurement) string {
	a, ok1 := m.Busbw()
	b, ok2 := g.Busbw()
	text := textfmt.OptionalRate(a/b, ok1 && ok2 && b > 0)
	if text != textfmt.None && (m.IsNoisy() || g.IsNoisy()) {
		text += "?"
	}
	return text
}

// SpellNoisy replaces a ratio's "?" with a word, for text that has no legend.
func SpellNoisy(ratio string) string {
	if number, noisy := strings.CutSuffix(ratio, "?"); noisy {
		return number + " (noisy)"
	}
	return ratio
}

// PairTime is the time of one pair of nodes in a measurement of PairScope.
type PairTime struct {
	From, To int // indices in Hosts; From is the sender of a unidirectional test
	Rail     int
	Seconds  float64 // of the slower rank
}

// RankTimes returns the seconds per message by which each rank of a pair test is judged: the mean, because a median hides
// stalls. Some tests have only medians, such as those of latency, and of workers on one machine.
func (r *Result) RankTimes() []float64 {
	if len(r.RankMean) == len(r.RankP50) {
		return r.RankMean
	}
	return r.RankP50
}

// PairTimes returns the time of each pair, or nil if m has none. With root 1, the second node of a pair sends.
func (m *Measurement) PairTimes() (out []PairTime) {
	if len(m.Pairs) == 0 || m.HasWrongData() || len(m.RankP50) == 0 || len(m.RankP50)%len(m.Pairs) != 0 {
		return nil
	}
	each := len(m.RankP50) / len(m.Pairs)
	for i, p := range m.Pairs {
		t := PairTime{From: p.A, To: p.B, Rail: p.Rail, Seconds: slices.Max(m.RankTimes()[i*each : (i+1)*each])}
		if m.Root != nil && *m.Root == 1 {
			t.From, t.To = t.To, t.From
		}
		if t.Seconds > 0 {
			out = append(out, t)
		}
	}
	return out
}

// launchError is the failure of one launch.
type launchError struct {
	launch int
	text   string
}

func (e *launchError) Error() string { return fmt.Sprintf("launch %d: %s", e.launch, e.text) }
