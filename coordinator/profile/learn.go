package profile

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml"

	"busbw/collectives/schedule"
	"busbw/coordinator/pairs"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
	"busbw/reports/stats"
	"busbw/reports/stats/straggler"
)

// Learn derives a profile from the results of healthy nodes. Each limit is the median of the measurements that it
// will judge, minus an allowance for noise. The allowance is at least margin times the median, and otherwise at
// most half of it. The warnings name the limits that noise has made low.
func Learn(name string, results []record.Result, margin float64) (*Profile, []string, error) {
	p := &Profile{Name: name, Title: "learned from known-good results", WarnPercent: new(0.0)} // a band would reach the median
	if len(results) == 0 {
		return nil, nil, fmt.Errorf("%w %s: no results to learn from", ErrInvalid, name)
	}
	hosts := results[len(results)-1].Hosts
	source := learnedFrom + fmt.Sprintf("%d nodes (%.60s), run %s", len(hosts), strings.Join(hosts, " "), results[len(results)-1].Run)
	hasMeans := slices.ContainsFunc(results, func(r record.Result) bool { return len(r.RankMean) > 0 })
	var warnings []string
	add := func(l Limit, vs []float64, uncertainty float64) {
		var warning string
		l.AtLeast, warning = lowerBound(vs, uncertainty, max(margin, minMargin(l, results)))
		if warning != "" {
			warnings = append(warnings, l.Describe()+": "+warning)
		}
		l.Unit, l.Source = "GB/s", source
		if l.isForPairBandwidth() {
			l.ofMedians = !hasMeans
			if hasMeans {
				l.Source += byMeans
			}
		}
		p.Limits = append(p.Limits, l)
	}
	for _, same := range largestSizes(results) {
		r := same[0]
		p.Ranks = max(p.Ranks, r.Ranks*r.Groups/max(1, r.Nodes))
		vs, uncertainty := learningSamples(same)
		if len(vs) == 0 {
			continue
		}
		l := Limit{Test: r.Op, Scope: r.Scope, Memory: limitMemory(r.Memory), Engine: r.Engine, Ranks: r.Ranks, Bytes: Size(r.Bytes)}
		if slices.Contains(links(), r.Link) {
			l.Link = r.Link
		}
		add(l, vs, uncertainty)
	}
	learnDevices(results, add)
	if err := learnPairs(name, results, add); err != nil {
		return nil, nil, err
	}
	if len(p.Limits) == 0 {
		return nil, nil, fmt.Errorf("%w %s: these results yield no limit; expected results of busbw run, "+
			"pairs or accept on healthy nodes", ErrInvalid, name)
	}
	return p, warnings, p.validate()
}

// These begin and end the source of a learned limit. They are part of the stored format; see Profile.migrate.
const (
	learnedFrom = "learned from "
	byMeans     = ", by mean times"
)

func (l *Limit) isForPairBandwidth() bool { return l.Test == PairTest || l.Test == BothWaysTest }

// minMargin returns the margin that a learned limit needs whatever the noise of its samples, or 0. Healthy ports differ widely
// in loopback in host memory, and a few samples do not show that. The limit in GPU memory then finds the slow ones.
func minMargin(l Limit, results []record.Result) float64 {
	isGPULoopback := func(r record.Result) bool { return r.Op == record.NICLoopback && r.InGPU() && DeviceGBps(&r) > 0 }
	if l.Test == LoopbackTest && l.Memory == record.MemoryHost && slices.ContainsFunc(results, isGPULoopback) {
		return straggler.HostLoopback.Margin()
	}
	return 0
}

// isLearnable reports whether a result is a valid collective, measured as an acceptance or a plain run of nccl-tests measures it.
func isLearnable(r *record.Result) bool {
	_, err := schedule.ParseOp(r.Op)
	isCollective := err == nil && slices.Contains([]string{record.IntraScope, record.CrossScope, record.GlobalScope}, r.Scope)
	valid := len(r.Seconds) > 0 && r.Error == "" && !r.HasWrongData() && r.Source != ""
	registeredBuffers := r.OnNCCL() && r.Engine != record.NCCLEngine
	return isCollective && valid && !registeredBuffers && r.IsPlain()
}

// largestSizes returns the results of the largest size for each collective and its conditions, in a fixed order.
func largestSizes(results []record.Result) [][]record.Result {
	type key struct {
		test, scope, memory, engine, link string
		ranks                             int
	}
	largest := map[key][]record.Result{}
	// A limit does not say which link it is for, so one that was learned from both would fit neither.
	anyOverNVLink := slices.ContainsFunc(results, func(r record.Result) bool { return r.Nodes > 1 && ncclpath.Of(r.Effective).NVLink })
	for _, r := range results {
		if !isLearnable(&r) || anyOverNVLink && r.Config[conclusion.MNNVLVariable] == "0" {
			continue
		}
		k := key{r.Op, r.Scope, r.Memory, r.Engine, r.Link, r.Ranks}
		switch old := largest[k]; {
		case old == nil || r.Bytes > old[0].Bytes:
			largest[k] = []record.Result{r}
		case r.Bytes == old[0].Bytes:
			largest[k] = append(old, r)
		}
	}
	return slices.SortedFunc(maps.Values(largest), func(x, y []record.Result) int {
		a, b := &x[0], &y[0]
		return cmp.Or(cmp.Compare(a.Op, b.Op), cmp.Compare(a.Scope, b.Scope), cmp.Compare(a.Memory, b.Memory),
			cmp.Compare(a.Engine, b.Engine), cmp.Compare(a.Link, b.Link), cmp.Compare(a.Ranks, b.Ranks))
	})
}

// learnPairs adds a limit for each direction of the pair tests, if there are any. It refuses results with a slow part.
func learnPairs(name string, results []record.Result, add func(Limit, []float64, float64)) error {
	t, _, err := pairs.FromResults(results)
	if err != nil {
		return nil
	}
	rep, err := pairs.Judge(t, pairs.Limits{})
	if err != nil {
		return err
	}
	if len(rep.Culprits) > 0 && len(t.Nodes) >= straggler.MinPeers {
		c := rep.Culprits[0]
		return fmt.Errorf("%w %s: these results are not from healthy nodes: %s: %s", ErrInvalid, name, c.Kind, c.Subject())
	}
	kind := pairs.KindOf(results)
	for _, lv := range rep.Levels {
		var vs []float64
		for _, s := range t.Bandwidth {
			if s.Direction == lv.Direction {
				vs = append(vs, s.Value)
			}
		}
		l := Limit{Test: PairTest, Memory: limitMemory(cmp.Or(kind.Memory, record.MemoryHost)), Bytes: Size(record.PairMessageBytes(results))}
		if lv.Direction == pairs.Both {
			l.Test = BothWaysTest
		}
		if slices.Contains(links(), kind.Link) {
			l.Link = kind.Link
		}
		if qps := record.PairQueuePairs(results); qps > 1 {
			l.QueuePairs = min(qps, maxQueuePairs)
		}
		if kind.Link == record.LinkNCCL {
			l.Engine = record.NCCLEngine
		}
		add(l, vs, 0)
	}
	return nil
}

// learningSamples returns the bandwidths that a limit on this test will judge: one per node for the intra scope,
// otherwise each result's median. uncertainty is the largest distance from such a median to the lower end of its
// confidence interval.
func learningSamples(rs []record.Result) (vs []float64, uncertainty float64) {
	for i := range rs {
		r := &rs[i]
		op, err := schedule.ParseOp(r.Op)
		if err != nil {
			continue
		}
		if r.Scope == record.IntraScope {
			own := slices.DeleteFunc(GroupBusbw(r, op), func(v float64) bool { return v <= 0 })
			vs = append(vs, own...)
			if len(own) > 0 {
				continue
			}
		}
		s, ok := stats.Describe(r.Seconds)
		mid, okay := Busbw(op, r.Ranks, r.Bytes, s.Median)
		if !ok || !okay {
			continue
		}
		vs = append(vs, mid)
		if s.Interval != nil {
			if low, ok := Busbw(op, r.Ranks, r.Bytes, s.Interval[1]); ok {
				uncertainty = max(uncertainty, mid-low)
			}
		}
	}
	return vs, uncertainty
}

// limitMemory converts a result's Memory to that of a limit.
func limitMemory(memory string) string {
	if InGPU(memory) {
		return inDevice
	}
	return memory
}

// learnDevices adds a limit for each device test. If there are several types of device, the slowest sets it.
func learnDevices(results []record.Result, add func(l Limit, vs []float64, uncertainty float64)) {
	by := map[DeviceType][]float64{}
	var representatives []*record.Result
	for i := range results {
		r := &results[i]
		if r.Scope != record.DeviceScope || DeviceGBps(r) == 0 {
			continue
		}
		if by[DeviceTypeOf(r)] == nil {
			representatives = append(representatives, r)
		}
		by[DeviceTypeOf(r)] = append(by[DeviceTypeOf(r)], DeviceGBps(r))
	}
	for i, r := range representatives {
		slower := func(o *record.Result) bool {
			return o.Op == r.Op && limitMemory(o.Memory) == limitMemory(r.Memory) &&
				stats.Median(by[DeviceTypeOf(o)]) < stats.Median(by[DeviceTypeOf(r)])
		}
		same := func(o *record.Result) bool {
			return o.Op == r.Op && limitMemory(o.Memory) == limitMemory(r.Memory) &&
				stats.Median(by[DeviceTypeOf(o)]) == stats.Median(by[DeviceTypeOf(r)])
		}
		if slices.ContainsFunc(representatives, slower) || slices.ContainsFunc(representatives[:i], same) {
			continue
		}
		add(Limit{Test: strings.ReplaceAll(r.Op, "_", " "), Memory: limitMemory(r.Memory), Bytes: Size(r.Bytes)}, by[DeviceTypeOf(r)], 0)
	}
}

// DefaultMargin is the default for the smallest distance of a learned limit below the median, as a share of it.
const DefaultMargin = 0.05

// lowerBound returns a limit for vs, rounded down to three significant digits: the median minus 3.5 robust standard
// deviations or uncertainty, bounded as described at Learn. warning is set if noise made the limit low.
func lowerBound(vs []float64, uncertainty, margin float64) (limit float64, warning string) {
	const e = straggler.PeerBandwidth
	mid := e.Typical(vs)
	noise := max(e.Deviations()*e.Noise(vs, mid), uncertainty)
	v := mid - max(min(noise, mid/2), margin*mid)
	if noise > straggler.MaxNoiseShare*mid && noise > margin*mid {
		what := fmt.Sprintf("the measurements are noisy (%s GB/s)", textfmt.Spread(vs))
		if len(vs) == 1 {
			what = fmt.Sprintf("the only measurement (%s GB/s) has noisy iterations", textfmt.PreciseRate(mid))
		}
		warning = fmt.Sprintf("%s, so the limit is %.0f %% below the median; measure again on an idle machine, and longer (--time)",
			what, 100*(1-v/mid))
	}
	scale := math.Pow(10, math.Floor(math.Log10(v))-2)
	short, err := strconv.ParseFloat(strconv.FormatFloat(math.Floor(v/scale)*scale, 'g', 3, 64), 64)
	if err != nil { // unreachable: the text was just formatted
		return v, warning
	}
	return short, warning
}

// YAML returns the profile in its file format. Of a result of For, that is the profile which For would resolve alike.
func (p *Profile) YAML() ([]byte, error) { return yaml.Marshal(cmp.Or(p.stated, p)) }
