package imports

import (
	"slices"
	"strings"

	"busbw/reports/findingid"
	"busbw/reports/record"
	"busbw/reports/sliceutil"
)

// AddChecks adds the problems that busbw check --from finds in the same text, unless t has them. They become warnings, because
// only the benchmark decides the exit status.
func (t *Text) AddChecks(found []record.Finding) {
	const maxAdded = 8
	var added []record.Finding
	for _, f := range sliceutil.Filter(found, func(f record.Finding) bool { return !t.has(f) }) {
		f.Verdict, f.Subject, f.Node, f.Evidence = record.Warn, strings.TrimPrefix(f.Node+": "+f.Subject, ": "), "", nil
		isRepeated := slices.ContainsFunc(added, func(g record.Finding) bool { return g.Subject == f.Subject && g.Got == f.Got })
		if len(added) < maxAdded && !isRepeated {
			added = append(added, f)
		}
	}
	// The state of the peer memory module explains what NCCL's log leaves open.
	module := slices.IndexFunc(added, func(f record.Finding) bool { return f.ID == findingid.GPUDirect })
	logged := slices.IndexFunc(t.Findings, func(f record.Finding) bool { return f.ID == findingid.NCCLGDR })
	if module >= 0 && logged >= 0 {
		t.Findings[logged].Remedy = ""
		t.Findings = slices.Insert(t.Findings, logged, added[module])
		added = slices.Delete(added, module, module+1)
	}
	t.Findings = append(t.Findings, added...)
}

// has reports whether one of t's findings has the same cause as a check.
func (t *Text) has(check record.Finding) bool {
	return slices.ContainsFunc(t.Findings, func(f record.Finding) bool {
		sameSetting := f.ID == findingid.NCCLEnv && f.Subject == check.Subject
		return f.ID == check.ID || sameSetting || f.Remedy != "" && f.Remedy == check.Remedy
	})
}
