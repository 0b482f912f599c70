package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"busbw/coordinator/measure"
	"busbw/coordinator/profile"
	"busbw/reports/record"
	"busbw/reports/record/migrate"
	"busbw/reports/store"
)

// filesOfAllReleases returns the stored files that match a pattern, of which there must be some.
func filesOfAllReleases(t *testing.T, pattern string) []string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join("testdata", "releases", "*", pattern))
	if err != nil || len(paths) == 0 {
		t.Fatalf("no file matches %s: %v", pattern, err)
	}
	return paths
}

// What was read is written and read again, with its revision and without it. Release 0.13 drops that key.
func TestSecondMigrationOfRecordsChangesNothing(t *testing.T) {
	t.Parallel()
	for _, path := range append(filesOfAllReleases(t, "*.jsonl.zst"), filesOfAllReleases(t, "*/*.jsonl.zst")...) {
		results, _, err := store.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range results {
			if r.Revision != record.Revision || !migrate.Predates(&r, 15) {
				t.Fatalf("%s: revision %d, written by %s", path, r.Revision, r.Source)
			}
			line, err := store.Encode(r)
			if err != nil {
				t.Fatal(err)
			}
			for _, text := range [][]byte{line, bytes.Replace(line, []byte(`"revision"`), []byte(`"ignored"`), 1)} {
				again, _, err := store.Read(bytes.NewReader(text), path)
				if err != nil || !reflect.DeepEqual(again, []record.Result{r}) {
					t.Fatalf("%s: %v\nfirst %+v\nthen  %+v", path, err, r, again)
				}
			}
		}
	}
}

func TestSecondMigrationOfManifestsChangesNothing(t *testing.T) {
	t.Parallel()
	for _, dir := range filesOfAllReleases(t, "sweep") {
		first, err := measure.ReadManifest(dir)
		if err != nil {
			t.Fatal(err)
		}
		for _, v := range first.Variants {
			if v.Settings["NCCL_BUFFSIZE"] != "" || len(v.Given) != len(v.Env) {
				t.Errorf("%s: %+v; want no buffer size, and the names of Env as Given", dir, v)
			}
		}
		for _, revision := range []int{0, record.Revision, record.Revision + 1} {
			stored, copied := *first, t.TempDir()
			stored.Revision = revision
			text, err := json.Marshal(stored)
			if err == nil {
				err = os.WriteFile(filepath.Join(copied, store.SweepManifest), text, 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
			stored.Revision = max(revision, record.Revision)
			if again, err := measure.ReadManifest(copied); err != nil || !reflect.DeepEqual(again, &stored) {
				t.Errorf("%s, revision %d: %v\nfirst %+v\nthen  %+v", dir, revision, err, first, again)
			}
		}
	}
}

func TestSecondMigrationOfProfilesChangesNothing(t *testing.T) {
	t.Parallel()
	for _, path := range filesOfAllReleases(t, "profile.yaml") {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		first, err := profile.Parse(bytes.NewReader(text), path)
		if err == nil {
			text, err = first.YAML()
		}
		if err != nil {
			t.Fatal(err)
		}
		if again, err := profile.Parse(bytes.NewReader(text), path); err != nil || !reflect.DeepEqual(again, first) {
			t.Errorf("%s: %v\nfirst %+v\nthen  %+v", path, err, first, again)
		}
	}
}

// busbw never writes a report that it has read, so the test puts what the migration has derived into the stored keys.
func TestSecondMigrationOfReportsChangesNothing(t *testing.T) {
	t.Parallel()
	for _, path := range filesOfAllReleases(t, "acceptance/report.json") {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		first, err := store.ParseAttachments(text, path)
		if err != nil {
			t.Fatal(err)
		}
		derived, err := json.Marshal(first.Accepted[0].Details)
		if err != nil {
			t.Fatal(err)
		}
		var keys map[string]any
		for _, part := range [][]byte{text, derived} {
			if err := json.Unmarshal(part, &keys); err != nil {
				t.Fatal(err)
			}
		}
		keys["conclusion"] = first.Accepted[0].Conclusion
		if text, err = json.Marshal(keys); err != nil {
			t.Fatal(err)
		}
		if again, err := store.ParseAttachments(text, path); err != nil || !reflect.DeepEqual(again, first) {
			t.Errorf("%s: %v\nfirst %+v\nthen  %+v", path, err, first, again)
		}
	}
}
