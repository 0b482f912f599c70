package bench

import (
	"context"
	"slices"

	"busbw/coordinator/launch"
	"busbw/reports/record"
)

// startProcesses gives each rank of the NCCL engine a process, unless the request asks for threads. With both engines in
// one run, the runner uses the GPUs too, so GPUs in exclusive compute mode need threads.
func (b *Bench) startProcesses(ctx context.Context) error {
	alone := launch.Ranks(b.Nodes) == len(b.Nodes) // then each runner is such a process
	if !b.req.OnNCCL() || b.req.Layout == record.Threads || alone {
		return nil
	}
	body := launch.ProcessesBody{OnlyNCCL: b.req.onlyBarriers()}
	_, err := ask[struct{}](ctx, b, launch.KindProcesses, func(int) any { return body }, commandGrace)
	return err
}

// singleProcessRegistration makes recent NCCL register for NVLS even if ranks share a process (src/init.cc).
const singleProcessRegistration = "NCCL_SINGLE_PROC_MEM_REG_ENABLE"

// layoutNotes says what NCCL leaves out of a case with registered buffers or graphs because its ranks are threads.
func (b *Bench) layoutNotes(c Case) []string {
	registers := c.engine() != record.NCCLEngine || b.req.GraphLaunches > 0
	if !c.nccl || b.req.Layout != record.Threads || !registers || !sharesNode(c) {
		return nil
	}
	note := "the ranks of a node are threads, so NCCL registers no buffers for NVLS; with a process for each GPU it does"
	if v := b.req.NCCL[singleProcessRegistration]; v != "" && v != "0" {
		note = "the ranks of a node are threads, so only an NCCL that knows " + singleProcessRegistration + " registers buffers for NVLS"
	}
	return []string{note}
}

// sharesNode reports whether two ranks of a case's group are on one node. Ranks are numbered node-major.
func sharesNode(c Case) bool {
	return len(slices.Compact(slices.Clone(c.params.Nodes))) < len(c.params.Nodes)
}

// AdoptLayout continues stored results on NCCL in the layout of the latest, unless the request names one.
func (r *Request) AdoptLayout(kept []record.Result) {
	for _, k := range slices.Backward(kept) {
		if r.Layout == "" {
			r.Layout = k.Layout
		}
	}
}
