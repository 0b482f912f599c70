package pairs

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"busbw/reports/record"
)

// printedNumbers returns the numbers that stand as words in the texts.
func printedNumbers(texts ...string) (numbers []float64) {
	for word := range strings.FieldsSeq(strings.Join(texts, " ")) {
		if v, err := strconv.ParseFloat(strings.Trim(word, "(),±+/"), 64); err == nil {
			numbers = append(numbers, v)
		}
	}
	return numbers
}

// withColorNames replaces the ANSI colors of text by a prefix.
func withColorNames(text string) string {
	return strings.NewReplacer("\x1b[1;31m", " red ", "\x1b[33m", " yellow ", "\x1b[0m", "").Replace(text)
}

func TestTextStatesVerdictsAndNumbers(t *testing.T) {
	term := regexp.MustCompile(`\b(red|yellow|FAIL|WARN|UNKNOWN|PASS|unknown|no slow|flagged|GPU|to decide|to confirm|n\d|x\w+)\b`)
	all, next := []string{"n0", "n1"}, []Probe{{Name: "xprobe"}}
	part := func(v record.Verdict) []Culprit {
		return []Culprit{{Kind: Node, Nodes: all[1:], Verdict: v, GBps: 24, Want: 45}}
	}
	explained := []Culprit{{Kind: All, Verdict: record.Fail, Confidence: "xhigh", Why: []string{"xwhy"}, Cause: "xcause",
		CauseConfidence: "xlow", Fix: "xfix"}}
	fabric := []record.Finding{{Verdict: record.Pass}, {Verdict: record.Warn},
		{Verdict: record.Fail, Got: "3", Want: "2", Evidence: []record.Evidence{{Value: "xwhy"}}, Remedy: "xfix"}}
	level := func(slow, limit float64) []Level {
		return []Level{{Samples: 6, Typical: 50, Noise: 10, Slow: slow, Absolute: limit, singlePair: "xrule"}}
	}
	for rule, c := range map[string]struct {
		report Report
		want   string
	}{
		"passed":       {Report{Cleared: all, Notes: []string{"xnote"}}, "[no slow xnote] []"},
		"GPUs":         {Report{Cleared: all, Next: next, judged: &Table{GPUs: true}}, "[no slow GPU] []"},
		"none passed":  {Report{Doubt: "xdoubt", Next: next}, "[unknown xdoubt to decide xprobe] []"},
		"an open pair": {Report{Cleared: all, Open: &OpenPairs{GBps: 44, Slow: 45}}, "[flagged] [44 45]"},
		"failed":       {Report{Cleared: all[:1], Culprits: part(record.Fail), Open: &OpenPairs{}}, "[red FAIL n1 n0] [24 45]"},
		"a warning":    {Report{Culprits: part(record.Warn), Next: next}, "[yellow WARN n1 to confirm xprobe] [24 45]"},
		"inconclusive": {Report{Culprits: part(record.Unknown), Next: next}, "[yellow UNKNOWN n1 unknown to decide xprobe] [24 45]"},
		"a cause":      {Report{Culprits: explained}, "[red FAIL xhigh xwhy xcause xlow xfix] [0]"},
		"the fabric":   {Report{Cleared: all, Fabric: fabric}, "[PASS yellow WARN red FAIL xwhy xfix no slow] [3 2]"},
		"ten of 13":    {Report{Cleared: all, Next: slices.Repeat([]Probe{{Name: "1"}}, 13)}, "[no slow to decide] [1 1 1 1 1 1 1 1 1 1 3]"},
		"a level":      {Report{Cleared: all, Levels: level(45, 0)}, "[xrule no slow] [6 50 20]"},
		"its limit":    {Report{Cleared: all, Levels: level(45, 0.5)}, "[xrule no slow] [6 50 20 0.5]"},
		"a matrix": {Report{Cleared: all, Levels: level(45, 45), judged: tableOf("0>1/1=48")},
			"[xrule n0 n1 n0 n1 no slow] [6 50 20 1 48]"},
	} {
		var colored, plain strings.Builder
		table := &Table{Nodes: all}
		if err := errors.Join(c.report.WriteText(&colored, table, true), c.report.WriteText(&plain, table, false)); err != nil {
			t.Fatal(err)
		}
		numbers := printedNumbers(strings.ReplaceAll(plain.String(), "-", " ")) // ± may be written as +/-
		expectByRule(t, rule, c.want+" false",
			term.FindAllString(withColorNames(colored.String()), -1), numbers, strings.Contains(plain.String(), "\x1b"))
	}
}

// The typical pair reaches 100 GB/s. A cell is yellow below the threshold of 95, and red below 80.
func TestCellsOfAMatrix(t *testing.T) {
	row := func(samples string, node int, color bool) string {
		var b strings.Builder
		table := tableOf(samples)
		table.writeMatrix(&b, Level{Direction: table.Bandwidth[0].Direction, Typical: 100, Slow: 95}, table.Rails-1, color)
		_, rest, _ := strings.Cut(b.String(), fmt.Sprintf("\nn%d ", node))
		cells, _, _ := strings.Cut(rest, "\n")
		return withColorNames(cells)
	}
	const steps = "0>1=95 0>2=94.9 0>3=80 0>4=79.9 0>6=1e-6 "
	expectByRule(t, "numbers", "95.00 94.90 80.00 79.90 — 0", row(steps, 0, false))
	expectByRule(t, "colors", "95.00 yellow 94.90 yellow 80.00 red 79.90 — red 0", row(steps, 0, true))
	expectByRule(t, "the row sends", "— 20.00", row("0>1=10 1>2=20", 1, false))
	expectByRule(t, "both ways are mirrored", "10.00 20.00", row("0-1=10 1-2=20", 1, false))
	expectByRule(t, "one rail, its best value", "— 30.00", row("0>1=10 0>2/1=20 0>2/1=30!", 0, false))
	expectByRule(t, "numbers up to 16 nodes", "[95] ·", printedNumbers(row("0>15=95", 0, false)), row("0>16=95", 0, false))
	expectByRule(t, "a heat map up to 160", "·", row("0>159=95", 0, false), row("0>160=10", 0, false))
	expectByRule(t, "shades", "--░░▒▒█ ·", row("0>1=94.9 0>2=85 0>3=84.9 0>4=65 0>5=64.9 0>6=40 0>7=39.9 0>16=95", 0, false))
	expectByRule(t, "colored shades", "· yellow - yellow ░ red ░ red █", row(steps+"1>16=95", 0, true))
}

func TestTablesOfThePage(t *testing.T) {
	tables := func(table *Table) (got []any) {
		for _, p := range table.PageTables() {
			got = append(got, p.Title, p.Nodes, p.Both, p.Undirected, p.GBps)
		}
		return got
	}
	expectByRule(t, "one way", "[n0 n1] false false map[[1 0 2]:30]", tables(tableOf("1>0/2=20 1>0/2=30!"))...)
	saved := tableOf("0-1/2=40")
	saved.Title, saved.Undirected = "title", true
	expectByRule(t, "both ways", "title [n0 n1] true true map[[0 1 2]:40 [1 0 2]:40]", tables(saved)...)
}
