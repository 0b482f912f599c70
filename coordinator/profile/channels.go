package profile

// SocketsRemedy is the remedy if NCCL uses sockets on nodes whose RDMA ports work.
const SocketsRemedy = "find out why NCCL does not use the RDMA ports: check NCCL_NET, NCCL_IB_DISABLE and NCCL_IB_HCA, " +
	"libibverbs, and the network plugin (on EFA, aws-ofi-nccl and FI_PROVIDER)"

// MNNVLRemedy is the remedy if NCCL uses the network between nodes of one NVLink domain.
const MNNVLRemedy = "check that nvidia-imex runs on every tray, that each rank sees an IMEX channel, and that NCCL_MNNVL_ENABLE is not 0"
