package nodename

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
)

func TestSame(t *testing.T) {
	for pair, want := range map[string]bool{
		"n1 N1": true, "n1 n1.a.org": true, "n1.a n1.a.org": true, "10.0.0.1 10.0.0.1.site": true,
		"n1 n10": false, "n1.a n1.b": false, "n1.a n1.ab": false, "10 10.0.0.1": false, "10.0.0 10.0.0.1": false, "10.0.0.1 10.0.0.10": false,
	} {
		if a, b, _ := strings.Cut(pair, " "); Same(a, b) != want || Same(b, a) != want {
			t.Errorf("%s: %t and %t, want %t", pair, Same(a, b), Same(b, a), want)
		}
	}
}

func TestOnlyAHostNameOfOneNodeCounts(t *testing.T) {
	got := HostNames(Distinguish([]Node{
		{"a", "ubuntu"}, {"b", "Ubuntu.lan"}, {"c", "down"}, {"down.site", ""}, {"d", "localhost.localdomain"}, {"e", "e"},
		{"f", "n1.rack1"}, {"g", "n1.rack2"}, {"h.site", "h"},
	}))
	if want := map[string]string{"f": "n1.rack1", "g": "n1.rack2", "h.site": "h"}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestUnify(t *testing.T) {
	for name, c := range map[string]struct {
		groups [][]Node
		want   Renames
	}{
		"two fit one":      {[][]Node{{{"n1", ""}}, {{"n1.a", ""}, {"n1.b", ""}}}, nil},
		"one fits two":     {[][]Node{{{"n1.a", ""}, {"n1.b", ""}}, {{"n1", ""}}}, nil},
		"typed names win":  {[][]Node{{{"a", "x"}, {"b", "y"}}, {{"A", "y"}, {"b", "x"}}}, Renames{"A": "a"}},
		"through a second": {[][]Node{{{"n1", ""}}, {{"a", "n1"}}, {{"a.org", ""}}}, Renames{"a": "n1", "a.org": "n1"}},
	} {
		if got := Unify(c.groups...); !maps.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

// Commands list some of the machines, each in any way. Machines 0 and 1 are clones, which no host name may join.
func TestTwoNamesOfOneMachineAreOneNode(t *testing.T) {
	const machines, clones = 14, 2
	forms := []string{"gpu%d", "GPU%d", "gpu%d.mgmt.org", "gpu%d.ib", "10.0.0.%d", "fd00::%d", "alias-%d"}
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		var groups [][]Node
		machineOf, firstName := map[string]int{}, map[int]string{}
		for range 4 {
			var group []Node
			for _, m := range r.Perm(machines) {
				n := Node{fmt.Sprintf(forms[r.IntN(len(forms))], m), fmt.Sprint("gpu", m)}
				if m < clones {
					n.HostName = "ubuntu"
				} else if r.IntN(4) == 0 {
					continue
				}
				if firstName[m] == "" {
					firstName[m] = n.Name
				}
				group, machineOf[n.Name] = append(group, n), m
			}
			groups = append(groups, Distinguish(group))
		}
		names := Unify(groups...)
		for name, m := range machineOf {
			if got := names.Of(name); machineOf[got] != m || m >= clones && got != firstName[m] {
				t.Fatalf("seed %d: %s becomes %s, and was first listed as %s", seed, name, got, firstName[m])
			}
		}
	}
}
