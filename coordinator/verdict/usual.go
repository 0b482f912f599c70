package verdict

import (
	"cmp"
	"fmt"
	"slices"

	"busbw/coordinator/plan"
	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// nextWithoutNVLS is what remains of profile.NVLSRemedy once a log shows that NCCL chose rings.
const nextWithoutNVLS = "no setting in the log turns NVLS off; check the fabric manager on that node (busbw check)"

// addYardsticks adds what limits do not show: a node that is slower than such hardware usually is, and the share of the ports
// where no limit applies. It leaves the verdict as it is.
func addYardsticks(c *conclusion.Conclusion, results []record.Result, limits Limits) {
	if c.OK() {
		addSlowNodes(c, results, limits.profile)
		addPortShare(c, results, limits)
	}
}

func addSlowNodes(c *conclusion.Conclusion, results []record.Result, p *profile.Profile) {
	slow := sliceutil.Filter(usualOf(p, results), func(u *profile.Usual) bool {
		return u.IsBelowRange() || u.IsBelowPeers() || u.MayLackNVLS
	})
	if len(slow) == 0 {
		return
	}
	slices.SortStableFunc(slow, byNeed)
	worst := slow[0]
	c.Expected = describeUsual(worst, true)
	if nodes := sliceutil.Distinct(sliceutil.Map(slow, placeOf)); len(nodes) > 1 {
		c.Expected += "; also slow: " + textfmt.Some(nodes[1:])
	}
	hasSlowRings := slices.ContainsFunc(slow, func(u *profile.Usual) bool { return placeOf(u) == placeOf(worst) && !u.MayLackNVLS })
	kind, next := conclusion.StepRateOfRings, profile.NVLSRemedy
	switch {
	case hasSlowRings && worst.Result.IsImported():
		kind, next = conclusion.StepSlowNode, nextCheckOfNode
	case hasSlowRings:
		kind, next = conclusion.StepSlowNode, conclusion.NextCheck
	case worst.WithNVLS.Fast > 0:
		next = nextWithoutNVLS
	}
	if !hasSlowRings && worst.IsBelowPeers() {
		kind = conclusion.StepLacksNVLS
	}
	c.Slow = true
	c.Propose(kind, next)
}

// usualOf returns the tests of NCCL within a node that show its bandwidth. p may be nil.
func usualOf(p *profile.Profile, results []record.Result) []*profile.Usual {
	tests := sliceutil.Filter(sliceutil.Pointers(results), func(r *record.Result) bool {
		// The ranges are for the timing of nccl-tests. At large sizes, that of a run agrees with it.
		showsBandwidth := isLarge(r) || r.IsImported() && r.NominalBytes() >= minBandwidthBytes
		isTimedInNode := r.NodesPerGroup() == 1 && len(r.Seconds) > 0
		return r.IsOfRunOrImport() && usesNCCL(r) && isTimedInNode && showsBandwidth
	})
	var all []profile.Usual
	for _, own := range sliceutil.GroupBy(tests, (*record.Result).GPUModelName) {
		board := p.BoardOf(own)
		all = append(all, board.Usual(own, plan.PredictorOf(board))...)
	}
	return sliceutil.Pointers(all)
}

func hasRange(u *profile.Usual) bool { return u.Normal.Fast > 0 }

// byNeed puts the test first that is lowest against its range, or against its peers if it lags behind them.
func byNeed(a, b *profile.Usual) int {
	share := func(u *profile.Usual) float64 {
		if u.IsBelowPeers() {
			return u.GBps / max(u.PeerGBps, u.Normal.Slow)
		}
		return u.GBps / u.Normal.Slow
	}
	return cmp.Compare(share(a), share(b))
}

func placeOf(u *profile.Usual) string { return textfmt.SanitizeNode(cmp.Or(u.Node, u.Result.Run)) }

func gpusOf(r *record.Result) string {
	return fmt.Sprintf("%d × %s", r.Ranks, textfmt.SanitizeCell(cmp.Or(r.GPUModelName(), "GPU")))
}

// describeUsual states what a test usually reaches, and how the result compares.
func describeUsual(u *profile.Usual, nameNode bool) string {
	text := fmt.Sprintf("%s on %s: ", textfmt.SanitizeCell(u.Test), gpusOf(u.Result))
	if hasRange(u) {
		text += "usually " + describeRanges(u) + " (modelled); "
	}
	text += textfmt.PreciseRate(u.GBps) + " GB/s"
	if nameNode {
		text += " on " + placeOf(u)
	}
	switch {
	case u.IsBelowPeers():
		text += fmt.Sprintf(" is %s below the median of %d like nodes (%s)",
			textfmt.Percent(1-u.GBps/u.PeerGBps), u.Peers, textfmt.PreciseRate(u.PeerGBps))
	case u.IsBelowRange():
		text += " is " + textfmt.Percent(1-u.GBps/u.Normal.Slow) + " below that"
	case u.Normal.Fast < u.GBps && u.GBps < u.WithSwitch.Slow:
		return text + " is between these ranges"
	case u.GBps < u.WithSwitch.Slow:
		return text + " is normal only without NVSwitch"
	case u.GBps < u.WithNVLS.Slow:
		return text + " is normal for rings"
	default:
		return text + " is normal"
	}
	switch {
	case u.MayLackNVLS:
		return text + ": the rate of rings, without NVLS"
	case u.GBps < u.MinGBps:
		return text + fmt.Sprintf("; the minimum is %g", u.MinGBps)
	}
	return text
}

func describeRanges(u *profile.Usual) string {
	text := u.Normal.Range() + " GB/s"
	switch {
	case u.WithSwitch.Range() == u.Normal.Range():
		return text + " with or without NVSwitch"
	case u.WithSwitch.Fast > 0:
		return text + " without NVSwitch, " + u.WithSwitch.Range() + " with NVSwitch"
	case u.WithNVLS.Fast > 0:
		return text + " on rings, " + u.WithNVLS.Range() + " with NVLS"
	}
	return text
}
