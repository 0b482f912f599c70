package simcluster

import (
	"strconv"
	"strings"

	"busbw/reports/record"
)

// A Communicator is what the log of a simulated NCCL depends on. worker/nccl/realtest compares that log with the real one.
type Communicator struct {
	Ranks, Domains int
	MNNVL          bool
	Network        string
	Multicast      bool // its last collective ran on NVLS or NVLSTree
	PeerChannels   bool // some collective ran on another algorithm
}

// Log returns NCCL's log as a runner reports it.
func (c Communicator) Log() map[string]string {
	log := map[string]string{"nccl network": c.Network, record.NCCLNodes: strconv.Itoa(c.Domains), record.NCCLMNNVL: "0"}
	peer := "P2P/CUMEM × 32"
	if c.MNNVL { // also within a node (src/transport/p2p.cc)
		log[record.NCCLMNNVL], peer = "1", "P2P/MNNVL × 32"
	}
	var channels []string
	switch {
	case c.Domains > 1 && c.Network == Sockets:
		channels = append(channels, "NET/Socket/0 × 4")
	case c.Domains > 1:
		channels = append(channels, "NET/"+c.Network+"/0/GDRDMA × 4")
	}
	if c.PeerChannels && c.Ranks > c.Domains {
		channels = append(channels, peer)
	}
	if len(channels) > 0 {
		log[record.NCCLTransports] = strings.Join(channels, ", ")
	}
	switch {
	case c.Multicast && c.Domains > 1:
		log[record.NCCLAlgorithm] = "NVLSTree"
	case c.Multicast:
		log[record.NCCLAlgorithm] = "NVLS"
	}
	return log
}
