package verdict

import (
	"strings"

	"busbw/coordinator/measure"
	"busbw/reports/conclusion"
	"busbw/reports/imports"
	"busbw/reports/record"
	"busbw/reports/textfmt"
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
	addNCCL(&c, results, ends)
	noteNativeEngine(&c, results)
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

// AddPacketLoss adds the packet loss that runs have recorded to their conclusion. It is a warning, and no failure.
func AddPacketLoss(c *conclusion.Conclusion, records []record.Result) {
	var texts []string
	for i := range records {
		if r := &records[i]; measure.IsPacketLoss(r) && r.Verb == record.RunVerb {
			texts = append(texts, textfmt.OneLine(r.Error))
		}
	}
	if len(texts) == 0 {
		return
	}
	c.Behind = strings.TrimSuffix("warning: "+textfmt.Some(texts)+"; "+c.Behind, "; ")
	if c.Verdict == record.Pass {
		c.Verdict = record.Warn
	}
}
