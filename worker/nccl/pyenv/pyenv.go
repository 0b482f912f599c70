// Package pyenv finds the NCCL libraries that pip and conda install, which the dynamic loader does not know.
//
// The search runs no program, and never looks in the working directory. It depends only on variables that a runner
// inherits from its worker, and that no job can set.
package pyenv

import (
	"cmp"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"busbw/reports/base/textfmt"
)

// patterns match NCCL below a prefix. pip's comes first, because PyTorch's wheels load it even if conda has another.
var patterns = [...]string{
	"lib*/python3*/*-packages/nvidia/nccl/lib/libnccl.so.2", // Red Hat has lib64, and Debian has dist-packages
	"lib/libnccl.so.2",
}

// Libraries returns the paths of the libraries, in order of preference. Within a prefix, the newest Python comes first.
func Libraries() (paths []string) {
	for _, prefix := range prefixes() {
		for _, pattern := range patterns {
			names, _ := fs.Glob(os.DirFS(prefix), pattern) // the pattern is well-formed
			slices.SortFunc(names, textfmt.CompareNatural)
			for _, name := range slices.Backward(names) {
				path := filepath.Join(prefix, name)
				if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
					paths = textfmt.AppendUnique(paths, path)
				}
			}
		}
	}
	return paths
}

// prefixes returns where packages are installed: the active environments, the user's directory, and the system's.
func prefixes() []string {
	user := cmp.Or(os.Getenv("PYTHONUSERBASE"), filepath.Join(os.Getenv("HOME"), ".local"))
	all := []string{os.Getenv("VIRTUAL_ENV"), os.Getenv("CONDA_PREFIX"), user}
	if python, err := exec.LookPath("python3"); err == nil { // container images activate an environment only through PATH
		all = append(all, filepath.Dir(filepath.Dir(python)))
	}
	all = append(all, "/usr/local")
	return slices.DeleteFunc(all, func(prefix string) bool { return !filepath.IsAbs(prefix) })
}
