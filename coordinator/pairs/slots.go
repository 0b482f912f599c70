package pairs

import (
	"cmp"
	"iter"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

// SlotLimits replace the bandwidths of Limits for the ports of a NIC whose PCIe slot is built for another rate.
type SlotLimits struct {
	NIC            string
	GBps, BothGBps float64
	Source         string
}

// likeRails are rails with the same limits.
type likeRails struct {
	rails  []int
	limits SlotLimits // without NIC
}

// railsByLimit groups the rails by the limits of most nodes' ports, the highest first.
func (t *Table) railsByLimit(l Limits) (groups []likeRails) {
	descending := func(a, b SlotLimits) int {
		return cmp.Or(cmp.Compare(b.GBps, a.GBps), cmp.Compare(b.BothGBps, a.BothGBps))
	}
	for rail := range t.Rails {
		ofNodes := slices.Repeat([]SlotLimits{{GBps: l.GBps, BothGBps: l.BothGBps, Source: l.Source}}, len(t.Nodes))
		for node := range ofNodes {
			nic := record.PortDevice(t.railPort(node, rail)).Name
			if at := slices.IndexFunc(l.Slots, func(s SlotLimits) bool { return s.NIC == nic }); at >= 0 {
				ofNodes[node] = l.Slots[at]
			}
		}
		slices.SortFunc(ofNodes, descending)
		typical := ofNodes[(len(ofNodes)-1)/2]
		typical.NIC = ""
		at := slices.IndexFunc(groups, func(g likeRails) bool { return g.limits == typical })
		if at < 0 || l.UnlikeRails {
			at, groups = len(groups), append(groups, likeRails{limits: typical})
		}
		groups[at].rails = append(groups[at].rails, rail)
	}
	slices.SortStableFunc(groups, func(a, b likeRails) int { return descending(a.limits, b.limits) })
	return groups
}

// viewsOfLikeRails yields a table for each group of rails that have the same limits, and those.
func (t *Table) viewsOfLikeRails(l Limits) iter.Seq2[*Table, Limits] {
	return func(yield func(*Table, Limits) bool) {
		groups := t.railsByLimit(l)
		for _, g := range groups {
			view, own := *t, l
			if len(groups) > 1 {
				view.onlyRails = g.rails
				view.Bandwidth = sliceutil.Filter(t.Bandwidth, func(s Sample) bool { return slices.Contains(g.rails, s.Rail) })
			}
			own.GBps, own.BothGBps, own.Source = g.limits.GBps, g.limits.BothGBps, g.limits.Source
			if !yield(&view, own) {
				return
			}
		}
	}
}

// judge compares only the rails that have the same limits. A node is cleared if it is so on all.
func (t *Table) judge(limits Limits) (r *Report) {
	for view, l := range t.viewsOfLikeRails(limits) {
		own := view.judgeLikeRails(l)
		for i := range own.Culprits {
			if c := &own.Culprits[i]; c.Rails == nil {
				c.Rails = view.onlyRails
			}
		}
		if r == nil {
			r = own
		} else {
			r.merge(own)
		}
	}
	return r
}

// merge adds the report on other rails.
func (r *Report) merge(other *Report) {
	r.Levels, r.Culprits = append(r.Levels, other.Levels...), append(r.Culprits, other.Culprits...)
	r.Cleared = sliceutil.Filter(r.Cleared, func(node string) bool { return slices.Contains(other.Cleared, node) })
	r.Next, r.Notes = append(r.Next, other.Next...), sliceutil.Distinct(append(r.Notes, other.Notes...))
	if r.Open != nil && other.Open != nil {
		r.Open.ToRepeat = append(r.Open.ToRepeat, other.Open.ToRepeat...)
	}
	r.Doubt, r.Open = cmp.Or(r.Doubt, other.Doubt), cmp.Or(r.Open, other.Open)
	if len(r.Together) == 0 { // the pairs of one round must be disjoint
		r.Together = other.Together
	}
	r.sortCulprits()
}

// Covers reports whether a culprit was judged against the level.
func (lv *Level) Covers(c *Culprit) bool {
	return lv.Direction == c.Direction && (len(c.Rails) == 0 || lv.HasRail(c.Rails[0]))
}

// HasRail reports whether the level is that of a rail.
func (lv *Level) HasRail(rail int) bool { return lv.Rails == nil || slices.Contains(lv.Rails, rail) }
