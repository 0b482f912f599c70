package pairs

import (
	"slices"
	"strings"

	"busbw/reports/hardware"
)

// Platform is a GPU model whose boards connect all GPUs by NVLink, so that the bandwidth between them is known. Its
// values apply only to a text that names the model.
type Platform struct {
	Name string

	models  []string // of package hardware
	memory  string   // a word of the name, if the limit depends on it
	minGBps float64  // of a unidirectional copy between any two of eight GPUs
	source  string   // of minGBps
	dip     knownDip
}

// knownDip describes a platform on which the bidirectional test of p2pBandwidthLatencyTest shows some GPUs as slow
// although no fault is known.
type knownDip struct {
	minShare float64 // of the typical bandwidth; slower GPUs still fail. 0: no dip is known.
	source   string
}

// The limits of a unidirectional copy between two of eight GPUs, from Azure's node health checks.
const (
	minSmallA100GBps = 235 // with 40 GB of memory
	minA100GBps      = 238
	minH100GBps      = 335
	minH200GBps      = 335
)

// platforms returns the known platforms, the more specific ones first.
func platforms() []Platform {
	const azure = "Azure's node health checks" // github.com/Azure/azurehpc-health-checks, conf/*.conf
	// In that report, four GPUs of an HGX A100 reach 518 GB/s with each other, and 425 GB/s with the other four.
	a100 := knownDip{minShare: 0.75, source: "github.com/NVIDIA/nccl-tests/issues/100"}
	return []Platform{
		{Name: "A100 SXM4 40GB", models: []string{"A100 SXM"}, memory: "40GB", minGBps: minSmallA100GBps, source: azure, dip: a100},
		{Name: "A100 SXM4", models: []string{"A100 SXM"}, minGBps: minA100GBps, source: azure, dip: a100},
		{Name: "H100 SXM", models: []string{"H100 SXM", "H100 80GB HBM3"}, minGBps: minH100GBps, source: azure},
		{Name: "H200", models: []string{"H200"}, minGBps: minH200GBps, source: azure},
	}
}

// PlatformIn returns the first known platform that text names, or nil.
func PlatformIn(text []byte) *Platform {
	all := platforms()
	for line := range strings.Lines(string(text)) {
		model := hardware.GPUIn(line).Model
		for i, p := range all {
			if slices.Contains(p.models, model) && strings.Contains(line, p.memory) {
				return &all[i]
			}
		}
	}
	return nil
}

// maxFourGPUShare is the fraction of a platform's limit that a third of its NVLinks cannot exceed: 100 GB/s on an A100,
// 150 GB/s on an H100.
const maxFourGPUShare = 0.45

// limit returns what the unidirectional copies of t must reach. A board of four GPUs has no NVSwitch, so a third of a
// GPU's links go to each of the others. A single faster copy shows that t covers part of a board of eight.
func (p *Platform) limit(t *Table) Limits {
	source := p.source + " for " + p.Name
	if len(t.Nodes) <= 4 && !slices.ContainsFunc(t.Bandwidth, func(s Sample) bool { return s.Value > maxFourGPUShare*p.minGBps }) {
		third := p.minGBps / 3
		return Limits{GBps: third, BothGBps: third, OfSmallBoard: true, Source: "assuming 4 GPUs without NVSwitch: a third of " + source}
	}
	return Limits{GBps: p.minGBps, BothGBps: p.minGBps, Source: source}
}

// GPULimit returns the limit that applies to a matrix of GPUs if the user sets none, or zero limits. staged is the same
// test with P2P disabled, or nil.
func (t *Table) GPULimit(staged *Table) Limits {
	if t.Platform != nil && t.Test == UnidirectionalCopy {
		return t.Platform.limit(t)
	}
	if staged == nil || len(staged.Bandwidth) == 0 {
		return Limits{}
	}
	// If no direct copy has half the speed of copies through host memory, P2P is broken on all GPUs. Compared only with
	// each other, they would pass.
	const minDirectShare = 0.5 // our choice
	half := minDirectShare * staged.MedianGBps()
	if slices.ContainsFunc(t.Bandwidth, func(s Sample) bool { return s.Value >= half }) {
		return Limits{}
	}
	return Limits{GBps: half, BothGBps: half, Source: "half of what the same GPUs reach with P2P disabled"}
}
