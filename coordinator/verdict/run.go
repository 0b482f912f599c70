package verdict

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"busbw/coordinator/drift"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure"
	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/compare"
	"busbw/reports/conclusion"
	"busbw/reports/imports"
	"busbw/reports/record"
)

// A Run is what the conclusion of busbw run needs from its command line.
type Run struct {
	Profile     *profile.Profile // may be nil
	ShowsMemory bool             // -M 1
	NamesGPUs   bool             // -g or -t, without --memory host
	Trial       Trial

	Sweep       string                       // the command that starts a sweep on the same ranks
	SweepJob    string                       // the command that tunes for the run's --workload, or ""
	AfterChange func(*drift.Report) string   // returns the step for nodes that are gone or slower, or ""
	Word        func(conclusion.Step) string // adds the run's flags to a step
}

// A Trial is a run on this machine that has not chosen its ranks by its GPUs. It is zero for any other run.
type Trial struct {
	GPUs         int // of the machine
	Nodes, Ranks int // that it pretended to have
}

// A Verdict is a finished conclusion, and what is printed before it.
type Verdict struct {
	conclusion.Conclusion
	Limits  Limits
	Changes []Changes
}

// OfRun returns the verdict on a run that has just ended. end is the error that ended it early, if any. It gives the results the
// line rates of --network.
func OfRun(got measure.Outcome, run Run, end error) (v Verdict) {
	setStatedLineRates(run.Profile, got.Results)
	v.Limits = byProfile(run.Profile, got.Results)
	v.Limits.obstacle = got.Obstacle.Why
	v.Conclusion = ofResults(got.Results, imports.Ends{}, v.Limits)
	c := &v.Conclusion
	addYardsticks(c, got.Results, v.Limits)
	if isUnjudged := v.Limits.Name != "" && !v.Limits.JudgedAny(); isUnjudged && c.OK() && !c.Slow {
		c.Propose(conclusion.StepObstacle, got.Obstacle.Remedy)
		c.Propose(conclusion.StepByProfile, "let the profile choose the test")
	}
	if got.Drift != nil {
		v.Changes = append(v.Changes, addChanges(c, got.Drift))
		proposeAfterChange(c, got.Drift, run.AfterChange(got.Drift), end)
	}
	addPacketLoss(c, got.Incidents)
	addMissingGPUs(c, got.Incidents)
	markDead(c, measure.DeadHostsIn(got.Incidents))
	addEndOfRun(c, got.Results, end)
	c.SweepWith(run.Sweep)
	run.Trial.explain(c, got)
	if run.NamesGPUs {
		noteHostMemory(c, got.Results)
	}
	if run.ShowsMemory {
		c.Cost = compare.CostOfRun(got.Results)
	}
	advisePlan(c, got.Results, []string{got.Stored.Path})
	if got.Profile != "" && c.OK() {
		c.Propose(conclusion.StepProfile, runWithProfile(got.Profile))
	}
	if c.OK() {
		c.Propose(conclusion.StepGoOn, run.SweepJob)
	}
	c.Propose(conclusion.StepPlot, "busbw report --plot "+textfmt.ShellQuote(got.Stored.Path))
	v.Limits.requireEvidence(c)
	c.FillIn(run.Word)
	return v
}

func runWithProfile(name string) string { return "busbw run --profile " + textfmt.ShellQuote(name) }

// proposeAfterChange proposes the step for nodes that are gone or slower. It may be "".
func proposeAfterChange(c *conclusion.Conclusion, r *drift.Report, step string, end error) {
	switch {
	case len(r.Gone) > 0 && step != "":
		c.Propose(conclusion.StepNodesGone, step)
	case len(r.Gone) > 0:
		c.Propose(conclusion.StepResume, conclusion.NextResume)
	case end == nil:
		c.Propose(conclusion.StepChange, step)
	}
}

// addEndOfRun adds the error that ended a run early, which may be nil. A run is resumed only if that can help.
func addEndOfRun(c *conclusion.Conclusion, results []record.Result, end error) {
	markEnd(c, end)
	if end != nil {
		c.Propose(conclusion.StepAfterEarlyEnd(results))
		c.AddErrorCause(launch.KnownCause(end))
	}
	if errors.Is(end, measure.ErrHungInP2P) {
		c.Propose(conclusion.StepWithoutP2P, conclusion.NextWithoutP2P)
	}
	nothingWorked := !slices.ContainsFunc(results, func(r record.Result) bool { return r.Error == "" })
	if c.Step().Kind == conclusion.StepResume && nothingWorked || errors.Is(end, measure.ErrCannotResume) {
		c.Propose(conclusion.StepUnfinished, conclusion.NextCorrect)
	}
}

// explain notes what a trial on a machine with several GPUs has left out, and proposes to measure it as one node on NCCL.
func (t Trial) explain(c *conclusion.Conclusion, got measure.Outcome) {
	if t.GPUs < 2 || measure.MissingGPUFindings(got.Incidents) != nil {
		return
	}
	hasObstacle := got.Obstacle.Remedy != "" // the suggested flags would meet it too
	if t.Nodes > 1 {
		used := "none"
		if slices.ContainsFunc(got.Results, func(r record.Result) bool { return r.InGPU() }) {
			used = strconv.Itoa(min(t.Nodes*t.Ranks, t.GPUs))
		}
		note := fmt.Sprintf("this run used %s of the machine's %d GPUs, and pretended that it is %d nodes", used, t.GPUs, t.Nodes)
		if !hasObstacle {
			note += fmt.Sprintf("; -g %d --engine nccl measures it as one node", t.GPUs)
		}
		c.AddNote(note)
	}
	switch {
	case !c.OK():
	case got.Profile != "":
		c.Propose(conclusion.StepWholeMachine, runWithProfile(got.Profile))
	case !hasObstacle:
		c.Propose(conclusion.StepWholeMachine, fmt.Sprintf("busbw run -g %d --engine nccl -e 8G", t.GPUs))
	}
}

// addMissingGPUs fails the nodes that lacked GPUs in a run. That leads the conclusion, because it can explain all the rest.
func addMissingGPUs(c *conclusion.Conclusion, records []record.Result) {
	missing := measure.MissingGPUFindings(records)
	if len(missing) == 0 {
		return
	}
	nodes := sliceutil.Distinct(sliceutil.Map(missing, func(f record.Finding) string { return textfmt.SanitizeNode(f.Node) }))
	c.Add(conclusion.Reason{Kind: conclusion.Miss, Text: "GPUs are missing on " + textfmt.Hostlist(nodes)})
	finding := textfmt.SanitizeText(fmt.Sprintf("%s: %s: %s", nodes[0], missing[0].Subject, missing[0].Got))
	if c.Slow {
		finding += "; " + c.Behind
	}
	c.Behind = finding
	c.Propose(conclusion.StepMissingGPUs, textfmt.SanitizeText(missing[0].Remedy))
}

// noteHostMemory says so if a run that was asked for GPUs found none. If there were too few, the results have a gap that says it.
func noteHostMemory(c *conclusion.Conclusion, results []record.Result) {
	foundNone := func(r record.Result) bool {
		_, hasGPUs := r.Gaps.Lookup(record.GapGPUs)
		return !r.InGPU() && !hasGPUs
	}
	if len(results) > 0 && sliceutil.All(results, foundNone) {
		c.AddNote("this run measured host memory, not GPUs: -g asks for GPUs, but busbw found none")
	}
}

// noteNativeEngine says so if the speed on GPUs is not NCCL's. If the run has both engines, the speed line names them.
func noteNativeEngine(c *conclusion.Conclusion, results []record.Result) {
	shown := sliceutil.Filter(sliceutil.Pointers(results), func(r *record.Result) bool {
		last := &results[len(results)-1]
		isInSpeedLine := r.Run == last.Run || r.IsOfRunOrImport() && last.IsOfRunOrImport()
		return isInSpeedLine && r.HasStandardScope() && !r.LinkTest() && len(r.Seconds) > 0
	})
	isNativeInGPU := func(r *record.Result) bool { return r.Engine == record.NativeEngine && r.InGPU() }
	if c.Speed != "" && slices.ContainsFunc(shown, isNativeInGPU) && !slices.ContainsFunc(shown, usesNCCL) {
		c.AddNote("this is the speed of busbw's native engine, not of NCCL (--engine nccl)")
	}
}
