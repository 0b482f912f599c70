package nccltests

import (
	"math"
	"slices"
	"sort"

	"busbw/reports/base/sliceutil"
)

// runRows is the part of a block that belongs to one run.
type runRows struct {
	rows       []row
	devices    []device
	validation *validation
	average    *average
	period     int    // rows per sweep if the sweep was repeated (-N); otherwise 0
	label      string // in a table that somebody assembled from several runs
	sequential bool   // it ran before or after the other runs, not at the same time
	splitNote  string // how interleaved rows were assigned
}

// split separates the runs of a block.
func (blk *block) split() []runRows {
	if labels := blk.splitByLabel(); len(labels) > 1 {
		return labels
	}
	n := blk.runs()
	period := blk.period()
	if n == 1 && period == 0 {
		n = blk.maxRepeats()
		if runs := blk.splitSequential(n); runs != nil {
			return runs
		}
	}
	lists := blk.deviceLists()
	n = max(n, len(lists))
	if runs := blk.splitRetries(n, lists); runs != nil {
		return runs
	}
	parts := make([]runRows, n)
	if n == 1 {
		parts[0] = runRows{rows: blk.rows, period: period}
		if len(lists) > 0 {
			parts[0].devices = lists[0]
		}
		parts[0].attachSummary(blk, 0)
		return parts
	}
	for w, rows := range assignRows(blk.rows, n) {
		parts[w].rows = rows
		parts[w].attachSummary(blk, w)
		if len(rows) > 0 {
			parts[w].splitNote = "its rows were separated from those of the other runs by position and bandwidth"
			if len(blk.rows) < n {
				parts[w].splitNote = "the text does not show which run these rows belong to"
			}
		}
	}
	blk.assignDevices(parts, lists)
	return parts
}

func (s *runRows) attachSummary(blk *block, w int) {
	if w < len(blk.validations) {
		s.validation = &blk.validations[w]
	}
	if w < len(blk.averages) {
		s.average = &blk.averages[w]
	}
}

// splitByLabel separates the rows of a table that has a label column before the size.
func (blk *block) splitByLabel() []runRows {
	if blk.layout.labelColumns() == 0 {
		return nil
	}
	var out []runRows
	for _, rows := range sliceutil.GroupBy(blk.rows, func(r row) string { return r.label }) {
		out = append(out, runRows{label: rows[0].label, rows: rows})
	}
	return out
}

// rowKey identifies a row within one sweep.
type rowKey struct {
	size         int64
	dtype, redop string
	root         int64
}

func (r *row) key() rowKey {
	return rowKey{r.size, r.dtype, r.redop, r.root}
}

// cycles returns how often the sweep was run.
func (s *runRows) cycles() int { return countCycles(s.rows, s.period) }

// countCycles returns how often the first sweep is repeated. With -d all, -o all or -r -1, the cycles of the next type,
// reduction or root follow.
func countCycles(rows []row, period int) int {
	if period == 0 {
		return 1
	}
	n := 1
	for n*period < len(rows) && rows[n*period].key() == rows[0].key() {
		n++
	}
	return n
}

// period returns the number of rows after which the sweep repeats (-N), or 0.
func (blk *block) period() int {
	at := slices.IndexFunc(blk.rows, func(r row) bool { return r.size > 0 }) // rows of size 0 repeat within a sweep
	if at < 0 {
		return 0
	}
	period := 1 + slices.IndexFunc(blk.rows[at+1:], func(r row) bool { return r.key() == blk.rows[at].key() })
	if period == 0 || period == 1 && (len(blk.banners) == 0 || blk.banners[0].min != blk.banners[0].max) {
		return 0
	}
	cycles := countCycles(blk.rows, period)
	for i := period; i < len(blk.rows); i++ {
		now, before := blk.rows[i].key(), blk.rows[i-period].key()
		repeats := now == before
		now.size = before.size
		if firstCycle := i/period%cycles == 0; firstCycle && now == before || !firstCycle && !repeats {
			return 0
		}
	}
	return period
}

// maxRepeats returns how often the most frequent row appears, which is the number of interleaved runs. It ignores
// rows of size 0, which repeat within a sweep.
func (blk *block) maxRepeats() int {
	grows := true
	for i := 1; i < len(blk.rows) && grows; i++ {
		grows = blk.rows[i].size > blk.rows[i-1].size
	}
	if grows {
		return 1
	}
	count := map[rowKey]int{}
	repeats := 1
	for i := range blk.rows {
		if r := &blk.rows[i]; r.size > 0 {
			count[r.key()]++
			repeats = max(repeats, count[r.key()])
		}
	}
	if repeats > 64 {
		return 1
	}
	return repeats
}

// deviceLists sorts the device lines into one list per run. Each rank appears once in a list. If several lists lack
// a rank, one that ends with the same process or host gets it.
func (blk *block) deviceLists() [][]device {
	type list struct {
		devices []device
		has     map[int64]bool
	}
	var all []list
	for _, d := range blk.devices {
		best, score := -1, -1
		for i := range all {
			if all[i].has[d.rank] {
				continue
			}
			last := all[i].devices[len(all[i].devices)-1]
			points := 0
			if last.host == d.host {
				points++
			}
			if last.host == d.host && last.pid == d.pid {
				points++
			}
			if points > score {
				best, score = i, points
			}
		}
		if best < 0 {
			if len(all) == 64 {
				continue
			}
			all = append(all, list{has: map[int64]bool{}})
			best = len(all) - 1
		}
		all[best].devices = append(all[best].devices, d)
		all[best].has[d.rank] = true
	}
	var out [][]device
	for _, l := range all {
		sort.SliceStable(l.devices, func(i, j int) bool { return l.devices[i].rank < l.devices[j].rank })
		out = append(out, l.devices)
	}
	return out
}

// splitRetries separates n attempts, of which only the last has rows. It returns nil if they may have run at the same time.
func (blk *block) splitRetries(n int, lists [][]device) []runRows {
	summaries := max(len(blk.averages), len(blk.validations))
	if n < 2 || len(blk.banners) != n || summaries > 1 || blk.maxRepeats() > 1 {
		return nil
	}
	// Runs at the same time would all have rows by the time that one ends, and would each be a single process.
	hasOneTable := summaries == 1 && len(blk.rows) > 0
	isLaunched := len(lists) > 0 && !slices.ContainsFunc(lists, isOneProcess)
	if !hasOneTable && !isLaunched {
		return nil
	}
	runs := make([]runRows, n)
	for w := range runs {
		runs[w].sequential = true
		if len(lists) == n { // otherwise some stopped before their list, and the text does not show which
			runs[w].devices = lists[w]
		}
	}
	last := &runs[n-1]
	if last.rows = blk.rows; len(lists) > 0 && len(blk.rows) > 0 {
		last.devices = lists[len(lists)-1]
	}
	last.attachSummary(blk, 0)
	return runs
}

func isOneProcess(list []device) bool {
	return !slices.ContainsFunc(list, func(d device) bool { return d.pid != list[0].pid || d.host != list[0].host })
}

// splitSequential separates n runs that follow each other without headers, as grep leaves them. It returns nil if
// the rows are interleaved.
func (blk *block) splitSequential(n int) (runs []runRows) {
	if n < 2 || zeroBusbw(blk.rows) {
		return nil
	}
	from := 0
	for i := 1; i <= len(blk.rows) && len(runs) <= n; i++ {
		if i == len(blk.rows) || blk.rows[i-1].size > 0 && blk.rows[i].size <= blk.rows[i-1].size {
			runs, from = append(runs, runRows{rows: blk.rows[from:i], sequential: true}), i
		}
	}
	if len(runs) != n {
		return nil
	}
	if lists := blk.deviceLists(); len(lists) > 0 {
		runs[0].devices = lists[0]
	}
	runs[n-1].attachSummary(blk, 0)
	return runs
}

// assignDevices gives each run the device list with the host that NCCL logged just before the run's summary. Runs
// for which that is ambiguous get no hosts.
func (blk *block) assignDevices(parts []runRows, lists [][]device) {
	taken := map[int]bool{}
	for w := range parts {
		if parts[w].average == nil || parts[w].average.host == "" {
			continue
		}
		found := -1
		for i, l := range lists {
			if !taken[i] && slices.ContainsFunc(l, func(d device) bool { return d.host == parts[w].average.host }) {
				if found >= 0 {
					found = -2
					break
				}
				found = i
			}
		}
		if found >= 0 {
			parts[w].devices, taken[found] = lists[found], true
		}
	}
	// One remaining run and one remaining list belong together.
	var lone []int
	for w := range parts {
		if parts[w].devices == nil {
			lone = append(lone, w)
		}
	}
	if len(lone) == 1 && len(lists) == len(parts) {
		for i := range lists {
			if !taken[i] {
				parts[lone[0]].devices = lists[i]
			}
		}
	}
	if len(lone) > 1 {
		for _, w := range lone { // if all lists are equally long, at least the number of ranks is known
			if n := commonLength(lists); n > 0 {
				parts[w].devices = unknownDevices(n)
			}
		}
	}
}

// commonLength returns the length that all lists have, or 0 if they differ.
func commonLength(lists [][]device) int {
	if len(lists) == 0 || slices.ContainsFunc(lists, func(l []device) bool { return len(l) != len(lists[0]) }) {
		return 0
	}
	return len(lists[0])
}

// unknownDevices returns a list of n ranks without details.
func unknownDevices(n int) []device {
	d := make([]device, n)
	for i := range d {
		d[i].rank, d[i].index, d[i].pid = int64(i), -1, -1
	}
	return d
}

// assignRows separates the rows of n interleaved runs of the same sweep. Runs are numbered in the order of their
// summaries, so a row after the k-th summary belongs to a later run. That places the largest size. Each smaller
// size is then matched to the runs by the order of their bandwidths.
func assignRows(rows []row, n int) [][]row {
	out := make([][]row, n)
	bySize := map[rowKey][]int{}
	var order []rowKey
	for i := range rows {
		k := rows[i].key()
		if bySize[k] == nil {
			order = append(order, k)
		}
		bySize[k] = append(bySize[k], i)
	}
	sort.SliceStable(order, func(a, b int) bool { return order[a].size > order[b].size })
	rate := make([]float64, n) // of each run at the next larger size; 0 if unknown
	for _, k := range order {
		at := bySize[k]
		runs := make([]int, n)
		for w := range runs {
			runs[w] = w
		}
		if len(at) > n { // surplus rows cannot be placed
			at = at[:n]
		}
		var place map[int]int
		if rate[0] == 0 {
			place = byPosition(rows, at, n)
		} else {
			place = byRate(rows, at, runs, rate)
		}
		for i, w := range place {
			out[w] = append(out[w], rows[i])
			if v := speed(&rows[i]); v > 0 {
				rate[w] = v
			}
		}
		if rate[0] == 0 {
			continue
		}
		for w := range rate { // a run without any row so far takes the first run's rate
			if rate[w] == 0 {
				rate[w] = rate[0]
			}
		}
	}
	for w := range out {
		sort.SliceStable(out[w], func(a, b int) bool { return out[w][a].line < out[w][b].line })
	}
	return out
}

// byPosition places the rows of the largest size in order, each in a run whose summary had not been printed yet.
func byPosition(rows []row, at []int, n int) map[int]int {
	place, next := map[int]int{}, 0
	for _, i := range at {
		w := max(next, rows[i].summariesBefore)
		if w >= n {
			break
		}
		place[i] = w
		next = w + 1
	}
	return place
}

// byRate places rows in the runs with the closest rates.
func byRate(rows []row, at, runs []int, rate []float64) map[int]int {
	sorted := slices.Clone(at)
	sort.SliceStable(sorted, func(a, b int) bool { return speed(&rows[sorted[a]]) < speed(&rows[sorted[b]]) })
	ws := slices.Clone(runs)
	sort.SliceStable(ws, func(a, b int) bool { return rate[ws[a]] < rate[ws[b]] })
	place := map[int]int{}
	if len(sorted) == len(ws) {
		for i, r := range sorted {
			place[r] = ws[i]
		}
		return place
	}
	for _, r := range sorted { // fewer rows than runs: take the closest free run
		best := -1
		for i, w := range ws {
			if w < rows[r].summariesBefore {
				continue
			}
			if best < 0 || logDistance(speed(&rows[r]), rate[w]) < logDistance(speed(&rows[r]), rate[ws[best]]) {
				best = i
			}
		}
		if best < 0 {
			continue
		}
		place[r] = ws[best]
		ws = slices.Delete(ws, best, best+1)
	}
	return place
}

func logDistance(a, b float64) float64 { return math.Abs(math.Log((a + 1e-12) / (b + 1e-12))) }

// speed returns size/time of a row, in the units of the table.
func speed(r *row) float64 {
	for _, h := range r.halves {
		if h.time.OK && h.time.Value > 0 {
			return float64(r.size) / h.time.Value
		}
	}
	return 0
}

// nodesPerGroup returns how many hosts each group of a device list spans, or 0 if the groups differ in that.
func nodesPerGroup(list []device) (nodes int) {
	for _, group := range sliceutil.GroupBy(list, func(d device) int64 { return d.group }) {
		hosts := len(sliceutil.GroupBy(group, func(d device) string { return d.host }))
		if nodes != 0 && hosts != nodes || lacksHost(group) {
			return 0
		}
		nodes = hosts
	}
	return nodes
}
