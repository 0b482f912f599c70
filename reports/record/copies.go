package record

import "slices"

// WithoutCopies leaves out the results that only repeat another one among them for a second scope; see Result.CopyOf.
// It does not change its argument.
func WithoutCopies(results []Result) []Result {
	if !hasAny(results, func(r *Result) bool { return r.CopyOf != "" }) {
		return results
	}
	isCopy := IsCopyAmong(results)
	return slices.DeleteFunc(slices.Clone(results), func(r Result) bool { return isCopy(&r) })
}

// IsCopyAmong returns a function that reports whether a result repeats one of results. A selection by scope may have only the copy.
func IsCopyAmong(results []Result) func(*Result) bool {
	type test struct{ run, op, scope string }
	isPresent := map[test]bool{}
	for i := range results {
		isPresent[test{results[i].Run, results[i].Op, results[i].Scope}] = true
	}
	return func(r *Result) bool { return r.CopyOf != "" && isPresent[test{r.Run, r.Op, r.CopyOf}] }
}
