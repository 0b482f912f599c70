package logs

import (
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/capture/section"
	"busbw/worker/judge"
)

var xidLine = lazyregexp.New(`(?i)NVRM: +Xid +\(([^)]*)\): *(\d{1,4})`)

// driverProgress matches the start of a NIC's driver (second group), or evidence that the NIC has a cable.
var driverProgress = lazyregexp.New(`mlx5_core (\S+?):? .*(?:(firmware version|available PCIe|E-Switch: Total)|Cable plugged|Link up)`)

// fallenOffBus matches Xid 79 without its number.
var fallenOffBus = lazyregexp.New(`NVRM: .*GPU (?:at )?(?:PCI:)?([0-9a-fA-F:.]{7,}).* fallen off the bus`)

// driverLoaded is in the line that the GPU driver logs when its module is loaded.
const driverLoaded = "NVRM: loading NVIDIA"

// restOfMismatch matches the lines that continue "NVRM: API mismatch".
var restOfMismatch = lazyregexp.New(`NVRM: .*(?:the (?:same )?version|kernel module and all NVIDIA)`)

var pciAddress = lazyregexp.New(`(?i)[0-9a-f]{4,8}:[0-9a-f]{2}:[0-9a-f]{2}(?:\.[0-7])?`)

var sxidCode = lazyregexp.New(`SXid \([^)]*\): *(\d+)`)

// NICOf returns the PCI address of the NIC whose driver wrote a line, or "".
func NICOf(line string) string {
	if !section.ContainsAny(line, []string{"mlx5_core ", "bnxt_en ", " ice ", "i40e "}) {
		return ""
	}
	return pciAddress.FindString(line)
}

// A Reading is the present state that shows, on a live node, whether an old line still matters.
type Reading int

// A line of the first group reports an event. One of the second only describes a state that another check reads.
const (
	NoReading         Reading = iota
	LinkUp                    // the NIC's ports have a link
	LinkUpAfterUnplug         // the same, for a line that every repair of a cable logs
	NICAnswers                // its firmware works
	PCIeWorks                 // the devices work, on links of full speed and width
	NVLinksUp                 // all GPUs have all their links, and need no action
	GPUStarted                // the driver lists the GPU, without a fault

	PortState
	PCIeLinkState
	DriverVersions
)

// kernelEvent is a known kernel message.
type kernelEvent struct {
	id      string
	reading Reading
	line    *lazyregexp.Pattern // the first group, if any, is the subject
	verdict record.Verdict
	meaning string
	remedy  string
}

// Texts that several events share.
const (
	pciFunction = `([0-9a-fA-F]{4,8}:[0-9a-fA-F]{2}:[0-9a-fA-F]{2}\.[0-9a-fA-F])`
	badCable    = "the driver reports a cable or module as unplugged or faulty"
	cableRemedy = "reseat or replace the cable or module"
	badPCIe     = "an uncorrected PCIe error"
	pcieRemedy  = "reseat the card and its riser, then swap the card"
)

// kernelEvents are tried in order. The first match wins.
var kernelEvents = []kernelEvent{
	{findingid.KernelModule, LinkUpAfterUnplug, lazyregexp.New(`mlx5_core (\S+?):? .*Cable unplugged`), record.Fail, badCable, cableRemedy},
	{findingid.KernelModule, LinkUp, lazyregexp.New(`mlx5_core (\S+?):? .*Cable error`), record.Fail, badCable, cableRemedy},
	{findingid.KernelModule, NoReading, lazyregexp.New(`mlx5_core (\S+?):? .*(?i:high temperature|over.?temperature)`), record.Warn,
		"the driver reports a hot module",
		"check the airflow at this cage"},
	{findingid.KernelPCIePower, NoReading, lazyregexp.New(`mlx5_core (\S+?):? .*insufficient power on the PCIe slot`), record.Warn,
		"the slot supplies too little power to the card",
		"check the slot's power limit in the BIOS and the card's auxiliary power"},
	{findingid.KernelPCIeBandwidth, PCIeLinkState, lazyregexp.New(`(?:` + pciFunction + `.*)?available PCIe bandwidth, limited by`),
		record.Warn, "the driver reports less PCIe bandwidth than the card can use",
		"check the link named in the message: reseat the card, then check the BIOS and the slot"},
	{findingid.KernelDeviceStuck, NICAnswers, lazyregexp.New(`mlx5_core (\S+?):? .*(?:health poll failed` +
		`|device's health compromised|Fatal error|assert_var)`),
		record.Fail, "the device's firmware stopped", "power-cycle the card and update its firmware"},
	{findingid.KernelDeviceStuck, NICAnswers, lazyregexp.New(`mlx5_core (\S+?):? .*(?:mlx5_(?:init|load)_one failed|Firmware over \d+ MS)`),
		record.Fail, "the device's firmware does not respond, or the driver could not start it",
		"power-cycle the card and update its firmware"},
	{findingid.KernelDeviceTimeout, NICAnswers, lazyregexp.New(`mlx5_core (\S+?):? .*timeout\. Will cause a leak`),
		record.Warn, "the device's firmware timed out on a command", "if it recurs, power-cycle the card and update its firmware"},
	{findingid.KernelLink, NoReading, lazyregexp.New(`(?:mlx5_core|bnxt_en|ice|i40e) .*?(\w+): (?i:link down|NIC Link is Down)`),
		record.Warn, "the link of an interface went down",
		"unless that was intended, check the cable, the module and the peer"},
	{findingid.KernelAER, PCIeWorks, lazyregexp.New(`(?i)(?:pcieport|AER).*?` + pciFunction + `.*uncorrect\w* \(non-fatal\)`),
		record.Fail, badPCIe, pcieRemedy},
	{findingid.KernelAER, NoReading, lazyregexp.New(`(?i)(?:pcieport|AER).*?` + pciFunction + `.*(?:uncorrect|\(fatal\))`),
		record.Fail, badPCIe, pcieRemedy},
	{findingid.KernelAERCorrected, NoReading, lazyregexp.New(`(?i)` + pciFunction + `: PCIe Bus Error: severity=correct`),
		record.Warn, "corrected PCIe errors", "if they continue under load, reseat the card and its riser"},
	{findingid.GPUSXid, NVLinksUp, lazyregexp.New(`SXid \((PCI:[0-9a-fA-F:.]+)\): *\d+, Fatal`), record.Fail,
		"a fatal error of an NVSwitch or its link",
		"reset the GPUs and switches (fabric manager); if it recurs, the baseboard or switch is broken"},
	{findingid.GPUSXid, NoReading, lazyregexp.New(`SXid \((PCI:[0-9a-fA-F:.]+)\): *\d+, Non-fatal`), record.Warn,
		"a non-fatal error of an NVSwitch or its link", "watch the link's counters"},
	{findingid.GPUDriver, GPUStarted, lazyregexp.New(`NVRM: (?:GPU ([0-9a-fA-F:.]+): )?(?:RmInitAdapter failed|rm_init_adapter failed)`),
		record.Fail, "the driver could not start the GPU",
		"reset or power-cycle the node; if it recurs, reseat or replace the GPU"},
	{findingid.GPUDriver, DriverVersions, lazyregexp.New(`NVRM: API mismatch`), record.Fail,
		"the driver and its libraries have different versions", "reboot after a driver update"},
	{findingid.GPUDriver, NoReading, lazyregexp.New(`amdgpu ([0-9a-f:.]+): .*(?:GPU reset begin|ring \S+ timeout)`), record.Fail,
		"the GPU hung and was reset", "check the workload; if it recurs on this GPU only, replace it"},
	{findingid.KernelPeerMemory, NoReading, lazyregexp.New(`(nvidia-peermem|nv_mem) nv_get_p2p_free_callback.*invalid (?:context` +
		`|page_table|dma_mapping)`), record.Warn,
		"the peer memory module accessed GPU memory that was already freed (a software fault)",
		"update the GPU driver and the RDMA drivers, or use DMA-BUF instead of the module"},
	{findingid.KernelMemory, NoReading, lazyregexp.New(`EDAC (MC\d+): \d+ UE`), record.Fail, "an uncorrected memory error",
		"replace the memory module that the log names"},
	{findingid.KernelMemory, NoReading, lazyregexp.New(`EDAC (MC\d+): \d+ CE`), record.Warn, "corrected memory errors",
		"if they continue, replace the memory module that the log names"},
	{findingid.KernelHung, NoReading, lazyregexp.New(`INFO: task (\S+) blocked for more than \d+ seconds`), record.Warn,
		"a process hung in the kernel", "check the call trace after this message: storage, RDMA or GPU driver"},
	{findingid.KernelHung, NoReading, lazyregexp.New(`watchdog: BUG: soft lockup - (CPU#\d+)`), record.Fail, "a CPU was stuck in the kernel",
		"check the call trace after this message; update kernel and drivers"},
	{findingid.KernelMCE, NoReading, lazyregexp.New(`(?:mce: )?\[Hardware Error\]: (Machine check|CPU \d+|.*Uncorrected)`),
		record.Warn, "a machine check", "check the memory module or CPU that the log names (rasdaemon, BMC)"},
	{findingid.KernelOOM, NoReading, lazyregexp.New(`(?i)out of memory: kill(?:ed)? process (\d+ ?\([^)]{0,64}\))`), record.Warn,
		"a process was killed for lack of memory",
		"give the job more memory, or reduce its size"},
	{findingid.KernelIOMMU, NoReading, lazyregexp.New(`(?i)(?:DMAR:.*(?:fault|device \[)|AMD-Vi:.*IO_PAGE_FAULT)`), record.Warn,
		"the IOMMU blocked a device's memory access",
		"boot with iommu=pt; for GPU peer access, also check ACS"},
}

// hasKernelWord is a fast filter: every known line contains one of these words.
var hasKernelWord = lazyregexp.AnyWord(
	"xid", "cable", "temperature", "insufficient power", "available pcie", "health", "fatal", "assert_var",
	"link down", "link is down", "aer", "pcie bus error", "rminitadapter", "rm_init", "api mismatch", "amdgpu", "edac",
	"blocked for more", "soft lockup", "hardware error", "out of memory", "dmar", "amd-vi", "nv_get_p2p",
	"cause a leak", "_one failed", "firmware over", "firmware version", "e-switch", "link up", "fallen off",
)

// KernelFinding is a finding about a kernel log, with its lines.
type KernelFinding struct {
	record.Finding
	Lines []KernelLine
}

// KernelLine is a known line of a kernel log.
type KernelLine struct {
	Text    string // shortened
	Reading Reading
	Code    string // of an SXid
	whole   string
}

func newKernelLine(line string, r Reading) KernelLine {
	l := KernelLine{Text: section.Shorten(line), Reading: r, whole: line}
	if m := sxidCode.FindStringSubmatch(line); m != nil {
		l.Code = m[1]
	}
	return l
}

// Devices returns the PCI addresses that the line is about.
func (l KernelLine) Devices() (all []string) {
	maxDevices := 2 // a root port, and the source of its error
	if l.Reading == PCIeLinkState {
		maxDevices = 1 // the second only limits the first
	}
	for _, m := range pciAddress.FindAllStringSubmatch(l.whole, maxDevices) {
		all = append(all, strings.ToLower(m[0]))
	}
	// A root port only reports the error of the source that it names. Of multiple errors it names only the first source.
	if len(all) == 2 && strings.Contains(l.whole, " received") && !strings.Contains(l.whole, "Multiple") {
		return all[1:]
	}
	return all
}

// ParseKernel returns the Xids of a kernel log, which are not judged yet, and the findings about its other lines.
func ParseKernel(text, node string, from judge.Origin) (xs []judge.Xid, out []KernelFinding) {
	type key struct {
		id, subject string
		verdict     record.Verdict // a warning must not hide a failure
	}
	starting := map[string]bool{} // NICs that have not reported on their cable since the driver started
	index := map[key]int{}
	laterLoads := strings.Count(text, driverLoaded)
	for line := range section.SplitLines(text) {
		laterLoads -= strings.Count(line, driverLoaded)
		if !hasKernelWord(line) {
			continue
		}
		if m := xidLine.FindStringSubmatch(line); m != nil {
			code := section.Int(m[2])
			xs = append(xs, judge.Xid{PCI: strings.ToLower(section.PCIAddress(m[1])), Code: code, Line: section.Shorten(line)})
			continue
		}
		if m := fallenOffBus.FindStringSubmatch(line); m != nil {
			pci := strings.ToLower(section.PCIAddress(m[1]))
			if !slices.ContainsFunc(xs[max(0, len(xs)-64):], func(x judge.Xid) bool { return x.PCI == pci && x.Code == 79 }) {
				xs = append(xs, judge.Xid{PCI: pci, Code: 79, Line: section.Shorten(line)})
			}
		}
		if m := driverProgress.FindStringSubmatch(line); m != nil {
			starting[m[1]] = m[2] != ""
		}
		for _, e := range kernelEvents {
			m := e.line.FindStringSubmatch(line)
			if m == nil {
				continue
			}
			subject := "kernel log"
			if len(m) > 1 && m[1] != "" {
				subject = m[1]
			}
			if starting[subject] && strings.Contains(line, "Cable unplugged") {
				e.id, e.verdict, e.meaning, e.remedy = findingid.KernelNoCable, record.Warn,
					"the port had no cable when its driver started", "connect a cable if the port should be in use"
				e.reading, starting[subject] = PortState, false
			}
			if e.reading == DriverVersions && laterLoads > 0 {
				e.verdict, e.meaning, e.remedy = record.Warn,
					"the driver and its libraries had different versions, but the driver was loaded again later", "check that nvidia-smi works"
			}
			k := key{e.id, subject, e.verdict}
			if _, ok := index[k]; !ok {
				index[k] = len(out)
				out = append(out, KernelFinding{Finding: record.Finding{ID: e.id, Node: node, Subject: subject, Verdict: e.verdict, Got: e.meaning,
					Remedy: e.remedy, Want: "none", Device: record.Device{PCI: strings.ToLower(pciAddress.FindString(subject))},
					Evidence: []record.Evidence{{From: string(from), Value: section.Shorten(line)}}}})
			}
			out[index[k]].Lines = append(out[index[k]].Lines, newKernelLine(line, e.reading))
			break
		}
	}
	for i := range out {
		out[i].judgeCount()
	}
	return xs, out
}

// minRepeatedLines is the number of equal lines from which an event that healthy nodes have too is a fault.
const minRepeatedLines = 3

// judgeCount applies the rules that depend on the number of lines.
func (f *KernelFinding) judgeCount() {
	n := len(f.Lines)
	if f.ID == findingid.KernelLink && n < minRepeatedLines { // drivers log this at boot and whenever an interface is configured
		f.Verdict, f.Remedy = record.Pass, ""
	}
	if f.ID == findingid.KernelDeviceTimeout && n >= minRepeatedLines { // a NIC survives a single timeout
		f.Verdict = record.Fail
	}
	if n > 1 {
		f.Got += fmt.Sprintf(" (%d lines)", n)
	}
}

// syslogHost matches "Mar 3 10:04:01 gpu2 kernel: …", also with an ISO time or a domain.
var syslogHost = lazyregexp.New(`\d\d:\d\d:\d\d\S* ([A-Za-z][\w-]{0,62})(?:\.\S*)? kernel: `)

// CheckSyslog checks a kernel log. A log of several hosts is checked per host, because their GPUs have the same PCI
// addresses.
func CheckSyslog(s section.Section) (out []record.Finding) {
	if s.Node != "" || !s.Mentions(" kernel: ") {
		return checkKernelLog(s)
	}
	hosts, host := []string{""}, ""
	by := map[string][]string{}
	var header string // of host, without the time
	for _, l := range s.Lines {
		if host != "" && strings.Contains(l, header) { // spares most lines the pattern
			by[host] = append(by[host], l)
			continue
		}
		if m := syslogHost.FindStringSubmatch(l); m != nil && m[1] != "localhost" {
			host, header = m[1], m[0][strings.IndexByte(m[0], ' '):]
			if by[host] == nil {
				hosts = append(hosts, host)
			}
		} else if !strings.HasPrefix(l, " ") { // an indented line continues the previous one
			host = ""
		}
		by[host] = append(by[host], l)
	}
	if len(hosts[1:]) < 2 {
		return checkKernelLog(s)
	}
	for _, h := range hosts {
		out = append(out, checkKernelLog(section.Section{Node: h, Lines: by[h]})...)
	}
	return out
}

// joinWrapped returns the log as one text, with the NVIDIA driver's three-line message about a lost GPU on one
// line.
func joinWrapped(log []string) string {
	out := slices.Clone(log)
	for i, l := range log {
		if !strings.Contains(l, "NVRM: The NVIDIA GPU ") {
			continue
		}
		for _, next := range log[i+1 : min(i+3, len(log))] {
			if _, rest, ok := strings.Cut(next, "NVRM:"); ok &&
				section.ContainsAny(rest, []string{"installed in this", "off the bus and is not"}) {
				out[i] += rest
			}
		}
	}
	return strings.Join(out, "\n")
}

// checkKernelLog checks the last boot in one host's saved kernel log.
func checkKernelLog(s section.Section) (out []record.Finding) {
	s.Lines = withoutEarlierBoots(s)
	xids, others := ParseKernel(joinWrapped(s.Lines), s.Node, "kernel log")
	if len(xids) > 0 {
		out = judge.Xids(xids, s.Node, "kernel log")
	}
	for _, f := range others {
		out = append(out, f.Finding)
	}
	out = append(out, UnknownMessages(s.Lines, s.Node)...)
	if out == nil && slices.ContainsFunc(s.Lines, isDriverMessage) {
		out = []record.Finding{{ID: findingid.KernelLog, Node: s.Node, Subject: "kernel log", Verdict: record.Pass,
			Got: "the GPU and NIC drivers report no known fault"}}
	}
	return out
}

// CheckIOMMU warns of a boot in which the IOMMU translates addresses. The kernel logs its default domain type even if the
// IOMMU is off, so a device must also have joined a group.
func CheckIOMMU(s section.Section) (out []record.Finding) {
	for _, line := range s.Lines {
		switch _, kind, hasDefault := strings.Cut(line, "iommu: Default domain type: "); {
		case strings.HasPrefix(kind, "Translated"):
			out = []record.Finding{{ID: findingid.IOMMU, Node: s.Node, Subject: "Translated", Verdict: record.NA,
				Got:      "only the default mode: the log shows no device in an IOMMU group",
				Evidence: []record.Evidence{{From: "kernel log", Value: section.Shorten(line)}}}}
		case hasDefault:
			out = nil
		case out != nil && strings.Contains(line, "Adding to iommu group"):
			out[0].Verdict, out[0].Got, out[0].Remedy = record.Warn, "the IOMMU translates every DMA transfer", "boot with iommu=pt"
			return out
		}
	}
	return out
}
