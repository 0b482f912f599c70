package accept

import (
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
)

var ncclVariableName = lazyregexp.New(`\bNCCL_\w+`)

func variablesIn(text string) []string {
	return sliceutil.Map(ncclVariableName.FindAllStringSubmatch(text, -1), func(match []string) string { return match[0] })
}

// noteKeptVariables warns where the next command would undo a fix, because it sets a variable to its old value. The command must keep
// that value: most such fixes are one of two choices, and after the other, the test needs it.
func (r *Report) noteKeptVariables() {
	fixes := []string{r.advice.remedy}
	for i := range r.Causes {
		c := &r.Causes[i]
		fixes = append(fixes, c.Remedy)
		if c.shown != nil && c.shown.diagnosis != nil {
			fixes = append(fixes, c.shown.diagnosis.overrides...)
		}
	}
	isKept := func(name string) bool { return strings.Contains(" "+r.advice.command, " "+name+"=") }
	names := sliceutil.Filter(variablesIn(strings.Join(fixes, " ")), isKept)
	if len(names) == 0 {
		return
	}
	slices.Sort(names)
	note := "if a fix changes " + strings.Join(slices.Compact(names), " or ") + ", also change it in the command, which sets the old value"
	r.Conclusion.Note = textfmt.Clauses(r.Conclusion.Note, note)
}
