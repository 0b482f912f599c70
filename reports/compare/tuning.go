package compare

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/textfmt"
)

// Trial is one setting of a sweep, with the records of its launches.
type Trial struct {
	Name    string
	Lines   []string // shell lines that set it; none for the defaults
	Results []record.Result
	Caution string // a risk of using the lines, or ""
}

// Tuning is the result of a sweep: which setting is better at which sizes, and with what confidence. Setting 0 is
// the baseline.
type Tuning struct {
	Settings []Tried  `json:"settings"`
	Margin   float64  `json:"margin"`
	Tests    int      `json:"tests"` // number of tests in Holm's correction
	Bands    []Band   `json:"bands"`
	One      []Choice `json:"one_for_all,omitempty"` // candidates for a single setting, best first
	Advice   *Advice  `json:"advice,omitempty"`      // set by Advise
	Drift    *Drift   `json:"drift,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
	// Incomplete says why the sweep lacks launches. The caller sets it.
	Incomplete string `json:"incomplete,omitempty"`
	wanted     int    // if sizes are pooled for lack of launches, the number that would judge each
	rows       []Row  // by size; cell i is setting i
}

// Tried is a setting and its outcome.
type Tried struct {
	Name     string   `json:"name"`
	Lines    []string `json:"lines,omitempty"`
	Launches int      `json:"launches"`
	Out      string   `json:"out,omitempty"`     // Wrong or Beyond if it is disqualified
	Why      string   `json:"why,omitempty"`     // why it is disqualified or has no result
	Effects  []string `json:"effects,omitempty"` // what the ranks report differently from the baseline
	Inert    bool     `json:"inert,omitempty"`   // the ranks report no difference
	Unheard  []string `json:"unheard,omitempty"` // its variables that NCCL's log never mentions
	opaque   []string // its variables that NCCL read, and whose effect the log need not show
	caution  string   // of its Trial
	failed   bool     // in some case
}

// Band is a range of sizes of one operation in one scope. A launch is scored by the geometric mean of its speed
// over these sizes, relative to the baseline.
type Band struct {
	Head    string   `json:"head"` // the title of its table: operation, type and scope
	From    int64    `json:"from_bytes"`
	To      int64    `json:"to_bytes"`
	Noise   *float64 `json:"noise,omitempty"` // difference between two sets of baseline launches (A/A); 0.03 is 3 %
	Entries []Entry  `json:"entries"`         // the baseline, then the fastest first
	Winner  int      `json:"winner"`          // index of a setting; 0 if none is significantly faster than the baseline
	Tied    []int    `json:"tied,omitempty"`  // settings that are not significantly slower than the winner
	// Inconclusive is true if the band has no winner, and noise hides differences of more than 20 %.
	Inconclusive bool `json:"inconclusive,omitempty"`
	firstRow     Row  // has the operation, type, placement and scope of all its rows
	rows         []Row
}

// Entry is one setting in a band.
type Entry struct {
	Setting  int         `json:"setting"`
	Launches int         `json:"launches"`
	Change   *float64    `json:"change,omitempty"`
	Between  *[2]float64 `json:"change_interval,omitempty"`
	P        *float64    `json:"p,omitempty"`
	Verdict  string      `json:"verdict,omitempty"`
	Channels int         `json:"channels,omitempty"` // the most that the ranks report
	scores   []float64
}

// Choice is a candidate for a single setting at all sizes, with its cost against each band's winner. 0.02 is 2 % of
// the speed.
type Choice struct {
	Setting int     `json:"setting"`
	Mean    float64 `json:"mean_cost"`
	Worst   float64 `json:"worst_cost"`
	Where   string  `json:"worst_where"`
}

// Drift compares the second half of a sweep's launches with the first. It pools all settings, each relative to its
// own median.
type Drift struct {
	Change float64 `json:"change"` // of speed
	P      float64 `json:"p"`
}

// bandEnds are the largest sizes of the latency-bound and the intermediate band. Larger sizes are bandwidth-bound.
var bandEnds = []int64{32 << 10, 4 << 20}

// Bands returns the number of bands that sizes fall into.
func Bands(sizes []int64) int {
	seen := map[int]bool{}
	for _, s := range sizes {
		seen[bandOf(s)] = true
	}
	return len(seen)
}

func bandOf(size int64) int {
	for i, end := range bandEnds {
		if size <= end {
			return i
		}
	}
	return len(bandEnds)
}

// LeastLaunches returns how many launches of each setting are needed for a significant result among the given
// number of tests. With fewer, not even the clearest difference is significant.
func LeastLaunches(tests int) int {
	n := stats.MinSamplesForInterval
	for float64(tests)*2*math.Exp(-stats.LnChoose(2*n, n)) >= significanceLevel {
		n += 2
	}
	return n
}

// Tune judges a sweep. twice holds extra launches of the baseline that measure the noise (an A/A test). margin is
// the smallest change that counts.
func Tune(trials []Trial, twice []record.Result, margin float64) (*Tuning, error) {
	t := &Tuning{Margin: margin}
	var sides []Side
	for _, tr := range trials {
		t.Settings = append(t.Settings, Tried{Name: tr.Name, Lines: tr.Lines, caution: tr.Caution})
		sides = append(sides, Side{tr.Name, tr.Results})
	}
	sides = append(sides, Side{"A/A", twice})
	apart := slices.DeleteFunc(varyingWithinSide(sides), func(d string) bool { return slices.Contains(nodeDimensions, d) })
	cases, order := groupByCase(sides, apart)
	var rows []Row
	for _, k := range order {
		if len(cases[k][0]) > 0 {
			rows = append(rows, newRow(cases[k], apart, CompareOptions{}))
		}
	}
	if len(rows) == 0 {
		return nil, fmt.Errorf("the sweep has no result for %s", trials[0].Name)
	}
	slices.SortStableFunc(rows, compareRows)
	t.rows = rows
	for i := range t.Settings {
		t.inspectSetting(i, rows, cases, order)
		s, why := &t.Settings[i], firstError(trials[i].Results)
		s.failed = why != ""
		if s.Launches == 0 && s.Out == "" {
			s.Why = why
		}
	}
	rangeOf := t.resolution(len(rows))
	for at := 0; at < len(rows); {
		end := at
		for end < len(rows) && rows[end].title() == rows[at].title() && rangeOf(rows[end].Bytes) == rangeOf(rows[at].Bytes) {
			end++
		}
		if b, ok := t.scoreBand(rows[at:end], len(sides)-1); ok {
			for i := range b.Entries {
				b.Entries[i].Channels = b.channels(trials[i].Results)
			}
			t.Bands = append(t.Bands, b)
		}
		at = end
	}
	if t.wanted > 0 && slices.ContainsFunc(t.Bands, func(b Band) bool { return b.From < b.To }) {
		t.Warnings = append(t.Warnings,
			fmt.Sprintf("sizes are pooled into ranges, in which gains and losses can cancel: judging each size takes %d launches",
				t.wanted))
	} else {
		t.wanted = 0
	}
	t.judge()
	t.rankOverall()
	t.findDrift(rows, sides)
	return t, nil
}

// resolution returns a function that is equal for the sizes of one band. A crossover can lie between any two sizes,
// so each is a band of its own, unless the launches are too few for that many tests.
func (t *Tuning) resolution(cases int) func(size int64) int64 {
	launches, need := t.Settings[0].Launches, LeastLaunches(cases*(len(t.Settings)-1))
	if launches >= need {
		return func(size int64) int64 { return size }
	}
	if launches >= stats.MinSamplesForInterval {
		t.wanted = need
	}
	return func(size int64) int64 { return int64(bandOf(size)) }
}

// sizes returns the band's range for display.
func (b *Band) sizes() string {
	if b.From == b.To {
		return textfmt.Size(b.From)
	}
	return textfmt.Size(b.From) + " to " + textfmt.Size(b.To)
}

// where returns the full name of the band.
func (b *Band) where() string { return strings.Join([]string{b.Head, b.sizes()}, ", ") }

// hidden returns the largest change of speed that may have gone unnoticed in the band: its noise, or what the
// interval of a setting without a significant difference contains.
func (b *Band) hidden() (change float64) {
	if b.Noise != nil {
		change = *b.Noise
	}
	for _, e := range b.Entries {
		if e.Verdict == Same {
			change = max(change, reach(*e.Between))
		}
	}
	return change
}

// firstError returns the first error among results, or "".
func firstError(results []record.Result) string {
	for _, r := range results {
		if r.Error != "" {
			return r.Error
		}
	}
	return ""
}

// findDrift tests whether the machine's speed changed during the sweep.
func (t *Tuning) findDrift(rows []Row, sides []Side) {
	type launched struct {
		at    time.Time
		score float64
	}
	var all []launched
	for side := range t.Settings {
		began := map[launchID]time.Time{}
		for _, r := range sides[side].Results {
			l := launchID{r.Run, r.Launch}
			if old, ok := began[l]; !ok || r.Time.Before(old) {
				began[l] = r.Time
			}
		}
		sums, counts := map[launchID]float64{}, map[launchID]int{}
		for i := range rows {
			c := &rows[i].Cells[side]
			if c.invalid() {
				continue
			}
			m := stats.Median(c.speeds)
			for j, l := range c.launches {
				sums[l] += math.Log(c.speeds[j] / m)
				counts[l]++
			}
		}
		for l, n := range counts {
			all = append(all, launched{began[l], math.Exp(sums[l] / float64(n))})
		}
	}
	slices.SortFunc(all, func(a, b launched) int { return a.at.Compare(b.at) })
	half := len(all) / 2
	if half < stats.MinSamplesForInterval {
		return
	}
	var first, second []float64
	for i, l := range all {
		if i < half {
			first = append(first, l.score)
		} else {
			second = append(second, l.score)
		}
	}
	_, p := stats.MannWhitney(second, first)
	t.Drift = &Drift{Change: stats.Median(second)/stats.Median(first) - 1, P: p}
	if p < significanceLevel {
		t.Warnings = append(t.Warnings,
			fmt.Sprintf("the machine changed during the sweep: speed in the second half of the launches is %s (p = %.2g); "+
				"this favors no setting, but increases the noise", changeText(t.Drift.Change), p))
	}
}

// scoreBand scores every setting over the sizes of one band. ok is false if the baseline has no valid measurement
// there. twice is the side of the A/A launches.
func (t *Tuning) scoreBand(rows []Row, twice int) (b Band, ok bool) {
	rows = slices.DeleteFunc(slices.Clone(rows), func(r Row) bool { return r.Cells[0].invalid() })
	if len(rows) == 0 {
		return b, false
	}
	b = Band{firstRow: rows[0], rows: rows, Head: rows[0].title(), From: rows[0].Bytes, To: rows[len(rows)-1].Bytes}
	if rows[0].split != "" {
		b.Head += ", split " + rows[0].split
	}
	for i := range t.Settings {
		e := Entry{Setting: i, Verdict: t.Settings[i].Out}
		for j := range rows {
			if v := rows[j].Cells[i].Verdict; e.Verdict == "" && (v == Failed || rows[j].Cells[i].Launches == 0) {
				e.Verdict = Failed
			}
		}
		if e.Verdict == "" {
			e.scores = scores(rows, i)
			e.Launches = len(e.scores)
		}
		b.Entries = append(b.Entries, e)
	}
	if n, ok := stats.Noise(scores(rows, twice), max(b.Entries[0].Launches, 1)); ok {
		b.Noise = new(n - 1)
	}
	return b, true
}

// scores returns the score of each launch of a side that has every row: the geometric mean of its speeds relative
// to the baseline's medians.
func scores(rows []Row, side int) (out []float64) {
	sums, counts := map[launchID]float64{}, map[launchID]int{}
	var order []launchID
	for i := range rows {
		base := stats.Median(rows[i].Cells[0].speeds)
		c := &rows[i].Cells[side]
		for j, l := range c.launches {
			if counts[l] == 0 {
				order = append(order, l)
			}
			sums[l] += math.Log(c.speeds[j] / base)
			counts[l]++
		}
	}
	for _, l := range order {
		if counts[l] == len(rows) {
			out = append(out, math.Exp(sums[l]/float64(len(rows))))
		}
	}
	return out
}

// judge tests every setting in every band against the baseline, and picks the winners. Holm's correction covers all
// tests of the sweep.
func (t *Tuning) judge() {
	var p []float64
	var at []*Entry
	var floors []float64
	fewest := math.MaxInt
	for i := range t.Bands {
		b := &t.Bands[i]
		base := &b.Entries[0]
		floor := t.Margin
		if b.Noise != nil {
			floor = max(floor, *b.Noise)
		}
		for j := range b.Entries {
			e := &b.Entries[j]
			if len(e.scores) == 0 || len(base.scores) == 0 {
				continue
			}
			e.Change = new(stats.Median(e.scores)/stats.Median(base.scores) - 1)
			if e.Setting == 0 {
				continue
			}
			fewest = min(fewest, len(e.scores), len(base.scores))
			between, ok := stats.RatioInterval(e.scores, base.scores)
			if !ok {
				e.Verdict = TooFew
				continue
			}
			e.Between = &[2]float64{between[0] - 1, between[1] - 1}
			_, q := stats.MannWhitney(e.scores, base.scores)
			p, at, floors = append(p, q), append(at, e), append(floors, floor)
		}
	}
	t.Tests = len(p)
	for i, q := range stats.Holm(p) {
		e := at[i]
		e.P = new(q)
		e.Verdict = verdictFor([2]float64{1 + e.Between[0], 1 + e.Between[1]}, q, floors[i])
		if s := &t.Settings[e.Setting]; s.Inert && s.opaque != nil && (e.Verdict == Faster || e.Verdict == Slower) {
			s.Inert = false
			s.Effects = []string{"NCCL read " + textfmt.SanitizeText(strings.Join(s.opaque, ", ")) + "; only the speed shows the effect"}
		}
	}
	if need := LeastLaunches(max(t.Tests, 1)); t.Tests > 0 && fewest < need {
		t.Warnings = append(t.Warnings,
			fmt.Sprintf("%d tests are too many for %d launches per setting: no difference can be significant; "+
				"use %d launches or fewer settings",
				t.Tests, fewest, need))
	}
	for i := range t.Bands {
		t.pickWinner(&t.Bands[i])
	}
}

// pickWinner sorts a band, baseline first, and finds its winner. A setting without any effect cannot win, because
// its lead is noise. In a tie, fewer channels win, because they take multiprocessors from the job.
func (t *Tuning) pickWinner(b *Band) {
	base := b.Entries[0]
	slices.SortStableFunc(b.Entries, func(x, y Entry) int {
		switch {
		case x.Setting == 0 || y.Setting == 0, x.Change == nil && y.Change == nil:
			return cmp.Compare(x.Setting, y.Setting)
		case x.Change == nil:
			return 1
		case y.Change == nil:
			return -1
		}
		return cmp.Compare(*y.Change, *x.Change)
	})
	best := base
	for _, e := range b.Entries {
		inert := t.Settings[e.Setting].Inert
		if inert && (e.Verdict == Faster || e.Verdict == Slower) {
			t.Warnings = append(t.Warnings, fmt.Sprintf("%s, %s: %s is significantly %s, but the ranks report no effect of it: "+
				"either its effect is not reported, or the noise is larger than the A/A test found",
				b.where(), t.Settings[e.Setting].Name, t.Settings[e.Setting].Name, e.Verdict))
		}
		if best.Setting == 0 && e.Verdict == Faster && !inert {
			best = e
		}
	}
	fastest := best
	for _, e := range b.Entries {
		qualifies := e.Verdict == Faster && !t.Settings[e.Setting].Inert && !e.trails(&fastest, t.Margin)
		if qualifies && isFewer(e.Channels, best.Channels) {
			best = e
		}
	}
	b.Winner = best.Setting
	b.Inconclusive = t.Tests > 0 && b.Winner == 0 && b.hidden() > maxHidden
	for _, e := range b.Entries {
		if e.Setting != best.Setting && len(e.scores) > 0 && !e.trails(&best, 0) {
			b.Tied = append(b.Tied, e.Setting)
		}
	}
}

// trails reports whether an entry is significantly slower than another, by more than the margin.
func (e *Entry) trails(other *Entry, margin float64) bool {
	if min(len(e.scores), len(other.scores)) < stats.MinSamplesForInterval {
		return false
	}
	if _, p := stats.MannWhitney(e.scores, other.scores); p >= significanceLevel {
		return false
	}
	between, ok := stats.RatioInterval(e.scores, other.scores)
	return ok && between[1] < 1/(1+margin)
}

// isFewer compares two channel counts, of which 0 is unknown.
func isFewer(channels, than int) bool { return 0 < channels && channels < than }

// channels returns the most channels that results report in the band, or 0.
func (b *Band) channels(results []record.Result) (most int) {
	for i := range results {
		if r := &results[i]; b.has(r) {
			native, _ := strconv.Atoi(r.Effective["channels"])
			most = max(most, native, loggedChannels(r))
		}
	}
	return most
}

// entry returns the entry of a setting.
func (b *Band) entry(setting int) *Entry {
	return &b.Entries[slices.IndexFunc(b.Entries, func(e Entry) bool { return e.Setting == setting })]
}

// rankOverall ranks the baseline and the settings that are significantly faster in some band by their cost if used
// at all sizes. Other settings are not candidates, whatever their medians. Of those that tie with the cheapest in
// every band, the one with the fewest channels comes first.
func (t *Tuning) rankOverall() {
	for i, s := range t.Settings {
		if s.Out != "" || s.Inert || i > 0 && !slices.ContainsFunc(t.Bands, func(b Band) bool { return b.beatsBaseline(i) }) {
			continue
		}
		c := Choice{Setting: i}
		var sum float64
		complete := true
		for j := range t.Bands {
			b := &t.Bands[j]
			var mine, best float64
			for _, e := range b.Entries {
				if e.Change == nil {
					continue
				}
				if e.Setting == i {
					mine = 1 + *e.Change
				}
				if e.Setting == i || e.Setting == b.Winner {
					best = max(best, 1+*e.Change)
				}
			}
			complete = complete && mine > 0
			if !complete {
				break
			}
			cost := max(0, 1-mine/best)
			sum += math.Log(mine / best)
			if cost >= c.Worst {
				c.Worst, c.Where = cost, b.where()
			}
		}
		if complete && len(t.Bands) > 0 {
			c.Mean = max(0, -math.Expm1(sum/float64(len(t.Bands))))
			t.One = append(t.One, c)
		}
	}
	slices.SortStableFunc(t.One, func(a, b Choice) int { return cmp.Compare(a.Mean, b.Mean) })
	if t.bestSetting() == 0 {
		return
	}
	cheapest := t.One[0].Setting
	for i, c := range t.One {
		trails := func(b Band) bool { return b.entry(c.Setting).trails(b.entry(cheapest), t.Margin) }
		leaner := isFewer(t.totalChannels(c.Setting), t.totalChannels(t.One[0].Setting))
		if c.Setting != 0 && leaner && !slices.ContainsFunc(t.Bands, trails) {
			copy(t.One[1:], t.One[:i])
			t.One[0] = c
		}
	}
}

func (t *Tuning) totalChannels(setting int) (sum int) {
	for i := range t.Bands {
		sum += t.Bands[i].entry(setting).Channels
	}
	return sum
}

// beatsBaseline reports whether a setting is significantly faster than the baseline in this band.
func (b *Band) beatsBaseline(setting int) bool {
	return b.entry(setting).Verdict == Faster
}
