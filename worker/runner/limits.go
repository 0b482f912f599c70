//go:build !quicklimits

package runner

import (
	"time"

	"busbw/collectives/host"
)

// hostLimitEffort returns the working set and the duration with which the limits of host memory and loopback are
// measured.
func hostLimitEffort(threads int, requested time.Duration) (bytes int64, d time.Duration) {
	return host.UncachedBytes(threads), requested
}
