package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/coordinator/accept"
	"busbw/coordinator/measure"
	"busbw/coordinator/pairs"
	"busbw/coordinator/pairs/parse"
	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/record/nodename"
)

// PairJudge judges pair tests by the flags of busbw pairs.
type PairJudge struct {
	measure.PairOptions
	Invocation accept.Invocation
	IsGiven    func(flag string) bool             // nil: no flag was given
	Beside     map[string][]conclusion.Acceptance // by the path of their main results

	mainTest *PairTable // see judgeSupplement
}

// PairTable is a judged table with its diagnoses and its conclusion.
type PairTable struct {
	accept.Input
	Unmeasured, Alone []record.Finding // about nodes without results, and about each node's own devices
	Why, Elsewhere    []record.Diagnosis
	End               conclusion.Conclusion
	File              string // "" unless it comes from a single one
	Name              string // tells it from other tables

	isSupplement bool // see mainTestOf
}

// Measured concludes pair tests that have just run. end is the error that ended them early, if any.
func (f *PairJudge) Measured(got measure.PairResult, end error) PairTable {
	f.Profile = got.Profile
	own := pairRecords{results: got.Results, lost: got.Lost, dead: got.Dead}
	if end != nil {
		own.ended = measure.EndText(end)
	}
	all := []PairTable{f.explain(judgedTable{got.Table, got.Report}, own)}
	f.checkMinimumsApply(all)
	all[0].requireVerdict()
	return all[0]
}

// Parsed judges the tables of existing measurements.
func (f *PairJudge) Parsed(g *parse.Input) (all []PairTable, err error) {
	all = make([]PairTable, len(g.Tables))
	mainTests := sliceutil.Map(g.Tables, func(t *pairs.Table) int { return mainTestOf(g, t) })
	for i, t := range g.Tables {
		if mainTests[i] >= 0 {
			continue
		}
		if all[i], err = f.judgeStored(t, g.Records[t]); err != nil {
			return nil, err
		}
		all[i].nameFailedAcceptance(g.Files[t], f.Beside[g.Files[t]])
	}
	for i, t := range g.Tables {
		if mainTests[i] >= 0 {
			if all[i], err = f.judgeSupplement(t, g.Records[t], &all[mainTests[i]]); err != nil {
				return nil, err
			}
		}
		all[i].Name, all[i].File = tableName(g, i), g.Files[t]
		all[i].requireVerdict()
	}
	last := &all[len(all)-1]
	last.Pairs.Notes = append(last.Pairs.Notes, g.Notes...)
	if len(g.Skipped) > 0 {
		last.End.AddUnjudged(textfmt.Some(textfmt.PrintableAll(g.Skipped)) + " (no pairs)")
	}
	f.checkMinimumsApply(all)
	return all, nil
}

// tableName returns the title of table i, after its file if there are several.
func tableName(g *parse.Input, i int) string {
	name, file := g.Tables[i].Title, g.Files[g.Tables[i]]
	if hasSeveralFiles := g.Files[g.Tables[0]] != g.Files[g.Tables[len(g.Tables)-1]]; hasSeveralFiles {
		name = strings.Trim(file+": "+name, ": ")
	}
	return cmp.Or(textfmt.Printable(name), fmt.Sprint("table ", i+1))
}

// judgeStored judges a table by the flags, and by the limits that its records hold. It has none unless busbw measured it.
// It withdraws what the command had withdrawn, if that was cut short.
func (f *PairJudge) judgeStored(t *pairs.Table, records []record.Result) (PairTable, error) {
	own := *f // its limits are filled in
	stored := storedPairRecords(records)
	r, err := own.judgeWithStored(t, stored.results)
	switch {
	case err != nil:
		return PairTable{}, err
	case !stored.repeatsSlowTests():
	case stored.ended != "":
		r.Unfinished(t)
	case r.HasProposals() && f.wasCutShort(t, stored.results):
		r.RequireConfirmations(t)
	}
	return own.explain(judgedTable{t, r}, stored), nil
}

// wasCutShort reports whether a test has left out repeats that its own limits called for. Stricter limits call for more.
func (f *PairJudge) wasCutShort(t *pairs.Table, results []record.Result) bool {
	asMeasured := PairJudge{mainTest: f.mainTest}
	asMeasured.Leaves = f.Leaves
	r, err := asMeasured.judgeWithStored(t, results)
	return err != nil || r.HasProposals()
}

// judgeWithStored adds the limits that results hold to those of f, and judges their table.
func (f *PairJudge) judgeWithStored(t *pairs.Table, results []record.Result) (*pairs.Report, error) {
	lineGBps, notes := f.adoptStored(results)
	kind := pairs.KindOf(results)
	l := f.Limits(f.Profile, kind.Link, kind.Memory)
	if l.GBps == 0 && l.BothGBps == 0 {
		ratio := l.Oversubscription
		l = t.Limit
		l.Oversubscription = ratio
	}
	l.LineGBps = lineGBps
	if f.mainTest != nil {
		f.mainTest.inform(&l)
	}
	var note string
	if !t.GPUs {
		t.Leaf, note = f.Leaves.For(nodename.Named(t.Nodes, nodename.HostNames(record.NodesOf(results))))
	}
	r, err := pairs.Judge(t, l)
	if err != nil {
		return nil, err
	}
	if note != "" {
		r.Notes = append(r.Notes, note)
	}
	r.Notes = append(r.Notes, notes...)
	return r, nil
}

// judgedTable is a table with its report.
type judgedTable struct {
	table  *pairs.Table
	report *pairs.Report
}

// pairRecords is what busbw itself recorded with a table.
type pairRecords struct {
	results []record.Result
	lost    []record.Finding
	dead    []string // hosts whose worker had died before
	ended   string   // why the command ended early; "" if it did not
}

// storedPairRecords returns the pairRecords of a results file.
func storedPairRecords(records []record.Result) pairRecords {
	p := pairRecords{results: record.WithoutIncidents(records)}
	for i := range records {
		switch r := &records[i]; {
		case !r.IsIncident():
		case r.Incident.Kind == record.NodesDropped:
			for _, node := range r.Incident.Nodes {
				got := "the tests continued without it"
				if r.Incident.Verdict != record.Fail {
					got = "a launch failed, and was repeated"
				}
				p.lost = append(p.lost, record.Finding{ID: findingid.Launch, Verdict: r.Incident.Verdict, Node: node, Subject: "worker",
					Got: got, Evidence: []record.Evidence{{From: "launch", Value: r.Error}},
					Remedy: r.Incident.Remedy})
			}
		case r.Incident.Kind == record.PacketLoss && r.Verb == record.PairsVerb:
			p.lost = append(p.lost, measure.LossFindings(*r)...)
		case r.Incident.Kind == record.NodesDead:
			p.dead = r.Incident.Nodes
		case r.Incident.Kind == record.EndedEarly:
			p.ended = r.Error
		}
	}
	return p
}

// repeatsSlowTests reports whether the records are those of busbw pairs or busbw accept.
func (p pairRecords) repeatsSlowTests() bool {
	return len(p.results) > 0 && (p.results[0].Verb == record.PairsVerb || isOfAcceptance(p.results[0]))
}

// explain returns the diagnoses and the conclusion of a table.
func (f *PairJudge) explain(j judgedTable, own pairRecords) PairTable {
	e := PairTable{Unmeasured: slices.Concat(own.lost, j.table.FailedRuns), Alone: accept.Devices(f.Profile, own.results)}
	others := f.Profile.BesidePairs(own.results)
	missed := sliceutil.Filter(others, func(x record.Finding) bool { return x.Verdict == record.Fail })
	e.Alone = slices.Concat(e.Alone, missed, f.Profile.NarrowMisses(own.results), f.Profile.HardwareWarnings())
	e.Input = accept.Input{Nodes: j.table.Nodes, Table: j.table, Pairs: j.report, Results: own.results,
		Findings: slices.Concat(e.Unmeasured, e.Alone), Profile: f.Profile, Invocation: f.Invocation}
	gaps := f.gapsOf(&e, sliceutil.Filter(others, profile.IsOpenLimit))
	e.Why, e.Elsewhere = accept.Explain(&e.Input)
	e.Pairs.HoldBusy(conclusion.BusyCPUsInLoopbacks(own.results))
	if gaps.doubt != "" {
		e.Pairs.WithholdAll(gaps.doubt)
	}
	e.End = accept.ConcludePairs(e.Input)
	gaps.conclude(&e.End)
	e.Why = slices.DeleteFunc(e.Why, func(d record.Diagnosis) bool { return d.Cause == accept.UnknownCause })
	if own.ended != "" {
		e.End.MarkIncomplete(own.ended)
	}
	markDead(&e.End, own.dead)
	return e
}

// explainStored judges the pair tests among stored records by a profile, or if that is nil by their stored limits. ok is false
// if there are no pair tests.
func explainStored(records []record.Result, p *profile.Profile) (e PairTable, ok bool) {
	t, _, err := pairs.FromResults(records)
	if err != nil {
		return e, false
	}
	var f PairJudge
	f.Profile = p
	f.addFlags(p.Flags())
	e, err = f.judgeStored(t, records)
	if records[0].Verb == record.PairsVerb && err == nil {
		e.requireVerdict()
	}
	e.Name = "run " + textfmt.SanitizeCell(records[0].Run)
	return e, err == nil
}

// AllFindings returns the findings of the pairs, of the unmeasured nodes and of the devices. There is at least one.
func (e *PairTable) AllFindings() []record.Finding {
	of := accept.PairFindings(e.Nodes, e.Pairs)
	if len(of) == 0 { // an empty JUnit report would not give the reason
		of = []record.Finding{{ID: findingid.Pairs, Verdict: record.Unknown, Subject: "all nodes",
			Got: cmp.Or(e.Pairs.Doubt, "neither cleared nor shown to be slow")}}
	}
	return slices.Concat(of, e.Unmeasured, e.Alone)
}
