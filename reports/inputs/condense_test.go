package inputs

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"busbw/reports/compare"
	"busbw/reports/record"
	"busbw/reports/store"
	"busbw/reports/terminal/fmtutil"
	"busbw/reports/testkit/recordtest"
)

// stallingRun returns eight launches, in which each tenth iteration takes stall times as long. The first size has two records in each.
func stallingRun(run string, stall float64) (results []record.Result) {
	random := rand.New(rand.NewPCG(1, uint64(stall)))
	for launch := range 8 {
		for _, size := range []int64{8, 8, 1024} {
			r := recordtest.Sample("global", "ring", 8, size)
			r.Run, r.Launch = run, launch
			for i := range 100 {
				r.Seconds = append(r.Seconds, 1e-5*(1+0.01*random.Float64()))
				if i%10 == 0 {
					r.Seconds[i] *= stall
				}
			}
			results = append(results, r)
		}
	}
	return results
}

// A comparison keeps few of the samples that it reads, and gives the same numbers as with all of them.
func TestComparisonNeedsFewSamples(t *testing.T) {
	var whole, read []compare.Input
	for i, stall := range []float64{1, 20} {
		label, results := fmt.Sprint("run", i), stallingRun(fmt.Sprint(i), stall)
		path := filepath.Join(t.TempDir(), label+".jsonl")
		writeRun(t, path, results)
		side, _, err := ReadVariant(path)
		if err != nil {
			t.Fatal(err)
		}
		if kept := len(side.Samples[2].Seconds); kept > 3 {
			t.Errorf("%d samples are kept", kept)
		}
		whole, read = append(whole, compare.NewInput(label, results)), append(read, side)
	}
	render := func(sides []compare.Input) string {
		var b bytes.Buffer
		c, err := compare.Compare(sides, compare.CompareOptions{Margin: 0.02})
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Render(&b, fmtutil.JSONFormat); err != nil || c.Rows[1].Cells[1].MeanLoss == nil {
			t.Fatalf("no stall was found; %v", err)
		}
		return b.String()
	}
	if got, want := render(read), render(whole); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func writeRun(t *testing.T, path string, results []record.Result) {
	var text []byte
	for _, r := range results {
		line, err := store.Encode(r)
		if err != nil {
			t.Fatal(err)
		}
		text = append(append(text, line...), '\n')
	}
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
}

// A gate on a directory of earlier nights decides as it does with all samples.
func TestGateNeedsFewSamples(t *testing.T) {
	dir := t.TempDir()
	var whole []record.Result
	for night := range 3 {
		results := stallingRun(fmt.Sprint("night", night), float64(1+night))
		writeRun(t, filepath.Join(dir, fmt.Sprint(night, ".jsonl")), results)
		whole = append(whole, results...)
	}
	read, history, _, err := ReadBaseline(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	for stall, want := range map[float64]record.Verdict{1: record.Pass, 2: record.Fail, 20: record.Fail} {
		today := compare.NewInput("today", stallingRun("today", stall))
		gate := func(base compare.Input) compare.Gate {
			c, err := compare.Compare([]compare.Input{base, today}, compare.CompareOptions{Margin: 0.02, Gated: true, History: history})
			if err != nil {
				t.Fatal(err)
			}
			return compare.ApplyGate(c, 0.05)
		}
		got, all := gate(read), gate(compare.NewInput("baseline", whole))
		if !reflect.DeepEqual(got, all) || got.Conclusion.Failed() != (want == record.Fail) {
			t.Errorf("stalls of %g: got\n%+v\nwant %s and\n%+v", stall, got, want, all)
		}
	}
}
