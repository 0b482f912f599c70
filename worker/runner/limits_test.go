//go:build !quicklimits

package runner

import (
	"testing"
	"time"
)

// The limits of the host are measured beyond its caches: 16 MiB per thread, and at least 512 MiB.
func TestEffortForHostLimits(t *testing.T) {
	for threads, want := range map[int]int64{1: 512 << 20, 32: 512 << 20, 33: 528 << 20} {
		if bytes, d := hostLimitEffort(threads, time.Second); bytes != want || d != time.Second {
			t.Errorf("%d threads: %d bytes for %s", threads, bytes, d)
		}
	}
}
