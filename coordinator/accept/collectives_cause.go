package accept

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/coordinator/pairs"
	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// maxRingGain is the most that an all_reduce on rings exceeds an all_gather, which always runs on rings. With NVLS, an
// H100 node gains 30 %: see the notes of the profile hgx-h100-ndr. A third of that gain is our choice.
const maxRingGain = 1.1

// A slowCollective is the evidence about a collective on NCCL that misses its limit, although no part is slow.
type slowCollective struct {
	cause reason

	gbps, ringGBps float64 // for missingNVLS: of the all_reduce, and of an all_gather on the same nodes; 0: not measured

	blocks int    // for ncclOrFabric: those of the smallest size that miss their limit
	sweep  string // the command that tells the two causes apart

	link *wrongLink // for ncclOrFabric, if NCCL's log shows the cause; then there is no sweep

	sharing *pairs.Sharing // for sharedUplinks
}

// A wrongLink says that NCCL used a slower link than the one for which a limit is.
type wrongLink struct{ used, wanted, remedy string }

// A collectiveKey identifies the finding of one limit on one node or block.
type collectiveKey struct{ limit, hosts string }

func newCollectiveKey(limit string, hosts []string) collectiveKey {
	return collectiveKey{limit, strings.Join(slices.Sorted(slices.Values(hosts)), "\x00")}
}

func collectiveKeyOf(f *record.Finding) collectiveKey {
	if f.Node != "" {
		return newCollectiveKey(f.Measured.Test, []string{f.Node})
	}
	return newCollectiveKey(f.Measured.Test, f.Nodes)
}

// diagnoseCollectives explains missed limits of collectives by NCCL. failed are all failures of the nodes and the set.
func (in *Input) diagnoseCollectives(failed []record.Finding) map[collectiveKey]*slowCollective {
	out := map[collectiveKey]*slowCollective{}
	if in.Profile == nil || !slices.ContainsFunc(failed, record.Finding.IsProfileLimit) {
		return out
	}
	in.findMissingNVLS(out)
	in.findBlocksOnWrongLinks(out)
	hasSlowPart := map[string]bool{} // by node; "" is the fabric
	exceedsRatio := false
	for i := range failed {
		f := &failed[i]
		isInNode := f.ID == findingid.Limit && !f.Measured.Network && out[collectiveKeyOf(f)] == nil
		if f.ID == findingid.Oversubscription {
			exceedsRatio = true
		} else if isInNode || findingid.Of(f.ID).Scope.OfPorts {
			for _, node := range append(slices.Clip(f.Nodes), f.Node) {
				hasSlowPart[node] = hasSlowPart[node] || node != "" || len(f.Nodes) == 0
			}
		}
	}
	if in.Pairs == nil || len(in.Pairs.Good()) == 0 || hasSlowPart[""] {
		return out
	}
	in.findBlocksBehindUplinks(out, hasSlowPart)
	if !exceedsRatio {
		in.findSlowBlocks(out, hasSlowPart)
	}
	return out
}

// findMissingNVLS adds the nodes and blocks that miss a limit for NVLS at the rate of healthy rings.
func (in *Input) findMissingNVLS(out map[collectiveKey]*slowCollective) {
	for _, o := range slices.Concat(in.forProfile().Outcomes(func(l *profile.Limit) bool { return l.NVLS })...) {
		if isLikeRings := o.RingGBps == 0 || o.GBps <= maxRingGain*o.RingGBps; o.MayBeRings && isLikeRings {
			out[newCollectiveKey(o.Limit.Describe(), o.Hosts)] = &slowCollective{cause: missingNVLS, gbps: o.GBps, ringGBps: o.RingGBps}
		}
	}
}

// findBlocksOnWrongLinks adds the blocks that miss a limit because NCCL used sockets, or the network inside an NVLink domain.
func (in *Input) findBlocksOnWrongLinks(out map[collectiveKey]*slowCollective) {
	sockets := &slowCollective{cause: ncclOrFabric, link: &wrongLink{"sockets", "RDMA", profile.SocketsRemedy}}
	network := &slowCollective{cause: ncclOrFabric, link: &wrongLink{"the network", "NVLink", profile.MNNVLRemedy}}
	for _, b := range JudgeBlocks(*in) {
		switch key := newCollectiveKey(b.Limit.Describe(), b.Hosts); {
		case !b.Failed:
		case b.channels.Sockets:
			out[key] = sockets
		case b.channels.OnlyRDMA() && b.Limit.Domain == profile.InsideDomain:
			out[key] = network
		}
	}
}

// findBlocksBehindUplinks adds the blocks that miss a limit, but would meet it if the measured oversubscription were stated.
func (in *Input) findBlocksBehindUplinks(out map[collectiveKey]*slowCollective, hasSlowPart map[string]bool) {
	s := in.Pairs.Sharing
	if s == nil {
		return
	}
	stated, wouldFail := *in, map[collectiveKey]bool{}
	stated.MaxOversubscription = s.RoundedRatio()
	for _, b := range JudgeBlocks(stated) {
		wouldFail[newCollectiveKey(b.Limit.Describe(), b.Hosts)] = b.Failed
	}
	for _, b := range JudgeBlocks(*in) {
		key := newCollectiveKey(b.Limit.Describe(), b.Hosts)
		hasOtherCause := out[key] != nil || slices.ContainsFunc(b.Hosts, func(host string) bool { return hasSlowPart[host] })
		if b.Failed && !wouldFail[key] && !hasOtherCause {
			out[key] = &slowCollective{cause: sharedUplinks, sharing: s}
		}
	}
}

// findSlowBlocks adds the blocks that miss a limit as all others of their size do, and have no node with a slow part.
func (in *Input) findSlowBlocks(out map[collectiveKey]*slowCollective, hasSlowPart map[string]bool) {
	blocks := slices.DeleteFunc(JudgeBlocks(*in), func(b Block) bool {
		isExplained := out[newCollectiveKey(b.Limit.Describe(), b.Hosts)] != nil
		return !b.Alike || !b.onNCCL || isExplained || slices.ContainsFunc(b.Hosts, func(host string) bool { return hasSlowPart[host] })
	})
	if len(blocks) == 0 {
		return
	}
	smallest := slices.MinFunc(blocks, func(a, b Block) int { return len(a.Hosts) - len(b.Hosts) })
	d := &slowCollective{cause: ncclOrFabric, sweep: in.sweepCommand(smallest)}
	hasStagedNode := func(b Block) bool {
		return slices.ContainsFunc(b.Hosts, func(host string) bool { return in.StagedOnNCCL[host] })
	}
	if sliceutil.All(blocks, hasStagedNode) {
		d = &slowCollective{cause: ncclOrFabric, link: stagedLink()}
	}
	for _, b := range blocks {
		out[newCollectiveKey(b.Limit.Describe(), b.Hosts)] = d
		if b.Limit == smallest.Limit && len(b.Hosts) == len(smallest.Hosts) {
			d.blocks++
		}
	}
}

// sweepCommand returns a sweep of a block's test. More queue pairs spread the traffic over more routes, and more CTAs
// give NCCL more channels.
func (in *Input) sweepCommand(b Block) string {
	command := cmp.Or(in.Sweep, in.commandWith("sweep"))
	if !in.IsLocal {
		command += " " + hostFlag("--nodelist", b.Hosts)
	}
	size := strings.ReplaceAll(profile.Size(b.Measured.Bytes).String(), " ", "")
	const settings = "--env NCCL_IB_QPS_PER_CONNECTION=1,4 --env NCCL_MIN_CTAS=1,32"
	return fmt.Sprintf("%s --engine nccl --op %s --sizes %s %s", command, b.Op, size, settings)
}

// diagnosis returns the diagnosis of each finding that d explains.
func (d *slowCollective) diagnosis() *diagnosis {
	return &diagnosis{rule: slowOnNCCL, cause: d.cause, confidence: medium, collective: d}
}

// sweeps reports whether the fix of a cause ends with a sweep, which comes before any repair and re-test.
func (c *Cause) sweeps() bool {
	return c.root.collective != nil && c.root.collective.cause == ncclOrFabric && c.root.collective.link == nil
}

// text returns the cause in words, and its remedy.
func (d *slowCollective) text() (cause, remedy string) {
	if d.cause == missingNVLS {
		return "NVLS (NVLink SHARP) is switched off or not working: this is the rate of rings", profile.NVLSRemedy
	}
	if d.cause == sharedUplinks {
		remedy = d.sharing.Advice()
		if len(d.sharing.Groups) == 0 { // colliding routes look like that
			remedy += " and routing, and try a higher NCCL_IB_QPS_PER_CONNECTION"
		}
		return "the fabric (" + d.sharing.Summary() + ")", remedy
	}
	if d.link != nil {
		return "NCCL used " + d.link.used + " instead of " + d.link.wanted, d.link.remedy
	}
	return "NCCL's settings or the fabric: the ports and pairs pass",
		"compare NCCL's variables with the vendor's; then " + d.sweep + "  # if no setting helps, check the fabric's routing"
}

// evidence states what the cause rests on.
func (d *slowCollective) evidence() (out []string) {
	if d.link != nil {
		return []string{"NCCL's log shows channels over " + d.link.used}
	}
	if d.cause == sharedUplinks {
		return []string{"the block meets the limit for a fabric with the ratio that the pairs have measured"}
	}
	if d.cause == ncclOrFabric {
		return []string{fmt.Sprintf("no block of this size reaches the limit (%d measured)", d.blocks)}
	}
	if d.ringGBps > 0 {
		got, rings := textfmt.Distinct(d.gbps, d.ringGBps)
		out = append(out, fmt.Sprintf("all_reduce reaches %s GB/s, and all_gather, which runs on rings, %s", got, rings))
	}
	return append(out, "the limits of all_reduce that need no NVLS are met")
}
