package compare

import (
	"slices"

	"busbw/reports/record"
	"busbw/reports/sizerange"
	"busbw/reports/sliceutil"
	"busbw/reports/textfmt"
)

// NCCL_ALGO and NCCL_PROTO hold for every size, and what wins at one end of the curve can lose badly at the other.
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

// unmeasuredRisk names the sizes at which a setting forces an algorithm or a protocol without evidence, or returns "".
func (t *Tuning) unmeasuredRisk(setting int) string {
	if !slices.ContainsFunc(t.Settings[setting].changed, isChoiceVariable) {
		return ""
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
	return "risk: sizes " + textfmt.And(ends) + " were not measured, and a forced algorithm or protocol can be much slower there"
}

// Fallback returns the lines that the tuner file was preferred to only for their Risk, or nil. They are the advice
// where no tuner file can be used.
func (a *Advice) Fallback() *Advice { return a.fallback }

// IsUnusable reports whether the nodes lack the plugin for a tuner file, or their NCCL did not load it.
func (a *Advice) IsUnusable() bool { return a.Outcome == Skipped || a.ignored }

func loadedOwnTuner(r record.Result) bool { return r.Effective[record.NCCLTuner] == ownTuner }
