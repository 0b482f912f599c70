package compare

import (
	"cmp"
	"fmt"

	"busbw/collectives/schedule"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// A run is what one test of nccl-tests or one busbw run planned and measured.
type run struct {
	first   *Sample
	results int
	cases   int              // that it has a record of
	largest map[string]int64 // the largest size that it measured, by tableKey
}

// runsOf groups results by run, in their order. apart lists further dimensions that separate cases.
func runsOf(results []Sample, apart []string) (runs []run) {
	for _, of := range sliceutil.GroupBy(sliceutil.Pointers(results), func(r *Sample) string { return r.Run }) {
		one := run{first: of[0], results: len(of), largest: map[string]int64{}}
		cases := map[string]bool{}
		for _, r := range of {
			table := tableKey(r, apart)
			cases[fmt.Sprint(table, r.Bytes)] = true
			if isMeasured(r) {
				one.largest[table] = max(one.largest[table], record.UnroundedBytes(r.Result))
			}
		}
		one.cases = len(cases)
		runs = append(runs, one)
	}
	return runs
}

// isMeasured reports whether r has a speed.
func isMeasured(r *Sample) bool {
	return r.Error == "" && (len(r.Seconds) > 0 && r.Seconds[0] > 0 || averageOnly(r) || r.IsPrediction())
}

// isIncomplete reports whether a run of busbw has fewer results than it planned.
func (u *run) isIncomplete() bool { return u.results < u.first.Planned }

func (u *run) shortfallText() string {
	return fmt.Sprintf("run %s has %d of its %d results", textfmt.SanitizeCell(u.first.Run), u.results, u.first.Planned)
}

// hasAllCases reports whether an incomplete run of busbw ended within a later launch, so that it has each case it planned.
func (u *run) hasAllCases() bool {
	return u.results > u.cases && u.results%u.cases != 0 && u.first.Planned%u.cases == 0
}

// isCut reports whether an imported test did not get to its end.
func (u *run) isCut() bool {
	return u.first.Stated != nil && u.first.Stated.Cut || u.first.IsImported() && u.first.Error != ""
}

// hasPlan reports whether an imported test states the sizes that it should have had.
func (u *run) hasPlan() bool { return u.first.Stated != nil && u.first.Stated.MaxBytes > 0 }

// plansSize reports whether an imported test that fell short should have measured the size of r. A cut test that does not
// state its sizes may have planned any.
func (u *run) plansSize(r *Sample) bool {
	if !u.hasPlan() {
		return u.isCut()
	}
	size := r.RequestedBytes()
	planned, ok := u.plannedFrom(size)
	return ok && planned-size < rounding(r)
}

// plansMoreThan reports whether an imported test should have gone on after a size.
func (u *run) plansMoreThan(size int64) bool {
	if !u.hasPlan() {
		return false
	}
	_, ok := u.plannedFrom(size + rounding(u.first))
	return ok
}

// plannedFrom returns the smallest planned size that is at least size. If the step is unknown, any size in the range counts.
func (u *run) plannedFrom(size int64) (planned int64, ok bool) {
	s := u.first.Stated
	planned = s.MinBytes
	switch {
	case size > s.MaxBytes:
		return 0, false
	case size <= planned:
	case s.StepFactor > 1 && planned > 0:
		for planned < size && planned <= s.MaxBytes/s.StepFactor {
			planned *= s.StepFactor
		}
	case s.StepBytes > 0:
		planned += (size - planned + s.StepBytes - 1) / s.StepBytes * s.StepBytes
	default:
		planned = size
	}
	return planned, size <= planned && planned <= s.MaxBytes
}

// rounding returns the multiple to which nccl-tests rounds the size of r down: an element, or 16 bytes for each block.
func rounding(r *Sample) int64 {
	if op, err := schedule.ParseOp(r.Op); err == nil && op.Blocked() {
		return 16 * int64(max(r.Ranks, 1))
	}
	return max(r.Bytes/max(r.Count, 1), 1)
}

// endText says how a run ended early, to follow the name of its side. It returns "" unless that is certain.
// sideFailed is true if any launch of that side crashed or had wrong data.
func (u *run) endText(sideFailed bool) string {
	if failure := cmp.Or(u.first.LogFailure(), u.first.Error); failure != "" && u.first.IsImported() {
		if !sideFailed { // as at a time limit
			return "ended early: " + textfmt.Sanitize(failure, 200)
		}
		return "failed: " + textfmt.Sanitize(failure, 200)
	}
	if u.isIncomplete() {
		return "is incomplete: " + u.shortfallText()
	}
	largest := int64(0)
	for _, size := range u.largest {
		largest = max(largest, size)
	}
	if u.isCut() && u.plansMoreThan(largest) {
		return "is cut off: a test ends after " + textfmt.Size(largest) + ", without its summary"
	}
	return ""
}
