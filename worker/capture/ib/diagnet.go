package ib

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/rdma/ibdiag"
	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/capture/section"
)

const diagnetLog = "ibdiagnet2.log (by default in /var/tmp/ibdiagnet2)"

// CheckDiagnet reports the errors of ibdiagnet as failures and its warnings as warnings.
func CheckDiagnet(s section.Section) (out []record.Finding) {
	for _, run := range ibdiag.ParseDiagnet(slices.Values(s.Lines)) {
		before := len(out)
		for _, severity := range []ibdiag.Severity{ibdiag.Error, ibdiag.Warning} {
			out = append(out, diagnetMessages(run, severity)...)
			out = append(out, diagnetOmissions(run, severity)...)
		}
		switch {
		case len(out) > before:
		case len(run.Summary) == 0:
			out = append(out, s.Truncated("ibdiagnet", "the summary is missing"))
		default:
			out = append(out, record.Finding{ID: findingid.FabricDiagnostic, Subject: "ibdiagnet", Verdict: record.Pass,
				Got: "no errors or warnings in " + textfmt.Count(len(run.Summary), "stage")})
		}
	}
	for i := range out {
		out[i].Node = s.Node
	}
	return out
}

// diagnetFinding returns a finding with the verdict of a severity. line is the evidence.
func diagnetFinding(severity ibdiag.Severity, subject, got, line string) record.Finding {
	f := record.Finding{ID: findingid.FabricDiagnostic, Verdict: record.Fail, Subject: subject, Got: got,
		Want:     fmt.Sprintf("no %s from ibdiagnet", severity),
		Evidence: []record.Evidence{{From: "ibdiagnet", Value: section.Shorten(line)}},
		Remedy:   "read the details in " + diagnetLog}
	if severity == ibdiag.Warning {
		f.Verdict = record.Warn
	}
	return f
}

// diagnetMessages returns a finding for each distinct message. A large fabric has many thousands, so those of one
// check are only counted beyond section.MaxItems.
func diagnetMessages(run ibdiag.Diagnosis, severity ibdiag.Severity) (out []record.Finding) {
	seen := map[ibdiag.Message]bool{}
	count := map[string]int{} // by check
	var unlisted []ibdiag.Message
	for _, m := range run.Messages {
		if m.Severity != severity || seen[m] {
			continue
		}
		seen[m] = true
		count[checkName(m)]++
		switch n := count[checkName(m)]; {
		case n <= section.MaxItems:
			out = append(out, messageFinding(m))
		case n == section.MaxItems+1:
			unlisted = append(unlisted, m)
		}
	}
	for _, m := range unlisted {
		got := textfmt.Count(count[checkName(m)]-section.MaxItems, "more "+string(severity))
		out = append(out, diagnetFinding(severity, checkName(m), got, m.Line))
	}
	return out
}

func checkName(m ibdiag.Message) string { return cmp.Or(m.Check, m.Stage, "ibdiagnet") }

func messageFinding(m ibdiag.Message) record.Finding {
	got := cmp.Or(m.Text, fmt.Sprintf("finished with %ss, which the text does not show", m.Severity))
	f := diagnetFinding(m.Severity, cmp.Or(placeName(m.Place), checkName(m)), textfmt.SanitizeText(got), m.Line)
	switch {
	case m.Peer != "":
		f.ID = findingid.FabricLink
		f.Subject += " to " + placeName(m.Peer)
		f.Remedy = "reseat or replace the cable or module; compare the settings of both ends"
	case m.Counter != "":
		f.ID = findingid.RDMACounters
		f.Subject += " " + m.Counter
		f.Remedy = "check the link of this port; ibqueryerrors -r shows its other end and its other counters"
	}
	return f
}

// placeParts matches "gpu03/mlx5_2/P1" and "leaf1/U1/P9", also without the port. U1 is the only chip of most switches.
var placeParts = lazyregexp.New(`^([^/]+)/(?:U1|([^/]+))(?:/P(\d+))?$`)

// placeName writes a place of ibdiagnet as the other findings do: "gpu03 mlx5_2 port 1", "leaf1 port 9".
func placeName(place string) string {
	m := placeParts.FindStringSubmatch(place)
	if m == nil {
		return place
	}
	name := strings.TrimSpace(m[1] + " " + m[2])
	if m[3] != "" {
		name += " port " + m[3]
	}
	return name
}

// diagnetOmissions returns a finding for each stage whose count in the summary exceeds its messages in the text.
func diagnetOmissions(run ibdiag.Diagnosis, severity ibdiag.Severity) (out []record.Finding) {
	shown := map[string]int{} // by stage
	shownTotal, total := 0, 0
	for _, m := range run.Messages {
		if m.Severity == severity && m.Text != "" {
			shown[m.Stage]++
			shownTotal++
		}
	}
	for _, stage := range run.Summary {
		n := stage.Errors
		if severity == ibdiag.Warning {
			n = stage.Warnings
		}
		total += n
		if n > shown[stage.Name] {
			got := textfmt.Count(n, string(severity)) + " in the summary, more than the text shows"
			row := fmt.Sprintf("%s: %d warnings, %d errors", stage.Name, stage.Warnings, stage.Errors)
			f := diagnetFinding(severity, stage.Name, got, row)
			f.Remedy = "pass the complete " + diagnetLog + " to busbw check --from"
			out = append(out, f)
		}
	}
	if shownTotal >= total { // an excerpt may lack the headings that assign messages to stages
		return nil
	}
	return out
}
