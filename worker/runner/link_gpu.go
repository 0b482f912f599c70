package runner

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"busbw/collectives/ncclenv"
	"busbw/collectives/reduce"
	"busbw/coordinator/launch"
	"busbw/rdma"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/worker/gpu"
	"busbw/worker/node"
)

// findLinkGPU gives the rank of a link test a CUDA device, which may be launch.NearestGPU. names are those of --rails.
func (r *runner) findLinkGPU(device int, names []string) launch.GPUs {
	d, list := node.OpenGPUs(r.root)
	if list.Why != "" {
		return withoutGPUs(list)
	}
	all := list.Devices
	if device == launch.NearestGPU {
		device = r.nearestGPU(all, names)
	}
	if device < 0 || device >= len(all) {
		return launch.GPUs{None: fmt.Sprintf("there is no CUDA device %d: the worker sees %s", device, textfmt.Count(len(all), "GPU"))}
	}
	return r.assignGPUs(d, all, device)
}

// nearestGPU returns the index of the GPU that is nearest to the port that a test in host memory would use.
// It returns 0 if there is no such port, which openRails then explains.
func (r *runner) nearestGPU(all []gpu.Info, names []string) int {
	s := r.env.IB
	places := r.tree().PlacesOf(sliceutil.Map(all, func(g gpu.Info) string { return g.PCI }))
	rails, _, hcas, err := r.readPorts(s)
	if err != nil || len(rails) == 0 || len(places) == 0 {
		return 0
	}
	assigned, err := r.assignPorts(rails, r.dataPorts(hcas, s), names, s, 1)
	if err != nil {
		return 0
	}
	affinity := sliceutil.Map(places, func(at rdma.Place) int { return rdma.Affinity(assigned.bundles[0][0], at) })
	return slices.Index(affinity, slices.Max(affinity))
}

// pairBuffers is the GPU memory of one end of a link test.
type pairBuffers struct {
	*gpuBuffer
	peer, qps, maxSize int
}

// allocPairBuffers returns registered GPU memory for the queue pairs that are created next.
func (k *rank) allocPairBuffers(r *runner, b launch.PairBody) (*pairBuffers, error) {
	switch {
	case r.gpus.own == nil:
		return nil, errors.New("the link test needs GPU memory, but no GPUs were found")
	case b.QPs < 1 || b.QPs > ncclenv.MaxQPs || b.MaxSize < 1 || b.MaxSize > 1<<30:
		return nil, fmt.Errorf("invalid link test: messages of %d bytes on %d queue pairs", b.MaxSize, b.QPs)
	}
	// mlx5 delivers up to 64 bytes within the completion, and the CPU would crash when it copies them to GPU memory.
	// perftest sets this too. The provider reads it for each new queue pair.
	if err := os.Setenv("MLX5_SCATTER_TO_CQE", "0"); err != nil {
		return nil, err
	}
	buffer, err := k.allocRegistered(r, k.queues.devices[0], int64(b.QPs)*pairMemory(b.MaxSize))
	if err != nil {
		if why := whyModelLacksGDR(r.gpus.own[0]); why != "" {
			err = errors.New(why)
		}
		return nil, fmt.Errorf("link test in GPU memory: %w", err)
	}
	return &pairBuffers{gpuBuffer: buffer, peer: b.Peer, qps: b.QPs, maxSize: b.MaxSize}, nil
}

// pairPattern returns one period of the message that a rank sends on a queue pair.
func pairPattern(rank, qp, size int) []byte {
	return reduce.Source(reduce.Uint8, rank, 8*int64(qp), size)
}

// fillPair writes the messages of a test in GPU memory, and poisons the places where the peer's will arrive. The peer
// sends nothing before this end has started the test.
func (k *rank) fillPair(t rdma.Test) error {
	pair, buffers := k.queues.pair, k.queues.pairGPU
	if pair == nil || buffers == nil {
		return nil
	}
	if t.Size < 1 || t.Size > buffers.maxSize {
		return fmt.Errorf("messages of %d bytes; expected 1 to %d", t.Size, buffers.maxSize)
	}
	for qp := range buffers.qps {
		from, into := pair.Offsets(t.Verb, qp)
		if err := k.gpuCtx.Fill(buffers.memory.Span(from, int64(t.Size)), pairPattern(k.global, qp, t.Size)); err != nil {
			return err
		}
		if err := k.gpuCtx.Set(buffers.memory.Span(into, int64(t.Size)), poison); err != nil {
			return err
		}
	}
	return nil
}

// checkPair counts the wrong bytes in the last message of each queue pair. It returns nil if none arrived in GPU memory.
func (k *rank) checkPair(t rdma.Test) (*int64, error) {
	pair, buffers := k.queues.pair, k.queues.pairGPU
	if pair == nil || buffers == nil || pair.FilledQPs() == 0 {
		return nil, nil
	}
	var sum int64
	for qp := range pair.FilledQPs() {
		_, into := pair.Offsets(t.Verb, qp)
		wrong, _, err := k.gpuCtx.Check(buffers.memory.Span(into, int64(t.Size)), pairPattern(buffers.peer, qp, t.Size), 1)
		if err != nil {
			return nil, err
		}
		sum += wrong
	}
	return &sum, nil
}

// endGPUPair frees the GPU memory of a link test while its port is still open.
func (r *runner) endGPUPair() {
	for _, k := range r.ranks {
		if k.queues.pairGPU != nil {
			_ = r.onRanks([]*rank{k}, (*rank).closePair) // the process is exiting
		}
	}
}
