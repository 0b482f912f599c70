package verdict

import (
	"busbw/coordinator/measure"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/imports"
	"busbw/reports/record"
)

// ofResults is the conclusion that all commands draw from measurements, live or stored. ends is zero unless they come
// from another benchmark's log.
func ofResults(results []record.Result, ends imports.Ends, limits Limits) conclusion.Conclusion {
	c := ends.Conclude(results)
	conclusion.CheckStoredMinimum(&c, results)
	limits.conclude(&c)
	addNCCL(&c, results, ends)
	noteNativeEngine(&c, results)
	c.AddNote(conclusion.GPUProcessesIn(results))
	return c
}

// OfLink returns the conclusion of link tests. end is the error that ended them early, if any, and word adds the command's flags to a step.
func OfLink(got measure.Outcome, end error, word func(conclusion.Step) string) conclusion.Conclusion {
	c := ofResults(got.Results, imports.Ends{}, Limits{})
	markEnd(&c, end)
	c.FillIn(word)
	markDead(&c, measure.DeadHostsIn(got.Incidents)) // its step is no command
	return c
}

// Ended returns a conclusion with the error that ended its command early, which may be nil.
func Ended(c conclusion.Conclusion, end error) *conclusion.Conclusion {
	markEnd(&c, end)
	return &c
}

// markEnd adds the error that ended a command early to its conclusion. end may be nil.
func markEnd(c *conclusion.Conclusion, end error) {
	if end != nil {
		c.MarkIncomplete(measure.EndText(end))
	}
}

// addPacketLoss adds the packet loss that runs have recorded to their conclusion. It is a warning, and no failure.
func addPacketLoss(c *conclusion.Conclusion, records []record.Result) {
	var texts []string
	for i := range records {
		if r := &records[i]; measure.IsPacketLoss(r) && r.Verb == record.RunVerb {
			texts = append(texts, textfmt.OneLine(r.Error))
		}
	}
	if len(texts) == 0 {
		return
	}
	c.Behind = textfmt.Clauses("warning: "+textfmt.Some(texts), c.Behind)
	if c.Verdict == record.Pass {
		c.Verdict = record.Warn
	}
}
