package compare

import (
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats/sizerange"
)

// A variable holds for every size, and what wins at one end of the curve can lose badly at the other.
// A tuner file changes only the sizes that were measured.

// minVeryLarge is the size from which a sweep shows the peak bandwidth of a choice. In published results of H100
// nodes, LL reaches 147 GB/s there, and NCCL's own choice 341.
const minVeryLarge = 256 << 20

// changedVariables returns the variables in which a setting on NCCL differs from the baseline.
func changedVariables(baseline, setting []record.Result) []string {
	if len(baseline) == 0 || len(setting) == 0 || !setting[0].OnNCCL() {
		return nil
	}
	return changedSettings(setting[0].Config, baseline[0].Config)
}

func isChoiceVariable(name string) bool { return slices.Contains(choiceVariables, name) }

// unmeasuredRisk names the sizes at which a setting would apply without evidence, or returns "".
func (t *Tuning) unmeasuredRisk() string {
	if t.Workload != nil {
		return "risk: calls that were not logged or not measured can be slower"
	}
	from, to := int64(0), int64(minVeryLarge) // what every table covers
	for _, bands := range sliceutil.Runs(t.Bands, func(a, b Band) bool { return a.Head == b.Head }) {
		if bands = sliceutil.Filter(bands, func(b Band) bool { return b.To > 0 }); bands != nil {
			from, to = max(from, bands[0].From), min(to, bands[len(bands)-1].To)
		}
	}
	var ends []string
	if from > sizerange.MaxSmall {
		ends = append(ends, "below "+textfmt.Size(from))
	}
	if to < minVeryLarge {
		ends = append(ends, "above "+textfmt.Size(to))
	}
	if ends == nil {
		return ""
	}
	return "risk: sizes " + textfmt.And(ends) + " were not measured, and can be much slower"
}

// hasOneSize reports whether all results with data are for the same size.
func hasOneSize(results []record.Result) bool {
	sizes := map[int64]bool{}
	for i := range results {
		if r := &results[i]; r.Bytes > 0 {
			sizes[r.RequestedBytes()] = true
		}
	}
	return len(sizes) == 1
}

// exactRulesRisk returns the risk of a tuner file without any range, or "". A job's messages rarely have a round size.
func exactRulesRisk(rules []tunedRange) string {
	if slices.ContainsFunc(rules, func(r tunedRange) bool { return r.from < r.to }) {
		return ""
	}
	return "risk: each rule matches exactly one byte count, so sweep more sizes around it"
}

// Fallback returns the lines or the tuner file that a was preferred to only for their Risk, or nil.
func (a *Advice) Fallback() *Advice { return a.fallback }

// IsUnusable reports whether the nodes lack the plugin for a tuner file, or their NCCL did not load it.
func (a *Advice) IsUnusable() bool { return a.Outcome == Skipped || a.ignored }

func loadedOwnTuner(r record.Result) bool { return r.Effective[record.NCCLTuner] == ownTuner }
