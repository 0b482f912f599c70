// Package findingid lists the id of every finding that busbw reports.
//
// Ids appear in JSON, JUnit and Prometheus output, so a released id never changes. To add one, declare its constant,
// add a row to All, and regenerate the table in docs/checks.md with "go test ./reports/findingid -update".
//
// The constants are untyped because reports.Finding.ID is a string.
package findingid

// RDMA ports and the fabric.
const (
	RDMAPortState    = "rdma-port-state"
	RDMAPortRate     = "rdma-port-rate"
	RDMAMTU          = "rdma-mtu"
	RDMAPKey         = "rdma-pkey"
	RDMAPKeyIndex    = "rdma-pkey-index"
	RDMAGID          = "rdma-gid"
	RDMAGIDIndex     = "rdma-gid-index"
	RDMAGIDEqual     = "rdma-gid-equal"
	RDMACounters     = "rdma-counters"
	RDMAModule       = "rdma-module"
	RDMAInterface    = "rdma-interface"
	RDMADevice       = "rdma-device"
	RDMALibrary      = "rdma-library"
	RDMAConnect      = "rdma-connect"
	RDMAEvent        = "rdma-event"
	NetdevMTU        = "netdev-mtu"
	NICTemperature   = "nic-temperature"
	SubnetManager    = "subnet-manager"
	FabricLink       = "fabric-link"
	FabricRate       = "fabric-rate"
	FabricSharedPort = "fabric-shared-port"
	FabricDiagnostic = "fabric-diagnostic"
	Cabling          = "cabling"
)

// PCIe.
const (
	PCIeLink       = "pcie-link"
	PCIeACS        = "pcie-acs"
	PCIeTransfers  = "pcie-transfers"
	PCIeAER        = "pcie-aer"
	PCIeIOMMU      = "pcie-iommu"
	PCIeShared     = "pcie-shared"
	GPUNICDistance = "gpu-nic-distance"
	Topology       = "topology"
	TopologyFile   = "topology-file"
)

// GPUs.
const (
	GPUCount        = "gpu-count"
	GPUDriver       = "gpu-driver"
	GPUNVLink       = "gpu-nvlink"
	GPUNVLinkErrors = "gpu-nvlink-errors"
	GPUXGMI         = "gpu-xgmi"
	GPUFabric       = "gpu-fabric"
	GPUPeerAccess   = "gpu-peer-access"
	GPUMemory       = "gpu-memory"
	GPUThrottle     = "gpu-throttle"
	GPUClocks       = "gpu-clocks"
	GPUPower        = "gpu-power"
	GPUTemperature  = "gpu-temperature"
	GPUMIG          = "gpu-mig"
	GPUPersistence  = "gpu-persistence"
	GPUProcesses    = "gpu-processes"
	GPUPCIeReplays  = "gpu-pcie-replays"
	GPURecovery     = "gpu-recovery"
	GPUXid          = "gpu-xid"
	GPUSXid         = "gpu-sxid"
	GPUDiag         = "gpu-diag"
	GPUDirect       = "gpudirect"
)

// The host.
const (
	Memlock         = "memlock"
	MemlockRegister = "memlock-register"
	Shm             = "shm"
	OpenFiles       = "open-files"
	Governor        = "governor"
	NUMA            = "numa"
	ClockSource     = "clocksource"
	HugePages       = "hugepages"
	HostName        = "host-name"
	Interface       = "interface"
	Routes          = "routes"
	HealthCheck     = "health-check"
)

// The kernel log.
const (
	KernelLog           = "kernel-log"
	KernelModule        = "kernel-module"
	KernelNoCable       = "kernel-no-cable"
	KernelLink          = "kernel-link"
	KernelDeviceStuck   = "kernel-device-stuck"
	KernelDeviceTimeout = "kernel-device-timeout"
	KernelPCIePower     = "kernel-pcie-power"
	KernelPCIeBandwidth = "kernel-pcie-bandwidth"
	KernelAER           = "kernel-aer"
	KernelAERCorrected  = "kernel-aer-corrected"
	KernelIOMMU         = "kernel-iommu"
	IOMMU               = "iommu"
	KernelPeerMemory    = "kernel-peer-memory"
	KernelMemory        = "kernel-memory"
	KernelMCE           = "kernel-mce"
	KernelHung          = "kernel-hung"
	KernelOOM           = "kernel-oom"
)

// NCCL's settings and logs, and the logs of jobs.
const (
	NCCLConf           = "nccl-conf"
	NCCLSetting        = "nccl-setting"
	NCCLEnv            = "nccl-env"
	NCCLNetwork        = "nccl-network"
	NCCLGDR            = "nccl-gdr"
	NCCLPath           = "nccl-path"
	NCCLNVLS           = "nccl-nvls"
	NCCLAffinity       = "nccl-affinity"
	NCCLTuner          = "nccl-tuner"
	Libfabric          = "libfabric"
	NCCLDiag           = "nccl-diag"
	NCCLWarn           = "nccl-warn"
	NCCLMessage        = "nccl-message"
	SoftwareVersion    = "software-version"
	LaunchSSH          = "launch-ssh"
	LaunchSlots        = "launch-slots"
	LaunchProgram      = "launch-program"
	RendezvousPort     = "rendezvous-port"
	RendezvousLoopback = "rendezvous-loopback"
	PeerUnreachable    = "peer-unreachable"
	PeerLost           = "peer-lost"
	GPUShared          = "gpu-shared"
	RankMemory         = "rank-memory"
	Hang               = "hang"
	TestFailure        = "test-failure"
	SeparateWorlds     = "separate-worlds"
	SlowDevice         = "slow-device"
	Output             = "output"
	Benchmark          = "benchmark"
)

// Comparisons between nodes.
const (
	NodeMissing   = "node-missing"
	NodeAnswer    = "node-answer"
	NodesEqual    = "nodes-equal"
	NodesDistinct = "nodes-distinct"
	ClockOffset   = "clock-offset"
	Settings      = "settings"
)

// Measurements and acceptance.
const (
	Member           = "member"
	Hardware         = "hardware"
	Launch           = "launch"
	NICLoopback      = "nic-loopback"
	GPUCopy          = "gpu-copy"
	GPUPeerCopy      = "gpu-peer-copy"
	Pairs            = "pairs"
	Oversubscription = "oversubscription"
	LineRate         = "line-rate"
	NodeSpeed        = "node-speed"
	BlockSpeed       = "block-speed"
	Collective       = "collective"
	NCCL             = "nccl"
	Data             = "data"
	Limit            = "limit"
	Soak             = "soak"
	GPUCompute       = "gpu-compute"
	GPUCorruption    = "gpu-corruption"
	Acceptance       = "acceptance"
)

// Entry describes one finding id.
type Entry struct {
	ID      string
	Meaning string // one line of Markdown
}

// All returns every finding id, in the order of the manual's table.
func All() []Entry {
	return []Entry{
		{RDMAPortState, "state of each RDMA port, and why it is not active: cable, module, peer, subnet manager or virtual function"},
		{RDMAPortRate, "rate and lanes of a port, against the expected rate, the other ports and the NIC's type"},
		{RDMAMTU, "active MTU of a port, and the bandwidth that its headers cost"},
		{RDMAPKey, "partition table: a full-member P_Key at index 0"},
		{RDMAPKeyIndex, "a test used a different P_Key index than NCCL will"},
		{RDMAGID, "GID table of a RoCE port: the entry in use, its RoCE version, and whether it is routable"},
		{RDMAGIDIndex, "a configured GID index, against the port's best entry"},
		{RDMAGIDEqual, "whether the best GID has the same index on all ports"},
		{RDMACounters, "port error counters that rose between two readings, or are saturated"},
		{RDMAModule, "cable or optical module: state, light levels, temperature and bit error rate"},
		{RDMAInterface, "state of the network interface of an RDMA port"},
		{RDMADevice, "a tool or NCCL found no RDMA device, or could not read one"},
		{RDMALibrary, "libibverbs or a provider library is missing"},
		{RDMAConnect, "a queue pair could not connect to its peer"},
		{RDMAEvent, "an asynchronous event of an RDMA port in a job's log"},
		{NetdevMTU, "MTU of the network interfaces"},
		{NICTemperature, "temperature of NICs and their modules"},
		{SubnetManager, "whether a subnet manager answers"},
		{FabricLink, "a link of the switch fabric that is missing, down or slow"},
		{FabricDiagnostic, "an error or warning of ibdiagnet that is not about a link or a rising counter"},
		{FabricRate, "link rate of the hosts on the fabric"},
		{FabricSharedPort, "several RDMA devices that share one physical port"},
		{Cabling, "cables that are in the wrong switch port, or differ from an earlier map"},

		{PCIeLink, "speed and width of each PCIe link from a NIC or GPU to the root, against what both ends support"},
		{PCIeACS, "ACS bits that redirect peer-to-peer traffic, on bridges above NICs and GPUs"},
		{PCIeTransfers, "maximum payload size, read request size and relaxed ordering of NICs and GPUs"},
		{PCIeAER, "PCIe errors (AER) since boot"},
		{PCIeIOMMU, "whether the IOMMU translates addresses for NICs and GPUs"},
		{PCIeShared, "NICs and GPUs that share an upstream link, and whether it limits them"},
		{GPUNICDistance, "the nearest NIC of each GPU, and its PCIe distance"},
		{Topology, "an irregularity in the matrix of `nvidia-smi topo`"},
		{TopologyFile, "NCCL could not read PCIe link attributes, as is usual in a virtual machine"},

		{GPUCount, "number and model of the GPUs"},
		{GPUDriver, "the GPU driver did not start, cannot read a GPU, or does not match its libraries"},
		{GPUNVLink, "active NVLinks against the number that the model has, and their rate"},
		{GPUNVLinkErrors, "NVLink error counters"},
		{GPUXGMI, "xGMI links between AMD GPUs"},
		{GPUFabric, "registration with the NVSwitch fabric (Fabric Manager), its health, and IMEX channels"},
		{GPUPeerAccess, "peer access between GPUs, from `nvidia-smi topo -p2p`"},
		{GPUMemory, "ECC mode and errors, remapped rows and retired pages"},
		{GPUThrottle, "reasons for which a GPU's clocks are throttled"},
		{GPUClocks, "clock of a busy GPU, against its maximum"},
		{GPUPower, "power limit of a GPU, against its default"},
		{GPUTemperature, "temperature of a GPU"},
		{GPUMIG, "a GPU in MIG mode"},
		{GPUPersistence, "persistence mode of a GPU"},
		{GPUProcesses, "other processes that use a GPU"},
		{GPUPCIeReplays, "PCIe replay counter of a GPU"},
		{GPURecovery, "the driver requests a GPU reset or a reboot"},
		{GPUXid, "Xid errors in the kernel log"},
		{GPUSXid, "NVSwitch (SXid) errors in the kernel log"},
		{GPUDiag, "results of DCGM's diagnostics and health checks"},
		{GPUDirect, "GPUDirect RDMA, proved by registering GPU memory with each NIC where possible"},

		{Memlock, "locked-memory limit, which ranks inherit"},
		{MemlockRegister, "whether host memory can be registered with each RDMA port"},
		{Shm, "size and free space of /dev/shm"},
		{OpenFiles, "a job reached the limit on open files"},
		{Governor, "CPU frequency governor"},
		{NUMA, "NUMA node of each NIC, and whether its interrupts are served there"},
		{ClockSource, "the kernel's clock source, which times the measurements"},
		{HugePages, "reserved huge pages"},
		{HostName, "whether the host name resolves to a loopback address"},
		{Interface, "the network interface and address that a job announces to its peers"},
		{Routes, "networks that are reachable over two interfaces, so that the kernel's choice is arbitrary"},
		{HealthCheck, "results of a node health check script"},

		{KernelLog, "a kernel log with no known error, or with an unrecognized driver message"},
		{KernelModule, "a cable or module that is unplugged, faulty or hot"},
		{KernelNoCable, "a port had no cable when its driver started"},
		{KernelLink, "the link of a network interface went down"},
		{KernelDeviceStuck, "a NIC's firmware stopped or did not start"},
		{KernelDeviceTimeout, "a NIC's firmware command timed out"},
		{KernelPCIePower, "a PCIe slot supplies too little power"},
		{KernelPCIeBandwidth, "a driver reports less PCIe bandwidth than its device can use"},
		{KernelAER, "an uncorrected PCIe error"},
		{KernelAERCorrected, "corrected PCIe errors"},
		{KernelIOMMU, "the IOMMU blocked a device's access"},
		{IOMMU, "the kernel booted with the IOMMU in translated mode"},
		{KernelPeerMemory, "the peer memory module used GPU memory that was already freed"},
		{KernelMemory, "errors in host memory (EDAC)"},
		{KernelMCE, "a machine check exception"},
		{KernelHung, "a hung task or a soft lockup"},
		{KernelOOM, "the out-of-memory killer ended a process"},

		{NCCLConf, "NCCL settings in configuration files, which apply to every job that does not override them"},
		{NCCLSetting, "a setting in saved output that slows NCCL down"},
		{NCCLEnv, "a setting in an imported log that slows NCCL down"},
		{NCCLNetwork, "NCCL used sockets instead of RDMA, on some ranks or on all"},
		{NCCLGDR, "NCCL disabled GPUDirect RDMA"},
		{NCCLPath, "NCCL used host memory instead of peer access between the GPUs of a node"},
		{NCCLNVLS, "NCCL has no NVLink SHARP (NVLS) channels"},
		{NCCLAffinity, "the threads of several GPUs are bound to one core, or to fewer CPUs than there are GPUs"},
		{NCCLTuner, "a tuner plugin was in use, or the requested one was not loaded"},
		{Libfabric, "NCCL's libfabric plugin did not start, cannot register memory, or takes a slow path"},
		{NCCLDiag, "results of NCCL's own diagnostics"},
		{NCCLWarn, "a warning of NCCL in an imported log"},
		{NCCLMessage, "an unrecognized warning of NCCL in saved output"},
		{SoftwareVersion, "mismatched versions of NCCL, CUDA or the driver"},
		{LaunchSSH, "the launcher's ssh connection was refused"},
		{LaunchSlots, "the launcher has fewer slots than ranks"},
		{LaunchProgram, "the program or one of its libraries is missing on a node"},
		{RendezvousPort, "the rendezvous port is already in use"},
		{RendezvousLoopback, "a rank announced a loopback address to other nodes"},
		{PeerUnreachable, "a connection to a peer failed, over a socket or EFA"},
		{PeerLost, "a peer stopped responding during a job"},
		{GPUShared, "two ranks use the same GPU"},
		{RankMemory, "a rank ran out of GPU memory"},
		{Hang, "a collective timed out"},
		{TestFailure, "an imported benchmark failed"},
		{SeparateWorlds, "the processes of an imported benchmark ran separately, not as one communicator"},
		{SlowDevice, "a device in imported perftest results is slower than the others"},
		{Output, "saved output that is truncated, repeated or not recognized"},
		{Benchmark, "saved output has a benchmark's results, which only busbw import judges"},

		{NodeMissing, "fewer workers joined than expected"},
		{NodeAnswer, "a worker did not respond"},
		{NodesEqual, "versions and settings that should be equal on all nodes"},
		{NodesDistinct, "host names and machine ids, which should be unique"},
		{ClockOffset, "a node's clock, against the coordinator's"},
		{Settings, "a saved table of trials: the effect of each setting, and trials that are invalid"},

		{Member, "an expected node is not a member of the cluster"},
		{Hardware, "GPUs, NVLinks and ports of a node, against the profile"},
		{Launch, "a node caused a launch to fail"},
		{NICLoopback, "loopback bandwidth of each RDMA port"},
		{GPUCopy, "copy bandwidth between the host and each GPU"},
		{GPUPeerCopy, "copy bandwidth between the GPUs of a node"},
		{Pairs, "bandwidth between pairs of nodes: a slow node, NIC, path or leaf switch"},
		{Oversubscription, "pairs are fast alone and slow together: the groups that share an uplink, its capacity and the ratio"},
		{LineRate, "the typical pair against the line rate of its ports, if there is no limit"},
		{NodeSpeed, "a collective within one node, against the other nodes"},
		{BlockSpeed, "a collective within a block of nodes, against the other blocks"},
		{Collective, "a collective could not be measured"},
		{NCCL, "the collectives could not be run on NCCL"},
		{Data, "validation of a collective's result failed"},
		{Limit, "a measurement, against a limit of the profile"},
		{Soak, "bandwidth and errors under sustained load"},
		{GPUCompute, "compute rate of each GPU in the soak, against the GPUs of its model"},
		{GPUCorruption, "wrong results of each GPU in the soak (silent data corruption)"},
		{Acceptance, "the verdict on a node or on all nodes, in JUnit output"},
	}
}
