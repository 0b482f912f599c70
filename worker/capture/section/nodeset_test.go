package section

import (
	"strings"
	"testing"
)

func TestNodeSet(t *testing.T) {
	for set, want := range map[string]string{"a,g[09-10,12]": "a g09 g10 g12", "r[1-2]n[1-2]": "r1n1 r1n2 r2n1 r2n2",
		"g[1-99999]": "g[1-99999]", "g[x]": "g[x]"} {
		var names []string
		for _, s := range expandNodeSets([]Section{{Node: set, Heading: set, namedBy: bySet}}) {
			names = append(names, s.Node)
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%s: %q, want %q", set, got, want)
		}
	}
}
