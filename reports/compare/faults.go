package compare

import (
	"cmp"
	"slices"

	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
)

// faultsOf returns why the inputs themselves do not pass, however they compare. As in a report, the error of another program is a
// failure, and one of busbw's own is a gap.
//
// A gate asks only whether the variant is worse, and a directory of earlier results may hold a run that failed long ago. In such a
// baseline, only wrong data counts.
func faultsOf(sides []Input, o CompareOptions) (faults []conclusion.Reason) {
	for side, s := range sides {
		add := func(kind conclusion.Kind, text string) {
			faults = append(faults, conclusion.Reason{Kind: kind, Text: textfmt.Sanitize(s.Label, 100) + ": " + textfmt.Sanitize(text, 200)})
		}
		if i := slices.IndexFunc(s.Samples, hasWrongSummary); i >= 0 {
			add(conclusion.Failure, s.Samples[i].Stated.Crash)
			continue
		}
		if side == 0 && (o.Gated || o.History != nil) {
			continue
		}
		for _, text := range s.LostNodes {
			add(conclusion.Gap, text)
		}
		if !o.Gated {
			if kind, text := earlyEndOf(s.Samples); text != "" {
				add(kind, text)
			}
		} else if text := cancellationOf(s.Samples); text != "" { // the gate itself weighs crashes against the baseline's
			add(conclusion.Gap, text)
		}
	}
	return faults
}

func hasWrongSummary(r Sample) bool { return r.Stated != nil && r.Stated.WrongSummary }

// cancellationOf returns why a log failed without a crash, as at the time limit after a hang, or "".
func cancellationOf(samples []Sample) string {
	i := slices.IndexFunc(samples, func(r Sample) bool { return r.LogFailure() != "" })
	if i < 0 || slices.ContainsFunc(samples, func(r Sample) bool { return crashOf(&r) != "" }) {
		return ""
	}
	return samples[i].LogFailure()
}

// earlyEndOf returns the worst way in which a launch ended early, or "". A log that merely stops is an excerpt.
func earlyEndOf(samples []Sample) (kind conclusion.Kind, text string) {
	if i := slices.IndexFunc(samples, func(r Sample) bool { return r.IsImported() && crashOf(&r) != "" }); i >= 0 {
		return conclusion.Failure, crashOf(&samples[i])
	}
	for _, r := range samples {
		if text := cmp.Or(r.Error, r.LogFailure()); text != "" {
			return conclusion.Gap, text
		}
	}
	for _, u := range runsOf(samples, nil) {
		if u.isIncomplete() {
			return conclusion.Gap, u.shortfallText()
		}
	}
	return "", ""
}
