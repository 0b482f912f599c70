package bench

import (
	"math"
	"time"

	"busbw/collectives/waits"
	"busbw/coordinator/launch"
	"busbw/reports/record"
)

// waitSums adds up the ranks' waits over the timed batches of a case.
type waitSums struct {
	ranks       []waits.Times // by global rank
	collectives float64
	incomplete  bool // a node did not report them: host memory or NCCL
}

func (w *waitSums) add(b batchTimes) {
	if len(b.waits) != len(b.ranks) {
		w.incomplete = true
		return
	}
	if w.ranks == nil {
		w.ranks = make([]waits.Times, len(b.waits))
	}
	for i, t := range b.waits {
		w.ranks[i] = w.ranks[i].Add(t)
	}
	w.collectives += b.perIteration * float64(len(b.seconds))
}

// record returns the waits of the groups' ranks, or nil unless all of them have reported theirs.
func (w *waitSums) record(groups [][]int, nodes []launch.Node) *record.Waits {
	if w.incomplete || w.ranks == nil {
		return nil
	}
	each := func(sum time.Duration) float64 { return math.Round(float64(max(sum, 0))/w.collectives) / 1e9 }
	hosts := make([]string, 0, len(w.ranks)) // by global rank
	for _, n := range nodes {
		for range n.Ranks {
			hosts = append(hosts, n.Host)
		}
	}
	var all []record.RankWaits
	for _, group := range groups {
		for _, rank := range group {
			t := w.ranks[rank]
			all = append(all, record.RankWaits{Rank: rank, Host: hosts[rank],
				NIC: each(t.NIC), Stream: each(t.Stream), Peer: each(t.Peer), Driver: each(t.Driver)})
		}
	}
	return record.SelectWaits(all)
}
