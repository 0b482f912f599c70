package runner

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"busbw/collectives/reduce"
	"busbw/collectives/transport"
	"busbw/coordinator/launch"
	"busbw/rdma"
	"busbw/worker/gpu"
)

// A streamEnd is a rank's end of a pair test over queue pairs.
type streamEnd struct {
	peer    int
	bytes   int
	latency *rdma.Pair // always in host memory, because the CPU polls it
	stream  *rdma.Pair // nil if it has failed
	// abort ends a stream in GPU memory without ending the launch, so that the pair can be measured in host memory.
	abort          *transport.Abort
	gpu            *gpuBuffer // nil: host memory
	source, target []byte     // the first queue pair's message, in host or GPU memory
	run            *streamRun // the current bandwidth test, or nil
}

// A gpuBuffer is GPU memory that is registered with one port.
type gpuBuffer struct {
	memory *gpu.Memory
	region *rdma.Region
}

const (
	latencyBytes = 8
	// maxStreamQPs limits NCCL_IB_QPS_PER_CONNECTION, because each queue pair has two buffers of its own.
	maxStreamQPs = 16
	probeBytes   = 64 << 10 // the granularity of GPUDirect mappings
)

// allocRegistered allocates memory on the rank's GPU and registers it with a port.
func (k *rank) allocRegistered(r *runner, port *rdma.Device, size int64) (*gpuBuffer, error) {
	if err := k.bindGPU(r, false); err != nil {
		return nil, err
	}
	memory, err := k.gpuCtx.Alloc(size)
	if err != nil {
		return nil, err
	}
	region, err := port.RegisterGPU(memory)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("GPU memory cannot be registered: %w", err), k.gpuCtx.Free(memory))
	}
	return &gpuBuffer{memory, region}, nil
}

// probeGPUDirect tries GPU memory on every port of every rank.
func (r *runner) probeGPUDirect() (any, error) {
	ports := r.opened.get()
	if len(ports) == 0 || r.gpus.own == nil {
		return nil, errors.New("cannot try GPUDirect RDMA: this node has no RDMA device or no GPU")
	}
	near := r.readTopology()
	faults := make([][]launch.GPUDirectFault, len(r.ranks))
	err := r.onRanks(r.ranks, func(k *rank) error {
		local := k.global - r.first
		for i, port := range ports[local] {
			fault := launch.GPUDirectFault{Rank: local, Port: i}
			buffer, err := k.allocRegistered(r, port, probeBytes)
			if err != nil {
				fault.Why = cmp.Or(whyModelLacksGDR(r.gpus.own[local]), err.Error())
			} else {
				if err := k.gpuCtx.Free(buffer.memory); err != nil {
					return err
				}
				fault.Why = near.whyTooFar(r.gpus.own[local], port.Rail.HCA.Name)
				fault.TooFar = true
			}
			if fault.Why != "" {
				faults[local] = append(faults[local], fault)
			}
		}
		return nil
	})
	return launch.StreamProbeReply{Faults: slices.Concat(faults...)}, err
}

// openStreams replaces the ends of the local ranks.
func (r *runner) openStreams(b launch.StreamOpenBody) (any, error) {
	ports := r.opened.get()
	switch {
	case len(ports) == 0 || b.Port < 0 || b.Port >= len(ports[0]):
		return nil, fmt.Errorf("the ranks of this node have no RDMA port with index %d", b.Port)
	case len(b.Peers) != len(r.ranks) || b.Bytes < 1 || b.Bytes > 1<<30:
		return nil, fmt.Errorf("invalid pair test: messages of %d bytes to %d peers of %d ranks", b.Bytes, len(b.Peers), len(r.ranks))
	case b.GPU && r.gpus.own == nil:
		return nil, errors.New("the pair test needs GPU memory, but no GPUs were found")
	}
	reply := launch.StreamHellos{Ends: make([]launch.StreamHello, len(r.ranks))}
	return &reply, r.onRanks(r.ranks, func(k *rank) (err error) {
		local := k.global - r.first
		if err := k.closeEnd(); err != nil || b.Peers[local] < 0 {
			return err
		}
		port, hello := ports[local][b.Port], &reply.Ends[local]
		e := &streamEnd{peer: b.Peers[local], bytes: b.Bytes, abort: r.abort}
		k.end = e
		e.latency, err = rdma.NewPair(port, rdma.PairConfig{Rank: k.global, Peer: e.peer, MaxSize: latencyBytes, Abort: r.abort})
		if err != nil {
			return err
		}
		hello.Latency = e.latency.Hello()
		err = k.openStream(r, port, b.GPU, max(b.MinQPs, r.env.IB.QPs, 1))
		switch {
		case err == nil:
			hello.Stream = e.stream.Hello()
			if e.gpu != nil {
				hello.Registration = e.gpu.region.How
			}
		case b.GPU:
			hello.Error = err.Error()
			return k.closeStream()
		}
		return err
	})
}

// openStream allocates the buffers of the rank's end, and fills the message that it sends.
func (k *rank) openStream(r *runner, port *rdma.Device, inGPU bool, qps int) (err error) {
	e := k.end
	cfg := rdma.PairConfig{Rank: k.global, Peer: e.peer, QPs: min(qps, maxStreamQPs), MaxSize: e.bytes, Abort: e.abort}
	if !inGPU {
		if e.stream, err = rdma.NewPair(port, cfg); err != nil {
			return err
		}
		e.source, e.target = e.stream.Buffers()
		e.source, e.target = e.source[:e.bytes], e.target[:e.bytes]
		reduce.FillSource(e.source, reduce.Uint8, k.global, 0)
		return nil
	}
	size := int64(cfg.QPs) * pairMemory(e.bytes)
	if e.gpu, err = k.allocRegistered(r, port, size); err != nil {
		return err
	}
	e.abort = &transport.Abort{}
	cfg.Memory, cfg.Abort = e.gpu.region, e.abort
	if e.stream, err = rdma.NewPair(port, cfg); err != nil {
		return err
	}
	e.source, e.target = e.gpu.memory.Span(0, int64(e.bytes)), e.gpu.memory.Span(size/2, int64(e.bytes))
	return errors.Join(k.gpuCtx.Fill(e.source, reduce.Source(reduce.Uint8, k.global, 0, e.bytes)), k.gpuCtx.Set(e.target, poison))
}

// countWrong returns the number of bytes in which the last message received differs from what the peer sends.
func (k *rank) countWrong() (wrong int64, err error) {
	e := k.end
	if e.gpu == nil {
		wrong, _ = reduce.CheckSource(e.target, reduce.Uint8, e.peer, 0)
		return wrong, nil
	}
	// The writes have completed, so a kernel that is launched now sees them (GPUDirect RDMA guide, Memory Ordering).
	wrong, _, err = k.gpuCtx.Check(e.target, reduce.Source(reduce.Uint8, e.peer, 0, e.bytes), 1)
	return wrong, err
}

// joinStreams connects the ends of the local ranks to those of their peers.
func (r *runner) joinStreams(b launch.StreamHellos) (any, error) {
	if len(b.Ends) != len(r.ranks) {
		return nil, fmt.Errorf("connection data for %d ranks, but this node has %d", len(b.Ends), len(r.ranks))
	}
	attributes := make([][]rdma.Attributes, len(r.ranks))
	err := r.onRanks(r.ranks, func(k *rank) (err error) {
		e, local := k.end, k.global-r.first
		if e == nil {
			return nil
		}
		if err := e.latency.Connect(b.Ends[local].Latency); err != nil {
			return err
		}
		if e.stream == nil || b.Ends[local].Error != "" {
			return k.closeStream()
		}
		if err := e.stream.Connect(b.Ends[local].Stream); err != nil {
			return err
		}
		attributes[local], err = e.stream.Attributes()
		return err
	})
	var reply launch.JoinReply
	for _, as := range attributes {
		if as != nil {
			reply = addAttributes(reply, as)
		}
	}
	return reply, err
}

// closeStream releases the queue pairs and buffers of the bandwidth tests.
func (k *rank) closeStream() (err error) {
	e := k.end
	if e.stream != nil {
		err = e.stream.Close()
	}
	if e.gpu != nil && err == nil {
		err = k.gpuCtx.Free(e.gpu.memory)
	}
	e.stream, e.gpu, e.source, e.target = nil, nil, nil, nil
	return err
}

func (k *rank) closeEnd() error {
	if k.end == nil {
		return nil
	}
	err := k.closeStream()
	if k.end.latency != nil {
		err = errors.Join(err, k.end.latency.Close())
	}
	k.end = nil
	return err
}
