package ncclpath

import (
	"slices"
	"strings"
)

// Network is the name of one of NCCL's networks, or of a plugin. Links have only its first word.
type Network string

// NCCL's own networks.
const (
	IB     Network = "IB"
	Socket Network = "Socket"
)

func (n Network) word() string { return strings.ToLower(firstWord(string(n))) }

// IsVerbs reports whether the network uses the RDMA ports that NCCL_IB_HCA selects. HPC-X's plugin does, which calls itself
// "IBext_v8" or "NCCL RDMA Plugin v9" (nccl-rdma-sharp-plugins, src/p2p_plugin.c).
func (n Network) IsVerbs() bool {
	word := n.word()
	return word == "ib" || strings.HasPrefix(word, "ibext") || word == "nccl"
}

// isOnSockets reports whether the network sends over the kernel's sockets. For aws-ofi-nccl, that depends on libfabric's
// provider, such as "tcp;ofi_rxm". Those of several nodes are joined by "/".
func (n Network) isOnSockets(providers string) bool {
	if word := n.word(); !slices.Contains([]string{"libfabric", "aws", "ofi"}, word) {
		return strings.Contains(word, "socket")
	}
	const maxLength = 1024 // this runs for each channel
	for provider := range strings.SplitSeq(providers[:min(len(providers), maxLength)], "/") {
		if core, _, _ := strings.Cut(provider, ";"); core == "tcp" || core == "udp" || core == "sockets" {
			return true
		}
	}
	return false
}
