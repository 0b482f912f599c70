package bench

import (
	"slices"

	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// addBusyNodes notes in a result which ends of a stream were too busy to time it.
func addBusyNodes(res *record.Result, busy launch.BusyEnds, client, server int) {
	if busy.Client {
		res.BusyNodes = append(res.BusyNodes, client)
	}
	if busy.Server {
		res.BusyNodes = append(res.BusyNodes, server)
	}
	slices.Sort(res.BusyNodes)
	res.BusyNodes = slices.Compact(res.BusyNodes)
}

// markBusy gives a result without times its error. nodes are indices of its hosts.
func markBusy(res *record.Result, nodes []int) {
	names := sliceutil.Map(nodes, func(node int) string { return res.Hosts[node] })
	res.BusyNodes, res.Settled = nodes, false
	res.Error, res.ErrorKind = conclusion.BusyCPUs{Nodes: names}.String(), record.ErrorBusyCPU
}

// busyResult returns the record of the pairs that ran beside those of timed, and have no times.
func (t *PairTester) busyResult(c Case, timed record.Result) record.Result {
	res := timed // without pairs it is not stored, so keep its validation and counters
	if len(timed.Pairs) > 0 {
		res = t.newStreamResult(c, timed.Time, timed.InGPU())
	}
	res.Pairs = sliceutil.Filter(c.pairs, func(p record.Pair) bool { return !t.isFaulty(p) && !slices.Contains(timed.Pairs, p) })
	res.Groups, res.Ended = len(res.Pairs), timed.Ended
	markBusy(&res, timed.BusyNodes)
	return res
}
