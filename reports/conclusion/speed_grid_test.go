package conclusion

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"busbw/collectives/schedule"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

// loggedTest returns both placements of a test from 256 MiB to largest. Out of place, it reaches gbps at 1 GiB and more above.
func loggedTest(run string, op schedule.Op, nodes, perNode int, largest int64, gbps float64) (rows []record.Result) {
	factor, _ := op.BusFactor(nodes * perNode)
	for bytes, rate := int64(256<<20), gbps/1.02; bytes <= largest; bytes, rate = 4*bytes, 1.02*rate {
		for _, gain := range []float64{1, 1.04} {
			rows = append(rows, recordtest.Imported(func(r *record.Result) {
				r.Run, r.Op, r.Scope, r.Nodes, r.Ranks, r.Bytes = run, op.String(), record.GlobalScope, nodes, nodes*perNode, bytes
				r.InPlace, r.Seconds = gain > 1, []float64{float64(bytes) * factor / (gain * rate) / 1e9}
			}))
		}
	}
	return rows
}

// A directory holds repeats of three operations on some counts of nodes and GPUs. Only some logs go beyond 1 GiB.
type directory struct {
	logs [][]record.Result
	gbps map[schedule.Op][]float64 // by count, the most ranks last
}

func randomDirectory(random *rand.Rand) directory {
	all := [][2]int{{1, 4}, {1, 8}, {2, 8}, {4, 8}, {16, 8}} // nodes and their GPUs
	from := random.IntN(len(all) - 1)
	counts := all[from : from+2+random.IntN(len(all)-from-1)]
	d := directory{gbps: map[schedule.Op][]float64{}}
	for _, op := range []schedule.Op{schedule.SendRecv, schedule.AllReduce, schedule.AllGather} {
		for i, count := range counts {
			gbps, largest := float64(100+random.IntN(300)), int64(1<<30)
			if i > 0 && random.IntN(2) == 0 {
				largest = 4 << 30
			}
			d.gbps[op] = append(d.gbps[op], gbps)
			for range 2 + random.IntN(2) {
				d.logs = append(d.logs, loggedTest(fmt.Sprintf("log-%03d", len(d.logs)), op, count[0], count[1], largest, gbps))
			}
		}
	}
	return d
}

func (d directory) summarize(random *rand.Rand) Conclusion {
	random.Shuffle(len(d.logs), reflect.Swapper(d.logs))
	return Summarize(slices.Concat(d.logs...))
}

func TestTheHeadlineIsAllReduceOnTheMostRanks(t *testing.T) {
	for seed := range uint64(50) {
		random := rand.New(rand.NewPCG(seed, 0))
		d := randomDirectory(random)
		c := d.summarize(random)
		series := d.gbps[schedule.AllReduce]
		want := "all_reduce 1 GiB: " + textfmt.PreciseRate(series[len(series)-1]) + " GB/s"
		if !strings.HasPrefix(c.Title, want) || !strings.HasPrefix(c.Speed, want) || strings.Contains(c.Speed, "log-") {
			t.Errorf("seed %d: want %q first, and no file:\n%s\n%s", seed, want, c.Title, c.Speed)
		}
		for op, series := range d.gbps {
			ends := []float64{series[0], series[len(series)-1]}
			if dip := slices.Min(series); dip < dipShare*slices.Min(ends) {
				ends = append(ends, dip)
			}
			i := slices.IndexFunc(SpeedLines(c.Speed), func(line string) bool { return strings.HasPrefix(line, op.String()) })
			for _, gbps := range ends {
				if i < 0 || !strings.Contains(SpeedLines(c.Speed)[i], textfmt.PreciseRate(gbps)) {
					t.Errorf("seed %d: %s lacks %g of %v: %s", seed, op, gbps, series, c.Speed)
				}
			}
		}
	}
}

// The slow log may be of any test, and may end before the others.
func TestASlowRepeatGoesFirst(t *testing.T) {
	for seed := range uint64(50) {
		for slowdown, isNamed := range map[float64]bool{1.09: false, 1.11: true} {
			random := rand.New(rand.NewPCG(seed, 0))
			d := randomDirectory(random)
			i := random.IntN(len(d.logs))
			slow := recordtest.Modify(d.logs[i][:2*(1+random.IntN(len(d.logs[i])/2))], func(r *record.Result) { r.Seconds[0] *= slowdown })
			d.logs[i] = slow
			c := d.summarize(random)
			if strings.Contains(c.Title, slow[0].Run) != isNamed || strings.Contains(SpeedLines(c.Speed)[0], slow[0].Run) != isNamed {
				t.Errorf("seed %d: %s takes %g times as long:\n%s\n%s", seed, slow[0].Run, slowdown, c.Title, c.Speed)
			}
		}
	}
}

func TestTheLargestShareLostGoesFirst(t *testing.T) {
	for _, gbps := range []float64{10, 1000} { // of sendrecv; its absolute times must not matter
		for share, want := range map[float64]string{0.49: "sendrecv-slow", 0.51: "all_reduce-slow"} {
			c := Summarize(slices.Concat(
				loggedTest("all_reduce-fast", schedule.AllReduce, 2, 8, 1<<30, 100),
				loggedTest("all_reduce-slow", schedule.AllReduce, 2, 8, 1<<30, 50),
				loggedTest("sendrecv-fast", schedule.SendRecv, 2, 8, 1<<30, gbps),
				loggedTest("sendrecv-slow", schedule.SendRecv, 2, 8, 1<<30, share*gbps)))
			if !strings.Contains(c.Title, want) {
				t.Errorf("%g of %g GB/s: %s, want %s", share, gbps, c.Title, want)
			}
		}
	}
}

func TestTestsWithoutAGridKeepTheirSpeed(t *testing.T) {
	unknown := recordtest.Imported(func(r *record.Result) { r.Run, r.Op, r.Stated.Busbw = "cut", record.UnknownOp, new(77.0) })
	c := Summarize(append([]record.Result{unknown}, loggedTest("whole", schedule.AllGather, 2, 8, 1<<30, 300)...))
	if lines := SpeedLines(c.Speed); len(lines) != 2 || !strings.Contains(lines[0], "300.0") || !strings.Contains(lines[1], "77.00") {
		t.Error(c.Speed)
	}
}

func TestRunsThatKeepTheirTablesHaveTheSpeedOfTheLast(t *testing.T) {
	run := func(id string) []record.Result {
		return recordtest.Modify(recordtest.HGXH100(2).Run(record.NativeEngine), func(r *record.Result) { r.Run, r.Verb = id, record.RunVerb })
	}
	earlier, last := run("earlier"), run("last")
	if got, want := Summarize(append(earlier, last...)).Speed, Summarize(last).Speed; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

// The short test may share a small size with the others, and may have a grid of its own.
func TestAShortTestOnTheMostRanksDoesNotLead(t *testing.T) {
	for _, bytes := range []int64{64 << 10, 256 << 20} {
		for _, config := range []map[string]string{nil, {"NCCL_ALGO": "Tree"}} {
			results := recordtest.Modify(loggedTest("short", schedule.AllReduce, 16, 8, 256<<20, 20), func(r *record.Result) {
				r.Bytes, r.Config = bytes, config
			})
			for nodes, gbps := range map[int]float64{1: 480, 4: 60, 8: 350} {
				results = append(results, loggedTest(fmt.Sprint("log", nodes), schedule.AllReduce, nodes, 8, 1<<30, gbps)...)
			}
			const want = "all_reduce 1 GiB: 350.0 GB/s on 8 nodes"
			c := Summarize(results)
			hasTheRest := strings.Contains(c.Speed, "60.00 GB/s on 4 nodes") && strings.Contains(c.Speed, "on 16 nodes")
			if !strings.HasPrefix(c.Title, want) || !hasTheRest {
				t.Errorf("%d bytes with %v:\n%s\n%s", bytes, config, c.Title, c.Speed)
			}
		}
	}
}

func TestAFewFastRepeatsDoNotMakeTheOthersSlow(t *testing.T) {
	for _, c := range []struct {
		slow, fast int // runs
		gbps       float64
		isNamed    bool
	}{
		{1, 1, 89, true}, {2, 1, 89, true}, {7, 3, 89, true}, {1, 20, 89, true},
		{20, 2, 89, false}, {20, 1, 76, false}, {20, 1, 74, true},
	} {
		var results []record.Result
		for i, gbps := range append(slices.Repeat([]float64{c.gbps}, c.slow), slices.Repeat([]float64{100}, c.fast)...) {
			results = append(results, loggedTest(fmt.Sprint("log-", i), schedule.SendRecv, 2, 1, 1<<30, gbps)...)
		}
		if title := Summarize(results).Title; strings.Contains(title, "log-") != c.isNamed {
			t.Errorf("%+v: %s", c, title)
		}
	}
}
