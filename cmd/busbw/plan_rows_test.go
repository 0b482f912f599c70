package main

import (
	"encoding/csv"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/plan"
	"busbw/reports/render"
)

func TestPlanHasTheSameRowsInEveryFormat(t *testing.T) {
	series := filepath.Join(top, "docs", "examples", "series")
	// column returns a column of a format that is CSV.
	column := func(heading string, args ...string) (cells []string) {
		out, _, err := planned(t, args...)
		rows, notCSV := csv.NewReader(strings.NewReader(out)).ReadAll()
		if err != nil || notCSV != nil {
			t.Fatal(args, err, notCSV)
		}
		for _, row := range rows[1:] {
			cells = append(cells, row[slices.Index(rows[0], heading)])
		}
		return cells
	}
	for _, c := range []struct {
		design []string
		nodes  []string
	}{
		{[]string{"--like", series}, []string{"1", "2", "4", "8", "16"}},
		{[]string{describeIn(t, fourNodes)}, []string{"4"}},
	} {
		want := column("nodes", append(c.design, "--format", "csv")...)
		if got := slices.Compact(slices.Clone(want)); !slices.Equal(got, c.nodes) {
			t.Errorf("%v: the nodes %v, expected %v", c.design, got, c.nodes)
		}
		if got := column("nodes", append(c.design, "--format", render.SheetFormat)...); !slices.Equal(got, want) {
			t.Errorf("%v: the sheet has the nodes %v, expected %v", c.design, got, want)
		}
		for _, format := range plan.Formats() {
			file := filepath.Join(t.TempDir(), "plan.jsonl")
			if _, _, err := planned(t, append(c.design, "--format", format, "--output", file)...); err != nil {
				t.Fatal(err)
			}
			if stored, _, err := readMeasurements(io.Discard, []string{file}, nil); err != nil || len(stored) != len(want) {
				t.Errorf("%v as %s: %d rows, expected %d; %v", c.design, format, len(stored), len(want), err)
			}
		}
	}
}
