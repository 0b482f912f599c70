package logs

import (
	"regexp"
	"testing"
)

func FuzzWithoutNumbers(f *testing.F) {
	for _, line := range []string{
		"[ 12.5] NVRM: Xid (PCI:0000:9d:00): 31, pid=7, faulted @ 0x7f3a_bc000. Fault", "syndrome (0xface), err(-22) added x1 axe9x", "é1é", "",
	} {
		f.Add(line)
	}
	numbers := regexp.MustCompile(`[[:xdigit:]]*\d[[:xdigit:]x]*`)
	f.Fuzz(func(t *testing.T, line string) {
		if got, want := string(appendWithoutNumbers([]byte("a"), line)), "a"+numbers.ReplaceAllString(line, ""); got != want {
			t.Errorf("got %q, expected %q", got, want)
		}
	})
}
