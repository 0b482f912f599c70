//go:build !cgo

package node

import (
	"errors"
	"testing"

	"busbw/rdma"
	"busbw/worker/gpu"
	"busbw/worker/nccl"
	"busbw/worker/nvml"
)

// Without cgo, opening a library gives the error that tells its callers to do without it.
func TestStubsRefuse(t *testing.T) {
	if err := rdma.Available(); !errors.Is(err, rdma.ErrAbsent) {
		t.Errorf("libibverbs: %v", err)
	}
	if _, err := gpu.Open(); !errors.Is(err, gpu.ErrAbsent) {
		t.Errorf("CUDA: %v", err)
	}
	if _, err := nccl.Open(""); !errors.Is(err, nccl.ErrAbsent) {
		t.Errorf("NCCL: %v", err)
	}
	if _, err := nvml.Open(); !errors.Is(err, nvml.ErrNoCgo) {
		t.Errorf("NVML: %v", err)
	}
}
