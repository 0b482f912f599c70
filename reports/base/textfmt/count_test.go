package textfmt

import "testing"

func TestCountEach(t *testing.T) {
	if got := CountEach([]string{"b", "a", "a", "c", "a"}); got != "3 × a, 1 × b, 1 × c" || CountEach(nil) != "" {
		t.Errorf("got %q", got)
	}
}
