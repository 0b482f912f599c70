package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"busbw/coordinator/accept"
	"busbw/coordinator/pairs"
	"busbw/reports/conclusion"
	"busbw/reports/findingid"
	"busbw/reports/fmtutil"
	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/terminal"
	"busbw/reports/textfmt"
)

// pairDocument is the JSON output for one table.
type pairDocument struct {
	Title      string                `json:"title,omitempty"` // set if there are several tables
	Verdict    record.Verdict        `json:"verdict"`
	Conclusion conclusion.Conclusion `json:"conclusion"`
	Nodes      []string              `json:"nodes"`
	Lost       []record.Finding      `json:"lost,omitempty"`    // nodes that could not be measured
	Devices    []record.Finding      `json:"devices,omitempty"` // findings of each node's own device tests
	*pairs.Report
	Diagnoses []accept.Diagnosis `json:"diagnoses,omitempty"`
	Pairs     []pairValue        `json:"pairs"`
}

// pairValue is one measured value.
type pairValue struct {
	A         int             `json:"a"` // index into nodes
	B         int             `json:"b"`
	Rail      int             `json:"rail"`
	Direction pairs.Direction `json:"way"`
	GBps      float64         `json:"gb_per_s"`
	Alone     bool            `json:"alone,omitempty"` // nothing else ran
}

// judgedTable is a table with its report.
type judgedTable struct {
	table  *pairs.Table
	report *pairs.Report
}

// explained is a judged table with its diagnoses and its conclusion.
type explained struct {
	accept.Input
	lost, alone    []record.Finding // about unmeasured nodes, and about each node's own devices
	why, elsewhere []accept.Diagnosis
	end            conclusion.Conclusion
}

func pairFormats() fmtutil.FormatList[[]explained] {
	return fmtutil.FormatList[[]explained]{
		{Name: fmtutil.TableFormat, Write: pairsText},
		{Name: fmtutil.JSONFormat, Write: pairsJSON},
		{Name: fmtutil.JUnitFormat, Write: pairsJUnit},
		{Name: fmtutil.HTMLFormat, Write: pairsPage},
	}
}

// pairRecords is what busbw itself recorded with a table.
type pairRecords struct {
	results []record.Result
	lost    []record.Finding
	ended   string // why the command ended early; "" if it did not
}

// storedPairRecords returns the pairRecords of a results file.
func storedPairRecords(records []record.Result) pairRecords {
	p := pairRecords{results: record.WithoutIncidents(records)}
	for i := range records {
		switch r := &records[i]; {
		case !r.IsIncident():
		case r.Incident.Kind == record.NodesDropped:
			for _, node := range r.Incident.Nodes {
				got := "the tests went on without it"
				if r.Incident.Verdict != record.Fail {
					got = "a launch failed, and was repeated"
				}
				p.lost = append(p.lost, record.Finding{ID: findingid.Launch, Verdict: r.Incident.Verdict, Node: node, Subject: "worker",
					Got: got, Evidence: []record.Evidence{{From: "launch", Value: r.Error}},
					Remedy: r.Incident.Remedy})
			}
		case r.Incident.Kind == record.EndedEarly:
			p.ended = r.Error
		}
	}
	return p
}

// explain returns the diagnoses and the conclusion of a table.
func (f *pairFlags) explain(j judgedTable, own pairRecords) explained {
	e := explained{lost: slices.Concat(own.lost, j.table.FailedRuns), alone: accept.Devices(f.Profile, own.results)}
	e.alone = slices.Concat(e.alone, f.Profile.NarrowMisses(own.results), f.Profile.HardwareWarnings())
	e.Input = accept.Input{Nodes: j.table.Nodes, Table: j.table, Pairs: j.report, Results: own.results,
		Findings: slices.Concat(e.lost, e.alone), Profile: f.Profile, Invocation: f.invocation}
	j.report.Notes = append(j.report.Notes, e.UnusedProfileNotes()...)
	e.why, e.elsewhere = accept.Explain(&e.Input)
	e.end = accept.ConcludePairs(e.Input)
	e.end.Next = f.cluster.withLauncher(e.end.Next)
	e.why = slices.DeleteFunc(e.why, func(d accept.Diagnosis) bool { return d.Cause == accept.UnknownCause })
	if own.ended != "" {
		e.end.MarkIncomplete(own.ended)
	}
	return e
}

// explainStored judges the pair tests among stored records by their stored limits. hasProfile says that another profile judges
// them instead. ok is false if there are no pair tests.
func explainStored(records []record.Result, hasProfile bool) (e explained, ok bool) {
	t, _, err := pairs.FromResults(records)
	if err != nil {
		return e, false
	}
	var f pairFlags
	var limits pairs.Limits
	if !hasProfile {
		limits, _ = f.limitsOf(records)
	}
	r, err := pairs.Judge(t, limits)
	if err != nil {
		return e, false
	}
	return f.explain(judgedTable{t, r}, storedPairRecords(records)), true
}

// show writes the tables in the requested format, and returns their conclusion. own belongs to the first table.
func (f *pairFlags) show(out io.Writer, judged []judgedTable, own pairRecords) (*conclusion.Conclusion, error) {
	var all []explained
	for _, j := range judged {
		all, own = append(all, f.explain(j, own)), pairRecords{}
	}
	return worstEnd(all), pairFormats().Write(out, f.format, all)
}

// worstEnd returns the conclusion of the first table that fails, else of the first that is not OK, else of the first.
func worstEnd(all []explained) *conclusion.Conclusion {
	i := slices.IndexFunc(all, func(e explained) bool { return e.end.Verdict == record.Fail })
	if i < 0 {
		i = slices.IndexFunc(all, func(e explained) bool { return !e.end.OK() })
	}
	return &all[max(i, 0)].end
}

func pairsText(out io.Writer, all []explained) error {
	for i, e := range all {
		if e.Table.Title != "" {
			if i > 0 {
				fmt.Fprintln(out)
			}
			fmt.Fprintf(out, "== %s\n", e.Table.Title)
		}
		err := errors.Join(e.Pairs.WriteText(out, e.Table, terminal.Colours(out)), accept.WriteDiagnoses(out, e.elsewhere),
			accept.WriteDevices(out, e.Results, e.alone))
		for _, l := range e.lost {
			what := "could not be measured"
			if l.Want == pairs.CorrectData {
				what = "failed validation"
			} else if l.ID == findingid.Launch && l.Verdict != record.Fail {
				what = "was in a launch that failed"
			}
			why := l.Got
			if len(l.Evidence) > 0 {
				why = l.Evidence[0].Value
			}
			text := textfmt.Printable(fmt.Sprintf("%s  %s %s: %s", strings.ToUpper(string(l.Verdict)), l.Node, what, why))
			fmt.Fprint(out, terminal.OnScreen(out).WrapLongLines(text+"\n"))
		}
		if err := cmp.Or(err, e.end.Write(out)); err != nil {
			return err
		}
	}
	return nil
}

func pairsJSON(out io.Writer, all []explained) error {
	var docs []pairDocument
	for _, e := range all {
		d := pairDocument{
			Title: e.Table.Title, Verdict: e.end.Verdict, Conclusion: e.end, Nodes: e.Nodes,
			Lost: e.lost, Devices: e.alone, Report: e.Pairs, Diagnoses: e.why, Pairs: []pairValue{},
		}
		for _, s := range e.Table.Bandwidth {
			d.Pairs = append(d.Pairs, pairValue{s.A, s.B, s.Rail, s.Direction, s.Value, s.Alone})
		}
		docs = append(docs, d)
	}
	if len(docs) == 1 {
		return fmtutil.WriteJSON(out, docs[0])
	}
	return fmtutil.WriteJSON(out, map[string][]pairDocument{"tables": docs})
}

func pairsJUnit(out io.Writer, all []explained) error {
	var found []record.Finding
	for _, e := range all {
		of := accept.PairFindings(e.Nodes, e.Pairs)
		if len(of) == 0 { // an empty JUnit report would not give the reason
			of = []record.Finding{{ID: findingid.Pairs, Verdict: record.Unknown, Subject: "all nodes",
				Got: cmp.Or(e.Pairs.Doubt, "neither cleared nor shown to be slow")}}
		}
		found = append(found, slices.Concat(of, e.lost, e.alone)...)
	}
	return render.RenderWith(out, fmtutil.JUnitFormat, nil, conclusion.Attachments{Findings: found, Final: worstEnd(all)})
}

func pairsPage(out io.Writer, all []explained) error {
	page := conclusion.Attachments{Final: worstEnd(all)}
	for _, e := range all {
		page.Add(e.Attachments(e.why))
	}
	return render.RenderWith(out, fmtutil.HTMLFormat, all[0].Results, page)
}
