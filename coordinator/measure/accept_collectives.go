package measure

import (
	"context"
	"fmt"
	"slices"

	"busbw/collectives/schedule"
	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/coordinator/profile"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// intraNodeStage measures collectives within each node, on all nodes at once.
func (a *acceptRun) intraNodeStage(ctx context.Context, members []cluster.Member) ([]cluster.Member, error) {
	several := slices.DeleteFunc(slices.Clone(members), func(m cluster.Member) bool { return a.ranksOf(m) < 2 })
	if len(several) == 0 {
		return nil, &skipError{"each node has only one rank, so there is no intra-node traffic", len(members) > 0}
	}
	a.credit(intraName, without(members, several))
	var errs []error
	for _, path := range a.allowedPaths(nativeInHost, nativeInGPU, onNCCL) {
		several = a.remaining(several)
		errs = append(errs, a.measureIntra(ctx, a.able(several, path), path, a.hasStandardTests(several, path)))
	}
	return members, worstError(errs)
}

// measureIntra measures within each node on one path. Nodes with an unusual number of ranks get a launch of their own,
// whose failure leaves only them untested.
func (a *acceptRun) measureIntra(ctx context.Context, members []cluster.Member, path dataPath, standard bool) error {
	for rest := members; len(rest) > 0; {
		alike, usual := a.withUsualRanks(rest), len(rest) == len(members)
		rest = without(rest, alike)
		tests := slices.DeleteFunc(a.limitTests(alike, path), func(c profile.Collective) bool { return c.Scope != record.IntraScope })
		if standard {
			tests = slices.Insert(tests, 0, standardTest(schedule.AllReduce, 1))
		}
		if len(tests) == 0 {
			continue
		}
		left, err := a.launchBlocks(ctx, alike, path, 1, func(ctx context.Context, b *blockRun) error {
			return b.measureInNodes(ctx, tests)
		})
		switch {
		case err == nil:
			a.creditPath(intraName, path, left)
		case len(left) == 0: // they are gone
		case usual || endsAcceptance(err):
			return a.pathError(path, err)
		default:
			fmt.Fprintf(a.Errs, "%s: %s\n", intraName, a.brief(err))
		}
	}
	return nil
}

// hasStandardTests reports whether a path is measured even if no limit needs it. Host memory is, unless all members
// have GPUs.
func (a *acceptRun) hasStandardTests(members []cluster.Member, p dataPath) bool {
	return p != nativeInHost || a.opts.Memory != bench.MemoryGPU && len(a.able(members, nativeInGPU)) < len(members)
}

// standardTest returns a test of the default size on blocks of k nodes.
func standardTest(op schedule.Op, k int) profile.Collective {
	return profile.Collective{Op: op, Scope: record.GlobalScope, Nodes: k, Sizes: []int64{0}}
}

// limitTests returns what the profile's limits need to have measured on a path.
func (a *acceptRun) limitTests(members []cluster.Member, p dataPath) []profile.Collective {
	all := a.opts.Profile.Collectives(len(members), a.newNodeOrder(hostNames(members)).domainSizes())
	return slices.DeleteFunc(all, func(c profile.Collective) bool { return !p.serves(c) })
}

// notFailed returns the members that have not failed so far, or only in the way that most nodes have.
func (a *acceptRun) notFailed(members []cluster.Member) []cluster.Member {
	failed := a.excluder.Excluded(a.input)
	return slices.DeleteFunc(a.remaining(members), func(m cluster.Member) bool { return failed[m.Host] })
}

// collectiveStage measures collectives between the nodes that have not failed. NCCL is first, because jobs use it
// and the time budget may end.
func (a *acceptRun) collectiveStage(ctx context.Context, members []cluster.Member) ([]cluster.Member, error) {
	if a.hasOtherTraffic() {
		return nil, &skipError{"other traffic would disturb them too", false}
	}
	good := a.notFailed(members)
	if n := len(members) - len(good); n > 0 {
		fmt.Fprintf(a.Errs, "collectives: excluding %s that failed\n", textfmt.Count(n, "node"))
	}
	good = a.withoutSuspects(good)
	if ranks := a.ranksOfUnequalNodes(good); ranks > 0 {
		fmt.Fprintf(a.Errs, "collectives: using %s of each node, because their numbers differ\n", textfmt.Count(ranks, "GPU"))
		a.Ranks = ranks
		defer func() { a.Ranks = 0 }()
	}
	alike := a.withUsualRanks(good)
	for _, m := range without(good, alike) {
		a.input.Findings = append(a.input.Findings, record.Finding{ID: findingid.Collective, Verdict: record.Unknown, Node: m.Host,
			Subject: "collectives between nodes", Got: "not measured: the node has " + textfmt.Count(a.ranksOf(m), "rank"),
			Want: fmt.Sprintf("%d, as on the other nodes", a.ranksOf(alike[0])), Remedy: "check that its worker sees all GPUs, or give --ranks"})
	}
	var errs []error
	for _, path := range a.allowedPaths(onNCCL, nativeInGPU, nativeInHost) {
		if able := a.able(alike, path); len(able) >= 2 && a.needsPath(alike, path) {
			errs = append(errs, a.pathError(path, a.measurePath(ctx, able, path, a.hasStandardTests(alike, path))))
			alike = a.notFailed(alike)
		}
	}
	if len(errs) == 0 {
		why := fmt.Sprintf("collectives need two nodes of the same type that neither failed nor are suspected, found %d", len(alike))
		if len(alike) >= 2 {
			why = "collectives need two nodes that can run " + a.requiredPath(alike[0]).String()
		}
		return nil, &skipError{why, len(a.members) < 2}
	}
	if !slices.ContainsFunc(errs, endsAcceptance) {
		errs = append(errs, a.searchUnsteadyPorts(ctx, good))
	}
	if !slices.ContainsFunc(errs, endsAcceptance) {
		a.failedInCollectives = without(good, a.notFailed(good))
		errs = append(errs, a.recheckPairs(ctx, a.notFailed(good)))
	}
	if !slices.ContainsFunc(errs, endsAcceptance) {
		errs = append(errs, a.measureNetwork(ctx, alike)) // last, because NCCL may hang in it
	}
	return nil, worstError(errs)
}

// ranksOfUnequalNodes returns the number of ranks that all members have, if theirs differ by design, and otherwise 0.
func (a *acceptRun) ranksOfUnequalNodes(members []cluster.Member) int {
	gpus := map[string]int{}
	for _, t := range a.input.Topologies {
		gpus[t.Node] = len(t.GPUs)
	}
	fewest := a.file.hardware.FewestCards()
	missesGPUs := func(m cluster.Member) bool { return m.Ranks != gpus[m.Host] || m.Ranks < fewest }
	if len(a.withUsualRanks(members)) == len(members) || slices.ContainsFunc(members, missesGPUs) {
		return 0
	}
	return fewest
}

// needsPath reports whether anything between nodes is to be measured on a path.
func (a *acceptRun) needsPath(members []cluster.Member, p dataPath) bool {
	return a.hasStandardTests(members, p) ||
		slices.ContainsFunc(a.limitTests(members, p), func(c profile.Collective) bool { return c.Nodes > 1 })
}

// measurePath measures collectives between nodes on one path. The small blocks that have limits are first, so that a
// bad node is found and left out before it slows the larger ones.
func (a *acceptRun) measurePath(ctx context.Context, members []cluster.Member, path dataPath, standard bool) error {
	if path == onNCCL {
		if err := a.pairsOnNCCL(ctx, members); err != nil {
			return err
		}
		if members = a.notFailed(members); !a.areOneRack(members) {
			members = a.withoutSockets(members)
		}
	}
	var done []profile.Collective // the same blocks are not measured again without the bad nodes
	for again := true; again && len(members) >= 2; {
		var culprits []string
		doneBefore, foundBefore := len(done), len(a.input.Findings)
		left, err := a.launchBlocks(ctx, members, path, 2, func(ctx context.Context, b *blockRun) (err error) {
			done, a.input.Findings = done[:doneBefore], a.input.Findings[:foundBefore] // only the last launch counts
			tests := slices.DeleteFunc(a.limitTests(a.membersOf(members, b.bench.Nodes), path), func(c profile.Collective) bool {
				return c.Nodes == 1 || slices.ContainsFunc(done, func(d profile.Collective) bool { return sameTest(c, d) })
			})
			if standard {
				tests = append(tests, b.standardTests()...)
			}
			culprits, err = b.measureUntilCulprit(ctx, tests, &done)
			return err
		})
		if err != nil {
			return err
		}
		members = slices.DeleteFunc(slices.Clone(left), func(m cluster.Member) bool { return slices.Contains(culprits, m.Host) })
		if again = len(culprits) > 0; !again {
			a.creditPath(collectivesName, path, members)
		}
	}
	return nil
}

func sameTest(c, d profile.Collective) bool {
	return c.Op == d.Op && c.Scope == d.Scope && c.Nodes == d.Nodes && c.Domain == d.Domain
}
