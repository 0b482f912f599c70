package measure

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/reports/record/nodename"
)

// Names may lack the domain, and a note lists those that match no node.
func TestLeaves(t *testing.T) {
	file := filepath.Join(t.TempDir(), "leaves.txt")
	for _, c := range []struct{ text, leaves, note string }{
		{"n1.cluster.local L1\nn2.cluster.local L2\n", "L1 L2", ""},
		{"host,switch\nn1,L1\nn2,L2\nn7,L2\n", "L1 L2", "no node is named n7"},
		{"N1 L1 # new\n", "L1 ", "has no leaf for n2"},
		{"Leaves of hall 2\n\nNode;Leaf;Remark\nn1;L1;\nn2;l1;new\n;;\n", "L1 L1", ""},
		{"sep=,\nhost,rack,\nn1,L1,\nn2,L2,\n", "L1 L2", ""},
		{"```\n| node | leaf |\n|---|---|\n| n1 | L1 |\n| n2 | L2 |\n```\n", "L1 L2", ""},
		{"a L1\nb L2\n", "", "has no effect: none of its names (a, b) is a node of this cluster (n1, n2)"},
	} {
		if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		of, err := ReadLeaves(file)
		if err != nil {
			t.Errorf("%q: %v", c.text, err)
			continue
		}
		f := Leaves{File: file, ByNode: of}
		leaves, note := f.For(nodename.Named([]string{"n1", "n2"}, nil))
		if got := strings.Join(leaves, " "); got != c.leaves || !strings.Contains(note, c.note) || c.note == "" && note != "" {
			t.Errorf("%q: %q, %q; want %q, %q", c.text, got, note, c.leaves, c.note)
		}
	}
}
