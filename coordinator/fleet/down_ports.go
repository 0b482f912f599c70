package fleet

import (
	"slices"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// discountDownPorts withdraws the blame from a node that differs from most in its active ports, if these others have
// more ports down. The difference is then reported once, as one without a majority.
func discountDownPorts(differences, findings []record.Finding) (out []record.Finding) {
	down := map[string]int{} // ports by node
	for _, f := range findings {
		if f.ID == findingid.RDMAPortState && f.Verdict == record.Fail {
			down[f.Node]++
		}
	}
	fewestDown := map[*record.Difference]int{} // among the nodes of the majority
	reported := map[*record.Difference]bool{}
	for _, f := range differences {
		d := f.Difference
		if d == nil || f.Node == "" || !countsActivePorts(ruleFor(d.Fact).name) {
			out = append(out, f)
			continue
		}
		if _, known := fewestDown[d]; !known {
			most := d.Nodes[commonestFirst(d.Nodes)[0]]
			fewestDown[d] = down[slices.MinFunc(most, func(a, b string) int { return down[a] - down[b] })]
		}
		switch {
		case down[f.Node] >= fewestDown[d]:
			out = append(out, f)
		case !reported[d]:
			out, reported[d] = append(out, splitFinding(ruleFor(d.Fact), d, f.Evidence)), true
		}
	}
	return out
}

// explainByIdleFunctions gives the differences in a node's active ports the remedy of its idle virtual functions, if no other port
// of it has failed.
func explainByIdleFunctions(differences, findings []record.Finding) {
	isIdle := nodesWith(findings, func(f record.Finding) bool { return f.State == record.IdleFunction })
	hasFault := nodesWith(findings, func(f record.Finding) bool {
		isOfPort := f.ID == findingid.RDMAPortState || f.ID == findingid.RDMAPortRate
		return isOfPort && f.Verdict == record.Fail && f.State != record.IdleFunction
	})
	for i := range differences {
		f := &differences[i]
		if f.Difference != nil && isIdle[f.Node] && !hasFault[f.Node] && countsActivePorts(ruleFor(f.Difference.Fact).name) {
			f.State, f.Remedy = record.IdleFunction, record.IdleFunctionRemedy
		}
	}
}

func countsActivePorts(fact string) bool {
	return fact == "RDMA ports active" || fact == "RDMA port rates" || fact == "RDMA interface MTU"
}
