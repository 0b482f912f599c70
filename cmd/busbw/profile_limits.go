package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"busbw/coordinator/profile"
	"busbw/coordinator/verdict"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/terminal/fmtutil"
)

const profileUsage = "profile with the limits; exit status 3 if a result misses one, 1 if busbw cannot tell"

// optionalProfile loads the profile of a flag. It returns nil for "".
func optionalProfile(name string) (*profile.Profile, error) {
	switch name {
	case "":
		return nil, nil
	case profile.Auto:
		return profile.NewAuto(), nil
	}
	p, err := readProfile(name)
	if err != nil {
		return nil, usageError{err}
	}
	return p, nil
}

func isTerminalFormat(format string) bool {
	return format == fmtutil.TableFormat || format == fmtutil.DetailFormat
}

// isStandaloneFormat reports whether a format shows findings, and is read without the terminal's output.
func isStandaloneFormat(format string) bool {
	return render.ShowsAttachments(format) && !isTerminalFormat(format)
}

// attachedLimits returns the findings for a format to render with the results. In the terminal, writeLimits shows them instead.
func attachedLimits(l verdict.Limits, format string) []record.Finding {
	if isTerminalFormat(format) {
		return nil
	}
	return l.Findings
}

// writeLimits prints each figure beside its limit and source: to out in the terminal's formats, and otherwise to errs. The table
// leaves out the arithmetic of a share.
func writeLimits(out, errs io.Writer, format string, l verdict.Limits) error {
	if l.Name == "" {
		return nil
	}
	if !isTerminalFormat(format) {
		out = errs
	}
	var b strings.Builder
	fmt.Fprintf(&b, "\nprofile %s\n", textfmt.SanitizeCell(l.Name))
	for _, note := range l.Notes {
		fmt.Fprintf(&b, "  %s\n", note)
	}
	for _, f := range foldPasses(l.Findings) {
		subject := f.Subject
		if f.Node != "" {
			subject = f.Node + ": " + subject
		}
		label, want := "limit", f.Want
		if f.Basis != "" && format == fmtutil.TableFormat {
			want = f.ShortWant() + " (" + f.Basis + ")"
		}
		if f.Verdict == record.Unknown {
			label = "needs"
		}
		fmt.Fprintf(&b, "  %-8s %s\n           result  %s\n           %-7s %s\n", strings.ToUpper(string(f.Verdict)),
			textfmt.SanitizeText(subject), textfmt.SanitizeText(f.Got), label, textfmt.SanitizeText(want))
	}
	switch {
	case !l.HasEvidence():
		b.WriteString("  No limit of this profile applies to these results, so they neither pass nor fail.\n")
	case !l.JudgedAny():
		b.WriteString("  No limit of this profile applies to these results. They reach at least half of the slowest prediction.\n")
	}
	_, err := io.WriteString(out, b.String())
	return err
}

// maxListedPasses is the number of results that are listed one by one if they pass the same limit.
const maxListedPasses = 8

// foldPasses keeps only the worst of many results that pass the same limit, in the place of the first.
func foldPasses(findings []record.Finding) (out []record.Finding) {
	type key struct {
		subject, want string
		verdict       record.Verdict
	}
	keyOf := func(f record.Finding) key { return key{f.Subject, f.Want, f.Verdict} }
	worst := map[key]*record.Finding{}
	for _, same := range sliceutil.GroupBy(findings, keyOf) {
		if same[0].Verdict != record.Pass || len(same) <= maxListedPasses {
			continue
		}
		slices.SortStableFunc(same, func(a, b record.Finding) int { return cmp.Compare(a.Measured.Value, b.Measured.Value) })
		f := same[0]
		if f.Measured.AtMost {
			f = same[len(same)-1]
		}
		f.Got += fmt.Sprintf("; the worst of %d that pass", len(same))
		worst[keyOf(f)] = &f
	}
	for _, f := range findings {
		switch folded, isFolded := worst[keyOf(f)]; {
		case !isFolded:
			out = append(out, f)
		case folded != nil:
			out, worst[keyOf(f)] = append(out, *folded), nil
		}
	}
	return out
}
