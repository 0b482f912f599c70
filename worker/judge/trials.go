package judge

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Trial is one row of a handwritten table of settings and their measured bandwidth.
type Trial struct {
	Name     string            // "r1"; may be empty
	Settings map[string]string // by name; "" means unset
	GBps     float64
	Wrong    string  // the cell that reports failed validation ("FAILED", "4096"), if any
	LineRate float64 // line rate of the one port that was used, GB/s; 0 if unknown
	Line     string  // the input line, shortened
}

// trialTolerance is the relative difference up to which two trials count as equal. A table with one value per trial
// has no estimate of its noise.
const trialTolerance = 0.05

// Trials judges a table of trials. A change in bandwidth is attributed to a setting only if two consecutive trials
// differ in nothing else. A trial that failed validation or exceeds the line rate is invalid.
func Trials(ts []Trial, from Origin, node string) (out []record.Finding) {
	var valid []Trial
	for i, t := range ts {
		f := record.Finding{ID: findingid.Settings, Node: node, Subject: t.label(i), Verdict: record.Fail,
			Evidence: []record.Evidence{from.evidence("", t.Line)},
			Remedy:   "do not use these settings; choose among trials that passed validation"}
		above := t.LineRate > 0 && t.GBps > 1.02*t.LineRate
		switch {
		case t.Wrong != "":
			f.Got = fmt.Sprintf("validation failed (%s), so %s GB/s is invalid", t.Wrong, formatNumber(t.GBps))
			if above {
				f.Got += fmt.Sprintf("; it is also %.2f times the port's line rate", t.GBps/t.LineRate)
			}
		case above:
			f.Got = fmt.Sprintf("%s GB/s is %.2f times the port's line rate (%s GB/s): data was lost or took another path",
				formatNumber(t.GBps), t.GBps/t.LineRate, formatNumber(t.LineRate))
			f.Remedy = "enable validation (-c 1) and check which path the data took"
		default:
			valid = append(valid, ts[i])
			continue
		}
		out = append(out, f)
	}
	for i := 1; i < len(valid); i++ {
		out = append(out, compareTrials(valid[i-1], valid[i], from, node))
	}
	return out
}

func (t Trial) label(i int) string {
	if t.Name != "" {
		return t.Name
	}
	var s []string
	for _, k := range slices.Sorted(maps.Keys(t.Settings)) {
		s = append(s, k+"="+cmp.Or(t.Settings[k], "(unset)"))
	}
	if s == nil {
		return fmt.Sprintf("trial %d", i+1)
	}
	return joinNames(s)
}

// compareTrials compares two consecutive trials.
func compareTrials(a, b Trial, from Origin, node string) record.Finding {
	var changed []string
	for _, k := range slices.Sorted(maps.Keys(a.Settings)) {
		if v, ok := b.Settings[k]; ok && v != a.Settings[k] {
			changed = append(changed, fmt.Sprintf("%s %s → %s", k, cmp.Or(a.Settings[k], "(unset)"), cmp.Or(v, "(unset)")))
		}
	}
	f := record.Finding{ID: findingid.Settings, Node: node, Subject: a.label(0) + " → " + b.label(0),
		Verdict: record.Pass, Evidence: []record.Evidence{from.evidence("", a.Line), from.evidence("", b.Line)}}
	what := strings.Join(changed, ", ")
	rates := fmt.Sprintf("%s → %s GB/s", formatNumber(a.GBps), formatNumber(b.GBps))
	ratio := b.GBps / a.GBps
	switch {
	case len(changed) == 0:
		f.Got = rates + ": no listed setting changed"
		if math.Abs(ratio-1) > trialTolerance {
			f.Verdict = record.Unknown
			f.Got += ", but the bandwidth did"
		}
	case math.Abs(ratio-1) <= trialTolerance && len(changed) == 1:
		f.Got = fmt.Sprintf("%s: no difference (%s)", rates, what)
	case math.Abs(ratio-1) <= trialTolerance:
		f.Got = fmt.Sprintf("%s: no difference, though %d settings changed (%s)", rates, len(changed), what)
	case len(changed) == 1:
		f.Got = fmt.Sprintf("%s, %s: the only change is %s", rates, formatRatio(ratio), what)
	default:
		f.Verdict = record.Unknown
		f.Got = fmt.Sprintf("%s, %s: %d settings changed at once, so the cause is unknown: %s", rates,
			formatRatio(ratio), len(changed), what)
		f.Remedy = "change one setting at a time"
	}
	return f
}

func formatRatio(ratio float64) string {
	if ratio >= 1.5 || ratio <= 0.67 {
		return fmt.Sprintf("%.1f times", ratio)
	}
	return fmt.Sprintf("%+.0f %%", 100*(ratio-1))
}
