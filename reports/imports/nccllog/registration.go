package nccllog

import "busbw/reports/base/lazyregexp"

// This file has the remedies for a call of libibverbs that could not lock memory.

// GPUMappingSpace names what a registration of GPU memory uses up.
const GPUMappingSpace = "the space in which GPU memory is mapped for the NIC (BAR1 in nvidia-smi -q)"

// MemlockRemedy applies while the locked-memory limit is unknown.
const MemlockRemedy = "the locked-memory limit is the usual cause: read that of a rank (/proc/PID/limits) and raise it where that " +
	"starts: systemd unit (LimitMEMLOCK=infinity), limits.conf and a new login, container (--ulimit memlock=-1 --cap-add=IPC_LOCK); " +
	"if it is unlimited, check " + GPUMappingSpace

// HostRegistrationCauses names what can refuse host memory or a queue, apart from that limit.
const HostRegistrationCauses = "free host memory, the cgroup's limits, and the NIC driver's errors in the kernel log"

var queueCall = lazyregexp.New(`ibv_(?:create_|alloc_pd)|create CQ`)

// RemedyBeyondMemlock returns the causes that remain for a failed call if a text shows enough locked memory. That limit may
// still be a shell's, which the ranks did not inherit.
func RemedyBeyondMemlock(line string) string {
	const last = "; last, confirm that the ranks inherit the limit shown (/proc/PID/limits)"
	if queueCall.MatchString(line) {
		return "check " + HostRegistrationCauses + last
	}
	return "check " + GPUMappingSpace + ", which large buffers (NCCL_BUFFSIZE) can fill; then " + HostRegistrationCauses + last
}
