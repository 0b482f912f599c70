package accept

import (
	"fmt"
	"slices"
	"time"

	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// In a soak, the workers judge each reading of a GPU by the rules of the checks. This file sums up those verdicts.

// A failure lasts if it has enough readings in a row, over enough time. One that comes and goes needs a share of all readings,
// and more than one. Any other only warns. The values are our choice.
const (
	lastingReadings = 3
	lastingTime     = 10 * time.Second
	lastingShare    = 0.25
)

// A checkTally holds the readings of one check of one GPU.
type checkTally struct {
	worst      record.Finding
	worstAfter time.Duration
	extreme    record.Measured // the highest temperature, or the lowest clock

	readings, warnings, failures int

	inRow     int // failures up to the last reading
	rowBegan  time.Duration
	hasLasted bool
}

// AddCheck records the verdict on a reading, some time after the soak began. It ignores GPUs without a load.
func (l *BurnLog) AddCheck(f record.Finding, after time.Duration) {
	switch g := l.cards[burnKey{f.Node, f.Device.Card()}]; {
	case g == nil:
	case f.ID == findingid.GPUThrottle:
		g.throttle.add(f, after)
		if f.State == record.ThermalSlowdown {
			f.Verdict, f.State, f.Got = record.Fail, "", f.Got+", with a low compute rate"
		}
		g.throttleIfSlow.add(f, after)
	case f.ID == findingid.GPUTemperature:
		f.Measured.AtMost = true
		g.temperature.add(f, after)
	case f.ID == findingid.GPUClocks:
		g.clock.add(f, after)
	}
}

func (t *checkTally) add(f record.Finding, after time.Duration) {
	// The clock of a GPU that does not seem busy counts only if it never does.
	switch wasJudged := t.readings > 0 && t.worst.Verdict != record.NA; {
	case wasJudged && f.Verdict == record.NA:
		return
	case !wasJudged && f.Verdict != record.NA:
		*t = checkTally{}
	}
	if t.readings == 0 || cellOf(&f).IsWorse(cellOf(&t.worst), f.Measured.AtMost) {
		t.worst, t.worstAfter = f, after
	}
	if t.readings == 0 || isBeyond(f.Measured, t.extreme.Value) {
		t.extreme = f.Measured
	}
	t.readings++
	if f.Verdict == record.Warn {
		t.warnings++
	}
	if f.Verdict != record.Fail {
		t.inRow = 0
		return
	}
	if t.inRow == 0 {
		t.rowBegan = after
	}
	t.failures++
	t.inRow++
	t.hasLasted = t.hasLasted || t.inRow >= lastingReadings && after-t.rowBegan >= lastingTime
}

// isBeyond reports whether a measurement is worse than a value.
func isBeyond(m record.Measured, value float64) bool {
	if m.AtMost {
		return m.Value > value
	}
	return m.Value < value
}

func (t *checkTally) hasLastingFailure() bool {
	return t.hasLasted || t.failures > 1 && float64(t.failures) >= lastingShare*float64(t.readings)
}

func (t *checkTally) holdsTarget() bool { return t.worst.State == record.AtTemperatureTarget }

func (t *checkTally) finding() record.Finding {
	f, count := t.worst, textfmt.Count(t.readings, "reading")
	f.Got, f.Measured = "under load: "+f.Got, t.extreme
	if isProblem(&f) {
		n := t.warnings
		if f.Verdict == record.Fail {
			n = t.failures
		}
		count = fmt.Sprintf("%d of %s; this one after %s", n, count, t.worstAfter.Round(time.Second))
	}
	f.Evidence = []record.Evidence{{From: SoakStage, Value: count}}
	if f.Verdict == record.Fail && !t.hasLastingFailure() {
		f.Verdict, f.Got = record.Warn, f.Got+", but not seen to last"
	}
	return f
}

// UpdateChecks adds the checks of the GPUs under load to the findings so far. They replace what the same checks said
// about the idle GPUs, unless that was a failure, or a warning that has ended.
func (l *BurnLog) UpdateChecks(earlier []record.Finding) []record.Finding {
	type check struct{ node, card, id string }
	var added []record.Finding
	verdicts, isLoaded := map[check]record.Verdict{}, map[string]bool{}
	for i, rate := range l.rateFindings() {
		g := l.gpus[i]
		throttle := &g.throttle
		if rate.Verdict == record.Fail {
			throttle = &g.throttleIfSlow
		}
		isLoaded[g.first.Node] = true
		for _, t := range []*checkTally{throttle, &g.temperature, &g.clock} {
			if t.readings > 0 {
				f := t.finding()
				added, verdicts[check{f.Node, f.Device.Card(), f.ID}] = append(added, f), f.Verdict
			}
		}
	}
	var kept []record.Finding
	for _, f := range earlier {
		switch now, wasRead := verdicts[check{f.Node, f.Device.Card(), f.ID}]; {
		case wasRead && !isProblem(&f), now == record.Warn && f.Verdict == record.Warn:
			continue
		case f.ID == findingid.GPUThrottle && f.Verdict == record.Pass && isLoaded[f.Node]:
			f.Got += " before the soak; not read under load"
		}
		kept = append(kept, f)
	}
	return append(kept, added...)
}

// extremeUnderLoad returns the worst value that a check of the GPUs has had in the soak, or nil.
func (in *Input) extremeUnderLoad(id string) (worst *record.NodeCell) {
	for i := range in.Findings {
		f := &in.Findings[i]
		if f.ID != id || !hasValue(f.Measured) || slices.Contains(in.Partners, f.Node) {
			continue
		}
		if worst == nil || isBeyond(f.Measured, worst.Value) {
			worst = cellOf(f)
			worst.Part = f.Node + " " + f.Subject
		}
	}
	return worst
}
