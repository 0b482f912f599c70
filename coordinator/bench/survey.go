package bench

import (
	"context"
	"slices"

	"busbw/coordinator/launch"
	"busbw/reports/base/textfmt"
)

// Abilities describes what a node's ranks can use.
type Abilities struct {
	NoGPUs         string // why they cannot use GPU memory; "" if they can
	Remedy         string // for NoGPUs
	NoKernels      string // why only NCCL can use their GPUs; "" if the native engine can too
	SharesGPUs     bool   // there are fewer GPUs than ranks
	SharesWithNode bool   // another node on the same machine uses one of their GPUs
	NoNCCL         string // why NCCL cannot be loaded; "" if it can
	NCCL           string // its version
	QueuePairs     bool   // they have RDMA ports with RC queue pairs
}

// SurveyScope selects what a survey opens.
type SurveyScope int

// The scopes of a survey.
const (
	SurveyAll  SurveyScope = iota
	SurveyGPUs             // no RDMA device, whose faults NCCL may survive; Abilities.QueuePairs is false
)

// Survey returns the abilities of each node. It replaces Open: nothing can be measured on the launch afterwards.
func (b *Bench) Survey(ctx context.Context, session commander, scope SurveyScope) ([]Abilities, error) {
	b.session = session
	body := launch.OpenBody{Token: b.Token, GPUs: true, OnlyBarriers: scope == SurveyGPUs, BarriersOverTCP: scope == SurveyGPUs}
	opened, err := ask[launch.OpenReply](ctx, b, launch.KindOpen, func(int) any { return body }, commandGrace)
	if err != nil {
		return nil, err
	}
	libraries, err := ask[launch.NCCLReply](ctx, b, launch.KindNCCL, func(int) any { return launch.NCCLBody{Probe: true} }, commandGrace)
	if err != nil {
		return nil, err
	}
	out, users := make([]Abilities, len(opened)), gpuUsers(opened)
	for i, r := range opened {
		out[i] = Abilities{
			NoGPUs:     textfmt.Clean(r.GPUs.None, 400),
			Remedy:     textfmt.Clean(r.GPUs.Remedy, 400),
			NoKernels:  textfmt.Clean(r.GPUs.NoKernels, 400),
			SharesGPUs: len(slices.Compact(slices.Sorted(slices.Values(r.GPUs.Own)))) < len(r.GPUs.Own),
			NoNCCL:     textfmt.Clean(libraries[i].None, 400),
			NCCL:       textfmt.Clean(libraries[i].Version, 40),
			QueuePairs: r.RDMA.None == "" && len(r.RDMA.Rails) > 0,
		}
		for id, own := range gpuUsers(opened[i : i+1]) {
			out[i].SharesWithNode = out[i].SharesWithNode || users[id] > own
		}
		if out[i].NoGPUs == "" && len(r.GPUs.Own) != b.Nodes[i].Ranks {
			out[i].NoGPUs = "it did not report a GPU for each rank"
		}
	}
	return out, nil
}

// InGPUMemory reports whether the buffers of the open launch are in GPU memory.
func (b *Bench) InGPUMemory() bool { return b.gpu }

// OverQueuePairs reports whether the native engine uses RDMA between the nodes of the open launch.
func (b *Bench) OverQueuePairs() bool { return b.verbs != nil }
