package ssh

import (
	"strings"
	"testing"

	"busbw/reports/base/textio"
)

func TestKeepsDestination(t *testing.T) {
	advised := strings.Split(UnknownKey.Remedy(), "'")[1]
	for command, want := range map[string]bool{
		"":       true,
		"ssh -q": true,
		advised:  true,
		"ssh -q -i key -oLogLevel=error -o 'userknownhostsfile /dev/null'": true,
		advised + " -p 2222":      false,
		advised + " -o Port=2222": false,
		"ssh -i key -l root":      false,
		"ssh -F config":           false,
		"ssh -qp2222":             false,
		"ssh -o":                  false,
		"ssh":                     false,
		"./ssh -q":                false,
	} {
		if words, err := textio.ShellWords(command); err != nil || keepsDestination(words) != want {
			t.Errorf("%q: want %t; %v", command, want, err)
		}
	}
}
