package measure

import (
	"fmt"
	"math"
	"time"

	"busbw/coordinator/bench"
	"busbw/coordinator/pairs"
	"busbw/coordinator/profile"
	"busbw/reports/record"
)

// Assumed costs on HGX nodes. They follow package simcluster, and a test compares the sum with it. None was measured on GPUs.
const (
	checksCost       = 7 * time.Second
	recheckCost      = 2 * time.Second
	launchCost       = 4 * time.Second
	deviceCost       = 100 * time.Millisecond // besides --time
	pairRoundCost    = 5 * time.Second        // besides --time in each of pairDirections
	recheckRoundCost = 3 * time.Second        // besides --time in two directions
	ncclRoundCost    = 13 * time.Second
	collectiveCost   = 3 * time.Second
	communicatorCost = 3 * time.Second
	trialCost        = time.Second // of the queue pairs for NCCL's barriers, whenever the peers change

	pairDirections = 3 // each way, and both at once
)

// estimate returns about how long the acceptance of healthy nodes takes, with GPUs and NCCL unless they are ruled out.
func (a *acceptRun) estimate() time.Duration {
	o, nodes := a.opts, len(a.members)
	if nodes == 0 {
		return 0
	}
	times := func(n int, cost time.Duration) time.Duration { return time.Duration(n) * cost }
	order, blocks := a.newNodeOrder(hostNames(a.members)), 0
	for _, k := range order.growingSizes() {
		blocks += len(cover(order.pools(k), k, true))
	}
	rounds := 0
	if nodes > 1 {
		rounds = len(pairs.Rounds(nodes, o.roundsFor(nodes)))
		blocks += 2 // other operations on all nodes
	}
	const memories = 2
	total := checksCost + recheckCost + o.Watch + launchCost + times(memories*a.ranksOf(a.members[0]), deviceCost+o.Time)
	total += times(min(rounds, 1), a.usualRoundsCost(nodes))
	total += times(min(rounds, 1)*o.LongRounds, pairRoundCost+pairDirections*bench.LongTime(o.Time))
	path := times(min(nodes, 2), launchCost) + times(1+blocks, collectiveCost) // within the nodes, and between them
	if o.Engine != record.NCCLEngine {
		total += path
	}
	if o.Memory != record.MemoryHost {
		total += path + times(1+blocks, communicatorCost) + times(min(rounds, ncclPairRounds), ncclRoundCost)
		total += times(blocks+pairDirections*min(rounds, ncclPairRounds), trialCost)
	}
	for _, c := range o.Profile.Collectives(nodes, nil) {
		if !c.InGPU || o.Memory != record.MemoryHost {
			total += times(len(c.Sizes), collectiveCost)
		}
	}
	if o.Profile.IsForRacks() {
		total += a.networkCost(nodes)
	}
	return min(total, o.Budget) + o.Soak + a.lastPairsCost(nodes)
}

// networkCost returns about how long measureNetwork takes if the largest rack has so many trays.
func (a *acceptRun) networkCost(trays int) time.Duration {
	if trays < 2 || a.opts.Memory == record.MemoryHost {
		return 0
	}
	layouts := min(trays-1, 2) + trays%2 // blocks of two, an odd tray's, and the racks
	return launchCost + time.Duration(1+trays%2)*collectiveCost + time.Duration(layouts)*(communicatorCost+trialCost+collectiveCost)
}

// announceNetwork adds to the estimate if the checks have found racks that the given profile did not predict.
func (a *acceptRun) announceNetwork(given *profile.Profile) {
	trays := 0
	for _, rack := range a.racksWithPorts(a.members) {
		trays = max(trays, len(rack))
	}
	if cost := a.networkCost(trays); cost > 0 && !given.IsForRacks() {
		fmt.Fprintf(a.Errs, "estimated duration: %s more, to test NCCL over the network of nodes that share NVLink\n", cost)
	}
}

// usualRoundsCost estimates a pair test without its long rounds.
func (a *acceptRun) usualRoundsCost(nodes int) time.Duration {
	rounds := len(pairs.Rounds(nodes, a.opts.roundsFor(nodes)))
	return launchCost + time.Duration(rounds)*(pairRoundCost+pairDirections*a.opts.Time)
}

// announceTurns adds to the estimate if ranks take turns on their ports, which only an open launch shows.
func (p *pairRun) announceTurns(tester *bench.PairTester, rounds [][][2]int) {
	each := pairRoundCost + pairDirections*p.opts.Time
	if p.opts.Engine == record.NCCLEngine {
		each = ncclRoundCost + pairDirections*trialCost
	}
	var more time.Duration
	for _, round := range rounds {
		more += time.Duration(tester.Turns(round)-1) * each
	}
	if more > 0 {
		fmt.Fprintf(p.Errs, "estimated duration: %s more, because ranks that share a port take turns\n", more.Round(time.Second))
	}
}

// announce prints what to expect of the acceptance.
func (a *acceptRun) announce() {
	text := "estimated duration: " + formatMinutes(a.estimate())
	if a.opts.Soak > 0 {
		text += " with the soak"
	}
	if a.opts.Memory != record.MemoryHost {
		text += "; less without GPUs or NCCL"
	}
	fmt.Fprintln(a.Errs, text+"; faults take longer")
	if a.opts.Soak > 0 && len(a.members) > 0 { // a round has two collectives and two directions of pairs
		ranks := len(a.members) * a.ranksOf(a.members[0])
		a.warnIfTooLarge(soakSize{records: 4, rankBytes: ranks * (pairPortBytes + 2*rankTimeBytes), each: a.opts.Time}, 0, a.opts.Soak)
	}
	if len(a.members) == 1 {
		fmt.Fprintln(a.Errs, "busbw: note: to test its network too, --join several workers, and name this node with --only")
	}
}

// formatMinutes rounds d up to minutes: "4 min", "2 h 5 min".
func formatMinutes(d time.Duration) string {
	minutes := int(math.Ceil(d.Minutes()))
	if minutes < 60 {
		return fmt.Sprintf("%d min", minutes)
	}
	return fmt.Sprintf("%d h %d min", minutes/60, minutes%60)
}
