package conclusion

import (
	"slices"
	"strings"

	"busbw/reports/record"
)

const (
	// MNNVLVariable is the variable that keeps NCCL from using NVLink between nodes if it is 0 (NCCL's src/init.cc).
	MNNVLVariable = "NCCL_MNNVL_ENABLE"

	// MNNVLTransport is NCCL's name for all channels between processes, once a communicator may use NVLink between nodes.
	// That includes the channels within a node (src/transport/p2p.cc).
	MNNVLTransport = "P2P/MNNVL"
)

// Channels says which kinds of channel between nodes NCCL has logged.
type Channels struct {
	NVLink  bool
	Network bool // of any network but sockets: NET/IB, or a plugin's, such as NET/IBext_v8 and NET/Libfabric
	Sockets bool
}

// ChannelsOf returns the channels in the effective settings of a result, or of one of its nodes.
func ChannelsOf(effective map[string]string) Channels {
	transports := effective[record.NCCLTransports]
	c := Channels{NVLink: strings.Contains(transports, MNNVLTransport)}
	for _, rest := range strings.Split(transports, "NET/")[1:] {
		name, _, _ := strings.Cut(rest, "/")
		if strings.Contains(name, "Socket") || isSocketProvider(effective[record.LibfabricProvider]) && isLibfabric(name) {
			c.Sockets = true
		} else {
			c.Network = true
		}
	}
	return c
}

// isLibfabric reports whether a network is that of aws-ofi-nccl: "Libfabric", "AWS Libfabric" or "OFI".
func isLibfabric(network string) bool {
	return slices.ContainsFunc([]string{"Libfabric", "AWS", "OFI"}, func(name string) bool { return strings.HasPrefix(network, name) })
}

// isSocketProvider reports whether a provider of libfabric, such as "tcp;ofi_rxm", sends over the kernel's sockets.
func isSocketProvider(provider string) bool {
	core, _, _ := strings.Cut(provider, ";")
	return slices.Contains([]string{"tcp", "udp", "sockets"}, core)
}

// OnlyNVLink reports whether NCCL has reached other nodes by NVLink alone.
func (c Channels) OnlyNVLink() bool { return c == Channels{NVLink: true} }

// OnlyNetwork reports whether NCCL has reached other nodes by their ports alone.
func (c Channels) OnlyNetwork() bool { return c == Channels{Network: true} }

// LeaveNVLink reports whether any channel is one of a network.
func (c Channels) LeaveNVLink() bool { return c.Network || c.Sockets }
