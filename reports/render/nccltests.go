package render

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// placementPair holds the out-of-place and in-place halves of a row. A half that was not measured is nil.
type placementPair struct{ out, in *record.Measurement }

// NCCLTestsOptions are the flags of nccl-tests that only change its output.
type NCCLTestsOptions struct {
	EachCycle    bool // -N: rows for each launch, instead of their median
	Timestamps   bool // -S
	Memory       bool // -M
	PerIteration bool // -I
	Skip         int  // -K: leading samples that PerIteration leaves out
}

// NCCLTest holds what one invocation of an nccl-tests program measures: one operation on one set of ranks.
type NCCLTest struct {
	measurements []*record.Measurement
	options      NCCLTestsOptions
	isCut        bool   // it or its run did not succeed, so it has no summary
	incomplete   string // why its run did not finish; "" if it did, or if it is an imported log
}

// NCCLTests divides results into tests. Many parsers read only the first, so the order is global, cross, intra.
func NCCLTests(results []record.Result, o NCCLTestsOptions) (tests []NCCLTest) {
	var measurements []record.Measurement
	if o.EachCycle {
		for i := range results {
			measurements = append(measurements, record.MergeLaunches(results[i:i+1]))
		}
	} else {
		measurements = record.Measurements(results)
	}
	stored, hasFailed := map[string]int{}, map[string]bool{} // by run
	for i := range results {
		r := &results[i]
		stored[r.Run]++
		hasFailed[r.Run] = hasFailed[r.Run] || r.Error != "" && r.Verb == record.RunVerb // an acceptance expects some refusals
	}
	for _, test := range sliceutil.GroupBy(sliceutil.Pointers(measurements), testKey) {
		t := NCCLTest{measurements: test, options: o}
		for _, m := range test {
			switch {
			case stored[m.Run] < m.Planned:
				t.incomplete = "the run has fewer results than it planned"
			case hasFailed[m.Run]:
				t.incomplete = "a test of the run failed"
			}
			t.isCut = t.isCut || t.incomplete != "" || m.Stated != nil && m.Stated.Cut
		}
		t.isCut = t.isCut || t.failures() != nil
		tests = append(tests, t)
	}
	slices.SortStableFunc(tests, func(a, b NCCLTest) int {
		return scopeWidthOrder(a.measurements[0].Scope) - scopeWidthOrder(b.measurements[0].Scope)
	})
	return tests
}

// scopeWidthOrder orders scopes from widest to narrowest. Imports without a scope come first.
func scopeWidthOrder(scope string) int {
	return slices.Index([]string{record.GlobalScope, record.CrossScope, record.IntraScope}, scope)
}

// testKey is equal for measurements that differ only in size, placement, type, reduction and root. It also ignores an
// algorithm that was chosen per size, as NCCL does.
func testKey(m *record.Measurement) string {
	r := m.Result
	r.Bytes, r.Asked, r.InPlace, r.Algorithm = 0, 0, false, m.RequestedAlgorithm()
	r.Dtype, r.Redop, r.Root = "", "", nil
	return r.Key()
}

// Name tells a test from the others of its run, and can be part of a file name: "broadcast.cross.native.auto".
func (t NCCLTest) Name() string {
	m := t.measurements[0]
	return strings.ReplaceAll(strings.Join(slices.Compact([]string{m.Op, m.Scope, m.Engine, m.RequestedAlgorithm()}), "."), " ", "_")
}

// title returns the name of the program of nccl-tests.
func (t NCCLTest) title() string { return record.NCCLTestsProgram(t.measurements[0].Op) }

// typical returns the measurement whose settings stand for the test.
func (t NCCLTest) typical() *record.Measurement {
	return t.measurements[max(0, slices.IndexFunc(t.measurements, func(m *record.Measurement) bool { return m.Timed }))]
}

// sizes returns the distinct sizes in ascending order. The banner of nccl-tests has them before they are rounded.
func (t NCCLTest) sizes() (sizes []int64) {
	sizes = sliceutil.Map(t.measurements, func(m *record.Measurement) int64 { return m.RequestedBytes() })
	slices.Sort(sizes)
	return slices.Compact(sizes)
}

// timedRows returns the rows that have a time.
func (t NCCLTest) timedRows() []placementPair {
	return slices.DeleteFunc(t.rows(), func(h placementPair) bool { return !h.timed() })
}

// rows returns the rows in the order of nccl-tests: by type, reduction and root, then by cycle, then by size.
func (t NCCLTest) rows() (rows []placementPair) {
	sameCycle := func(a, b *record.Measurement) bool { return !t.options.EachCycle || a.Launch == b.Launch }
	for _, series := range sliceutil.GroupBy(t.measurements, seriesOf) {
		if t.options.EachCycle {
			slices.SortStableFunc(series, func(a, b *record.Measurement) int { return cmp.Compare(a.Launch, b.Launch) })
		}
		for _, cycle := range sliceutil.Runs(series, sameCycle) {
			rows = append(rows, pairPlacements(cycle)...)
		}
	}
	return rows
}

// seriesOf is equal for the rows that nccl-tests prints in one pass through the sizes.
func seriesOf(m *record.Measurement) [3]string {
	redop, root := redopAndRoot(m)
	return [3]string{m.Dtype, redop, root}
}

// totals returns the wrong elements and the mean busbw, or nil if there is none. nccl-tests prints the arithmetic mean
// over all rows and both placements.
func (t NCCLTest) totals() (wrong int64, meanBusbw *float64) {
	sum, n := 0.0, 0
	for _, h := range t.timedRows() {
		for _, m := range []*record.Measurement{h.out, h.in} {
			if m == nil {
				continue
			}
			if m.Wrong != nil {
				wrong += *m.Wrong
			}
			if _, bus := ncclBandwidths(m); bus != nil {
				sum += *bus
				n++
			}
		}
	}
	if n > 0 {
		meanBusbw = new(sum / float64(n))
	}
	return wrong, meanBusbw
}

// failures describes the sizes that could not be measured.
func (t NCCLTest) failures() (texts []string) {
	for _, m := range t.measurements {
		for _, err := range m.Faults {
			texts = append(texts, fmt.Sprintf("FAILED %s %s: %s", bytesText(&m.Result), textfmt.SanitizeCell(m.Algorithm),
				textfmt.SanitizeText(err.Error())))
		}
	}
	last := t.measurements[len(t.measurements)-1]
	if texts != nil || last.Stated == nil {
		return texts
	}
	if why := cmp.Or(last.Stated.Crash, last.LogFailure()); why != "" { // of an imported log
		return []string{"FAILED after " + bytesText(&last.Result) + ": " + textfmt.SanitizeText(why)}
	}
	return nil
}

// iterationStats returns the summary of -I, or nil if it is off or m has no times of single iterations.
func (t NCCLTest) iterationStats(m *record.Measurement) *iterationStats {
	if !t.options.PerIteration || m == nil || len(m.Seconds) == 0 || m.EndsOnly {
		return nil
	}
	return describeIterations(m.Seconds, t.options.Skip)
}

// redopAndRoot returns these two columns.
func redopAndRoot(m *record.Measurement) (redop, root string) {
	root = "-1"
	if m.Root != nil {
		root = strconv.Itoa(*m.Root)
	}
	if m.Redop == "" && m.Op == schedule.SendRecv.String() { // sendrecv_perf prints its default of -o, which it does not use
		return reduce.Sum.String(), root
	}
	return cmp.Or(textfmt.SanitizeCell(m.Redop), "none"), root
}

// origin returns the comment that says who measured the test, and how. busbw import reads it.
func (t NCCLTest) origin() string {
	m := t.typical()
	text := fmt.Sprintf("# %s: engine %s, algorithm %s, scope %s, link %s, %s, %s; times: %s",
		textfmt.SanitizeCell(m.Source), textfmt.SanitizeCell(m.Engine), textfmt.SanitizeCell(m.RequestedAlgorithm()),
		textfmt.SanitizeCell(m.Scope), textfmt.SanitizeCell(m.Link), textfmt.SanitizeCell(m.Mode),
		groupsText(&m.Result), m.Timing())
	if layout := m.Layout; layout != "" {
		text += "; layout: " + textfmt.SanitizeCell(layout)
	}
	return text
}

// threadsAndGPUs returns the -t and -g that give nccl-tests the layout of m. Both are 1 if it has none.
func threadsAndGPUs(m *record.Measurement) (threads, gpus int) {
	switch {
	case m.Stated != nil && m.Stated.Threads > 0:
		return int(m.Stated.Threads), int(m.Stated.GPUsPerThread)
	case m.Layout == record.Threads:
		return ranksOnEachNode(&m.Result), 1
	}
	return 1, 1
}

func ranksOnEachNode(r *record.Result) int { return max(1, r.TotalRanks()/max(1, r.Nodes)) }

// pairPlacements joins the out-of-place and in-place measurements of each size, sorted by size. A second
// measurement of the same size and placement gets its own row: auto may choose differently in each launch.
func pairPlacements(measurements []*record.Measurement) []placementPair {
	var rows []placementPair
	at := map[int64]int{}
	for _, m := range measurements {
		i, ok := at[m.RowBytes()]
		if !ok || m.InPlace && rows[i].in != nil || !m.InPlace && rows[i].out != nil {
			i = len(rows)
			at[m.RowBytes()] = i
			rows = append(rows, placementPair{})
		}
		if m.InPlace {
			rows[i].in = m
		} else {
			rows[i].out = m
		}
	}
	slices.SortStableFunc(rows, func(a, b placementPair) int { return int(min(max(a.bytes()-b.bytes(), -1), 1)) })
	return rows
}

// LacksHalf reports whether some size was measured in only one placement. Parsers that read the in-place busbw may
// then find N/A.
func LacksHalf(results []record.Result) bool {
	places := map[string]int{}
	for i := range results {
		r := results[i]
		if op, err := schedule.ParseOp(r.Op); err != nil || !op.HasInPlace() || len(r.Seconds) == 0 || r.Stated != nil {
			continue
		}
		bit := 1
		if r.InPlace {
			bit = 2
		}
		r.InPlace = false
		places[r.Key()] |= bit
	}
	for _, both := range places {
		if both != 3 {
			return true
		}
	}
	return false
}

func (h placementPair) either() *record.Measurement {
	return cmp.Or(h.out, h.in)
}

func (h placementPair) bytes() int64 { return h.either().RowBytes() }

func (h placementPair) timed() bool { return h.out != nil && h.out.Timed || h.in != nil && h.in.Timed }

// ncclBandwidths returns the bandwidths in GB/s that nccl-tests would print, or nil if they are unknown. It prints
// them also for wrong data, for a size of 0 and for a single rank. The busbw of a single rank is 0, except in
// operations with a factor of 1. A link test counts as sendrecv.
func ncclBandwidths(m *record.Measurement) (alg, bus *float64) {
	if !m.Timed || m.Stats.Median <= 0 {
		return nil, nil
	}
	alg = new(float64(m.Bytes) / m.Stats.Median / 1e9)
	if b, ok := m.Busbw(); ok {
		return alg, &b
	}
	if strings.HasSuffix(m.Op, naming.Bandwidth) || strings.HasSuffix(m.Op, naming.Latency) {
		return alg, alg
	}
	op, err := schedule.ParseOp(m.Op)
	if err != nil {
		return alg, nil
	}
	b, many := op.Busbw(m.Ranks, m.Bytes, m.Stats.Median)
	if !many && (op == schedule.Broadcast || op == schedule.Reduce || op == schedule.SendRecv) {
		return alg, alg
	}
	return alg, &b
}

// validationIterations returns the value of "validation" in the banner.
func validationIterations(measurements []*record.Measurement) int {
	return stats.Bit(slices.ContainsFunc(measurements, func(m *record.Measurement) bool { return m.Wrong != nil }))
}

// maxDevices bounds the list of devices; nccl-tests cuts its list too.
const maxDevices = 4096

// ncclDevice is an entry of the list of devices.
type ncclDevice struct {
	Rank   int    `json:"rank"`
	Group  int    `json:"group"`
	Host   string `json:"hostname"`
	Device int    `json:"device"`
	Memory string `json:"device_hex"` // replaces the bus address
	Model  string `json:"device_info"`
}

// devicesOf returns up to maxDevices ranks in global order.
func devicesOf(m *record.Measurement) (devices []ncclDevice) {
	total := m.TotalRanks()
	per := total
	if m.Nodes > 0 && total%m.Nodes == 0 {
		per = total / m.Nodes
	}
	model, split := cmp.Or(textfmt.SanitizeCell(m.Effective[record.GPUModel]), "memory"), m.SplitRule()
	for rank := range min(total, maxDevices) {
		node, local := rank/per, rank%per
		group := map[string]int{record.IntraScope: node, record.CrossScope: local, record.GlobalScope: split.Color(rank)}[m.Scope]
		host := "unknown"
		if node < len(m.Hosts) {
			host = shortHost(m.Hosts[node])
		}
		devices = append(devices, ncclDevice{rank, group, host, local, cmp.Or(textfmt.SanitizeCell(m.Memory), "unknown"), model})
	}
	return devices
}

// shortHost cuts a host name at its first dot, as nccl-tests does. IP addresses stay whole. Spaces are replaced,
// because parsers split at them.
func shortHost(host string) string {
	host = strings.ReplaceAll(textfmt.SanitizeNode(host), " ", "_")
	if net.ParseIP(host) == nil {
		host, _, _ = strings.Cut(host, ".")
	}
	return cmp.Or(host, "unknown")
}
