package accept

import (
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
)

// A faultIndex holds the faults of the nodes. A kernel log can name thousands of devices, so each is not tried against all others.
type faultIndex struct {
	byNode   map[string][]*fault
	byDevice map[deviceKey][]int // indices in byNode
}

// A deviceKey has either a card or a name.
type deviceKey struct{ node, card, name string }

func deviceKeys(p *problem) (all []deviceKey) {
	for _, at := range p.places {
		if at.PCI != "" {
			all = append(all, deviceKey{node: p.finding.Node, card: at.Card()})
		}
		if at.Name != "" {
			all = append(all, deviceKey{node: p.finding.Node, name: at.Name})
		}
	}
	return all
}

func newFaultIndex() faultIndex { return faultIndex{map[string][]*fault{}, map[deviceKey][]int{}} }

func (x faultIndex) add(f *fault) {
	node := f.root.finding.Node
	for _, d := range deviceKeys(f.root) {
		x.byDevice[d] = append(x.byDevice[d], len(x.byNode[node]))
	}
	x.byNode[node] = append(x.byNode[node], f)
}

// candidates returns the faults that may explain q, in their order. Only a fault of the same device explains a check of a device.
func (x faultIndex) candidates(q *problem) []*fault {
	all := x.byNode[q.finding.Node]
	isOfWorker := slices.ContainsFunc(q.places, func(at place) bool { return at.area&findingid.WorkerArea != 0 })
	if !q.isCheck() || q.hasRate() || q.finding.ID == findingid.Data || isOfWorker {
		return all
	}
	var same []int
	for _, d := range deviceKeys(q) {
		same = append(same, x.byDevice[d]...)
	}
	slices.Sort(same)
	return sliceutil.Map(slices.Compact(same), func(i int) *fault { return all[i] })
}
