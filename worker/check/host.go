package check

import (
	"cmp"
	"fmt"
	"math/bits"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"

	"busbw/collectives/host"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/imports/nccllog"
	"busbw/reports/record"
	"busbw/worker/judge"
	"busbw/worker/node"
)

// checkMemlock judges the limit that the current process inherited. On a node that is the worker.
func checkMemlock(s *snapshot) []record.Finding {
	m := judge.Memlock{Origin: "/proc/self/limits", Needed: len(s.hcas) > 0}
	soft, hard := s.memlockLimits()
	n, err := strconv.ParseInt(soft, 10, 64)
	switch {
	case soft == "unlimited":
		m.Bytes = -1
	case err != nil:
		return []record.Finding{newFinding(findingid.Memlock, "locked memory", record.Unknown,
			"the limit is not reported (/proc/self/limits)")}
	default:
		m.Bytes = n
	}
	m.OnlySoft = hard == "unlimited" && soft != hard
	m.Privileged = hasCapIPCLock(s.readFile("proc/self/status"))
	mayRefuseProbe := m.Bytes >= 0 && m.Bytes < judge.MinMemlock
	for _, p := range s.opts.Probes {
		if p.Refused && mayRefuseProbe && m.Refused == "" {
			m.Refused = p.Host
		}
	}
	out := judge.MemlockLimit(m)
	if record.Worst(out) == record.Fail {
		return out // every port would fail for the same reason
	}
	return append(out, checkRegister(s)...)
}

// memlockLimits returns the inherited locked-memory limits. Each is a number of bytes, "unlimited", or "" if unknown.
func (s *snapshot) memlockLimits() (soft, hard string) {
	for l := range strings.Lines(s.readFile("proc/self/limits")) {
		if rest, ok := strings.CutPrefix(l, "Max locked memory"); ok {
			if f := strings.Fields(rest); len(f) > 1 {
				soft, hard = f[0], f[1]
			}
		}
	}
	if inherited := s.opts.InheritedMemlock; inherited != nil {
		soft = strconv.FormatUint(*inherited, 10)
	}
	return soft, hard
}

// checkRegister reports whether host memory could be registered with each port.
func checkRegister(s *snapshot) []record.Finding {
	var out []record.Finding
	if s.opts.NoProbes != "" && len(s.hcas) > 0 {
		out = append(out, newFinding(findingid.MemlockRegister, "registering memory", record.Unknown, s.opts.NoProbes))
	}
	for _, p := range s.opts.Probes {
		f := newFinding(findingid.MemlockRegister, fmt.Sprintf("%s port %d", p.HCA, p.Port), record.Pass,
			fmt.Sprintf("%d MiB of host memory registered", probeBytes>>20))
		if p.Host != "" {
			f.Verdict, f.Got, f.Want = record.Fail, p.Host, f.Got
			f.Remedy = "fix what the error names: libibverbs or its provider, or access to /dev/infiniband"
			if p.Refused {
				f.Remedy = "check " + nccllog.HostRegistrationCauses
			}
			f.Evidence = evidence("libibverbs", p.Host)
		}
		out = append(out, f)
	}
	return out
}

// hasCapIPCLock reports whether /proc/self/status shows CAP_IPC_LOCK, bit 14 of the effective capabilities. It
// returns nil if they are not listed.
func hasCapIPCLock(status string) *bool {
	for l := range strings.Lines(status) {
		if v, ok := strings.CutPrefix(l, "CapEff:"); ok {
			if n, err := strconv.ParseUint(strings.TrimSpace(v), 16, 64); err == nil {
				p := n&(1<<14) != 0
				return &p
			}
		}
	}
	return nil
}

func checkShm(s *snapshot) []record.Finding {
	f := newFinding(findingid.Shm, "/dev/shm", record.Unknown, "the list of mounts cannot be read")
	f.Want = "1 GiB or more (NCCL's shared memory transport)"
	mounts := s.readFile("proc/self/mounts")
	if mounts == "" {
		return []record.Finding{f}
	}
	f.Verdict, f.Got = record.Warn, "not mounted"
	f.Remedy = "mount a tmpfs on /dev/shm; in containers use --shm-size=1g, or an emptyDir of medium Memory"
	for l := range strings.Lines(mounts) {
		w := strings.Fields(l)
		if len(w) < 4 || w[1] != "/dev/shm" {
			continue
		}
		f.Evidence = evidence("/proc/self/mounts", strings.TrimSpace(l))
		f.Verdict, f.Got = record.Pass, "half of the memory (no size given)"
		for o := range strings.SplitSeq(w[3], ",") {
			v, ok := strings.CutPrefix(o, "size=")
			if !ok {
				continue
			}
			f.Got = v
			if b, ok := parseMountSize(v); ok {
				f.Got = textfmt.Size(cmp.Or(b>>20<<20, b)) // whole MiB, unless it is less
				if b < judge.MinShmBytes {
					f.Verdict = record.Warn
				}
			}
		}
	}
	if f.Verdict == record.Pass {
		f.Remedy = ""
	} else if len(s.GPUs) == 0 && len(s.devicesOfKind(judge.GPU)) == 0 {
		f.Verdict, f.Remedy, f.Got = record.NA, "", f.Got+"; sufficient without GPUs"
	}
	return []record.Finding{f}
}

// parseMountSize parses the size option of a mount: "65536k", "1g".
func parseMountSize(s string) (int64, bool) {
	units := map[byte]int64{'k': 1 << 10, 'm': 1 << 20, 'g': 1 << 30}
	u := int64(1)
	if n := len(s); n > 0 && units[s[n-1]|0x20] > 0 {
		u, s = units[s[n-1]|0x20], s[:n-1]
	}
	n, err := strconv.ParseInt(s, 10, 64)
	return n * u, err == nil && n < 1<<40
}

const cpuDir = "sys/devices/system/cpu"

// governors counts the CPUs by frequency governor.
func (s *snapshot) governors() map[string]int {
	count := map[string]int{}
	for _, n := range s.listDir(cpuDir) {
		if strings.HasPrefix(n, "cpu") && strings.Trim(n, "cpu0123456789") == "" {
			if g := s.readValue(path.Join(cpuDir, n, "cpufreq"), "scaling_governor"); g != "" {
				count[g]++
			}
		}
	}
	return count
}

func checkGovernor(s *snapshot) []record.Finding {
	count := s.governors()
	f := newFinding(findingid.Governor, "CPU frequency governor", record.NA, "this kernel does not control the CPU frequency")
	if len(count) > 0 {
		f.Verdict, f.Got = record.Pass, governorText(count)
		f.Evidence = evidence("/"+cpuDir+"/cpu*/cpufreq/scaling_governor", f.Got)
		if len(count) > 1 || count["performance"] == 0 {
			f.Verdict, f.Want, f.Remedy = record.Warn, "performance", "run cpupower frequency-set -g performance, now and at boot"
		}
	}
	return []record.Finding{f}
}

func governorText(count map[string]int) string {
	var all []string
	for g, n := range count {
		all = append(all, fmt.Sprintf("%s on %d CPUs", g, n))
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

// checkCPUQuota judges the quota of the current process. On a node that is the worker, whose runners share it.
func checkCPUQuota(s *snapshot) []record.Finding {
	f := newFinding(findingid.CPUQuota, "CPU quota", record.Pass, "none")
	quota := host.CPUQuota(s.Root)
	if quota == 0 {
		if !s.exists("proc/self/cgroup") || !s.exists("sys/fs/cgroup") {
			f.Verdict, f.Got = record.NA, "no cgroups are visible"
		}
		return []record.Finding{f}
	}
	allowedCPUs := parseCPUList(fieldValue(s.readFile("proc/self/status"), "Cpus_allowed_list"))
	ranks := cmp.Or(s.opts.Ranks, len(s.GPUs), len(allowedCPUs), 1) // a worker's default is one for each GPU, or else for each CPU
	runsNCCLBetweenNodes := node.CountVendor(s.GPUs, record.NVIDIA) > 0 && len(s.hcas) > 0
	need := host.CPUsNeeded(ranks, runsNCCLBetweenNodes) // NCCL's need is inferred from its source, and was not measured
	f.Got = fmt.Sprintf("%.4g CPUs", quota)
	f.Want = fmt.Sprintf("%s for %s", textfmt.Count(need, "CPU"), textfmt.Count(ranks, "rank"))
	f.Evidence = evidence("/sys/fs/cgroup", f.Got)
	if runsNCCLBetweenNodes {
		f.Want += " and NCCL's proxy threads"
	}
	if quota < float64(need) {
		f.Verdict, f.Remedy = record.Warn, host.CPUQuotaRemedy
		f.Got += ": the kernel will throttle the ranks, which poll"
	}
	return []record.Finding{f}
}

func checkClockSource(s *snapshot) []record.Finding {
	v := s.readValue("sys/devices/system/clocksource/clocksource0", "current_clocksource")
	f := newFinding(findingid.ClockSource, "clock source", record.Pass, v)
	switch v {
	case "":
		f.Verdict, f.Got = record.Unknown, "not reported"
	case "hpet", "acpi_pm", "jiffies", "refined-jiffies":
		f.Verdict, f.Want = record.Warn, "tsc (or the hypervisor's clock)"
		f.Remedy = "check the kernel log for why the TSC was disabled, and reboot; " +
			"this clock is slow to read and distorts small-message latency"
		f.Evidence = evidence("/sys/devices/system/clocksource/clocksource0/current_clocksource", v)
	}
	return []record.Finding{f}
}

func checkHostName(s *snapshot) []record.Finding {
	name := s.hostName()
	return []record.Finding{judge.HostName(name, addressesOf(name, s.readFile("etc/hosts")), "", "/etc/hosts")}
}

func (s *snapshot) hostName() string {
	name := s.readValue("proc/sys/kernel", "hostname")
	if name == "" || name == "(none)" {
		name = s.readValue("etc", "hostname")
	}
	return name
}

// addressesOf returns the addresses of a name in the text of /etc/hosts.
func addressesOf(name, hosts string) (at []netip.Addr) {
	for l := range strings.Lines(hosts) {
		l, _, _ = strings.Cut(l, "#")
		w := strings.Fields(l)
		if len(w) < 2 || !slices.Contains(w[1:], name) {
			continue
		}
		if a, err := netip.ParseAddr(w[0]); err == nil && len(at) < 16 {
			at = append(at, a)
		}
	}
	return at
}

// checkRoutes judges /proc/net/route. Its columns are interface, destination, gateway, flags, …, metric and mask,
// with addresses in hexadecimal.
func checkRoutes(s *snapshot) []record.Finding {
	text := s.readFile("proc/net/route")
	if text == "" {
		return []record.Finding{newFinding(findingid.Routes, "IPv4 routes", record.Unknown, "the routes cannot be read")}
	}
	var routes []judge.Route
	for l := range strings.Lines(text) {
		w := strings.Fields(l)
		if len(w) < 8 || len(w[1]) != 8 || w[1] == "Destination" {
			continue
		}
		mask, _ := strconv.ParseUint(w[7], 16, 32)
		routes = append(routes, judge.Route{Net: fmt.Sprintf("%s/%d", parseHexIPv4(w[1]), bits.OnesCount64(mask)),
			Iface: w[0], Metric: w[6], Line: strings.TrimSpace(l)})
	}
	return judge.Routes(routes, "/proc/net/route", "")
}

// parseHexIPv4 converts the kernel's little-endian hexadecimal address to dotted form.
func parseHexIPv4(s string) string {
	n, err := strconv.ParseUint(s, 16, 32)
	if err != nil {
		return s
	}
	return netip.AddrFrom4([4]byte{byte(n), byte(n >> 8), byte(n >> 16), byte(n >> 24)}).String()
}

func checkHugePages(s *snapshot) []record.Finding {
	for l := range strings.Lines(s.readFile("proc/meminfo")) {
		if v, ok := strings.CutPrefix(l, "HugePages_Total:"); ok {
			return []record.Finding{newFinding(findingid.HugePages, "reserved huge pages", record.Pass,
				strings.TrimSpace(v)+" (busbw needs none)")}
		}
	}
	return []record.Finding{newFinding(findingid.HugePages, "reserved huge pages", record.Unknown, "not reported")}
}

// checkNUMA checks that each NIC has a NUMA node and that its interrupts are served there. Interrupts matter for
// TCP and for waiting on events. A polling transfer needs only its memory and thread on the right node, which busbw
// ensures.
func checkNUMA(s *snapshot) []record.Finding {
	isNode := func(n string) bool { return strings.HasPrefix(n, "node") && strings.Trim(n[4:], "0123456789") == "" }
	nodes := sliceutil.Count(s.listDir("sys/devices/system/node"), isNode)
	if len(s.hcas) == 0 {
		return []record.Finding{newFinding(findingid.NUMA, "NUMA", record.NA, textfmt.Count(nodes, "NUMA node")+", no RDMA device")}
	}
	var out []record.Finding
	for _, h := range s.hcas {
		if h.PCI == "" {
			continue // a software device
		}
		dir := "sys/class/infiniband/" + h.Name + "/device"
		f := newFinding(findingid.NUMA, h.Name, record.Pass, "one NUMA node")
		f.Device = record.Device{Name: h.Name, PCI: h.PCI}
		switch {
		case nodes > 1 && h.NUMA == nil:
			f.Verdict, f.Got, f.Want = record.Warn, "its NUMA node is not reported", "the NUMA node of its socket"
			f.Remedy = "update the BIOS, which omits this slot's proximity domain; until then, pin the ranks manually"
			f.Evidence = evidence("/"+dir+"/numa_node", "-1")
			if s.guest {
				f.Verdict, f.Remedy = record.Unknown, ""
			}
		case nodes > 1:
			f.Got = fmt.Sprintf("NUMA node %d", *h.NUMA)
			near, all, how := s.countLocalIRQs(dir)
			if all > 0 {
				f.Got += fmt.Sprintf(", %d of %d interrupts served there", near, all)
				f.Evidence = evidence("/proc/irq/*/smp_affinity_list, "+how, fmt.Sprintf("%d of %d local", near, all))
				if near*2 < all {
					f.Verdict, f.Want = record.Warn, "interrupts served on the NIC's NUMA node"
					f.Remedy = "run set_irq_affinity_cpulist.sh, or exclude this device from irqbalance; " +
						"this affects TCP and event waits, not polling"
				}
			}
		}
		out = append(out, f)
	}
	return out
}

// irqBalancer is the only process that the checks look for.
const irqBalancer = "irqbalance"

// countLocalIRQs returns how many of a device's interrupts can be served on its NUMA node, their total, and a
// remark on irqbalance.
func (s *snapshot) countLocalIRQs(dir string) (near, all int, how string) {
	how = "irqbalance is not running"
	for _, p := range s.listDir("proc") {
		if strings.Trim(p, "0123456789") == "" && s.readValue("proc/"+p, "comm") == irqBalancer {
			how = "irqbalance is running"
			break
		}
	}
	local := parseCPUList(s.readValue(dir, "local_cpulist"))
	for _, irq := range s.listDir(dir + "/msi_irqs") {
		cpus := parseCPUList(s.readValue(path.Join("proc/irq", irq), "smp_affinity_list"))
		if len(cpus) == 0 {
			continue
		}
		all++
		if slices.ContainsFunc(cpus, func(c int) bool { return slices.Contains(local, c) }) {
			near++
		}
	}
	return near, all, how
}

// parseCPUList parses a kernel CPU list such as "0-3,8". It skips invalid parts and returns at most 8192 CPUs.
func parseCPUList(s string) []int {
	var out []int
	for part := range strings.SplitSeq(s, ",") {
		a, b, ok := strings.Cut(part, "-")
		from, err := strconv.Atoi(strings.TrimSpace(a))
		to := from
		if ok {
			to, _ = strconv.Atoi(strings.TrimSpace(b))
		}
		for c := from; err == nil && c <= to && len(out) < 8192; c++ {
			out = append(out, c)
		}
	}
	return out
}
