package render

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/terminal/fmtutil"
	"busbw/reports/testkit/recordtest"
)

// algorithmRun returns a result for each algorithm, scope and size, with random times. "nccl" is that engine.
func algorithmRun(r *rand.Rand, algorithms, scopes []string) (all []record.Result) {
	for _, scope := range scopes {
		for _, algorithm := range algorithms {
			for _, bytes := range []int64{256 << 10, 1 << 30} {
				seconds := float64(bytes) / (10e9 + 300e9*r.Float64())
				res := recordtest.Sample(scope, algorithm, 8, bytes, slices.Repeat([]float64{seconds}, 10)...)
				res.Limit, res.Settled = &record.Limit{Name: "NVLink", GBps: 600}, r.IntN(8) > 0
				switch algorithm {
				case record.AutoAlgorithm:
					res.Auto, res.Algorithm = true, []string{"ring", "direct"}[r.IntN(2)]
				case record.NCCLEngine:
					res.Engine = algorithm
				}
				if r.IntN(8) == 0 {
					res.Notes = []string{"a remark"}
					res.Wrong = new(int64(r.IntN(2)))
				}
				all = append(all, res)
			}
		}
	}
	return all
}

// Every result of a run that names several algorithms is in the row, bar and summary of its algorithm.
func TestEachNamedAlgorithmIsShown(t *testing.T) {
	t.Setenv("COLUMNS", "80")
	r := rand.New(rand.NewPCG(40, 2))
	some := func(n int, of ...string) []string {
		r.Shuffle(len(of), func(i, j int) { of[i], of[j] = of[j], of[i] })
		return of[:n]
	}
	for range 60 {
		algorithms := some(2+r.IntN(3), "ring", "tree", "hierarchical", "double_tree", record.AutoAlgorithm)
		if r.IntN(3) == 0 {
			algorithms = append(algorithms, record.NCCLEngine)
		}
		results := algorithmRun(r, algorithms, some(2+r.IntN(2), "intra", "cross", "global"))
		table, page := string(render(t, fmtutil.TableFormat, results)), string(render(t, fmtutil.HTMLFormat, results))
		if wide := tooWide(table, 80); wide != "" {
			t.Fatal(wide)
		}
		speed := conclusion.FromResults(results).Speed
		for _, m := range record.Measurements(results) {
			name, c := m.RequestedAlgorithm(), formatCells(&m, false)
			_, rows, _ := strings.Cut(table, " "+m.SizeText())
			row := regexp.MustCompile(`(?m)^ +` + name + ` .*`).FindString(rows)
			if !strings.Contains(row, c.time) || !strings.Contains(row, c.busbw) {
				t.Fatalf("%s: no row of %s with %s and %s in\n%s", m.Name(), name, c.time, c.busbw, table)
			}
			bus, ok := m.Busbw()
			if !ok || m.Bytes != 1<<30 {
				continue
			}
			_, own, _ := strings.Cut(speed, "all_reduce 1 GiB "+name+": ")
			if own, _, _ = strings.Cut(own, ";"); !strings.Contains(own, m.Scope+" "+textfmt.PreciseRate(bus)) {
				t.Fatalf("%s is not in the speed line: %s", m.Name(), speed)
			}
			bar := m.Scope + " " + name + ": busbw " + textfmt.PreciseRate(bus)
			if !record.HasWrongData(results) && !strings.Contains(page, bar) {
				t.Fatalf("the page has no bar %q", bar)
			}
		}
	}
}

func TestPlotHasACurveForEachAlgorithm(t *testing.T) {
	var b strings.Builder
	algorithms := []string{"ring", "tree", "direct", "halving", "doubling", "rails", "hierarchical"}
	if err := Plot(&b, algorithmRun(rand.New(rand.NewPCG(1, 1)), algorithms, []string{"intra", "global"})); err != nil {
		t.Fatal(err)
	}
	want := []string{"all_reduce intra: busbw", "all_reduce global: time", "* ring   o tree", "* hierarchical"}
	expectText(t, "plot", b.String(), want, nil)
}

// An import or a prediction may have another algorithm at each size. That is one series.
func TestAlgorithmsOfDifferentSizesShareARow(t *testing.T) {
	results := algorithmRun(rand.New(rand.NewPCG(1, 1)), []string{"ring"}, []string{"intra", "cross"})
	results[0].Algorithm = "tree"
	expectText(t, "table", string(render(t, fmtutil.TableFormat, results)), []string{" tree "}, []string{"ALGORITHM"})
	expectText(t, "speed", conclusion.FromResults(results).Speed, []string{"all_reduce 1 GiB: "}, nil)
}
