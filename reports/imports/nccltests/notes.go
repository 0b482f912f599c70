package nccltests

import (
	"fmt"
	"math"

	"busbw/reports/base/textfmt"
	"busbw/reports/imports/parser"
	"busbw/reports/imports/token"
	"busbw/reports/stats/curve"
)

// The errors that printing causes: rows have two decimals, and the average six digits.
const (
	rowRounding     = 0.006 // GB/s
	averageRounding = 1e-4  // relative
)

// addNotes notes what is doubtful or remarkable in the numbers of a run.
func (w *testRun) addNotes(run *runRows, c *inference) {
	if n := run.cycles(); n > 1 {
		w.Notef("the sweep was run %d times (-N); each repetition counts as a launch", n)
	}
	if c.unit > 1 && w.Rows > 0 {
		w.Notef("times are in ms, as in the layout of 2017")
	}
	if c.scaledAlg && w.Op != hypercube {
		w.Notef("algbw already includes the bus factor, as for all_gather in the layout of 2019; busbw agrees with size and time")
	}
	if c.badAlgbw != nil {
		w.Notef("row of %s, line %d: algbw is not size/time; the row is damaged or has another unit",
			textfmt.Size(c.badAlgbw.size), c.badAlgbw.line)
	}
	if c.conflicting != nil {
		w.Notef("row of %s, line %d: busbw/algbw differs from the other rows; they may come from different runs",
			textfmt.Size(c.conflicting.size), c.conflicting.line)
	}
	zero, na := 0, 0
	for i := range run.rows {
		if run.rows[i].size == 0 {
			zero++
		}
		for h := range run.rows[i].halves {
			if x := &run.rows[i].halves[h]; x.present && !x.time.OK {
				na++
			}
		}
	}
	if zero > 0 {
		w.Notef("%d row%s of size 0: kept, but an empty launch measures neither latency nor bandwidth", zero, textfmt.Plural(zero))
	}
	if na > 0 {
		w.Notef("%d measurements have no time (N/A, nan) and were skipped", na)
	}
	w.noteCurve(run)
	if w.Average != nil && w.Computed != nil && run.cycles() <= 1 {
		if d := math.Abs(*w.Average - *w.Computed); d > rowRounding+averageRounding**w.Average {
			mean := fmt.Sprintf("%.4g", *w.Computed)
			if *w.Computed == 0 {
				mean = "all printed as 0.00"
			}
			w.Notef("the printed average %.6g GB/s is not the mean of these rows (%s): rows are missing", *w.Average, mean)
			if w.State == parser.Complete {
				w.State = parser.Partial
			}
		}
	}
	if w.Failed {
		w.Notef("FAILED: wrong data, so the bandwidth is meaningless")
	}
}

// noteCurve describes the irregularities that package curve finds in a run.
func (w *testRun) noteCurve(run *runRows) {
	const maxDips = 3
	sweep := run.sweep()
	if factor, ok := sweep.Warmup(); ok {
		w.Notef("the first size took %.1f times as long as the next, which indicates warm-up", factor)
	}
	if d, ok := sweep.Drop(); ok {
		w.Irregular = fmt.Sprintf("busbw drops by %.0f %% from %s on", 100*(1-d.After/d.Before), textfmt.Size(d.Bytes))
		w.Notef("busbw falls at %s and stays low to the end: at most %.4g GB/s, %.0f %% below the %.4g GB/s reached before: "+
			"large messages take another path, algorithm or protocol, or a buffer or link is congested",
			textfmt.Size(d.Bytes), d.After, 100*(1-d.After/d.Before), d.Before)
	}
	// The conclusion shows only the faster placement.
	for place, name := range []string{curve.OutOfPlace: "out of place", curve.InPlace: "in place"} {
		if other := 1 - place; sweep.MuchSlower(place, other) {
			last := sweep[len(sweep)-1]
			w.Notef("%s is much slower at the largest sizes: %.4g versus %.4g GB/s", name, last.Busbw[place], last.Busbw[other])
		}
	}
	dips := sweep.Dips()
	if len(dips) > 0 && w.Irregular == "" {
		w.Irregular = fmt.Sprintf("busbw dips by %.0f %% at %s, probably at a change of algorithm or protocol",
			100*dips[0].Depth, textfmt.Size(dips[0].Bytes))
	}
	for _, d := range dips[:min(len(dips), maxDips)] {
		both := ""
		if d.Measured[curve.OutOfPlace] && d.Measured[curve.InPlace] {
			both = ", both in place and out of place"
		}
		w.Notef("busbw dips at %s: %.4g GB/s, %.0f %% below the previous size and also below the next%s: probably a "+
			"change of algorithm or protocol; measure in finer steps", textfmt.Size(d.Bytes), d.GBps(), 100*d.Depth, both)
	}
}

// sweep returns the rows that have a size, or nil unless they are a single sweep of one type and reduction.
func (run *runRows) sweep() curve.Sweep {
	sweep := make(curve.Sweep, 0, len(run.rows))
	var previous *row
	for i := range run.rows {
		r := &run.rows[i]
		if r.size == 0 {
			continue
		}
		if previous != nil && (r.dtype != previous.dtype || r.redop != previous.redop || r.size <= previous.size) {
			return nil
		}
		p := curve.Point{Bytes: r.size, Time: valueOrNaN(r.halves[0].time)}
		for h := range r.halves {
			p.Busbw[h], p.Measured[h] = valueOrNaN(r.halves[h].bus), r.halves[h].present
		}
		sweep, previous = append(sweep, p), r
	}
	return sweep
}

func valueOrNaN(n token.Number) float64 {
	if !n.OK {
		return math.NaN()
	}
	return n.Value
}
