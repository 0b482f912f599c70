package conclusion

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/stats/straggler"
)

// fromLinkTests summarizes link tests: the bandwidth at the largest size, the latency at the smallest, and any
// straggler. It also returns why they fail, or "".
func fromLinkTests(measurements []record.Measurement) (c Conclusion, failure string) {
	c.Verdict = record.Pass
	c.Propose(StepGoOn, nextRun)
	var parts []string
	for _, kind := range []string{naming.Bandwidth, naming.Latency} {
		tests := selectLinkTests(measurements, kind)
		if len(tests) == 0 {
			continue
		}
		values := sliceutil.Map(tests, func(m *record.Measurement) float64 { return m.Stats.Median })
		median, slowest := stats.Median(values), tests[len(tests)-1]
		format := func(seconds float64) string {
			if kind == naming.Latency {
				return textfmt.Time(seconds)
			}
			return textfmt.PreciseRate(float64(tests[0].Bytes)/seconds/1e9) + " GB/s"
		}
		text := fmt.Sprintf("%s %s: %s", textfmt.SanitizeCell(tests[0].Op), tests[0].SizeText(), format(median))
		if len(tests) > 1 {
			text += fmt.Sprintf(" (median of %d pairs), slowest %s", len(tests), format(slowest.Stats.Median))
		}
		parts = append(parts, text)
		if kind == naming.Bandwidth {
			if l := slowest.Ceiling(); l.GBps > 0 {
				share := float64(tests[0].Bytes) / median / 1e9 / l.GBps
				c.Limit = fmt.Sprintf("%s: %s reached", l, textfmt.Percent(share))
			}
			var suspect bool
			c.Behind, suspect = findSlowLink(tests, median, format)
			if suspect {
				c.Slow = true
				c.Propose(StepStraggler, NextPairs)
			}
		}
	}
	c.Speed = strings.Join(parts, "; ")
	if slices.ContainsFunc(measurements, func(m record.Measurement) bool { return m.Wrong != nil }) { // only in GPU memory
		var v validation
		v.add(measurements)
		failure = c.setValidation(&v)
	}
	if failure != "" {
		c.Propose(StepWrongData, NextCheck)
	}
	return c, failure
}

// selectLinkTests returns the tests of the first operation of a kind, fastest first. It selects the largest size
// for bandwidth and the smallest for latency.
func selectLinkTests(measurements []record.Measurement, kind string) (tests []*record.Measurement) {
	for i := range measurements {
		m := &measurements[i]
		if !m.Timed || m.Stats.Median <= 0 || !strings.HasSuffix(m.Op, kind) || len(tests) > 0 && m.Op != tests[0].Op {
			continue
		}
		if len(tests) > 0 && m.Bytes != tests[0].Bytes {
			if (m.Bytes > tests[0].Bytes) != (kind == naming.Bandwidth) {
				continue
			}
			tests = nil
		}
		tests = append(tests, m)
	}
	slices.SortStableFunc(tests, func(a, b *record.Measurement) int { return cmp.Compare(a.Stats.Median, b.Stats.Median) })
	return tests
}

// findSlowLink names the node that is in all slow pairs and in no healthy one, or else the slowest pair. Noisy
// results flag nothing. suspect reports whether pair tests are advisable.
func findSlowLink(tests []*record.Measurement, median float64, format func(float64) string) (text string, suspect bool) {
	if len(tests) < 3 {
		return "", false
	}
	slow, good := map[string]int{}, map[string]bool{}
	var slowest *record.Measurement
	n, noisy := 0, 0
	for _, m := range tests {
		switch {
		case !straggler.LinkTime.Slow(m.Stats.Median, median):
			for _, h := range m.Hosts {
				good[h] = true
			}
		case m.MarkedNoisy():
			noisy++
		default:
			for _, h := range m.Hosts {
				slow[h]++
			}
			slowest = m
			n++
		}
	}
	if n == 0 && noisy > 0 {
		return "unknown: the results of the slow pairs are noisy", true
	}
	if n == 0 {
		return fmt.Sprintf("no straggler: all pairs are within %.0f %% of the median", 100*straggler.LinkTime.Margin()), false
	}
	for _, h := range slowest.Hosts {
		if n > 1 && slow[h] == n && !good[h] {
			return fmt.Sprintf("straggler %s: all of its %d pairs are slow, slowest %s",
				textfmt.SanitizeNode(h), n, format(slowest.Stats.Median)), true
		}
	}
	return fmt.Sprintf("slow pair %s: %s, median %s",
		textfmt.SanitizeNode(strings.Join(slowest.Hosts, " - ")), format(slowest.Stats.Median), format(median)), true
}
