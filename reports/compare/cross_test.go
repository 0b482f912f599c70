package compare

import (
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

// A busbw of scope cross is an eighth of what nccl-tests prints for the same nodes, so a reader must learn what it is per.
func TestScopeCrossSaysWhatItIsPer(t *testing.T) {
	for _, scope := range []string{record.CrossScope, record.GlobalScope} {
		r := rand.New(rand.NewPCG(1, 2))
		trials := []Trial{trial(r, "a", 6, nil, "1"), trial(r, "b", 6, nil, "2")}
		var sides []Side
		for _, tr := range trials {
			for i := range tr.Results {
				tr.Results[i].Scope = scope
			}
			sides = append(sides, Side{tr.Name, tr.Results})
		}
		for name, render := range map[string]func(io.Writer, string) error{
			"compare": mustCompare(t, sides, CompareOptions{Margin: 0.02}).Render,
			"sweep":   mustTune(t, trials, nil).Render,
		} {
			for _, format := range []string{"table", "md"} {
				var b strings.Builder
				if err := render(&b, format); err != nil {
					t.Fatal(err)
				}
				text := strings.Join(strings.Fields(b.String()), " ")
				if strings.Contains(text, "per rank") != (scope == record.CrossScope) {
					t.Errorf("%s, %s, scope %s:\n%s", name, format, scope, &b)
				}
			}
		}
	}
}

// The screen starts a line for each part of the speed, and one comparison has five: two figures, the loss, the medians and the faster side.
func TestOneComparisonIsFiveLines(t *testing.T) {
	side := func(seconds float64) []record.Result {
		return []record.Result{recordtest.Sample("global", "ring", 2, 8, seconds), recordtest.Sample("global", "ring", 2, 64, seconds)}
	}
	c := mustCompare(t, []Side{repeated(Side{"a", side(1e-5)}), repeated(Side{"b", side(2e-5)})}, CompareOptions{Margin: 0.02})
	if lines := conclusion.SpeedLines(c.Conclude().Speed); len(lines) != 5 {
		t.Errorf("%q", lines)
	}
}
