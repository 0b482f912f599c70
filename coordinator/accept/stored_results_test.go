package accept

import (
	"fmt"
	"testing"
)

func TestWorstMeasuredIsTheLowestOfEachTest(t *testing.T) {
	results := append(loopbacksAt(0, 48, 31, 0, 45), blockResult([]string{"a", "b", "c", "d", "e", "f"}, 8, 1<<30, 400, 250, 390))
	var got []string
	for _, r := range WorstMeasured(results) {
		got = append(got, fmt.Sprintf("%.4g", r.Value))
	}
	expectThat(t, "loopback and all_reduce", "[31 250]", got)
}
