package runner

import (
	"slices"

	"busbw/worker/gpu"
)

// NCCL registers the buffers of a call that a CUDA graph captures, by their address. It releases them some launches
// after the graph is destroyed (src/group.cc, reclaimSteps), and for certain only with the communicator. Until then,
// new memory at such an address would be taken for the old. So a rank frees no buffer under a communicator that has
// captured:
//
//   - Like nccl-tests, it allocates for the largest case of the launch, as far as that fits.
//   - If a case needs other buffers nevertheless, it asks for new communicators. It joins them before it allocates.
//   - Before the native engine runs, it leaves its communicator.

// reserveFor enlarges the planned regions, so that they also hold a case of the largest size. Together they take at most
// room bytes.
func (s *slots) reserveFor(largest int64, rotate bool, room int64) {
	reserve := stride(largest)
	if rotate {
		reserve = min(graphSets*reserve, max(rotateBytes, 2*reserve))
	}
	switch {
	case s.source == fromNCCLRegister: // sizes must be equal on all ranks, whose room may differ
		s.reserve = min(reserve, rotateBytes)
	case s.inPlace:
		s.reserve = min(reserve, room)
	default:
		s.reserve = min(reserve, room/2)
	}
	if s.regionBytes(s.strideIn)+s.regionBytes(s.strideOut) > room {
		s.reserve = 0
	}
}

// suffice reports whether the planned slots fit the memory that the regions have.
func (s *slots) suffice(huge bool, gpuCtx *gpu.RankContext) bool {
	fits := func(g *region, stride int64) bool {
		return stride == 0 || g.suffices(s.regionBytes(stride), huge, s.source, gpuCtx)
	}
	return fits(&s.in, s.strideIn) && fits(&s.out, s.strideOut)
}

// askForCommunicators returns the refusal of a case that the ranks can run only with new communicators.
func (c *activeCase) askForCommunicators() (refused string) {
	c.needsCommunicators = true
	return "NCCL has captured other buffers in a CUDA graph, so this case needs new communicators"
}

// leaveIfCaptured destroys the communicators if they have captured. That is the same on all ranks of a communicator.
func (r *runner) leaveIfCaptured() error {
	if !slices.ContainsFunc(r.ranks, func(k *rank) bool { return k.hasCaptured }) {
		return nil
	}
	return r.leaveNCCL()
}
