package completion

// statuses lists the values of enum ibv_wc_status (rdma-core's verbs.h) with their usual causes.
var statuses = [...]struct{ name, means string }{
	{"success", ""},
	{"local length error", "a message is longer than the buffer that was posted for it: the two sides disagree on a size"},
	{"local QP operation error", "the device rejected the work request: inline data or a message longer than the queue pair allows"},
	{"local EE context operation error", ""},
	{"local protection error", "the memory is not, or no longer, registered for this use: a wrong lkey or range"},
	{"flushed", "the queue pair was already in the error state: a consequence of an earlier error"},
	{"memory window bind error", ""},
	{"bad response", "the peer sent an invalid response: faulty firmware, or corrupted packets"},
	{"local access error", "the peer wrote beyond what this side allows"},
	{"remote invalid request", "the peer's queue pair does not accept this operation or this length"},
	{"remote access error", "the peer's memory region is gone, or the address or rkey does not belong to it"},
	{"remote operation error", "the peer's device could not complete the request: its queue pair is in the error state"},
	{"transport retry counter exceeded",
		"no acknowledgement arrived: the peer or its port is down, the path is broken or loses packets (cable, optics, " +
			"PFC), or the two sides disagree on the MTU, the GID or the P_Key"},
	{"RNR retry counter exceeded", "the peer has posted no receive: it is stuck or gone"},
	{"local RDD violation", ""},
	{"remote invalid RD request", ""},
	{"remote aborted", "the peer aborted the operation"},
	{"invalid EE context number", ""},
	{"invalid EE context state", ""},
	{"fatal error", "the device has failed: check the kernel log"},
	{"response timeout", "the peer did not answer a read in time"},
	{"general error", "the device gives no reason: check the kernel log"},
	{"tag matching error", ""},
	{"tag matching rendezvous incomplete", ""},
}

// Describe returns the name of a status and its usual cause. The cause is empty if it is unknown.
func Describe(status int) (name, means string) {
	if status < 0 || status >= len(statuses) {
		return "unknown", ""
	}
	return statuses[status].name, statuses[status].means
}

// Statuses that say nothing about the memory of a transfer.
const (
	flushed          = 5
	retryExceeded    = 12
	rnrRetryExceeded = 13
)

// InGPUMemory returns what to add to the cause of a status if the transfer was in GPU memory. There, protection and
// access errors also occur with valid keys, on machines whose host memory works (linux-rdma/perftest#289).
func InGPUMemory(status int) string {
	const where = "the transfer was in GPU memory (GPUDirect RDMA)"
	if status == flushed || status == retryExceeded || status == rnrRetryExceeded {
		return where + ": busbw selftest tries host and GPU memory separately, busbw check examines the ports, " +
			"and NCCL_NET_GDR_LEVEL=LOC avoids GPUDirect"
	}
	return where + ", where ACS, an IOMMU or the GPU's driver can also cause this: busbw selftest finds the layer that fails, " +
		"busbw check looks for the cause, and NCCL_NET_GDR_LEVEL=LOC avoids GPUDirect"
}
