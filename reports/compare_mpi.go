package reports

import "slices"

// unplaced says that a record is MPI's, whose logs do not tell on which machines the ranks were.
func unplaced(r Result) bool { return r.Engine == MPIEngine && r.Scope == "" }

func anySide(sides []Side, is func(Result) bool) bool {
	return slices.ContainsFunc(sides, func(s Side) bool { return slices.ContainsFunc(s.Results, is) })
}

// withScopes puts such records beside each scope that has their operation with as many ranks, or else with any number.
func withScopes(sides []Side) []Side {
	if !anySide(sides, unplaced) {
		return sides
	}
	type group struct {
		op    string
		ranks int // 0: any
	}
	scopes := map[group][]string{}
	for _, s := range sides {
		for i := range s.Results {
			if r := &s.Results[i]; r.Scope != "" {
				for _, g := range []group{{r.Op, r.Ranks}, {r.Op, 0}} {
					scopes[g] = appendNew(scopes[g], r.Scope)
				}
			}
		}
	}
	out := slices.Clone(sides)
	for i, s := range sides {
		out[i].Results = nil
		for _, r := range s.Results {
			places := scopes[group{r.Op, r.Ranks}]
			if places == nil {
				places = scopes[group{r.Op, 0}]
			}
			if places == nil || !unplaced(r) {
				places = []string{r.Scope}
			}
			for _, r.Scope = range places {
				out[i].Results = append(out[i].Results, r)
			}
		}
	}
	return out
}

// warnOfMPI says what makes MPI's figures and busbw's unlike.
func (c *Comparison) warnOfMPI(sides []Side) {
	if !anySide(sides, func(r Result) bool { return r.Engine == MPIEngine }) {
		return
	}
	for i, s := range sides {
		if slices.ContainsFunc(s.Results, func(r Result) bool { return r.Over(LinkTCP) && r.Limit != nil && r.Limit.Name == LoopbackLimit }) {
			c.Warnings = append(c.Warnings, c.Sides[i].Label+": its nodes share a machine and use TCP, where MPI uses shared memory by default: "+
				"measure one node (--local 1x2 for two ranks), or be sure that MPI had TCP (Open MPI: --mca pml ob1 --mca btl tcp,self)")
		}
		if slices.ContainsFunc(s.Results, func(r Result) bool { return r.Engine == MPIEngine && r.Scope != "" }) {
			c.Warnings = append(c.Warnings, c.Sides[i].Label+" does not say on which machines its ranks were: read the rows of the scope that fits")
		}
	}
}
