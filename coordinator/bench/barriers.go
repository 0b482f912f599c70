package bench

import (
	"context"
	"slices"

	"busbw/coordinator/launch"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// onlyBarriers reports whether NCCL carries all data, so that busbw's own links carry only its barriers.
func (r *Request) onlyBarriers() bool {
	return r.OnNCCL() && !slices.Contains(r.Engines, record.NativeEngine)
}

// tryBarriers tests the queue pairs that the case of the last KindNeeds asks for. If they fail, the launch's barriers
// use TCP from now on: NCCL has settings and plugins that busbw lacks, and may connect all the same.
func (b *Bench) tryBarriers(ctx context.Context) error {
	why := ""
	try := func(step launch.TryStep) error {
		replies, err := ask[launch.TryReply](ctx, b, launch.KindTry, func(int) any { return launch.TryBody{Step: step} }, commandGrace)
		if i := slices.IndexFunc(replies, func(r launch.TryReply) bool { return r.Failure != "" }); i >= 0 {
			why = launch.NodeName(b.Nodes, i) + ": " + textfmt.Clean(replies[i].Failure, 400)
		}
		return err
	}
	for _, step := range []launch.TryStep{launch.TryConnect, launch.TrySend} {
		if err := try(step); err != nil {
			return err
		}
		if why != "" {
			b.barriersOverTCP(why)
			return try(launch.TryAbandon)
		}
	}
	return try(launch.TryClose)
}

// barriersOverTCP gives up busbw's queue pairs, and says so in every further result of NCCL.
func (b *Bench) barriersOverTCP(why string) {
	b.verbs = nil
	b.ncclNotes = append(b.ncclNotes, "barriers between nodes use TCP, because busbw's own queue pairs do not connect: "+why)
}

// barriersLine returns the header line of a launch whose barriers use TCP.
func barriersLine(why string) string {
	return "link between nodes: tcp (" + why + "); it carries only barriers, and NCCL selects its own network"
}
