package measure

import (
	"fmt"
	"path"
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

// checkHomeSettings returns ErrCannotResume if a new result has a variable from ~/.nccl.conf that stored ones were measured without.
// Until release 0.12, NCCL did not get the variables of that file.
func (w workload) checkHomeSettings(r *record.Result) error {
	for _, v := range r.Defaults {
		lacksIt := func(s record.Result) bool {
			_, isSetByJob := s.Config[v.Name]
			isSetByNode := slices.ContainsFunc(s.Defaults, func(d record.NodeSetting) bool { return d.Name == v.Name })
			return s.OnNCCL() && len(s.Seconds) > 0 && !isSetByJob && !isSetByNode
		}
		if r.OnNCCL() && path.Base(v.From) == settings.HomeConfName && slices.ContainsFunc(w.stored, lacksIt) {
			return UsageError{fmt.Errorf("%w: %.200q sets %.80q, and the stored results were measured without it; "+
				"move that file aside, or start again without --resume", ErrCannotResume, v.From, v.Name)}
		}
	}
	return nil
}
