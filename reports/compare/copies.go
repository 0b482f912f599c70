package compare

import "slices"

// withoutCopies removes from order the cases that, on every side, only repeat those of another scope (see record.Result.CopyOf).
// They are no tests of their own. copied holds their scope, by the key of the case that they repeat.
func withoutCopies(cases map[string][][]Sample, order, apart []string) (own []string, copied map[string]string) {
	copied = map[string]string{}
	isMeasured := func(s *Sample) bool { return s.CopyOf == "" }
	for _, k := range order {
		if firstOf(cases[k], isMeasured) == nil {
			original := *firstOf(cases[k], anyRecord)
			scope := original.Scope
			original.edit().Scope = original.CopyOf
			key := rowKey(&original, apart)
			if slices.EqualFunc(cases[k], cases[key], func(a, b []Sample) bool { return len(a) == len(b) }) {
				copied[key] = scope
				continue
			}
		}
		own = append(own, k)
	}
	return own, copied
}

// withCopies returns c with a row for each scope that its rows serve, because programs select rows by scope.
func (c *Comparison) withCopies() *Comparison {
	all := *c
	all.Rows = slices.Clone(c.Rows)
	for _, row := range c.Rows {
		if row.alsoScope != "" {
			row.Scope = row.alsoScope
			all.Rows = append(all.Rows, row)
		}
	}
	if len(all.Rows) > len(c.Rows) {
		sortRows(all.Rows)
	}
	return &all
}
