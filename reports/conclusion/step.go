package conclusion

// A StepKind is the reason for a next step. Its place in the list below is its rank.
type StepKind int

// The kinds of next step, from the lowest rank to the highest. A conclusion has the step of the highest rank that was proposed, and of
// equal ones the first.
const (
	NoStep StepKind = iota

	// Nothing is wrong.
	StepPlot      // look at the results
	StepProfile   // judge the nodes by the built-in profile that fits them
	StepHardware  // state the hardware of a series, as the line "expected" says too
	StepPlan      // extend a series
	StepByProfile // no limit applied, so let the profile choose the test
	StepGoOn      // measure or state something else
	StepWholeLog  // a log lacks rows
	StepDecide    // an excerpt is enough for a step that decides

	// Something may be slow.
	StepSlowPorts     // a test without a limit reaches a low share of its ports
	StepSlowNode      // a node is below what its GPUs usually reach
	StepRateOfRings   // a node runs at the rate of rings, although it should have NVLS
	StepNetwork       // only NVLink was measured
	StepScopes        // a minimum is out of reach in some scopes
	StepMissedLimit   // of a profile
	StepMissedMinimum // of --min
	StepUnreadLog     // a log has a test without a readable row
	StepStraggler     // pair tests can find the slow part
	StepLacksNVLS     // a straggler runs at that rate, which no pair test shows
	StepPeerAccess    // NCCL has not used the peer access that the driver offers
	StepSlowPath      // NCCL's settings or path explain a low rate
	StepLimitWarning  // the remedy of a limit that warns
	StepAdvice        // the remedy of a finding, or the advice of an acceptance, pair test, sweep or comparison
	StepObstacle      // to the tests that a profile needs
	StepWholeMachine  // a trial used only a part of the machine
	StepFailedCheck   // the remedy of a stored check, which may explain all of the above
	StepUndecided     // something keeps the advice from being a verdict
	StepCorrect       // a second try would repeat an error
	StepResume        // a second try can measure what is missing
	StepSelftest      // a test hung within a node
	StepWithoutP2P    // a test may have hung in peer access
	StepUnknownCause  // a guess: a log's job failed, and does not say why
	StepWrongLayer    // a selftest of several nodes finds where data goes wrong
	StepWrongData     // any other way to find that
	StepWithRings     // data goes wrong on NCCL between nodes, also without LL128
	StepWithoutLL128  // data goes wrong on NCCL between nodes
	StepFailedJob     // the remedy of the error that ended a log's job, or a test on NCCL
	StepUnfinished    // the command must be repeated as a whole
	StepChange        // something became slower over time
	StepNodesGone     // restart the workers, then resume
	StepMissingGPUs   // nothing is worth repeating before the repair
)

// A Step is what the user should do next.
type Step struct {
	Kind   StepKind
	Text   string // a command or a manual step; see Conclusion.FillIn
	Scopes string // of StepScopes, the value of --scope
}

// Step returns the next step. One that was stored, or set through the field Next, counts as advice.
func (c *Conclusion) Step() Step {
	switch {
	case c.Next == "":
		return Step{}
	case c.nextKind == NoStep:
		return Step{Kind: StepAdvice, Text: c.Next}
	}
	return Step{Kind: c.nextKind, Text: c.Next, Scopes: c.nextScopes}
}

// Propose makes a step the next one, unless c has one of the same or a higher rank. It ignores an empty text.
func (c *Conclusion) Propose(kind StepKind, text string) {
	if text == "" || kind <= c.Step().Kind {
		return
	}
	if kind == StepAdvice { // so that the conclusion of an acceptance equals its stored form
		kind = NoStep
	}
	c.nextKind, c.Next = kind, text
}

// FillIn words the next step with what only the command knows, such as the flags that reach its nodes. The step keeps its kind.
func (c *Conclusion) FillIn(word func(Step) string) {
	if step := c.Step(); step.Kind != NoStep {
		c.Next = word(step)
	}
}

// DropStep removes the next step.
func (c *Conclusion) DropStep() { c.Next, c.nextKind = "", NoStep }

// Supersede removes the next step, because a later command has taken it. note says so.
func (c *Conclusion) Supersede(note string) {
	c.DropStep()
	c.Note = note
}
