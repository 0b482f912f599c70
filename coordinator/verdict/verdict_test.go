package verdict

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/cluster"
	"busbw/coordinator/drift"
	"busbw/coordinator/measure"
	"busbw/coordinator/pairs/parse"
	"busbw/coordinator/profile"
	"busbw/reports"
	"busbw/reports/base/textio"
	"busbw/reports/conclusion"
	"busbw/reports/hardware/findingid"
	"busbw/reports/imports"
	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

// intraRun returns a run of one H100 node that reaches busbw GB/s. The limit of its profile is 345.
func intraRun(id string, busbw, minimum float64) record.Result {
	r := recordtest.HGXH100(1).Result(record.IntraScope, record.NCCLEngine, 8<<30)
	r.Run, r.Hosts, r.Minimum, r.Seconds = id, []string{id}, minimum, []float64{1.75 * (8 << 30) / busbw / 1e9}
	return r
}

func byH100Profile(t *testing.T, results ...record.Result) Limits {
	t.Helper()
	p, err := profile.Builtin("hgx-h100-ndr")
	if err != nil {
		t.Fatal(err)
	}
	return byProfile(p, results)
}

func ofFile(name string, checks []record.Finding, records ...record.Result) conclusion.Conclusion {
	loaded := imports.Loaded{Records: records}
	loaded.Attachments.Findings = checks
	return OfFiles([]string{name}, &loaded, nil).Conclusion
}

func TestCommandsAndAPIAgreeOnTheMinimum(t *testing.T) {
	for name, c := range map[string]struct {
		results []record.Result
		ok      bool
	}{
		"met":                     {[]record.Result{intraRun("a", 400, 399)}, true},
		"missed":                  {[]record.Result{intraRun("a", 400, 401)}, false},
		"another run's":           {[]record.Result{intraRun("a", 300, 0), intraRun("b", 400, 399)}, true},
		"missed by the first run": {[]record.Result{intraRun("a", 300, 399), intraRun("b", 400, 399)}, false},
		"resumed without it":      {[]record.Result{intraRun("a", 400, 401), intraRun("a", 400, 0)}, true},
	} {
		for who, got := range map[string]conclusion.Conclusion{
			"run": ofResults(c.results, imports.Ends{}, Limits{}), "report": ofFile("file", nil, c.results...), "API": reports.Conclude(c.results),
		} {
			if got.OK() != c.ok {
				t.Errorf("%s: the verdict of %s is %s", name, who, got.Verdict)
			}
		}
		var junit strings.Builder
		if err := reports.Render(&junit, "junit", c.results); err != nil || strings.Contains(junit.String(), "<failure") == c.ok {
			t.Errorf("%s: %v\n%s", name, err, &junit)
		}
	}
}

func TestTheGravestFailureLeads(t *testing.T) {
	wrong := intraRun("a", 344, 400)
	wrong.Wrong = new(int64(1))
	for want, r := range map[string]record.Result{
		"wrong data": wrong, "--min": intraRun("a", 344, 400), "hgx-h100-ndr": intraRun("a", 344, 0), "": intraRun("a", 346, 0),
	} {
		if c := ofResults([]record.Result{r}, imports.Ends{}, byH100Profile(t, r)); c.OK() != (want == "") || !strings.Contains(c.Nodes, want) {
			t.Errorf("%s %q, expected %q", c.Verdict, c.Nodes, want)
		}
	}
}

func TestMetKeepsTheSlowestPass(t *testing.T) {
	failed := intraRun("d", 300, 0)
	met := byH100Profile(t, intraRun("a", 400, 0), intraRun("b", 350, 0), intraRun("c", 380, 0), failed).Met().Findings
	if len(met) != 1 || met[0].Node != "b" {
		t.Errorf("expected only node b: %v", met)
	}
	if name := byH100Profile(t, failed).Met().Name; name != "" {
		t.Errorf("nothing is met, but the list is named %s", name)
	}
}

func TestVerdictsOfFiles(t *testing.T) {
	whole, part := intraRun("a", 400, 0), intraRun("a", 400, 0)
	whole.Planned, part.Planned = 1, 2
	check := func(v record.Verdict) []record.Finding {
		return []record.Finding{{ID: findingid.Memlock, Verdict: record.Pass}, {ID: findingid.PCIeACS, Verdict: v}}
	}
	for name, c := range map[string]struct {
		got  conclusion.Conclusion
		want record.Verdict
	}{
		"whole":                 {ofFile("file", nil, whole), record.Pass},
		"a result is missing":   {ofFile("file", nil, part), record.Unknown},
		"a selection in a pipe": {ofFile("-", nil, part), record.Pass},
		"ended early":           {ofFile("file", nil, whole, record.NewIncident(record.EndedEarly, whole.Time, "killed")), record.Unknown},
		"a check warns":         {ofFile("file", check(record.Warn), whole), record.Pass},
		"no check passes":       {ofFile("file", check(record.Unknown)[1:], whole), record.Unknown},
		"a check fails":         {ofFile("file", check(record.Fail), whole), record.Fail},
	} {
		if c.got.Verdict != c.want || c.got.OK() != (c.want == record.Pass) {
			t.Errorf("%s: %s, expected %s; OK is %t", name, c.got.Verdict, c.want, c.got.OK())
		}
	}
}

func TestVerdictsOfAWatch(t *testing.T) {
	for want, r := range map[record.Verdict]*drift.Report{
		record.Unknown: {Rounds: 1}, record.Pass: {Rounds: 1000}, record.Fail: {Rounds: 1000, Gone: []drift.Absence{{Node: "a"}}},
	} {
		if c := OfWatch(r, "", nil); c.Verdict != want {
			t.Errorf("%s, expected %s", c.Verdict, want)
		}
	}
	if c := OfWatch(&drift.Report{Rounds: 1000}, "", errors.New("the disk is full")); c.OK() {
		t.Errorf("a watch that an error has ended passes: %+v", c)
	}
}

func TestVerdictsOfARun(t *testing.T) {
	good, failed := intraRun("a", 400, 0), intraRun("a", 400, 0)
	failed.Error, failed.Seconds, failed.Source = "refused", nil, "busbw 0.15"
	loss := record.NewIncident(record.PacketLoss, time.Now(), "retransmissions", "a")
	loss.Verb = record.RunVerb
	gone := &drift.Report{Rounds: 1000, Gone: []drift.Absence{{Node: "a"}}}
	type results = []record.Result
	for name, c := range map[string]struct {
		got     measure.Outcome
		end     error
		verdict record.Verdict
		step    conclusion.StepKind
	}{
		"whole":            {measure.Outcome{Results: results{good}}, nil, record.Pass, conclusion.StepPlot},
		"a profile fits":   {measure.Outcome{Results: results{good}, Profile: "hgx-h100-ndr"}, nil, record.Pass, conclusion.StepProfile},
		"packet loss":      {measure.Outcome{Results: results{good}, Incidents: results{loss}}, nil, record.Warn, conclusion.StepPlot},
		"a node is gone":   {measure.Outcome{Results: results{good}, Drift: gone}, nil, record.Fail, conclusion.StepNodesGone},
		"interrupted":      {measure.Outcome{Results: results{good}}, context.Canceled, record.Unknown, conclusion.StepResume},
		"every case fails": {measure.Outcome{Results: results{failed}}, nil, record.Unknown, conclusion.StepUnfinished},
	} {
		run := Run{AfterChange: func(*drift.Report) string { return "restart a" }, Word: func(s conclusion.Step) string { return s.Text }}
		if v := OfRun(c.got, run, c.end); v.Verdict != c.verdict || v.Step().Kind != c.step {
			t.Errorf("%s: %s with step %+v, expected %s with kind %d", name, v.Verdict, v.Step(), c.verdict, c.step)
		}
	}
}

func TestPairsAreJudgedByTheirMinimum(t *testing.T) {
	var tables []PairTable
	for _, minimum := range []float64{47, 49, 47} {
		input, err := parse.Files("-", []textio.Source{textio.Stdin(strings.NewReader("# GB/s\na b 48\na c 48\na d 48\nb c 48\nb d 48\nc d 48\n"))})
		if err != nil {
			t.Fatal(err)
		}
		var j PairJudge
		j.MinGBps = minimum
		judged, err := j.Parsed(input)
		if err != nil {
			t.Fatal(err)
		}
		tables = append(tables, judged...)
		if c := OfPairs(tables); c.OK() != (len(tables) == 1) { // a later pass hides no failure
			t.Errorf("after --min %g: %s", minimum, c.Verdict)
		}
	}
}

func TestAbsentWorkersFail(t *testing.T) {
	dead := []cluster.Member{{}}
	dead[0].Host, dead[0].Role, dead[0].State = "a", cluster.RoleWorker, cluster.StateDead
	successor := []cluster.Member{{}}
	successor[0].Host = "a"
	if record.Worst(UnusableWorkers(nil, dead)) != record.Fail || len(UnusableWorkers(successor, dead)) > 0 {
		t.Error("a dead worker must fail, unless it was restarted")
	}
	found := append(UnusableWorkers(nil, dead), MissingWorkers(nil, nil, 0, []string{"b"})...)
	if got := UnjudgedHosts([]string{"a", "b", "c"}, dead, found); len(got) != 1 || got[0] != "c" {
		t.Errorf("not judged: %q; a and b have failed", got)
	}
	if record.Worst(MissingWorkers(successor, nil, 2, nil)) != record.Fail || len(MissingWorkers(successor, nil, 1, nil)) > 0 {
		t.Error("one worker must fail --nodes 2, and pass --nodes 1")
	}
}

func TestAutoSuggestsAProfileWithEnoughGPUs(t *testing.T) {
	for gpus, want := range map[int]string{4: "l40s-pcie-4", 8: "l40s-pcie"} {
		nodes := recordtest.HGXH100(2)
		nodes.Model, nodes.GPUs = "NVIDIA L40S", gpus
		r := nodes.Result(record.IntraScope, record.NCCLEngine, 1<<30)
		if found := byProfile(profile.NewAuto(), []record.Result{r}).Findings; len(found) != 1 || !strings.HasSuffix(found[0].Want, want) {
			t.Errorf("%d GPUs: expected the profile %s in %+v", gpus, want, found)
		}
	}
}

// A run of 8 GiB meets one limit. The other is open only if the run was asked for its size.
func TestLimitBeyondGPUMemoryIsNoPass(t *testing.T) {
	const limit = "  - {test: all_reduce, scope: intra, at_least: 300, unit: GB/s, source: a, bytes: "
	p, err := profile.Parse(strings.NewReader("name: p\nlimits:\n"+limit+"8G}\n"+limit+"32G}\n"), "p")
	if err != nil {
		t.Fatal(err)
	}
	for asked, ok := range map[int64]bool{16 << 30: true, 32 << 30: false} {
		results := []record.Result{intraRun("a", 400, 0)}
		results[0].LoweredFrom = asked
		if c := ofResults(results, imports.Ends{}, byProfile(p, results)); c.OK() != ok {
			t.Errorf("lowered from %d GiB: %+v", asked>>30, c)
		}
	}
}
