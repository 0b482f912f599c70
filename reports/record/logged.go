package record

// Keys of Result.Effective for what NCCL's log shows about a job's surroundings. Each is absent if the log does not.
const (
	NCCLTuner         = "nccl tuner"        // the name of the tuner plugin, or NoTuner
	NCCLAffinity      = "nccl cpu affinity" // "56 CPUs per GPU", or the text of NCCLSharedCPUs
	NCCLSharedCPUs    = "nccl shared cpus"  // "4 GPUs share 1 CPU"; absent unless GPUs have too few
	NCCLNodes         = "nccl nodes"        // nNodes of the communicator, which counts an NVLink domain as one node
	NCCLMNNVL         = "nccl mnnvl"        // "1" if the communicator may use NVLink between nodes, or "0"
	LibfabricProvider = "libfabric provider"
	LibfabricErrors   = "libfabric errors"
)

// NoTuner is the value of NCCLTuner if NCCL found no plugin.
const NoTuner = "none"
