package compare

import (
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// The values of carriers that a lesser one does not prove.
const (
	overRDMA      = "over RDMA"
	inGPUMemory   = "in GPU memory"
	withGPUDirect = "with GPUDirect RDMA"
	overPeerLinks = "over GPU peer access"
)

// carriers are the aspects of what carried a result's data. Each function returns "" if the result does not say.
var carriers = []struct {
	of   func(*Sample) string
	best string
}{
	{networkOf, overRDMA},
	{memoryOf, inGPUMemory},
	{stagingOf, withGPUDirect},
	{peerLinkOf, overPeerLinks},
}

func networkOf(r *Sample) string {
	switch path := ncclpath.Presumed(r.Result); {
	case r.UsesLink(record.LinkTCP) || path.Sockets:
		return "over TCP"
	case r.UsesLink(record.LinkVerbs) || path.RDMA:
		return overRDMA
	}
	return ""
}

func memoryOf(r *Sample) string {
	switch {
	case r.InGPU():
		return inGPUMemory
	case r.Memory == record.MemoryHost:
		return "in host memory"
	}
	return ""
}

// stagingOf says how GPU data reached the NICs. Only NCCL's channels and counted bytes show that.
func stagingOf(r *Sample) string {
	const staged = "staged through host memory"
	path := ncclpath.Of(r.Effective)
	switch {
	case networkOf(r) != overRDMA:
		return ""
	case path.GPUDirect, r.Staged != nil && *r.Staged == 0:
		return withGPUDirect
	case path.Staged, r.Staged != nil && *r.Staged == 1:
		return staged
	}
	return ""
}

// peerLinkOf says how the GPUs of one node exchanged data.
func peerLinkOf(r *Sample) string {
	switch path := ncclpath.Presumed(r.Result); {
	case r.UsesLink(record.LinkPeerAccess) || path.Peer || path.Multicast:
		return overPeerLinks
	case r.UsesLink(record.LinkStaged) || path.SharedMemory:
		return "over shared memory"
	}
	return ""
}

// A carrierChange says that a variant was not measured over the same link or memory as the baseline.
type carrierChange struct {
	text string
	lost string // what carried the baseline, if something lesser carried the variant
}

// carrierChanges compares the links and memory of a variant with those of the baseline, in the cases that both have. A side
// that used two links for one case counts too, because its launches were merged.
func carrierChanges(sides []Input, side int, cases map[string][][]Sample, order []string) (all []carrierChange) {
	for _, carrier := range carriers {
		var base, mine []string
		for _, k := range order {
			a, b := valuesOf(cases[k][0], carrier.of), valuesOf(cases[k][side], carrier.of)
			if a != nil && b != nil && (len(b) > 1 || !slices.Equal(a, b)) {
				base, mine = textfmt.AppendUnique(base, a...), textfmt.AppendUnique(mine, b...)
			}
		}
		if mine == nil {
			continue
		}
		change := carrierChange{text: fmt.Sprintf("%s ran %s, and %s %s", textfmt.SanitizeCell(sides[side].Label),
			strings.Join(mine, " or "), textfmt.SanitizeCell(sides[0].Label), strings.Join(base, " or "))}
		if slices.Contains(base, carrier.best) && !slices.Equal(mine, []string{carrier.best}) {
			change.lost = carrier.best
		}
		all = append(all, change)
	}
	return all
}

// valuesOf returns the distinct values of the measured results, without "".
func valuesOf(results []Sample, of func(*Sample) string) (values []string) {
	for i := range results {
		if r := &results[i]; r.Error == "" && !r.IsPrediction() && of(r) != "" {
			values = textfmt.AppendUnique(values, of(r))
		}
	}
	return values
}

// describeCarriers adds the changes of link and memory to a conclusion, and returns those that are only worth a note.
func (c *Comparison) describeCarriers(out *conclusion.Conclusion) (notes []string) {
	for _, change := range c.carriers {
		if change.lost == "" {
			notes = append(notes, change.text)
		} else {
			out.AddUnjudged("the speed " + change.lost + ": " + change.text)
		}
	}
	return notes
}
