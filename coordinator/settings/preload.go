package settings

import (
	"os"
	"path/filepath"
	"strings"
)

// PreloadName is the loader's variable with which jobs often choose their NCCL. A worker takes the NCCL in its own value as the
// default of LibraryName. No job can set the variable, and no runner inherits it.
const PreloadName = "LD_PRELOAD"

// PreloadedNCCL returns the NCCL in this process's LD_PRELOAD, or "". others are the entries that only resemble it, such as plugins.
func PreloadedNCCL() (library string, others []string) {
	for _, entry := range strings.FieldsFunc(os.Getenv(PreloadName), func(c rune) bool { return c == ':' || c == ' ' }) { // ld.so(8)
		name, _, _ := strings.Cut(filepath.Base(entry), ".so")
		switch {
		case library == "" && (name == "libnccl" || name == "librccl"):
			library = entry
		case strings.Contains(entry, "nccl"), strings.Contains(entry, "rccl"):
			others = append(others, entry)
		}
	}
	if absolute, err := filepath.Abs(library); err == nil && strings.Contains(library, "/") { // a bare name is searched for
		library = absolute
	}
	return library, others
}
