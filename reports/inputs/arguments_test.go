package inputs

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textio"
	"busbw/reports/store"
	"busbw/reports/store/filetree"
)

const checkReport = `{"verdict":"fail","findings":[{"id":"gpu-xid","verdict":"fail"}]}`

// everyText is an OtherReader that knows any file.
type everyText struct{ read []string }

func (o *everyText) Read(s textio.Source) (bool, error) {
	o.read = append(o.read, filepath.Base(s.Path))
	return true, nil
}

func (*everyText) Recognizes(textio.Source) bool    { return true }
func (*everyText) ReadMatrices(textio.Source) error { return nil }

func TestOnlyBlankFilesGoToTheOtherReader(t *testing.T) {
	call := "g\xfc:7:7 [0] NCCL INFO AllReduce: opCount 0 sendbuff 0x1 recvbuff 0x2 count 1 datatype 7 op 0 root 0 comm 0x3 [nranks=8]\n"
	for text, want := range map[string]struct {
		offered int
		err     error
	}{"CA 'mlx5_0'\n": {offered: 1}, wholeLog: {}, segfault: {}, checkReport: {}, call + call: {err: textio.ErrNotUTF8}} {
		others := new(everyText)
		set, err := Read([]string{filepath.Join(saveTree(t, map[string]string{"a": text}), "a")}, Options{Others: others})
		if !errors.Is(err, want.err) || len(others.read) != want.offered || len(set.Files) != 1-want.offered {
			t.Errorf("offered %q and kept %d files, %v, of\n%s", others.read, len(set.Files), err, text)
		}
	}
}

func TestASetHasItsOmissionsAndItsAcceptance(t *testing.T) {
	set, err := Read([]string{saveTree(t, map[string]string{store.AcceptanceResults: wholeLog, store.AcceptanceReport: checkReport, "other.log": segfault})}, Options{})
	if err != nil || len(set.Stored) != 1 || !strings.Contains(strings.Join(set.Warnings, "\n"), "other.log") {
		t.Errorf("%d stored directories, warnings %q, %v", len(set.Stored), set.Warnings, err)
	}
}

func TestArgumentsOfAComparison(t *testing.T) {
	dir := saveTree(t, map[string]string{"two.log": wholeLog + cutLog, "check.json": checkReport})
	for arg, want := range map[string]struct {
		samples int
		fails   bool
	}{"two.log": {samples: 6}, "two.log#1": {samples: 4}, "two.log#2": {samples: 2}, "two.log#3": {fails: true}, "check.json": {fails: true}} {
		if side, _, err := ReadVariant(filepath.Join(dir, arg)); len(side.Samples) != want.samples || (err != nil) != want.fails {
			t.Errorf("%s: %d samples, %v", arg, len(side.Samples), err)
		}
	}
	for _, arg := range []string{"gone.log", "gone.log#1"} {
		if _, _, err := ReadVariant(filepath.Join(dir, arg)); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: %v", arg, err)
		}
	}
}

func TestAJobThatFailedEarlyIsStored(t *testing.T) {
	for log, want := range map[string]int{segfault: 1, wholeLog: 4, wholeLog + segfault: 4} {
		set, err := Read([]string{saveTree(t, map[string]string{"a.log": log})}, Options{})
		if err != nil {
			t.Fatal(err)
		}
		stored := Storable(set.Records, set.Files[0].Text)
		if len(stored) != want || (stored[0].Error+stored[0].LogFailure() != "") != (log != wholeLog) {
			t.Errorf("stored %+v of\n%s", stored, log)
		}
	}
}

func TestAnAcceptanceIsNamedByItsFiles(t *testing.T) {
	dir := saveTree(t, map[string]string{store.AcceptanceReport: checkReport, store.AcceptanceResults: wholeLog})
	files := []string{filepath.Join(dir, store.AcceptanceReport), filepath.Join(dir, store.AcceptanceResults)}
	for _, arg := range append(files, dir) {
		if _, found, ok := FindAcceptance(arg); !ok || found != dir {
			t.Errorf("%s: %s, %t", arg, found, ok)
		}
	}
	if all, one := JoinOutputs(files), JoinOutputs(files[1:]); !slices.Equal(all, []string{dir}) || !slices.Equal(one, files[1:]) {
		t.Errorf("all files are %q, and one is %q", all, one)
	}
}

func TestATreeHasTheLogsBesideARecording(t *testing.T) {
	tree, err := Find([]string{saveTree(t, map[string]string{filetree.InputsFile: "{}", "dmesg": "a", "nccl.log": "b", "sys/x": "c"})}, nil)
	names := sliceutil.Map(tree.Files, func(f textio.Source) string { return filepath.Base(f.Path) })
	if err != nil || !slices.Equal(names, []string{"dmesg", "nccl.log"}) {
		t.Errorf("%q, %v", names, err)
	}
}
