package record

import "cmp"

// Keys of Result.Effective for what NCCL's log shows about a job's surroundings. Each is absent if the log does not.
const (
	NCCLTuner         = "nccl tuner"        // the name of the tuner plugin, or NoTuner
	NCCLAffinity      = "nccl cpu affinity" // "56 CPUs per GPU", or the text of NCCLSharedCPUs
	NCCLSharedCPUs    = "nccl shared cpus"  // "4 GPUs share 1 CPU"; absent unless GPUs have too few
	NCCLNodes         = "nccl nodes"        // nNodes of the communicator, which counts an NVLink domain as one node
	NCCLMNNVL         = "nccl mnnvl"        // "1" if the communicator may use NVLink between nodes, or "0"
	NCCLPorts         = "nccl rdma ports"   // how many NCCL found on a node
	NCCLNetwork       = "nccl network"      // "IB", "Socket" or the name of a plugin
	CUDADriver        = "nccl cuda driver"  // the version code of the driver, such as "12040"
	LibfabricProvider = "libfabric provider"
	LibfabricErrors   = "libfabric errors"
)

// NoTuner is the value of NCCLTuner if NCCL found no plugin.
const NoTuner = "none"

// Keys of Result.Effective for the hosts on which NCCL took a slower path than on others. Each value is a host list.
const (
	HostsOnSockets        = "nccl hosts on sockets"
	HostsWithoutGPUDirect = "nccl hosts without gpudirect"
	HostsOnSharedMemory   = "nccl hosts on shared memory"
	HostsWithFewerPorts   = "nccl hosts with fewer ports"
)

// Keys of Result.Effective if the hosts of a job used different networks of NCCL, such as a plugin and NCCL's own.
const (
	HostsOnOtherNetwork = "nccl hosts on another network" // a host list
	NetworksOfHosts     = "nccl networks of hosts"        // "IB, but IBext on gpu[1-3]"
)

// UnusedPeerAccess is a key of Result.Effective if NCCL used host memory on a node whose GPUs all have peer access.
const UnusedPeerAccess = "unused peer access"

// ImportedGPU is the key of Result.Config in which an imported result has the GPU model.
const ImportedGPU = "gpu"

// ImportedNCCLVersion is the key of Result.Config in which an imported result has NCCL's version, if its log prints that.
const ImportedNCCLVersion = "nccl_version"

// GPUModelName returns the model of the GPUs, or "" if it is unknown.
func (r *Result) GPUModelName() string {
	model := cmp.Or(r.Effective[GPUModel], r.Config[ImportedGPU])
	if model == "NVIDIA Graphics Device" { // a driver's name for any new model
		return ""
	}
	return model
}
