package check

import (
	"cmp"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"busbw/rdma"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/judge"
	"busbw/worker/node"
	"busbw/worker/topo"
)

const driverOrigin = judge.Origin("GPU driver")

func checkGPUs(s *snapshot) []record.Finding {
	out := judge.ShareOfGPUs(s.GPUs, record.CountHidden(s.machine.Hidden, record.GPUs), s.NoGPUs, "")
	out = append(out, judge.GPUFaults(s.GPUs, driverOrigin, "")...)
	out = append(out, s.cudaFindings()...)
	seen := s.devicesOfKind(judge.GPU)
	if len(seen) == 0 && s.hides(record.GPUs) {
		return []record.Finding{newFinding(findingid.GPUCount, "GPUs", record.Unknown, "this process has none of the machine's GPUs")}
	}
	if len(s.GPUs) == 0 && len(s.machine.Lost) == 0 {
		if len(seen) == 0 && s.exists(pciDir) {
			return []record.Finding{newFinding(findingid.GPUCount, "GPUs", record.NA, "no GPU on the PCI bus")}
		}
		if len(seen) > 0 {
			out[0].Got = fmt.Sprintf("%d GPUs on the PCI bus; %s", len(seen), cmp.Or(s.NoGPUs, "the driver shows none"))
		}
		return out
	}
	if lost := s.machine.Lost; len(lost) > 0 {
		f := newFinding(findingid.GPUCount, "GPUs that the driver does not show", record.Fail, strings.Join(lost, ", "))
		f.Want, f.Remedy = "every GPU on the PCI bus", "check the kernel log for why the driver skipped it; reset the GPU or reboot"
		f.Evidence = evidence("/"+pciDir, f.Got)
		if len(lost) == 1 {
			f.Device.PCI = lost[0]
		}
		out = append(out, f)
	}
	return out
}

// cudaFindings reports the GPUs that NVML lists, but CUDA cannot use. On Grace, it needs the NUMA nodes that hold their memory.
func (s *snapshot) cudaFindings() []record.Finding {
	list := s.opts.GPUList
	listed := sliceutil.Count(s.GPUs, func(g record.GPU) bool { return g.Vendor == record.NVIDIA && s.gpuAnswers(g.PCI) })
	if list.Why == "" || listed == 0 {
		return s.missingInCUDA()
	}
	if list.NoStart { // the cause may be this process's environment, so it is a gap and no failure
		f := newFinding(findingid.GPUDriver, "CUDA", record.Unknown, "does not start: "+list.Why)
		f.Want, f.Remedy, f.Evidence = textfmt.Count(listed, "usable GPU"), list.Remedy, evidence("CUDA driver", list.Why)
		if i := slices.IndexFunc(s.GPUs, record.IsRegistering); i >= 0 {
			f.Remedy = record.RegisteringRemedy(s.GPUs[i])
		}
		return []record.Finding{f}
	}
	f := newFinding(findingid.GPUCount, "GPUs in CUDA", record.Warn, fmt.Sprintf("none, although NVML lists %d: no test can use them", listed))
	f.Want, f.Evidence = textfmt.Count(listed, "GPU"), evidence("CUDA driver", "no device")
	f.Remedy = "check CUDA_VISIBLE_DEVICES, and on Grace that the cpuset of the job or container (cpuset.mems) " +
		"includes the NUMA nodes of the GPUs' memory"
	return []record.Finding{f}
}

// missingInCUDA reports each GPU that works in NVML and is not hidden, but that CUDA leaves out. With MIG, that is normal.
func (s *snapshot) missingInCUDA() (out []record.Finding) {
	if slices.ContainsFunc(s.GPUs, func(g record.GPU) bool { return g.MIG != nil && *g.MIG }) {
		return nil
	}
	for _, g := range s.opts.GPUList.GPUs {
		if g.State == topo.Unusable && s.gpuAnswers(g.PCI) {
			f := newFinding(findingid.GPUDriver, "GPU "+g.PCI, record.Unknown, g.Why+", so no test can use it")
			f.State, f.Want, f.Evidence = record.CUDAUnavailable, "a usable GPU", evidence("CUDA driver", g.Why)
			f.Remedy = "check the kernel log, and on Grace the cpuset of the job or container (cpuset.mems)"
			out = append(out, f)
		}
	}
	return out
}

func checkNVLinks(s *snapshot) []record.Finding {
	nv := sliceutil.Filter(s.GPUs, func(g record.GPU) bool { return g.Vendor == record.NVIDIA })
	return append(judgeNVLinks(s.Root, nv), judge.XGMI(s.GPUs, driverOrigin)...)
}

func judgeNVLinks(root fs.FS, gpus []record.GPU) []record.Finding {
	found := judge.NVLinks(gpus, driverOrigin, "", nil)
	if topo.IsLoneGuestGPU(root, gpus) {
		f := &found[0]
		f.Verdict, f.Got, f.Want, f.Remedy = record.NA, "the only GPU of a virtual machine needs no NVLink", "", ""
	}
	return found
}

func checkFabric(s *snapshot) []record.Finding {
	return append(judge.Fabric(s.GPUs, driverOrigin, ""), judge.IMEX(s.GPUs, len(s.listDir(imexChannels)) > 0, "/"+imexChannels)...)
}

// imexChannels holds the device files that let a process share GPU memory with other trays of a rack (NVIDIA's IMEX
// guide).
const imexChannels = "dev/nvidia-caps-imex-channels"

func checkGPUMemory(s *snapshot) []record.Finding { return judge.GPUMemory(s.GPUs, driverOrigin, "") }

func checkClocks(s *snapshot) []record.Finding {
	found, list := judge.GPUClocks(s.GPUs, driverOrigin, ""), s.opts.GPUList
	usesSome := slices.ContainsFunc(s.GPUs, func(g record.GPU) bool { return list.CanUse(g.PCI) })
	for i := range found {
		// It stays a warning, because that job shares the node's ports and PCIe links.
		if f := &found[i]; f.ID == findingid.GPUProcesses && f.Verdict == record.Warn && usesSome && !list.CanUse(f.Device.PCI) {
			f.State, f.Got = record.OnHiddenGPU, f.Got+"; CUDA hides this GPU, so no test uses it"
		}
	}
	return append(found, judge.GPULoad(s.GPUs, driverOrigin, "")...)
}

// lacksGPUDirect reports whether the GPUs have no GPUDirect RDMA by design. Of an unfamiliar model, CUDA's denial counts
// only if no missing module can explain it.
func (s *snapshot) lacksGPUDirect() bool {
	if len(s.GPUs) == 0 || slices.ContainsFunc(s.opts.Probes, func(p Probe) bool { return p.GPU != "" || p.Obstacle == judge.CUDAFailed }) {
		return false
	}
	denied := len(s.opts.Probes) > 0 && s.opts.Probes[0].Unsupported && s.exists("sys/module/nvidia_peermem")
	return !slices.ContainsFunc(s.GPUs, func(g record.GPU) bool {
		model := hardware.GPUOf(g.Name)
		isForServers := model.Links > 0
		return !model.Has(hardware.NoGPUDirect) && (!denied || isForServers)
	})
}

// checkGPUDirect reports whether GPU memory could be registered with each NIC. If that was not tried, it judges by
// the loaded modules.
func checkGPUDirect(s *snapshot) []record.Finding {
	gpus := max(len(s.GPUs), len(s.devicesOfKind(judge.GPU)))
	if gpus == 0 || len(s.hcas) == 0 {
		return []record.Finding{newFinding(findingid.GPUDirect, "GPUDirect RDMA", record.NA,
			fmt.Sprintf("needs GPUs and RDMA devices; found %d and %d", gpus, len(s.hcas)))}
	}
	if s.lacksGPUDirect() {
		return []record.Finding{newFinding(findingid.GPUDirect, "GPUDirect RDMA", record.NA,
			s.GPUs[0].Name+" does not support it, so data goes through host memory")}
	}
	d := judge.GPUDirect{Origin: "node", Optional: !judge.IsBuiltForGPUDirect(s.topology, s.guest)}
	amd := len(s.GPUs) > 0 && node.CountVendor(s.GPUs, record.AMD) == len(s.GPUs) // amdgpu needs no peer memory module
	if s.exists("sys/module") && !amd {
		m := s.exists("sys/module/nvidia_peermem") || s.exists("sys/module/nv_peer_mem")
		d.Module = &m
	}
	// The upstream kernel's RDMA core has no list of peers, so the state stays unknown there.
	if peers, err := fs.ReadDir(s.Root, "sys/kernel/mm/memory_peers"); err == nil {
		r := false
		for _, p := range peers {
			r = r || strings.HasPrefix(p.Name(), "nv_mem") || strings.HasPrefix(p.Name(), "nvidia") || p.Name() == "amdkfd"
		}
		d.Registered = &r
	}
	var out []record.Finding
	probes := s.opts.Probes
	if amd {
		probes = nil // the probe allocates GPU memory through CUDA
	}
	noneRegistered := len(probes) > 1 && !slices.ContainsFunc(probes, func(p Probe) bool {
		return p.GPU != "" || p.Obstacle != probes[0].Obstacle
	})
	for _, p := range probes {
		x, yes := d, p.GPU != ""
		x.Subject = fmt.Sprintf("%s port %d", p.HCA, p.Port)
		port := record.Device{Name: p.HCA, Port: p.Port}
		if noneRegistered { // not the fault of one port: report it once
			x.Subject, port = "GPUDirect RDMA of all ports", record.Device{}
		}
		x.Proved, x.Why, x.Obstacle, x.Unavailable = &yes, p.Why, p.Obstacle, p.Unavailable
		x.How, x.Optional = p.GPU, d.Optional && !s.registersOnSameModel(p.HCA)
		out = append(out, about(port, judge.GPUDirectRDMA(x))...)
		if noneRegistered {
			break
		}
	}
	if out == nil {
		out = judge.GPUDirectRDMA(d)
		if s.opts.NoProbes != "" {
			out[0].Evidence = append(out[0].Evidence, record.Evidence{From: "registering", Value: s.opts.NoProbes})
		}
	}
	if i := slices.IndexFunc(s.GPUs, record.IsRegistering); i >= 0 && len(probes) > 0 && probes[0].Obstacle == judge.CUDAFailed {
		out[0].State, out[0].Remedy = record.Registering, record.RegisteringRemedy(s.GPUs[i]) // CUDA does not start until then
	}
	return out
}

// registersOnSameModel reports whether GPU memory was registered with a NIC of the same model as an RDMA device.
func (s *snapshot) registersOnSameModel(device string) bool {
	modelOf := func(name string) string {
		if i := slices.IndexFunc(s.hcas, func(h rdma.HCA) bool { return h.Name == name }); i >= 0 {
			return s.hcas[i].Type
		}
		return ""
	}
	return slices.ContainsFunc(s.opts.Probes, func(p Probe) bool { return p.GPU != "" && modelOf(p.HCA) == modelOf(device) })
}
