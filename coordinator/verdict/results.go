package verdict

import (
	"busbw/coordinator/measure"
	"busbw/reports/conclusion"
	"busbw/reports/imports"
	"busbw/reports/record"
)

// OfResults is the conclusion that all commands draw from measurements, live or stored. ends is zero unless they come
// from another benchmark's log.
func OfResults(results []record.Result, ends imports.Ends, limits Limits) conclusion.Conclusion {
	c := ends.Conclude(results)
	if c.Verdict == record.Fail {
		c.Fail(ends.Reason(results))
	}
	conclusion.CheckStoredMinimum(&c, results)
	limits.conclude(&c)
	return c
}

// addGaps names what was not judged, in a conclusion whose first line may already state a pass.
func addGaps(c *conclusion.Conclusion, gaps ...string) {
	wasWhole := c.Unjudged == ""
	for _, gap := range gaps {
		c.AddUnjudged(gap)
	}
	statesPass := c.OK() && c.Nodes != "" && c.Verdict != record.Unknown
	if statesPass && wasWhole && c.Unjudged != "" {
		c.Nodes += "; " + conclusion.PartlyJudged
	}
}

// MarkEnd adds the error that ended a command early to its conclusion. end may be nil.
func MarkEnd(c *conclusion.Conclusion, end error) {
	if end != nil {
		c.MarkIncomplete(measure.EndText(end))
	}
}
