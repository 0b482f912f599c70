package render

import (
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

func TestLongNamesStayWhole(t *testing.T) {
	job := strings.Repeat("job-", 13)
	hosts := []string{job + "worker-0.job.default.svc", job + "worker-1.job.default.svc"}
	rows := []record.NodeRow{{Node: hosts[1], Verdict: record.Pass, Cells: []*record.NodeCell{{Value: 1}}}}
	table := newNodeTable(&record.NodeTable{Tests: []record.NodeTest{{Name: "pairs"}}, Rows: rows})
	if got := table.Open.Rows[0].Node; got != hosts[1] {
		t.Errorf("the certificate names %s", got)
	}
	m := record.Measurement{Result: recordtest.Sample(record.PairScope, "direct", 2, 1024, 1)}
	m.Hosts, m.Pairs = hosts, []record.Pair{{A: 0, B: 1}}
	if labels := metricLabels(&m); !slices.ContainsFunc(labels, func(l label) bool { return l.value == hosts[1] }) {
		t.Errorf("labels: %v", labels)
	}
}
