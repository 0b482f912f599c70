package judge

import (
	"slices"

	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Thresholds for the load under which a PCIe link must have its full speed; they are busbw's own.
const (
	minLoadedPercent     = 20
	saturatedPercent     = 90 // a healthy GPU raises its clock before that
	minWorkingClockShare = 0.5
)

// IsLoaded reports whether a GPU works so hard that it no longer saves power on its PCIe link. The utilization alone does not
// show that: at its idle clock, a card needs a third of its time to draw a desktop.
func IsLoaded(g record.GPU) bool {
	if g.UtilisationPct == nil || *g.UtilisationPct < minLoadedPercent {
		return false
	}
	return *g.UtilisationPct >= saturatedPercent || hardware.GPUOf(g.Name).IsModule() || !hasIdleClock(g)
}

// hasIdleClock reports whether a GPU's clock is low although nothing holds it down.
func hasIdleClock(g record.GPU) bool {
	if g.ClockMHz == nil || g.ClockMaxMHz == nil {
		return slices.Contains(g.Throttle, record.ThrottleIdle)
	}
	isLimit := func(r record.Throttle) bool { return r != record.ThrottleIdle && r != record.ThrottleDisplay }
	isHeldDown := slices.ContainsFunc(g.Throttle, isLimit) && !slices.Contains(g.Throttle, record.ThrottleIdle)
	return float64(*g.ClockMHz) < minWorkingClockShare*float64(*g.ClockMaxMHz) && !isHeldDown
}

// collapsedClockShare of the maximum is far below a base clock. It is busbw's own.
const collapsedClockShare = 0.25

// hasCollapsedClock reports whether a loaded GPU runs more slowly than a power cap or a temperature target explains.
func hasCollapsedClock(g record.GPU) bool {
	return IsLoaded(g) && g.ClockMHz != nil && g.ClockMaxMHz != nil && float64(*g.ClockMHz) < collapsedClockShare*float64(*g.ClockMaxMHz)
}

// GPUUnderLoad judges one reading of a GPU in a soak: its throttling, temperature and clock, as far as they are reported.
// The last two have their value and limit in Measured. At the power cap, a low clock is normal.
func GPUUnderLoad(g record.GPU) (out []record.Finding) {
	one := []record.GPU{g}
	for _, f := range slices.Concat(GPUClocks(one, "", ""), GPULoad(one, "", "")) {
		switch {
		case f.ID == findingid.GPUThrottle && g.Throttle != nil:
		case f.ID == findingid.GPUTemperature:
			f.Measured = record.Measured{Value: float64(*g.TemperatureC), Limit: maxGPUTempC - 1}
		case f.ID == findingid.GPUClocks:
			f.Measured.Value = float64(*g.ClockMHz)
			if slices.Contains(g.Throttle, record.ThrottlePowerCap) && !hasCollapsedClock(g) {
				f.Verdict, f.Got, f.Want, f.Remedy = record.Pass, f.Got+", at the power cap", "", ""
			} else if f.Verdict != record.NA {
				f.Measured.Limit = minClockShare * float64(*g.ClockMaxMHz)
			}
		default:
			continue
		}
		out = append(out, f)
	}
	return out
}
