package runner

import (
	"time"

	"busbw/reports/record"
)

// A costMeter measures what a rank's communicator takes. As in nccl-tests' -M 1 (src/common.cu), memory is the decrease
// of the GPU's free memory. It counts only during the join and from the end of each case's preparation to its report,
// which leaves out busbw's buffers and the native engine.
type costMeter struct {
	freeMemory       func() (int64, error) // nil if it cannot show NCCL's share
	free             int64                 // bytes at the last reading
	init, collective int64                 // bytes

	join, first time.Duration // first is 0 until a collective is complete
	queuedAt    time.Duration // of the first collective, on machineClock
}

// newCostMeter returns the meter for the rank's next communicator.
func (k *rank) newCostMeter() costMeter {
	if k.gpuCtx.Device.Integrated { // its free memory changes with every process and the page cache
		return costMeter{}
	}
	return costMeter{freeMemory: k.gpuCtx.Device.FreeMemory}
}

// read returns the bytes that were taken since the last reading.
func (m *costMeter) read() (taken int64) {
	if m.freeMemory == nil {
		return 0
	}
	free, err := m.freeMemory()
	if err != nil {
		m.freeMemory = nil
	}
	taken, m.free = m.free-free, free
	return taken
}

// skip leaves out what was allocated or freed since the last reading.
func (m *costMeter) skip() { m.read() }

// beginJoin returns the function to call when the communicator exists.
func (m *costMeter) beginJoin() (end func()) {
	m.skip()
	began := machineClock()
	return func() {
		m.join = machineClock() - began
		m.init = m.read()
	}
}

// beginCollective and endCollective time the first collective, which is a validation or a warm-up.
func (m *costMeter) beginCollective() {
	if m.queuedAt == 0 {
		m.queuedAt = machineClock()
	}
}

func (m *costMeter) endCollective() {
	if m.first == 0 && m.queuedAt != 0 {
		m.first = machineClock() - m.queuedAt
	}
}

// report returns the cost so far. buffers is the size of busbw's own, in bytes.
func (m *costMeter) report(buffers int64) (c record.Cost) {
	if m.first > 0 {
		c.StartupSeconds = (m.join + m.first).Seconds()
	}
	m.collective += m.read()
	if m.freeMemory != nil {
		c.Memory = record.NewMemoryUse(m.init, m.collective, buffers)
	}
	return c
}

// worstCost merges the costs of the active ranks. It returns nil if none has any.
func (r *runner) worstCost(of func(*rank) *record.Cost) *record.Cost {
	var all []record.Cost
	for _, k := range r.activeRanks() {
		c := of(k)
		if c == nil {
			return nil
		}
		all = append(all, *c)
	}
	if worst := record.WorstCost(all); worst != (record.Cost{}) {
		return &worst
	}
	return nil
}

func (k *rank) reportCost() *record.Cost { return new(k.cost.report(k.slots.heldBytes())) }

// skipOwnMemory leaves out of the ranks' costs what busbw has allocated for a case.
func (r *runner) skipOwnMemory() {
	for _, k := range r.activeRanks() {
		k.cost.skip()
	}
}
