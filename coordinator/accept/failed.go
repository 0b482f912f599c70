package accept

import (
	"busbw/reports/guard"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// A FailureTracker finds the nodes that have failed so far, for the stages of an acceptance. It costs a fraction of
// Judge, and judges the device tests only when there are new ones. The zero value is ready.
type FailureTracker struct {
	deviceResults int
	devices       []record.Finding // those that failed
}

// Failed returns the nodes that Judge would fail. Results must only have been appended since the last call.
func (t *FailureTracker) Failed(in Input) map[string]bool {
	failed := map[string]bool{}
	add := func(fs []record.Finding) {
		for i := range fs {
			if fs[i].Verdict == record.Fail {
				failed[fs[i].Node] = true
			}
		}
	}
	add(in.Findings)
	// After a panic only the checks count, as in Judge, which will report it.
	_ = guard.Run("judging the nodes", func() error {
		add(t.failedDevices(&in))
		in.indexed = newPairIndex(in.Results)
		add(in.limitFindings())
		add(in.testFindings())
		add(in.pairFindings())
		return nil
	})
	return failed
}

func (t *FailureTracker) failedDevices(in *Input) []record.Finding {
	n := 0
	for i := range in.Results {
		n += stats.Bit(in.Results[i].Scope == record.DeviceScope)
	}
	if n == t.deviceResults {
		return t.devices
	}
	t.devices = nil
	for _, d := range judgeDevices(in.Profile, in.Results) {
		if d.finding.Verdict == record.Fail {
			t.devices = append(t.devices, d.finding)
		}
	}
	t.deviceResults = n
	return t.devices
}
