package inputs

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"busbw/reports/base/sliceutil"
)

// Each file lies beside the logs of two nodes.
func TestWhichFilesWithoutTextStandForANode(t *testing.T) {
	const zip = "PK\x03\x04"
	for _, c := range []struct{ blanks, unread string }{
		{"gpu3.log", "gpu3.log"},
		{"gpu3.log.xz", "gpu3.log.xz"},
		{"gpu3.xz", "gpu3.xz"},
		{"gpu3.pptx", ""},
		{"gpu2.log.xz", ""}, // the user has unpacked it
	} {
		dir := saveTree(t, map[string]string{"gpu1.log": wholeLog, "gpu2.log": logHeader, c.blanks: zip})
		tree, err := Find([]string{dir}, nil)
		unread := sliceutil.Map(tree.Unread, func(u Unread) string { return filepath.Base(u.Path) })
		if err != nil || !slices.Equal(unread, strings.Fields(c.unread)) {
			t.Errorf("%s: unread are %q, %v; expected %q", c.blanks, unread, err, c.unread)
		}
		if warning := strings.Join(tree.Warnings, "\n"); !strings.Contains(warning, "1 file without text ("+c.blanks+")") {
			t.Errorf("%s: the warning is %q", c.blanks, warning)
		}
	}
}
