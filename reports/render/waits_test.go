package render

import (
	"testing"

	"busbw/reports/fmtutil"
	"busbw/reports/record"
	"busbw/reports/recordtest"
)

// Of several launches, the one with the median time is shown.
func TestWaitsInDetail(t *testing.T) {
	var results []record.Result
	for launch, seconds := range []float64{9, 1, 4} {
		r := recordtest.Sample("global", "ring", 4, 1<<30, seconds)
		r.Launch = launch
		r.Waits = record.SelectWaits([]record.RankWaits{
			{Rank: 0, Host: "a", Peer: seconds},
			{Rank: 1, Host: "a", NIC: seconds - 1, Stream: 0.6, Driver: 0.4},
			{Rank: 2, Host: "b", Stream: 1, Peer: seconds - 1},
		})
		results = append(results, r)
	}
	expectText(t, "detail", flatten(render(t, fmtutil.DetailFormat, results)),
		[]string{"1 GiB global ring 0 % 25 % 75 % 0 % 75 % 15 % 0 % 10 % 1 (a)", "DRIVER: the remainder"}, nil)
	expectText(t, "host memory", flatten(render(t, fmtutil.DetailFormat, recordtest.TwoNodeRun())), nil, []string{"DRIVER"})
}
