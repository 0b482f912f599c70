package render

import (
	"bytes"
	"regexp"
	"strings"
	"testing"

	"busbw/reports/record"
)

// With -n 20 -G 2, a record has two samples.
func TestBannerHasTheIterationsOfAGraph(t *testing.T) {
	r := batchResult(1024, 1024, false)
	r.EndsOnly, r.Batch, r.GraphLaunches, r.Seconds = false, 20, 2, []float64{10e-6, 11e-6}
	var text, report bytes.Buffer
	test := NCCLTests([]record.Result{r}, NCCLTestsOptions{})[0]
	test.writeText(&text)
	if err := test.WriteJSON(&report, nil); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(text.String(), " iters: 20 agg iters: 1 ") || !strings.Contains(text.String(), " graph: 2 ") {
		t.Errorf("expected 20 iterations and 2 launches:\n%s", &text)
	}
	if n := len(regexp.MustCompile(`"(actual_)?iterations": ?20\b`).FindAll(report.Bytes(), -1)); n != 2 {
		t.Errorf("expected 20 iterations in the configuration and in the row:\n%s", &report)
	}
}

// Before 0.14, a record of -G did not have the number of iterations.
func TestUnknownIterationsAreAbsent(t *testing.T) {
	r := batchResult(1024, 1024, false)
	r.EndsOnly, r.Batch, r.GraphLaunches, r.Seconds = false, 0, 2, []float64{10e-6, 11e-6}
	var text, report bytes.Buffer
	test := NCCLTests([]record.Result{r}, NCCLTestsOptions{})[0]
	test.writeText(&text)
	if err := test.WriteJSON(&report, nil); err != nil {
		t.Fatal(err)
	}
	if !regexp.MustCompile(` warmup iters: \d+ agg iters: 1 `).Match(text.Bytes()) {
		t.Errorf("expected no number of iterations:\n%s", &text)
	}
	if regexp.MustCompile(`"(actual_)?iterations"`).Match(report.Bytes()) {
		t.Errorf("expected no number of iterations:\n%s", &report)
	}
}
