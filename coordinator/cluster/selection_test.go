package cluster

import (
	"strings"
	"testing"
)

func TestSelection(t *testing.T) {
	var members []Member
	for _, host := range strings.Fields("n1 N2.a.org n2.b.org n10 10.0.0.1") {
		members = append(members, Member{ID: "0123456789", Host: host})
	}
	for _, c := range []struct{ nodelist, exclude, selected string }{
		{"", "", "n1 N2.a.org n2.b.org n10 10.0.0.1"},
		{"n1", "", "n1"},
		{"n1.a.org,n2", "n2.b", "n1 N2.a.org"},
		{"n2.a.org,10,n10 (01234567)", "", "N2.a.org n10"},
		{"", "n2,10.0.0.1,x", "n1 n10"},
	} {
		split := func(list string) []string { return strings.FieldsFunc(list, func(r rune) bool { return r == ',' }) }
		s := NewSelection(split(c.nodelist), split(c.exclude))
		var selected []string
		for _, m := range members {
			if s.Selects(m) {
				selected = append(selected, m.Host)
			}
		}
		if got := strings.Join(selected, " "); got != c.selected {
			t.Errorf("%q without %q: %q, want %q", c.nodelist, c.exclude, got, c.selected)
		}
	}
}
