package naming

import "strings"

// Link layers of ports, as Linux names them (link_layer).
const (
	InfiniBand = "InfiniBand"
	Ethernet   = "Ethernet"
)

// Suffixes of the names of link tests, which begin with their verb: "write_bw".
const (
	Bandwidth = "_bw"
	Latency   = "_lat"
)

// IsPlaneDevice reports whether an RDMA device is the subnet management interface (SMI) of a multi-plane adapter, such as
// ConnectX-8 on XDR. It has a port for each plane and carries no data. Saved output identifies it only by its name, "smi0".
func IsPlaneDevice(device string) bool { return strings.HasPrefix(device, "smi") }

// UnknownLayer is the link layer that sysfs shows for a port that is neither InfiniBand nor Ethernet, such as EFA's.
const UnknownLayer = "Unknown"

// The link tests that pair tests use.
const (
	WriteBandwidth = "write" + Bandwidth
	WriteLatency   = "write" + Latency
)

// Methods of registering GPU memory.
const (
	DMABuf     = "dma-buf"
	PeerMemory = "peer memory" // through nvidia_peermem
	DataDirect = "data-direct" // as a dma-buf, with an adapter's data-direct interface
)
