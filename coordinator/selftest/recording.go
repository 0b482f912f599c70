package selftest

import (
	"archive/tar"
	"fmt"
	"strings"

	"busbw/reports/store/filetree"
)

// The archive's own files in the directory of a node.
const (
	topologyFile = "topology.json"
	logSuffix    = ".log"
)

// SetRecording sets the recording of a node. It refuses one that would replace the archive's own files.
func (n *Node) SetRecording(tree *filetree.Tree) error {
	for _, e := range tree.Entries() {
		name := strings.ToLower(e.Path)
		if name == topologyFile || strings.HasSuffix(name, logSuffix) && !strings.Contains(name, "/") {
			return fmt.Errorf("the name %q is reserved", e.Path)
		}
	}
	n.recording = tree
	return nil
}

// Recording returns the recording of a node, or nil.
func (n *Node) Recording() *filetree.Tree { return n.recording }

// writeRecording adds a recording to the archive, below dir.
func (r *Report) writeRecording(files *tar.Writer, dir string, tree *filetree.Tree) error {
	redacted := map[string]string{} // most attributes have one of a few values
	for _, e := range tree.Entries() {
		header, text := r.header(dir+e.Path), ""
		switch e.Kind {
		case filetree.Dir:
			header.Typeflag, header.Name, header.Mode = tar.TypeDir, header.Name+"/", 0o755
		case filetree.Link:
			header.Typeflag, header.Linkname, header.Mode = tar.TypeSymlink, string(e.Data), 0o777
		case filetree.File:
			var isKnown bool
			if text, isKnown = redacted[string(e.Data)]; !isKnown {
				text = r.redactFile(e.Path, e.Data)
				redacted[string(e.Data)] = text
			}
		}
		if err := writeEntry(files, header, text); err != nil {
			return err
		}
	}
	return nil
}
