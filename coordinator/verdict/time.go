package verdict

import (
	"cmp"
	"fmt"
	"time"

	"busbw/coordinator/drift"
	"busbw/coordinator/measure"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/textfmt"
)

// Changes lists the changes over time of one measurement, if they are too many for its conclusion.
type Changes struct {
	Heading string
	Lines   []string
}

// OfWatch returns the conclusion of a watch, which judges only changes.
func OfWatch(r *drift.Report) (conclusion.Conclusion, Changes) {
	c := conclusion.Conclusion{Verdict: record.Pass}
	changes := AddChanges(&c, r)
	return c, changes
}

// AddChanges adds the changes over time to c.
func AddChanges(c *conclusion.Conclusion, r *drift.Report) (all Changes) {
	addGaps(c, r.Unjudged...)
	lines := r.Lines()
	switch {
	case len(lines) > 0:
	case r.HasEnoughRounds():
		c.Change = cmp.Or(c.Change, r.NoChangeText())
	default:
		c.Change = cmp.Or(c.Change, string(record.Unknown))
		addGaps(c, r.NoChangeText())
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
	c.Found = c.Found || r.Found()
	switch {
	case r.AllGone:
		c.Fail("no worker responds")
	case len(r.Gone) > 0:
		c.Fail(textfmt.Count(len(r.Gone), "node") + " gone")
	case r.FellBack:
		c.Fail("the tests fell back to a slower path")
	case len(r.Failed) > 0:
		c.Fail("a test failed")
	case r.Found():
		c.Fail("something became slower")
	}
	if len(lines) > 1 {
		all = Changes{fmt.Sprintf("over %s, %s", r.To.Sub(r.From).Round(time.Second), textfmt.Count(r.Rounds, "round")), lines}
		if r.Earlier > 0 {
			all.Heading += fmt.Sprintf(", %d of them in the history", r.Earlier)
		}
	}
	return all
}

// AddHistory adds what only all records of a file show: how its repetitions went, and that a command ended early.
// It returns the changes over time, if there are too many for the conclusion.
func AddHistory(c *conclusion.Conclusion, records []record.Result) (changes []Changes) {
	for _, log := range measure.Repetitions(records) {
		changes = append(changes, AddChanges(c, log.Judge()))
	}
	AddPacketLoss(c, records)
	addMissingGPUs(c, records)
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
