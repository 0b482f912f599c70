package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"busbw/coordinator/accept"
	"busbw/coordinator/pairs"
	"busbw/reports"
	"busbw/reports/findingid"
	"busbw/reports/terminal"
)

// pairDocument is the JSON output for one table.
type pairDocument struct {
	Title      string             `json:"title,omitempty"` // set if there are several tables
	Verdict    reports.Verdict    `json:"verdict"`
	Conclusion reports.Conclusion `json:"conclusion"`
	Nodes      []string           `json:"nodes"`
	Lost       []reports.Finding  `json:"lost,omitempty"`    // nodes that could not be measured
	Devices    []reports.Finding  `json:"devices,omitempty"` // findings of each node's own device tests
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
	lost, alone    []reports.Finding // about unmeasured nodes, and about each node's own devices
	why, elsewhere []accept.Diagnosis
	end            reports.Conclusion
}

func pairFormats() reports.FormatList[[]explained] {
	return reports.FormatList[[]explained]{
		{Name: reports.TableFormat, Write: pairsText},
		{Name: reports.JSONFormat, Write: pairsJSON},
		{Name: reports.JUnitFormat, Write: pairsJUnit},
		{Name: reports.HTMLFormat, Write: pairsPage},
	}
}

// show writes the tables in the requested format, and reports whether anything was found. results and lost belong to
// the first table.
func (f *pairFlags) show(out io.Writer, judged []judgedTable, results []reports.Result,
	lost []reports.Finding) (found bool, err error) {
	var all []explained
	for _, j := range judged {
		lost = slices.Concat(lost, j.table.FailedRuns)
		e := explained{lost: lost, alone: accept.Devices(f.Profile, results)}
		e.Input = accept.Input{Nodes: j.table.Nodes, Table: j.table, Pairs: j.report, Results: results,
			Findings: slices.Concat(lost, e.alone), Profile: f.Profile, Invocation: f.invocation}
		j.report.Notes = append(j.report.Notes, e.UnusedProfileNotes()...)
		worst := reports.Worst(e.Findings)
		found = found || j.report.Found() || worst == reports.Fail || worst == reports.Warn
		e.why, e.elsewhere = accept.Explain(&e.Input)
		e.end = accept.ConcludePairs(e.Input)
		e.end.Next = f.cluster.withLauncher(e.end.Next)
		e.why = slices.DeleteFunc(e.why, func(d accept.Diagnosis) bool { return d.Cause == accept.UnknownCause })
		all, results, lost = append(all, e), nil, nil
	}
	return found, pairFormats().Write(out, f.format, all)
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
			}
			fmt.Fprintf(out, "FAIL  %s %s: %s\n", l.Node, what, l.Evidence[0].Value)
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
			Title: e.Table.Title, Verdict: e.Pairs.Verdict(), Conclusion: e.end, Nodes: e.Nodes,
			Lost: e.lost, Devices: e.alone, Report: e.Pairs, Diagnoses: e.why, Pairs: []pairValue{},
		}
		if reports.Worst(slices.Concat(e.lost, e.alone)) == reports.Fail {
			d.Verdict = reports.Fail
		}
		for _, s := range e.Table.Bandwidth {
			d.Pairs = append(d.Pairs, pairValue{s.A, s.B, s.Rail, s.Direction, s.Value, s.Alone})
		}
		docs = append(docs, d)
	}
	if len(docs) == 1 {
		return reports.WriteJSON(out, docs[0])
	}
	return reports.WriteJSON(out, map[string][]pairDocument{"tables": docs})
}

func pairsJUnit(out io.Writer, all []explained) error {
	var found []reports.Finding
	for _, e := range all {
		of := accept.PairFindings(e.Nodes, e.Pairs)
		if len(of) == 0 { // an empty JUnit report would not give the reason
			of = []reports.Finding{{ID: findingid.Pairs, Verdict: reports.Unknown, Subject: "all nodes",
				Got: cmp.Or(e.Pairs.Doubt, "inconclusive")}}
		}
		found = append(found, slices.Concat(of, e.lost, e.alone)...)
	}
	return reports.WriteFindings(out, reports.JUnitFormat, found)
}

func pairsPage(out io.Writer, all []explained) error {
	var page reports.Attachments
	for _, e := range all {
		page.Add(e.Attachments(e.why))
	}
	return reports.RenderWith(out, reports.HTMLFormat, all[0].Results, page)
}
