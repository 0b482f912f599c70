//go:build linux && cgo

package runner

import (
	"io"
	"testing"
	"time"

	"busbw/collectives/schedule"
	"busbw/reports/record"
)

func TestCostMeter(t *testing.T) {
	var failure error
	free := int64(1000)
	m := costMeter{freeMemory: func() (int64, error) { return free, failure }}
	endJoin := m.beginJoin()
	free -= 100
	endJoin()
	expectKnown(t, "start-up before a collective", m.report(0).StartupSeconds, 0)
	m.join, m.queuedAt = time.Minute, machineClock()-time.Hour
	var got record.Cost
	for _, taken := range []int64{20, 3} {
		free -= 200 // the buffers
		m.skip()
		m.beginCollective()
		free -= taken
		m.endCollective()
		got = m.report(400)
		m.queuedAt -= time.Hour // the next case is much later
	}
	expectKnown(t, "memory", *got.Memory, record.MemoryUse{NCCL: 123, Init: 100, Collective: 23, Buffers: 400})
	expectKnown(t, "minutes to start", int(got.StartupSeconds/60), 61)
	free, failure = 0, io.EOF
	expectKnown(t, "after a failed reading", m.report(0).Memory, nil)
}

// The fake NCCL allocates nothing, so any memory would be busbw's own.
func TestCostLeavesOutTheBuffers(t *testing.T) {
	if onFakeNCCL(t, "FAKECUDA_DEVICES=2") {
		expectCosts(t, func(m *record.MemoryUse) bool { return m != nil && m.NCCL == 0 && m.Buffers > 0 })
	}
}

func TestIntegratedGPUsHaveNoMemoryCost(t *testing.T) {
	if onFakeNCCL(t, "FAKECUDA_DEVICES=2", "FAKECUDA_INTEGRATED=1") {
		expectCosts(t, func(m *record.MemoryUse) bool { return m == nil })
	}
}

func expectCosts(t *testing.T, isExpected func(*record.MemoryUse) bool) {
	t.Helper()
	req := ncclRequest(t, "native", "nccl")
	req.Sizes, req.InPlace, req.Scopes = []int64{64, 40_000}, []bool{false}, []string{record.GlobalScope}
	req.Ops = []schedule.Op{schedule.AllReduce, schedule.SendRecv} // each has its own communicator
	for _, r := range measureAll(t, testSpec(nil, 2), req) {
		if (r.Cost.StartupSeconds > 0) != r.OnNCCL() || r.OnNCCL() && !isExpected(r.Cost.Memory) {
			t.Errorf("%s of %d B on %s: %+v in %g s", r.Op, r.Bytes, r.Engine, r.Cost.Memory, r.Cost.StartupSeconds)
		}
	}
}
