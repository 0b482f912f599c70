package render

import (
	"bytes"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/terminal/fmtutil"
	"busbw/reports/testkit/recordtest"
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

// The default table and the live rows say when driver calls take most of the time of a large collective.
func TestDriverBoundRemark(t *testing.T) {
	for _, c := range []struct {
		bytes           int64
		median, slowest float64 // share of driver calls
		want            bool
	}{
		{16 << 20, 0.51, 0.1, true},
		{16 << 20, 0.1, 0.51, true},
		{16 << 20, 0.49, 0.49, false},
		{16<<20 - 4, 0.9, 0.9, false},
	} {
		r := recordtest.Sample("global", "ring", 4, c.bytes, 2)
		r.Waits = &record.Waits{
			Median:  record.RankWaits{Driver: 2 * c.median, Peer: 2 - 2*c.median},
			Slowest: record.RankWaits{Driver: 2 * c.slowest, NIC: 1 - c.slowest, Stream: 1 - c.slowest},
		}
		var live bytes.Buffer
		if err := NewLive(&live, NCCLTestsOptions{}).Row(r); err != nil {
			t.Fatal(err)
		}
		for _, text := range [][]byte{live.Bytes(), render(t, fmtutil.TableFormat, []record.Result{r})} {
			if strings.Contains(flatten(text), driverBoundRemark) != c.want {
				t.Errorf("%+v:\n%s", c, text)
			}
		}
	}
}
