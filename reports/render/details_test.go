package render

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/reports/conclusion"
	"busbw/reports/record"
)

func pageWith(t *testing.T, results []record.Result, a conclusion.Attachments, wants ...string) string {
	t.Helper()
	var page strings.Builder
	if err := RenderWith(&page, "html", results, a); err != nil {
		t.Fatal(err)
	}
	for _, want := range wants {
		if !strings.Contains(page.String(), want) {
			t.Errorf("no %q on the page", want)
		}
	}
	return page.String()
}

func TestPageOfRunHasInventoryAndWarnsOfStraggler(t *testing.T) {
	nodes := record.NodeInventories{}
	for node, cuda := range map[string]string{"a": "12.8", "b": "12.8", "c": "12.4"} {
		nodes.Add(node, map[string]string{record.ItemCUDA: cuda})
	}
	r := record.Result{Format: 1, Run: "r", Op: "all_reduce", Scope: record.GlobalScope, Ranks: 3, Nodes: 3, Groups: 1, Bytes: 1 << 20,
		Seconds: []float64{1e-3}, Wrong: new(int64(0)), Inventory: nodes.Inventory(nil),
		Effective: map[string]string{record.NCCLVersion: "2.27.3"}, Behind: &record.Straggler{Slow: true, Text: "c is slow"}}
	pageWith(t, []record.Result{r}, conclusion.Attachments{},
		"<td>12.8</td><td>2 nodes</td>", "<td>12.4</td><td><b>differs</b>: c</td>", "NCCL</th><td>2.27.3</td>", `class="verdict warn"`)
}

// The table has as many tests as a GPU node, and a row that is too short, as a damaged file may have.
func TestHTMLDetails(t *testing.T) {
	table := &record.NodeTable{Rows: []record.NodeRow{{Node: "gpu001", Verdict: record.Unknown}, {Node: "gpu002", Verdict: record.Fail}}}
	for _, name := range []string{"pairs, one way", "pairs, both ways", "nic loopback", "nic loopback, GPU memory", "host to device",
		"device to host", "gpu to gpu", "all_reduce, intra, gpu, nccl, 8 ranks, 1 GiB or more", "all_reduce inside the node, 1 GiB",
		"compute rate"} {
		table.Tests = append(table.Tests, record.NodeTest{Name: name, Unit: "GB/s", Expected: "a source"})
		table.Rows[1].Cells = append(table.Rows[1].Cells, &record.NodeCell{Value: 48.5, Limit: 45, Verdict: record.Pass})
	}
	table.Rows[1].Cells[4] = &record.NodeCell{Value: 27, Limit: 50, Verdict: record.Fail, Part: "GPU 3 (NVIDIA H100 80GB HBM3, 0000:5d:00.0)"}
	uplinks := &record.Uplinks{Ratio: 2, AloneGBps: 48, TogetherGBps: 24, BisectionGBps: 768, Groups: []record.UplinkGroup{
		{Leaf: "leaf0", Nodes: []string{"gpu001", "gpu002"}, UplinkGBps: 768, Ratio: 2}, {Nodes: []string{"gpu003"}, UplinkGBps: 384},
	}}
	a := conclusion.Acceptance{Verdict: record.Fail, Nodes: []conclusion.NodeVerdict{{Node: "gpu002", Verdict: record.Fail}},
		Conclusion: conclusion.WithVerdict(record.Fail, "1 of 2 nodes failed (gpu002)"),
		Details:    record.Details{NodeTable: table, Uplinks: uplinks}}
	page := pageWith(t, nil, conclusion.Attachments{Accepted: []conclusion.Acceptance{a}},
		"Oversubscribed 2:1", "bisection bandwidth is 768", "<td>gpu001, gpu002</td>", "at least 384", "<td>—</td>", "fail: GPU 3")
	if dir := os.Getenv("BUSBW_PAGES"); dir != "" {
		if err := os.WriteFile(filepath.Join(dir, "details.html"), []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}
