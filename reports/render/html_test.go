package render

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/stats/straggler"
	"busbw/reports/terminal/fmtutil"
	"busbw/reports/testkit/recordtest"
)

// pages returns the inputs of the pages that the browser test opens. TestHTML writes them to the directory
// BUSBW_PAGES.
func pages() map[string][]record.Result {
	wrong := recordtest.TwoNodeRun()
	wrong[4].Wrong = new(int64(17))
	wrong[7].Error, wrong[7].Seconds = "node 1 (gpu001): its worker ended the connection", nil
	wrong[8].Settled = false
	var pairs []record.Result
	for round := range 7 { // 8 nodes by the circle method
		r := recordtest.Measured("sendrecv", "direct", "pairs", 2, 8, 64<<20, 20)
		r.Groups, r.RankP50 = 4, nil
		at := func(k int) int { return 1 + (k+round)%7 }
		for g, p := range [][2]int{{0, at(0)}, {at(1), at(6)}, {at(2), at(5)}, {at(3), at(4)}} {
			r.Pairs = append(r.Pairs, record.Pair{A: p[0], B: p[1]})
			t := 0.03 + 0.001*float64(g)
			if p[0] == 5 || p[1] == 5 {
				t *= 2
			}
			r.RankP50 = append(r.RankP50, t, t)
		}
		pairs = append(pairs, r)
	}
	hostile := recordtest.TwoNodeRun()
	for i := range hostile {
		hostile[i].Hosts = []string{`</script><script>alert(1)</script>`, `"><img src=x onerror=alert(1)>`}
		hostile[i].Notes = []string{`<b onclick="x">note</b> {{.}} </script>`}
		hostile[i].Algorithm = `ring'"><svg onload=alert(1)>`
		hostile[i].Config = map[string]string{`<k>`: `</style>`}
	}
	var large []record.Result
	for _, algorithm := range []string{"ring", "tree", "halving"} {
		for bytes := int64(8); bytes <= 1<<30; bytes *= 4 {
			for _, scope := range []string{"intra", "cross", "global"} {
				ranks := map[string]int{"intra": 8, "cross": 64, "global": 512}[scope]
				large = append(large, recordtest.Measured("all_reduce", algorithm, scope, ranks, 64, bytes, 500))
			}
		}
	}
	return map[string][]record.Result{"small": recordtest.TwoNodeRun(), "wrong": wrong, "pairs": append(pairs, recordtest.TwoNodeRun()...),
		"hostile": hostile, "large": large, "none": nil, "checks": nil, "checked": recordtest.TwoNodeRun(),
		"h100": recordtest.HGXH100(2).Run(record.NativeEngine), "nvl72": recordtest.NVL72().Run(record.NativeEngine, record.NCCLEngine)}
}

func TestHTML(t *testing.T) {
	for name, results := range pages() {
		var b strings.Builder
		var a conclusion.Attachments
		switch name {
		case "checks", "checked":
			a = checkedCluster()
		case "pairs":
			a.PairVerdicts = []straggler.PairVerdict{{
				Bidirectional: true, Summary: "gpu005 is slow", Typical: 2.13, SlowBelow: 2.02,
				Nodes: []straggler.SlowNode{{Index: 5, Sending: true, Receiving: true}},
			}}
		case "hostile":
			a.Findings = []record.Finding{{ID: "<b>", Verdict: record.Fail, Node: `</script><script>alert(1)</script>`, Subject: `"><img src=x onerror=alert(1)>`, Remedy: `<a href="http://x">`}}
			a.Topologies = []record.Topology{{Node: `<img src=x>`, NICs: []record.NIC{{Name: `"><svg onload=alert(1)>`}}, Paths: [][]string{{`<b onclick="x">`}}}}
		}
		if err := RenderWith(&b, "html", results, a); err != nil {
			t.Fatal(name, err)
		}
		text := b.String()
		if dir := os.Getenv("BUSBW_PAGES"); dir != "" {
			if err := os.WriteFile(filepath.Join(dir, name+".html"), []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if len(text) > 2_000_000 {
			t.Errorf("%s: %d bytes; a page that is mailed has 2 MB", name, len(text))
		}
		for _, bad := range []string{"<script>alert", "<img", "<svg onload", "onclick=\"x\"", "</style>}", "src=\"http", "href=\"http"} {
			if strings.Contains(text, bad) {
				t.Errorf("%s: %q in it", name, bad)
			}
		}
		want := map[string][]string{
			"small": {"<h1>all_reduce", ">30 passed, 0 failed", "Bus bandwidth by scope, 64 MiB", "memory bandwidth"},
			"wrong": {"<h1>FAIL: wrong data", "FAILED: wrong data in 1 of 30 results",
				"17 wrong elements", "ended the connection", "warm-up did not settle"},
			"pairs":   {"gpu005 is slow", "typical: 2."},
			"hostile": {"&lt;/script&gt;", "checks: 1 fail"},
			"checks": {"checks: 1 fail", "reseat or replace the cable", "200 Gb/sec (2X NDR)", "gpu000, gpu004, gpu008, gpu012",
				"15 identical nodes", "NV17", "18 links between two GPUs, 450 GB/s each way"},
			"checked": {"checks: 1 fail", "Bus bandwidth by scope", ">Topology<"},
			"large":   {"64: gpu[000-063]"},
			"none":    {"Validation: nothing was measured"},
		}[name]
		for _, w := range want {
			if !strings.Contains(text, w) {
				t.Errorf("%s: no %q in it", name, w)
			}
		}
	}
}

// The box and the dots match the sample, and the slowest sample is always shown.
func TestBox(t *testing.T) {
	sample := []float64{5, 1, 2, 3, 4, 100, 6, 7, 8}
	b := newBoxPlot(sample)
	if b.Box != [5]float64{1, 3, 5, 7, 8} || len(b.Dots) != 1 || b.Dots[0] != 100 {
		t.Errorf("%+v", b)
	}
	for range 500 {
		sample = append(sample, 50)
	}
	sample = append(sample, 1000)
	if b := newBoxPlot(sample); len(b.Dots) > maxDots || b.Dots[0] != 1000 {
		t.Errorf("%d dots, first %v", len(b.Dots), b.Dots[0])
	}
	if b := newBoxPlot(nil); b.N != 0 || b.Dots == nil {
		t.Errorf("%+v", b)
	}
}

// The engines of one run share a table. Different runs or configurations do not.
func TestEnginesSideBySide(t *testing.T) {
	native := recordtest.Measured("all_reduce", "ring", "intra", 2, 1, 1<<20, 20)
	library := recordtest.Measured("all_reduce", "nccl", "intra", 2, 1, 1<<20, 20)
	library.Engine, library.Config = "nccl", map[string]string{"NCCL_ALGO": "Ring"}
	if s := resultTables(record.Measurements([]record.Result{native, library})); len(s) != 1 || s[0].engineNames() != "native and nccl" {
		t.Errorf("%d tables, want one of both engines", len(s))
	}
	other := library
	other.Config = map[string]string{"NCCL_ALGO": "Tree"}
	if s := resultTables(record.Measurements([]record.Result{native, library, other})); len(s) != 3 {
		t.Errorf("%d tables, want 3: two configurations are not one engine", len(s))
	}
	library.Run = "r2"
	if s := resultTables(record.Measurements([]record.Result{native, library})); len(s) != 2 {
		t.Errorf("%d tables, want 2", len(s))
	}
}

// A single number has no distribution, and a single size has no curve.
func TestPageOfOneNumber(t *testing.T) {
	p := newPage([]record.Result{recordtest.Imported(func(*record.Result) {})}, &conclusion.Attachments{})
	if g := p.Runs[0].Groups[0]; len(g.Chart.Dist) != 0 || len(g.Sizes) != 0 || len(g.Chart.Series) != 0 || p.Charts || g.Curves != "Time: mean, as reported by nccl-tests." {
		t.Errorf("a spread of one number: %+v, %q", g.Chart, g.Curves)
	}
	if k := p.Runs[0].Groups[0].Kinds; len(k) != 1 || k[0] != "1 group of 8 ranks" {
		t.Errorf("%q", k)
	}
}

// Node b sends slowly and receives at full speed. With root 1, the second node of a pair sends. The matrix and the
// metrics must show b as the slow sender.
func TestSlowSenderIsShownAsSender(t *testing.T) {
	way := func(root int, seconds float64) record.Result {
		r := recordtest.Sample("pairs", "ring", 2, 1<<20, seconds)
		r.Op, r.Redop, r.Root, r.Nodes, r.Groups = "broadcast", "", &root, 2, 1
		r.Hosts, r.Pairs, r.RankP50 = []string{"a", "b"}, []record.Pair{{A: 0, B: 1}}, []float64{seconds, seconds}
		return r
	}
	results := []record.Result{way(0, 1e-4), way(1, 1e-3)}
	for _, q := range measuredMatrices(results) {
		for at, gbps := range q.best {
			if slow := gbps < 5; slow != (at.from == 1) {
				t.Errorf("%s sends %v GB/s to %s", q.hosts[at.from], gbps, q.hosts[at.to])
			}
		}
	}
	text := string(render(t, "prom", results))
	for _, want := range []string{`from="b",to="a",rail="0"} 0.001`, `from="a",to="b",rail="0"} 0.0001`} {
		if !strings.Contains(text, want+"\n") {
			t.Errorf("no %s in\n%s", want, text)
		}
	}
}

func TestNoisyResultsFlagNoNode(t *testing.T) {
	for reason, spoil := range map[string]func(r *record.Result){
		"warm-up": func(r *record.Result) { r.Settled = false },
		"skew":    func(r *record.Result) { r.Skew = new(r.Seconds[0]) },
		"noise":   func(r *record.Result) { r.Seconds[0] *= 2 },
	} {
		results := recordtest.Modify(recordtest.IntraRun(2, 1.4), spoil)
		c := conclusion.FromResults(results)
		if !strings.HasPrefix(c.Behind, "unknown: ") || strings.Contains(c.Behind, "gpu3") || c.Next != "" {
			t.Errorf("%s: %+v", reason, c)
		}
		expectText(t, reason, string(render(t, fmtutil.HTMLFormat, results)), []string{"unknown: "}, []string{"straggler gpu3"})

		rails := recordtest.Modify(results, func(r *record.Result) { r.Scope = record.CrossScope })
		if c := conclusion.FromResults(rails); c.Behind != "" {
			t.Errorf("%s, across nodes: %+v", reason, c)
		}
	}
}

// Without a verdict, the matrix neither flags nor clears a node, however slow it is.
func TestMatrixWithoutVerdictIsNeutral(t *testing.T) {
	for _, settled := range []bool{true, false} {
		results := recordtest.Modify(pages()["pairs"], func(r *record.Result) { r.Settled = settled })
		page := string(render(t, fmtutil.HTMLFormat, results))
		expectText(t, "page", page, []string{"Pair bandwidth: 1.02 to 2.24 GB/s", "median: "},
			[]string{"is slow", `<path class="band"`, `<span class="slow"`})
	}
}

// One of six nodes reaches 45.1 GB/s and the others 49. That is only 8 % less, but the pair test fails it.
func TestMatrixDrawsTheVerdict(t *testing.T) {
	table := conclusion.PairTable{Both: true, GBps: map[[3]int]float64{}}
	for i := range 6 {
		table.Nodes = append(table.Nodes, fmt.Sprintf("gpu-%02d", i+1))
		for j := range i {
			gbps := 49.0
			if i == 3 || j == 3 {
				gbps = 45.1
			}
			table.GBps[[3]int{i, j, 0}] = gbps
			table.GBps[[3]int{j, i, 0}] = gbps
		}
	}
	flagged := straggler.PairVerdict{
		Bidirectional: true, Summary: "gpu-04 is slow", Typical: 49, SlowBelow: 46.55,
		Nodes: []straggler.SlowNode{{Index: 3, Sending: true, Receiving: true}},
	}
	passed := straggler.PairVerdict{Bidirectional: true, Passed: true, Summary: "No node is slow", Typical: 49, SlowBelow: 40}
	for _, c := range []struct {
		name     string
		overall  record.Verdict
		verdicts []straggler.PairVerdict
		heading  string
	}{
		{"flagged", record.Fail, []straggler.PairVerdict{flagged}, "gpu-04 is slow"},
		{"no verdict", record.Fail, nil, "Pair bandwidth: 45.1 to 49.0 GB/s"},
		{"failed by a profile", record.Fail, []straggler.PairVerdict{passed}, "Pair bandwidth: 45.1 to 49.0 GB/s"},
		{"passed", record.Pass, []straggler.PairVerdict{passed}, "No node is slow"},
	} {
		a := conclusion.Attachments{
			Said:  &conclusion.Conclusion{Verdict: c.overall, Nodes: strings.ToUpper(string(c.overall))},
			Pairs: []conclusion.PairTable{table}, PairVerdicts: c.verdicts,
		}
		for _, format := range []string{fmtutil.HTMLFormat, fmtutil.MarkdownFormat} {
			var b strings.Builder
			if err := RenderWith(&b, format, nil, a); err != nil {
				t.Fatal(err)
			}
			text := b.String()
			if !strings.Contains(text, c.heading) || strings.Contains(text, "FAIL") && strings.Contains(text, "No node is slow") {
				t.Errorf("%s as %s: expected the heading %q and no contradiction in\n%s", c.name, format, c.heading, excerpt(text))
			}
		}
	}
	a := conclusion.Attachments{Pairs: []conclusion.PairTable{table}, PairVerdicts: []straggler.PairVerdict{flagged}}
	m := pageMatrices(nil, &a)[0]
	if m.Bands != "M0 3h6v1H0zM3 0h1v6h-1z" || !m.Rows[3].Slow || !m.Cols[3].Slow || m.Rows[2].Slow || len(m.Worst.Rows) != 10 {
		t.Errorf("expected the row, the column and the 10 paths of gpu-04 to be marked: %+v", m)
	}
}

func TestRangeOfPairsHasTheSlowestTest(t *testing.T) {
	for slowest, want := range map[float64]string{47: "", 24: " at best, and 24.0 in the slowest test"} {
		var results []record.Result
		for _, gbps := range []float64{48, slowest, 48} {
			results = append(results, record.Result{Scope: record.PairScope, Hosts: []string{"a", "b"}, Ranks: 2, Groups: 1, Bytes: 1e9,
				Root: new(0), Pairs: []record.Pair{{B: 1}}, Seconds: []float64{1 / gbps}, RankP50: []float64{1 / gbps, 1 / gbps}})
		}
		if got := measuredMatrices(results)[0].rangeTitle(); got != "Pair bandwidth: 48.0 GB/s"+want {
			t.Errorf("%g GB/s: %s", slowest, got)
		}
	}
}
