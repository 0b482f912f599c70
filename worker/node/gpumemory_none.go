//go:build !linux || !cgo

package node

import (
	"errors"

	"busbw/rdma"
)

var errNoGPU = errors.New("this busbw was built without cgo")

// GPUMemory always fails in a build without cgo.
func GPUMemory(int, int64) (rdma.GPUMemory, func() error, error) { return nil, nil, errNoGPU }

// RegisterGPU always fails in a build without cgo.
func RegisterGPU(*rdma.Device, int, int64) (*rdma.Region, func() error, error) {
	return nil, nil, errNoGPU
}
