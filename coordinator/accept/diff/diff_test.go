package diff

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/store"
	"busbw/reports/testkit/recordtest"
)

// passed returns an acceptance of the nodes from gpu<first> on. Each has a port of 48 GB/s and a latency of 2 µs.
func passed(label string, first, nodes int) Side {
	table := &record.NodeTable{Tests: []record.NodeTest{
		{Name: "pairs", Heading: "port", Unit: "GB/s", Network: true},
		{Name: "latency", Unit: "µs", AtMost: true, Network: true},
	}}
	s := Side{Label: label, Report: conclusion.Acceptance{Verdict: record.Pass, Unverified: map[string]bool{}}}
	for i := range nodes {
		name := fmt.Sprintf("gpu%03d", first+i)
		s.Report.Nodes = append(s.Report.Nodes, conclusion.NodeVerdict{Node: name, Verdict: record.Pass})
		table.Rows = append(table.Rows, record.NodeRow{Node: name, Verdict: record.Pass, Cells: []*record.NodeCell{
			{Value: 48, Limit: 30, Verdict: record.Pass}, {Value: 2, Limit: 4, Verdict: record.Pass},
		}})
	}
	s.Report.Details = record.Details{Covered: []string{}, NodeTable: table}
	return s
}

// Columns of the node table of passed.
const (
	port = iota
	latency
)

func (s *Side) cell(node, column int) *record.NodeCell {
	return s.Report.Details.NodeTable.Rows[node].Cells[column]
}

// list puts a collective on the screen, as release 0.8 stored it.
func (s *Side) list(limit, heading string, gbps float64) {
	text := fmt.Sprintf(`{"verdict":"pass","nodes":[{"verdict":"pass"}],"collectives":[{"heading":%q}]}`, heading)
	stored, err := store.ParseAttachments([]byte(text), "report.json")
	if err != nil {
		panic(err)
	}
	listed := stored.Accepted[0].Details.Collectives[0]
	listed.Name, listed.Unit, listed.NodeCell = limit, "GB/s", record.NodeCell{Value: gbps, Verdict: record.Pass}
	s.Report.Details.Collectives = append(s.Report.Details.Collectives, listed)
}

// measure stores an all_reduce over two nodes on NCCL.
func (s *Side) measure(gib int64, gbps float64) *record.Result {
	r := recordtest.Sample(record.GlobalScope, "ring", 2, gib<<30, float64(gib<<30)/gbps/1e9)
	r.Engine, r.Memory, r.Nodes, r.Limit = record.NCCLEngine, "cuda", 2, nil
	s.Results = append(s.Results, r)
	return &s.Results[len(s.Results)-1]
}

func written(t *testing.T, c *Comparison, format string) string {
	t.Helper()
	t.Setenv("COLUMNS", "100")
	t.Setenv("LC_ALL", "C.UTF-8")
	var b strings.Builder
	if err := Formats().Write(&b, format, c); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestHeadlineIsTheLargestLoss(t *testing.T) {
	for seed := range uint64(50) {
		random := rand.New(rand.NewPCG(seed, 0))
		a, b := passed("a", 0, 3), passed("b", 0, 3)
		worst, name := 0.0, ""
		for i := range 6 {
			heading, change := fmt.Sprint("op", i), 0.6*random.Float64()-0.25
			a.list("", heading, 100*float64(i+1))
			b.list("", heading, 100*float64(i+1)*(1+change))
			if change < worst {
				worst, name = change, heading
			}
		}
		want, verdict := fmt.Sprintf("largest loss: %.1f %% in %s (", 100*worst, name), record.Warn
		if worst >= -0.02 {
			want, verdict = "no loss above 2.0 % in 8 tests", record.Pass
		}
		if end := Compare(a, b, 0.02).Conclude(); !strings.HasPrefix(end.Rows()[0][1], "b against a: "+want) || end.Verdict != verdict {
			t.Errorf("seed %d: %s: %s, want %s", seed, end.Verdict, end.Speed, want)
		}
	}
}

func TestLosses(t *testing.T) {
	const small, large = "all_reduce 1 GiB, 2 nodes", "all_reduce 8 GiB, 2 nodes"
	for name, c := range map[string]struct {
		edit     func(a, b *Side)
		test     string // with the largest loss
		change   float64
		rows     int
		unjudged bool
	}{
		"a longer latency":  {func(_, b *Side) { b.cell(1, latency).Value = 2.5 }, "latency", -0.2, 2, false},
		"a shorter latency": {func(a, _ *Side) { a.cell(1, latency).Value = 2.5 }, "port", 0, 2, false},
		"behind a repair": {func(a, b *Side) {
			a.cell(0, port).Value = 20
			for node := range 3 {
				b.cell(node, port).Value = 36
			}
		}, "port, median node", -0.25, 3, false},
		"one limit, and another size is the worst": {func(a, b *Side) {
			a.list("x", small, 400)
			b.list("x", large, 300)
			a.measure(8, 500)
			b.measure(1, 380)
		}, large, -0.4, 4, false},
		"a limit of one side": {func(a, b *Side) {
			a.list("x", small, 400)
			b.list("y", "other", 300)
			b.measure(1, 200)
		}, "port", 0, 4, true},
		"a release without a table": {func(a, b *Side) {
			a.Report.Details = record.Details{}
			a.measure(1, 400)
			b.list("x", small, 300)
		}, small, -0.25, 3, true},
		"one node fewer": {func(a, b *Side) {
			a.list("x", "all_gather 8 GiB, 8 nodes, network", 400)
			b.list("y", "all_gather 8 GiB, 7 nodes, network", 300)
		}, "all_gather 8 GiB, 8 → 7 nodes, network", -0.25, 3, false},
		"more nodes": {func(a, b *Side) {
			a.list("x", "all_gather 8 GiB, 480 nodes", 400)
			b.list("x", "all_gather 8 GiB, 500 nodes", 300)
		}, "all_gather 8 GiB, 480 → 500 nodes", -0.25, 3, false},
		"far fewer nodes": {func(a, b *Side) {
			a.list("x", "all_gather 8 GiB, 7 nodes", 400)
			b.list("x", "all_gather 8 GiB, 6 nodes", 300)
		}, "port", 0, 4, true},
		"one node fewer, over another link": {func(a, b *Side) {
			a.list("x", "all_gather 8 GiB, 18 nodes", 700)
			b.list("x", "all_gather 8 GiB, 17 nodes, network", 190)
		}, "port", 0, 4, true},
		"two racks of one side": {func(a, _ *Side) {
			a.list("x", "all_gather 8 GiB, 18 nodes", 400)
			a.list("x", "all_gather 8 GiB, 17 nodes", 300)
		}, "port", 0, 4, true},
		"one node fewer, on neither screen": {func(a, b *Side) {
			a.measure(8, 400).Nodes = 16
			b.measure(8, 360).Nodes = 15
		}, "all_reduce 8 GiB, 16 → 15 nodes", -0.1, 3, false},
		"on neither screen": {func(a, b *Side) {
			a.measure(8, 400)
			b.measure(8, 360)
		}, large, -0.1, 3, false},
		"on neither screen, and no worse than what is": {func(a, b *Side) {
			b.cell(0, port).Value = 48 * 0.91
			a.measure(8, 400)
			b.measure(8, 360)
		}, "port", -0.09, 2, false},
	} {
		a, b := passed("a", 0, 3), passed("b", 0, 3)
		c.edit(&a, &b)
		got := Compare(a, b, 0.02)
		worst, unjudged := byChange(got.rows)[0], got.Conclude().Unjudged
		if worst.heading != c.test || math.Abs(worst.change()-c.change) > 1e-9 || len(got.rows) != c.rows || unjudged != "" != c.unjudged {
			t.Errorf("%s: %s changed by %g, among %d rows; not judged: %q", name, worst.heading, worst.change(), len(got.rows), unjudged)
		}
	}
}

// Which size of a collective a screen lists depends on which was the worst.
func TestOnlyTheSameCollectiveIsCompletedFromResults(t *testing.T) {
	for heading, isJudged := range map[string]bool{
		"all_reduce 8 GiB, 2 nodes": true, "all_reduce 8 GiB, 16 nodes": true,
		"all_gather 8 GiB, 2 nodes": false, "all_reduce 8 GiB, 2 nodes, network": false, "all_reduce 8 GiB": false,
	} {
		a, b := passed("a", 0, 3), passed("b", 0, 3)
		a.list("x", "all_reduce 1 GiB, 2 nodes", 400)
		b.list("reworded", heading, 300)
		b.measure(1, 380)
		if got := Compare(a, b, 0.02).rows[0]; got.isJudged() != isJudged {
			t.Errorf("beside %s: %+v, expected to be judged: %t", heading, got.cells, isJudged)
		}
	}
}

func TestWorstNodeOfOneSideIsNamed(t *testing.T) {
	for node, isNamed := range map[int]bool{0: false, 2: true} {
		a, b := passed("a", 0, 3), passed("b", 1, 3)
		b.cell(node, port).Value = 40
		if speed := Compare(a, b, 0.02).Conclude().Speed; strings.Contains(speed, b.Report.Nodes[node].Node) != isNamed {
			t.Errorf("node %d is the worst: %s", node, speed)
		}
	}
}

func TestRowOfOneSideIsNoPass(t *testing.T) {
	a, b := passed("a", 0, 3), passed("b", 0, 3)
	a.list("x", "alltoall", 50)
	end := Compare(a, b, 0.02).Conclude()
	if end.Verdict != record.Unknown || end.Unjudged != `only in a: "alltoall"` || !strings.Contains(end.Speed, "2 of 3 tests") {
		t.Errorf("%s; not judged: %s", end.Verdict, end.Unjudged)
	}
	b.Report.Details.NodeTable = nil
	if c := Compare(a, b, 0.02); c.HasCommonTests() || c.Conclude().Verdict != record.Unknown {
		t.Errorf("without a common test: %+v", c.Conclude())
	}
}

func TestStatuses(t *testing.T) {
	a, b := passed("a", 0, 6), passed("b", 1, 6)
	a.Report.Nodes[0].Verdict, a.Report.Nodes[1].Verdict = record.Fail, record.Fail
	for i, v := range []record.Verdict{record.Warn, record.Fail, record.Fail, record.Unknown, record.Warn, record.Fail} {
		b.Report.Nodes[i].Verdict = v
	}
	b.Report.Unverified["gpu003"] = true
	c := Compare(a, b, 0.02)
	const want = "[passed → failed[gpu002] passed → unverified[gpu003 gpu004] failed → passed[gpu001]] [[gpu000] [gpu006]]"
	var moves []string
	for _, m := range c.moves {
		moves = append(moves, fmt.Sprint(m.String(), m.nodes))
	}
	if got := fmt.Sprint(moves, c.only); got != want || c.Conclude().Verdict != record.Warn {
		t.Errorf("%s: %s, want %s", c.Conclude().Verdict, got, want)
	}
}

// A fault of the fabric fails an acceptance, but none of its nodes.
func TestVerdictOfTheCluster(t *testing.T) {
	good, bad := passed("a", 0, 2), passed("b", 0, 2)
	bad.Report.Verdict = record.Fail
	if end := Compare(good, bad, 0.02).Conclude(); end.Verdict != record.Warn || !strings.Contains(end.Behind, "pass to fail") {
		t.Errorf("%s: %s", end.Verdict, end.Behind)
	}
	if end := Compare(bad, good, 0.02).Conclude(); end.Verdict != record.Pass {
		t.Errorf("after a repair: %s", end.Verdict)
	}
}

func TestInvalidResults(t *testing.T) {
	for name, c := range map[string]struct {
		edit            func(*record.Result)
		failed, newFail bool
	}{
		"valid":      {func(*record.Result) {}, false, false},
		"wrong data": {func(r *record.Result) { r.Wrong = new(int64(3)) }, true, false},
		"impossible": {func(r *record.Result) { r.Limit = &record.Limit{Name: record.LineRateLimit, GBps: 50} }, true, false},
		"an error":   {func(r *record.Result) { r.Seconds, r.Error = nil, "refused" }, false, true},
	} {
		a, b := passed("a", 0, 2), passed("b", 0, 2)
		c.edit(b.measure(1, 400))
		got := Compare(a, b, 0.02)
		if end := got.Conclude(); end.Failed() != c.failed || got.HasNewErrors() != c.newFail || Compare(b, b, 0.02).HasNewErrors() {
			t.Errorf("%s: %+v, new errors: %t", name, end, got.HasNewErrors())
		}
	}
}

// Every node has its own name, firmware and result, and a third of them has failed.
func TestFiveHundredNodesFitTwoScreens(t *testing.T) {
	sides := []Side{passed("a", 0, 500), passed("<x>\x1b[31m", 40, 500)}
	for side := range sides {
		s, inventories := &sides[side], record.NodeInventories{}
		for i := range s.Report.Nodes {
			n := &s.Report.Nodes[i]
			n.Node = fmt.Sprintf("ip-%s-%x", n.Node, len(n.Node))
			inventories.Add(n.Node, map[string]string{record.ItemFirmware: fmt.Sprint("28.", side, ".", i%7)})
			if s.cell(i, port).Value -= float64(side*i) / 100; i%3 == 0 {
				n.Verdict = record.Fail
			}
		}
		s.Report.Details.Inventory = inventories.Inventory(nil)
	}
	c := Compare(sides[0], sides[1], 0.02)
	for _, format := range Formats().Names() {
		text := written(t, c, format)
		lacks := func(want string) bool { return !strings.Contains(text, want) }
		wants := []string{"-10.4", " % in port", "NIC firmware", "passed → failed", "one sample"}
		if slices.ContainsFunc(wants, lacks) || strings.Contains(text, "\x1b") || strings.Contains(text, "<x>") && format == "html" {
			t.Errorf("%s lacks one of %q, or has a label as markup:\n%.5000s", format, wants, text)
		}
	}
	if screen := written(t, c, "table"); strings.Count(screen, "\n") > 48 || strings.Count(screen, "differs:") != 1 {
		t.Errorf("%d lines:\n%s", strings.Count(screen, "\n"), screen)
	}
}

func TestCollectivesAreJoinedWhateverTheirHeadings(t *testing.T) {
	for _, nodes := range []int{8, 7} {
		a, b := passed("a", 0, 3), passed("b", 0, 3)
		a.list("x", "all_gather 8 GiB, 8 nodes, network", 400)
		b.list("x", "reworded", 300)
		listed := &b.Report.Details.Collectives[0]
		listed.Collective = record.CollectiveTest{Op: "all_gather", Size: "8 GiB", Nodes: nodes, Conditions: "network"}
		if got := byChange(Compare(a, b, 0.02).rows)[0].change(); got != -0.25 {
			t.Errorf("on %d nodes, the largest loss is %g, want -0.25", nodes, got)
		}
	}
}

func TestNodesByAddressAreTheSameNodes(t *testing.T) {
	before, after := passed("before", 0, 3), passed("after", 0, 3)
	after.Report.Details.HostNames = map[string]string{"10.0.0.0": "gpu000", "10.0.0.1": "gpu001", "10.0.0.2": "spare"}
	for i := range after.Report.Nodes {
		after.Report.Nodes[i].Node = fmt.Sprint("10.0.0.", i)
	}
	after.Report.Nodes[1].Verdict = record.Fail
	c := Compare(before, after, 0.02)
	if !slices.Equal(c.only[0], []string{"gpu002"}) || !slices.Equal(c.only[1], []string{"10.0.0.2"}) {
		t.Errorf("only on one side: %q", c.only)
	}
	if len(c.moves) != 1 || !slices.Equal(c.moves[0].nodes, []string{"10.0.0.1"}) {
		t.Errorf("changes of status: %v", c.moves)
	}
}
