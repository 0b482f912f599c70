package selftest

import (
	"archive/tar"
	"bytes"
	"io"
	"regexp"
	"testing"

	"github.com/klauspost/compress/zstd"

	"busbw/reports/store/filetree"
)

func treeOf(t *testing.T, name, text string) *filetree.Tree {
	t.Helper()
	tree := &filetree.Tree{}
	if err := tree.Add(filetree.Entry{Path: name, Kind: filetree.File, Data: []byte(text)}); err != nil {
		t.Fatal(err)
	}
	return tree
}

func TestRecordingReplacesNoFileOfTheArchive(t *testing.T) {
	for _, name := range []string{"topology.json", "Driver.LOG"} {
		if n := new(Node); n.SetRecording(treeOf(t, name, "")) == nil || n.Recording() != nil {
			t.Errorf("%s was accepted", name)
		}
	}
}

// Whatever a node calls itself, its recording is in a directory of its own, without the coordinator's secrets.
func TestRecordingStaysInTheDirectoryOfItsNode(t *testing.T) {
	t.Setenv("HF_TOKEN", "a-long-secret")
	r := &Report{ID: "1"}
	for _, host := range []string{"../../..", "/etc", "", "..", "a\x00/b"} {
		n := &Node{Host: host}
		if err := n.SetRecording(treeOf(t, "attribute", "a-long-secret in /home/alice/x")); err != nil {
			t.Fatal(err)
		}
		r.Nodes = append(r.Nodes, n)
	}
	var archive bytes.Buffer
	if err := r.WriteArchive(&archive); err != nil {
		t.Fatal(err)
	}
	z, err := zstd.NewReader(&archive)
	if err != nil {
		t.Fatal(err)
	}
	defer z.Close()
	inOwnDirectory, files, found := regexp.MustCompile(`^[\w-]+/nodes/\d-[a-z-]*/attribute$`), tar.NewReader(z), 0
	for h, err := files.Next(); err == nil; h, err = files.Next() {
		if text, _ := io.ReadAll(files); inOwnDirectory.MatchString(h.Name) && string(text) == "(redacted) in /home/(redacted)/x" {
			found++
		}
	}
	if found != len(r.Nodes) {
		t.Errorf("found %d of %d recordings", found, len(r.Nodes))
	}
}
