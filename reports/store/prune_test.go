package store

import (
	"slices"
	"testing"
	"time"

	"busbw/reports/record"
)

const day = 24 * time.Hour

// aged returns a record for each age.
func aged(ages ...time.Duration) (results []record.Result) {
	for i, age := range ages {
		r := numbered(i)
		r.Time = time.Now().Add(-age)
		results = append(results, r)
	}
	return results
}

// A watch continues its file for months. The index of an earlier release has only its beginning.
func TestPruneGoesByTheLastRecord(t *testing.T) {
	for o, want := range map[PruneOptions][]string{
		{OlderThan: 30 * day}:          {"run.jsonl", "watch.jsonl"},
		{OlderThan: 5 * day}:           {"watch.jsonl"},
		{OlderThan: day / 2}:           nil,
		{Keep: 1}:                      {"watch.jsonl"},
		{Keep: 2, OlderThan: 5 * day}:  {"run.jsonl", "watch.jsonl"},
		{Keep: 1, OlderThan: 30 * day}: {"run.jsonl", "watch.jsonl"},
		{DryRun: true}:                 {"old.jsonl", "run.jsonl", "watch.jsonl"},
	} {
		dir := t.TempDir()
		keep(t, dir, "watch.jsonl", aged(90*day, day)...)
		keep(t, dir, "run.jsonl", aged(10*day)...)
		keep(t, dir, "old.jsonl", aged(50*day, 40*day)...)
		writeIndexWithoutEnds(t, dir)
		if _, total, err := Prune(dir, o); err != nil || total != 3 {
			t.Fatalf("%+v: %d files, %v", o, total, err)
		}
		if left, err := resultFiles(dir); err != nil || !slices.Equal(left, want) {
			t.Errorf("%+v leaves %q, %v; expected %q", o, left, err, want)
		}
	}
}

func writeIndexWithoutEnds(t *testing.T, dir string) {
	t.Helper()
	all, err := History(dir)
	if err != nil {
		t.Fatal(err)
	}
	for i := range all {
		all[i].Ended = time.Time{}
	}
	writeIndex(dir, all)
}
