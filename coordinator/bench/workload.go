package bench

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/record/workload"
)

// SetWorkload makes the request measure the tests of a job.
func (r *Request) SetWorkload(tests []workload.Test) {
	r.Workload, r.MayLowerSizes = tests, false
	r.Sizes = slices.Compact(slices.Sorted(slices.Values(sliceutil.Map(tests, func(t workload.Test) int64 { return t.Bytes }))))
}

// MayOmitFP8 reports whether the request has 8-bit floats that are left out if NCCL cannot reduce them.
func (r *Request) MayOmitFP8() bool {
	return r.AllDtypes || slices.ContainsFunc(r.Workload, func(t workload.Test) bool {
		dtype, err := reduce.ParseDtype(t.Dtype)
		return err == nil && isFP8(dtype)
	})
}

func isFP8(d reduce.Dtype) bool { return d == reduce.F8E4M3 || d == reduce.F8E5M2 }

// workloadCases is Cases for a request with a Workload.
func (r *Request) workloadCases(nodes []launch.Node) (cases []Case, notes []string, err error) {
	sameShape := func(a, b workload.Test) bool { return a.Ranks == b.Ranks && a.Nodes == b.Nodes }
	for _, tests := range sliceutil.Runs(r.Workload, sameShape) {
		g, err := groupingOfShape(tests[0].Ranks, tests[0].Nodes, nodes)
		if err != nil {
			return nil, nil, err
		}
		if g.split != nil && g.split.Idle > 0 {
			notes = append(notes, fmt.Sprintf("groups of %s leave %d of the %d ranks idle",
				record.ShapeText(tests[0].Ranks, g.split.Nodes), g.split.Idle, launch.Ranks(nodes)))
		}
		for _, test := range tests {
			c, err := r.caseOfTest(test, g, nodes)
			if err != nil {
				return nil, nil, fmt.Errorf("the job's %.40s of %d B: %w", test.Op, test.Bytes, err)
			}
			switch skipped := fmt.Sprintf("%s %s of %s is skipped: ", c.op, c.dtype, textfmt.Size(c.bytes)); {
			case r.Room > 0 && float64(c.bytes)*c.buffers() > float64(r.Room):
				notes = append(notes, skipped+"its buffers do not fit in GPU memory")
			case r.NoFP8 != "" && isFP8(c.dtype):
				notes = append(notes, skipped+r.NoFP8)
			default:
				cases = append(cases, c)
			}
		}
	}
	if len(cases) == 0 {
		return nil, notes, fmt.Errorf("nothing to measure: %s", strings.Join(notes, "; "))
	}
	return cases, notes, nil
}

// caseOfTest returns the case of a test, which may come from a file.
func (r *Request) caseOfTest(test workload.Test, g grouping, nodes []launch.Node) (Case, error) {
	op, opErr := schedule.ParseOp(test.Op)
	dtype, dtypeErr := reduce.ParseDtype(test.Dtype)
	if err := cmp.Or(opErr, dtypeErr, test.Logged.Check()); err != nil {
		return Case{}, err
	}
	if unit := int64(minBytes(op, dtype, test.Ranks)); test.Bytes < 1 || test.Bytes%unit != 0 {
		return Case{}, fmt.Errorf("expected a multiple of %d B", unit)
	}
	one := *r
	one.Dtype, one.Sizes = dtype, []int64{test.Bytes}
	like := one.firstCase(g, op, nodes)
	like.logged = &test.Logged
	native, _, err := one.casesOf(like)
	if err != nil {
		return Case{}, err
	}
	native[0].pieces = r.piecesOf(native[0], false)
	return r.forEngines(native)[0], nil
}

// groupingOfShape returns as many groups of so many ranks on span nodes as the cluster has room for. They run side by side,
// because in the job they share NICs. span is 0 if it is unknown.
func groupingOfShape(ranks, span int, nodes []launch.Node) (grouping, error) {
	total := launch.Ranks(nodes)
	switch {
	case ranks == total && (span == 0 || span == len(nodes)):
		return grouping{scope: record.GlobalScope, groups: [][]int{launch.RankRange(0, total)}}, nil
	case span == 0:
		return grouping{}, fmt.Errorf("%w; or measure on exactly %d ranks, not %d", workload.UnknownNodesError(ranks), ranks, total)
	case span < 0 || span > ranks:
		return grouping{}, fmt.Errorf("a group of %d ranks cannot span %d nodes", ranks, span)
	}
	groups := placeGroups(ranks, span, nodes)
	if groups == nil {
		return grouping{}, fmt.Errorf("the job's groups of %s need %s with %s each, but this cluster has %s with %s in all",
			record.ShapeText(ranks, span), textfmt.Count(span, "node"), textfmt.Count(mostPerNode(ranks, span), "GPU"),
			textfmt.Count(len(nodes), "node"), textfmt.Count(total, "rank"))
	}
	for _, scope := range []string{record.IntraScope, record.CrossScope} {
		if own, err := launch.Groups(scope, nodes); err == nil && slices.EqualFunc(own, groups, slices.Equal) {
			return grouping{scope: scope, groups: groups}, nil
		}
	}
	split, places := &record.Split{Nodes: span, Idle: total - ranks*len(groups)}, placesOf(nodes)
	for _, group := range groups {
		split.Names = append(split.Names, groupName(group, places, nodes))
	}
	return grouping{scope: record.GlobalScope, groups: groups, split: split, unlike: split.Idle > 0 || ranks%span != 0}, nil
}

func mostPerNode(ranks, span int) int { return (ranks-1)/span + 1 }

// placeGroups fills each block of span nodes with groups. A log does not name the members of a group, so they are placed as
// Megatron does: a group within a node has adjacent GPUs, and one across nodes has the same GPU of each such group.
func placeGroups(ranks, span int, nodes []launch.Node) (groups [][]int) {
	type slots struct{ first, count int } // the global ranks of a node
	var usable []slots
	perNode, first := mostPerNode(ranks, span), 0
	for _, n := range nodes {
		if n.Ranks >= perNode {
			usable = append(usable, slots{first, n.Ranks})
		}
		first += n.Ranks
	}
	for block := range slices.Chunk(usable[:len(usable)-len(usable)%span], span) {
		count := slices.MinFunc(block, func(a, b slots) int { return a.count - b.count }).count / perNode
		for g := range count {
			offset, stride := g, count
			if span == 1 {
				offset, stride = g*perNode, 1
			}
			var group []int
			for i := range ranks {
				group = append(group, block[i%span].first+offset+i/span*stride)
			}
			slices.Sort(group)
			groups = append(groups, group)
		}
	}
	return groups
}
