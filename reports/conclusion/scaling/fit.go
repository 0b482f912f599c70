package scaling

import (
	"maps"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

// Sound returns the cell of those repeats whose jobs did not fail. It returns nil if there is none, or if any has wrong data.
func (c *Cell) Sound() *Cell {
	repeats := sliceutil.Filter(c.Repeats, func(r *record.Result) bool { return isTimed(r) && !isOfFailedJob(r) })
	switch {
	case len(repeats) == 0 || c.HasWrongData():
		return nil
	case len(repeats) == len(c.Repeats):
		return c
	}
	return newCell(c.Place, repeats)
}

// CrossesNodes reports whether a group of the table spans several nodes.
func (t *Table) CrossesNodes() bool {
	return slices.ContainsFunc(t.Cells, func(c *Cell) bool { return c.NodesPerGroup() > 1 })
}

// HasSetupOf reports whether t was measured with the hardware, settings and placement of lead, so that one model explains both.
// Their operations, scopes and algorithms may differ.
func (t *Table) HasSetupOf(lead *Table) bool {
	sharesRun := slices.ContainsFunc(slices.Collect(maps.Keys(t.runs)), func(run string) bool { return lead.runs[run] })
	usesNetwork := t.CrossesNodes()
	mayDiffer := func(x trait) bool {
		switch x.kind {
		case grouping, algorithm, root:
			return true
		case datatype:
			return t.Op != lead.Op
		case mode, gpuModel, nicModel, systemModel, ncclVersion, network: // not every part of a run records its hardware
			if sharesRun {
				return true
			}
		default:
		}
		return !usesNetwork && x.isOfNetwork() && t.traits[x] == ""
	}
	return maps.Equal(t.traits.without(mayDiffer), lead.traits.without(mayDiffer))
}

// TitleAmong returns the title, with all that sets t apart from others, which may be of other operations.
func (t *Table) TitleAmong(others []*Table) string {
	return t.traits.title(t.Op, t.differingFrom(others))
}

// DifferenceAmong names what sets t apart from those of others that have its operation and its groups.
func (t *Table) DifferenceAmong(others []*Table) string {
	groups := trait{kind: grouping}
	peers := sliceutil.Filter(others, func(o *Table) bool { return o.Op == t.Op && o.traits[groups] == t.traits[groups] })
	return t.traits.describe(slices.DeleteFunc(t.differingFrom(peers), func(x trait) bool { return x == groups }))
}

func (t *Table) differingFrom(others []*Table) []trait {
	return differingTraits(sliceutil.Map(append([]*Table{t}, others...), func(o *Table) *test { return &test{traits: o.traits} }))
}
