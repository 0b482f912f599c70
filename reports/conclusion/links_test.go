package conclusion

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/reports/hardware/naming"
	"busbw/reports/record"
	"busbw/reports/stats"
)

func TestSelectionOfLinkTests(t *testing.T) {
	type tests = []record.Measurement
	test := func(op string, bytes int64, seconds float64) record.Measurement {
		return record.Measurement{Result: record.Result{Op: op, Bytes: bytes}, Timed: seconds > 0, Stats: stats.Stats{Median: seconds}}
	}
	instant := test("write_bw", 64, 0)
	instant.Timed = true
	for name, c := range map[string]struct {
		kind  string
		all   tests
		times []float64
	}{
		"fastest first": {naming.Bandwidth, tests{test("write_bw", 8, 2), test("write_bw", 8, 3), test("write_bw", 8, 1)},
			[]float64{1, 2, 3}},
		"the largest size": {naming.Bandwidth, tests{test("write_bw", 8, 1), test("write_bw", 64, 2), test("write_bw", 16, 3),
			test("write_bw", 64, 4)}, []float64{2, 4}},
		"the smallest size": {naming.Latency, tests{test("write_lat", 64, 1), test("write_lat", 8, 2), test("write_lat", 16, 3)},
			[]float64{2}},
		"the first operation": {naming.Bandwidth, tests{test("read_bw", 8, 1), test("write_bw", 64, 2), test("read_bw", 8, 3)},
			[]float64{1, 3}},
		"only its own kind":     {naming.Latency, tests{test("write_bw", 8, 1), test("write_lat", 8, 2)}, []float64{2}},
		"only tests with times": {naming.Bandwidth, tests{test("write_bw", 64, 0), instant, test("write_bw", 8, 2)}, []float64{2}},
	} {
		var got []float64
		for _, m := range selectLinkTests(c.all, c.kind) {
			got = append(got, m.Stats.Median)
		}
		if !slices.Equal(got, c.times) {
			t.Errorf("%s: got %v, want %v", name, got, c.times)
		}
	}
}

func TestNumbersOfLinkTests(t *testing.T) {
	for name, c := range map[string]struct {
		op            string
		gbps          []float64
		limit         float64
		speed, shares string
	}{
		"one pair":                  {"write_bw", []float64{0.4}, 0.5, "0.40", "80"},
		"median, pairs and slowest": {"write_bw", []float64{40, 38, 48}, 50, "40.00 3 38.00", "80"},
		"the median is of times":    {"write_bw", []float64{20, 30}, 50, "24.00 2 20.00", "48"},
		"an unknown line rate":      {"write_bw", []float64{40}, 0, "40.00", ""},
		"a latency has no limit":    {"write_lat", []float64{500, 100, 250}, 50, "4.000 3 10.00", ""}, // 2, 10 and 4 µs
	} {
		var results []record.Result
		for i, gbps := range c.gbps {
			r := linkTestAt("a", fmt.Sprint("n", i), gbps)
			r.Op, r.Limit = c.op, &record.Limit{Name: record.LineRateLimit, GBps: c.limit}
			results = append(results, r)
		}
		got := FromResults(results)
		_, speed, _ := strings.Cut(got.Speed, ": ")
		_, share, _ := strings.Cut(got.Limit, ": ")
		if got.Verdict != record.Pass || got.Slow || got.Next != "busbw run" || numbersIn(speed) != c.speed ||
			numbersIn(share) != c.shares || (share == "") != (c.shares == "") {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// Five further pairs put the median at 48 GB/s.
func TestBlameForSlowLinks(t *testing.T) {
	type links = []record.Result
	noisy := linkTestAt("17", "18", 10)
	noisy.Settled = false
	for name, c := range map[string]struct {
		links links
		want  string // a node, its pairs and their slowest; or two nodes, their rate and the median
	}{
		"one pair":                     {links{linkTestAt("11", "12", 20)}, "11 12 20.00 48.00"},
		"the sender of all slow pairs": {links{linkTestAt("11", "12", 20), linkTestAt("11", "13", 30)}, "11 2 20.00"},
		"their receiver":               {links{linkTestAt("11", "12", 20), linkTestAt("13", "12", 30)}, "12 2 20.00"},
		"a healthy pair clears a node": {links{linkTestAt("11", "12", 30), linkTestAt("11", "13", 20), linkTestAt("14", "11", 48)},
			"11 13 20.00 48.00"},
		"no node in common":             {links{linkTestAt("11", "12", 20), linkTestAt("13", "14", 30)}, "11 12 20.00 48.00"},
		"a noisy pair is not blamed":    {links{noisy}, ""},
		"nor does it hide a steady one": {links{noisy, linkTestAt("11", "12", 20)}, "11 12 20.00 48.00"},
	} {
		for i := range 5 {
			c.links = append(c.links, linkTestAt("a", fmt.Sprint("n", i), 48))
		}
		if got := FromResults(c.links); numbersIn(got.Behind) != c.want || !got.Slow || got.Next != NextPairs {
			t.Errorf("%s: %+v, want %s", name, got, c.want)
		}
	}
}
