package pairs

import (
	"fmt"
	"testing"

	"busbw/reports/record"
)

func TestSamplesThatACulpritCovers(t *testing.T) {
	table := tableOf("1>0=1 0>1=2 1>2/1=3 0>2=4 1-0=5")
	for rule, c := range map[string]struct {
		culprit Culprit
		want    string
	}{
		"a node": {Culprit{}, "[1 2 3]"}, "a rail": {Culprit{Rails: []int{1}}, "[3]"},
		"sending": {Culprit{Side: Sending}, "[1 3]"}, "receiving": {Culprit{Side: Receiving}, "[2]"},
		"every pair": {Culprit{Kind: All}, "[1 2 3 4]"}, "both ways": {Culprit{Direction: Both, Side: BothSides}, "[5]"},
	} {
		c.culprit.Nodes = []string{"n1"}
		var covered []float64
		for _, s := range table.Bandwidth {
			if c.culprit.Covers(table, s) {
				covered = append(covered, s.Value)
			}
		}
		expectByRule(t, rule, c.want, covered)
	}
}

func TestPartsThatAreRepeatedInHostMemory(t *testing.T) {
	slow := func(node string, v record.Verdict) Culprit {
		return Culprit{Kind: Port, Nodes: []string{node}, Verdict: v, Direction: Both, Want: 95}
	}
	table := tableOf("1-0=50 2-0=95 3-0=94.9")
	r := &Report{Culprits: []Culprit{slow("n1", record.Unknown), slow("n2", record.Fail), slow("n3", record.Warn)}}
	expectByRule(t, "established, and below the threshold", "[3-0/0]", probesOf(r.HostProbes(table)))
	r.judged = tableOf("3-1=60")
	expectByRule(t, "only samples without contention", "[3-1/0]", probesOf(r.HostProbes(table)))

	r, table = &Report{}, tableOf("")
	for n := 1; n <= 66; n++ {
		r.Culprits = append(r.Culprits, slow(fmt.Sprint("n", n), record.Fail))
		table.plus(fmt.Sprintf("%d-0=50", n))
	}
	expectByRule(t, "at most 64", "64", len(r.HostProbes(table)))
}
