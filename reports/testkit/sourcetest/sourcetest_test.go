package sourcetest

import (
	"io/fs"
	"os"
	"slices"
	"testing"
	"testing/fstest"
)

func TestWalkDirSkipsDotDirectories(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.CopyFS(".", fstest.MapFS{".cache/a.go": {}, ".editorconfig": {}, "b/.old/c.go": {}, "b/d.go": {}}); err != nil {
		t.Fatal(err)
	}
	var got []string
	err := WalkDir(".", func(path string, _ fs.DirEntry, err error) error {
		got = append(got, path)
		return err
	})
	if want := []string{".", ".editorconfig", "b", "b/d.go"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("visited %q, %v; want %q", got, err, want)
	}
}
