package render

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"regexp"
	"strings"
	"testing"

	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/terminal/fmtutil"
	"busbw/reports/testkit/recordtest"
)

// hostileResult returns a result with markup and control characters in every string.
func hostileResult() record.Result {
	const evil = "a|b\"<script>\\x</testcase>]]>`*_\n# TYPE busbw_time_seconds counter\x1b[2J"
	r := recordtest.Sample("intra", "ring", 2, 8, 1e-6)
	r.Algorithm, r.Link, r.Memory, r.Run, r.Hosts, r.Notes = evil, evil, evil, evil, []string{evil}, []string{evil}
	r.Limit = &record.Limit{Name: evil, GBps: 1, How: evil}
	r.Wrong = new(int64(2))
	return r
}

func TestJUnit(t *testing.T) {
	bad := hostileResult()
	failed := recordtest.Sample("cross", "ring", 2, 16)
	failed.Error = "rank 1: lost </error>"
	above := recordtest.Sample("cross", "ring", 2, 1<<20, 1e-6)
	above.Limit = &record.Limit{Name: "NIC line rate", GBps: 50, How: "kernel"}
	caches := above
	caches.Scope, caches.Limit = "intra", &record.Limit{Name: "memory bandwidth", GBps: 50, How: "copy"}
	var got junitSuites
	text := render(t, "junit", append(recordtest.EventfulRun(), bad, failed, above, caches))
	if err := xml.Unmarshal(text, &got); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	// The eventful run has one case with wrong data, one that failed in both launches and one that failed in one.
	if got.Tests != 24+4 || got.Failures != 1+2 || got.Errors != 2+1 {
		t.Errorf("%d tests, %d failures, %d errors", got.Tests, got.Failures, got.Errors)
	}
	for _, s := range got.Suites {
		for _, c := range s.Cases {
			if c.Failure != nil && c.Failure.Type == "above the limit" && !strings.Contains(c.Failure.Message, "NIC line rate (50.00 GB/s)") {
				t.Errorf("%+v", c.Failure)
			}
		}
	}
}

// HELP and TYPE come once, before the samples. Series are unique, labels are escaped, and absent values have no
// sample.
func TestPrometheus(t *testing.T) {
	line := regexp.MustCompile(`^[a-z_]+\{([a-z_]+="(?:[^"\\\n]|\\\\|\\"|\\n)*",?)+\} [-+0-9.e]+$`)
	twice := append(recordtest.EventfulRun(), recordtest.EventfulRun()...)
	for i := range twice {
		if i >= len(twice)/2 {
			twice[i].Run = "later"
		}
	}
	for _, results := range [][]record.Result{recordtest.EventfulRun(), recordtest.PlacementRun(), twice, {hostileResult()}} {
		seen, typed, last := map[string]bool{}, map[string]bool{}, ""
		for l := range strings.Lines(string(render(t, "prom", results))) {
			l = strings.TrimSuffix(l, "\n")
			if strings.HasPrefix(l, "# ") {
				f := strings.Fields(l)
				if f[1] == "TYPE" {
					if typed[f[2]] || f[3] != "gauge" {
						t.Errorf("%q", l)
					}
					typed[f[2]], last = true, f[2]
				}
				continue
			}
			series := l[:strings.LastIndexByte(l, ' ')]
			if !line.MatchString(l) || seen[series] || !strings.HasPrefix(l, last+"{") {
				t.Errorf("%q after %s, seen %v", l, last, seen[series])
			}
			seen[series] = true
		}
		if len(seen) == 0 {
			t.Error("no samples")
		}
	}
	if text := string(render(t, "prom", []record.Result{hostileResult()})); strings.Contains(text, "busbw_busbw") || !strings.Contains(text, "busbw_wrong_elements{") {
		t.Errorf("wrong data has a bandwidth, or is not told:\n%s", text)
	}
}

// Untrusted text cannot break out of a Markdown cell.
func TestMarkdownCells(t *testing.T) {
	text := string(render(t, "md", []record.Result{hostileResult()}))
	bar := regexp.MustCompile(`(^|[^\\])\|`)
	rows := 0
	for l := range strings.Lines(text) {
		if !strings.HasPrefix(l, "|") {
			continue
		}
		rows++
		if n := len(bar.FindAllString(l, -1)); n != 13 {
			t.Errorf("%d bars in %q", n, l)
		}
		if strings.Contains(l, "<script>") {
			t.Errorf("HTML in %q", l)
		}
	}
	if rows != 3 {
		t.Errorf("%d rows of the table in\n%s", rows, text)
	}
}

// No CSV cell may begin like a spreadsheet formula.
func TestNoFormulas(t *testing.T) {
	r := recordtest.Sample("intra", "=1+1", 2, 8, 1e-6)
	r.Run, r.Source, r.Error, r.Notes = "@SUM(A1)", "+cmd|' /C calc'!A0", "-2+3", []string{"\t=HYPERLINK(1)"}
	text := string(render(t, "csv", []record.Result{r}))
	for line := range strings.Lines(text) {
		for cell := range strings.SplitSeq(line, ",") {
			if cell = strings.Trim(cell, "\" \t\n"); cell != "" && strings.ContainsRune("=+-@", rune(cell[0])) {
				t.Errorf("live: %s", cell)
			}
		}
	}
	for _, number := range []string{"-1", "-2.5e-06", "", "12"} {
		if got := fmtutil.EscapeCSV(number); got != number {
			t.Errorf("%q became %q", number, got)
		}
	}
}

func TestJUnitOfOneFailedLaunch(t *testing.T) {
	r := recordtest.Sample("cross", "ring", 2, 64, 1e-6, 1e-6)
	broken := r
	broken.Seconds, broken.Error, broken.Launch = nil, "rank 1: lost", 1
	if got := junitReport([]record.Result{r, broken}, &conclusion.Attachments{}); got.Tests != 1 || got.Errors != 1 || got.Suites[0].Cases[0].Seconds == "" {
		t.Errorf("want one case with an error and a time: %+v", got)
	}
}

// JUnit and Prometheus output show which nodes were accepted.
func TestVerdictsForPrograms(t *testing.T) {
	a := conclusion.Attachments{Accepted: []conclusion.Acceptance{{Verdict: record.Fail, Nodes: []conclusion.NodeVerdict{{Node: "a", Verdict: record.Pass}, {Node: `b"`, Verdict: record.Fail}, {Node: "c", Verdict: record.Unknown}}}}}
	var b bytes.Buffer
	if err := RenderWith(&b, "junit", nil, a); err != nil {
		t.Fatal(err)
	}
	var x junitSuites
	if err := xml.Unmarshal(b.Bytes(), &x); err != nil || x.Tests != 4 || x.Failures != 2 || len(x.Suites) != 4 || x.Suites[3].Errors != 1 {
		t.Errorf("%v: %s", err, &b)
	}
	b.Reset()
	if err := RenderWith(&b, "prom", nil, a); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"busbw_node_accepted{node=\"a\",verdict=\"pass\"} 1\n", `{node="b\"",verdict="fail"} 0`, `{node="c",verdict="unknown"} 0`} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("no %q in\n%s", want, &b)
		}
	}
}

// A trace is valid JSON once its bracket is closed. Each message has an arrow from sender to receiver, and
// timelines do not overlap.
func TestTraceWriter(t *testing.T) {
	var b bytes.Buffer
	w := NewTraceWriter(&b)
	l := record.Timeline{Title: "broadcast 8 B", Lanes: []record.RankTrace{
		{Node: 0, Host: "a", Rank: 0, Moments: []record.TraceEvent{{What: "send to", Peer: 1, Chunk: 0, Step: 1, Bytes: 8, From: 1e-6, To: 2e-6}}},
		{Node: 1, Host: "b\"<", Rank: 1, Moments: []record.TraceEvent{{What: "receive from", Peer: 0, Chunk: 0, Step: 1, Bytes: 8, From: 0, To: 5e-6}}},
	}}
	for range 2 {
		if err := w.Write(l); err != nil {
			t.Fatal(err)
		}
		if text := b.String() + "]"; !json.Valid([]byte(text)) {
			t.Fatalf("cut off here it is not JSON:\n%s", text)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	var all []chromeEvent
	if err := json.Unmarshal(b.Bytes(), &all); err != nil {
		t.Fatal(err)
	}
	count, arrows, last := map[string]int{}, map[int][]chromeEvent{}, 0.0
	for _, e := range all {
		if count[e.Kind]++; e.Kind == "s" || e.Kind == "f" {
			arrows[e.ID] = append(arrows[e.ID], e)
		}
		if e.Kind == "i" {
			if e.At < last {
				t.Errorf("a timeline begins at %g µs, before the end of the last", e.At)
			}
			last = e.At + 5
		}
	}
	if count["M"] != 4 || count["X"] != 4 || count["i"] != 2 || len(arrows) != 2 {
		t.Errorf("%v, %d arrows", count, len(arrows))
	}
	for id, a := range arrows {
		if len(a) != 2 || a[0].Rank != 0 || a[1].Rank != 1 || a[0].At > a[1].At {
			t.Errorf("arrow %d: %+v", id, a)
		}
	}
}
