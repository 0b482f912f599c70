package record

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/stats"
)

// Values of Result.Average: nccl-tests' -a 0 to 3. The time of such a result is the mean of its iterations.
const (
	AverageRank0 = "rank0"
	AverageMean  = "mean"
	AverageMin   = "min"
	AverageMax   = "max"
)

// Averages returns the values of Result.Average, in the order of nccl-tests' -a.
func Averages() []string { return []string{AverageRank0, AverageMean, AverageMin, AverageMax} }

// NCCLTestsProgram returns the name of the program of nccl-tests that measures an operation.
func NCCLTestsProgram(op string) string {
	return strings.ReplaceAll(textfmt.SanitizeCell(op), " ", "_") + "_perf"
}

// Variant identifies the split and the options of nccl-tests that set r apart from a plain measurement:
// "split MOD 8, -G 4". It returns "" if there are none. Results of different variants are different cases.
func (r *Result) Variant() string { return r.describeVariant(r.SplitRule().normal()) }

// VariantText is like Variant, with the split as the user gave it.
func (r *Result) VariantText() string { return r.describeVariant(r.SplitRule()) }

func (r *Result) describeVariant(rule SplitRule) string {
	var parts []string
	if r.Split != nil {
		parts = append(parts, cmp.Or(r.GroupShape(), "split "+rule.String()))
	}
	if r.GraphLaunches != 0 {
		parts = append(parts, fmt.Sprintf("-G %d", r.GraphLaunches))
	}
	if r.Unalign != 0 {
		parts = append(parts, fmt.Sprintf("-u %d", r.Unalign))
	}
	if r.NullStream {
		parts = append(parts, "-y 1")
	}
	if r.Average != "" {
		parts = append(parts, fmt.Sprintf("-a %d", slices.Index(Averages(), r.Average)))
	}
	return strings.Join(parts, ", ")
}

// IsPlain reports whether r has no split and no option of nccl-tests, except for its default -a 1. Such a result says as
// much about a cluster as a log of nccl-tests does.
func (r *Result) IsPlain() bool { return r.VariantBeyondDefaults() == "" }

// VariantBeyondDefaults is Variant without -a 1, which is the default of nccl-tests and which its logs do not show.
func (r *Result) VariantBeyondDefaults() string {
	plain := *r
	if plain.Average == AverageMean {
		plain.Average = ""
	}
	return plain.Variant()
}

// LaunchTime returns the time of one launch in seconds: the median of its iterations, or their mean with -a.
// r must have samples.
func (r *Result) LaunchTime() float64 {
	if r.Average == "" {
		return stats.Median(r.Seconds)
	}
	return sliceutil.Sum(r.Seconds) / float64(len(r.Seconds))
}

// averageTiming describes the time of a result that was measured with -a.
func (r *Result) averageTiming() string {
	switch r.Average {
	case AverageRank0:
		return "mean of rank 0"
	case AverageMin:
		return "mean of the fastest rank"
	case AverageMax:
		return "mean of the slowest rank"
	}
	return "mean of all ranks"
}
