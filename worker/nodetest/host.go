package nodetest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"busbw/worker/topo"
)

// addHost adds the kernel's files about CPUs, memory and modules. n numbers the machine.
func (m *Machine) addHost(n int) {
	cpus := 0
	for i, list := range m.CPU.Nodes {
		m.Put(fmt.Sprintf("sys/devices/system/node/node%d/cpulist", i), list)
		own, _ := topo.ParseCPUs(list) // every platform's lists are valid
		for _, c := range own {
			m.Put(fmt.Sprintf("sys/devices/system/cpu/cpu%d/topology/physical_package_id", c), strconv.Itoa(i))
			if !m.Guest {
				m.Put(fmt.Sprintf("sys/devices/system/cpu/cpu%d/cpufreq/scaling_governor", c), "performance")
			}
			cpus++
		}
	}
	m.Put("sys/devices/system/cpu/online", fmt.Sprintf("0-%d", cpus-1))
	m.Put("sys/devices/system/clocksource/clocksource0/current_clocksource", "tsc")
	m.Put("sys/kernel/mm/transparent_hugepage/hpage_pmd_size", "2097152")
	m.Put("sys/class/net/lo/operstate", "unknown")
	m.Put("sys/class/net/lo/mtu", "65536")
	flags := "fpu tsc constant_tsc nonstop_tsc avx2 avx512f"
	if m.Guest {
		flags += " hypervisor"
	}
	if m.Guest && m.CPU.Model == "" { // arm64 has no such flag; the name is Hyper-V's
		m.Put("sys/class/dmi/id/product_name", "Virtual Machine")
	}
	var cpuinfo strings.Builder
	for c := range cpus {
		fmt.Fprintf(&cpuinfo, "processor\t: %d\n", c)
		if m.CPU.Model != "" {
			fmt.Fprintf(&cpuinfo, "model name\t: %s\nflags\t\t: %s\n", m.CPU.Model, flags)
		}
		cpuinfo.WriteString("\n")
	}
	m.Put("proc/cpuinfo", cpuinfo.String())
	m.Put("proc/cmdline", "BOOT_IMAGE=/vmlinuz-5.15.0-1046-nvidia root=/dev/nvme0n1p2 ro iommu=pt")
	m.SetAvailableMemory(defaultAvailableMiB)
	m.Put("proc/sys/kernel/osrelease", "5.15.0-1046-nvidia")
	m.Put("etc/os-release", "PRETTY_NAME=\"Ubuntu 22.04.4 LTS\"")
	m.Put("etc/machine-id", fmt.Sprintf("%032x", 0xb0+n))
	m.Put("etc/hosts", "127.0.0.1 localhost\n10.1.0."+strconv.Itoa(n)+" "+m.Host)
	m.Put("var/log/kern.log", "kernel: Linux version 5.15.0-1046-nvidia")
	for _, module := range []string{"ib_core", "ib_uverbs", "mlx5_core", "mlx5_ib"} {
		m.Put("sys/module/"+module+"/initstate", "live")
	}
	m.Put("sys/module/mlx5_core/version", "23.10-0.5.5")
}

// defaultAvailableMiB is small, because busbw sizes its buffers by it. With more, it rotates through hundreds of MiB
// per launch, and clearing those pages takes much of a test's CPU time.
const defaultAvailableMiB = 200

// SetAvailableMemory sets how much of the machine's 2 TB is available, in MiB.
func (m *Machine) SetAvailableMemory(mib int) {
	const meminfo = "MemTotal:       2113463280 kB\nMemFree:        %[1]d kB\nMemAvailable:   %[1]d kB\nHugePages_Total:       0"
	m.Put("proc/meminfo", fmt.Sprintf(meminfo, mib<<10))
}

// addDrivers adds the GPU driver's files, and the configuration of the fake libraries.
func (m *Machine) addDrivers() {
	g := m.GPU
	if g.AMD {
		m.addAMDDriver()
		return
	}
	m.Put("sys/module/nvidia/version", "550.90.07")
	m.Put("sys/module/nvidia/initstate", "live")
	m.Put("sys/module/nvidia_peermem/version", "550.90.07")
	m.Put("sys/kernel/mm/memory_peers/nv_mem/version", "550.90.07")
	m.Put("proc/driver/nvidia/version", "NVRM version: NVIDIA UNIX x86_64 Kernel Module  550.90.07  Fri May 31 09:35:42 UTC 2024")
	m.devices["dev/nvidiactl"] = 195<<8 | 255
	m.NVML = append(m.NVML, fmt.Sprintf("FAKE_GPUS=%d", len(m.gpus)), "name="+g.Product, fmt.Sprintf("cc=%d", g.CC),
		fmt.Sprintf("memory=%d", int64(g.MiB)<<20), "ecc_corrected=0",
		"remapped=0", "remap_pending=0", "throttle=1", fmt.Sprintf("clock_max=%d", g.MHz), "persistence=1", "pid=0",
		"replays=0", fmt.Sprintf("power_limit_mw=%d", g.Watts*1000), fmt.Sprintf("power_most_mw=%d", g.Watts*1000),
		fmt.Sprintf("pcie_gen=%d", g.Gen), fmt.Sprintf("pcie_gen_max=%d", g.Gen), fmt.Sprintf("links=%d", g.Links),
		fmt.Sprintf("link_mbps=%d", g.MBps))
	if m.Guest {
		m.NVML = append(m.NVML, "virtualization=1") // NVML_GPU_VIRTUALIZATION_MODE_PASSTHROUGH
	}
	m.NVML = append(m.NVML, strings.Fields(g.RemoteEnd)...)
	for i, a := range m.gpus {
		m.devices[fmt.Sprintf("dev/nvidia%d", i)] = 195<<8 | uint32(i)
		m.NVML = append(m.NVML, fmt.Sprintf("%d.pci=%s", i, a))
		m.Put("proc/driver/nvidia/gpus/"+a+"/information",
			fmt.Sprintf("Model: \t\t %s\nGPU UUID: \t GPU-00000000-0000-0000-0000-%012d\nBus Type: \t PCIe\nBus Location: \t %s",
				g.Product, i, a))
	}
	m.CUDA = append(m.CUDA, fmt.Sprintf("FAKECUDA_DEVICES=%d", len(m.gpus)), fmt.Sprintf("FAKECUDA_CC=%d", g.CC),
		"FAKECUDA_NAME="+g.Product, "FAKECUDA_PCI="+strings.ToUpper(strings.Join(m.gpus, ",")),
		"FAKECUDA_GBPS=3000") // so that no link is the limit
	if gbps := modelledGPUs()[g.Product].memory; gbps > 0 {
		const gbpsPerMHz = 2e-3 * 5120 / 8 // of the fake's bus
		m.CUDA = append(m.CUDA, fmt.Sprintf("FAKECUDA_MEMORY_MHZ=%.0f", gbps/memoryShare/gbpsPerMHz))
	}
	if strings.Contains(g.RemoteEnd, "c2c=1") {
		m.CUDA = append(m.CUDA, "FAKECUDA_C2C=1")
	}
	m.SetGPUDirect(DMABuf | PeerMemory)
	if strings.Contains(g.RemoteEnd, "clique=") {
		m.CUDA = append(m.CUDA, "FAKENCCL_MNNVL=1")
	}
}

// GPUDirect is a set of methods by which NICs can register GPU memory.
type GPUDirect int

// busbw tries DMABuf first.
const (
	DMABuf GPUDirect = 1 << iota
	PeerMemory
	NoGPUDirect GPUDirect = 0
)

// SetGPUDirect sets the methods that the fake driver supports. The files of nvidia_peermem stay.
func (m *Machine) SetGPUDirect(methods GPUDirect) {
	dmabuf, peermem := fmt.Sprint("FAKECUDA_DMABUF=", methods&DMABuf), fmt.Sprint("FAKECUDA_PEERMEM=", methods&PeerMemory)
	m.CUDA = slices.Insert(m.CUDA, 0, dmabuf, peermem) // the first line of a variable counts
}

// addAMDDriver adds the files of amdgpu and its compute topology (Linux drivers/gpu/drm/amd/amdkfd;
// Documentation/gpu/amdgpu). Infinity Fabric connects every pair of GPUs.
func (m *Machine) addAMDDriver() {
	const nodes = "sys/class/kfd/kfd/topology/nodes/"
	m.Put("sys/module/amdgpu/version", "6.7.0")
	for i := range m.CPU.Nodes {
		m.Put(nodes+strconv.Itoa(i)+"/properties", "cpu_cores_count 96\nsimd_count 0")
	}
	first := len(m.CPU.Nodes)
	for i, a := range m.gpus {
		at := m.PCI(a)
		m.Put(at+"/product_name", m.GPU.Product)
		m.Put(at+"/unique_id", fmt.Sprintf("a1b2c3d4e5f6%04x", i))
		m.Put(at+"/mem_info_vram_total", strconv.Itoa(m.GPU.MiB<<20))
		m.Put(at+"/gpu_busy_percent", "0")
		var bus int
		fmt.Sscanf(a, "0000:%x:", &bus)
		node := nodes + strconv.Itoa(first+i)
		m.Put(node+"/properties", fmt.Sprintf("cpu_cores_count 0\nsimd_count 1216\ngfx_target_version "+
			"90402\ndomain 0\nlocation_id %d", bus<<8))
		k := 0
		for j := range m.gpus {
			if j != i {
				m.Put(fmt.Sprintf("%s/io_links/%d/properties", node, k),
					fmt.Sprintf("type 11\nnode_from %d\nnode_to %d\nmax_bandwidth 64000", first+i, first+j))
				k++
			}
		}
	}
}
