package verdict

import (
	"cmp"
	"fmt"
	"time"

	"busbw/coordinator/drift"
	"busbw/coordinator/measure"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// Changes lists the changes over time of one measurement, if they are too many for its conclusion.
type Changes struct {
	Heading string
	Lines   []string
}

// OfWatch returns the verdict on a watch, which judges only changes. step is that for nodes that are gone or slower, or "". end is the
// error that ended the watch, if any.
func OfWatch(r *drift.Report, step string, end error) Verdict {
	v := Verdict{Conclusion: conclusion.Conclusion{Verdict: record.Pass}}
	v.Changes = []Changes{addChanges(&v.Conclusion, r)}
	v.Propose(conclusion.StepChange, step)
	markEnd(&v.Conclusion, end)
	return v
}

// addChanges adds the changes over time to c.
func addChanges(c *conclusion.Conclusion, r *drift.Report) (all Changes) {
	c.AddUnjudged(r.Unjudged...)
	lines := r.Lines()
	switch {
	case len(lines) > 0:
	case r.HasEnoughRounds():
		c.Change = cmp.Or(c.Change, r.NoChangeText())
	default:
		c.Change = cmp.Or(c.Change, string(record.Unknown))
		c.AddUnjudged(r.NoChangeText())
	}
	if c.OK() && !r.Found() && len(r.Findings) == 0 && !r.HasEnoughRounds() {
		c.Verdict = record.Unknown
	}
	if len(lines) == 0 {
		return all
	}
	if r.Found() || c.OK() {
		c.Change = lines[0]
	}
	if r.Shared && len(r.Gone) == 0 && len(r.Findings) > 0 {
		c.Change += "; the nodes are workers on one machine, so other load may be the cause"
	}
	if text := describeChange(r); r.Found() {
		c.Add(conclusion.Reason{Kind: conclusion.Miss, Text: text})
	} else if r.FellBack || r.AllGone {
		c.Fail(text)
	}
	if len(lines) > 1 {
		all = Changes{fmt.Sprintf("over %s, %s", r.To.Sub(r.From).Round(time.Second), textfmt.Count(r.Rounds, "round")), lines}
		if r.Earlier > 0 {
			all.Heading += fmt.Sprintf(", %d of them in the history", r.Earlier)
		}
	}
	return all
}

// describeChange names the worst change of a report that has one.
func describeChange(r *drift.Report) string {
	switch {
	case r.AllGone:
		return "no worker responds"
	case len(r.Gone) > 0:
		return textfmt.Count(len(r.Gone), "node") + " gone"
	case r.FellBack:
		return "the tests fell back to a slower path"
	case len(r.Failed) > 0:
		return "a test failed"
	}
	return "something became slower"
}

// addHistory adds what only all records of a file show: how its repetitions went, and that a command ended early.
// It returns the changes over time, if there are too many for the conclusion.
func addHistory(c *conclusion.Conclusion, records []record.Result) (changes []Changes) {
	for _, log := range measure.Repetitions(records) {
		changes = append(changes, addChanges(c, log.Judge()))
	}
	addPacketLoss(c, records)
	addMissingGPUs(c, records)
	markDead(c, measure.DeadHostsIn(records))
	markStoredEnd(c, records)
	return changes
}

func markStoredEnd(c *conclusion.Conclusion, records []record.Result) {
	for i := range records {
		if r := &records[i]; r.IsIncident() && r.Incident.Kind == record.EndedEarly {
			c.MarkIncomplete(r.Error)
		}
	}
}
