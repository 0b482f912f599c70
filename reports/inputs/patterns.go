package inputs

import (
	"path/filepath"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/store"
)

// JoinOutputs replaces the files of a sweep or an acceptance by their directory, if the arguments name all of its files, as a shell's
// DIR/* does. The arguments that the directory does not stand for remain.
func JoinOutputs(args []string) (joined []string) {
	named := absolutePaths(args)
	isNamed := func(path string) bool { return named[absolute(path)] }
	directoryOf := map[string]string{} // by absolute path
	for _, arg := range args {
		if !store.IsMainResults(arg) && filepath.Base(arg) != store.SweepManifest {
			continue
		}
		dir, err := store.ReadDirectory(filepath.Dir(arg))
		own := slices.Concat(dir.Results, dir.Own, sliceutil.Filter(dir.Subdirectories, store.IsConfirmation))
		if dir.Report != "" {
			own = append(own, dir.Report)
		}
		if err == nil && sliceutil.All(slices.Concat(own, dir.Others, dir.Foreign), isNamed) {
			for _, path := range own {
				directoryOf[absolute(path)] = dir.Path
			}
		}
	}
	for _, arg := range args {
		switch dir, isOwn := directoryOf[absolute(arg)]; {
		case !isOwn:
			joined = append(joined, arg)
		case !named[absolute(dir)]:
			joined, named[absolute(dir)] = append(joined, dir), true
		}
	}
	return joined
}
