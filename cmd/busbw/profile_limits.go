package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"busbw/coordinator/accept"
	"busbw/coordinator/plan"
	"busbw/reports/conclusion"
	"busbw/reports/fmtutil"
	"busbw/reports/record"
	"busbw/reports/textfmt"
)

const profileUsage = "hardware profile, a name (busbw profile list) or a file; exit status 3 if a result misses its limit"

// optionalProfile loads the profile of a flag. It returns nil for "".
func optionalProfile(name string) (*accept.Profile, error) {
	if name == "" {
		return nil, nil
	}
	p, err := readProfile(name)
	if err != nil {
		return nil, usageError{err}
	}
	return p, nil
}

// profileLimits are stored or imported results, judged by --profile. Without that flag it is zero, and shows nothing.
type profileLimits struct {
	name     string
	findings []record.Finding
}

func judgeByProfile(p *accept.Profile, results []record.Result) profileLimits {
	if p == nil {
		return profileLimits{}
	}
	return profileLimits{p.Name, p.Rates(results, plan.PredictorOf(p))}
}

func (l profileLimits) judgedAny() bool {
	return slices.ContainsFunc(l.findings, func(f record.Finding) bool { return f.Verdict != record.Unknown })
}

func isTerminalFormat(format string) bool {
	return format == fmtutil.TableFormat || format == fmtutil.DetailFormat
}

// attached returns the findings for a format to render with the results. In the terminal, write shows them instead.
func (l profileLimits) attached(format string) []record.Finding {
	if isTerminalFormat(format) {
		return nil
	}
	return l.findings
}

// write prints each figure beside its limit and source: to out in the terminal's formats, and otherwise to errs.
func (l profileLimits) write(out, errs io.Writer, format string) error {
	if l.name == "" {
		return nil
	}
	if !isTerminalFormat(format) {
		out = errs
	}
	var b strings.Builder
	fmt.Fprintf(&b, "\nprofile %s\n", textfmt.SanitizeCell(l.name))
	for _, f := range l.findings {
		subject := f.Subject
		if f.Node != "" {
			subject = f.Node + ": " + subject
		}
		label := "limit"
		if f.Verdict == record.Unknown {
			label = "needs"
		}
		fmt.Fprintf(&b, "  %-8s %s\n           result  %s\n           %-7s %s\n", strings.ToUpper(string(f.Verdict)),
			textfmt.SanitizeText(subject), textfmt.SanitizeText(f.Got), label, textfmt.SanitizeText(f.Want))
	}
	if !l.judgedAny() {
		b.WriteString("  No limit of this profile applies to these results, so they are neither confirmed nor refused.\n")
	}
	_, err := io.WriteString(out, b.String())
	return err
}

// conclude adds the outcome to a conclusion.
func (l profileLimits) conclude(c *conclusion.Conclusion) {
	if l.name != "" {
		c.CheckProfile(l.name, l.findings)
	}
}
