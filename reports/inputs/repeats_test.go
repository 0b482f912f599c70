package inputs

import (
	"errors"
	"os"
	"reflect"
	"strings"
	"testing"

	"busbw/reports/base/textio"
	"busbw/reports/stats"
)

// A tableCounter counts the files that begin like a pair table.
type tableCounter struct{ tables int }

func (*tableCounter) Recognizes(textio.Source) bool    { return false }
func (*tableCounter) ReadMatrices(textio.Source) error { return nil }

func (c *tableCounter) Read(f textio.Source) (bool, error) {
	isTable := strings.HasSuffix(f.Path, ".csv")
	c.tables += stats.Bit(isTable)
	return isTable, nil
}

func TestAFileCountsOnceByAnyName(t *testing.T) {
	const dump = `{"header":{"id":"0x1","rank":0,"n_ranks":2,"nnodes":2},"metadata":{"hostname":"gpu00"},` +
		`"coll_perf":{"coll":"AllReduce","coll_sn":1,"coll_msg_size_bytes":1048576,"coll_exec_time_us":100}}` + "\n"
	calls, err := os.ReadFile("../../docs/examples/job/nccl.gpu000.4100.log")
	if err != nil {
		t.Fatal(err)
	}
	for kind, text := range map[string]string{".out": wholeLog, ".log": string(calls), ".json": dump, ".csv": "a,b,GB/s\nn1,n2,48\n"} {
		t.Chdir(saveTree(t, map[string]string{"all/logs/x" + kind: text}))
		file := "all/logs/x" + kind
		err := errors.Join(os.Mkdir("links", 0o755), os.Symlink("../"+file, "links/soft"+kind), os.Link(file, "hard"+kind),
			os.Symlink("all/logs", "latest"))
		if err != nil {
			t.Fatal(err)
		}
		var once tableCounter
		want, err := Read([]string{"all/logs"}, Options{Others: &once})
		if err != nil || len(want.Records)+len(want.Attachments.Calls)+once.tables == 0 {
			t.Fatalf("%s: nothing was read: %v", kind, err)
		}
		names := []string{"all", "all/logs", "latest", "links", file, "./" + file, "latest/x" + kind, "links/soft" + kind, "hard" + kind}
		for i := range len(names) * len(names) {
			args := []string{names[i/len(names)], names[i%len(names)]}
			var others tableCounter
			got, err := Read(args, Options{Others: &others})
			if err != nil || len(got.Records) != len(want.Records) || others != once ||
				!reflect.DeepEqual(got.Attachments.Calls, want.Attachments.Calls) {
				t.Errorf("%q: %d records, %d tables, the calls %v, %v", args, len(got.Records), others.tables, got.Attachments.Calls, err)
			}
			if tree, err := Find(args, nil); err != nil || len(tree.Files) != 1 {
				t.Errorf("%q: found %d files, %v", args, len(tree.Files), err)
			}
		}
	}
}
