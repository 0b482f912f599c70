package nvidia

import (
	"busbw/reports/base/lazyregexp"
	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/capture/section"
	"busbw/worker/judge"
)

var (
	nvlinkGPU        = lazyregexp.New(`^\s*GPU\s+(\d{1,3}):\s*(\S.*?)\s*(?:\(UUID:\s*([^)]*)\))?\s*$`)
	nvlinkState      = lazyregexp.New(`^\s*Link\s+(\d{1,2}):\s*(?:(<?[Ii]n-?[Aa]ctive>?)|(\d+(?:\.\d+)?)\s*GB/s)`)
	nvlinkCounter    = lazyregexp.New(`^\s*Link\s+(\d{1,2}):\s*([A-Za-z][\w :()/-]{0,60}?)\s*:\s*(\d[\d.e+-]*|N/A)(?:\s|$)`)
	anyGPU           = lazyregexp.New(`\bGPU \d`)
	allLinksInactive = lazyregexp.New(`(?i)all links are in-?active`)
	ellipsis         = lazyregexp.New(`^\s*(\.{3,}|…|\[\.{3}\]|<snip>|\[snip\])\s*$`)
)

// CheckNVLinks checks the output of nvidia-smi nvlink -s and -e.
func CheckNVLinks(s section.Section) []record.Finding {
	var gpus []record.GPU
	cut := map[int]bool{}
	var cur *record.GPU
	at := func(index int, name string) *record.GPU {
		for i := range gpus {
			if gpus[i].Index == index {
				return &gpus[i]
			}
		}
		if len(gpus) >= 256 {
			return &record.GPU{}
		}
		gpus = append(gpus, record.GPU{Index: index, Name: name, Vendor: record.NVIDIA})
		return &gpus[len(gpus)-1]
	}
	link := func(n int) *record.NVLink {
		for i := range cur.NVLinks {
			if cur.NVLinks[i].Link == n {
				return &cur.NVLinks[i]
			}
		}
		cur.NVLinks = append(cur.NVLinks, record.NVLink{Link: n})
		return &cur.NVLinks[len(cur.NVLinks)-1]
	}
	seen, counters, index := false, nvlinkCounters{}, unnamedGPU
	for _, l := range s.Lines {
		if m := nvlinkGPU.FindStringSubmatch(l); m != nil {
			index = section.Int(m[1])
			cur = at(index, m[2])
			continue
		}
		if anyGPU.MatchString(l) { // the links below another program's message are not those of the GPU above it
			cur = nil
		}
		if m := nvlinkCounter.FindStringSubmatch(l); m != nil {
			counters.add(index, section.Int(m[1]), m[2], m[3])
		}
		if cur == nil {
			continue
		}
		if ellipsis.MatchString(l) {
			cut[cur.Index] = true
		}
		if m := nvlinkState.FindStringSubmatch(l); m != nil {
			n := section.Int(m[1])
			x := link(n)
			up := m[3] != ""
			x.Up = &up
			if up {
				f := section.Float(m[3])
				x.GBps = &f
			}
			seen = true
		}
		if allLinksInactive.MatchString(l) {
			up := false
			for n := range max(hardware.GPUOf(cur.Name).ChipLinks, 1) {
				link(n).Up, seen = &up, true
			}
		}
	}
	var out []record.Finding
	if seen {
		out = judge.NVLinks(gpus, "nvidia-smi nvlink -s", s.Node, cut)
	} else if l, m := s.Grep(allLinksInactive); m != nil {
		out = append(out, warnNoNVLink(s.Node, "every NVLink of a GPU is inactive",
			record.Evidence{From: "nvidia-smi nvlink -s", Value: section.Shorten(l)}))
	}
	return append(out, counters.judge(s.Node, "nvidia-smi nvlink -e")...)
}

// warnNoNVLink returns the finding for GPUs of unknown model on which no link is up.
func warnNoNVLink(node, got string, proof record.Evidence) record.Finding {
	return record.Finding{ID: findingid.GPUNVLink, Node: node, Subject: "GPUs", Verdict: record.Warn, Want: "links up",
		Evidence: []record.Evidence{proof},
		Got:      got + ": this is normal only for cards without a bridge, and the GPU model is unknown",
		Remedy: "on PCIe cards, check that a bridge is fitted and fully seated; " +
			"on SXM boards, check the fabric manager, then reset the GPU"}
}
