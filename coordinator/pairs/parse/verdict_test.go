package parse

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/reports/record"
	"busbw/reports/stats"
)

func TestOperatorsTable(t *testing.T) {
	text, err := os.ReadFile("testdata/half-speed-node.txt")
	if err != nil {
		t.Fatal(err)
	}
	r, err := pairs.Judge(read(t, string(text)), pairs.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	if len(r.Culprits) != 2 || r.Culprits[0].Kind != pairs.Node || r.Culprits[0].Nodes[0] != "gn644" ||
		r.Culprits[0].Verdict != record.Fail {
		t.Fatalf("culprits %+v; expected gn644 first", r.Culprits)
	}
	if why := strings.Join(r.Culprits[0].Why, "; "); !strings.Contains(why, "not congestion") || !strings.Contains(why, "2 partners") {
		t.Errorf("gn644: %s; expected the same bandwidth with two partners", why)
	}
	u := r.Culprits[1]
	if u.Kind != pairs.Undecided || strings.Join(u.Nodes, " ") != "gn284 gn678" {
		t.Errorf("second %+v; expected gn284 and gn678 undecided", u)
	}
	if u.Remedy() != "measure next: gn284 with gn632; gn678 with gn404" {
		t.Errorf("proposed: %s", u.Remedy())
	}
	if got := strings.Join(r.Good(), " "); got != "gn699 gn632 gn641 gn404" {
		t.Errorf("good nodes: %s", got)
	}
	if len(r.Notes) != 1 || !strings.Contains(r.Notes[0],
		`"crossing TOR" is not the cause: gn404 – gn699 (86.81 GB/s) is fast with it, and gn641 – gn644`) &&
		!strings.Contains(r.Notes[0], `"crossing TOR" is not the cause`) {
		t.Errorf("notes %q", r.Notes)
	}
}

// A slow path is flagged if both its nodes are fast with a third.
func TestOperatorsPath(t *testing.T) {
	r, err := pairs.Judge(read(t, "1-2 = 25 GB/s\n1-3 = 39 GB/s\n2-3 = 39 GB/s\n"), pairs.Limits{})
	if err != nil || len(r.Culprits) != 1 {
		t.Fatalf("%+v, %v", r, err)
	}
	c := r.Culprits[0]
	if c.Kind != pairs.Path || c.Subject() != "1 – 2" || c.Verdict != record.Warn || c.Confidence != "low" {
		t.Errorf("%s %s %s %s; expected the path 1 – 2, as a warning among three nodes", c.Kind, c.Subject(), c.Verdict, c.Confidence)
	}
	r, _ = pairs.Judge(read(t, "1-2 = 25 GB/s\n1-3 = 39 GB/s\n2-3 = 39 GB/s\n"), pairs.Limits{BothGBps: 35, Source: "test"})
	if r.Culprits[0].Kind != pairs.Path {
		t.Errorf("with a limit: %+v", r.Culprits)
	}
}

// A clear slowdown among few machines without a limit is still a warning.
func TestFewMachines(t *testing.T) {
	r, err := pairs.Judge(read(t, "1-2 = 25 GB/s\n1-3 = 39 GB/s\n2-3 = 39 GB/s\n"), pairs.Limits{})
	if err != nil || !r.Found() {
		t.Errorf("%+v, %v", r, err)
	}
}

// Either limit applies to values without a direction.
func TestLimitOfSingleValues(t *testing.T) {
	text := ""
	for i := range 6 {
		for j := range i {
			text += fmt.Sprintf("n%d n%d 180 GB/s\n", j, i)
		}
	}
	for _, l := range []pairs.Limits{{GBps: 365, Source: "test"}, {BothGBps: 365, Source: "test"}} {
		r, err := pairs.Judge(read(t, text), l)
		if err != nil || strings.Join(subjects(r), "; ") != "every pair every pair" {
			t.Fatalf("%+v: %q, %v", l, subjects(r), err)
		}
		var b strings.Builder
		if err := r.WriteText(&b, read(t, text), false); err != nil || !strings.Contains(b.String(), "FAIL  every pair: 180") {
			t.Errorf("%v\n%s", err, &b)
		}
	}
}

// halves returns the pairs of two groups that are fast internally and slow with each other.
func halves(a, b int) string {
	var s strings.Builder
	for i := range a + b {
		for j := range i {
			v := 23.5
			if (i < a) != (j < a) {
				v = 14.5
			}
			fmt.Fprintf(&s, "n%d n%d %g\n", j, i, v)
		}
	}
	return s.String()
}

// Two groups that are slow with each other are not slow nodes, whichever group is larger.
func TestGroups(t *testing.T) {
	for _, size := range [][2]int{{3, 3}, {5, 4}, {4, 5}, {2, 4}, {2, 7}, {9, 2}, {30, 10}} {
		r, err := pairs.Judge(read(t, halves(size[0], size[1])), pairs.Limits{})
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(subjects(r), "; "); !strings.HasPrefix(got, "uplink uplink between {n") || strings.Contains(got, ";") {
			t.Errorf("%v: found %s; expected the uplink", size, got)
		}
	}
}

// Slow paths between otherwise fast nodes are flagged, even if they are too many to be noise.
func TestIsolatedPaths(t *testing.T) {
	var s strings.Builder
	for i := range 8 {
		for j := range i {
			v := 13.5
			if i%2 == 1 && j == i-1 && i < 7 {
				v = 5.5
			}
			fmt.Fprintf(&s, "n%d n%d %g\n", j, i, v)
		}
	}
	r, err := pairs.Judge(read(t, s.String()), pairs.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(subjects(r), "; "); got != "path n0 – n1; path n2 – n3; path n4 – n5" {
		t.Errorf("found %s", got)
	}
}

// everyPair returns a row for each pair of n nodes, with the value other where odd is true and usual elsewhere.
func everyPair(n int, row, usual, other string, odd func(a, b int) bool) (text string) {
	for b := range n {
		for a := range b {
			text += fmt.Sprintf(row+"\n", a, b, []string{usual, other}[stats.Bit(odd(a, b))])
		}
	}
	return text
}

func TestSavedMeasurements(t *testing.T) {
	third := func(a, b int) bool { return a == 3 || b == 3 }
	twos := func(a, b int) bool { return a/2 == b/2 }
	const node = "fail 8 40 [node n3]"
	for text, want := range map[string]string{
		"src,dst,bw,status\n" + everyPair(8, "n%d,n%d,40,%s", "OK", "FAILED",
			third): node,
		everyPair(8, "n%d n%d 40 %s", "ok", "FAILED",
			third): node,
		"src,dst,gpus,bw\n" + everyPair(8, "n%d,n%d,1,%s", "40", "20", third) + everyPair(8, "n%d,n%d,8,%s",
			"90", "90", third): node,
		everyPair(8, "logs/n%d_n%d.log:# Avg bus bandwidth : %s", "40", "20",
			third): node,
		everyPair(8, "n%d_to_n%d_osu_bw.log_77:4194304   %s", "40000.00", "20000.00",
			third): node,
		everyPair(8, "now n%d with n%d\n%s", "# Avg bus bandwidth : 40", "killed",
			third): node,
		everyPair(8, `{"hosts": ["n%d", "n%d"], "busbw": %s}`, "40", "20",
			third): node,
		everyPair(14, "n%d n%d %s", "40", "20",
			twos): "warn 14 40 [path n0 – n1",
		everyPair(14, "n%d n%d %s", "40", "35",
			twos): "warn 14 40 [path n0 – n1",
		everyPair(10, "n%d n%d %s", "40", "44",
			twos): "pass 10 40",
		strings.Replace(bridgedMatrix(6, "", 13, 20), "Enabled (GB/s)", "Disabled (GB/s)\nas follows",
			1): "unknown 6",
		"Device: 0, NVIDIA A100-SXM4-80GB\n" + strings.NewReplacer("Unid", "Bid", " 20",
			" 515").Replace(bridgedMatrix(8, "", 415, 20)): "unknown 8",
		bridgedMatrix(8, "", 80,
			240): "fail 8 240 [path GPU0 – GPU1",
		bridgedMatrix(8, "# ",
			240, 240): "unknown 8",
		bridgedMatrix(4, "> > ",
			11, 11): "unknown 4",
		"Device: 0, Some CPU\nDevice: 1, Radeon\nDevice: 2, Radeon\nInter-Device Numa Distance\nD/D 0 1 2\n0 0 70 70\n1 70 0 70\n2 70 70 0\n" +
			"Unidirectional copy peak bandwidth GB/s\nD/D 0 1 2\n0 N/A 26 12\n1 26 900 45\n2 12 45 900": "fail 3 26 [node GPU1]",
	} {
		tables, _, err := Read(strings.NewReader(text))
		if err != nil {
			t.Errorf("%.80q: %v", text, err)
		} else if got := outcome(t, tables[0]); !strings.HasPrefix(got, want) {
			t.Errorf("%.80q: %s; expected %s", text, got, want)
		}
	}
}

func TestTwoPairsOfNodes(t *testing.T) {
	for last, want := range map[string]bool{"30": true, "36": false} {
		r, err := pairs.Judge(read(t, "n0 n1 44\nn2 n3 43.8\nn0 n2 30\nn0 n3 30.2\nn1 n2 30.1\nn1 n3 "+last+"\n"), pairs.Limits{})
		if err != nil || r.Found() != want || want && (len(r.Culprits) != 1 || r.Culprits[0].Kind != pairs.Uplink) {
			t.Errorf("%s: %+v, %v", last, r, err)
		}
	}
}
