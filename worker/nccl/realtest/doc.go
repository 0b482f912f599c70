// Package realtest runs the unchanged program on real releases of NCCL, without a GPU (make test-nccl). NCCL
// initializes, searches the topology, connects, chooses and enqueues. Its kernels do not run, so data and times mean
// nothing. testdata/runtime/runtime.h describes what is replaced.
package realtest
