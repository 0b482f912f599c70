package measure

import (
	"busbw/coordinator/profile"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// noteDomains records in how many NVLink domains NCCL has found each pair of a test. byNode is as from EffectiveByNode.
func (a *acceptRun) noteDomains(r *record.Result, byNode []map[string]string) {
	if byNode == nil || r.Config[conclusion.MNNVLVariable] == "0" {
		return
	}
	for _, pair := range r.Pairs {
		for _, node := range []int{pair.A, pair.B} {
			path, n := ncclpath.Of(byNode[node]), a.networks[r.Hosts[node]]
			n.hasSplitPair = n.hasSplitPair || path.MinDomains > 1
			n.hasNVLinkPair = n.hasNVLinkPair || path.OnlyNVLink()
			a.networks[r.Hosts[node]] = n
		}
	}
}

// explainDetached gives the finding of a slow tray its cause, if NCCL has reached no other tray of its rack over NVLink.
func (a *acceptRun) explainDetached(f *record.Finding) {
	if n := a.networks[f.Node]; f.Verdict != record.Pass && n.hasSplitPair && !n.hasNVLinkPair {
		f.Got += ", because NCCL found no NVLink to the other trays"
		f.Remedy = profile.MNNVLRemedy
	}
}
