package measure

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"busbw/coordinator/bench"
	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// isSeries reports whether the run measures several node counts.
func (o RunOptions) isSeries() bool { return len(o.Counts) > 1 }

// withSeriesScopes gives a series the scopes that have all ranks in one group, unless the user has named others. A profile
// may not change them, because they are the columns of the table.
func (o RunOptions) withSeriesScopes() RunOptions {
	if !o.isSeries() || o.NamesScopes {
		return o
	}
	o.Request.Scopes = []string{record.IntraScope, record.GlobalScope}
	if o.Freedom != nil {
		o.Freedom.Scopes = false
		if o.Freedom.OnNCCL != nil {
			o.Freedom.OnNCCL.Scopes = o.Request.Scopes
		}
	}
	return o
}

// nodeSets returns the nodes of each count: the first ones, in the order of the ranks.
func (o RunOptions) nodeSets(nodes []launch.Node) [][]launch.Node {
	if !o.isSeries() {
		return [][]launch.Node{nodes}
	}
	return sliceutil.Map(o.Counts, func(count int) []launch.Node { return nodes[:count:count] })
}

// divide returns a workload for each count, still without its cases. A series leaves out a single node that has no bandwidth.
func (o RunOptions) divide(req *bench.Request, all []launch.Node) (loads []workload) {
	if !o.isSeries() {
		return []workload{{req: req, nodes: all}}
	}
	for _, nodes := range o.nodeSets(all) {
		own := *req
		if !o.NamesScopes {
			own.Scopes = sliceutil.Filter(req.Scopes, func(scope string) bool { return scope == seriesScope(req, len(nodes)) })
		}
		if len(nodes) > 1 || own.HasPeers(nodes) {
			loads = append(loads, workload{req: &own, nodes: nodes})
		}
	}
	return loads
}

// seriesScope returns the default scope of a count. Profiles judge a single node in scope intra, but a split cuts only global.
func seriesScope(req *bench.Request, nodes int) string {
	if nodes == 1 && req.Split == (record.SplitRule{}) {
		return record.IntraScope
	}
	return record.GlobalScope
}

// storedOn returns the stored records that belong to a count.
func (o RunOptions) storedOn(stored []record.Result, nodes int) []record.Result {
	if !o.isSeries() {
		return stored
	}
	return sliceutil.Filter(stored, func(r record.Result) bool { return r.Nodes == nodes })
}

// checkSameSetup returns an error unless each stored count is asked for again, on the same nodes and with the same settings.
func (o RunOptions) checkSameSetup(stored []record.Result, all []launch.Node) error {
	counts := sliceutil.Distinct(sliceutil.Map(record.WithoutIncidents(stored), func(r record.Result) int { return r.Nodes }))
	isListed := func(count int) bool { return slices.Contains(o.Counts, count) }
	if (o.isSeries() || len(counts) > 1) && !sliceutil.All(counts, isListed) {
		return fmt.Errorf("--nodes must include its node counts, %s", textfmt.And(sliceutil.Map(counts, strconv.Itoa)))
	}
	for _, nodes := range o.nodeSets(all) {
		if own := o.storedOn(stored, len(nodes)); len(own) > 0 {
			if err := o.Request.CheckSameSetup(own, nodes); err != nil {
				return err
			}
		}
	}
	return nil
}

// measureCounts measures the workloads in turn. An error ends the series, because the larger counts have the same nodes.
// Launches are the inner loop, because the launcher keeps the calibration of only one set of nodes.
func (l *launcher) measureCounts(
	ctx context.Context, o RunOptions, loads []workload, file *resultFile, show *progress,
) (results []record.Result, err error) {
	all := l.members
	defer func() { l.members = all }()
	for i, w := range loads {
		l.members = all[:len(w.nodes)]
		l.restoreCalibration(o.storedOn(file.stored, len(w.nodes)))
		if o.isSeries() {
			show.startCount(w.nodes, i, len(loads))
		}
		for number := range o.Launches {
			got, err := l.measureLaunch(ctx, w, number, file, show)
			results = append(results, got...)
			if err != nil {
				return results, o.countError(w, err)
			}
		}
	}
	return results, nil
}

// countError prefixes an error of a series with its count.
func (o RunOptions) countError(w workload, err error) error {
	if !o.isSeries() || errors.Is(err, context.Canceled) {
		return err
	}
	return fmt.Errorf("on %s: %w", textfmt.Count(len(w.nodes), "node"), err)
}
