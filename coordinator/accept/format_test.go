package accept

import (
	"testing"
	"unicode"

	"busbw/reports/base/textfmt"
)

func TestOneLineReplacesExactlyTheControlCharacters(t *testing.T) {
	for c := range rune(0x200) {
		want := string(c)
		if unicode.IsControl(c) {
			want = " "
		}
		if got := textfmt.OneLine(string(c)); got != want {
			t.Errorf("%U becomes %q", c, got)
		}
	}
}
