package record

import "fmt"

// Cost is what a communicator of NCCL takes from a job. Each value is that of the rank with the most.
type Cost struct {
	// Memory is absent if ranks share a GPU, or if its memory is the host's.
	Memory *MemoryUse `json:"memory,omitempty"`
	// StartupSeconds is the time to create the communicator and complete its first collective; 0 if it was not measured.
	StartupSeconds float64 `json:"startup_s,omitempty"`
}

// MemoryUse is the decrease of a GPU's free memory, in bytes. NCCL connects lazily and keeps its connections, so it
// covers the earlier cases of the same communicator. Init, Collective and Buffers are the parts of nccl-tests' -M 1.
type MemoryUse struct {
	NCCL       int64 `json:"nccl_bytes"`       // Init and Collective of one rank; in an import, the sum of their maxima
	Init       int64 `json:"init_bytes"`       // while the communicator was created
	Collective int64 `json:"collective_bytes"` // while it ran collectives
	Buffers    int64 `json:"buffer_bytes"`     // the benchmark's own buffers
}

// NewMemoryUse returns the use of one rank. It returns nil if free memory grew, as it does when another program ends.
func NewMemoryUse(init, collective, buffers int64) *MemoryUse {
	if init < 0 || init+collective < 0 {
		return nil
	}
	return &MemoryUse{NCCL: init + collective, Init: init, Collective: max(0, collective), Buffers: max(0, buffers)}
}

// Max returns the larger of each value that c or other has.
func (c Cost) Max(other Cost) Cost {
	c.StartupSeconds = max(c.StartupSeconds, other.StartupSeconds)
	switch a, b := c.Memory, other.Memory; {
	case a == nil:
		c.Memory = b
	case b != nil:
		c.Memory = &MemoryUse{NCCL: max(a.NCCL, b.NCCL), Init: max(a.Init, b.Init),
			Collective: max(a.Collective, b.Collective), Buffers: max(a.Buffers, b.Buffers)}
	}
	return c
}

// WorstCost merges the costs of ranks or nodes. A value that one of them lacks is absent, because that one may be the worst.
func WorstCost(all []Cost) (worst Cost) {
	for _, c := range all {
		worst = worst.Max(c)
	}
	for _, c := range all {
		if c.Memory == nil {
			worst.Memory = nil
		}
		if c.StartupSeconds == 0 {
			worst.StartupSeconds = 0
		}
	}
	return worst
}

// Check validates a cost from an untrusted source.
func (c Cost) Check() error {
	if !isValidTime(c.StartupSeconds) {
		return fmt.Errorf("start-up time of %g s: expected a time", c.StartupSeconds)
	}
	if m := c.Memory; m != nil {
		for _, bytes := range []int64{m.NCCL, m.Init, m.Collective, m.Buffers} {
			if bytes < 0 || bytes > MaxNumber {
				return fmt.Errorf("%d bytes of GPU memory: expected 0 to %g", bytes, MaxNumber)
			}
		}
	}
	return nil
}
