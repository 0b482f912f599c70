package pairs

import (
	"fmt"
	"strings"
	"testing"
)

// expectValues compares values with want, in which spaces separate them.
func expectValues(t *testing.T, want string, values ...any) {
	t.Helper()
	if got := strings.Join(strings.Fields(fmt.Sprintln(values...)), " "); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// expectByRule is expectValues in a subtest that is named after the rule.
func expectByRule(t *testing.T, rule, want string, values ...any) {
	t.Helper()
	t.Run(rule, func(t *testing.T) {
		t.Helper()
		expectValues(t, want, values...)
	})
}
