package rdma

import "io"

// GPUMemory is an allocation on a GPU. It owns its registrations, and closes them before it is freed: a key keeps
// the old pages, while the driver gives their addresses to the next allocation.
type GPUMemory interface {
	Address() uint64
	Size() int64
	// PrepareRDMA is called before each registration.
	PrepareRDMA() error
	// Export returns a dma-buf, which the caller closes, and the memory's offset in it.
	// overPCIe maps it through PCIe although NVLink-C2C attaches the GPU.
	Export(overPCIe bool) (fd int, offset uint64, err error)
	Own(registration io.Closer)
}
