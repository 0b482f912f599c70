package judge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Kind is the role of a PCI device in a collective.
type Kind int

// The kinds of device. Other devices and empty slots are not judged.
const (
	Other Kind = iota
	NIC
	GPU
	Bridge
)

// PCI describes a device of the PCI tree. Nil and zero values mean unknown.
type PCI struct {
	Origin
	Node, Addr, Name   string // "0000:3b:00.0", "Mellanox … [ConnectX-6]"
	Kind               Kind
	Speed, MaxSpeed    float64  // GT/s per lane
	Width, MaxWidth    int      // lanes; −1 if reported as none (an empty slot)
	Path               []string // upstream bridges, root port first
	Root               bool     // known to be a root port
	FastestRoot        float64  // GT/s of the machine's fastest root port, used or not
	Busy               *bool    // the GPU is under load
	C2C                bool     // the GPU's driver reports NVLink-C2C
	DataDirect         bool     // a NIC's second PCI function, through which it reaches a GPU
	PortGbps           float64  // total rate of a NIC's ports
	CardGbps           float64  // the same for all functions of its card, if several ports are active
	ACS                *uint16  // ACS control register of a bridge
	ACSDenied          bool     // the register exists, but reading it was not permitted
	Payload, ReadReq   int      // max payload size and max read request size, bytes
	MaxPayload         int      // largest supported payload, bytes
	Relaxed            *bool    // relaxed ordering is enabled
	Fatal, Correctable *uint64  // AER counts since boot
	NonFatal           *uint64
}

// Device returns the device of findings.
func (d PCI) Device() record.Device { return record.Device{PCI: d.Addr} }

// Subject returns the name of the device in findings.
func (d PCI) Subject() string {
	kind := []string{"PCI device", "NIC", "GPU", "PCI bridge"}[d.Kind]
	return kind + " " + cmp.Or(d.Addr, "at an unknown address")
}

func formatLink(speed float64, width int) string {
	s, w := "? GT/s", "x?"
	if speed > 0 {
		s = formatNumber(speed) + " GT/s"
	}
	if width > 0 {
		w = fmt.Sprintf("x%d", width)
	}
	return s + " " + w
}

// PCIeLinks judges the PCIe links of NICs, GPUs and their upstream bridges. The expected speed and width are the lower
// of the two ends' maxima. The speed and width of an idle GPU's own link may be reduced (nvidia-smi(1)); those of a NIC or
// switch are not.
func PCIeLinks(devices []PCI) []record.Finding {
	by := map[string]PCI{}
	for _, d := range devices {
		by[d.Node+" "+d.Addr] = d
	}
	var out []record.Finding
	seen := map[string]bool{}
	hasDataDirect := slices.ContainsFunc(devices, func(d PCI) bool { return d.DataDirect })
	hasBoard := slices.ContainsFunc(devices, PCI.isOnBoard)
	for _, d := range devices {
		if d.Kind != NIC && d.Kind != GPU || seen[d.slotKey()] {
			continue
		}
		seen[d.slotKey()] = true
		above := PCI{}
		chain := append(slices.Clone(d.Path), d.Addr)
		for i, a := range chain {
			x, ok := by[d.Node+" "+a]
			if a == d.Addr {
				x, ok = d, true
			}
			if !ok {
				above = PCI{}
				continue
			}
			// A link is judged at its downstream end, so the root port, which comes first, is skipped.
			if key := d.Node + " " + a; a == d.Addr || above.Addr != "" && !seen[key] {
				seen[key] = true
				slow := slowIsFault
				if d.Kind == GPU && i >= len(d.Path)-1 { // either end of the GPU's own link
					slow = slownessOf(d, devices)
				}
				end := x
				if (len(d.Path)-i)%2 == 1 { // every second bridge is a downstream port
					end = x.limitedBy(by[d.Node+" "+chain[i+1]])
				}
				if hasDataDirect {
					end.PortGbps = 0 // the traffic of GPUs takes another link
				}
				f := linkFinding(end, above, slow)
				if a == d.Addr && !hasBoard {
					nameSlotLimit(&f, d, d.slowestLink(by))
				}
				nameCPULimit(&f, x)
				if hardware.GPUOf(d.Name).Has(hardware.PlaceholderPCIe) {
					f.Verdict, f.Got, f.Want, f.Remedy = record.NA, "a placeholder: the GPU is part of the CPU's chip", "", ""
				} else if d.OnC2C() || d.DataDirect {
					assumeSlot(&f)
				}
				out = append(out, f)
			}
			above = x
		}
	}
	return out
}

// slowness is what it means if a link runs below its highest speed.
type slowness int

const (
	slowIsFault slowness = iota
	slowSavesPower
	slowOnIdleCard  // it saves power, and may also use fewer lanes for that
	slowUnlikeMost  // the same may hold for a GPU of unknown form, but most idle ones of its model are faster
	slowUnlikePeers // idle modules of the same model are faster
	slowUnlikeSXM   // idle modules keep their speed (NVIDIA/k8s-test-infra has captures of A100, H100 and B200)
)

// slownessOf explains a slow link of a GPU. Cards change their speed with every use, so they are judged only under load.
func slownessOf(gpu PCI, devices []PCI) slowness {
	if gpu.Busy != nil && *gpu.Busy {
		return slowIsFault
	}
	if hardware.GPUOf(gpu.Name).IsCard() {
		return slowOnIdleCard
	}
	module, peers, faster := hardware.GPUOf(gpu.Name).IsModule(), 0, 0
	for _, d := range devices {
		if d.Kind != GPU || d.Node != gpu.Node || d.Name != gpu.Name || d.Addr == gpu.Addr {
			continue
		}
		peers++
		if isIdle := d.Busy == nil && module || d.Busy != nil && !*d.Busy; isIdle && d.Speed > gpu.Speed {
			faster++
		}
	}
	switch {
	case module && faster > 0:
		return slowUnlikePeers
	case module:
		return slowUnlikeSXM
	case 2*faster > peers:
		return slowUnlikeMost
	}
	return slowSavesPower
}

// limitedBy returns the downstream port d, with its maxima lowered to those of the device below it.
func (d PCI) limitedBy(below PCI) PCI {
	if below.MaxSpeed > 0 && below.MaxWidth > 0 {
		d.MaxSpeed, d.MaxWidth = min(d.MaxSpeed, below.MaxSpeed), min(d.MaxWidth, below.MaxWidth)
	}
	return d
}

// slotKey returns a key that is equal for the functions of one card, whose link is judged only once.
func (d PCI) slotKey() string {
	if n := len(d.Addr); n > 2 && d.Addr[n-2] == '.' {
		return fmt.Sprint("slot ", d.Node, " ", d.Addr[:n-2], " ", d.Kind, d.Speed, d.Width, d.MaxSpeed, d.MaxWidth)
	}
	return "slot " + d.Node + " " + d.Addr + d.Name
}

func linkFinding(d, above PCI, why slowness) record.Finding {
	f := record.Finding{ID: findingid.PCIeLink, Node: d.Node, Subject: d.Subject(), Device: d.Device(), Verdict: record.Pass}
	f.Got, f.Want = formatLink(d.Speed, d.Width), formatLink(d.MaxSpeed, d.MaxWidth)
	f.Evidence = append(f.Evidence, d.evidence("current_link_speed, current_link_width", f.Got),
		d.evidence("max_link_speed, max_link_width", f.Want))
	if d.Speed > 0 && d.Width > 0 {
		f.Slot = &record.Slot{GTs: d.Speed, Lanes: d.Width, PCI: d.Addr}
	}
	speed, width, slot := d.MaxSpeed, d.MaxWidth, false
	if above.MaxSpeed > 0 && above.MaxSpeed < speed {
		speed, slot = above.MaxSpeed, true
	}
	if above.MaxWidth > 0 && above.MaxWidth < width {
		width, slot = above.MaxWidth, true
	}
	if slot {
		f.Evidence = append(f.Evidence, above.evidence("max_link_speed, max_link_width", formatLink(above.MaxSpeed, above.MaxWidth)))
		f.Want = formatLink(speed, width) + " (the port above, " + above.Addr + ", supports no more)"
	}
	slow := d.Speed > 0 && d.Speed < speed*0.99
	switch {
	case d.Speed == 0 || d.Width == 0 || d.MaxSpeed == 0 && d.MaxWidth == 0:
		f.Verdict, f.Got, f.Want = record.Unknown, "the link is not reported (usual in virtual machines): "+f.Got, ""
	case d.Width > 0 && d.Width < width:
		f.Verdict = record.Fail
		f.Got += d.usableRate()
		f.Remedy = "reseat the card and its riser, and check the slot's wiring and its bifurcation in the BIOS; " +
			"the cable and fabric are not the cause"
		if why == slowOnIdleCard {
			deferToLoad(&f, "but an idle card may use fewer lanes")
		}
	case slow:
		judgeSlowLink(&f, d, why)
	case slot && d.Kind == NIC && d.PortGbps > 0 && hardware.PCIeGbps(d.Speed, d.Width) < d.PortGbps:
		f.Verdict = record.Warn
		f.Got += d.usableRate()
		f.Remedy = fasterSlotRemedy
	case d.MaxSpeed == 0 || d.MaxWidth == 0:
		f.Verdict = record.Unknown
		f.Got += ": the device's maximum is not reported"
		f.Want = ""
	}
	return f
}

// judgeSlowLink judges a link that has all its lanes, but runs below its highest speed.
func judgeSlowLink(f *record.Finding, d PCI, why slowness) {
	const unlikePeers = "idle GPUs of the same model are faster"
	f.Remedy = "read current_link_speed again while the GPU is busy"
	switch why {
	case slowUnlikeSXM:
		f.Verdict, f.Got = record.Warn, f.Got+": this model usually keeps its link speed when it is idle"
	case slowUnlikeMost:
		f.Verdict, f.Got = record.Warn, f.Got+": "+unlikePeers
	case slowSavesPower, slowOnIdleCard:
		f.Verdict, f.Got = record.Unknown, f.Got+": an idle GPU lowers its link speed to save power"
	default:
		f.Verdict, f.Got = record.Fail, f.Got+d.usableRate()
		if why == slowUnlikePeers {
			f.Got += "; " + unlikePeers
		}
		f.Remedy = "reseat the card and its riser, and check the slot's speed in the BIOS; the cable and fabric are not the cause"
	}
}

// usableRate returns a clause on what the link carries, or "" if that is unknown.
func (d PCI) usableRate() string {
	raw := hardware.PCIeGbps(d.Speed, d.Width)
	if raw <= 0 {
		return ""
	}
	text := fmt.Sprintf(": %.0f Gb/s raw, about %.0f Gb/s usable", raw, raw*hardware.PCIeEfficiency)
	if raw < d.PortGbps {
		text += fmt.Sprintf(", less than the %s Gb/s of its ports", formatNumber(d.PortGbps))
	}
	return text
}

// Bits of the ACS control register (PCI Express base specification 7.7.11.3).
const (
	acsSource   = 1 << 0
	acsRequest  = 1 << 2
	acsComplete = 1 << 3
	acsUpstream = 1 << 4
)

// ACSRedirects judges the ACS settings of bridges. Redirection sends peer-to-peer traffic to the root complex and
// back. The caller chooses the bridges: those above NICs and GPUs, or all of them if the tree is unknown.
func ACSRedirects(bridges []PCI) []record.Finding {
	var out []record.Finding
	for _, b := range bridges {
		f := record.Finding{ID: findingid.PCIeACS, Node: b.Node, Subject: b.Subject(), Device: b.Device(), Verdict: record.Pass,
			Want: "no redirection (ReqRedir and CmpltRedir off)"}
		switch {
		case b.ACS == nil && b.ACSDenied:
			f.Verdict, f.Got = record.Unknown, "no permission to read its PCI capabilities"
			f.Remedy = "run as root"
		case b.ACS == nil:
			f.Verdict, f.Got, f.Want = record.NA, "the bridge does not support ACS", ""
		case *b.ACS&(acsRequest|acsComplete) != 0:
			f.Verdict = record.Fail
			f.Got = formatACS(*b.ACS) + ": peer-to-peer traffic is redirected to the root complex, " +
				"which can slow down, hang or corrupt GPU peer access and GPUDirect"
			command := ""
			if b.Addr != "" {
				command = " (setpci -s " + textfmt.ShellQuote(b.Addr) + " ECAP_ACS+0x6.w=0000)"
			}
			f.Remedy = "disable ACS in the BIOS, or clear the bits at every boot" + command +
				"; a virtual machine needs ACS, so enable address translation services (ATS) instead"
		case *b.ACS&(acsSource|acsUpstream) == acsSource: // both stay set when Linux disables redirection (pci=disable_acs_redir)
			f.Verdict, f.Got = record.Warn, formatACS(*b.ACS)+": source validation alone does not redirect"
			f.Remedy = "if peer-to-peer transfers still hang, check the IOMMU mode (iommu=pt)"
		default:
			f.Got = formatACS(*b.ACS)
		}
		if b.ACS != nil {
			f.Evidence = []record.Evidence{b.evidence("ACSCtl", formatACS(*b.ACS))}
		}
		out = append(out, f)
	}
	return out
}

func formatACS(v uint16) string {
	var on []string
	for i, n := range []string{"SrcValid", "TransBlk", "ReqRedir", "CmpltRedir", "UpstreamFwd", "EgressCtrl", "DirectTrans"} {
		if v&(1<<i) != 0 {
			on = append(on, n+"+")
		}
	}
	if on == nil {
		on = []string{"all off"}
	}
	return fmt.Sprintf("%#04x %s", v, strings.Join(on, " "))
}

// The smallest transfers that get no warning, in bytes.
const (
	minPayload     = 256
	minReadRequest = 512
)

// PCIeTransfers judges the payload size, read request size and relaxed ordering of NICs and GPUs.
func PCIeTransfers(devices []PCI) []record.Finding {
	var out []record.Finding
	for _, d := range devices {
		if d.Kind != NIC && d.Kind != GPU || d.DataDirect {
			continue
		}
		f := record.Finding{ID: findingid.PCIeTransfers, Node: d.Node, Subject: d.Subject(), Device: d.Device(), Verdict: record.Pass,
			Want: fmt.Sprintf("payload of %d B or the path's maximum, read request of at least %d B, relaxed ordering on",
				minPayload, minReadRequest)}
		if d.Payload == 0 || d.ReadReq == 0 {
			f.Verdict, f.Got = record.Unknown, "no permission to read its PCI capabilities"
			f.Remedy = "run as root"
			out = append(out, f)
			continue
		}
		f.Got = fmt.Sprintf("payload %d B, read request %d B", d.Payload, d.ReadReq)
		f.Evidence = []record.Evidence{d.evidence("DevCtl", f.Got)}
		if d.Relaxed != nil {
			f.Got += ", relaxed ordering " + onOff(*d.Relaxed)
		}
		switch {
		case d.Payload < minPayload && d.MaxPayload >= minPayload:
			f.Verdict = record.Warn
			f.Remedy = fmt.Sprintf("raise the payload size in the BIOS, or boot with pci=pcie_bus_perf; the device supports %d B",
				d.MaxPayload)
		case d.ReadReq < minReadRequest:
			f.Verdict, f.Remedy = record.Warn, "raise the read request size in the BIOS; 4096 B suits NICs of 200 Gb/s and more"
		case d.Kind == NIC && d.Relaxed != nil && !*d.Relaxed:
			f.Verdict = record.Warn
			f.Remedy = "enable relaxed ordering in the BIOS (and PCI_WR_ORDERING=1 in the NIC firmware), and reboot; " +
				"without it GPUDirect is slow on some hosts"
		}
		if slices.ContainsFunc(devices, PCI.OnC2C) {
			assumeSlot(&f)
		}
		out = append(out, f)
	}
	return out
}
