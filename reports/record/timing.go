package record

import "busbw/collectives/schedule"

// UpgradeTiming describes the timing of a record of an earlier release in today's terms. Those releases waited for
// the GPU after every collective, so their Pipelined is Blocking, and their Aggregate was not queued together.
func (r *Result) UpgradeTiming() {
	onGPUs := r.Memory != "" && r.Memory != MemoryHost
	if r.GPUWait != "" || !onGPUs || r.IsImported() || r.IsPrediction() || r.Mode != Pipelined && r.Aggregate <= 1 {
		return
	}
	if _, err := schedule.ParseOp(r.Op); err != nil {
		return // a test of a link or a device
	}
	r.GPUWait = WaitPerCollective
	if r.Mode == Pipelined {
		r.Mode = Blocking
	}
}
