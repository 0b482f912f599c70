package conclusion

import (
	"fmt"
	"strings"
	"testing"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

func TestAllGPUsLead(t *testing.T) {
	var results []record.Result
	var rates []any
	for _, scope := range []string{record.GlobalScope, record.IntraScope, record.CrossScope} {
		results = append(results, recordtest.HGXH100(2).Result(scope, record.NativeEngine, 1<<30))
		gbps, _ := new(record.MergeLaunches(results[len(results)-1:])).Busbw()
		rates = append(rates, textfmt.PreciseRate(gbps))
	}
	c := FromResults(results)
	const title = "all_reduce 1 GiB: %s GB/s over all 16 GPUs; %s GB/s within a node; " +
		"%s GB/s per GPU between nodes, 97 %% of the line rate"
	if want := fmt.Sprintf(title, rates...); c.Title != want {
		t.Errorf("title %q, want %q", c.Title, want)
	}
	if want := fmt.Sprintf("global %s GB/s, intra %s, cross %s/GPU", rates...); !strings.Contains(c.Speed, want) {
		t.Errorf("speed %q, want %q", c.Speed, want)
	}
	if c.CheckMinimum(results, 100, "--min"); !strings.Contains(c.Speed, "48.00 GB/s per GPU") {
		t.Errorf("speed %q does not say what 48 GB/s is per", c.Speed)
	}
}
