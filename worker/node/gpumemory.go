package node

import (
	"errors"
	"fmt"

	"busbw/rdma"
	"busbw/worker/gpu"
)

// GPUMemory allocates memory on a GPU and returns it with a function that deregisters and frees it.
func GPUMemory(ordinal int, size int64) (mem rdma.GPUMemory, free func() error, err error) {
	g, err := gpu.OpenDevice(ordinal)
	if err != nil {
		return nil, nil, err
	}
	m, err := g.Alloc(size)
	if err != nil {
		return nil, nil, errors.Join(err, g.Close())
	}
	return m, func() error { return errors.Join(m.Free(), g.Close()) }, nil
}

// RegisterGPU allocates memory on a GPU and registers it with an RDMA device. The returned function releases both.
func RegisterGPU(d *rdma.Device, ordinal int, size int64) (*rdma.Region, func() error, error) {
	m, free, err := GPUMemory(ordinal, size)
	if err != nil {
		return nil, nil, err
	}
	region, err := d.RegisterGPU(m)
	if err != nil {
		return nil, nil, errors.Join(fmt.Errorf("GPU memory cannot be registered: %w", err), free())
	}
	return region, free, nil
}
