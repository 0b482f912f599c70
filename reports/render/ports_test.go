package render

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// portRun returns a run of perftest on a port of 50 GB/s, whose large size reaches gbps.
func portRun(file, op string, gbps float64) (run []record.Result) {
	for _, size := range []int64{2, 1 << 20} {
		run = append(run, record.Result{Run: file + "#1", Op: op, Engine: "perftest", Source: "imported: perftest", Scope: record.CrossScope,
			Ranks: 2, Bytes: size, Seconds: []float64{(1 << 20) / gbps / 1e9}, Stated: &record.Stated{},
			Config: map[string]string{"device": "of-" + file, "mtu": "4096"}, Limit: &record.Limit{Name: record.LineRateLimit, GBps: 50}})
	}
	return run
}

func TestPortGridsHaveTheSlowestFirst(t *testing.T) {
	failed := portRun("f", "read_bw", 1)
	failed[1].Error = "retry count exceeded"
	runs := [][]record.Result{
		portRun("a", "read_bw", 48), portRun("b", "read_bw", 24), failed, portRun("c", "write_lat", 2), portRun("d", "write_lat", 1),
	}
	grids, rest := splitPortGrids(runs)
	if len(grids) != 2 || len(rest) != 1 || rest[0][0].Run != "f#1" {
		t.Fatalf("%d grids, and tables of %+v", len(grids), rest)
	}
	if got, want := fmt.Sprint(grids[0].Rows), "[[b 1 MiB 24.00 192.0 48 % of-b] [a 1 MiB 48.00 384.0 96 % of-a]]"; got != want {
		t.Errorf("bandwidths %s, expected %s", got, want)
	}
	if first := grids[1].Rows[0]; first[0] != "d" || first[1] != "2 B" {
		t.Errorf("the slowest latency is %q", first)
	}
	if grids, rest = splitPortGrids(runs[:1]); grids != nil || len(rest) != 1 {
		t.Errorf("one file has lost its table: %+v", grids)
	}
	for _, format := range []string{"table", "md", "html"} {
		var b bytes.Buffer
		if err := RenderWith(&b, format, slices.Concat(runs...), conclusion.Attachments{}); err != nil {
			t.Fatal(err)
		}
		_, grid, _ := strings.Cut(b.String(), "the slowest first")
		if slow, fast := strings.Index(grid, "of-b"), strings.Index(grid, "of-a"); slow < 0 || fast < slow {
			t.Errorf("%s: the slow test is at %d, the fast one at %d", format, slow, fast)
		}
	}
}

// With --run_infinitely, perftest prints many rows of one size.
func TestRepeatedRowsOfAPortCountByTheirMedian(t *testing.T) {
	repeated := slices.Concat(portRun("a", "read_bw", 5), portRun("a", "read_bw", 48), portRun("a", "read_bw", 48))
	grids, _ := splitPortGrids([][]record.Result{repeated, portRun("b", "read_bw", 24)})
	if got, want := fmt.Sprint(grids[0].Rows), "[[b 1 MiB 24.00 192.0 48 % of-b] [a 1 MiB 48.00 384.0 96 % of-a]]"; got != want {
		t.Errorf("bandwidths %s, expected %s", got, want)
	}
	if share := formatCells(&record.Measurements(repeated)[1], false).share; share != "96 %" {
		t.Errorf("the table has a share of %s", share)
	}
}
