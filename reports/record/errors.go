package record

// Values of Result.ErrorKind. A second try is likely to repeat the first two.
const (
	ErrorHang     = "hang"     // the ranks did not finish in time, and none reported an error
	ErrorRefused  = "refused"  // the nodes cannot run this case as they are set up
	ErrorOccupied = "occupied" // the case would fit in a GPU's memory, were that free
	ErrorBusyCPU  = "busy_cpu" // the transfers worked, but the threads that time them were preempted too often
)

// An ErrorCause is what an error of NCCL is known to mean, and what to do about it.
type ErrorCause struct {
	What   string `json:"what"`
	Remedy string `json:"remedy"`
}

// IsKnown reports whether c is not the zero value.
func (c ErrorCause) IsKnown() bool { return c.What != "" }

// FirstErrorCause returns the first known cause of a failed result. It is zero if there is none.
func FirstErrorCause(results []Result) ErrorCause {
	for i := range results {
		if r := &results[i]; r.Error != "" && r.ErrorCause.IsKnown() {
			return r.ErrorCause
		}
	}
	return ErrorCause{}
}

// WasCPUBusy reports whether r lacks times only because of other load on the CPUs. It says nothing about the ports.
func (r *Result) WasCPUBusy() bool { return r.ErrorKind == ErrorBusyCPU }

// P2PDisableName is the variable that avoids the commonest hang within a node.
const P2PDisableName = "NCCL_P2P_DISABLE"

// P2PLevelName is the variable that sets the distance up to which GPUs use peer access.
const P2PLevelName = "NCCL_P2P_LEVEL"

// What to suspect if a collective hangs.
const (
	SuspectP2P     = "suspect the path between GPUs first: try 2 ranks with NCCL_P2P_DISABLE=1, or run busbw selftest"
	SuspectNetwork = "suspect the network first (NCCL_SOCKET_IFNAME, NCCL_IB_HCA, routes, firewall), then ACS on PCIe; try each node alone"
)

// MayHaveHungInP2P reports whether the case hung between the GPUs of one node, while peer access was allowed.
func (r *Result) MayHaveHungInP2P() bool {
	betweenGPUs := r.InGPU() && r.Ranks > 1 && r.NodesPerGroup() == 1
	return r.ErrorKind == ErrorHang && betweenGPUs && r.Config[P2PDisableName] != "1"
}
