//go:build quicklimits

package runner

import "time"

// hostLimitEffort is smaller in the programs of tests that run hundreds of commands. Such limits are not accurate,
// because the working set may fit into the caches.
func hostLimitEffort(threads int, requested time.Duration) (bytes int64, d time.Duration) {
	return int64(threads) * 16 << 20, requested / 3
}
