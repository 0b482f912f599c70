package host

import (
	"bufio"
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"
)

// MemoryAvailable returns how many bytes this process can still allocate. That is the smaller of the kernel's
// estimate (MemAvailable, Documentation/filesystems/proc.rst) and the headroom of its cgroups
// (admin-guide/cgroup-v2.rst and cgroup-v1/memory.rst).
func MemoryAvailable() (int64, error) { return memoryAvailable(os.DirFS("/")) }

func memoryAvailable(root fs.FS) (int64, error) {
	b, err := fs.ReadFile(root, "proc/meminfo")
	if err != nil {
		return 0, fmt.Errorf("available memory: %w", err)
	}
	have := int64(-1)
	for lines := bufio.NewScanner(bytes.NewReader(b)); lines.Scan(); {
		if f := strings.Fields(lines.Text()); len(f) == 3 && f[0] == "MemAvailable:" {
			kib, err := strconv.ParseInt(f[1], 10, 64)
			if err != nil {
				return 0, fmt.Errorf("proc/meminfo: MemAvailable: %w", err)
			}
			have = kib << 10
		}
	}
	if have < 0 {
		return 0, fmt.Errorf("proc/meminfo: no MemAvailable (Linux before 3.14?)")
	}
	for _, c := range cgroupsOf(root, "memory") {
		if headroom, limited := c.memoryHeadroom(); limited {
			have = min(have, headroom)
		}
	}
	return have, nil
}

// memoryHeadroom returns the bytes that are left below the cgroup's limit. Its usage includes the page cache, which grows up to
// the limit as files are read. The kernel drops the clean part on demand, so that counts as free. Shared memory and locked
// pages are not on the two lists of file pages.
func (c cgroup) memoryHeadroom() (headroom int64, limited bool) {
	limitFile, usageFile := "memory.max", "memory.current"
	if c.v1 {
		limitFile, usageFile = "memory.limit_in_bytes", "memory.usage_in_bytes"
	}
	limit, hasLimit := c.number(limitFile)
	usage, hasUsage := c.number(usageFile)
	if !hasLimit || !hasUsage {
		return 0, false
	}
	stat := c.counters("memory.stat")
	clean := stat["active_file"] + stat["inactive_file"] - stat["file_dirty"] - stat["file_writeback"]
	if c.v1 { // only the totals include the descendants, as the usage does
		clean = stat["total_active_file"] + stat["total_inactive_file"] - stat["total_dirty"] - stat["total_writeback"]
	}
	clean = min(max(clean, 0), usage) // the counters are not read at one instant
	return max(limit-(usage-clean), 0), true
}
