package bench

import (
	"cmp"
	"fmt"
	"strings"

	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// Memories returns the values of --memory.
func Memories() []string { return []string{MemoryAuto, record.MemoryHost, MemoryGPU} }

// Values of --memory besides record.MemoryHost.
const (
	MemoryAuto = "auto" // GPU memory if every node has one GPU per rank
	MemoryGPU  = "gpu"
)

// NoKernelsRemedy is the advice for GPUs that are too old for the native engine.
const NoKernelsRemedy = "use --engine nccl"

// chooseMemory decides whether the buffers are in GPU memory, and returns header lines.
func (b *Bench) chooseMemory(nodes []launch.OpenReply) (facts []string, err error) {
	if b.req.Memory != MemoryGPU && b.req.Memory != MemoryAuto {
		return nil, nil
	}
	var why, unusable string // of the first such node
	hasGPUs := false         // some node does
	for i, n := range nodes {
		hasGPUs = hasGPUs || n.GPUs.OutOfReach || len(n.GPUs.Own) > 0
		reason := b.whyNotInGPU(n.GPUs, b.Nodes[i].Ranks)
		if reason == "" {
			continue
		}
		reason = fmt.Sprintf("%s: %s", launch.NodeName(b.Nodes, i), textfmt.Clean(reason, 400))
		why = cmp.Or(why, reason)
		if n.GPUs.OutOfReach || n.GPUs.NoKernels != "" || n.GPUs.Unusable > 0 {
			unusable = cmp.Or(unusable, reason)
		}
	}
	why = cmp.Or(unusable, why)
	lacksRequiredGPUs := why != "" && b.req.Memory == MemoryGPU
	switch {
	case why != "" && b.req.OnNCCL():
		return nil, fmt.Errorf("--engine %s: %s", strings.Join(b.req.Engines, ","), why)
	case b.req.NamesGPUs && (unusable != "" || lacksRequiredGPUs):
		return nil, fmt.Errorf("-g asks for GPUs (--memory host measures without them): %s", why)
	case lacksRequiredGPUs:
		return nil, fmt.Errorf("--memory gpu: %s", why)
	case why != "" && hasGPUs:
		b.memoryGaps = record.Gaps{record.GapGPUs: why}
		return []string{"buffers in host memory, though some nodes have GPUs; " + why}, nil
	case why != "":
		return nil, nil
	}
	b.gpu, b.memoryGaps = true, sharingGaps(nodes)
	for i, n := range nodes {
		b.islands = append(b.islands, n.GPUs.Islands)
		for _, t := range n.GPUs.Notes {
			t = textfmt.Clean(launch.NodeName(b.Nodes, i)+": "+t, 300)
			if len(b.gpuNotes) < 16 {
				b.gpuNotes = append(b.gpuNotes, t)
			}
		}
	}
	return b.deviceLines("buffers in GPU memory on", nodes, describeGPUs), nil
}

// whyNotInGPU returns why a node's ranks cannot have their buffers in GPU memory, or "".
func (b *Bench) whyNotInGPU(g launch.GPUs, ranks int) string {
	distinct := len(sliceutil.Distinct(g.Own))
	switch {
	case g.None != "":
		return g.None
	case len(g.Own) != ranks || len(g.Islands) != ranks || len(g.IDs) != ranks:
		return "it did not report a GPU for each rank"
	case g.NoKernels != "" && !b.req.onlyBarriers():
		return g.NoKernels + "; " + NoKernelsRemedy
	case distinct == ranks || b.req.Memory == MemoryGPU:
		return ""
	case g.Unusable > 0:
		return fmt.Sprintf("%s for %d ranks, because CUDA leaves out %d; see busbw check", textfmt.Count(distinct, "GPU"), ranks, g.Unusable)
	case b.req.OnNCCL():
		return fmt.Sprintf("%s for %d ranks, but NCCL needs one GPU per rank", textfmt.Count(distinct, "GPU"), ranks)
	}
	return fmt.Sprintf("%s for %d ranks (--memory gpu shares them)", textfmt.Count(distinct, "GPU"), ranks)
}

// A gpuID identifies a GPU among those of all nodes.
type gpuID struct{ machine, uuid string }

// gpuUsers returns the number of ranks on each GPU.
func gpuUsers(nodes []launch.OpenReply) map[gpuID]int {
	users := map[gpuID]int{}
	for _, n := range nodes {
		for _, id := range n.GPUs.IDs {
			users[gpuID{cmp.Or(n.Kernel, n.Machine), id}]++
		}
	}
	return users
}

// sharingGaps returns a note if ranks share a GPU, also those of different nodes on one machine.
func sharingGaps(nodes []launch.OpenReply) record.Gaps {
	ranks, gpus := 0, 0
	for _, n := range gpuUsers(nodes) {
		if n > 1 {
			ranks, gpus = ranks+n, gpus+1
		}
	}
	if gpus == 0 {
		return nil
	}
	return record.Gaps{record.GapSharedGPUs: fmt.Sprintf("%d ranks shared %s", ranks, textfmt.Count(gpus, "GPU"))}
}
