package verdict

import (
	"bytes"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/profile"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/store"
)

// reread returns results as they come back from a file.
func reread(t *testing.T, results []record.Result) []record.Result {
	t.Helper()
	var file bytes.Buffer
	for _, r := range results {
		r.Format, r.Aggregate = record.Format, 1
		if err := json.NewEncoder(&file).Encode(r); err != nil {
			t.Fatal(err)
		}
	}
	results, _, err := store.Read(&file, "results")
	if err != nil {
		t.Fatal(err)
	}
	return results
}

// A file of release 0.8 has a gap only as a note. Once it is read, no wording matters.
func TestRewordingNotesChangesNoVerdict(t *testing.T) {
	p, err := profile.Parse(strings.NewReader("name: p\ngpus: {count: 1, product: H100, source: a}\n"+
		"limits: [{test: pair, link: verbs, at_least: 40, unit: GB/s, source: a}]"), "p")
	if err != nil {
		t.Fatal(err)
	}
	judge := func(results []record.Result) []conclusion.Conclusion {
		alone, _ := explainStored(results, nil)
		byProfile, _ := explainStored(results, p)
		return []conclusion.Conclusion{alone.End, byProfile.End, conclusion.FromResults(results)}
	}
	notes := map[record.Gap]string{
		record.GapRDMA:      "between nodes over TCP, not RDMA: no port is active",
		record.GapGPUDirect: "pairs use host memory, because no port can use GPU memory; no dma-buf",
		record.GapFarPorts:  "pairs use host memory, because jobs cannot use GPUDirect RDMA on rail 0 of any node",
		record.GapPorts:     "each rank uses only one RDMA port",
		record.GapScopes:    "skipped scope cross",
	}
	for gap, note := range notes {
		old := pairTest("r", func(r *record.Result) {
			r.Memory, r.Notes = record.MemoryHost, []string{note}
			if gap == record.GapRDMA {
				r.Link = record.LinkTCP
			}
		})
		results := reread(t, old)
		want := judge(results)
		if _, found := results[0].Gaps[gap]; !found || reflect.DeepEqual(judge(old), want) {
			t.Errorf("%s: the gaps are %v; they must decide, and not the note", gap, results[0].Gaps)
		}
		for _, reworded := range [][]string{nil, {"in other words"}, slices.Sorted(maps.Values(notes))} {
			for i := range results {
				results[i].Notes = reworded
			}
			if got := judge(reread(t, results)); !reflect.DeepEqual(got, want) {
				t.Errorf("%s with the notes %q:\ngot  %+v\nwant %+v", gap, reworded, got, want)
			}
		}
	}
}
