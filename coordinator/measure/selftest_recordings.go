package measure

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"busbw/coordinator/launch"
	"busbw/coordinator/selftest"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// maxRecordings keeps an archive small enough for a bug report.
const maxRecordings = 8

// fetchRecordings adds the recordings of the nodes that matter most to the report.
func (t *selftester) fetchRecordings(ctx context.Context) {
	ctx, cancel := withGrace(ctx, 2*launch.RecordingTime)
	defer cancel()
	nodes := nodesToRecord(t.nodes, t.report)
	errs := make([]error, len(nodes))
	launch.QueryEach(nodes, func(i int, n *testedNode) {
		tree, err := t.launcher.Recording(ctx, n.member)
		if errs[i] = err; tree != nil {
			errs[i] = cmp.Or(n.SetRecording(tree), err)
		}
	})
	for i, n := range nodes {
		switch {
		case n.Recording() == nil:
			t.noteMissing("the recording of "+n.Host, errs[i])
		case errs[i] != nil:
			t.noteMissing("a part of the recording of "+n.Host, errs[i])
		}
	}
	if len(t.nodes) > maxRecordings {
		t.report.Missing = append(t.report.Missing,
			fmt.Sprintf("the archive has recordings of at most %d of the %d nodes, those with failures first", maxRecordings, len(t.nodes)))
	}
}

// nodesToRecord returns at most maxRecordings nodes: those with a failed check, a failed layer, a warning, and then the others.
// A node that did not answer has no recording, so it comes last.
func nodesToRecord(nodes []*testedNode, r *selftest.Report) []*testedNode {
	const healthy, warned, failedLayer, failedCheck, silent = 0, 1, 2, 3, -1
	urgency, isSilent := map[string]int{}, map[string]bool{}
	for _, o := range r.Failures() {
		for _, host := range o.Nodes {
			urgency[host] = failedLayer
		}
	}
	for _, f := range r.Findings {
		switch {
		case f.ID == findingid.NodeAnswer:
			isSilent[f.Node] = true
		case f.Verdict == record.Fail:
			urgency[f.Node] = failedCheck
		case f.Verdict == record.Warn && urgency[f.Node] == healthy:
			urgency[f.Node] = warned
		}
	}
	for host := range isSilent {
		urgency[host] = silent
	}
	sorted := slices.SortedStableFunc(slices.Values(nodes), func(a, b *testedNode) int { return urgency[b.Host] - urgency[a.Host] })
	return sorted[:min(len(sorted), maxRecordings)]
}
