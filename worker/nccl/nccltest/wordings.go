package nccltest

import (
	"regexp"
	"strings"

	"busbw/reports/hardware/findingid"
)

// The releases that realtest/fetch.sh installs.
const (
	Newest = "2.32.3"
	Older  = "2.26.2"
	Oldest = "2.22.3"
)

// A Wording is a message of NCCL.
type Wording struct {
	Release string // the last release of ours that has the format
	Format  string
	Text    string // what its last %s stands for
	ID      string // of its cause, or ""
}

// Message returns an example of the message.
func (w Wording) Message() string {
	line := regexp.MustCompile(`^(.*)%s`).ReplaceAllString(w.Format, "${1}"+w.Text)
	return strings.NewReplacer("%s", "a<1>", "%d", "110").Replace(line)
}

// Wordings lists NCCL's messages for the table of causes. If the newest release loses one, mark it as older and add the new wording.
func Wordings() []Wording {
	return []Wording{
		{Newest, "Multiple Ranks are using the same GPU/Partition.", "", findingid.GPUShared},
		{Older, "Duplicate GPU detected : rank %d and rank %d both on CUDA device", "", findingid.GPUShared},
		{Newest, "Mismatched NCCL version detected", "", findingid.SoftwareVersion},
		{Newest, "Mismatched NCCL git versions detected", "", ""},
		{Newest, "Inconsistent rail/plane for net %s", "mlx5_0", findingid.SoftwareVersion},
		{Newest, "Cuda failure '%s'", "out of memory", findingid.RankMemory},
		{Newest, "Cuda failure '%s'", "uncorrectable ECC error encountered", findingid.GPUMemory},
		{Newest, "Cuda failure '%s'", "uncorrectable NVLink error detected during the execution", findingid.TestFailure},
		{Newest, "Cuda failure '%s'", "CUDA driver version is insufficient for CUDA runtime version", findingid.SoftwareVersion},
		{Newest, "Cuda failure '%s'", "system not yet initialized", findingid.GPUFabric},
		{Newest, "Cuda failure '%s'", "invalid device ordinal", findingid.GPUCount},
		{Newest, "Cuda failure '%s'", "no CUDA-capable device is detected", findingid.GPUCount},
		{Newest, "Error while %s shared memory segment", "creating", findingid.Shm},
		{Older, "Failed to open libibverbs.so[.1]", "", findingid.RDMALibrary},
		{Newest, "Could not open %s", "libibverbs.so", findingid.RDMALibrary},
		{Newest, "Failed to open libmlx5.so[.1]", "", findingid.RDMALibrary},
		{Newest, "NET/IB : No device found.", "", findingid.RDMADevice},
		{Newest, "Bootstrap : no socket interface found", "", findingid.Interface},
		{Newest, "No usable listening interface found", "", findingid.Interface},
		{Newest, "NET/IB : No IP interface found.", "", findingid.Interface},
		{Newest, "%s : no interface found", "NET/Socket", findingid.Interface},
		{Newest, "Call to ibv_modify_qp failed with %d %s", "Connection timed out", findingid.RDMAConnect},
		{Newest, "Call to ibv_modify_qp failed with %d %s", "No such device", findingid.RDMAConnect},
		{Oldest, "Call to ibv_modify_qp failed with error %s", "Invalid argument", findingid.RDMAConnect},
		{Newest, "%s: connect to %s returned %s, exceeded error retry count", "Connection refused", findingid.PeerUnreachable},
		{Newest, "%s: connect to %s failed : %s", "Software caused connection abort", findingid.PeerUnreachable},
		{Older, "%s: connect returned %s, exceeded error retry count", "Connection refused", findingid.PeerUnreachable},
		{Newest, "Wrong socket type from %s (peer %d != expected %d", "a<1>", findingid.NCCLNetwork},
		{Older, ": wrong type %d != %d", "", findingid.NCCLNetwork},
		{Newest, "Failed to bind NVLink SHARP (NVLS) Multicast memory", "", findingid.GPUFabric},
		{Newest, "MNNVL (cliqueSize %d) is available but not working on this system.", "", findingid.GPUFabric},
		{Newest, "P2P is disabled between NVLINK connected GPUs %d and %d.", "", findingid.GPUNVLink},
		{Newest, "P2P is disabled between connected GPUs %d and %d.", "", ""},
		{Newest, "Failed to initialize any NET plugin", "", findingid.NCCLNetwork},
		{Newest, "Call to ibv_reg_mr_iova2 failed with error %s", "Bad address", findingid.GPUDirect},
		{Newest, "Call to ibv_reg_mr failed with error %s", "Cannot allocate memory", findingid.Memlock},
		{Newest, "Call to ibv_create_cq failed", "", findingid.Memlock},
		{Newest, "could not read %s, ignoring", "/sys/max_link_speed", findingid.TopologyFile},
		{Newest, "Got non-fatal async event: %s(%d)", "port error", findingid.RDMAEvent},
		{Newest, "Got non-fatal async event: %s(%d)", "client reregistration", ""},
		{Newest, "async fatal event: %s", "local catastrophic error", findingid.RDMAEvent},
		{Oldest, "Got async event : %s", "local catastrophic error", findingid.RDMAEvent},
		{Newest, "Connection closed by remote peer %s", "a<1>", findingid.PeerLost},
		{Newest, "Got completion from peer %s with status=%s(%d)", "IBV_WC_RETRY_EXC_ERR", findingid.PeerLost},
		// These show how a job went on or ended.
		{Newest, "%s:%d (%s) -> %d", "", ""},
		{Newest, "Init COMPLETE", "", ""},
		{Newest, "Connected all ", "", ""},
		{Newest, "Using network %s", "", ""},
		{Newest, "(run with NCCL_DEBUG=INFO for details)", "", ""},
		{Newest, "External tuner plugin %s is unsupported", "", ""},
	}
}
