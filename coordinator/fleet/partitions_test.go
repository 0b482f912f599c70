package fleet

import (
	"fmt"
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Each word is a node, and each of its letters the partition of a port. A dash is a port that the node lacks.
func TestComparePartitions(t *testing.T) {
	for nodes, want := range map[string]string{
		"aaa aaa":     "",
		"abc abc abc": "",
		"ab":          "",
		"aaa aab":     "n1/p2",
		"aab aaa aaa": "n0/p2",
		"aab aab aaa": "n2/p2",
		"aa bb aa":    "n1/p0 n1/p1",
		"ab ab aa":    "n2/p1",
		"aa bb":       "/",
		"aa-- --aa":   "",
		"aa-- --ab":   "n1/p3",
		"aa aa bb cc": "n2/p0 n2/p1 n3/p0 n3/p1",
	} {
		var findings []record.Finding
		for node, ports := range strings.Fields(nodes) {
			for port, partition := range ports {
				if partition != '-' {
					findings = append(findings, record.Finding{ID: findingid.RDMAPKey, Verdict: record.Pass, Node: fmt.Sprint("n", node),
						Device: record.Device{Name: fmt.Sprint("p", port), Port: 1}, State: string(partition)})
				}
			}
		}
		var failed []string
		for _, f := range comparePartitions(findings) {
			if f.Verdict == record.Fail {
				failed = append(failed, f.Node+"/"+f.Device.Name)
			}
		}
		if got := strings.Join(failed, " "); got != want {
			t.Errorf("%s: %q fail, want %q", nodes, got, want)
		}
	}
}
