package measure

import (
	"fmt"
	"slices"
	"strings"

	"busbw/coordinator/bench"
	"busbw/coordinator/settings"
	"busbw/reports/record"
)

// storedNCCL returns the version of the stored results that asked for the same library as req, or "".
func storedNCCL(stored []record.Result, req *bench.Request) string {
	for i := range stored {
		isSame := func(name string) bool { return stored[i].Config[name] == req.NCCL[name] }
		if version := ncclVersionOf(&stored[i]); version != "" && isSame(settings.LibraryName) && isSame(settings.LibraryPathName) {
			return version
		}
	}
	return ""
}

// ncclVersionOf returns the versions on a result's nodes without their paths, or "".
func ncclVersionOf(r *record.Result) string {
	versions := record.NCCLVersions(r)
	for i, v := range versions {
		versions[i], _, _ = strings.Cut(v, " ")
	}
	slices.Sort(versions)
	return strings.Join(slices.Compact(versions), " and ")
}

// checkSameNCCL returns ErrCannotResume unless a new result may join the stored ones.
func (w workload) checkSameNCCL(r *record.Result) error {
	now := ncclVersionOf(r)
	if w.storedNCCL == "" || now == "" || now == w.storedNCCL {
		return nil
	}
	return UsageError{fmt.Errorf("%w with another NCCL: the stored results are of %.80q, and the nodes now load %q; "+
		"choose the first with %s or %s, or start again without --resume",
		ErrCannotResume, w.storedNCCL, now, settings.PreloadName, settings.LibraryPathName)}
}

// checkSameSettings returns ErrCannotResume unless a launch has the settings of the results that it continues.
func (w workload) checkSameSettings(b *bench.Bench) error {
	if err := b.CheckSameSettings(w.continued, w.cases, w.varied); err != nil {
		return UsageError{fmt.Errorf("%w: %w: restore that setting, or start again without --resume", ErrCannotResume, err)}
	}
	return nil
}
