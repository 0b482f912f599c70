package selftest

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/terminal"
)

const (
	maxNamedNodes      = 4
	maxCauseBytes      = 3000
	maxLaterCauseBytes = 200 // the archive has the rest
)

// WriteLine prints the one line of a layer, from its outcomes on all nodes and between two.
func WriteLine(w io.Writer, layer []Outcome) error {
	term, top := terminal.OnScreen(w), worst(layer)
	text := top.Text
	switch {
	case top.Status == Fail:
		text = where(withStatus(layer, Fail))
	case len(layer) > 1:
		text = describeNodes(layer, top)
	}
	if top.Status.Works() && len(top.With) > 0 && top.Layer == DefaultRun { // the others need none
		text += "; with " + strings.Join(top.With, " ")
	}
	color := map[Status]record.Verdict{Fail: record.Fail, Error: record.Fail, Warn: record.Warn, Pass: record.Pass}[top.Status]
	status := term.Verdict(color, fmt.Sprintf("%-*s", len(Skipped), top.Status))
	var b bytes.Buffer
	label := fmt.Sprintf("%-*s  %s  ", len(GPUDirectWrite), top.Layer, status)
	term.Wrap(&b, label, strings.Repeat(" ", terminal.Width(label)), term.Text(textfmt.SanitizeText(text)))
	_, err := w.Write(b.Bytes())
	return err
}

// describeNodes returns the text of the worst outcome, and which nodes have which status.
func describeNodes(layer []Outcome, top Outcome) string {
	if !top.Status.Works() && len(withStatus(layer, top.Status)) == len(layer) {
		return top.Text
	}
	parts := []string{top.Text + ", " + where(withStatus(layer, top.Status))}
	for _, s := range []Status{Warn, Pass, Skipped, NA} {
		if others := withStatus(layer, s); s != top.Status && len(others) > 0 {
			parts = append(parts, string(s)+" "+where(others))
		}
	}
	return strings.Join(parts, "; ")
}

// where names the nodes of outcomes: "on a, b", "on 16 nodes and between a and b".
func where(outcomes []Outcome) string {
	var alone, parts []string
	for _, o := range outcomes {
		if len(o.Nodes) == 1 {
			alone = append(alone, o.Nodes[0])
		} else {
			parts = append(parts, "between "+strings.Join(o.Nodes, " and "))
		}
	}
	switch {
	case len(alone) > 1 && outcomes[0].Status == Pass:
		parts = slices.Insert(parts, 0, "on "+textfmt.Count(len(alone), "node"))
	case len(alone) > 0:
		parts = slices.Insert(parts, 0, "on "+textfmt.List(alone, maxNamedNodes))
	}
	return strings.Join(parts, " and ")
}

// WriteConclusion prints the verdict, the first failure with its cause and the setting that avoids it, the name of
// the archive, unless that is empty, and the remedy of a known cause.
func (r *Report) WriteConclusion(w io.Writer, archive string) error {
	var b bytes.Buffer
	term := terminal.For(w)
	row := func(label, text string) {
		const labelWidth = len("archive  ")
		text = textfmt.Sanitize(strings.ReplaceAll(r.redact(text), "\n", "; "), maxCauseBytes)
		if text != "" {
			term.Wrap(&b, fmt.Sprintf("%-*s", labelWidth, label), strings.Repeat(" ", labelWidth), text)
		}
	}
	b.WriteByte('\n')
	row("result", r.verdict())
	for i, failed := range byLayer(r.Failures()) {
		first := failed[max(0, slices.IndexFunc(failed, func(o Outcome) bool { return o.Cause.IsKnown() }))]
		if i > 0 {
			row("also", r.describeLater(first, failed))
			continue
		}
		row("cause", first.Text)
		row("control", r.Control().text())
		row("avoid", r.avoidance(first))
	}
	if r.blamesPeerAccess() {
		row("fix", r.peerSettings().Repair())
	}
	row("checks", r.failedChecks())
	for _, missing := range r.Missing[:min(len(r.Missing), maxNamedNodes)] {
		row("note", missing)
	}
	row("archive", archive)
	if i := slices.IndexFunc(r.Outcomes, func(o Outcome) bool { return o.Cause.IsKnown() }); i >= 0 {
		row(conclusion.NextLabel, r.Outcomes[i].Cause.Remedy)
	}
	_, err := w.Write(b.Bytes())
	return err
}

// describeLater words the failures of a layer that was not the first to fail, with the cause of one of them.
func (r *Report) describeLater(first Outcome, failed []Outcome) string {
	cause := textfmt.Sanitize(r.redact(cmp.Or(first.Cause.What, first.Text)), maxLaterCauseBytes)
	text := fmt.Sprintf("%s failed %s: %s", first.Layer, where(failed), cause)
	if avoidance := r.avoidance(first); avoidance != "" {
		text += "; avoid: " + avoidance
	}
	return text
}

// peerSettings returns what the checks rule out on the nodes with a failure.
func (r *Report) peerSettings() conclusion.PeerSettings {
	failures := r.Failures()
	return conclusion.PeerSettingsOf(sliceutil.Filter(r.Findings, func(f record.Finding) bool {
		return f.Node == "" || slices.ContainsFunc(failures, func(o Outcome) bool { return slices.Contains(o.Nodes, f.Node) })
	}))
}

func (r *Report) verdict() string {
	if failed := byLayer(r.Failures()); failed != nil {
		return fmt.Sprintf("FAIL: %s %s", failed[0][0].Layer, where(failed[0]))
	}
	if untried := byLayer(r.Errors()); untried != nil {
		return fmt.Sprintf("INCOMPLETE: %s could not be tried %s", untried[0][0].Layer, where(untried[0]))
	}
	if r.Ended != nil {
		return "INCOMPLETE: " + r.Ended.Error()
	}
	count := map[Status]int{}
	for _, layer := range byLayer(r.Outcomes) {
		count[worst(layer).Status]++
	}
	text := fmt.Sprintf("PASS: %s passed", textfmt.Count(count[Pass]+count[Warn], "layer"))
	if count[Warn] > 0 {
		text += fmt.Sprintf(" (%d with a warning)", count[Warn])
	}
	if count[NA] > 0 {
		text += fmt.Sprintf(", %d n/a", count[NA])
	}
	if gaps := r.unjudged(); gaps != "" {
		text += "; " + conclusion.UnjudgedLabel + ": " + gaps
	}
	return text
}

// unjudged names the layers that count as passed, although some nodes lack them.
func (r *Report) unjudged() string {
	var places []string
	layersAt := map[string][]string{}
	for _, layer := range byLayer(r.Outcomes) {
		ofOneNode := sliceutil.Filter(layer, func(o Outcome) bool { return len(o.Nodes) == 1 })
		if lacking := withStatus(ofOneNode, NA); len(lacking) > 0 && worst(layer).Status.Works() {
			place := where(lacking)
			places, layersAt[place] = textfmt.AppendUnique(places, place), append(layersAt[place], string(layer[0].Layer))
		}
	}
	return strings.Join(sliceutil.Map(places, func(place string) string { return strings.Join(layersAt[place], ", ") + " " + place }), "; ")
}

// avoidance returns the setting that avoids a failure, and whether the default run has confirmed that.
func (r *Report) avoidance(failed Outcome) string {
	if failed.Avoid == "" && failed.Cause.IsKnown() { // its remedy may name one
		return ""
	}
	if failed.Avoid == "" {
		return "no known setting avoids it"
	}
	if failed.ByDriver {
		return failed.Avoid + " protects only NCCL and busbw; until the fix, let no job copy between these GPUs"
	}
	for _, o := range r.Outcomes {
		if o.Layer == DefaultRun && o.Status.Works() && o.covers(failed) && slices.Contains(o.With, failed.Avoid) {
			return failed.Avoid + " (the default run passes with " + strings.Join(o.With, " ") + ")"
		}
	}
	return failed.Avoid
}

// failedChecks names the first check that has failed, preferably on a node with a failed layer. It may be the cause.
func (r *Report) failedChecks() string {
	failed := slices.DeleteFunc(slices.Clone(r.Findings), func(f record.Finding) bool { return f.Verdict != record.Fail })
	if len(failed) == 0 {
		return ""
	}
	first := failed[0]
	if layers := r.Failures(); len(layers) > 0 {
		first = failed[max(0, slices.IndexFunc(failed, func(f record.Finding) bool { return slices.Contains(layers[0].Nodes, f.Node) }))]
	}
	return fmt.Sprintf("%d failed, such as %s on %s: %s: %s; busbw check lists them",
		len(failed), first.ID, cmp.Or(first.Node, "all nodes"), first.Subject, first.Got)
}
