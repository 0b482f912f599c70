package compare

import (
	"strings"
	"testing"

	"busbw/reports/record"
)

func TestNoiseIsNoLargeLoss(t *testing.T) {
	sides := []Side{{"A", launchesAt("a", 1<<20, 1, 2, 9, 10, 11, 12)}, {"B", launchesAt("b", 1<<20, 1, 2, 3, 4, 11, 12)}}
	got := mustCompare(t, sides, CompareOptions{})
	if change, next := *got.Rows[0].Cells[1].Change, got.Conclude().Next; change > largeLoss || next != got.noiseAdvice() {
		t.Errorf("a change of %g leads to %q; want a large loss, and more launches", change, next)
	}
}

func TestALargeLossLeadsToItsCause(t *testing.T) {
	const repeat = "collect"
	takes := func(factor float64) recordEdit { return func(r *record.Result) { r.Seconds[0] *= factor } }
	only := func(bytes int64, placements int, edit recordEdit) recordEdit {
		return func(r *record.Result) {
			if r.Bytes == bytes && (placements == 2 || r.InPlace) {
				edit(r)
			}
		}
	}
	over := func(link string) recordEdit { return func(r *record.Result) { r.Link = link } }
	oneThread := func(r *record.Result) { r.Layout, r.Stated.GPUsPerThread = record.SharedThreads, 8 }
	explained := func(r *record.Result) { r.Stated.Cause, r.Stated.Remedy = "ACS is on", "disable ACS" }
	logOf := func(label string, edits ...recordEdit) Side {
		s := Side{Label: label}
		for bytes, seconds := range map[int64]float64{8: 20e-6, 1 << 30: 8e-3} {
			for _, placement := range []recordEdit{unedited, asInPlace} {
				usual := []recordEdit{asLog, grouped("global", 2, 1, 16), ofBytes(bytes), ofRun(label), over(record.LinkVerbs), placement}
				s.Results = append(s.Results, taking(seconds, append(usual, edits...)...))
			}
		}
		return s
	}
	for name, c := range map[string]struct {
		edits []recordEdit
		want  string // in the next step
	}{
		"just under half":          {[]recordEdit{takes(1.99)}, repeat},
		"half":                     {[]recordEdit{takes(2)}, "busbw pairs"},
		"at one size":              {[]recordEdit{only(1<<30, 2, takes(3))}, "busbw pairs"},
		"an outlier":               {[]recordEdit{only(8, 1, takes(3))}, repeat},
		"a gain":                   {[]recordEdit{takes(0.3)}, repeat},
		"more ranks":               {[]recordEdit{takes(3), grouped("global", 8, 1, 64)}, repeat},
		"a setting":                {[]recordEdit{takes(3), func(r *record.Result) { r.Config["NCCL_PROTO"] = "LL" }}, "NCCL_PROTO of A"},
		"a slower path":            {[]recordEdit{takes(3), over(record.LinkTCP)}, overRDMA},
		"a cause in the log":       {[]recordEdit{takes(3), explained}, "disable ACS"},
		"the layout":               {[]recordEdit{only(8, 2, takes(3)), oneThread}, "-t 1 -g 1"},
		"the layout, at all sizes": {[]recordEdit{takes(3), oneThread}, "-t 1 -g 1"},
	} {
		next := mustCompare(t, []Side{logOf("A"), logOf("B", c.edits...)}, CompareOptions{}).Conclude().Next
		if !strings.Contains(next, c.want) || c.want != repeat && strings.Contains(next, repeat) {
			t.Errorf("%s: the next step is %q, want %q in it", name, next, c.want)
		}
	}
}
