package launch

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// A client retries busy workers after a possible collision, or if the user asked to wait. Otherwise it fails at
// once.
func TestRetryWhileBusy(t *testing.T) {
	taken := func(seconds float64) error {
		err := error(&refusalError{"node 0 (a)", 409, "busy", &Activity{Job: "x", Seconds: seconds}})
		return wrapIfBusy(err, []error{nil, fmt.Errorf("start: %w", err)})
	}
	broken := wrapIfBusy(errors.New("down"), []error{errors.New("down"), taken(1)})
	for _, c := range []struct {
		name  string
		wait  time.Duration
		fails []error // results of the first attempts
		tries int
		busy  bool // the final error is ErrBusy
	}{
		{"free", 0, nil, 1, false},
		{"at once", 0, []error{taken(0.1)}, 2, false},
		{"busy", 0, []error{taken(500)}, 1, true},
		{"waits", time.Minute, []error{taken(500)}, 2, false},
		{"down", time.Minute, []error{broken}, 1, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			cl, tries := &Client{BusyTimeout: c.wait}, 0
			err := cl.retryWhileBusy(t.Context(), func() error {
				if tries++; tries <= len(c.fails) {
					return c.fails[tries-1]
				}
				return nil
			})
			if tries != c.tries || errors.Is(err, ErrBusy) != c.busy || c.name == "down" && err == nil {
				t.Errorf("%s: %d tries, %v", c.name, tries, err)
			}
		})
	}
}
