package conclusion

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"busbw/reports/record"
	"busbw/reports/sliceutil"
	"busbw/reports/textfmt"
)

// Limits of the speed line of imported logs.
const (
	maxRuns  = 4 // per test; of more, only the slowest and the fastest are named
	maxTests = 8
)

// speedOfImports returns the speed of every run in imported logs, because the last run alone could hide a slow one.
// It returns "" unless there are several runs and all are imported.
func speedOfImports(measurements []record.Measurement) string {
	if !sliceutil.All(sliceutil.Pointers(measurements), (*record.Measurement).IsImported) {
		return ""
	}
	runs := sliceutil.GroupBy(measurements, func(m record.Measurement) string { return m.Run })
	if len(runs) < 2 {
		return ""
	}
	var fastest []*record.Measurement
	for _, run := range runs {
		for _, h := range headlines(run) {
			fastest = append(fastest, h.fastest...)
		}
	}
	name := func(m *record.Measurement) string {
		test := joinWords(testName(m), textfmt.SanitizeCell(m.Scope))
		if m.Ranks > 2 {
			test += fmt.Sprintf(", %d ranks", m.Ranks)
		}
		return test
	}
	var parts []string
	prefix := commonPrefix(sliceutil.Map(runs, func(run []record.Measurement) string { return run[0].Run }))
	tests := sliceutil.GroupBy(fastest, name)
	for _, test := range tests[:min(len(tests), maxTests)] {
		parts = append(parts, name(test[0])+": "+runSpeeds(test, prefix))
	}
	if len(tests) > maxTests {
		parts = append(parts, fmt.Sprintf("and %d more", len(tests)-maxTests))
	}
	return strings.Join(parts, "; ")
}

// runSpeeds lists the runs of one test by their names without prefix.
func runSpeeds(runs []*record.Measurement, prefix string) string {
	format := func(m *record.Measurement) string {
		return speedText(m) + " (" + textfmt.SanitizeCell(strings.TrimPrefix(m.Run, prefix)) + ")"
	}
	if len(runs) > maxRuns {
		byTime := func(a, b *record.Measurement) int { return cmp.Compare(a.Stats.Median, b.Stats.Median) }
		return fmt.Sprintf("%s to %s in %d runs", format(slices.MaxFunc(runs, byTime)), format(slices.MinFunc(runs, byTime)), len(runs))
	}
	return strings.Join(sliceutil.Map(runs, format), ", ")
}

// commonPrefix returns the file or directory that all runs come from, or "" if there is none.
func commonPrefix(runs []string) string {
	all := func(prefix string) bool {
		return !slices.ContainsFunc(runs, func(run string) bool { return !strings.HasPrefix(run, prefix) })
	}
	if file, _, _ := strings.Cut(runs[0], "#"); all(file + "#") {
		return file
	}
	if dir, _ := path.Split(runs[0]); all(dir) {
		return dir
	}
	return ""
}
