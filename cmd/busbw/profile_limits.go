package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"busbw/coordinator/plan"
	"busbw/coordinator/profile"
	"busbw/reports/conclusion"
	"busbw/reports/fmtutil"
	"busbw/reports/record"
	"busbw/reports/textfmt"
)

const profileUsage = "profile with the limits; exit status 3 if a result misses one"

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

// profileLimits are stored or imported results, judged by --profile. Without that flag it is zero, and shows nothing.
type profileLimits struct {
	name     string
	findings []record.Finding
	notes    []string // what the limits assume about the hardware
}

// judgeByProfile judges each run by the limits for its own network.
func judgeByProfile(p *profile.Profile, results []record.Result) profileLimits {
	if p == nil {
		return profileLimits{}
	}
	ofRun := map[string]record.Network{}
	for i := range results {
		ofRun[results[i].Run] = cmp.Or(ofRun[results[i].Run], results[i].Network)
	}
	var networks []record.Network
	byNetwork := map[record.Network][]record.Result{}
	for _, r := range results {
		n := ofRun[r.Run]
		if byNetwork[n] == nil {
			networks = append(networks, n)
		}
		byNetwork[n] = append(byNetwork[n], r)
	}
	l := profileLimits{name: p.Name}
	for _, n := range networks {
		fitted := p.For(profile.FoundInResults(byNetwork[n]))
		l.findings = append(l.findings, fitted.Rates(byNetwork[n], plan.PredictorOf(fitted))...)
		usesNetwork := slices.ContainsFunc(byNetwork[n], func(r record.Result) bool { return r.Nodes != 1 })
		if assumed := fitted.AssumedNetwork(); assumed != "" && usesNetwork {
			l.notes = append(l.notes, "The results do not show a node's ports, so "+assumed+" is assumed; --network states others.")
		}
	}
	return l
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
	for _, note := range l.notes {
		fmt.Fprintf(&b, "  %s\n", note)
	}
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
