package conclusion

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// The speed line of a workload lists cases until they have this share of the time, or are this many.
const (
	listedTimeShare = 0.9
	maxListedCases  = 5
)

// setWorkload describes one run of --workload by where its time goes.
func (c *Conclusion) setWorkload(measurements []record.Measurement) {
	isOfRun := func(m record.Measurement) bool {
		return m.Logged != nil && m.Verb == record.RunVerb && m.Run == measurements[0].Run
	}
	if len(measurements) == 0 || !sliceutil.All(measurements, isOfRun) {
		return
	}
	if speed := LargestTimes(measurements); speed != "" {
		c.Speed, c.Title = speed, SpeedLines(speed)[0]
	}
	c.AddUnjudged(CoverageOf(measurements).Text())
}

func timedCalls(measurements []record.Measurement) []*record.Measurement {
	return sliceutil.Filter(sliceutil.Pointers(measurements), func(m *record.Measurement) bool {
		return m.Logged != nil && m.Timed && m.Stats.Median > 0 && !m.HasWrongData()
	})
}

// LargestTimes names the cases of a workload that take most of the sum of calls × time, or returns "".
func LargestTimes(measurements []record.Measurement) string {
	seconds := func(m *record.Measurement) float64 { return float64(m.Logged.Calls) * m.Stats.Median }
	timed := timedCalls(measurements)
	if len(timed) == 0 {
		return ""
	}
	slices.SortStableFunc(timed, func(a, b *record.Measurement) int { return cmp.Compare(seconds(b), seconds(a)) })
	total, listed := sliceutil.Sum(sliceutil.Map(timed, seconds)), 0.0
	var parts []string
	for i, m := range timed {
		if i == maxListedCases || listed >= listedTimeShare*total {
			parts = append(parts, textfmt.Percent(1-listed/total)+": "+textfmt.Count(len(timed)-i, "other case"))
			break
		}
		share := textfmt.Percent(seconds(m) / total)
		if i == 0 {
			share += " of the logged collectives' " + textfmt.Time(total)
		}
		parts = append(parts, fmt.Sprintf("%s: %s %s of %s, %s, %d × %s", share, textfmt.SanitizeCell(m.Op), textfmt.SanitizeCell(m.Dtype),
			m.SizeText(), record.ShapeText(m.Ranks, m.NodesPerGroup()), m.Logged.Calls, textfmt.Time(m.Stats.Median)))
		listed += seconds(m)
	}
	return strings.Join(parts, "; ")
}

// Coverage holds the shares of a job's logged bytes that were not measured, each from 0 to 1.
type Coverage struct {
	Send  float64 `json:"send"`
	Once  float64 `json:"once"`  // cases with a single call
	Other float64 `json:"other"` // skipped or failed
}

// CoverageOf returns what the measurements of one setting of a workload leave out.
func CoverageOf(measurements []record.Measurement) (c Coverage) {
	const rounding = 1e-12
	measured := 0.0
	for _, m := range timedCalls(measurements) {
		measured += m.Logged.Share
		c.Send, c.Once = m.Logged.SendShare, m.Logged.OnceShare
	}
	if other := 1 - measured - c.Send - c.Once; other > rounding {
		c.Other = other
	}
	return c
}

// Text says which share was not measured, and why. It returns "" if all was.
func (c Coverage) Text() string {
	var parts []string
	add := func(share float64, what string) {
		if share > 0 {
			parts = append(parts, textfmt.Percent(share)+" "+what)
		}
	}
	add(c.Send, "in Send and Recv")
	add(c.Once, "in calls that occur once")
	add(c.Other, "in cases without a result")
	if parts == nil {
		return ""
	}
	return fmt.Sprintf("%s of the logged bytes were not measured (%s)", textfmt.Percent(c.Send+c.Once+c.Other), strings.Join(parts, ", "))
}
