package hardware

import (
	"slices"
	"testing"
)

func withCards(cpu string, count int) Build {
	return Build{CPU: cpu, GPUs: Parts{"NVIDIA GeForce RTX 4090": count}}
}

func TestOnlyAKnownCPUMakesAnotherType(t *testing.T) {
	for _, c := range []struct {
		cpu, other string
		isLike     bool
	}{{"a", "a", true}, {"a", "b", false}, {"", "b", true}, {"a", "", true}} {
		if got := withCards(c.cpu, 2).IsLike(withCards(c.other, 2)); got != c.isLike {
			t.Errorf("CPUs %q and %q: alike is %t", c.cpu, c.other, got)
		}
	}
}

func TestSmallerNodesDoNotLowerTheExpectedGPUs(t *testing.T) {
	small, large := withCards("a", 1), withCards("a", 2)
	census := NewCensus([]Build{small, small, small, large})
	if got := census.ExpectedGPUs(large); got != 2 {
		t.Errorf("%d GPUs, want 2", got)
	}
}

func TestThreeEqualNodesShowAWrongModel(t *testing.T) {
	odd := Build{CPU: "a", GPUs: Parts{"NVIDIA GeForce RTX 3090": 2}}
	for equal, want := range map[int]bool{2: true, 3: false} {
		census := NewCensus(append(slices.Repeat([]Build{withCards("a", 2)}, equal), odd))
		if got := census.MayDiffer(odd); got != want {
			t.Errorf("beside %d equal nodes: may differ is %t", equal, got)
		}
	}
}
