package goldentest

import (
	"bytes"
	"testing"
)

func TestTenDigitsAreCompared(t *testing.T) {
	for _, c := range []struct {
		a, b  string
		equal bool
	}{
		{`"p": 0.5737373737373738,`, `"p": 0.5737373737373737,`, true},
		{"0.30000000000000004 s", "0.3 s", true},
		{"0.5737373737373738", "0.5737373738373738", false},
		{"1.0000000000000002e-07", "1.0000000000000002e-08", false},
		{"0.50", "0.5", false},
		{"17179869184001", "17179869184002", false},
	} {
		if got := bytes.Equal(rounded([]byte(c.a)), rounded([]byte(c.b))); got != c.equal {
			t.Errorf("%s equals %s: %t, want %t", c.a, c.b, got, c.equal)
		}
	}
}
