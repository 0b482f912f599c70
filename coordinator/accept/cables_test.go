package accept

import (
	"testing"

	"busbw/coordinator/pairs"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestCablesBehindAFailure(t *testing.T) {
	in := Input{Pairs: new(pairs.Report), Cables: []record.Cable{
		{Node: "a", Device: "mlx5_0", Port: 1, Serial: "A"}, {Node: "b", Device: "mlx5_1", Port: 1, Serial: "B"},
		{Node: "a", Device: "mlx5_1", Port: 2, Serial: "C"}, {Node: "a", Device: "mlx5_1", Port: 1, Serial: "D"},
	}}
	serials := func(cables []record.Cable) (all string) {
		for _, c := range cables {
			all += c.Serial
		}
		return all
	}
	errors := failureAt("a", findingid.RDMACounters, nicOf(1))
	for rule, c := range map[string]struct {
		root *problem
		want string
	}{
		"a port":        {locatedProblem(errors), "D"},
		"a NIC":         {locatedProblem(failureAt("a", errors.ID, record.Device{Name: "mlx5_1"})), "CD"},
		"a slow node":   {problemOfCulprit(culpritAt14(pairs.Node, "a")), "AD"},
		"no device":     {locatedProblem(failureAt("a", errors.ID)), ""},
		"a warning":     {locatedProblem(judgedAs(record.Warn, errors)), ""},
		"several nodes": {locatedProblem(variantOf(errors, func(f *record.Finding) { f.Nodes = []string{"a", "b"} })), ""},
		"a slot":        {locatedProblem(gen5SlotOf(nicOf(1), 8)), ""},
		"a loopback":    {locatedProblem(failureAt("a", findingid.NICLoopback, nicOf(1))), ""},
	} {
		expectThat(t, rule, c.want, serials(in.causes([]*fault{{root: c.root, verdict: c.root.finding.Verdict}})[0].Cables))
	}
	expectThat(t, "merged causes have each once", "BCAD", serials(cablesOfAll([]Cause{{Cables: in.Cables[1:3]}, {Cables: in.Cables}})))
}
