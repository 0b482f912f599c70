package logs

import (
	"cmp"
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/imports/nccllog"
	"busbw/reports/record"
	"busbw/worker/capture/section"
	"busbw/worker/judge"
)

var (
	peermemModule = lazyregexp.New(`^\s*(nvidia_peermem|nv_peer_mem)\s+\d+\s+\d+`)
	lsmodCommand  = lazyregexp.New(`lsmod\s*\|\s*e?grep\s.*(nvidia_peermem|nv_peer_mem|peer)`)
	lsmodRemark   = lazyregexp.New(`(?i)lsmod[^|]{0,40}?(nvidia_peermem|nv_peer_mem)\s+(present|loaded)` +
		`|(nvidia_peermem|nv_peer_mem)\s+(?:is\s+)?loaded`)
	modNotFound       = lazyregexp.New(`(?i)modprobe: .*?(nvidia.peermem|nv_peer_mem).*(?:not found|invalid argument)`)
	memoryPeerMissing = lazyregexp.New(`memory_peers/\S*\s*:?\s*.*No such file`)
	memoryPeerVersion = lazyregexp.New(`memory_peers/(nv\w*)/version[:=\s]+(\d[\w.-]*)`)
	versionRemark     = lazyregexp.New(`NCCL(?: version)?:? +v?(\d+\.\d+(?:\.\d+)?)`)
	cudaWorks         = lazyregexp.New(`--use_cuda[ =]\S*\s+works`)
)

// CheckGPUDirect checks what logs and module lists show about GPUDirect RDMA.
func (j *Job) CheckGPUDirect(s section.Section) []record.Finding {
	lines := append([]string{s.Heading}, s.Lines...)
	nccl := nccllog.ParseGPUDirect(lines)
	disabled := nccl.Disabled()
	d := judge.GPUDirect{Node: s.Node, Origin: "output", Used: nccl.Used, Staged: nccl.Staged, TooFar: nccllog.OnlyTooFar(disabled)}
	d.Software = nccl.HasOnlySoftware()
	for _, nic := range disabled {
		d.Disabled = textfmt.AppendUnique(d.Disabled, nic.Device())
	}
	yes, no := true, false
	if nccl.DMABuf {
		d.DMABuf = &yes
	}
	// Outside a log, NCCL's words may be a quotation, and nothing would judge how far their job got.
	searched, recognized := false, d.Used && j.hasLog || d.Staged || len(disabled) > 0
	for _, l := range lines {
		switch {
		case peermemModule.MatchString(l), lsmodRemark.MatchString(l):
			d.Module, recognized = &yes, true
		case lsmodCommand.MatchString(l):
			searched = !s.Unlabelled // otherwise its output is in the other sections
		case modNotFound.MatchString(l):
			recognized = true
			d.Module = cmp.Or(d.Module, &no)
		case memoryPeerMissing.MatchString(l):
			recognized = true
			d.Registered = cmp.Or(d.Registered, &no)
		case memoryPeerVersion.MatchString(l):
			d.Registered, recognized = &yes, true
		}
		if m := versionRemark.FindStringSubmatch(l); m != nil && d.NCCL == "" {
			d.NCCL = m[1]
		}
	}
	if searched && d.Module == nil { // lsmod | grep printed nothing
		d.Module, recognized = &no, true
	}
	if !recognized {
		return nil
	}
	out := judge.GPUDirectRDMA(d)
	if len(disabled) > 0 && out[0].Verdict != record.Pass {
		nccllog.SetGPUDirectVerdict(&out[0], j.GPUDirectState)
	}
	if nccl.RDMA && !d.Used {
		out[0].Evidence = append(out[0].Evidence,
			record.Evidence{From: "NCCL", Value: "uses RDMA, but only GDRDMA in its channel lines would prove GPUDirect"})
	}
	if l, _ := s.Grep(cudaWorks); l != "" {
		out[0].Evidence = append(out[0].Evidence, record.Evidence{From: "perftest", Value: strings.TrimSpace(l)})
	}
	return out
}

var (
	mrFailed   = lazyregexp.New(`Couldn'?t allocate MR(?: with error=(\d+))?`)
	gpuContext = lazyregexp.New(`(?i)initializing CUDA|CUDA Ctx|CUDA device|GPU buffer|use_cuda|use_rocm|\bdmabuf\b|dma-buf`)
	deviceName = lazyregexp.New(`device name = \[([^\]]*)`)
	usesDMABuf = lazyregexp.New(`use_cuda_dmabuf|use_rocm_dmabuf`)
	badAddress = lazyregexp.New(`Bad address`)
	virtualGPU = lazyregexp.New(`-\d+[CQBA]$`)
)

// registersGPUMemory reports whether a failed memory registration concerned GPU memory.
func registersGPUMemory(s section.Section) bool {
	if _, m := s.Grep(mrFailed); m != nil && (m[1] == "14" || m[1] == "93" || m[1] == "95") {
		return true
	}
	return gpuContext.MatchString(s.Heading) || slices.ContainsFunc(s.Lines, gpuContext.MatchString)
}

// CheckGPURegistration finds failed registrations of GPU memory. Their cause is GPUDirect, not the locked-memory
// limit.
func CheckGPURegistration(s section.Section) []record.Finding {
	line, m := s.Grep(mrFailed)
	if m == nil || m[1] == "12" || !registersGPUMemory(s) {
		return nil
	}
	f := record.Finding{ID: findingid.GPUDirect, Node: s.Node, Subject: "registration of GPU memory", Verdict: record.Fail,
		Want: "GPU memory registers with the NIC", Evidence: []record.Evidence{{From: "message", Value: section.Shorten(line)}}}
	product := ""
	if _, d := s.Grep(deviceName); d != nil {
		product = d[1]
		f.Evidence = append(f.Evidence, record.Evidence{From: "device", Value: product})
	}
	_, mod := s.Grep(peermemModule)
	_, dma := s.Grep(usesDMABuf)
	f.Got = "failed"
	errno := m[1]
	if _, b := s.Grep(badAddress); b != nil && errno == "" {
		errno = "14"
	}
	switch {
	case hardware.GPUOf(product).Has(hardware.NoGPUDirect):
		f.Got += ": the driver of consumer GPUs does not support GPUDirect RDMA; loading nvidia_peermem does not help"
		f.Remedy = "use a data center or workstation GPU, or stage the data in host memory"
	case virtualGPU.MatchString(product):
		f.Got += ": a virtual GPU (" + product + ") does not support peer memory"
		f.Remedy = "pass the whole GPU through, or stage the data in host memory; later errors are consequences"
	case errno == "93" || errno == "95" || dma != nil || usesDMABuf.MatchString(s.Heading):
		f.Got += errnoText(errno) + ": the kernel, GPU driver or NIC driver does not support dma-buf"
		f.Remedy = "use kernel 5.12 or later, the open GPU kernel modules and RDMA drivers with dma-buf support; " +
			"or use nvidia_peermem instead"
	case mod != nil:
		f.Got += errnoText(errno) + " although nvidia_peermem is loaded"
		f.Remedy = "check that the module has registered (/sys/kernel/mm/memory_peers); otherwise use dma-buf"
	default:
		f.Got += errnoText(errno) + ": no peer memory module for these RDMA drivers is loaded, and dma-buf was not requested"
		f.Remedy = "load nvidia_peermem (rebuilt for these RDMA drivers), or request dma-buf (--use_cuda_dmabuf)"
	}
	return []record.Finding{f}
}

func errnoText(n string) string {
	switch n {
	case "14":
		return " (14, bad address)"
	case "93":
		return " (93, protocol not supported)"
	case "95":
		return " (95, not supported)"
	}
	return ""
}
