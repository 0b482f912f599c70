package check

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/rdma"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
)

// facts returns the values that should be equal on all nodes, or unique in the case of host name and machine id. It
// omits what the node does not have, and the limit of locked memory: a share of the RAM differs between identical machines.
//
// Workers of different releases are compared by these keys and values, so they must not be reworded.
func (s *snapshot) facts() map[string]string {
	out := map[string]string{}
	put := func(name, value string) {
		if value != "" {
			out[name] = value[:min(len(value), 200)]
		}
	}
	put("kernel", s.readValue("proc/sys/kernel", "osrelease"))
	put("operating system", s.operatingSystem())
	put("NVIDIA driver", s.readValue("sys/module/nvidia", "version"))
	put("AMD GPU driver", s.readValue("sys/module/amdgpu", "version"))
	put("RDMA driver", s.readValue("sys/module/mlx5_core", "version"))
	put("CPU", fieldValue(s.readFile("proc/cpuinfo"), "model name"))
	put("memory", wholeGiB(fieldValue(s.readFile("proc/meminfo"), "MemTotal")))
	put("hugepages", fieldValue(s.readFile("proc/meminfo"), "HugePages_Total"))
	put("IOMMU options", iommuOptions(s.readFile("proc/cmdline")))
	put("CPU governor", cmp.Or(governorText(s.governors()), "the CPUs' frequency is not this kernel's to set"))
	put("clock source", s.readValue("sys/devices/system/clocksource/clocksource0", "current_clocksource"))
	put("host name", s.readValue("proc/sys/kernel", "hostname"))
	if id := s.readValue("etc", "machine-id"); id != "" {
		// The id itself is confidential (machine-id(5)).
		put("machine id", fmt.Sprintf("%x (hashed)", sha256.Sum256([]byte("busbw "+id)))[:16])
	}
	put("NCCL files", s.ncclFact())
	putFor := func(class record.DeviceClass) func(name, value string) {
		if s.hides(class) {
			return func(name, _ string) { put(name, record.NotCompared) }
		}
		return put
	}
	s.gpuFacts(putFor(record.GPUs))
	s.rdmaFacts(putFor(record.NICs))
	return out
}

// ncclFact returns the settings in NCCL's configuration files.
func (s *snapshot) ncclFact() string {
	set := sliceutil.Map(s.fileSettings(), func(x ncclenv.Setting) string { return x.Name + "=" + x.Value })
	slices.Sort(set)
	return cmp.Or(strings.Join(set[:min(len(set), 2*maxShownSettings)], ", "), "none sets anything")
}

func (s *snapshot) gpuFacts(put func(name, value string)) {
	var gpus []string
	for _, g := range s.GPUs {
		if g.Fault != record.GPULost {
			gpus = append(gpus, g.Name)
		}
	}
	put("GPUs", textfmt.CountEach(gpus))
}

func (s *snapshot) rdmaFacts(put func(name, value string)) {
	var kinds, rates, sms, mtus []string
	firmware, boards := map[string][]string{}, map[string][]string{}
	active := 0
	for _, h := range s.machine.HCAs {
		kinds = append(kinds, cmp.Or(h.Type, h.Name))
		firmware[h.Type] = append(firmware[h.Type], cmp.Or(h.Firmware, "not told"))
		boards[h.Type] = append(boards[h.Type], cmp.Or(h.Board, "not told"))
	}
	for _, p := range rdma.AllPorts(s.hcas) {
		if p.State != rdma.PortActive {
			continue
		}
		active++
		rates = append(rates, fmt.Sprintf("%g Gb/s", p.LineGbps()))
		if p.LinkLayer == naming.InfiniBand && len(p.GIDs) > 0 {
			sms = append(sms, fmt.Sprintf("subnet %x: LID %d", p.GIDs[0].Raw[:8], p.SMLID))
		}
	}
	for _, p := range s.ports() {
		if p.State == rdma.PortActive && p.NetMTU > 0 {
			mtus = append(mtus, fmt.Sprint(p.NetMTU))
		}
	}
	put(record.RDMADevicesFact, textfmt.CountEach(kinds))
	if len(s.hcas) > 0 {
		put("RDMA ports active", fmt.Sprint(active))
	}
	put("RDMA port rates", textfmt.CountEach(rates))
	slices.Sort(sms)
	put("subnet manager", strings.Join(slices.Compact(sms), ", "))
	put("RDMA interface MTU", textfmt.CountEach(mtus))
	for k, v := range firmware {
		put("firmware of "+cmp.Or(k, "RDMA devices"), textfmt.CountEach(v))
	}
	for k, v := range boards {
		put("board of "+cmp.Or(k, "RDMA devices"), textfmt.CountEach(v))
	}
	var rows []string
	for _, t := range s.gidTables() {
		if best, err := t.Best(); t.Ethernet && err == nil {
			rows = append(rows, fmt.Sprint(best.Index))
		}
	}
	put("RoCE GID row", textfmt.CountEach(rows))
}

// fieldValue returns the value of the first line of the form "name: value".
func fieldValue(text, name string) string {
	for l := range strings.Lines(text) {
		if k, v, ok := strings.Cut(l, ":"); ok && strings.TrimSpace(k) == name {
			return strings.TrimSpace(v)
		}
	}
	return ""
}

// wholeGiB rounds a size such as "65870632 kB", which differs slightly between identical machines.
func wholeGiB(v string) string {
	var kb int64
	if n, _ := fmt.Sscanf(v, "%d kB", &kb); n != 1 {
		return ""
	}
	return fmt.Sprintf("%d GiB", (kb+1<<19)>>20)
}

// operatingSystem returns the node's system. A container knows it only from /run/host, where systemd's container interface
// and the Kubernetes manifests put it: its own /etc/os-release is the image's.
func (s *snapshot) operatingSystem() string {
	if name := osRelease(s.readFile("run/host/os-release")); name != "" {
		return name
	}
	if s.exists(".dockerenv") || s.exists("run/.containerenv") { // a container of Docker or Podman
		return ""
	}
	return osRelease(s.readFile("etc/os-release"))
}

func osRelease(text string) string {
	for l := range strings.Lines(text) {
		if v, ok := strings.CutPrefix(strings.TrimSpace(l), "PRETTY_NAME="); ok {
			return strings.Trim(v, `"`)
		}
	}
	return ""
}
