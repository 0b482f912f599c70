// Package sliceutil has the few operations on slices that the standard library lacks.
// No function modifies its input, and an empty result is nil.
package sliceutil

import "slices"

// Map returns the result of f for each element, in order.
func Map[T, R any](s []T, f func(T) R) []R {
	out := slices.Grow([]R(nil), len(s))
	for _, x := range s {
		out = append(out, f(x))
	}
	return out
}

// Filter returns a new slice with the elements that satisfy f.
func Filter[T any](s []T, f func(T) bool) []T {
	var kept []int // elements can be large, so the result is allocated once
	for i, x := range s {
		if f(x) {
			kept = append(kept, i)
		}
	}
	return Map(kept, func(i int) T { return s[i] })
}

// View is like [Filter], but returns s itself if every element satisfies f. The caller must not change the result.
func View[T any](s []T, f func(T) bool) []T {
	if len(s) > 0 && All(s, f) {
		return slices.Clip(s)
	}
	return Filter(s, f)
}

// Count returns the number of elements that satisfy f.
func Count[T any](s []T, f func(T) bool) (n int) {
	for _, x := range s {
		if f(x) {
			n++
		}
	}
	return n
}

// All reports whether every element satisfies f. It is true for an empty slice.
func All[T any](s []T, f func(T) bool) bool {
	return !slices.ContainsFunc(s, func(x T) bool { return !f(x) })
}

// Sum adds the elements in order.
func Sum[T int | float64](s []T) (sum T) {
	for _, x := range s {
		sum += x
	}
	return sum
}

// GroupBy collects the elements with equal keys. Groups and their elements are in order of first appearance.
func GroupBy[T any, K comparable](s []T, key func(T) K) (groups [][]T) {
	index, groupOf := map[K]int{}, make([]int, len(s))
	var sizes []int // elements can be large, so each group is allocated once
	for at, x := range s {
		k := key(x)
		i, seen := index[k]
		if !seen {
			i = len(sizes)
			index[k] = i
			sizes = append(sizes, 0)
		}
		groupOf[at] = i
		sizes[i]++
	}
	groups = Map(sizes, func(n int) []T { return make([]T, 0, n) })
	for at, i := range groupOf {
		groups[i] = append(groups[i], s[at])
	}
	return groups
}

// GroupViews is like [GroupBy], but returns subslices of s if the elements of each group are adjacent. The caller must not change them.
func GroupViews[T any, K comparable](s []T, key func(*T) K) (groups [][]T) {
	seen := map[K]bool{}
	for rest := s; len(rest) > 0; {
		k, n := key(&rest[0]), 1
		if seen[k] {
			return Map(GroupBy(Pointers(s), key), Values)
		}
		for n < len(rest) && key(&rest[n]) == k {
			n++
		}
		seen[k], groups, rest = true, append(groups, rest[:n:n]), rest[n:]
	}
	return groups
}

// Runs cuts s into subslices. Each extends as long as together holds for its first element and the next one.
func Runs[T any](s []T, together func(first, next T) bool) (runs [][]T) {
	for len(s) > 0 {
		n := 1
		for n < len(s) && together(s[0], s[n]) {
			n++
		}
		runs = append(runs, s[:n:n])
		s = s[n:]
	}
	return runs
}

// Distinct returns the first occurrence of each element, in order.
func Distinct[T comparable](s []T) []T {
	seen := map[T]bool{}
	return Filter(s, func(x T) bool {
		isNew := !seen[x]
		seen[x] = true
		return isNew
	})
}

// Pointers returns the address of each element.
func Pointers[T any](s []T) []*T {
	out := slices.Grow([]*T(nil), len(s))
	for i := range s {
		out = append(out, &s[i])
	}
	return out
}

// Values returns copies of the elements that s points to.
func Values[T any](s []*T) []T { return Map(s, func(x *T) T { return *x }) }
