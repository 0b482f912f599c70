package scaling

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

const gib = 1 << 30

// logged returns a row of nccl-tests for 1 GiB on nodes of eight GPUs.
func logged(run string, nodes int, seconds float64) record.Result {
	r := recordtest.Sample(record.GlobalScope, "", 8*nodes, gib, seconds)
	r.Run, r.Nodes, r.Engine, r.Source = run, nodes, record.NCCLEngine, record.ImportedSource+"nccl-tests"
	r.Stated, r.Config = &record.Stated{}, map[string]string{"NCCL_DEBUG_FILE": run}
	if nodes == 1 {
		r.Scope = record.IntraScope
	}
	return r
}

func onlyTable(t *testing.T, results ...record.Result) *Table {
	t.Helper()
	tables := Tables(results)
	if len(tables) != 1 {
		t.Fatalf("%d tables, want 1", len(tables))
	}
	return tables[0]
}

func TestDifferentTestsAreNeverPooled(t *testing.T) {
	nic := record.Inventory{{Name: record.ItemNIC, Values: []record.InventoryValue{{Value: "ConnectX-6"}}}}
	for name, change := range map[string]func(*record.Result){
		"NCCL_PROTO=LL": func(r *record.Result) { r.Config["NCCL_PROTO"] = "LL" },
		"A100":          func(r *record.Result) { r.Config[record.ImportedGPU] = "A100" },
		"ConnectX-6":    func(r *record.Result) { r.Inventory = nic },
		"2.21":          func(r *record.Result) { r.Effective = map[string]string{record.NCCLVersion: "2.21"} },
		"native":        func(r *record.Result) { r.Engine = record.NativeEngine },
		"managed":       func(r *record.Result) { r.Memory = "managed" },
		"half":          func(r *record.Result) { r.Dtype = "half" },
		"tree":          func(r *record.Result) { r.Algorithm = "tree" },
		"TCP":           func(r *record.Result) { r.Link = "net/socket" },
		"in place":      func(r *record.Result) { r.InPlace = true },
		"-G 4":          func(r *record.Result) { r.GraphLaunches = 4 },
		"cross":         func(r *record.Result) { r.Scope, r.Groups = record.CrossScope, 8 },
		"MOD 2":         func(r *record.Result) { r.Split = &record.Split{Rule: "MOD 2"} },
	} {
		other := logged("b", 4, 7)
		change(&other)
		tables := Tables([]record.Result{logged("a", 4, 3), other})
		if len(tables) != 2 || tables[0].Cells[0].Stats.Median != 3 || tables[1].Cells[0].Stats.Median != 7 {
			t.Errorf("%s is pooled", name)
		} else if !strings.Contains(tables[1].Difference, name) || !strings.Contains(tables[1].Title, name) {
			t.Errorf("%q and %q must name %s", tables[1].Difference, tables[1].Title, name)
		}
	}
}

func TestCellIsTheMedianOutOfPlaceUnlessAnyDataIsWrong(t *testing.T) {
	for seed := range uint64(50) {
		rng := rand.New(rand.NewPCG(seed, 0))
		var results []record.Result
		times, wrong := map[int][]float64{}, map[int]bool{}
		for _, nodes := range []int{1, 3, 10} {
			for repeat := range 1 + 2*rng.IntN(3) {
				run := fmt.Sprint(nodes, repeat)
				both := []record.Result{logged(run, nodes, 1+rng.Float64()), logged(run, nodes, 0.5)}
				both[1].InPlace = true
				if rng.IntN(8) == 0 {
					both[rng.IntN(2)].Wrong, wrong[nodes] = new(int64(1)), true
				}
				times[nodes] = append(times[nodes], both[0].Seconds[0])
				results = append(results, both...)
			}
		}
		rng.Shuffle(len(results), func(i, j int) { results[i], results[j] = results[j], results[i] })
		table := onlyTable(t, results...)
		for i, nodes := range []int{1, 3, 10} {
			c, want := table.Cells[i], slices.Sorted(slices.Values(times[nodes]))
			if c.Nodes != nodes || c.Valid() == wrong[nodes] || c.Valid() && c.Stats.Median != want[len(want)/2] {
				t.Errorf("seed %d, %d nodes: %g s of %g; valid %t, wrong %t", seed, nodes, c.Stats.Median, want, c.Valid(), wrong[nodes])
			}
		}
	}
}

func TestRepeatsDisagreeAboveTenPercent(t *testing.T) {
	for slower, want := range map[float64]bool{2.19: false, 2.21: true} {
		if got := onlyTable(t, logged("a", 2, slower), logged("b", 2, 2)).Cells[0].Disagrees(); got != want {
			t.Errorf("2 and %g s: disagree is %t", slower, got)
		}
	}
}

func TestRoundedSizesShareARow(t *testing.T) {
	var results []record.Result
	for _, ranks := range []int64{80, 30, 1} {
		r := logged(fmt.Sprint(ranks), 10, 1)
		r.Op, r.Ranks, r.Bytes = "all_gather", int(ranks), gib/ranks/16*16*ranks
		results = append(results, r)
	}
	table := onlyTable(t, results...)
	want := []Column{{Nodes: 10, Ranks: 30, Groups: 1}, {Nodes: 10, Ranks: 80, Groups: 1}}
	if !slices.Equal(table.Sizes, []int64{gib}) || !slices.Equal(table.Columns, want) {
		t.Errorf("sizes %d, columns %v", table.Sizes, table.Columns)
	}
}

func TestOneNodeJoinsASeriesOnlyAcrossSettingsOfTheNetwork(t *testing.T) {
	for name, want := range map[string]int{"NCCL_IB_TC": 1, "NCCL_P2P_DISABLE": 2} {
		several := logged("b", 2, 1)
		several.Config[name] = "1"
		if got := len(Tables([]record.Result{logged("a", 1, 1), several})); got != want {
			t.Errorf("%s: %d tables, want %d", name, got, want)
		}
	}
}

func TestCrashBeforeTheFirstRowIsACell(t *testing.T) {
	good, crashed := logged("a", 2, 1), logged("b", 4, 1)
	good.Config[record.ImportedGPU], crashed.Config[record.ImportedGPU] = "H100", "H100"
	good.Op, crashed.Op, good.Root = "reduce", "reduce", new(0)
	crashed.Dtype, crashed.Redop, crashed.Seconds, crashed.Error = "", "", nil, "no rows"
	if cells := onlyTable(t, crashed, good).Cells; !cells[0].Valid() || cells[1].Valid() || cells[1].Nodes != 4 {
		t.Error("want a result on 2 nodes, and a failure on 4")
	}
}

func TestWrongDataWithoutAScopeSpoilsItsCell(t *testing.T) {
	wrong := logged("b", 2, 1)
	wrong.Scope, wrong.Wrong = "", new(int64(1))
	if onlyTable(t, logged("a", 2, 1), wrong).Cells[0].Valid() {
		t.Error("the cell has a bandwidth")
	}
}

func TestCommonSize(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		ends []int64 // of each column, whose sizes double from 1 MiB
		want int64
	}{
		{[]int64{gib, gib, 16 * gib, 4 * gib}, gib},
		{[]int64{8 * gib, 16 * gib, 4 * gib}, 4 * gib},
		{[]int64{8 * mib, 8 * gib, 8 * gib}, 8 * gib},
		{[]int64{128 * mib, 8 * gib}, 128 * mib},
		{[]int64{2 * mib}, 2 * mib},
	} {
		var places []Place
		for i, end := range c.ends {
			for size := int64(mib); size <= end; size *= 2 {
				places = append(places, Place{Column{Nodes: i + 1}, size})
			}
		}
		if got := CommonSize(places); got != c.want {
			t.Errorf("%v: %d, want %d", c.ends, got, c.want)
		}
	}
}

func TestTheLayoutsOfLogsShareATable(t *testing.T) {
	alone, two := logged("a", 1, 1), logged("b", 2, 1)
	alone.Layout, two.Layout = record.SharedThreads, record.Processes
	onlyTable(t, alone, two, logged("an import of 0.12", 4, 1))
}

func TestALogWithoutAVersionJoinsTheSeriesThatLacksItsCount(t *testing.T) {
	for name, c := range map[string]struct {
		logs string // the nodes of each, with its version and a setting
		want string // the nodes of each table
	}{
		"one node":                  {"1 2,new 4,new", "[[1 2 4]]"},
		"any count":                 {"1,new 2 4", "[[1 2 4]]"},
		"the series has that count": {"1 2 2,new 4,new", "[[2] [1 2 4]]"},
		"a longer series stays":     {"1 2 4 2,new", "[[1 2 4] [2]]"},
		"two versions":              {"1 2,new 4,old", "[[1] [2] [4]]"},
		"a setting of the network":  {"1 8 2,new,NCCL_IB_TC 4,new,NCCL_IB_TC", "[[8] [1 2 4]]"},
		"another setting":           {"1 2,new,NCCL_BUFFSIZE", "[[1] [2]]"},
	} {
		var results []record.Result
		for _, log := range strings.Fields(c.logs) {
			parts := append(strings.Split(log, ","), "", "")
			r := logged(log, int(log[0]-'0'), 1)
			r.Config[record.ImportedNCCLVersion] = parts[1]
			if parts[2] != "" {
				r.Config[parts[2]] = "1"
			}
			results = append(results, r)
		}
		got := sliceutil.Map(Tables(results), func(t *Table) []int {
			return sliceutil.Map(t.Columns, func(c Column) int { return c.Nodes })
		})
		if fmt.Sprint(got) != c.want {
			t.Errorf("%s: tables on %v nodes, want %s", name, got, c.want)
		}
	}
}

// Release 0.12 and -I put a timed event after each queued collective, which adds to the time of small ones.
func TestQueuedRunsOfDifferentTimingAreNeverPooled(t *testing.T) {
	queued := func(run string, seconds float64, endsOnly bool) record.Result {
		r := logged(run, 4, seconds)
		r.Source, r.Stated, r.Mode, r.Average, r.EndsOnly = "busbw", nil, record.Pipelined, record.AverageMean, endsOnly
		return r
	}
	tables := Tables([]record.Result{queued("a", 9, false), queued("b", 6, true), queued("c", 6, true)})
	if len(tables) != 2 || tables[0].Cells[0].Stats.Median != 9 || len(tables[1].Cells[0].Repeats) != 2 {
		t.Fatalf("%d tables, want one for each timing", len(tables))
	}
	if tables[0].Title == tables[1].Title {
		t.Errorf("both tables have the title %q", tables[0].Title)
	}
}
