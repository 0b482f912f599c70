package completion

import "strings"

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

// The statuses that the rules below distinguish.
const (
	flushed          = 5
	retryExceeded    = 12
	rnrRetryExceeded = 13
	deviceFailed     = 19
)

// IsLocal reports whether a status is an error of this side, which says nothing about the peer.
func IsLocal(status int) bool {
	name, _ := Describe(status)
	return strings.HasPrefix(name, "local ") || status == deviceFailed
}

// Memory is where the buffers of a transfer were.
type Memory int

// The kinds of memory.
const (
	Host Memory = iota
	GPU
	MaybeGPU
)

// Advise returns what to add to the cause of a status because of the memory, or "". In GPU memory, protection and access
// errors also occur with valid keys, on machines whose host memory works (linux-rdma/perftest#289).
func Advise(status int, memory Memory) string {
	const avoid = "; NCCL_NET_GDR_LEVEL=LOC avoids GPUDirect"
	where := "the transfer was in GPU memory (GPUDirect RDMA)"
	switch {
	case memory == Host, memory == MaybeGPU && !IsOfMemory(status):
		return ""
	case !IsOfMemory(status):
		return where + ": busbw selftest tries host and GPU memory separately, and busbw check examines the ports" + avoid
	case memory == MaybeGPU:
		where = "the transfer may have been in GPU memory (GPUDirect RDMA)"
	}
	return where + ", where ACS, an IOMMU or the GPU's driver can also cause this: busbw selftest finds the layer that fails, " +
		"and busbw check looks for the cause" + avoid
}

// IsOfMemory reports whether the memory of a transfer can cause a status.
func IsOfMemory(status int) bool {
	return status != flushed && status != retryExceeded && status != rnrRetryExceeded
}

// Explain returns the usual cause of a status and the advice for its memory. Either may be missing.
func Explain(status int, memory Memory) string {
	_, means := Describe(status)
	return strings.Trim(means+"; "+Advise(status, memory), "; ")
}
