package conclusion

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

// seriesAt returns one run with an all_reduce of 1 GiB on 1, 2, 4 … nodes of 8 ranks.
func seriesAt(busbws ...float64) (results []record.Result) {
	for i, busbw := range busbws {
		ranks := 8 << i
		seconds := (1 << 30) * 2 * (1 - 1/float64(ranks)) / busbw / 1e9
		r := recordtest.Sample(record.GlobalScope, "ring", ranks, 1<<30, slices.Repeat([]float64{seconds}, 6)...)
		r.Verb, r.Nodes, r.Groups, r.Wrong = record.RunVerb, 1<<i, 1, new(int64(0))
		results = append(results, r)
	}
	results[0].Scope = record.IntraScope
	return results
}

func TestAMinimumAppliesToEachCount(t *testing.T) {
	for slow := range 5 { // the last is none
		busbws := []float64{300, 150, 90, 50.5, 0}
		busbws[slow] = 49.5
		var c Conclusion
		missed := c.CheckMinimum(seriesAt(busbws[:4]...), 50, "--min")
		if missed != (slow < 4) || missed && !strings.Contains(c.Speed, onNodes(1<<slow)) {
			t.Errorf("%v: missed %t: %s", busbws, missed, c.Speed)
		}
	}
}

func TestSpeedOfASeriesNamesItsCounts(t *testing.T) {
	apart := func(results []record.Result) {
		for i := range results {
			results[i].Run = fmt.Sprint("log", i)
		}
	}
	storedAs := map[string]func([]record.Result){
		"one run": func([]record.Result) {}, "resumed": slices.Reverse[[]record.Result], "separate runs": apart,
		"logs": func(results []record.Result) {
			apart(results)
			for i := range results {
				results[i].Verb, results[i].Source = "", "imported: nccl-tests"
			}
		},
	}
	for name, store := range storedAs {
		for want, results := range map[string][]record.Result{
			"1 200.0 8 340.0 1":         seriesAt(340, 400, 181, 200),
			"1 200.0 8 179.0 4 340.0 1": seriesAt(340, 400, 179, 200),
		} {
			store(results)
			if c := Summarize(results); numbersIn(c.Speed) != want {
				t.Errorf("%s: %s, want the numbers %s", name, c.Speed, want)
			}
		}
	}
	repeated := append(seriesAt(340, 200), seriesAt(340, 110)[1])
	apart(repeated)
	if c := Summarize(repeated); numbersIn(c.Speed) != "1 141.9 2 2 110.0 200.0 340.0 1" {
		t.Errorf("repeats: %s, want the median and both", c.Speed)
	}
	shorter := seriesAt(340, 400)
	shorter[1].Bytes /= 2
	if c := Summarize(shorter); numbersIn(c.Speed) != "1 340.0 1 200.0 512 2" {
		t.Errorf("%s, want the size of each count", c.Speed)
	}
}

func TestFindingsOfASeriesBelongToTheirCount(t *testing.T) {
	results := seriesAt(340, 200, 100)
	results[2].Behind = &record.Straggler{Slow: true, Text: "gpu3"}
	slices.Reverse(results) // --resume has repeated the small counts
	if c := Summarize(results); !c.Slow || !strings.Contains(c.Title, "100.0") {
		t.Errorf("straggler %q and title %q, want those of four nodes", c.Behind, c.Title)
	}
	asWrong(&results[1])
	if c := Summarize(results); c.OK() || !strings.Contains(c.Data, onNodes(2)) {
		t.Errorf("validation: %s", c.Data)
	}
}

func TestEachCountKeepsItsMeasuredLimit(t *testing.T) {
	results := seriesAt(300, 50)
	for i, gbps := range []float64{400, 200} {
		results[i].Limit = &record.Limit{Name: "memory bandwidth", How: "measured: copy", GBps: gbps, Rate: gbps}
	}
	if c := Summarize(results); !results[0].Limit.Measured() || !strings.HasSuffix(numbersIn(c.Limit), " 25") {
		t.Errorf("limit: %s; want 25 %% of 200 GB/s", c.Limit)
	}
}

func TestSpeedOfASeriesKeepsSetupsApart(t *testing.T) {
	for _, name := range []string{record.ImportedGPU, "NCCL_ALGO"} {
		results := seriesAt(340, 200, 100)
		for i, value := range []string{"old", "old", "new"} {
			results[i].Run, results[i].Config = fmt.Sprint("run", i), map[string]string{name: value}
		}
		if c := Summarize(results); numbersIn(c.Speed) != "1 100.0 4 32 1 200.0 2 340.0 1" || !strings.Contains(c.Speed, "new") {
			t.Errorf("%s differs: %s", name, c.Speed)
		}
	}
}

func TestSpeedOfASeriesIsAtACommonSize(t *testing.T) {
	results := seriesAt(300, 150, 90)
	for _, r := range results[1:] { // twice as fast at 4 GiB, which the first count lacks
		r.Bytes, r.Seconds = 4<<30, slices.Repeat([]float64{2 * r.Seconds[0]}, 6)
		results = append(results, r)
	}
	for i, want := range []string{"90.00", "180.0"} { // without the first count, the others share 4 GiB
		if speed := Summarize(results[i:]).Speed; !strings.Contains(speed, want+" GB/s on 4 nodes") {
			t.Errorf("%q, want %s GB/s on 4 nodes", speed, want)
		}
	}
}

func TestSpeedOfSeparateNodesNamesTheSlowest(t *testing.T) {
	hosts := []string{"gpu-a", "gpu-b", "gpu-c", "gpu-d", "gpu-e", "gpu-f"}
	for slow, want := range hosts {
		var results []record.Result
		for i, host := range hosts {
			r := seriesAt(480)[0]
			if i == slow {
				r = seriesAt(300)[0]
			}
			r.Run, r.Hosts = string(rune('p'+i)), []string{host}
			results = append(results, r)
		}
		if c := Summarize(results); !strings.Contains(c.Speed, "300.0 GB/s") || !strings.Contains(c.Speed, want+" to 480.0") {
			t.Errorf("%s is slow: %s", want, c.Speed)
		}
	}
}
