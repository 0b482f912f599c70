package conclusion

import (
	"fmt"
	"slices"
	"strings"

	"busbw/rdma/naming"
	"busbw/reports/record"
	"busbw/reports/sliceutil"
	"busbw/reports/textfmt"
)

// CheckMinimum requires every operation to reach minimum GB/s in every scope, with its best size and algorithm. It
// compares the busbw, or the payload rate of link tests. The outcome goes into the speed line, where source names
// the threshold.
func (c *Conclusion) CheckMinimum(results []record.Result, minimum float64, source string) (missed bool) {
	type place struct{ op, scope, engine, hosts, unit string }
	best := map[place]float64{}
	var order []place
	measurements := record.Measurements(results)
	for i := range measurements {
		m := &measurements[i]
		rate, ok := m.Busbw()
		if m.LinkTest() && strings.HasSuffix(m.Op, naming.Bandwidth) {
			rate, ok = m.Algbw()
		}
		if !ok || m.IsPrediction() {
			continue
		}
		p := place{m.Op, m.Scope, m.Engine, "", joinWords("GB/s", perText(m))}
		if m.LinkTest() {
			p.hosts = strings.Join(m.Hosts, " - ")
		}
		if _, had := best[p]; !had {
			order = append(order, p)
		}
		best[p] = max(best[p], rate)
	}
	below, worst := 0, place{}
	for _, p := range order {
		if best[p] >= minimum {
			continue
		}
		below++
		if below == 1 || best[p] < best[worst] {
			worst = p
		}
	}
	switch {
	case len(order) == 0:
		return false
	case below == 0:
		c.Speed += fmt.Sprintf("; meets %s %s GB/s", source, textfmt.PreciseRate(minimum))
		return false
	}
	where := textfmt.SanitizeCell(worst.scope)
	if worst.hosts != "" {
		where = textfmt.SanitizeCell(worst.hosts)
	}
	want, got := textfmt.Distinct(minimum, best[worst])
	text := fmt.Sprintf("MISSED %s %s GB/s: %s reaches %s %s, %s less",
		source, want, joinWords(textfmt.SanitizeCell(worst.op), where), got, worst.unit, textfmt.Percent(1-best[worst]/minimum))
	if below > 1 {
		text += fmt.Sprintf("; %d of %d are below it", below, len(order))
	}
	c.Speed, c.Found = text, true
	c.Fail(fmt.Sprintf("below %s %s GB/s", source, want))
	return true
}

// CheckStoredMinimum judges each run by the --min that its results record.
func CheckStoredMinimum(c *Conclusion, results []record.Result) {
	for _, run := range runsWithMinimum(results) {
		c.CheckMinimum(run, run[len(run)-1].Minimum, "--min")
	}
}

// runsWithMinimum returns the results of each run whose latest part had a --min.
func runsWithMinimum(results []record.Result) (runs [][]record.Result) {
	var ids []string
	for i := range results {
		if results[i].Minimum > 0 {
			ids = textfmt.AppendUnique(ids, results[i].Run)
		}
	}
	for _, id := range ids {
		run := slices.DeleteFunc(slices.Clone(results), func(r record.Result) bool { return r.Run != id })
		if run[len(run)-1].Minimum > 0 {
			runs = append(runs, run)
		}
	}
	return runs
}

// CheckProfile adds to the speed line whether the limits of a profile are met. found has one finding per limit.
func (c *Conclusion) CheckProfile(profile string, found []record.Finding) (missed bool) {
	judged := sliceutil.Count(found, func(f record.Finding) bool { return f.Verdict != record.Unknown })
	below := sliceutil.Filter(found, func(f record.Finding) bool { return f.Verdict == record.Fail })
	warned := sliceutil.Filter(found, func(f record.Finding) bool { return f.Verdict == record.Warn })
	text := "meets all limits of profile " + textfmt.SanitizeCell(profile) + " for these tests and sizes"
	switch {
	case judged == 0:
		text = "no limit of profile " + textfmt.SanitizeCell(profile) + " could be checked"
	case len(below) == 0 && len(warned) > 0:
		text = fmt.Sprintf("profile %s gives %s: %s", textfmt.SanitizeCell(profile), textfmt.Count(len(warned), "warning"),
			describeFinding(&warned[0]))
		if c.OK() && warned[0].Remedy != "" {
			c.Next = warned[0].Remedy
		}
	case len(below) > 0:
		f := below[0]
		text = fmt.Sprintf("MISSED profile %s: %s, expected %s",
			textfmt.SanitizeCell(profile), describeFinding(&f), textfmt.SanitizeText(f.ShortWant()))
		if n := len(below); n > 1 {
			text += fmt.Sprintf("; %d of %d limits are missed", n, judged)
		}
		c.Found = true
		c.Fail("misses a limit of profile " + textfmt.SanitizeCell(profile))
	}
	c.Speed = strings.TrimPrefix(c.Speed+"; "+text, "; ")
	return len(below) > 0
}
