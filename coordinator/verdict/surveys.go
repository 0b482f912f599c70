package verdict

import (
	"busbw/coordinator/accept"
	"busbw/coordinator/measure"
	"busbw/coordinator/selftest"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// OfSurvey returns the conclusion of a command that lists workers, topologies or cables. faults are the anomalies that it has
// listed, and dead the hosts whose worker is dead.
func OfSurvey(faults, dead []string) *conclusion.Conclusion {
	c := conclusion.Conclusion{Verdict: record.Pass}
	if len(faults) > 0 {
		c.Fail(textfmt.Some(faults))
	}
	markDead(&c, dead)
	return &c
}

// markDead adds the hosts whose worker is dead, if there are any.
func markDead(c *conclusion.Conclusion, hosts []string) {
	if len(hosts) > 0 {
		c.MarkIncomplete(measure.DeadText(hosts))
		c.Propose(conclusion.StepGoOn, accept.DeadWorkerRemedy)
	}
}

// OfSelftest returns the conclusion of a selftest.
func OfSelftest(r *selftest.Report) *conclusion.Conclusion {
	c := conclusion.Conclusion{Verdict: record.Pass}
	for _, o := range r.Failures() {
		c.Fail(o.Text)
	}
	for _, o := range r.Errors() {
		c.MarkIncomplete(o.Text)
	}
	return &c
}
