package inputs

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"busbw/reports/compare"
	"busbw/reports/fmtutil"
	"busbw/reports/record"
	"busbw/reports/recordtest"
	"busbw/reports/store"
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
	var whole, read []compare.Side
	for i, stall := range []float64{1, 20} {
		s := compare.Side{Label: fmt.Sprint("run", i), Results: stallingRun(fmt.Sprint(i), stall)}
		var text []byte
		for _, r := range s.Results {
			line, err := store.Encode(r)
			if err != nil {
				t.Fatal(err)
			}
			text = append(append(text, line...), '\n')
		}
		path := filepath.Join(t.TempDir(), s.Label+".jsonl")
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
		side, _, err := ReadVariant(path)
		if err != nil {
			t.Fatal(err)
		}
		if kept := len(side.Results[2].Seconds); kept > 3 {
			t.Errorf("%d samples are kept", kept)
		}
		whole, read = append(whole, s), append(read, side)
	}
	render := func(sides []compare.Side) string {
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
