package inputs

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"busbw/reports/base/sliceutil"
	"busbw/reports/imports/parser"
)

// saveTree writes files to a new directory.
func saveTree(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestAFailureCountsAfterAnyNumberOfTests(t *testing.T) {
	many := strings.Repeat(wholeLog, parser.MaxRuns)
	for test, want := range map[string]bool{wholeLog: false, logHeader: true, strings.Replace(wholeLog, "0 OK", "1 FAILED", 1): true} {
		set, err := Read([]string{saveTree(t, map[string]string{"loop.log": many + wholeLog + test + wholeLog})}, Options{})
		if c := set.Ends.Conclude(set.Results); err != nil || c.Failed() != want {
			t.Errorf("%q, %v after\n%s", c.Nodes, err, test)
		}
	}
}

func TestNoLogIsHiddenByItsNeighbors(t *testing.T) {
	const dump = `{"header":{"id":"0x1","rank":0,"n_ranks":2,"nnodes":2},"metadata":{"hostname":"gpu00"},` +
		`"coll_perf":{"coll":"AllReduce","coll_sn":1,"coll_msg_size_bytes":1048576,"coll_exec_time_us":100}}` + "\n"
	lostRank := strings.Replace(wholeLog, "#  Rank 0 Group 0 Pid 10 on gpu00 device 0 [0x18] NVIDIA H100\n", "", 1)
	for _, c := range []struct {
		files   map[string]string
		read    string
		records int
	}{
		{map[string]string{"job/0.log": dump, "job/1.log": dump, "job/job.err": segfault}, "job job.err", 1},
		{map[string]string{"job/0.log": dump, "job/test.log": wholeLog}, "job test.log", 5},
		{map[string]string{"a.log": wholeLog, "b.log": lostRank}, "a.log b.log", 8},
	} {
		set, err := Read([]string{saveTree(t, c.files)}, Options{})
		read := sliceutil.Map(set.Files, func(f File) string { return filepath.Base(f.Path) })
		if err != nil || !slices.Equal(read, strings.Fields(c.read)) || len(set.Records) != c.records || set.LeftOut != nil {
			t.Errorf("read %q with %d records, and left out %q, %v; expected %s", read, len(set.Records), set.LeftOut, err, c.read)
		}
	}
}
