package cluster

import (
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"busbw/reports/base/textfmt"
)

// CheckWriters returns an error if another user could have written a key or the settings of a worker, and so control it.
// info must be that of the open file, so that links are followed and the file cannot be exchanged.
func CheckWriters(path string, info fs.FileInfo) error {
	owner := os.Geteuid()
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		owner = int(st.Uid)
	}
	mode := info.Mode()
	switch {
	case mode.IsRegular() && owner != 0 && owner != os.Geteuid(): // a pipe belongs to whoever ran sudo
		return fmt.Errorf("%s belongs to neither root nor the worker's user (%s): run the worker as its owner, or give it a copy",
			path, describeOwner(path))
	case mode&fs.ModeDevice == 0 && mode.Perm()&0o002 != 0: // nothing that is written to /dev/null is read from it
		return fmt.Errorf("%s can be changed by any user (mode %04o): chmod o-w %s", path, mode.Perm(), textfmt.ShellQuote(path))
	}
	return nil
}
