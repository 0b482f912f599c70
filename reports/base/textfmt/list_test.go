package textfmt

import (
	"fmt"
	"strings"
	"testing"
)

func TestHostlist(t *testing.T) {
	var many []string
	for i := range 20 {
		if i != 7 {
			many = append(many, fmt.Sprintf("gpu%03d.hall", i))
		}
	}
	for want, names := range map[string][]string{
		"b, a2":                       {"b", "a2"},
		"gpu[000-006,008-019].hall":   many,
		"n[1-3],n[01-02,10],m1,login": strings.Fields("n1 n2 n3 n10 m1 login n01 n02"),
		"<b>,x[1-2],123456789[012345671-012345673,012345675]": strings.Fields("<b> x1 x2 123456789012345671 123456789012345672 123456789012345673 123456789012345675"),
	} {
		if got := Hostlist(names); got != want {
			t.Errorf("%q: %s, want %s", names, got, want)
		}
	}
}

func TestList(t *testing.T) {
	names := strings.Fields("a b c d e")
	for _, c := range []struct{ got, want string }{
		{List(nil, 2), ""}, {List(names[:2], 2), "a, b"}, {List(names, 2), "a, b and 3 more"},
		{Some(names[:4]), "a, b, c, d"}, {Some(names), "a, b, c and 2 more"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
