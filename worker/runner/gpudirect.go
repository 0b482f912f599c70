package runner

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"busbw/coordinator/launch"
	"busbw/rdma"
	"busbw/reports/hardware"
	"busbw/reports/record"
	"busbw/worker/gpu"
)

// With GPUDirect RDMA (GDR), queue pairs write to receive slots in GPU memory and read the rank's buffers there.
// The RDMA device must be able to register that memory, as a dma-buf or through nvidia_peermem. Otherwise data is
// staged through pinned host memory. Every result records which path was used, and why.

// gdrState records whether and how a rank's RDMA devices access its GPU's memory.
type gdrState struct {
	decided bool
	method  string // of rdma.Region.How; several are joined by "/"

	// Reasons for staging through host memory, or "". The first two follow from the topology and the settings. The
	// others are failed registrations, which the next link or case retries.
	disabled    string // both directions
	noReads     string // sends
	noSlots     string // both directions, on this link
	readFailure string // sends, in this case
}

// whyOff returns why GDR is not used at all, or "".
func (d gdrState) whyOff() string { return cmp.Or(d.disabled, d.noSlots) }

// isLocalStagedPeer reports whether peer is in the same process as rank, so that another island is reached through
// host memory.
func (r *runner) isLocalStagedPeer(rank, peer int) bool {
	return r.gpus.islands != nil && !r.env.SHMDisable &&
		launch.NodeOf(r.spec.Nodes, rank) == launch.NodeOf(r.spec.Nodes, peer)
}

// whyModelLacksGDR returns why a GPU has no GDR by design, or "".
func whyModelLacksGDR(g gpu.Info) string {
	if hardware.GPUOf(g.Name).Has(hardware.NoGPUDirect) && !g.GPUDirect && !g.DMABuf {
		return g.Name + " does not support GPUDirect"
	}
	return ""
}

// decideGDR applies NCCL's distance rules to the GPU ranks that get their first queue pairs.
func (r *runner) decideGDR() {
	undecided := slices.DeleteFunc(r.activeRanks(), func(k *rank) bool { return k.queues.gdr.decided || r.mesh.peers[k.global] == nil })
	if r.gpus.islands == nil || len(undecided) == 0 {
		return
	}
	near := r.readTopology()
	for _, k := range undecided {
		d := gdrState{decided: true, noReads: near.whyNoGDRRead(k.gpuCtx.Device.Info)}
		d.disabled = whyModelLacksGDR(k.gpuCtx.Device.Info)
		for _, port := range k.queues.devices {
			d.disabled = cmp.Or(d.disabled, near.whyNoGDR(k.gpuCtx.Device.Info, port.Rail.HCA.Name))
		}
		k.queues.gdr = d
	}
}

// openSlots allocates the receive slots of the rank's new RDMA link, and attaches it to the GPU link.
func (k *rank) openSlots(slots gpu.Slots) error {
	q := &k.queues
	size := int64(len(q.peers) * slots.Count * slots.Bytes)
	memory, err := k.gpuSlots(size)
	if memory == nil && err == nil {
		memory, err = k.hostSlots(size)
	}
	if err != nil {
		return fmt.Errorf("rank %d: receive buffers for %d peers: %w", k.global, len(q.peers), err)
	}
	link, err := q.link.Slots(memory.Span(0, size), slots.Bytes, slots.Count)
	if err != nil {
		return err
	}
	return k.gpuLink.Over(link)
}

// gpuSlots returns registered GPU memory, or nil without GDR.
func (k *rank) gpuSlots(size int64) (*gpu.Memory, error) {
	q := &k.queues
	q.gdr.noSlots = ""
	if q.gdr.disabled != "" {
		return nil, nil
	}
	memory, err := k.gpuCtx.Alloc(size)
	if errors.Is(err, gpu.OutOfMemory) {
		q.gdr.noSlots = err.Error()
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	q.gdr.noSlots, err = k.registerGPU(memory)
	if q.gdr.noSlots != "" || err != nil {
		return nil, errors.Join(err, k.gpuCtx.Free(memory))
	}
	q.freeSlots = func() error { return k.gpuCtx.Free(memory) }
	return memory, nil
}

// hostSlots returns registered, pinned host memory.
func (k *rank) hostSlots(size int64) (*gpu.Memory, error) {
	memory, err := k.gpuCtx.Device.AllocHost(size)
	if err != nil {
		return nil, err
	}
	k.queues.freeSlots = memory.Free
	return memory, memory.Register(k.queues.link.Register)
}

// registerGPU registers GPU memory with the rank's link. refused is the reason if the devices cannot do that.
func (k *rank) registerGPU(m *gpu.Memory) (refused string, err error) {
	how, err := k.queues.link.RegisterGPU(m)
	if refusal, ok := errors.AsType[rdma.Refusal](err); ok {
		return refusal.Error(), nil
	}
	if err == nil {
		k.queues.gdr.method = how
	}
	return "", err
}

// registerGPUs lets the queue pairs read the ranks' buffers. Buffers that cannot be registered are staged through
// host memory.
func (r *runner) registerGPUs() error {
	return r.onActiveRanks(func(k *rank) (err error) {
		q := &k.queues
		q.gdr.readFailure = q.gdr.noReads
		if q.link == nil || !r.team(r.active, k).Apart() || q.gdr.whyOff() != "" || q.gdr.noReads != "" {
			return nil
		}
		for _, g := range k.slots.regions() {
			if g.dev == nil || g.size == 0 || g.registeredWith == q.link {
				continue
			}
			if q.gdr.readFailure, err = k.registerGPU(g.dev); q.gdr.readFailure != "" || err != nil {
				return err
			}
			g.registeredWith = q.link
		}
		return nil
	})
}

// reportGDR adds the peer access level and the GDR state to a reply, with the reason if data is staged.
func (r *runner) reportGDR(reply *launch.CaseReply) {
	if r.gpus.islands == nil || r.active == nil {
		return
	}
	if reply.Effective == nil {
		reply.Effective = map[string]string{}
	}
	reply.Effective[record.GPUModel] = r.gpus.own[0].Name
	if r.active.nccl {
		return
	}
	reply.Effective["gpu peer access"] = r.gpus.peerAccess
	for _, k := range r.activeRanks() {
		if t := r.team(r.active, k); k.queues.link == nil || !t.Apart() {
			continue
		}
		how := k.queues.gdr.method
		if why := k.queues.gdr.whyOff(); why != "" {
			how = "off"
			if len(reply.Notes) < 4 {
				reply.Notes = append(reply.Notes,
					fmt.Sprintf("rank %d: GPUDirect RDMA is off, data is staged through pinned host memory: %s", k.global, why))
			}
		}
		for method := range strings.SplitSeq(how, "/") {
			reply.Effective[record.GPURegistration] = addMethod(reply.Effective[record.GPURegistration], method)
		}
		if no := k.queues.gdr.readFailure; no != "" && how != "off" {
			reply.Effective["gpu direct rdma reads"] = "off: " + no
		}
	}
}

// addMethod adds a registration method to a list joined by "/", unless the list has it.
func addMethod(list, method string) string {
	switch {
	case list == "":
		return method
	case strings.Contains("/"+list+"/", "/"+method+"/"):
		return list
	}
	return list + "/" + method
}

// takeTraffic returns what the node's GPU links have sent since the last call.
func (r *runner) takeTraffic() (sum gpu.Traffic) {
	for _, k := range r.ranks {
		if k.gpuLink != nil {
			t := k.gpuLink.TakeTraffic()
			sum.Bytes += t.Bytes
			sum.Staged += t.Staged
		}
	}
	return sum
}
