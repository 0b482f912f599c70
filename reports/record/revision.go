package record

import (
	"fmt"

	"busbw/collectives/ncclenv"
)

// Revision is stored in every record, report.json and sweep.json. Raise it when stored data has to be restated, and add a step
// for lower revisions to package migrate, or to the migrate.go beside the file's reader. Unlike a higher Format, a higher
// revision does not keep a reader from opening the file. Files of release 0.13 and earlier have none.
const Revision = 1

// Predates reports whether r is from before release 0.minor. The first releases had no number.
func (r *Result) Predates(minor int) bool {
	var ownMajor, ownMinor int
	_, err := fmt.Sscanf(r.Source, "busbw %d.%d", &ownMajor, &ownMinor)
	return err != nil || ownMajor == 0 && ownMinor < minor
}

// Records reports whether r would show a variable that was set. Up to release 0.13, the native engine followed the
// NCCL_TOPO_FILE of /etc/nccl.conf, but did not store it.
func (r *Result) Records(name string) bool {
	return name != ncclenv.TopoFileName || r.Engine != NativeEngine || !r.Predates(14)
}
