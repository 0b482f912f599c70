package fmtutil

import "testing"

func TestEscapeMarkdown(t *testing.T) {
	for text, want := range map[string]string{
		"all_reduce on mlx5_2":  "all_reduce on mlx5_2",
		"'a`;id;`b'":            "'a\\`;id;\\`b'",
		"_a_ __b__ c_ _ é_é":    `\_a\_ \_\_b\_\_ c\_ \_ é\_é`,
		"![x](http://a/b) *c*|": `!\[x](http://a/b) \*c\*\|`,
	} {
		if got := EscapeMarkdown(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
