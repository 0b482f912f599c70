package host

import (
	"io/fs"
	"strconv"
	"strings"
)

// CPUQuota returns how many CPUs' worth of time the process may use: the lowest quota of its cgroup and the ancestors, or 0 if
// none has one. root is the machine's root file system. Once a period's quota is used up, the kernel stops all threads of the
// cgroup until the next period (Documentation/scheduler/sched-bwc.rst).
func CPUQuota(root fs.FS) (cpus float64) {
	for _, c := range cgroupsOf(root, "cpu") {
		if own := c.cpuQuota(); own > 0 && (cpus == 0 || own < cpus) {
			cpus = own
		}
	}
	return cpus
}

// cpuQuota returns the cgroup's own quota in CPUs, or 0. Without a quota, version 2 has "max", and version 1 has -1.
func (c cgroup) cpuQuota() float64 {
	quotaText, periodText, _ := strings.Cut(c.text("cpu.max"), " ")
	if c.v1 {
		quotaText, periodText = c.text("cpu.cfs_quota_us"), c.text("cpu.cfs_period_us")
	}
	quota, _ := strconv.ParseInt(quotaText, 10, 64) // 0 if it is not a number
	period, _ := strconv.ParseInt(periodText, 10, 64)
	if quota <= 0 || period <= 0 {
		return 0
	}
	return float64(quota) / float64(period)
}

// CPUsNeeded returns the CPUs that ranks keep busy, because each polls while it waits. Between nodes, NCCL adds a proxy thread
// for each rank, which polls too (its src/proxy.cc).
func CPUsNeeded(ranks int, withProxies bool) int {
	if withProxies {
		return 2 * ranks
	}
	return ranks
}

// CPUQuotaRemedy says how to lift a quota.
const CPUQuotaRemedy = "raise or remove the CPU limit (Kubernetes: resources.limits.cpu; docker: --cpus; systemd: CPUQuota)"
