package fleet

import (
	"fmt"
	"strings"
	"testing"

	"busbw/reports/record"
)

func TestFactsAgree(t *testing.T) {
	nodes := func(fact string, values ...string) []record.NodeFacts {
		var out []record.NodeFacts
		for i, v := range values {
			n := record.NodeFacts{Node: fmt.Sprintf("n%d", i), Machine: fmt.Sprint(i), Facts: map[string]string{}}
			if v != "" {
				n.Facts[fact] = v
			}
			out = append(out, n)
		}
		return out
	}
	for _, c := range []struct {
		name  string
		nodes []record.NodeFacts
		want  string // verdict and node of each finding
	}{
		{"equal", nodes("kernel", "6.1", "6.1", "6.1"), "pass "},
		{"one odd", nodes("firmware of MT4129", "28.39", "28.39", "28.38", "28.39"), "warn n2"},
		{"a GPU less", nodes("GPUs", "8 × H100", "7 × H100", "8 × H100"), "fail n1"},
		{"no majority", nodes("kernel", "6.1", "6.2"), "warn "},
		{"no majority is nobody's failure", nodes("GPUs", "8 × H100", "7 × H100"), "warn "},
		{"not told", nodes("GPUs", "8 × H100", "8 × H100", ""), "unknown n2"},
		{"two odd", nodes("kernel", "6.1", "6.1", "6.1", "6.2", "6.3"), "warn n3, warn n4"},
		{"cloned", nodes("machine id", "a", "b", "a"), "warn "},
		{"own ids", nodes("machine id", "a", "b", "c"), "pass "},
		{"alone", nodes("kernel", "6.1"), ""},
	} {
		var got []string
		for _, f := range compareFacts(c.nodes) {
			got = append(got, string(f.Verdict)+" "+f.Node)
			if (f.Verdict == record.Warn || f.Verdict == record.Fail) && (f.Remedy == "" || len(f.Evidence) == 0) {
				t.Errorf("%s: no remedy or evidence: %+v", c.name, f)
			}
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
	same := nodes("host name", "gpu1", "gpu1")
	same[1].Machine = same[0].Machine
	if fs := compareFacts(same); len(fs) != 1 || fs[0].Verdict != record.NA {
		t.Errorf("two workers of one machine: %+v", fs)
	}
}

func TestWhichDifferencesMaySlowANode(t *testing.T) {
	for _, c := range []struct {
		fact    string
		maySlow bool
		class   record.DeviceClass
	}{
		{"kernel", true, ""},
		{gpusFact, true, ""},
		{record.RDMADevicesFact, true, record.NICs},
		{"firmware of MT4129", true, record.NICs},
		{"RDMA ports active", false, ""},
	} {
		nodes := []record.NodeFacts{{Node: "a", Facts: map[string]string{c.fact: "1"}}, {Node: "b", Facts: map[string]string{c.fact: "2"}}}
		if d := compareFacts(nodes)[0].Difference; d.MaySlow != c.maySlow || d.Class != c.class {
			t.Errorf("%+v: may slow is %t, for the class %q", c, d.MaySlow, d.Class)
		}
	}
}
