package nvidia

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/capture/section"
	"busbw/worker/judge"
	"busbw/worker/topo"
)

// firstMatrixRow matches the first row of nvidia-smi topo -m, but not that of topo -p2p.
var firstMatrixRow = lazyregexp.New(`\bGPU0\W+X\W+(?:NV\d|PIX|PXB|PHB|NODE|SYS|SOC)`)

// Matrices holds the outputs of nvidia-smi topo -m in one section.
type Matrices struct {
	Topologies []record.Topology
	unread     []string // why other matrices could not be parsed
}

// ParseMatrices parses every output of nvidia-smi topo -m in a section.
func ParseMatrices(s section.Section) Matrices {
	var all []record.Topology
	var unread []string
	for _, matrix := range topo.Matrices(s.Text()) {
		head, _, _ := strings.Cut(matrix, "\n")
		switch t, err := topo.ParseMatrix(s.Node, matrix); {
		case err == nil:
			all = append(all, t)
		case !errors.Is(err, topo.ErrNoMatrix):
			unread = append(unread, err.Error())
		case strings.Contains(head, "Affinity"):
			unread = append(unread, "it has no complete row")
		}
	}
	begun := sliceutil.Count(s.Lines, firstMatrixRow.MatchString)
	if begun > len(all)+len(unread) {
		unread = append(unread, "no header matches its rows")
	}
	return Matrices{all, unread}
}

// Check judges each matrix separately.
func (m Matrices) Check(s section.Section) (out []record.Finding) {
	for _, why := range m.unread {
		out = append(out, record.Finding{ID: findingid.Output, Node: s.Node, Subject: "topology matrix", Verdict: record.Warn,
			Got:  "cannot be parsed: " + why,
			Want: "a header with GPU0 GPU1 …, and a row per GPU", Evidence: []record.Evidence{{From: "nvidia-smi topo -m", Value: why}},
			Remedy: "save it unchanged (nvidia-smi topo -m > FILE)"})
	}
	for i, t := range m.Topologies {
		for _, f := range judgeTopology(s, t, "nvidia-smi topo -m") {
			if i > 0 {
				f.Subject += fmt.Sprint(" of matrix ", i+1)
			}
			out = append(out, f)
		}
	}
	return out
}

func judgeTopology(s section.Section, t record.Topology, from judge.Origin) []record.Finding {
	alone := topo.IsolatedGPUs(t)
	out := append(judge.NVLinkPeers(t, alone, from, s.Node), judge.NICDistances(t, nil, from, s.Node, false)...)
	for _, odd := range t.Odd {
		if slices.ContainsFunc(alone, func(g int) bool { return odd == topo.IsolatedGPUText(g) }) {
			continue // already reported
		}
		out = append(out, record.Finding{ID: findingid.Topology, Node: s.Node, Subject: "topology", Verdict: record.Warn,
			Got: odd, Want: "the same as elsewhere in the node",
			Evidence: []record.Evidence{{From: string(from), Value: odd}},
			Remedy:   "compare with another node of the same type; check the device's links and slot"})
	}
	if len(out) == 0 { // show that the matrix was recognized
		out = append(out, record.Finding{ID: findingid.GPUNVLink, Node: s.Node, Subject: "GPUs", Verdict: record.NA,
			Got: "no NVLink in the matrix"})
	}
	return out
}

// MaxNVLinks returns the highest NV# of each matrix. A lost NVSwitch lowers it for all GPUs alike, so only a
// comparison with other nodes reveals the loss.
func (m Matrices) MaxNVLinks() (out []string) {
	for _, t := range m.Topologies {
		if len(t.Bonds) > 0 {
			out = append(out, fmt.Sprint(slices.MaxFunc(t.Bonds, func(a, b record.GPULink) int { return a.Links - b.Links }).Links))
		}
	}
	return out
}

var (
	peerRow     = lazyregexp.New(`^\s*GPU(\d{1,3})((?:\s+(?:X|OK|[CGT]?NS|DR|U)){2,256})\s*$`)
	peerCommand = lazyregexp.New(`topo\s+-p2p\s+([a-z]+)`)
)

// peerCauses explains the codes that nvidia-smi topo -p2p prints for a pair without peer access.
var peerCauses = map[string]string{
	"CNS": "the chipset is not supported", "GNS": "the GPU does not support it", "TNS": "the topology is not supported",
	"NS": "not supported", "DR": "disabled by a driver setting", "U": "unknown to the driver",
}

// peerMatrix is one output of nvidia-smi topo -p2p.
type peerMatrix struct {
	capability string // "r", "w", "n", "a" or "p"; "" if unknown
	rows       map[int][]string
}

// CheckPeerAccess checks the matrices of nvidia-smi topo -p2p.
func CheckPeerAccess(s section.Section) []record.Finding {
	var all []peerMatrix
	capability := ""
	for _, l := range s.Lines {
		if m := peerCommand.FindStringSubmatch(l); m != nil {
			capability = m[1]
		}
		m := peerRow.FindStringSubmatch(l)
		if m == nil {
			continue
		}
		if len(all) == 0 || all[len(all)-1].rows[section.Int(m[1])] != nil {
			all, capability = append(all, peerMatrix{capability, map[int][]string{}}), ""
		}
		all[len(all)-1].rows[section.Int(m[1])] = strings.Fields(m[2])
	}
	return sliceutil.Map(all, func(m peerMatrix) record.Finding { return m.judge(s) })
}

// judge never fails a matrix, because many products have no peer access by design. Few have NVLink or atomics
// between all pairs, so for those capabilities only an isolated GPU is reported.
func (m peerMatrix) judge(s section.Section) record.Finding {
	var causes, isolated []string
	gpus, paths, without := 0, 0, 0
	for _, gpu := range slices.Sorted(maps.Keys(m.rows)) {
		row := m.rows[gpu]
		gpus, paths = max(gpus, len(row)), paths+len(row)-1
		if !slices.Contains(row, "OK") {
			isolated = append(isolated, fmt.Sprint("GPU ", gpu))
		}
		for _, w := range row {
			if why := peerCauses[w]; why != "" {
				without++
				causes = textfmt.AppendUnique(causes, why)
			}
		}
	}
	from := strings.TrimSpace("nvidia-smi topo -p2p " + m.capability)
	optional := map[string]string{"n": " over NVLink", "a": " for atomics"}[m.capability]
	f := record.Finding{ID: findingid.GPUPeerAccess, Node: s.Node, Subject: "GPUs", Verdict: record.Warn,
		Got: fmt.Sprintf("no peer access%s on %d of %d paths: %s", optional, without, paths, strings.Join(causes, ", "))}
	switch {
	case without == 0 && len(m.rows) < gpus:
		return s.Truncated("GPUs", fmt.Sprintf("%s shows %d of %d rows", from, len(m.rows), gpus))
	case without == 0:
		f.Verdict, f.Got = record.Pass, fmt.Sprintf("peer access%s between all %d GPUs", optional, gpus)
	case isolated != nil && without < paths:
		f.Got += "; isolated: " + textfmt.Some(isolated)
	case optional != "":
		f.Verdict = record.NA
	}
	if f.Verdict == record.Warn {
		f.Want = "peer access: without it, data is staged in host memory"
		f.Remedy = "most GeForce cards have none by design; otherwise check NVLink, the IOMMU, ACS and the virtual machine's settings"
	}
	f.Evidence = []record.Evidence{{From: from, Value: f.Got}}
	return f
}
