package store

import (
	"maps"
	"slices"

	"busbw/reports/record"
)

// isOfRound reports whether only a watch or a soak can have written r.
func isOfRound(r *record.Result) bool {
	return r.Verb == record.WatchVerb || r.Thinned > 0 || len(r.Readings) > 0
}

// Halve drops the older half of the records of a watch or a soak. Of those it keeps the last failure, the last wrong
// result, each node's last incident and each gauge's last value, because they still hold. It also keeps the
// beginning, against which the later rounds are judged. Halve reuses the memory of records.
func Halve(records []record.Result) []record.Result {
	from, to := len(records)/8, len(records)/2
	carryGauges(records[from:to], records[to:])
	type event struct {
		node          string
		failed, wrong bool
	}
	last := map[event]int{}
	for i := from; i < to; i++ {
		if r := &records[i]; r.IsIncident() && len(r.Incident.Nodes) > 0 {
			for _, node := range r.Incident.Nodes {
				last[event{node: node}] = i
			}
		} else if r.Error != "" || r.HasWrongData() {
			last[event{failed: r.Error != "", wrong: r.HasWrongData()}] = i
		}
	}
	for _, i := range slices.Compact(slices.Sorted(maps.Values(last))) {
		records[from] = records[i]
		from++
	}
	return slices.Delete(records, from, to)
}

// carryGauges adds the last value of each gauge in dropped to the first of the kept records that has its node.
func carryGauges(dropped, kept []record.Result) {
	byNode, seen := map[string][]record.Reading{}, map[record.Reading]bool{}
	for _, r := range slices.Backward(dropped) {
		for _, x := range slices.Backward(r.Readings) {
			if gauge := (record.Reading{Node: x.Node, Name: x.Name}); !x.Counts && !seen[gauge] {
				byNode[x.Node], seen[gauge] = append(byNode[x.Node], x), true
			}
		}
	}
	for i, r := range kept {
		var carried []record.Reading
		for _, host := range r.Hosts {
			carried = append(carried, byNode[host]...)
			delete(byNode, host)
		}
		kept[i].Readings = append(carried, r.Readings...)
	}
}
