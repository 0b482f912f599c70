package textfmt

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// The real shell gets back each value as one word.
func TestShellQuote(t *testing.T) {
	values := []string{"", "gpu-01,gpu-02", "a  b", "x$(echo${IFS}y)", "`echo y`", "it's", `"\`, "gpu[01-02]", "*", "~", "#", "!!", "a;b",
		"{a,b}", "=a", "München", "a\nb'\\", "\x1b[2J7", "\xff", "a\u00a0b", "\u202eb"}
	command := `printf '%s\0'`
	for _, v := range values {
		word := ShellQuote(v)
		if Printable(word) != word {
			t.Errorf("%q is not printable", word)
		}
		command += " " + word
	}
	out, err := exec.Command("bash", "-c", command).Output()
	if got := strings.Split(string(out), "\x00"); err != nil || !slices.Equal(got, append(values, "")) {
		t.Errorf("%s\ngave %q, %v", command, got, err)
	}
}
