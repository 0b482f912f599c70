// Package findingid lists the id of every finding that busbw reports.
//
// Ids appear in JSON, JUnit and Prometheus output, so a released id never changes. To add one, declare its constant,
// add a row with its Kind to All, and regenerate the table in docs/reference/checks.md with "go test ./reports/findingid -update".
//
// The constants are untyped because record.Finding.ID is a string.
//
// This package is not API. Other programs use package reports.
package findingid

// RDMA ports and the fabric.
const (
	HiddenDevices    = "hidden-devices"
	OtherPorts       = "other-ports"
	NICDriver        = "nic-driver"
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
	RequiredTest     = "required-test"
	Acceptance       = "acceptance"
)

// Entry describes one finding id.
type Entry struct {
	ID      string
	Kind    Kind
	Basis   Basis
	Meaning string // one line of Markdown
}

// All returns every finding id, in the order of the manual's table.
func All() []Entry {
	return []Entry{
		{HiddenDevices, Setup, Reported, "GPUs and NICs of other containers, jobs or virtual machines, which are not judged"},
		{OtherPorts, Setup, Reported, "RDMA ports that carry no data of collectives, which are neither judged nor tested"},
		{NICDriver, Node, Reported, "a NIC on the PCI bus that has no RDMA device"},
		{RDMAPortState, Fabric, Reported, "state of each RDMA port, and why it is not active: cable, module, peer or subnet manager"},
		{RDMAPortRate, Node, Counted, "rate and lanes of a port, against the expected rate, the other ports and the NIC's type"},
		{RDMAMTU, Setup, Reported, "active MTU of a port, and the bandwidth that its headers cost"},
		{RDMAPKey, Fabric, Reported, "partition table: a full-member P_Key at index 0"},
		{RDMAPKeyIndex, Setup, Reported, "a test used a different P_Key index than NCCL will"},
		{RDMAGID, Fabric, Reported, "GID table of a RoCE port: the entry in use, its RoCE version, and whether it is routable"},
		{RDMAGIDIndex, Fabric, Reported, "the GID index that NCCL uses, against the port's best entry"},
		{RDMAGIDEqual, Setup, Reported, "whether the best GID has the same index on all ports"},
		{RDMACounters, Fabric, Reported, "port error counters that rose, stand out or are saturated"},
		{RDMAModule, Node, Reported, "cable or optical module: state, light levels, temperature and bit error rate"},
		{RDMAInterface, Node, Reported, "state of the network interface of an RDMA port"},
		{RDMADevice, Setup, Reported, "a tool or NCCL found no RDMA device, or could not read one"},
		{RDMALibrary, Setup, Reported, "libibverbs or a provider library is missing"},
		{RDMAConnect, Fabric, Reported, "a queue pair could not connect to its peer"},
		{RDMAEvent, Fabric, Reported, "an asynchronous event of an RDMA port in a job's log"},
		{NetdevMTU, Setup, Reported, "MTU of the network interfaces"},
		{NICTemperature, Node, Reported, "temperature of NICs and their modules"},
		{SubnetManager, Fabric, Reported, "whether a subnet manager answers"},
		{FabricLink, Fabric, Reported, "a link of the switch fabric that is missing, down or slow"},
		{FabricDiagnostic, Fabric, Reported, "an error or warning of ibdiagnet that is not about a link or a rising counter"},
		{FabricRate, Fabric, Reported, "link rate of the hosts on the fabric"},
		{FabricSharedPort, Setup, Reported, "several RDMA devices that share one physical port"},
		{Cabling, Fabric, Reported, "cables that are in the wrong switch port, or differ from an earlier map"},

		{PCIeLink, Node, Reported, "speed and width of each PCIe link from a NIC or GPU to the root, against what both ends support"},
		{PCIeACS, Node, Reported, "ACS bits that redirect peer-to-peer traffic, on the bridges between GPUs and their data ports"},
		{PCIeTransfers, Node, Reported, "maximum payload size, read request size and relaxed ordering of NICs and GPUs"},
		{PCIeAER, Node, Reported, "PCIe error counters (AER)"},
		{PCIeIOMMU, Node, Reported, "whether the IOMMU translates addresses for NICs and GPUs"},
		{PCIeShared, Node, Reported, "NICs and GPUs that share an upstream link, and whether it limits them"},
		{GPUNICDistance, Node, Reported, "the nearest NIC of each GPU, and its PCIe distance"},
		{Topology, Node, Reported, "an irregularity in the matrix of `nvidia-smi topo`"},
		{TopologyFile, Setup, Reported, "NCCL could not read PCIe link attributes, as is usual in a virtual machine"},

		{GPUCount, Node, Counted, "number and model of the GPUs"},
		{GPUDriver, Node, Reported, "the GPU driver did not start, cannot read a GPU, or does not match its libraries"},
		{GPUNVLink, Node, Reported, "active NVLinks against the number that the model has, and their rate; n/a if MIG has disabled them"},
		{GPUNVLinkErrors, Node, Reported, "NVLink error counters"},
		{GPUXGMI, Node, Reported, "xGMI links between AMD GPUs"},
		{GPUFabric, Fabric, Reported, "registration with the NVSwitch fabric (Fabric Manager), its health, and IMEX channels"},
		{GPUPeerAccess, Node, Reported, "peer access between GPUs, from `nvidia-smi topo -p2p`"},
		{GPUMemory, Node, Reported, "ECC mode and errors, remapped rows and retired pages"},
		{GPUThrottle, Node, Reported, "reasons for which a GPU's clocks are throttled"},
		{GPUClocks, Node, Reported, "clock of a busy GPU, against its maximum"},
		{GPUPower, Node, Reported, "power limit of a GPU, against its default"},
		{GPUTemperature, Node, Reported, "temperature of a GPU"},
		{GPUMIG, Node, Reported, "a GPU in MIG mode"},
		{GPUPersistence, Setup, Reported, "persistence mode of a GPU"},
		{GPUProcesses, Setup, Reported, "other processes that use a GPU"},
		{GPUPCIeReplays, Node, Reported, "PCIe replay counter of a GPU"},
		{GPURecovery, Node, Reported, "the driver requests a GPU reset or a reboot"},
		{GPUXid, Node, Reported, "Xid errors in the kernel log"},
		{GPUSXid, Node, Reported, "NVSwitch (SXid) errors in the kernel log"},
		{GPUDiag, Node, Reported, "results of DCGM's diagnostics and health checks"},
		{GPUDirect, Node, Measured, "GPUDirect RDMA, proved by registering GPU memory with each NIC where possible"},

		{Memlock, Setup, Reported, "locked-memory limit, which ranks inherit"},
		{MemlockRegister, Setup, Reported, "whether host memory can be registered with each RDMA port"},
		{Shm, Setup, Reported, "size and free space of /dev/shm"},
		{OpenFiles, Setup, Reported, "a job reached the limit on open files"},
		{Governor, Setup, Reported, "CPU frequency governor"},
		{NUMA, Setup, Reported, "NUMA node of each NIC, and whether its interrupts are served there"},
		{ClockSource, Setup, Reported, "the kernel's clock source, which times the measurements"},
		{HugePages, Setup, Reported, "reserved huge pages"},
		{HostName, Setup, Reported, "whether the host name resolves to a loopback address"},
		{Interface, Setup, Reported, "the network interface and address that a job announces to its peers"},
		{Routes, Setup, Reported, "networks that are reachable over two interfaces, so that the kernel's choice is arbitrary"},
		{HealthCheck, Node, Reported, "results of a node health check script"},

		{KernelLog, Node, Circumstantial, "a kernel log with no known error, or with an unrecognized driver message"},
		{KernelModule, Node, Circumstantial, "a cable or module that is unplugged, faulty or hot"},
		{KernelNoCable, Node, Circumstantial, "a port had no cable when its driver started"},
		{KernelLink, Node, Circumstantial, "the link of a network interface went down"},
		{KernelDeviceStuck, Node, Reported, "a NIC's firmware stopped or did not start"},
		{KernelDeviceTimeout, Node, Reported, "a NIC's firmware command timed out"},
		{KernelPCIePower, Node, Reported, "a PCIe slot supplies too little power"},
		{KernelPCIeBandwidth, Node, Reported, "a driver reports less PCIe bandwidth than its device can use"},
		{KernelAER, Node, Reported, "an uncorrected PCIe error"},
		{KernelAERCorrected, Node, Reported, "corrected PCIe errors"},
		{KernelIOMMU, Node, Reported, "the IOMMU blocked a device's access"},
		{IOMMU, Node, Reported, "the kernel booted with the IOMMU in translated mode"},
		{KernelPeerMemory, Node, Circumstantial, "the peer memory module used GPU memory that was already freed"},
		{KernelMemory, Node, Reported, "errors in host memory (EDAC)"},
		{KernelMCE, Node, Reported, "a machine check exception"},
		{KernelHung, Node, Circumstantial, "a hung task or a soft lockup"},
		{KernelOOM, Node, Circumstantial, "the out-of-memory killer ended a process"},

		{NCCLConf, Setup, Reported, "NCCL settings in configuration files, which apply to every job that does not override them"},
		{NCCLSetting, Setup, Reported, "a setting in saved output that slows NCCL down"},
		{NCCLEnv, Setup, Reported, "a setting in an imported log that slows NCCL down"},
		{NCCLNetwork, Setup, Reported, "NCCL used sockets instead of RDMA, on some ranks or on all"},
		{NCCLGDR, Setup, Reported, "NCCL disabled GPUDirect RDMA"},
		{NCCLPath, Setup, Reported, "NCCL used host memory instead of peer access between the GPUs of a node"},
		{NCCLNVLS, Setup, Reported, "NCCL has no NVLink SHARP (NVLS) channels"},
		{NCCLAffinity, Setup, Reported, "the threads of several GPUs are bound to one core, or to fewer CPUs than there are GPUs"},
		{NCCLTuner, Setup, Reported, "a tuner plugin was in use, or the requested one was not loaded"},
		{Libfabric, Setup, Reported, "NCCL's libfabric plugin did not start, cannot register memory, or takes a slow path"},
		{NCCLDiag, Node, Reported, "results of NCCL's own diagnostics"},
		{NCCLWarn, Node, Circumstantial, "a warning of NCCL in an imported log"},
		{NCCLMessage, Node, Circumstantial, "an unrecognized warning of NCCL in saved output"},
		{SoftwareVersion, Setup, Reported, "mismatched versions of NCCL, CUDA or the driver"},
		{LaunchSSH, Setup, Reported, "the launcher's ssh connection was refused"},
		{LaunchSlots, Setup, Reported, "the launcher has fewer slots than ranks"},
		{LaunchProgram, Setup, Reported, "the program or one of its libraries is missing on a node"},
		{RendezvousPort, Setup, Reported, "the rendezvous port is already in use"},
		{RendezvousLoopback, Setup, Reported, "a rank announced a loopback address to other nodes"},
		{PeerUnreachable, Fabric, Circumstantial, "a connection to a peer failed, over a socket or EFA"},
		{PeerLost, Fabric, Circumstantial, "a peer stopped responding during a job"},
		{GPUShared, Setup, Reported, "two ranks use the same GPU"},
		{RankMemory, Setup, Reported, "a rank ran out of GPU memory"},
		{Hang, Fabric, Circumstantial, "a collective timed out"},
		{TestFailure, Node, Circumstantial, "an imported benchmark failed"},
		{SeparateWorlds, Setup, Reported, "the processes of an imported benchmark ran separately, not as one communicator"},
		{SlowDevice, Node, Measured, "a device in imported perftest results is slower than the others"},
		{Output, Setup, Reported, "saved output that is truncated, repeated or not recognized"},
		{Benchmark, Setup, Reported, "saved output has a benchmark's results, which only busbw import judges"},

		{NodeMissing, Setup, Reported, "fewer workers joined than expected"},
		{NodeAnswer, Setup, Reported, "a worker did not respond"},
		{NodesEqual, Node, Circumstantial, "versions and settings that should be equal on all nodes"},
		{NodesDistinct, Setup, Reported, "host names and machine ids, which should be unique"},
		{ClockOffset, Setup, Reported, "a node's clock, against the coordinator's"},
		{Settings, Setup, Reported, "a saved table of trials: the effect of each setting, and trials that are invalid"},

		{Member, Setup, Reported, "an expected node is not a member of the cluster"},
		{Hardware, Node, Counted, "GPUs, NVLinks and ports of a node, against the profile"},
		{Launch, Node, Circumstantial, "a node caused a launch to fail"},
		{NICLoopback, Node, Measured, "loopback bandwidth of each RDMA port"},
		{GPUCopy, Node, Measured, "copy bandwidth between the host and each GPU"},
		{GPUPeerCopy, Node, Measured, "copy bandwidth between the GPUs of a node"},
		{Pairs, Node, Measured, "bandwidth between pairs of nodes: a slow node, NIC, path or leaf switch"},
		{Oversubscription, Fabric, Measured, "pairs are fast alone and slow together: the groups that share an uplink, and its capacity"},
		{LineRate, Fabric, Measured, "the typical pair against the line rate of its ports, if there is no limit"},
		{NodeSpeed, Node, Measured, "a collective within one node, against the other nodes"},
		{BlockSpeed, Node, Measured, "a collective within a block of nodes, against the other blocks"},
		{Collective, Busbw, Reported, "a collective could not be measured"},
		{NCCL, Node, Measured, "the collectives could not be run on NCCL"},
		{Data, Node, Reported, "validation of a collective's result failed"},
		{Limit, Node, Measured, "a measurement, against a limit of the profile"},
		{Soak, Node, Measured, "bandwidth and errors under sustained load"},
		{GPUCompute, Node, Measured, "compute rate of each GPU in the soak, against the GPUs of its model"},
		{GPUCorruption, Node, Reported, "wrong results of each GPU in the soak (silent data corruption)"},
		{RequiredTest, Setup, Reported, "a test that a node needs to pass did not run on it"},
		{Acceptance, Busbw, Reported, "the verdict on a node or on all nodes, in JUnit output"},
	}
}
