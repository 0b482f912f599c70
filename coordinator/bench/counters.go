package bench

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"busbw/coordinator/launch"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// collectCounters adds the port counters that changed, the NVLink traffic and NCCL's cost to a result.
func (b *Bench) collectCounters(ctx context.Context, of Case, res *record.Result) error {
	replies, err := ask[launch.PortsReply](ctx, b, launch.KindPorts, func(int) any { return struct{}{} }, commandGrace)
	if err != nil {
		return err
	}
	res.NVLink = b.busiestNVLink(replies)
	res.Cost = b.costOf(of, replies)
	res.Staged = stagedShare(replies)
	b.ncclSockets = slowestSockets(replies, res.Pairs)
	b.noteDataDirect(res)
	if res.OnNCCL() {
		b.compareNCCLPaths(res, replies)
		b.noteGivenInterface(res, replies)
	}
	byName := map[string]*record.Counter{}
	var names []string
	for i, r := range replies {
		res.Effective, b.byNode = mergeEffective(res.Effective, r.Effective), append(b.byNode, mergeEffective(nil, r.Effective))
		if res.OnNCCL() && res.Scope != record.IntraScope && len(b.Nodes) > 1 && !ncclpath.Of(r.Effective).OnlyVerbs() {
			res.Limit = nil // it is that of the RDMA ports; see setSocketLimit
		}
		if r.Unread != "" {
			res.Notes = append(res.Notes,
				fmt.Sprintf("%s: cannot read the GPU counters: %s", launch.NodeName(b.Nodes, i), textfmt.Clean(r.Unread, 200)))
		}
		b.addWarnings(res, i, r.Warnings)
		for _, m := range r.Moved {
			name := textfmt.Clean(m.Name, 80)
			c := byName[name]
			if c == nil {
				if len(names) == 256 {
					continue // no real device has this many counters
				}
				c = &record.Counter{Name: name}
				byName[name], names = c, append(names, name)
			}
			c.Saturated = c.Saturated || m.Saturated
			c.Add += m.Add
			if m.Add > 0 {
				c.Devices++
			}
			if c.Most == "" || m.Add > c.MostAdd {
				c.Most, c.MostAdd = launch.NodeName(b.Nodes, i)+" "+textfmt.Clean(m.Device, 64), m.Add
			}
		}
	}
	slices.Sort(names)
	for _, n := range names {
		res.Counters = append(res.Counters, *byName[n])
	}
	return nil
}

// EffectiveByNode returns the effective settings that each node reported after the last case, which its result has only merged.
// It returns nil if that case did not run to its end.
func (b *Bench) EffectiveByNode() []map[string]string { return b.byNode }

// stagedShare returns the share of the GPU links' bytes that went through host memory; nil if they sent none.
func stagedShare(replies []launch.PortsReply) *float64 {
	var all, staged float64
	for _, r := range replies {
		all += float64(r.LinkBytes)
		staged += float64(min(r.StagedBytes, r.LinkBytes))
	}
	if all == 0 {
		return nil
	}
	return new(staged / all)
}

// noteDataDirect records whether a result in GPU memory used the data-direct interface of the adapters.
func (b *Bench) noteDataDirect(res *record.Result) {
	available := slices.ContainsFunc(b.opened, func(n launch.OpenReply) bool { return n.RDMA.DataDirect })
	inGPUMemory := b.gpu && res.Memory != record.MemoryHost
	if !available || !inGPUMemory || res.Verbs == nil || res.OnNCCL() {
		return
	}
	if strings.Contains(res.Effective[record.GPURegistration], naming.DataDirect) {
		res.Effective = mergeEffective(res.Effective, map[string]string{"data direct": "used"})
		return
	}
	res.Effective = mergeEffective(res.Effective, map[string]string{"data direct": "available, not used"})
	res.Notes = append(res.Notes, "data-direct is available but was not used: traffic between NIC and GPU passes through "+
		"the CPU, so bandwidth can be lower; it needs dma-buf, and NCCL_IB_DATA_DIRECT above 0")
}

// maxNotes bounds the notes of a result: a subnet manager can cause an event on every port of a cluster at once.
const maxNotes = 32

// addWarnings adds the non-fatal RDMA events of a node to the notes of a result.
func (b *Bench) addWarnings(res *record.Result, node int, warnings []string) {
	if len(warnings) == 0 || len(res.Notes) >= maxNotes {
		return
	}
	note := fmt.Sprintf("warning: %s: %s", launch.NodeName(b.Nodes, node), textfmt.Clean(textfmt.Some(warnings), 400))
	res.Notes = append(slices.Clip(res.Notes), note) // results can share their notes
}

// busiestNVLink returns the GPU with the highest NVLink transmit rate in the timed iterations, or nil if no GPU
// counts that.
func (b *Bench) busiestNVLink(replies []launch.PortsReply) (most *record.NVLinkUsage) {
	for i, r := range replies {
		for _, x := range r.Sent {
			if !(x.Seconds > 1e-6 && x.Seconds < 1e9) {
				continue
			}
			rate := float64(x.Bytes) / x.Seconds / 1e9
			if most != nil && most.GBps >= rate {
				continue
			}
			most = &record.NVLinkUsage{Where: launch.NodeName(b.Nodes, i) + " " + textfmt.Clean(x.Device, 64), GBps: rate}
			if x.Carries >= 0.1 {
				most.Share = new(rate / x.Carries)
			}
		}
	}
	return most
}
