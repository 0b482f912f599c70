package launch

import (
	"net/netip"

	"busbw/coordinator/cluster"
)

// Bootstrap describes where a node's NCCL can open the sockets through which its ranks meet.
type Bootstrap struct {
	Chosen []cluster.DataAddr `json:"chosen,omitempty"`  // by NCCL, with the node's settings; the ranks meet through the first
	Worker cluster.DataAddr   `json:"worker,omitzero"`   // what NCCL would take on the worker's interface; zero if that is of no use
	IsSet  bool               `json:"is_set,omitempty"`  // NCCL finds NCCL_SOCKET_IFNAME in its environment or files
	OnRDMA bool               `json:"on_rdma,omitempty"` // the node has active RDMA ports, and no setting keeps NCCL from them
}

// A ConnectFault says that a socket of NCCL did not connect.
type ConnectFault struct {
	To netip.Addr `json:"to,omitzero"` // some releases of NCCL do not tell
}

// These commands try the addresses of NCCL's bootstrap. They send no data.
const (
	KindListen = "listen" // ListenBody → ListenReply
	KindDial   = "dial"   // DialBody → DialReply
)

// ListenBody names an address of the node.
type ListenBody struct {
	At cluster.DataAddr `json:"at"`
}

// ListenReply has the port on which the node listens until the launch ends.
type ListenReply struct {
	Port uint16 `json:"port,omitempty"` // 0 if it cannot
}

// MaxDials is the number of peers that a node tries. With two, one faulty node cannot make another look unreachable.
const MaxDials = 2

// DialBody names the listeners of at most MaxDials peers.
type DialBody struct {
	To []netip.AddrPort `json:"to"`
}

// DialReply lists those that accepted a connection.
type DialReply struct {
	Reached []netip.AddrPort `json:"reached,omitempty"`
}
