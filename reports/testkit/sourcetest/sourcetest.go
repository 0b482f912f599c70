// Package sourcetest walks the module for tests that read its source.
package sourcetest

import (
	"io/fs"
	"path/filepath"
	"strings"
)

// WalkDir is filepath.WalkDir without the directories below root whose names begin with a dot. The go command ignores them too.
// They may hold other copies of the source, or files that only root can read.
func WalkDir(root string, visit fs.WalkDirFunc) error {
	return filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if path != root && d.IsDir() && strings.HasPrefix(d.Name(), ".") {
			return fs.SkipDir
		}
		return visit(path, d, err)
	})
}
