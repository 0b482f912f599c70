package compare

import (
	"fmt"
	"slices"

	"busbw/collectives/schedule"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// wireSlack allows for rounding when a bandwidth is compared with a line rate.
const wireSlack = 1.01

// ratedLimit returns the busbw that r cannot exceed: the line rate, times what its algorithm may legitimately gain.
func ratedLimit(r *Sample, o CompareOptions) (gbps float64, name string) {
	if r.Limit != nil && !r.Limit.Measured() {
		more, _ := r.AllowanceOverLimit()
		if r.Limit.IsLineRate() && record.IsLowerRate(r.LineRate().GBps, r.Limit.GBps) {
			return r.Limit.GBps * more, "bound of an " + record.IdealBoundLabel
		}
		return r.Limit.GBps * more, r.Limit.Name
	}
	more, _ := r.AllowanceOverWire()
	name = "wire"
	if more > 1 {
		name = fmt.Sprintf("wire (times %.2f for the algorithm)", more)
	}
	return o.Wire * more, name
}

// emptyRow returns the row of r's case, without cells.
func emptyRow(r *Sample, apart []string) Row {
	row := Row{Op: r.Op, Scope: r.Scope, Dtype: r.Dtype, Redop: r.Redop, Root: r.Root, InPlace: r.InPlace,
		Bytes: record.UnroundedBytes(r.Result), unsized: !r.HasSize(), shape: r.GroupShape()}
	if r.Split != nil && row.shape == "" {
		row.split = r.SplitRule().String()
	}
	if r.Logged != nil {
		row.calls = float64(r.Logged.Calls)
	}
	for _, d := range apart {
		if row.With == nil {
			row.With = map[string]string{}
		}
		row.With[d] = dimension(r, d)
	}
	return row
}

func newRow(of [][]Sample, apart []string, o CompareOptions) Row {
	var row Row
	if i := slices.IndexFunc(of, func(rs []Sample) bool { return len(rs) > 0 }); i >= 0 {
		row = emptyRow(&of[i][0], apart)
	}
	ranks, hasMedians := -1, false
	for _, rs := range of {
		for i := range rs {
			r := &rs[i]
			row.byBusbw = row.byBusbw || ranks >= 0 && ranks != r.Ranks || averageOnly(r)
			hasMedians = hasMedians || len(r.Seconds) > 1 && r.Average == ""
			ranks = r.Ranks
		}
	}
	for _, rs := range of {
		cell := newCell(rs, row.byBusbw, o)
		cell.hasFewerRanks = hasFewerRanks(rs, of[0])
		if hasMedians { // or the means would only repeat the tests
			cell.means = newMeansCell(rs, row.byBusbw)
		}
		row.Cells = append(row.Cells, cell)
	}
	return row
}

// averageOnly reports whether r was imported with a bandwidth but no times.
func averageOnly(r *Sample) bool {
	return len(r.Seconds) == 0 && r.Error == "" && r.Stated != nil && r.Stated.Busbw != nil && *r.Stated.Busbw > 0
}

// speedAt returns the speed of a launch with median time t: 1/t, or the busbw in GB/s. t is 0 if only a bandwidth
// is known.
func speedAt(r *Sample, t float64, byBusbw bool) (speed float64, ok bool) {
	if !byBusbw {
		return 1 / t, t > 0
	}
	if bus, ok := busbwAt(r, t); ok {
		return bus, true
	}
	if r.Stated != nil && r.Stated.Busbw != nil && *r.Stated.Busbw > 0 {
		return *r.Stated.Busbw, true
	}
	return 0, false
}

// busbwAt returns the busbw of r at time t, in GB/s.
func busbwAt(r *Sample, t float64) (gbps float64, ok bool) {
	op, err := schedule.ParseOp(r.Op)
	if err != nil {
		return 0, false
	}
	return op.Busbw(r.Ranks, r.Bytes, t)
}

// launchID identifies one launch of one run.
type launchID struct {
	run    string
	launch int
}

// newCell merges the records of one case on one side. Speed is 1/time, or busbw if the sides differ in ranks or one
// has only bandwidths.
func newCell(rs []Sample, byBusbw bool, o CompareOptions) (c Cell) {
	of := map[launchID][]*Sample{}
	var order []launchID
	var faults []string
	for i := range rs {
		r := &rs[i]
		l := launchID{r.Run, r.Launch}
		switch {
		case r.Error != "":
			faults = append(faults, r.Error)
		case len(r.Seconds) > 0 && stats.Median(r.Seconds) > 0 || byBusbw && averageOnly(r):
			if of[l] == nil {
				order = append(order, l)
			}
			of[l] = append(of[l], r)
		}
	}
	var times, rates []float64
	byRun := map[string][]float64{}
	var runs []string
	for _, l := range order {
		t := 0.0
		if slices.ContainsFunc(of[l], func(r *Sample) bool { return len(r.Seconds) > 0 }) {
			t = launchTime(of[l], of[l][0].byMean)
		}
		v, ok := speedAt(of[l][0], t, byBusbw)
		if !ok {
			continue
		}
		if t > 0 {
			times = append(times, t)
		}
		if bus, ok := speedAt(of[l][0], t, true); ok {
			rates = append(rates, bus)
		}
		c.speeds, c.launches = append(c.speeds, v), append(c.launches, l)
		if byRun[l.run] == nil {
			runs = append(runs, l.run)
		}
		byRun[l.run] = append(byRun[l.run], v)
	}
	c.Launches, c.Runs = len(c.speeds), len(runs)
	for _, run := range runs {
		c.runMedians = append(c.runMedians, stats.Median(byRun[run]))
	}
	if c.Launches == 0 && len(faults) == 0 {
		for i := range rs {
			if p := rs[i].Predicted; p != nil && *p > 0 {
				if v, ok := speedAt(&rs[i], *p, byBusbw); ok {
					c.Verdict, c.speeds, times = Guessed, append(c.speeds, v), append(times, *p)
				}
				if bus, ok := busbwAt(&rs[i], *p); ok {
					rates = append(rates, bus)
				}
			}
		}
	}
	if len(rates) > 0 {
		c.Busbw = new(stats.Median(rates))
	}
	if s, ok := stats.Describe(times); ok {
		c.Seconds, c.Interval = new(s.Median), s.Interval
		if bus, ok := busbwAt(&rs[0], s.Median); ok {
			c.Busbw = &bus
		}
	}
	c.judgeValidity(rs, faults, o)
	return c
}

// judgeValidity gives the cell of rs a verdict if its data is wrong, or its speed is missing or impossible. faults are the errors of rs.
func (c *Cell) judgeValidity(rs []Sample, faults []string, o CompareOptions) {
	wrong, least := int64(0), false
	for _, r := range rs {
		if r.Wrong != nil {
			wrong += *r.Wrong
			least = least || r.AtLeast && r.HasWrongData()
		}
	}
	switch limit, name := lowestRatedLimit(rs, o); {
	case wrong > 0:
		c.Verdict, c.Why = Wrong, fmt.Sprintf("%d elements have wrong data", wrong)
		if least {
			c.Why = "an unknown number of elements have wrong data"
		}
	case len(c.speeds) == 0 && len(faults) > 0:
		c.Verdict, c.Why = Failed, faults[0]
	case c.Busbw != nil && limit > 0 && *c.Busbw > limit*wireSlack:
		got, most := textfmt.Distinct(*c.Busbw, limit)
		c.Verdict = Beyond
		c.Why = fmt.Sprintf("%s GB/s exceeds the %s GB/s of the %s: check the data and the byte counts", got, most, name)
	case len(faults) > 0:
		c.Why = fmt.Sprintf("%d of %d launches failed: %s", len(faults), len(faults)+c.Launches, faults[0])
	}
}

func lowestRatedLimit(rs []Sample, o CompareOptions) (gbps float64, name string) {
	for i := range rs {
		if g, n := ratedLimit(&rs[i], o); g > 0 && (gbps == 0 || g < gbps) {
			gbps, name = g, n
		}
	}
	return gbps, name
}

func sideInfo(s Input, at int, cases map[string][][]Sample) SideInfo {
	launches, runs := map[launchID]bool{}, map[string]bool{}
	for _, r := range s.Samples {
		launches[launchID{r.Run, r.Launch}], runs[r.Run] = true, true
	}
	info := SideInfo{Label: s.Label, Results: len(s.Samples), Launches: len(launches), Runs: len(runs), Cost: costOf(s.Samples)}
	for _, of := range cases {
		sides := sliceutil.Count(of, func(rs []Sample) bool { return len(rs) > 0 })
		if len(of[at]) > 0 && sides == 1 {
			info.Only++
		}
	}
	return info
}
