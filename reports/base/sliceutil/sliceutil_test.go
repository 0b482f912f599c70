package sliceutil

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
)

func isOdd(n int) bool { return n%2 == 1 }

func TestOperations(t *testing.T) {
	s := []int{5, 2, 7}
	if got := Map(s, strconv.Itoa); !slices.Equal(got, []string{"5", "2", "7"}) {
		t.Errorf("Map = %q", got)
	}
	if got := Filter(s, isOdd); !slices.Equal(got, []int{5, 7}) || &got[0] == &s[0] {
		t.Errorf("Filter = %v, want 5 and 7 in a new slice", got)
	}
	if count, sum := Count(s, isOdd), Sum(s); count != 2 || sum != 14 {
		t.Errorf("Count = %d and Sum = %d, want 2 and 14", count, sum)
	}
	for n, want := range []bool{true, true, false, false} {
		if got := All(s[:n], isOdd); got != want {
			t.Errorf("All(%v) = %t", s[:n], got)
		}
	}
}

// Callers compare with nil, and JSON tells nil from an empty slice.
func TestEmptyResultIsNil(t *testing.T) {
	if mapped, kept := Map([]int{}, strconv.Itoa), Filter([]int{2}, isOdd); mapped != nil || kept != nil {
		t.Errorf("Map = %#v and Filter = %#v", mapped, kept)
	}
}

func TestGrouping(t *testing.T) {
	s := []int{5, 6, 7, 2, 5}
	if got := fmt.Sprint(GroupBy(s, isOdd)); got != "[[5 7 5] [6 2]]" {
		t.Errorf("GroupBy = %s", got)
	}
	runs := Runs(s, func(first, next int) bool { return next == first+1 })
	if got := fmt.Sprint(runs); got != "[[5 6] [7] [2] [5]]" || cap(runs[0]) != 2 {
		t.Errorf("Runs = %s, the first with capacity %d", got, cap(runs[0]))
	}
	if got := Distinct(s); !slices.Equal(got, []int{5, 6, 7, 2}) {
		t.Errorf("Distinct = %v", got)
	}
	if got := Pointers(s[:2]); !slices.Equal(got, []*int{&s[0], &s[1]}) {
		t.Errorf("Pointers = %v, want the addresses in s", got)
	}
}

func TestGroupViews(t *testing.T) {
	for _, s := range [][]int{nil, {1, 3, 2}, {1, 2, 3, 4}} {
		got := GroupViews(s, func(n *int) bool { return isOdd(*n) })
		if want := GroupBy(s, isOdd); !slices.EqualFunc(got, want, slices.Equal) {
			t.Errorf("%v: %v, want %v", s, got, want)
		}
		if isAdjacent := len(s) == 3; isAdjacent && &got[1][0] != &s[2] {
			t.Errorf("%v was copied", s)
		}
	}
}
