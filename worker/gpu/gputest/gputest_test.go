package gputest

import "testing"

// The subprocess runs only its own subtest, so the parent sees the result from outside.
func TestOnFakeReportsASkip(t *testing.T) {
	for name, skips := range map[string]bool{"skips": true, "passes": false} {
		var skipped bool
		t.Run(name, func(t *testing.T) {
			defer func() { skipped = t.Skipped() }()
			if OnFake(t, "..") && skips {
				t.Skip("as planned")
			}
		})
		if !Child() && skipped != skips {
			t.Errorf("%s: skipped is %v", name, skipped)
		}
	}
}
