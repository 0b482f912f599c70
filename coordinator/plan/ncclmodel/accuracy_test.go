package ncclmodel

import (
	"flag"
	"fmt"
	"math"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
)

var printPoints = flag.Bool("points", false, "TestAccuracy prints every point")

// outcome is a prediction for a point whose cluster was left out of the parameters and of the interval.
type outcome struct {
	point
	Prediction
}

func (o *outcome) relativeError() float64 { return o.Seconds/o.seconds - 1 }

// outcomes returns the predictions from full descriptions, and from those that state only the rates.
func outcomes(misses []miss) (all, fromRates []outcome) {
	errs := map[string]errorModel{}
	for _, x := range misses {
		m, ok := errs[x.cluster]
		if !ok {
			m = fitErrors(slices.DeleteFunc(slices.Clone(misses), func(y miss) bool { return y.cluster == x.cluster }))
			errs[x.cluster] = m
		}
		all = append(all, outcome{x.point, x.under(x.parameters).predict(x.parameters, &m, x.op, x.bytes, x.nodes)})
		bare := x.point
		bare.system.GPU, bare.system.GPUGuessed, bare.system.Fabric = GenerationAt(x.system.NVLinkGBps), true, ""
		bare.system.SHARP, bare.system.Path = false, 0
		fromRates = append(fromRates, outcome{x.point, bare.under(x.parameters).predict(x.parameters, &m, x.op, x.bytes, x.nodes)})
	}
	return all, fromRates
}

// score summarizes outcomes.
type score struct {
	points                       int
	median, worst, inside, width float64
}

func scoreOf(all []outcome, keep func(*outcome) bool) (s score) {
	var errs, widths []float64
	for i := range all {
		o := &all[i]
		if !keep(o) {
			continue
		}
		errs, widths = append(errs, math.Abs(o.relativeError())), append(widths, o.High/o.Low)
		if math.Abs(math.Log1p(o.relativeError())) > math.Abs(math.Log1p(s.worst)) {
			s.worst = o.relativeError()
		}
		if o.Low <= o.seconds && o.seconds <= o.High {
			s.inside++
		}
	}
	s.points = len(errs)
	s.median, s.width, s.inside = quantile(errs, 0.5), quantile(widths, 0.5), s.inside/float64(s.points)
	return s
}

func (s score) row(name string) string {
	worst := strings.Replace(fmt.Sprintf("%+.0f", 100*s.worst), "-", "−", 1)
	return fmt.Sprintf("| %s | %d | %.0f %% | %s %% | %.0f %% | %.2f |", name, s.points, 100*s.median, worst, 100*s.inside, s.width)
}

type group struct {
	name string
	keep func(*outcome) bool
}

func onVerbs(o *outcome) bool { return o.nodes > 1 && !o.system.Fabric.usesPlugin() }

func onPlugin(o *outcome) bool { return o.nodes > 1 && o.system.Fabric.usesPlugin() }

func groups() []group {
	sizes := func(from, below int64) func(*outcome) bool {
		return func(o *outcome) bool { return o.bytes >= from && o.bytes < below }
	}
	small, large := sizes(0, 24<<20), sizes(768<<20, math.MaxInt64)
	return []group{
		{"all", sizes(0, math.MaxInt64)},
		{"up to 16 MiB", small},
		{"64 to 512 MiB", sizes(24<<20, 768<<20)},
		{"from 1 GiB on", large},
		{"one node with NVLink, up to 16 MiB", func(o *outcome) bool { return o.nodes == 1 && o.system.GPU != PCIe && small(o) }},
		{"GPUs without NVLink", func(o *outcome) bool { return o.system.GPU == PCIe }},
		{"several nodes, InfiniBand or RoCE", onVerbs},
		{"several nodes, other fabrics", onPlugin},
		{"100 GPUs or more", func(o *outcome) bool { return o.nodes*o.system.GPUs >= 100 }},
	}
}

// TestAccuracy refits the model without each cluster in turn, and prints the table of docs/evidence/accuracy.md.
func TestAccuracy(t *testing.T) {
	if testing.Short() {
		t.Skip("refits the model once per cluster")
	}
	points := readPublished(t)
	misses := leaveOneOut(points)
	all, fromRates := outcomes(misses)
	if *printPoints {
		for _, o := range all {
			t.Logf("%s %s, %d × %d GPUs, %d B: measured %.1f µs, predicted %.1f (%.1f to %.1f), %s", o.cluster, o.op, o.nodes,
				o.system.GPUs, o.bytes, o.seconds*1e6, o.Seconds*1e6, o.Low*1e6, o.High*1e6, o.Choice)
		}
	}
	doc, err := os.ReadFile("../../../docs/evidence/accuracy.md")
	if err != nil {
		t.Fatal(err)
	}
	var rows []string
	for _, g := range groups() {
		rows = append(rows, scoreOf(all, g.keep).row(g.name))
	}
	rows = append(rows, scoreOf(fromRates, func(*outcome) bool { return true }).row("all, described only by their rates"))
	for _, name := range clusters(points) {
		t.Log(scoreOf(all, func(o *outcome) bool { return o.cluster == name }).row(name))
	}
	for _, row := range rows {
		t.Log(row)
		// Fused multiplications round differently on other CPUs.
		if runtime.GOARCH == "amd64" && !strings.Contains(string(doc), row) {
			t.Error("docs/evidence/accuracy.md lacks that row")
		}
	}
	s := scoreOf(all, func(*outcome) bool { return true })
	large := scoreOf(all, func(o *outcome) bool { return o.bytes >= 1e9 })
	linked := scoreOf(all, func(o *outcome) bool { return o.system.GPU != PCIe }) // hosts differ more than twofold
	if s.median > 0.2 || large.median > 0.08 || s.inside < 0.8 || linked.width > 2 {
		t.Errorf("all points: %+v; from 1 GiB on: %+v; without PCIe: %+v", s, large, linked)
	}
	checkFitted(t, fitParameters(points), fitErrors(misses))
}

// checkFitted compares the values in the source with a new fit.
func checkFitted(t *testing.T, p parameters, errs errorModel) {
	t.Logf("%+.3v\n%+.3v", p, errs)
	check := func(name string, source, fit float64) {
		if math.Abs(source-fit) > 0.01*fit+0.001 {
			t.Errorf("%s is %g, but the fit gives %.3g", name, source, fit)
		}
	}
	source, sourceErrs := fitted(), fittedErrors()
	for k, u := range source.unknowns() {
		check(u.name, *u.value, *p.unknowns()[k].value)
	}
	for k, w := range sourceErrs.weights {
		check(fmt.Sprint("weight ", k), w, errs.weights[k])
	}
	check("faster", sourceErrs.faster, errs.faster)
	check("slower", sourceErrs.slower, errs.slower)
}
