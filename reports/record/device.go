package record

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
)

// Device identifies a part of a node, as far as it is known.
type Device struct {
	Name string `json:"name,omitempty"` // "mlx5_2", "GPU 3"
	Port int    `json:"port,omitempty"` // of an RDMA device, from 1
	PCI  string `json:"pci,omitempty"`  // "0000:3b:00.0"; the kernel log omits the function

	Class DeviceClass `json:"class,omitempty"` // set for all devices of a class, which have no name
}

// DeviceClass is a kind of device.
type DeviceClass string

// The classes.
const (
	NICs DeviceClass = "nic"
	GPUs DeviceClass = "gpu"
)

// GPUDevice returns the Device of a GPU.
func GPUDevice(index int, pci string) Device {
	return Device{Name: fmt.Sprint("GPU ", index), PCI: pci}
}

// PortDevice returns the Device of a port that is named as in NCCL_IB_HCA: "mlx5_2:1".
func PortDevice(name string) Device {
	device, port, _ := strings.Cut(name, ":")
	number, _ := strconv.Atoi(port)
	return Device{Name: device, Port: number}
}

// String returns "mlx5_2:1", "GPU 3", or else the address.
func (d Device) String() string {
	if d.Port > 0 {
		return fmt.Sprintf("%s:%d", d.Name, d.Port)
	}
	return cmp.Or(d.Name, d.PCI)
}

// Card returns the PCI address without its function, which is equal for the devices in one slot, or "".
func (d Device) Card() string {
	card, _, _ := strings.Cut(strings.ToLower(d.PCI), ".")
	return card
}

// Keys of Result.Config in a GPUToGPU result.
const (
	SourceGPU      = "source gpu"
	DestinationGPU = "destination gpu"
	NVLinkClass    = "nvlink class" // equal for NVLink paths that should perform alike; absent for PCIe
)
