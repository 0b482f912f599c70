package store

import (
	"os"
	"path/filepath"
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

// Their results belong to their verdict. An acceptance that was killed has no report.
func TestPruneAndArchiveRefuseSweepsAndAcceptances(t *testing.T) {
	sweep, acceptance, other := t.TempDir(), t.TempDir(), t.TempDir()
	if err := os.WriteFile(filepath.Join(sweep, SweepManifest), []byte("{}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	accepted := numbered(0)
	accepted.Verb = record.AcceptVerb
	keep(t, acceptance, AcceptanceResults, accepted)
	keep(t, other, AcceptanceResults, numbered(0))
	for dir, want := range map[string]int{sweep: 1, acceptance: 2, other: 0} {
		keep(t, dir, "launch.jsonl", aged(day)...)
		archives, _, archiveErr := ArchiveAll(dir)
		_, _, pruneErr := Prune(dir, PruneOptions{})
		left, _ := resultFiles(dir)
		isRefused := dir != other
		if len(left) != want || (pruneErr != nil) != isRefused || (archiveErr != nil) != isRefused || (archives == nil) != isRefused {
			t.Errorf("%q is left, expected %d files; prune: %v; archive: %q, %v", left, want, pruneErr, archives, archiveErr)
		}
	}
}
