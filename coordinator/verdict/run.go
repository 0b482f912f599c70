package verdict

import (
	"fmt"
	"slices"
	"strings"

	"busbw/coordinator/measure"
	"busbw/reports/conclusion"
	"busbw/reports/imports"
	"busbw/reports/record"
	"busbw/reports/sliceutil"
	"busbw/reports/textfmt"
)

// NextByProfile is the next step after flags that no limit is for. busbw run adds its nodes and its profile.
const NextByProfile = "let the profile choose the test"

// OfRun returns the conclusion of a run that has just ended. end is the error that ended it early, if any.
func OfRun(got measure.Outcome, limits Limits, end error) (c conclusion.Conclusion, changes Changes) {
	limits.obstacle = got.Obstacle.Why
	c = OfResults(got.Results, imports.Ends{}, limits)
	AddYardsticks(&c, got.Results, limits)
	if limits.Name != "" && !limits.JudgedAny() && c.OK() && !c.Slow {
		switch {
		case got.Obstacle.Remedy != "":
			c.Next = got.Obstacle.Remedy
		case c.Next == "":
			c.Next = NextByProfile
		}
	}
	if got.Drift != nil {
		changes = AddChanges(&c, got.Drift)
	}
	AddPacketLoss(&c, got.Incidents)
	addMissingGPUs(&c, got.Incidents)
	MarkEnd(&c, end)
	return c, changes
}

// addMissingGPUs fails the nodes that lacked GPUs in a run. That leads the conclusion, because it can explain all the rest.
func addMissingGPUs(c *conclusion.Conclusion, records []record.Result) {
	missing := measure.MissingGPUFindings(records)
	if len(missing) == 0 {
		return
	}
	nodes := sliceutil.Distinct(sliceutil.Map(missing, func(f record.Finding) string { return textfmt.SanitizeNode(f.Node) }))
	addFailure(c, "GPUs are missing on "+textfmt.Hostlist(nodes))
	finding := textfmt.SanitizeText(fmt.Sprintf("%s: %s: %s", nodes[0], missing[0].Subject, missing[0].Got))
	if c.Slow {
		finding += "; " + c.Behind
	}
	c.Behind, c.Next, c.Found = finding, textfmt.SanitizeText(missing[0].Remedy), true
}

// addFailure is like Conclusion.Fail, but also states the reason if c has another already.
func addFailure(c *conclusion.Conclusion, reason string) {
	c.Fail(reason)
	if !strings.Contains(c.Nodes, reason) {
		c.Nodes += "; " + reason
	}
}

// noteNativeEngine says so if the speed on GPUs is not NCCL's. If the run has both engines, the speed line names them.
func noteNativeEngine(c *conclusion.Conclusion, results []record.Result) {
	shown := sliceutil.Filter(sliceutil.Pointers(results), func(r *record.Result) bool {
		return r.Run == results[len(results)-1].Run && r.HasStandardScope() && !r.LinkTest() && len(r.Seconds) > 0
	})
	isNativeInGPU := func(r *record.Result) bool { return r.Engine == record.NativeEngine && r.InGPU() }
	if c.Speed != "" && slices.ContainsFunc(shown, isNativeInGPU) && !slices.ContainsFunc(shown, usesNCCL) {
		c.Note = strings.TrimSuffix("this is the speed of busbw's native engine, not of NCCL (--engine nccl); "+c.Note, "; ")
	}
}
