package main

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/base/sliceutil"
	"busbw/reports/compare"
	"busbw/reports/conclusion/scaling"
	"busbw/reports/record"
	"busbw/reports/store"
)

// runOnOneNode returns the file and the screen of a run.
func runOnOneNode(t *testing.T, flags string) (path, screen string) {
	path = filepath.Join(t.TempDir(), "run.jsonl")
	return path, simulatedPage(t, func(t *testing.T, screen *strings.Builder) error {
		return runOnCluster(flags)(t, screen, simulatedSetup(&simcluster.Cluster{Nodes: 1, Ranks: 4}), path)
	})
}

func TestOneNodeMeasuresItsGroupOnce(t *testing.T) {
	t.Parallel()
	for _, flags := range []string{"--launches 3", "--soak 20s"} {
		path, screen := runOnOneNode(t, flags)
		results, _, err := store.ReadFile(path)
		if err != nil || len(results) < 6 || len(results)%2 != 0 {
			t.Fatalf("%s: %d results, %v", flags, len(results), err)
		}
		for pair := range slices.Chunk(results, 2) {
			intra, global := pair[0], pair[1]
			isCopy := global.CopyOf == record.IntraScope && global.Time.Equal(intra.Time) && slices.Equal(global.Seconds, intra.Seconds)
			if intra.Scope != record.IntraScope || intra.CopyOf != "" || global.Scope != record.GlobalScope || !isCopy {
				t.Fatalf("%s: expected a measurement and its copy:\n%+v\n%+v", flags, intra, global)
			}
		}
		report, _, status := clitest.Run(t, "report", path)
		if status != exitOK || !strings.Contains(screen, "intra") || strings.Contains(screen+report, "global") {
			t.Errorf("%s: status %d; expected only the scope intra:\n%s\n%s", flags, status, screen, report)
		}
		csv, _, _ := clitest.Run(t, "report", "--format", "csv", path)
		if !strings.Contains(csv, ",intra,") || !strings.Contains(csv, ",global,") {
			t.Errorf("%s: expected both scopes:\n%s", flags, csv)
		}
		onlyGlobal := sliceutil.Filter(results, func(r record.Result) bool { return r.Scope == record.GlobalScope })
		for _, selected := range [][]record.Result{results, onlyGlobal} {
			if tables := scaling.Tables(selected); len(tables) != 1 || len(tables[0].Cells[0].Repeats) != len(results)/2 {
				t.Errorf("%s: a plan would not count %d repeats among %d results", flags, len(results)/2, len(selected))
			}
		}
	}
}

func TestACopyIsComparedOnce(t *testing.T) {
	t.Parallel()
	variant, _ := runOnOneNode(t, "--launches 6")
	for flags, want := range map[string]struct{ tables, rows string }{
		"":               {"intra", "global intra"},
		"--scope intra":  {"intra", "intra"},
		"--scope global": {"global", "global"},
	} {
		baseline, _ := runOnOneNode(t, "--launches 6 "+flags)
		screen, _, _ := clitest.Run(t, "compare", baseline, variant)
		if strings.Count(screen, "out of place, scope ") != 1 || !strings.Contains(screen, "out of place, scope "+want.tables) {
			t.Errorf("%q: expected one table, of %s:\n%s", flags, want.tables, screen)
		}
		var c compare.Comparison
		text, _, _ := clitest.Run(t, "compare", "--format", "json", baseline, variant)
		if err := json.Unmarshal([]byte(text), &c); err != nil {
			t.Fatal(err)
		}
		scopes := strings.Join(sliceutil.Map(c.Rows, func(r compare.Row) string { return r.Scope }), " ")
		if scopes != want.rows || !sliceutil.All(c.Rows, func(r compare.Row) bool { return r.Cells[1].Launches == 6 }) {
			t.Errorf("%q: expected rows of %s with 6 launches:\n%s", flags, want.rows, text)
		}
	}
}
