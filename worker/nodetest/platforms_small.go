package nodetest

import (
	"fmt"
	"path"
	"slices"
)

// SmallPlatforms returns the machines on which people first try busbw. Their addresses, CPUs and clocks are made up.
func SmallPlatforms() []*Platform {
	return []*Platform{laptop(), wslLaptop(), workstation(), rentedContainer(), labServer(), ethernetNode(1), ethernetNode(2)}
}

// Older NICs, on PCIe 3 x8. Firmware and boards are made up.
var (
	eth25 = Card{"MT4117", "14.32.1010", "MT_2420110034", 0x1015, "25 Gb/sec (1X EDR)", true, 3, 8}
	eth40 = Card{"MT4115", "12.28.2006", "MT_2130110027", 0x1013, "40 Gb/sec (4X QDR)", true, 3, 8}
)

const (
	laptopProduct  = "NVIDIA GeForce RTX 4070 Laptop GPU"
	rtx4080Product = "NVIDIA GeForce RTX 4080"
	a40Product     = "NVIDIA A40"
	v100Product    = "Tesla V100-PCIE-16GB"
)

// desktop returns a machine with GeForce cards of 16 GB, which have neither peer access nor GPUDirect RDMA, and without RDMA.
func desktop(name, title string, gpus int) *Platform {
	p := &Platform{
		Name: name, Title: title, Limit: "PCIe", CPU: CPU{"AMD Ryzen Threadripper PRO 5955WX 16-Cores", []string{"0-31"}},
		GPU: GPU{Product: rtx4080Product, Device: 0x2704, CC: 89, MiB: 16376, Gen: 4, Watts: 320, MHz: 2505,
			RemoteEnd: "fabric=- ecc=- mig=-"},
		Finish: (*Machine).makeDesktop,
	}
	for i := range gpus {
		p.Slots = append(p.Slots, Slot{Port: fmt.Sprintf("%d0:01.1", 2*i), GPUs: []string{fmt.Sprintf("%d1:00.0", 2*i)}})
	}
	return p
}

func (m *Machine) makeDesktop() {
	m.removeGPUDirect()
	m.CUDA = append(m.CUDA, "FAKECUDA_P2P=none")
	for _, address := range m.gpus {
		m.Put(m.PCI(address)+"/class", "0x030000") // a VGA controller
	}
	for _, module := range []string{"ib_core", "ib_uverbs", "mlx5_core", "mlx5_ib"} {
		m.Remove("sys/module/" + module)
	}
}

// removeGPUDirect leaves a driver with neither dma-buf nor nvidia_peermem.
func (m *Machine) removeGPUDirect() {
	m.SetGPUDirect(NoGPUDirect)
	m.Remove("sys/module/nvidia_peermem")
	m.Remove("sys/kernel/mm/memory_peers")
}

func laptop() *Platform {
	p := desktop("laptop", "a laptop with one GPU", 1)
	p.GPU.Product, p.GPU.Device, p.GPU.MiB, p.GPU.Watts = laptopProduct, 0x2820, 8188, 115
	return p
}

// wslLaptop returns the laptop under WSL 2. CUDA reaches the GPU through Windows, so Linux has neither NVIDIA's module nor
// its PCI device, only an adapter of Microsoft.
func wslLaptop() *Platform {
	p := laptop()
	p.Name, p.Title, p.Guest = "wsl", "a laptop with one GPU, under WSL 2", true
	p.Finish = func(m *Machine) {
		m.makeDesktop()
		m.putAll(m.PCI(m.gpus[0]), map[string]string{"vendor": "0x1414", "device": "0x008e", "class": "0x030200"})
		for _, name := range []string{"sys/module/nvidia", "proc/driver/nvidia", "dev/nvidiactl", "dev/nvidia0"} {
			m.Remove(name)
		}
		m.Put("proc/driver/rtc", "")
		m.Put("dev/dxg", "")
		m.Put("proc/sys/kernel/osrelease", "5.15.167.4-microsoft-standard-WSL2")
	}
	return p
}

func workstation() *Platform { return desktop("workstation", "2 × RTX 4080 without peer access", 2) }

// ethernetNode returns a desktop with a NIC that has no RDMA.
func ethernetNode(gpus int) *Platform {
	p := desktop(fmt.Sprint("ethernet-", gpus), fmt.Sprintf("%d × RTX 4080, 10 Gb/s Ethernet", gpus), gpus)
	p.Finish = func(m *Machine) {
		m.makeDesktop()
		const at = "sys/devices/pci0000:e0/0000:e0:01.1/0000:e1:00.0"
		const net = at + "/net/eno1"
		m.addBridge(path.Dir(at), 0)
		m.addFunction(at, 0x8086, 0x1563, 0x020000, 0, 3, 4) // an Intel X550
		m.Link("sys/class/net/eno1", net)
		m.Link(net+"/device", at)
		m.putAll(net, map[string]string{"operstate": "up", "mtu": "1500", "speed": "10000", "type": "1"})
	}
	return p
}

// rentedContainer returns a container with two of its host's four GPUs. It sees the host's NIC in sysfs, but cannot open it.
func rentedContainer() *Platform {
	gpus := []string{"05:00.0", "06:00.0", "07:00.0", "08:00.0"}
	return &Platform{
		Name: "container", Title: "a container with 2 × A40, which sees a NIC of its host", Limit: "PCIe",
		CPU: CPU{"Intel(R) Xeon(R) Gold 6342", []string{"0-47"}},
		GPU: GPU{Product: a40Product, Device: 0x2235, CC: 86, MiB: 46068, Gen: 4, Watts: 300, MHz: 1740, RemoteEnd: "fabric=- mig=-"},
		Slots: []Slot{
			{Port: "00:01.0", GPUs: gpus},
			{Port: "40:01.0", NICs: []NIC{{"mlx5_0", "41:00.0", "enp65s0np0", eth25}}},
		},
		Hidden: append(slices.Clone(gpus[2:]), "mlx5_0"),
		Finish: (*Machine).removeGPUDirect,
	}
}

// labServer returns a server without GPUDirect RDMA, whose two ports together are faster than their slot.
func labServer() *Platform {
	return &Platform{
		Name: "lab-server", Title: "2 × V100 on PCIe, one NIC with 2 × 40 Gb/s RoCE", Limit: "PCIe",
		CPU: CPU{"Intel(R) Xeon(R) Gold 6132", []string{"0-27"}},
		GPU: GPU{Product: v100Product, Device: 0x1db4, CC: 70, MiB: 16384, Gen: 3, Watts: 250, MHz: 1380, RemoteEnd: "fabric=- mig=-"},
		Slots: []Slot{
			{Port: "17:00.0", GPUs: []string{"18:00.0"}},
			{Port: "3a:00.0", GPUs: []string{"3b:00.0"}},
			{Port: "5d:00.0", NICs: []NIC{{"mlx5_0", "5e:00.0", "ens1f0np0", eth40}, {"mlx5_1", "5e:00.1", "ens1f1np1", eth40}}},
		},
		Finish: (*Machine).removeGPUDirect,
	}
}
