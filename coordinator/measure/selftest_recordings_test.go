package measure

import (
	"strings"
	"testing"

	"busbw/coordinator/selftest"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestNodesWithFailedChecksAreRecordedFirst(t *testing.T) {
	var nodes []*testedNode
	for host := range strings.SplitSeq("abcdefghijkl", "") {
		nodes = append(nodes, &testedNode{Node: &selftest.Node{Host: host}})
	}
	r := &selftest.Report{
		Outcomes: []selftest.Outcome{{Status: selftest.Fail, Nodes: []string{"j", "l"}}, {Status: selftest.Pass, Nodes: []string{"h"}}},
		Findings: []record.Finding{
			{Node: "a", ID: findingid.NodeAnswer, Verdict: record.Fail},
			{Node: "i", ID: findingid.Shm, Verdict: record.Warn},
			{Node: "j", ID: findingid.Shm, Verdict: record.Warn},
			{Node: "k", ID: findingid.GPUMemory, Verdict: record.Fail},
			{Node: "k", ID: findingid.Shm, Verdict: record.Warn},
			{Node: "l", ID: findingid.GPUMemory, Verdict: record.Fail},
		},
	}
	got := ""
	for _, n := range nodesToRecord(nodes, r) {
		got += n.Host
	}
	if got != "kljibcde" {
		t.Errorf("recorded %s", got)
	}
}
