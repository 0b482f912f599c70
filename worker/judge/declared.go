package judge

import (
	"fmt"

	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// DeclaredLink is the PCIe link of a GPU or NIC in NCCL's topology XML. It has one speed and width, so it cannot be compared
// with the device's maximum. NCCL writes the lower maximum of both ends or, for GPUs in newer releases, the current link.
type DeclaredLink struct {
	Kind       Kind
	Addr, Name string
	Speed      float64 // GT/s per lane; 0 if unknown
	Width      int     // lanes; 0 if unknown
	PortGbps   float64 // of a NIC; 0 if unknown
	Switch     string  // the switch whose upstream link this is, if that is slower than the NIC's own
}

// DeclaredLinks judges the links of one node. A GPU's link must be as wide as those of the same model; its speed drops while it
// is idle. A NIC's link must carry the rate of its port. A virtual machine may understate all links by a generation, so a NIC
// fails only if its link carries at most half of that rate, or is slower than that of a NIC with the same rate.
func DeclaredLinks(links []DeclaredLink, from Origin, node string) (out []record.Finding) {
	widest := map[string]int{}       // of GPUs, by model
	fastest := map[float64]float64{} // of NICs in Gb/s, by port rate
	for _, l := range links {
		if l.Kind == GPU {
			widest[l.Name] = max(widest[l.Name], l.Width)
		} else {
			fastest[l.PortGbps] = max(fastest[l.PortGbps], hardware.PCIeGbps(l.Speed, l.Width))
		}
	}
	for _, l := range links {
		card := PCI{Kind: l.Kind, Addr: l.Addr}
		f := record.Finding{ID: findingid.PCIeLink, Node: node, Subject: card.Subject(), Device: card.Device(),
			Verdict: record.Pass, Got: formatLink(l.Speed, l.Width)}
		f.Evidence = []record.Evidence{from.evidence("link_speed, link_width", f.Got)}
		if l.Switch != "" {
			f.Got += " above switch " + l.Switch
		}
		raw := hardware.PCIeGbps(l.Speed, l.Width)
		if raw > 0 {
			f.Slot = &record.Slot{GTs: l.Speed, Lanes: l.Width, PCI: l.Addr}
		}
		switch {
		case raw == 0:
			f.Verdict, f.Got = record.Unknown, "the link is not reported (usual in virtual machines)"
		case l.Kind == GPU && l.Width < widest[l.Name]:
			f.Verdict, f.Want = record.Fail, fmt.Sprintf("x%d", widest[l.Name])
			f.Got += fmt.Sprintf(": other GPUs have x%d", widest[l.Name])
		case l.Kind == NIC && l.PortGbps == 0:
			f.Verdict = record.Unknown
			f.Got += ": the rate of its port is not reported"
		case l.Kind == NIC && raw < l.PortGbps:
			f.Verdict, f.Want = record.Warn, "a link that carries "+formatNumber(l.PortGbps)+" Gb/s"
			f.Got += fmt.Sprintf(": %.0f Gb/s raw, less than the %s Gb/s of %s", raw, formatNumber(l.PortGbps), l.Name)
			if 2*raw <= l.PortGbps || raw < fastest[l.PortGbps] {
				f.Verdict = record.Fail
			}
		}
		if f.Want != "" {
			f.Remedy = "compare LnkCap and LnkSta of the card and its slot (lspci -vv), and check the slot's wiring and bifurcation; " +
				"in a virtual machine, correct the links that it shows, or NCCL_TOPO_FILE"
		}
		out = append(out, f)
	}
	return out
}
