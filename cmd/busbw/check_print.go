package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"busbw/coordinator/accept"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/terminal/fmtutil"
	"busbw/worker/capture"
)

// formats returns the output formats of busbw check.
func (f *checkFlags) formats() fmtutil.FormatList[[]record.Finding] {
	return fmtutil.FormatList[[]record.Finding]{
		{Name: fmtutil.TableFormat, Write: f.writeTable},
		{Name: fmtutil.JSONFormat, Write: f.writeJSON},
		{Name: fmtutil.JUnitFormat, Write: func(w io.Writer, found []record.Finding) error {
			return render.WriteFindings(w, fmtutil.JUnitFormat, found)
		}},
		{Name: "status", Write: f.writeStatuses},
	}
}

// writeTable writes the findings and the conclusion. Without --all, it omits passes and checks that do not apply.
// Hidden devices, other ports and unrecognized driver messages are always named.
func (f *checkFlags) writeTable(out io.Writer, found []record.Finding) error {
	shown := found
	if !f.all {
		shown = slices.DeleteFunc(slices.Clone(found), func(x record.Finding) bool {
			isAlwaysNamed := x.ID == findingid.HiddenDevices || x.ID == findingid.OtherPorts || conclusion.IsDriverMessage(x)
			return x.Verdict == record.Pass || x.Verdict == record.NA && !isAlwaysNamed
		})
	}
	if err := render.WriteFindings(out, fmtutil.TableFormat, shown); err != nil {
		return err
	}
	next := "" // shown if nothing failed
	switch {
	case !f.cluster.isLocal():
		next = withVariables("busbw accept " + f.cluster.targetFlags() + f.profile.words())
	case len(shown) < len(found):
		next = f.allFlag + " lists the other findings"
	}
	end := f.conclude(found, next)
	end.Status = describeStatuses(f.statuses(found))
	return end.Write(out)
}

func (f *checkFlags) conclude(found []record.Finding, next string) conclusion.Conclusion {
	end := conclusion.FromFindings(found, next)
	end.AddUnjudged(f.unjudged(found))
	return end
}

// unjudged returns what the check could not judge in saved output or in a cluster, or "".
func (f *checkFlags) unjudged(found []record.Finding) string {
	var c conclusion.Conclusion
	c.AddUnjudged(capture.UnjudgedRest(found))
	c.AddUnjudged(f.unjudgedInCaptures(found))
	c.AddUnjudged(accept.DescribeLost(f.lostHosts))
	c.AddUnjudged(conclusion.DescribeNeedsRoot(found))
	return c.Unjudged
}

func (f *checkFlags) statuses(found []record.Finding) []accept.NodeStatus {
	return accept.CheckStatuses(found, f.loadedProfile, f.topologies)
}

// describeStatuses returns the status of one node, or the nodes that have each status.
func describeStatuses(all []accept.NodeStatus) string {
	if len(all) == 1 {
		return string(all[0].Status)
	}
	nodes := map[accept.Status][]string{}
	for _, s := range all {
		nodes[s.Status] = append(nodes[s.Status], s.Node)
	}
	var clauses []string
	for _, status := range []accept.Status{accept.Failed, accept.Unverified, accept.Passed} {
		if names := nodes[status]; len(names) > 0 {
			clauses = append(clauses, fmt.Sprintf("%s: %s", status, textfmt.Hostlist(names)))
		}
	}
	return strings.Join(clauses, "; ")
}

func (f *checkFlags) writeJSON(w io.Writer, found []record.Finding) error {
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	enc.SetEscapeHTML(false)
	return enc.Encode(struct {
		Verdict  record.Verdict      `json:"verdict"`
		Unjudged string              `json:"not_judged,omitempty"`
		Statuses []accept.NodeStatus `json:"statuses,omitempty"`
		Findings []record.Finding    `json:"findings"`
	}{record.Worst(found), f.conclude(found, "").Unjudged, f.statuses(found), append([]record.Finding{}, found...)})
}

// writeStatuses writes a line "STATUS NAME REASON" for each node. The name is one word, and "-" if there is none.
func (f *checkFlags) writeStatuses(w io.Writer, found []record.Finding) error {
	for _, s := range f.statuses(found) {
		name := strings.Join(strings.Fields(textfmt.Printable(s.Node)), "_")
		line := fmt.Sprint(s.Status, " ", cmp.Or(name, "-"), " ", textfmt.Printable(s.Reason))
		if _, err := fmt.Fprintln(w, strings.TrimSpace(line)); err != nil {
			return err
		}
	}
	return nil
}
