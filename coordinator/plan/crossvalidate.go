package plan

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"

	"busbw/coordinator/plan/ncclmodel"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion/scaling"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/terminal"
)

// Holdout is the result of Request.Check.
type Holdout struct {
	Fitted, Predicted int
	How               string    // which results were fitted
	Errors            []float64 // |predicted/measured − 1| of each
	Inside            int       // number of measured times within the predicted range
	Uncertainty       []float64 // relative half-width of each measured median's confidence interval
	ErrorsByScope     map[string][]float64
	Skipped           []string // the kinds of results that were neither fitted nor predicted
	Table             string   // the title of the fitted table, if there are Alternatives
	Alternatives      []Alternative
}

// add counts the prediction of a measured time in seconds.
func (h *Holdout) add(scope string, p *Prediction, measured float64) {
	h.Predicted++
	off := math.Abs(p.Seconds/measured - 1)
	h.Errors, h.ErrorsByScope[scope] = append(h.Errors, off), append(h.ErrorsByScope[scope], off)
	if measured >= p.Low && measured <= p.High {
		h.Inside++
	}
}

// Check fits the request's model to a part of its measurements, and reports the errors on the rest.
func (q *Request) Check() (Holdout, error) {
	engine, err := q.engine()
	if err != nil {
		return Holdout{}, err
	}
	s := newSample(q.Like, engine, q.Ops)
	var h Holdout
	if engine == record.NCCLEngine {
		h, err = crossValidateNCCL(s, q.Cluster)
	} else {
		h, err = crossValidate(s)
	}
	h.Skipped = s.skipped
	h.Table, h.Alternatives = q.alternatives(s, engine)
	return h, err
}

// crossValidateNCCL predicts the largest number of nodes from the smaller ones. Without two numbers above one, it
// predicts every other size.
func crossValidateNCCL(s *sample, layout *Cluster) (Holdout, error) {
	h := Holdout{How: "every other size", ErrorsByScope: map[string][]float64{}}
	all, err := fitNCCL(s, layout)
	if err != nil {
		return h, err
	}
	sizes := map[int64]bool{}
	for _, p := range all.points {
		sizes[p.Bytes] = true
	}
	fitSize := everyOther(sizes)
	held := func(p ncclPoint) bool { return !fitSize[p.Bytes] }
	domain := all.machine.NVLink.Domain
	if slices.ContainsFunc(all.points, func(p ncclPoint) bool { return p.Nodes > 1 && p.Ranks > domain && p.Nodes < all.nodes }) {
		h.How, held = fmt.Sprintf("those on fewer than %d nodes", all.nodes), func(p ncclPoint) bool { return p.Nodes == all.nodes }
	}
	part := &ncclFit{points: slices.DeleteFunc(slices.Clone(all.points), held), rackGPUs: all.rackGPUs}
	h.Fitted = len(part.points)
	if err := part.fit(s.results, layout); err != nil {
		return h, err
	}
	for _, m := range all.points {
		if !held(m) || m.Ranks != m.Nodes*part.machine.GPUs {
			continue
		}
		p, err := part.predict(m.op, m.Bytes, m.Nodes, ncclmodel.Group{})
		if err != nil {
			return h, err
		}
		scope := record.GlobalScope
		if m.Nodes == 1 {
			scope = record.IntraScope
		}
		h.add(scope, &p, m.Seconds)
	}
	return h, nil
}

// crossValidate fits every other size and rank count, including the first and last, and predicts the remaining
// results.
func crossValidate(s *sample) (Holdout, error) {
	h := Holdout{How: "every other size and rank count", ErrorsByScope: map[string][]float64{}}
	sizes, ranks := map[int64]bool{}, map[int]bool{}
	var figures []timedPoint
	for _, c := range s.cells {
		f := c.Measurement
		if path, p, err := pointOf(&f); err == nil {
			sizes[f.RequestedBytes()], ranks[f.Ranks] = true, true
			figures = append(figures, timedPoint{&f, path, p})
		}
	}
	fitSize, fitRanks := everyOther(sizes), everyOther(ranks)
	part := *s
	part.cells = sliceutil.Filter(s.cells, func(c *scaling.Cell) bool { return fitSize[c.RequestedBytes()] && fitRanks[c.Ranks] })
	m, err := calibrate(&part, nil, nil)
	if err != nil {
		return h, err
	}
	for _, f := range figures {
		if fitSize[f.RequestedBytes()] && fitRanks[f.Ranks] {
			h.Fitted++
			continue
		}
		p, ok := m.predictMeasured(&f)
		if !ok {
			continue
		}
		if i := f.Stats.Interval; i != nil {
			h.Uncertainty = append(h.Uncertainty, max(i[1]-f.Stats.Median, f.Stats.Median-i[0])/f.Stats.Median)
		}
		p.Low, p.High = p.Seconds, p.Seconds
		m.Measured.widen(&p)
		h.add(f.Scope, &p, f.Stats.Median)
	}
	return h, nil
}

// everyOther returns the first, third, fifth, … and last key in sorted order.
func everyOther[T cmp.Ordered](all map[T]bool) map[T]bool {
	keep := map[T]bool{}
	sorted := slices.Sorted(maps.Keys(all))
	for i, x := range sorted {
		if i%2 == 0 || i == len(sorted)-1 {
			keep[x] = true
		}
	}
	return keep
}

// Write prints the prediction errors.
func (h Holdout) Write(w io.Writer) error {
	if h.Table != "" {
		fmt.Fprintln(w, "table:", h.Table)
	}
	if h.Predicted == 0 {
		_, err := fmt.Fprintf(w, "%d results were fitted and none is left to predict: measure more sizes or numbers of ranks\n", h.Fitted)
		return err
	}
	fmt.Fprintf(w, "fitted %d results (%s) and predicted the other %d\n", h.Fitted, h.How, h.Predicted)
	for _, kind := range h.Skipped {
		fmt.Fprintln(w, "skipped:", kind)
	}
	var rows [][]string
	row := func(name string, off []float64) {
		sorted := slices.Sorted(slices.Values(off))
		rows = append(rows, []string{name, fmt.Sprint(len(off)), textfmt.Percent(stats.Median(off)),
			textfmt.Percent(sorted[(len(sorted)*9+9)/10-1])})
	}
	for _, k := range slices.Sorted(maps.Keys(h.ErrorsByScope)) {
		row(k, h.ErrorsByScope[k])
	}
	row("all", h.Errors)
	if err := terminal.Draw(w, []string{"SCOPE", "PREDICTED", "MEDIAN ERROR", "P90 ERROR"}, "lrrr", rows); err != nil {
		return err
	}
	fmt.Fprintf(w, "%d of %d measured times are within the predicted range\n", h.Inside, h.Predicted)
	if len(h.Uncertainty) > 0 {
		fmt.Fprintf(w, "the measurements themselves are uncertain by ±%s (median of their 95%% CIs)\n",
			textfmt.Percent(stats.Median(h.Uncertainty)))
	}
	return nil
}
