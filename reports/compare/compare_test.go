package compare

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/collectives/schedule"
	"busbw/reports/base/sliceutil"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/testkit/goldentest"
	"busbw/reports/testkit/recordtest"
)

// simulatedRun returns run id with n launches of one case, at the given mean time with 1 % noise.
func simulatedRun(r *rand.Rand, id string, n int, bytes int64, mean float64) (all []record.Result) {
	for l := range n {
		t := math.Round(1e9*mean*(1+0.01*r.NormFloat64())) / 1e9
		s := recordtest.Sample("cross", "ring", 2, bytes, t)
		s.Run, s.Launch, s.Auto, s.Wrong = id, l, true, new(int64(0))
		s.Time = s.Time.Add(time.Duration(l) * time.Minute)
		s.Config = map[string]string{"NCCL_BUFFSIZE": "4194304", "NCCL_MIN_CTAS": "1"}
		all = append(all, s)
	}
	return all
}

// twoSettings returns two sides that are equal at 8 B and differ by 10 % at 1 MiB.
func twoSettings() []Side {
	r := rand.New(rand.NewPCG(21, 22))
	a := slices.Concat(simulatedRun(r, "a", 8, 8, 5e-6), simulatedRun(r, "a", 8, 1<<20, 1e-3))
	b := slices.Concat(simulatedRun(r, "b", 8, 8, 5e-6), simulatedRun(r, "b", 8, 1<<20, 1.1e-3))
	for i := range b {
		b[i].Config = map[string]string{"NCCL_BUFFSIZE": "4194304", "NCCL_MIN_CTAS": "4"}
	}
	return []Side{{"one channel", a}, {"four channels", b}}
}

// A Side is an Input whose records a test can still change.
type Side struct {
	Label   string
	Results []record.Result
}

func inputsOf(sides []Side) []Input {
	return sliceutil.Map(sides, func(s Side) Input { return NewInput(s.Label, s.Results) })
}

func compareSides(sides []Side, o CompareOptions) (*Comparison, error) {
	return Compare(inputsOf(sides), o)
}

func mustCompare(t *testing.T, sides []Side, o CompareOptions) *Comparison {
	t.Helper()
	c, err := compareSides(sides, o)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestCompare(t *testing.T) {
	c := mustCompare(t, twoSettings(), CompareOptions{Margin: 0.02})
	if len(c.Rows) != 2 || c.Rows[0].Bytes != 8 || c.Rows[0].Cells[1].Verdict != Same {
		t.Errorf("rows %+v; expected 8 B not shown to differ", c.Rows)
	}
	big := c.Rows[1].Cells[1]
	if big.Verdict != Slower || math.Abs(*big.Change+0.09) > 0.015 || big.Between[0] > -0.09 ||
		big.Between[1] < -0.1 || *big.P > 0.001 {
		t.Errorf("1 MiB: %+v; expected 9 %% slower", big)
	}
	if len(c.Differ) != 1 || c.Differ[0].What != "NCCL_MIN_CTAS" || len(c.Warnings) != 0 {
		t.Errorf("differ %+v, warnings %q; expected the channels alone", c.Differ, c.Warnings)
	}
	if got := c.Regressions(0.05); len(got) != 1 || !strings.Contains(got[0], "1 MiB") {
		t.Errorf("regressions %q", got)
	}
	if got := c.Regressions(0.15); len(got) != 0 {
		t.Errorf("regressions beyond 15 %%: %q", got)
	}
	for _, f := range CompareFormats() {
		var b bytes.Buffer
		if err := c.Render(&b, f); err != nil {
			t.Fatal(err)
		}
		goldentest.Check(t, "testdata/compare."+f, b.Bytes())
	}
	var again Comparison
	var b bytes.Buffer
	if err := c.Render(&b, "json"); err != nil || json.Unmarshal(b.Bytes(), &again) != nil || len(again.Rows) != 2 {
		t.Errorf("json: %v, %d rows", err, len(again.Rows))
	}
	b.Reset()
	if err := c.Render(&b, "csv"); err != nil {
		t.Fatal(err)
	} else if rows, err := csv.NewReader(&b).ReadAll(); err != nil || len(rows) != 1+4 {
		t.Errorf("csv: %v, %d rows", err, len(rows))
	}
}

// Iterations do not count as launches: 5 launches of a thousand iterations give no verdict.
func TestCompareNeedsLaunches(t *testing.T) {
	r := rand.New(rand.NewPCG(23, 24))
	a, b := simulatedRun(r, "a", 5, 8, 1), simulatedRun(r, "b", 9, 8, 2)
	for i := range a {
		a[i].Seconds = slices.Repeat(a[i].Seconds, 1000)
	}
	c := mustCompare(t, []Side{{"a", a}, {"b", b}}, CompareOptions{Margin: 0.02})
	if x := c.Rows[0].Cells[1]; x.Verdict != TooFew || x.Between != nil || x.P != nil || c.Judged() != 0 {
		t.Errorf("%+v; expected no interval and no claim", x)
	}
	many := slices.Concat(simulatedRun(r, "a", 6, 8, 1), simulatedRun(r, "a", 6, 16, 1))
	for i := range 30 {
		many = append(many, simulatedRun(r, "a", 6, int64(64+i), 1)...)
	}
	c = mustCompare(t, []Side{{"a", many}, {"b", many}}, CompareOptions{Margin: 0.02})
	if len(c.Warnings) != 2 || !strings.Contains(c.Warnings[0], "too many for so few launches") ||
		!strings.Contains(c.Warnings[1], "6 launches in common") {
		t.Errorf("warnings %q; expected that 32 sizes and 6 launches can claim nothing, and that the sides are the same", c.Warnings)
	}
}

// What varies within a side splits its rows; what differs between sides is compared.
func TestCompareFindsItsRows(t *testing.T) {
	r := rand.New(rand.NewPCG(25, 26))
	ring, tree := simulatedRun(r, "a", 6, 8, 1), simulatedRun(r, "a", 6, 8, 1.5)
	for i := range ring {
		ring[i].Auto, tree[i].Auto, tree[i].Algorithm = false, false, "double_tree"
	}
	c := mustCompare(t, []Side{{"ring", ring}, {"tree", tree}}, CompareOptions{Margin: 0.02})
	if len(c.Rows) != 1 || c.Rows[0].Cells[1].Verdict != Slower || c.Differ[0].What != "algorithm" {
		t.Errorf("%+v: expected the algorithms compared", c)
	}
	c = mustCompare(t, []Side{{"both", slices.Concat(ring, tree)}, {"tree", tree}}, CompareOptions{Margin: 0.02})
	if len(c.Rows) != 1 || c.Rows[0].With["algorithm"] != "double_tree" || c.Sides[0].Only != 1 {
		t.Errorf("%+v: expected tree beside tree, and ring alone", c)
	}
	if _, err := compareSides([]Side{{"a", simulatedRun(r, "a", 6, 8, 1)}, {"b", simulatedRun(r, "b", 6, 16, 1)}},
		CompareOptions{}); !errors.Is(err, ErrNothingInCommon) ||
		!strings.Contains(err.Error(), "16 B in b") {
		t.Errorf("error %v; expected that the sizes differ", err)
	}
}

// If past runs vary more than their launches do, a new run within that range is not a regression.
func TestCompareWithAHistory(t *testing.T) {
	r := rand.New(rand.NewPCG(27, 28))
	var past []record.Result
	for _, run := range []struct {
		id   string
		mean float64
	}{{"mon", 1}, {"tue", 1.001}, {"wed", 1.12}, {"thu", 1.002}} {
		past = append(past, simulatedRun(r, run.id, 10, 8, run.mean)...)
	}
	for _, c := range []struct {
		mean float64
		want string
	}{{1.1, Same}, {1.3, Slower}, {1, Same}} {
		got := mustCompare(t, []Side{{"baseline", past}, {"today", simulatedRun(r, "fri", 10, 8, c.mean)}},
			CompareOptions{Margin: 0.02}).Rows[0].Cells[1]
		if got.Verdict != c.want || c.mean == 1.1 && got.Why == "" {
			t.Errorf("today's mean %g: %s (%s), expected %s", c.mean, got.Verdict, got.Why, c.want)
		}
	}
}

// With six or more runs on both sides, each run is one sample, however many launches it has.
func TestCompareCountsRuns(t *testing.T) {
	r := rand.New(rand.NewPCG(33, 34))
	side := func(prefix string, mean, between float64) (all []record.Result) {
		for i := range 8 {
			all = append(all, simulatedRun(r, prefix+string(rune('0'+i)), 10, 8, mean*(1+between*r.NormFloat64()))...)
		}
		return all
	}
	claims := 0
	for range 100 {
		if mustCompare(t, []Side{{"a", side("a", 1, 0.05)}, {"b", side("b", 1, 0.05)}},
			CompareOptions{}).Rows[0].Cells[1].Verdict != Same {
			claims++
		}
	}
	if claims > 10 { // 80 launches per side would nearly always be significant
		t.Errorf("%d of 100 comparisons of the same, in 8 runs each, claim a difference", claims)
	}
	c := mustCompare(t, []Side{{"a", side("a", 1, 0.01)}, {"b", side("b", 1.2, 0.01)}}, CompareOptions{})
	if x := c.Rows[0].Cells[1]; x.Verdict != Slower {
		t.Errorf("%+v; expected slower", x)
	}
}

func TestComparePredictions(t *testing.T) {
	r := rand.New(rand.NewPCG(29, 30))
	guess := recordtest.Sample("cross", "ring", 2, 8)
	guess.Predicted, guess.Source = new(0.9), "predicted by busbw"
	c := mustCompare(t, []Side{{"measured", simulatedRun(r, "a", 6, 8, 1)}, {"predicted", []record.Result{guess}}}, CompareOptions{})
	if x := c.Rows[0].Cells[1]; x.Verdict != Guessed || math.Abs(*x.Change-0.111) > 0.02 || x.Launches != 0 {
		t.Errorf("%+v; expected 11 %% faster as a forecast", x)
	}
}

// The value of a secret setting is not shown, even if it differs.
func TestCompareKeepsSecrets(t *testing.T) {
	r := rand.New(rand.NewPCG(31, 32))
	a, b := simulatedRun(r, "a", 1, 8, 1), simulatedRun(r, "b", 1, 8, 1)
	a[0].Config, b[0].Config = map[string]string{"NCCL_X_TOKEN": "hush"}, map[string]string{"NCCL_X_TOKEN": "hush2"}
	var out bytes.Buffer
	if err := mustCompare(t, []Side{{"a", a}, {"b", b}}, CompareOptions{}).Render(&out, "table"); err != nil ||
		strings.Contains(out.String(), "hush") {
		t.Errorf("%v\n%s", err, out.String())
	}
}

// Comparing a run with itself gives a warning.
func TestCompareWithItself(t *testing.T) {
	run := recordtest.TwoNodeRun()
	c, err := compareSides([]Side{{"a", run}, {"b", run}}, CompareOptions{})
	if err != nil || !strings.Contains(strings.Join(c.Warnings, "\n"), "1 launch in common") {
		t.Errorf("%v, %q", err, c.Warnings)
	}
}

// published returns the record of a published bandwidth: one launch, without single iterations.
func published(op schedule.Op, ranks, nodes int, bytes int64, busbw float64, config map[string]string) record.Result {
	factor, _ := op.BusFactor(ranks)
	r := recordtest.Sample("global", "", ranks, bytes, float64(bytes)*factor/busbw/1e9)
	r.Op, r.Nodes, r.Engine, r.Config, r.Source, r.Link = op.String(), nodes, "nccl", config, "imported: nccl-tests", ""
	return r
}

// Two nodes with one 200G cable: the device list, the MTU and the NCCL build changed over three runs. Only the
// build mattered, which the first and last run alone cannot show.
func TestCompareThreeThingsChanged(t *testing.T) {
	run := func(build, hca, mtu string, busbw float64) Side {
		return Side{build + " " + mtu, []record.Result{published(schedule.AllGather, 2, 2, 1<<34, busbw,
			map[string]string{"nccl": build, "NCCL_IB_HCA": hca, "mtu": mtu})}}
	}
	both := "rocep1s0f0,roceP2p1s0f0"
	r1, r2, r3 := run("dev branch", "", "1500", 3.0), run("dev branch", both, "9000", 3.04), run("v2.28.9-1", both, "9000", 23.74)
	c := mustCompare(t, []Side{r1, r3}, CompareOptions{Margin: 0.02})
	if len(c.Differ) != 3 || len(c.Warnings) == 0 || !strings.Contains(c.Warnings[0], "3 respects (NCCL_IB_HCA, mtu, nccl)") {
		t.Errorf("first and last: differ %+v, warnings %q", c.Differ, c.Warnings)
	}
	c = mustCompare(t, []Side{r2, r3}, CompareOptions{Margin: 0.02})
	if x := c.Rows[0].Cells[1]; len(c.Differ) != 1 || c.Differ[0].What != "nccl" || math.Abs(*x.Change-6.81) > 0.01 ||
		x.Verdict != TooFew {
		t.Errorf("the build alone: differ %+v, %+v; expected 7.8 times, of one launch each", c.Differ, x)
	}
	if got := c.Conclude().Speed; !strings.Contains(got, "bandwidth 23.74 against 3.04 GB/s at 16 GiB (+681 %); measured once") {
		t.Errorf("conclusion: %s", got)
	}
	for _, w := range c.Warnings {
		if strings.Contains(w, "attributed") {
			t.Errorf("the build alone: warning %q", w)
		}
	}
	if x := mustCompare(t, []Side{r1, r2}, CompareOptions{}).Rows[0].Cells[1]; math.Abs(*x.Change-0.0133) > 0.001 {
		t.Errorf("devices and MTU: %+v; expected 1.3 %%", x)
	}
}

// A larger chunk size on a 400G rail is seven times as fast, has wrong data, and exceeds the line rate.
func TestCompareFastButWrong(t *testing.T) {
	run := func(chunk string, busbw float64) record.Result {
		r := published(schedule.SendRecv, 2, 2, 1<<30, busbw, map[string]string{"NCCL_P2P_NET_CHUNKSIZE": chunk})
		r.Limit = &record.Limit{Name: "NIC line rate", GBps: 50, How: "400 Gb/s port"}
		return r
	}
	small, large, huge := run("131072", 13.1), run("524288", 13.1), run("1048576", 87.6)
	unchecked := huge
	unchecked.Limit = nil
	huge.Wrong = new(int64(4096))
	c := mustCompare(t, []Side{{"128K", []record.Result{small}}, {"512K", []record.Result{large}},
		{"1M", []record.Result{huge}}, {"1M unchecked", []record.Result{unchecked}}}, CompareOptions{Wire: 50})
	row := c.Rows[0].Cells
	if *row[1].Change != 0 || row[1].Verdict != TooFew {
		t.Errorf("512 KiB: %+v; expected no difference", row[1])
	}
	if row[2].Verdict != Wrong || row[2].Change != nil || row[3].Verdict != Beyond || row[3].Change != nil {
		t.Errorf("1 MiB: %+v and %+v; expected both disqualified", row[2], row[3])
	}
	if got := c.Regressions(0.05); len(got) != 2 {
		t.Errorf("regressions %q; expected both", got)
	}
	// A cache may exceed the measured memory bandwidth.
	cached := run("131072", 60)
	cached.Limit.Name = "memory bandwidth"
	if x := mustCompare(t, []Side{{"a", []record.Result{cached}}, {"b", []record.Result{small}}},
		CompareOptions{}).Rows[0].Cells[0]; x.Verdict != "" {
		t.Errorf("above a measured limit: %+v", x)
	}
}

// P2P was disabled in the environment, which explains the difference.
func TestCompareTransportSwitchedOff(t *testing.T) {
	off := published(schedule.AllReduce, 8, 1, 1<<30, 40, map[string]string{"NCCL_P2P_LEVEL": "LOC"})
	on := published(schedule.AllReduce, 8, 1, 1<<30, 220, nil)
	c := mustCompare(t, []Side{{"before", []record.Result{off}}, {"after", []record.Result{on}}}, CompareOptions{})
	if len(c.Warnings) == 0 ||
		!strings.Contains(strings.Join(c.Warnings, "\n"), "before: NCCL_P2P_LEVEL=LOC disables P2P between GPUs") {
		t.Errorf("warnings %q", c.Warnings)
	}
	if d := c.Differ[0]; d.What != "NCCL_P2P_LEVEL" || d.Values[0] != "LOC" || d.Values[1] != unset {
		t.Errorf("differ %+v", c.Differ)
	}
}

// A newer library lost a quarter of the bandwidth on 8 nodes, and a variable restored it.
func TestCompareVersions(t *testing.T) {
	run := func(version, channels string, busbw float64) Side {
		config := map[string]string{"nccl": version}
		if channels != "" {
			config["NCCL_NCHANNELS_PER_NET_PEER"] = channels
		}
		return Side{strings.TrimSpace(version + " " + channels),
			[]record.Result{published(schedule.SendRecv, 32, 8, 512<<20, busbw, config)}}
	}
	c := mustCompare(t, []Side{run("2.19.4", "", 24.2382), run("2.20.5", "", 18.3153), run("2.20.5", "4", 24.2)}, CompareOptions{})
	row := c.Rows[0].Cells
	if math.Abs(*row[1].Change+0.244) > 0.001 || math.Abs(*row[2].Change) > 0.002 || row[1].Verdict != TooFew {
		t.Errorf("%+v and %+v; expected −24.4 %% and none", row[1], row[2])
	}
	if !strings.Contains(strings.Join(c.Warnings, "\n"),
		"2.20.5 4 differs from 2.19.4 in 2 respects (NCCL_NCHANNELS_PER_NET_PEER, nccl)") {
		t.Errorf("warnings %q", c.Warnings)
	}
	four := run("2.19.4", "", 24.2)
	four.Results[0].Nodes, four.Results[0].Ranks = 4, 16
	if c := mustCompare(t, []Side{run("2.19.4", "", 24.2382), four}, CompareOptions{}); len(c.Differ) != 2 ||
		c.Differ[0].What != "ranks" || c.Differ[1].What != "nodes" {
		t.Errorf("differ %+v; expected ranks and nodes", c.Differ)
	}
}

// For the same requested size, nccl-tests prints 1048320 B with 24 ranks and 1048576 B with 8.
func TestSizesRoundedToRanks(t *testing.T) {
	for _, c := range []struct {
		op    string
		ranks int
		bytes int64
		want  int64
	}{
		{"all_gather", 24, 1048320, 1 << 20}, {"all_gather", 8, 1 << 20, 1 << 20}, {"alltoall", 3, 48, 64},
		{"all_gather", 24, 127926144, 127926272}, {"alltoall", 8, 96, 96}, {"alltoall", 8, 4, 4},
		{"all_reduce", 24, 1048320, 1048320}, {"all_gather", 2, 96, 96},
	} {
		r := record.Result{Op: c.op, Ranks: c.ranks, Bytes: c.bytes, Stated: &record.Stated{}}
		if got := record.UnroundedBytes(&r); got != c.want {
			t.Errorf("%s of %d ranks, %d B: %d, expected %d", c.op, c.ranks, c.bytes, got, c.want)
		}
	}
}

// A busbw above the limit is impossible only if no algorithm that NCCL may have used explains it.
func TestCompareAboveWire(t *testing.T) {
	for _, c := range []struct {
		told, scope  string
		ranks, nodes int
		busbw, limit float64
		wrong        bool
	}{
		{"NVLS", "intra", 8, 1, 480, 450, false},
		{"Ring/NVLS", "intra", 8, 2, 480, 450, false},
		{"", "intra", 8, 1, 480, 450, false},
		{"a tuner's own", "intra", 8, 1, 480, 450, false},
		{"Ring", "intra", 8, 1, 480, 450, true},
		{"", "intra", 8, 1, 720, 450, true},
		{"CollNetDirect", "global", 64, 8, 440, 400, false},
		{"PAT/Ring", "global", 64, 8, 440, 400, true},
	} {
		r := recordtest.Sample(c.scope, "nccl", c.ranks, 1<<30)
		r.Engine, r.Nodes, r.Limit = "nccl", c.nodes, &record.Limit{Name: "NIC line rate", GBps: c.limit}
		if c.told != "" {
			r.Effective = map[string]string{"nccl algorithm": c.told}
		}
		bus := 2 * float64(c.ranks-1) / float64(c.ranks)
		for range 10 {
			r.Seconds = append(r.Seconds, float64(r.Bytes)*bus/c.busbw/1e9)
		}
		if cell := newCell(samplesOf([]record.Result{r}), false, CompareOptions{}); (cell.Verdict == Beyond) != c.wrong {
			t.Errorf("%q, %g of %g GB/s: verdict %q: %s", c.told, c.busbw, c.limit, cell.Verdict, cell.Why)
		}
	}
	tree := recordtest.Sample("global", "nccl", 16, 1<<30, float64(1<<30)*1.875/471.2e9)
	tree.Engine, tree.Effective = "nccl", map[string]string{"nccl algorithm": "Tree"}
	if cell := newCell(samplesOf([]record.Result{tree}), false, CompareOptions{Wire: 400}); cell.Verdict == Beyond {
		t.Errorf("a tree on two nodes, above the wire's rate: %s", cell.Why)
	}
}

func TestRegistrationIsAnEffect(t *testing.T) {
	registered := recordtest.HGXH100(2).Result(record.CrossScope, record.NativeEngine, 1<<20)
	unregistered := registered
	unregistered.Effective = map[string]string{record.GPUModel: registered.Effective[record.GPUModel], record.GPURegistration: "off"}
	if got := strings.Join(effects(sampleOf(&unregistered), sampleOf(&registered)), ", "); got != "GPU memory registration off → dma-buf" {
		t.Errorf("effect in a sweep: %q", got)
	}
}

func TestConcludeCompare(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	quick := map[int64]float64{1 << 10: 1, 1 << 20: 1, 64 << 20: 1.5}
	want := map[int]string{10: "+22.3 % from 1 MiB to 64 MiB (faster); quick is faster at 64 MiB", 2: "at 64 MiB (+53.1 %)"}
	for _, launches := range []int{10, 2} { // in a fixed order, because they share r
		c := mustCompare(t, []Side{{"base", trial(r, "base", launches, nil, "1").Results},
			{"quick", trial(r, "quick", launches, quick, "8").Results}}, CompareOptions{Margin: 0.02})
		if end := c.Conclude(); !strings.Contains(end.Speed, want[launches]) || (end.Next != "") != (launches < 6) {
			t.Errorf("%d launches: %+v", launches, end)
		}
	}
	got := mustTune(t, []Trial{trial(r, "base", 10, nil, "1"), trial(r, "quick", 10, quick, "8")}, nil)
	if end := got.Conclude(); !strings.Contains(end.Advice, "quick, up to 49.8 %") ||
		!strings.Contains(end.Next, "export NCCL_X=quick") {
		t.Errorf("%+v", end)
	}
	if n := len((&conclusion.Conclusion{Data: "a", Speed: "b", Limit: "c", Behind: "d", Next: "e"}).Rows()); n != 5 {
		t.Error(fmt.Sprint(n, " lines; expected 5 at most"))
	}
}

// The conclusion quotes one row, by its full title if the short name is ambiguous.
func TestCompareNamesItsRow(t *testing.T) {
	side := func(tree float64) (all []record.Result) {
		for _, scope := range []string{"intra", "cross"} {
			all = append(all, recordtest.Sample(scope, "ring", 2, 8, 1e-5), recordtest.Sample(scope, "tree", 2, 8, tree))
		}
		return all
	}
	c := mustCompare(t, []Side{{"a", side(1e-5)}, {"b", side(1.5e-5)}}, CompareOptions{Margin: 0.02})
	end := c.Conclude()
	if !strings.Contains(end.Speed,
		"at 8 B (+50.0 %) in all_reduce float sum, out of place, scope cross, algorithm=tree; ") ||
		end.Next != "measure each setting again, with busbw run --launches 6" {
		t.Errorf("%+v", end)
	}
	c = mustCompare(t, []Side{{"a", side(1e-5)[:1]}, {"b", side(1e-5)[:1]}}, CompareOptions{Margin: 0.02})
	end = c.Conclude()
	if !strings.Contains(end.Speed, "at 8 B (0.0 %); measured once") {
		t.Errorf("%+v", end)
	}
}

// A comparison of imports explains their times, and shows no size 0 for tests that hung.
func TestCompareImports(t *testing.T) {
	hung := recordtest.Imported(func(r *record.Result) { r.Bytes, r.Seconds, r.Error = 0, nil, "no row" })
	c, err := compareSides([]Side{{"a", []record.Result{recordtest.Imported(func(*record.Result) {}), hung}},
		{"b", []record.Result{recordtest.Imported(func(r *record.Result) { r.Run = "log#2" }), hung}}}, CompareOptions{Margin: 0.02})
	if err != nil {
		t.Fatal(err)
	}
	for _, format := range []string{"table", "csv", "md"} {
		var b bytes.Buffer
		if err := c.Render(&b, format); err != nil {
			t.Fatal(err)
		}
		if got := b.String(); strings.Contains(got, "0 B") || strings.Contains(got, ",0,a,") ||
			format != "csv" && !strings.Contains(got, "for imports: mean, as reported by nccl-tests") {
			t.Errorf("%s", got)
		}
	}
}

// The error for sides with nothing in common prints a missing value as "unknown".
func TestNothingInCommonNamesUnknownValues(t *testing.T) {
	a, b := recordtest.Sample("intra", "ring", 2, 8, 1e-6), recordtest.Sample("", "ring", 2, 8, 1e-6)
	_, err := compareSides([]Side{{Label: "a", Results: []record.Result{a}}, {Label: "b", Results: []record.Result{b}}},
		CompareOptions{Margin: 0.02})
	if err == nil || !strings.Contains(err.Error(), "scope is intra in a and unknown in b") {
		t.Errorf("%v", err)
	}
}

func TestOnlyChangedAlgorithmsAreListed(t *testing.T) {
	sides := twoSettings()
	for i := range sides[1].Results {
		if r := &sides[1].Results[i]; r.Bytes == 8 {
			r.Algorithm = "tree"
		}
	}
	preamble := func() []string { return mustCompare(t, sides, CompareOptions{}).preamble() }
	if want := "as a result: chosen algorithm: ring → tree"; !slices.Contains(preamble(), want) {
		t.Errorf("%q lacks %q", preamble(), want)
	}
	for i := range sides[1].Results {
		sides[1].Results[i].Config = sides[0].Results[0].Config
	}
	if want := "differs: chosen algorithm: ring → tree"; !slices.Contains(preamble(), want) {
		t.Errorf("with equal settings, %q lacks %q", preamble(), want)
	}
	for _, s := range sides {
		for i := range s.Results {
			s.Results[i].Algorithm = []string{"ring", "tree"}[i%2]
		}
	}
	if c := mustCompare(t, sides, CompareOptions{}); len(c.Differ) > 0 {
		t.Errorf("both vary between launches in the same way, but differ in %+v", c.Differ)
	}
}

// An earlier release's ring went through all ranks. A comparison with today's names that as a difference.
func TestScheduleIsADifference(t *testing.T) {
	old := recordtest.Sample("global", "ring", 16, 1<<30, 40e-3)
	today := recordtest.Sample("global", "ring", 16, 1<<30, 5e-3)
	today.Run, today.Schedules, today.NICs = "today", record.ScheduleVersion, &record.NICUse{Used: 8, Available: 8, Rails: 8}
	c, err := compareSides([]Side{{Label: "old", Results: []record.Result{old}}, {Label: "today", Results: []record.Result{today}}},
		CompareOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if len(c.Differ) != 1 || !slices.Equal(c.Differ[0].Values, []string{"one through all ranks", "one for each of 8 NICs"}) {
		t.Errorf("differences %+v", c.Differ)
	}
}

// With one NIC, the tree of 0.8 went through all ranks.
func TestTreeOfNodesIsADifference(t *testing.T) {
	old, today := recordtest.Sample("global", "tree", 8, 16<<20, 1.4), recordtest.Sample("global", "tree", 8, 16<<20, 0.7)
	old.Schedules = 1
	today.Run, today.Schedules, today.TreeOfNodes = "today", record.ScheduleVersion, true
	c := mustCompare(t, []Side{{"old", records{old}}, {"today", records{today}}}, CompareOptions{})
	if len(c.Differ) != 1 || !slices.Equal(c.Differ[0].Values, []string{"one through all ranks", "one tree of nodes"}) {
		t.Errorf("differences %+v", c.Differ)
	}
}

func TestRowsNeedTheBaselineAndAVariant(t *testing.T) {
	got := mustCompare(t, []Side{
		{"a", records{taking(1, ofOp("reduce"), ofBytes(8)), taking(1, ofBytes(64)), taking(1, ofBytes(16), asFailed), taking(1, ofBytes(32)),
			taking(1)}},
		{"b", records{taking(1, ofOp("reduce"), ofBytes(8)), taking(1, ofBytes(64), asFailed), taking(1, ofBytes(16)), taking(1, ofBytes(32)),
			taking(1, ofBytes(4))}},
	}, CompareOptions{})
	var rows []any
	for _, r := range got.Rows {
		rows = append(rows, r.Op, r.Bytes)
	}
	expectListed(t, "by table, then by size", "all_reduce 16 all_reduce 32 all_reduce 64 reduce 8", rows...)
}

func TestWhatSeparatesCases(t *testing.T) {
	base := taking(1, ofRoot(0))
	for name, edit := range map[string]recordEdit{
		"operation": ofOp("reduce"), "scope": ofScope("intra"), "root": ofRoot(1), "placement": asInPlace, "size": ofBytes(8),
		"type": func(r *record.Result) { r.Dtype = "half" }, "reduction": func(r *record.Result) { r.Redop = "max" },
	} {
		other := taking(1, ofRoot(0), edit)
		if _, err := compareSides([]Side{{"a", records{base}}, {"b", records{other}}}, CompareOptions{}); !errors.Is(err, ErrNothingInCommon) {
			t.Errorf("another %s: %v", name, err)
		}
		both := records{base, other}
		if tables := len(mustCompare(t, []Side{{"a", both}, {"b", both}},
			CompareOptions{}).Overview().Sections); (tables == 1) != (name == "size") {
			t.Errorf("another %s: %d tables", name, tables)
		}
	}
}

// On three ranks, nccl-tests rounds 1024 B down to 3 × 336 B.
func TestKnownOriginalSizes(t *testing.T) {
	for name, c := range map[string]struct {
		edit recordEdit
		want string
	}{
		"rounded":               {unedited, "1024"},
		"not rounded":           {ofBytes(1024), "1024"},
		"47 B below":            {ofBytes(977), "1024"},
		"48 B are three blocks": {ofBytes(976), "992"},
		"two ranks":             {func(r *record.Result) { r.Ranks, r.Bytes = 2, 1001 }, "1024"},
		"one rank":              {func(r *record.Result) { r.Ranks, r.Bytes = 1, 1020 }, "1020"},
		"no size":               {ofBytes(0), "0"},
		"no blocks":             {ofOp("all_reduce"), "1008"},
		"an unknown operation":  {ofOp("other"), "1008"},
		"not imported":          {func(r *record.Result) { r.Stated = nil }, "1008"},
		"the request is known":  {func(r *record.Result) { r.Asked = 1010 }, "1010"},
	} {
		expectListed(t, name, c.want, record.UnroundedBytes(new(taking(1, ofOp("all_gather"), ofRanks(3), ofBytes(1008), stating(1), c.edit))))
	}
}

func TestTimingsOfAComparison(t *testing.T) {
	for name, c := range map[string]struct {
		first record.Result
		want  string // some side has -a; the timings of imports
	}{
		"busbw's own":     {taking(1), "false 0"},
		"with -a":         {taking(1, func(r *record.Result) { r.Average = record.AverageMean }), "true 0"},
		"an import":       {taking(1, stating(70)), "false 1"},
		"a failed import": {taking(1, stating(70), asFailed), "false 0"},
	} {
		got := mustCompare(t, []Side{{"a", records{c.first}}, {"b", records{taking(1)}}}, CompareOptions{})
		expectListed(t, name, c.want, got.averaged, len(got.importTimings))
	}
}

func TestUpToSixteenSettingsBecomeSides(t *testing.T) {
	settings := func(n int) (all records) {
		for i := range n {
			all = append(all, taking(1, ofConfig(stringMap{"X": fmt.Sprint(i)})))
		}
		return all
	}
	other := Side{"b", records{taking(2), taking(2, ofBytes(8))}}
	got := mustCompare(t, []Side{{"a", settings(15)}, other}, CompareOptions{})
	expectListed(t, "16 settings", "16 -0.5", len(got.Sides), got.Rows[0].Cells[15].Change)
	for name, results := range map[string]records{
		"17 settings":                     settings(16),
		"only the second setting matches": {taking(1, ofBytes(4)), taking(1, ofBytes(4), asTree), taking(1, asTree)},
	} {
		if _, err := compareSides([]Side{{"a", results}, other}, CompareOptions{}); !errors.Is(err, ErrNothingInCommon) {
			t.Errorf("%s: %v", name, err)
		}
	}
	whole := &Comparison{Nodes: []NodeRow{{Node: "n"}}}
	if got, err := whole.compareParts(inputsOf([]Side{other, other}), CompareOptions{}); err != nil || len(got.Nodes) != 1 {
		t.Errorf("the rows of a job's nodes: %+v, %v", got, err)
	}
}

func TestLoopbackIsASettingOfPerftest(t *testing.T) {
	perftest, intra := func(r *record.Result) { r.Engine = record.PerftestEngine }, ofScope(record.IntraScope)
	for name, c := range map[string]struct {
		other record.Result
		want  string
	}{
		"beside two ports":      {taking(1, perftest), "cross map[loopback:true qp:2] intra map[]"},
		"beside loopback":       {taking(1, perftest, intra), "intra map[qp:2] intra map[]"},
		"beside another engine": {taking(1), "intra map[qp:2] intra map[]"},
	} {
		sides := []Side{{"a", records{taking(1, perftest, intra, ofConfig(stringMap{"qp": "2"})), taking(1, intra)}}, {"b", records{c.other}}}
		got := withLoopback(inputsOf(sides))
		expectListed(t, name, c.want, got[0].Samples[0].Scope, got[0].Samples[0].Config, got[0].Samples[1].Scope, got[1].Samples[0].Config)
		expectListed(t, name+", the input", "intra map[qp:2]", sides[0].Results[0].Scope, sides[0].Results[0].Config)
	}
}

func TestScopesOfAnMPILog(t *testing.T) {
	known := Side{"a", records{taking(1), taking(1, ofScope("intra")), taking(1, ofScope("global"), ofRanks(16)),
		taking(1, asMPI, ofScope(""))}}
	for name, c := range map[string]struct {
		edit recordEdit
		want string
	}{
		"each with its ranks": {unedited, "cross intra"},
		"the only such scope": {ofRanks(16), "global"},
		"or else all":         {ofRanks(4), "cross intra global"},
		"another operation":   {ofOp("reduce"), "-"},
		"it has a scope":      {ofScope("intra"), "intra"},
		"another engine":      {asNCCL, "-"},
	} {
		var scopes []any
		for _, r := range withScopes(inputsOf([]Side{known, {"b", records{taking(1, asMPI, ofScope(""), c.edit)}}}))[1].Samples {
			scopes = append(scopes, r.Scope)
		}
		expectListed(t, name, c.want, scopes...)
	}
}

func TestWhichSideIsWarnedOfMPI(t *testing.T) {
	loopback, unplaced := limitedTo(record.LoopbackLimit, 5), taking(1, asMPI, ofScope(""))
	for name, c := range map[string]struct {
		a, b record.Result
		want string
	}{
		"no MPI":             {taking(1, loopback), taking(1), "[]"},
		"TCP on one machine": {taking(1, loopback), unplaced, "[a]"},
		"TCP over a NIC":     {taking(1, limitedTo(record.LineRateLimit, 5)), unplaced, "[]"},
		"shared memory":      {taking(1, loopback, func(r *record.Result) { r.Link = record.LinkMemory }), unplaced, "[]"},
		"a guessed scope":    {taking(1), taking(1, asMPI), "[b]"},
	} {
		got := Comparison{Sides: []SideInfo{{Label: "a"}, {Label: "b"}}}
		c.b.Time = time.Time{}
		got.warnOfConfounders(inputsOf([]Side{{"a", records{c.a}}, {"b", records{c.b}}}))
		expectListed(t, name, c.want, fmt.Sprintf("%.1s", got.Warnings))
	}
}

// Older versions of nccl-tests round a block to whole elements, not to 16 B.
func TestDoubledSizesKeepTheirRows(t *testing.T) {
	for ranks := int64(2); ranks <= 80; ranks++ {
		for alignment := int64(1); alignment <= 16; alignment *= 2 {
			for asked := int64(8); asked <= 1<<20; asked *= 2 {
				r := record.Result{Op: "alltoall", Ranks: int(ranks), Bytes: asked - asked%(alignment*ranks), Stated: &record.Stated{}}
				if got := record.UnroundedBytes(&r); r.Bytes > 0 && got != asked {
					t.Fatalf("%d ranks print %d B for %d B, which is in the row of %d B", ranks, r.Bytes, asked, got)
				}
			}
		}
	}
}
