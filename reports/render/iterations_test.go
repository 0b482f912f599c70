package render

import (
	"fmt"
	"strings"
	"testing"

	"busbw/reports/record"
)

// -C replaces the time but not the bandwidths, and -K leaves the first iteration out of the columns of -I only.
func TestNCCLTestsOutputOptions(t *testing.T) {
	r := record.Result{
		Op: "broadcast", Dtype: "float", Ranks: 2, Groups: 1, Bytes: 40000, Count: 10000,
		Seconds: []float64{100e-6, 10e-6, 30e-6}, CPUSeconds: new(2e-6),
	}
	for skip, want := range map[int]string{
		1: "2.00 1.33 1.33 N/A 10.00 30.00 30.00 50.00",
		3: "2.00 1.33 1.33 N/A 10.00 100.00 100.00 82.68", // nothing would be left
	} {
		var b strings.Builder
		if err := WriteNCCLTests(&b, []record.Result{r}, NCCLTestsOptions{PerIteration: true, Skip: skip}); err != nil {
			t.Fatal(err)
		}
		words := fmt.Sprint(strings.Fields(b.String()))
		if !strings.Contains(words, "none -1 "+want) || !strings.Contains(words, "root cputime algbw") {
			t.Errorf("-K %d: want cputime and the columns %s in\n%s", skip, want, &b)
		}
	}
}
