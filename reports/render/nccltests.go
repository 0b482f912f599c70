package render

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"busbw/collectives"
	"busbw/rdma/naming"
	"busbw/reports/record"
	"busbw/reports/terminal"
	"busbw/reports/textfmt"
)

// This file writes the output format of nccl-tests 2.17.3 and later, so that existing log parsers work: the same
// lines, widths and words, with 13 columns per row.
//
// Parsers search for "bandwidth", "FAILED", "out-of-place" and "Out of bounds values". These appear only where
// nccl-tests prints them. The exception is a failed size, which prints FAILED because nccl-tests would have
// aborted.
//
// N/A marks a placement that was not measured, and the #wrong of an unchecked size. A single rank and wrong data
// get the numbers that nccl-tests prints for them; with wrong data, the footer has FAILED.

// placementPair holds the out-of-place and in-place halves of a row. A half that was not measured is nil.
type placementPair struct{ out, in *record.Measurement }

// NCCLTestsOptions are the flags of nccl-tests that only change its output.
type NCCLTestsOptions struct {
	EachCycle    bool // -N: rows for each launch, instead of their median
	Timestamps   bool // -S
	PerIteration bool // -I
	Skip         int  // -K: leading samples that PerIteration leaves out
}

// NCCLTest holds what one invocation of an nccl-tests program measures: one operation on one set of ranks.
type NCCLTest struct {
	measurements []*record.Measurement
	options      NCCLTestsOptions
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
	index := map[string]int{}
	for i := range measurements {
		k := testKey(&measurements[i])
		if _, seen := index[k]; !seen {
			index[k], tests = len(tests), append(tests, NCCLTest{options: o})
		}
		tests[index[k]].measurements = append(tests[index[k]].measurements, &measurements[i])
	}
	slices.SortStableFunc(tests, func(a, b NCCLTest) int {
		return scopeWidthOrder(a.measurements[0].Scope) - scopeWidthOrder(b.measurements[0].Scope)
	})
	return tests
}

// WriteNCCLTests writes the format "nccl": one block of text for each test.
func WriteNCCLTests(w io.Writer, results []record.Result, o NCCLTestsOptions) error {
	var b bytes.Buffer
	for _, t := range NCCLTests(results, o) {
		t.writeText(&b)
	}
	_, err := w.Write(b.Bytes())
	return err
}

func writeNCCLTests(b *bytes.Buffer, results []record.Result, _ terminal.Terminal) error {
	return WriteNCCLTests(b, results, NCCLTestsOptions{})
}

// scopeWidthOrder orders scopes from widest to narrowest. Imports without a scope come first.
func scopeWidthOrder(scope string) int {
	return slices.Index([]string{record.GlobalScope, record.CrossScope, record.IntraScope}, scope)
}

// testKey is equal for measurements that differ only in size, placement, type, reduction and root. It also ignores an
// algorithm that was chosen per size, as NCCL does.
func testKey(m *record.Measurement) string {
	r := m.Result
	r.Bytes, r.InPlace, r.Algorithm = 0, false, m.RequestedAlgorithm()
	r.Dtype, r.Redop, r.Root = "", "", nil
	return r.Key()
}

// Name tells a test from the others of its run, and can be part of a file name: "broadcast.cross.native.auto".
func (t NCCLTest) Name() string {
	m := t.measurements[0]
	return strings.ReplaceAll(strings.Join(slices.Compact([]string{m.Op, m.Scope, m.Engine, m.RequestedAlgorithm()}), "."), " ", "_")
}

// title returns the name of the program of nccl-tests.
func (t NCCLTest) title() string {
	return strings.ReplaceAll(textfmt.SanitizeCell(t.measurements[0].Op), " ", "_") + "_perf"
}

// typical returns the measurement whose settings stand for the test.
func (t NCCLTest) typical() *record.Measurement {
	return t.measurements[max(0, slices.IndexFunc(t.measurements, func(m *record.Measurement) bool { return m.Timed }))]
}

// sizes returns the distinct sizes in ascending order.
func (t NCCLTest) sizes() (sizes []int64) {
	for _, m := range t.measurements {
		sizes = append(sizes, m.Bytes)
	}
	slices.Sort(sizes)
	return slices.Compact(sizes)
}

// timedRows returns the rows in the order of nccl-tests: by type, reduction and root, then by cycle, then by size.
func (t NCCLTest) timedRows() (rows []placementPair) {
	index := map[[3]string]int{}
	var series []map[int][]*record.Measurement // by cycle
	for _, m := range t.measurements {
		redop, root := redopAndRoot(m)
		k := [3]string{m.Dtype, redop, root}
		if _, seen := index[k]; !seen {
			index[k], series = len(series), append(series, map[int][]*record.Measurement{})
		}
		cycle := 0
		if t.options.EachCycle {
			cycle = m.Launch
		}
		series[index[k]][cycle] = append(series[index[k]][cycle], m)
	}
	for _, cycles := range series {
		for _, cycle := range slices.Sorted(maps.Keys(cycles)) {
			rows = append(rows, pairPlacements(cycles[cycle])...)
		}
	}
	return slices.DeleteFunc(rows, func(h placementPair) bool { return !h.timed() })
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
	return texts
}

// iterationStats returns the summary of -I, or nil if it is off or m has no samples.
func (t NCCLTest) iterationStats(m *record.Measurement) *iterationStats {
	if !t.options.PerIteration || m == nil || len(m.Seconds) == 0 {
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
	return cmp.Or(textfmt.SanitizeCell(m.Redop), "none"), root
}

// origin returns the comment that says who measured the test, and how. busbw import reads it.
func (t NCCLTest) origin() string {
	m := t.typical()
	return fmt.Sprintf("# %s: engine %s, algorithm %s, scope %s, link %s, %s, %s; times: %s",
		textfmt.SanitizeCell(m.Source), textfmt.SanitizeCell(m.Engine), textfmt.SanitizeCell(m.RequestedAlgorithm()),
		textfmt.SanitizeCell(m.Scope), textfmt.SanitizeCell(m.Link), textfmt.SanitizeCell(m.Mode),
		groupsText(&m.Result), m.Timing())
}

func (t NCCLTest) writeText(b *bytes.Buffer) {
	m, sizes := t.typical(), t.sizes()
	fmt.Fprintf(b, "# Collective test starting: %s\n", t.title())
	fmt.Fprintf(b, "# nThread 1 nGpus 1 minBytes %d maxBytes %d step: %s "+
		"warmup iters: %d iters: %d agg iters: %d validation: %d graph: %d unalign: %d\n",
		sizes[0], sizes[len(sizes)-1], stepText(sizes), m.Warmup, m.Iterations(), max(m.Aggregate, 1),
		validationIterations(t.measurements), m.GraphLaunches, m.Unalign)
	fmt.Fprintln(b, t.origin())
	fmt.Fprint(b, "#\n# Using devices\n")
	writeDevices(b, m)
	t.writeColumnHeadings(b)
	rows := t.timedRows()
	for _, h := range rows {
		m := h.either()
		redop, root := redopAndRoot(m)
		fmt.Fprintf(b, "%12d  %12d  %8s  %6s  %6s", m.Bytes, m.Count, textfmt.SanitizeCell(m.Dtype), redop, root)
		b.WriteString(placementColumns(h.out) + t.iterationColumns(h.out) + placementColumns(h.in) + t.iterationColumns(h.in))
		if t.options.Timestamps {
			fmt.Fprintf(b, "%21s", timestamp(cmp.Or(h.in, h.out).Ended))
		}
		b.WriteByte('\n')
	}
	if len(rows) > 0 {
		last := rows[len(rows)-1].either()
		if g, ok := last.SlowestGroup(); ok {
			fmt.Fprintf(b, "# split %s: slowest at %s: %s\n", last.SplitRule(), bytesText(&last.Result), last.GroupName(g))
		}
	}
	wrong, meanBusbw := t.totals()
	verdict, mean := "OK", "nan"
	if wrong > 0 {
		verdict = "FAILED"
	}
	if meanBusbw != nil {
		mean = fmt.Sprintf("%.6g", *meanBusbw)
	}
	fmt.Fprintf(b, "# Out of bounds values : %d %s\n# Avg bus bandwidth    : %s \n", wrong, verdict, mean)
	fmt.Fprintf(b, "#\n# Collective test concluded: %s\n#\n", t.title())
	for _, text := range t.failures() {
		fmt.Fprintf(b, "# error: %s\n", text)
	}
	b.WriteByte('\n')
}

func (t NCCLTest) writeColumnHeadings(b *bytes.Buffer) {
	timeLabel := "time"
	if hasCPUTime(t.typical()) {
		timeLabel = "cputime"
	}
	places := "                   out-of-place                       in-place          "
	names := fmt.Sprintf(placementFormat, timeLabel, "algbw", "busbw", "#wrong")
	units := fmt.Sprintf(placementFormat, "(us)", "(GB/s)", "(GB/s)", "")
	if t.options.PerIteration {
		places = "                      out-of-place (+ per-iteration)                                in-place (+ per-iteration)"
		names += fmt.Sprintf(iterationFormat, "i_min", "i_max", "i_p99", "i_cv%")
		units += fmt.Sprintf(iterationFormat, "(us)", "(us)", "(us)", "(%)")
	}
	stampName, stampUnit := "", ""
	if t.options.Timestamps {
		stampName, stampUnit = fmt.Sprintf("%19s", "timestamp"), "  %Y-%m-%d %H:%M:%S"
	}
	const heads = "# %10s  %12s  %8s  %6s  %6s%s%[6]s %s\n"
	fmt.Fprintf(b, "#\n#%43s%s\n", "", places)
	fmt.Fprintf(b, heads, "size", "count", "type", "redop", "root", names, stampName)
	fmt.Fprintf(b, heads, "(B)", "(elements)", "", "", "", units, stampUnit)
}

// Formats of the columns of one placement, and of those that -I adds.
const (
	placementFormat = "  %7s  %6s  %6s  %6s"
	iterationFormat = "  %7s  %7s  %7s  %7s"
)

// iterationColumns formats the columns of -I, or returns "" without it.
func (t NCCLTest) iterationColumns(m *record.Measurement) string {
	switch s := t.iterationStats(m); {
	case s != nil:
		return fmt.Sprintf(iterationFormat, fitWidth(s.Min, 7), fitWidth(s.Max, 7), fitWidth(s.P99, 7), fitWidth(s.CV, 7))
	case t.options.PerIteration:
		return fmt.Sprintf(iterationFormat, "N/A", "N/A", "N/A", "N/A")
	}
	return ""
}

// pairPlacements joins the out-of-place and in-place measurements of each size, sorted by size. A second
// measurement of the same size and placement gets its own row: auto may choose differently in each launch.
func pairPlacements(measurements []*record.Measurement) []placementPair {
	var rows []placementPair
	at := map[int64]int{}
	for _, m := range measurements {
		i, ok := at[m.Bytes]
		if !ok || m.InPlace && rows[i].in != nil || !m.InPlace && rows[i].out != nil {
			i = len(rows)
			at[m.Bytes] = i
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
		if op, err := collectives.ParseOp(r.Op); err != nil || !op.HasInPlace() || len(r.Seconds) == 0 || r.Stated != nil {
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
	if h.out != nil {
		return h.out
	}
	return h.in
}

func (h placementPair) bytes() int64 { return h.either().Bytes }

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
	op, err := collectives.ParseOp(m.Op)
	if err != nil {
		return alg, nil
	}
	factor, many := op.BusFactor(m.Ranks)
	if !many && (op == collectives.Broadcast || op == collectives.Reduce || op == collectives.SendRecv) {
		factor = 1
	}
	return alg, new(*alg * factor)
}

// placementColumns formats the columns time, algbw, busbw and #wrong.
func placementColumns(m *record.Measurement) string {
	us, alg, bus, wrong := "N/A", "N/A", "N/A", "N/A"
	if m != nil && m.Timed {
		us = fitWidth(m.Stats.Median*1e6, 7)
		if hasCPUTime(m) {
			us = fitWidth(*m.CPUSeconds*1e6, 7)
		}
		a, b := ncclBandwidths(m)
		if a != nil {
			alg = fitWidth(*a, 6)
		}
		if b != nil {
			bus = fitWidth(*b, 6)
		}
		if m.Wrong != nil {
			wrong = fmt.Sprintf("%.6g", float64(*m.Wrong))
		}
	}
	return fmt.Sprintf(placementFormat, us, alg, bus, wrong)
}

// fitWidth formats v with as many decimals as fit the width, at most 2. It uses an exponent if the integer part
// does not fit.
func fitWidth(v float64, width int) string {
	for decimals := 2; decimals >= 0; decimals-- {
		if s := strconv.FormatFloat(v, 'f', decimals, 64); len(s) <= width {
			return s
		}
	}
	return strconv.FormatFloat(v, 'e', 1, 64)
}

// stepText returns the step between sizes as the banner prints it. For a single size, nccl-tests prints its default
// of 1 MiB.
func stepText(sizes []int64) string {
	if len(sizes) < 2 || sizes[0] < 1 {
		return "1048576(bytes)"
	}
	a, b := sizes[0], sizes[1]
	if len(sizes) > 2 && sizes[2]-b == b-a {
		return fmt.Sprintf("%d(bytes)", b-a)
	}
	return fmt.Sprintf("%d(factor)", b/a)
}

// validationIterations returns the value of "validation" in the banner.
func validationIterations(measurements []*record.Measurement) int {
	for _, m := range measurements {
		if m.Wrong != nil {
			return 1
		}
	}
	return 0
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

// writeDevices lists the ranks in the layout that parsers expect. Records have no process id or bus address. So the
// line has no "Pid", as in nccl-tests 1, and the brackets hold the memory type. The line ends with the GPU model, if
// known.
func writeDevices(b *bytes.Buffer, m *record.Measurement) {
	for _, d := range devicesOf(m) {
		fmt.Fprintf(b, "#  Rank %2d Group %2d on %10s device %2d [%s] %s\n", d.Rank, d.Group, d.Host, d.Device, d.Memory, d.Model)
	}
	if m.TotalRanks() > maxDevices {
		b.WriteString("#  ...\n")
	}
}

// shortHost cuts a host name at its first dot, as nccl-tests does. IP addresses stay whole. Spaces are replaced,
// because parsers split at them.
func shortHost(host string) string {
	host = strings.ReplaceAll(textfmt.SanitizeCell(host), " ", "_")
	if net.ParseIP(host) == nil {
		host, _, _ = strings.Cut(host, ".")
	}
	if host == "" {
		return "unknown"
	}
	return host
}

// bytesText returns the size in bytes, as nccl-tests prints it.
func bytesText(r *record.Result) string {
	if !r.HasSize() {
		return "an unknown size"
	}
	return fmt.Sprintf("%d B", r.Bytes)
}

// groupsText returns, for example, "2 x 4 ranks".
func groupsText(r *record.Result) string {
	if r.Ranks == 0 {
		return "ranks unknown"
	}
	if r.HasUnequalGroups() {
		return fmt.Sprintf("%d groups of %s", r.Groups, r.GroupSizeText())
	}
	return fmt.Sprintf("%d x %d ranks", max(r.Groups, 1), r.Ranks)
}
