package record

import (
	"cmp"
	"fmt"
	"slices"
)

// Waits shows where the time of two ranks on GPUs went. Ranks are ordered by their time without RankWaits.Peer,
// because the ranks of a group end together: the others wait for the slowest.
type Waits struct {
	Median  RankWaits `json:"median"`
	Slowest RankWaits `json:"slowest"`
}

// RankWaits divides a rank's mean time in one timed collective, in seconds, by what its thread waited for.
// With a CUDA graph, all but the first rank of a node have only Peer. With -z 0, Driver includes launches that block on a full queue.
type RankWaits struct {
	Rank   int     `json:"rank"` // global
	Host   string  `json:"host"`
	NIC    float64 `json:"nic_s"`    // data to arrive from another node, or to leave for it
	Stream float64 `json:"stream_s"` // its GPU
	Peer   float64 `json:"peer_s"`   // another rank of its node
	Driver float64 `json:"driver_s"` // the remainder, in which it did not wait: mostly driver calls
}

// Total returns the rank's time in one collective.
func (w RankWaits) Total() float64 { return w.NIC + w.Stream + w.Peer + w.Driver }

// SelectWaits returns the median and the slowest of the ranks, which must not be empty.
func SelectWaits(ranks []RankWaits) *Waits {
	sorted := slices.SortedStableFunc(slices.Values(ranks), func(a, b RankWaits) int {
		return cmp.Compare(a.Total()-a.Peer, b.Total()-b.Peer)
	})
	return &Waits{Median: sorted[(len(sorted)-1)/2], Slowest: sorted[len(sorted)-1]}
}

func (w *Waits) check() error {
	if w == nil {
		return nil
	}
	for _, k := range []RankWaits{w.Median, w.Slowest} {
		for _, s := range []float64{k.NIC, k.Stream, k.Peer, k.Driver} {
			if !isValidTime(s) {
				return fmt.Errorf("rank %d waited %g s: expected a time", k.Rank, s)
			}
		}
	}
	return nil
}

// mergeWaits returns the waits of the launch with the median time, or nil if no launch has any. Launches may name
// different ranks, so their waits cannot be averaged.
func mergeWaits(launches []*Result) *Waits {
	var timed []*Result
	for _, r := range launches {
		if r.Waits != nil && r.Error == "" && len(r.Seconds) > 0 {
			timed = append(timed, r)
		}
	}
	if len(timed) == 0 {
		return nil
	}
	slices.SortStableFunc(timed, func(a, b *Result) int { return cmp.Compare(a.LaunchTime(), b.LaunchTime()) })
	return timed[len(timed)/2].Waits
}
