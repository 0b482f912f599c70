// Package realtest runs the unchanged program on real releases of NCCL, without a GPU (make test-nccl). NCCL
// initializes, searches the topology, connects, chooses and enqueues. Its kernels do not run, so data and times mean
// nothing. testdata/runtime/runtime.h describes what is replaced.
//
// Data moves, and is validated, only in the copy-engine all_gather and alltoall of one node. The InfiniBand transport runs up to
// connected queue pairs (make test-nccl-platforms). The tests do not cover CollNet, RCCL, arm64, a full NVL72 rack, a vendor's tuner,
// or the log lines of port events, failed work requests and lost peers.
package realtest
