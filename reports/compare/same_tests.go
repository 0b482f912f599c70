package compare

import (
	"slices"
	"strconv"

	"busbw/collectives/schedule"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

// A log of nccl-tests and the run that reproduces it describe one test in different terms. The functions here change a record
// only to meet one of another side.

// alignTerms gives the sides one scope, reduction and size for each test.
func alignTerms(sides []Input) {
	alignScopes(sides)
	fillScopes(sides)
	alignReductions(sides)
	alignSizes(sides)
}

// allRecords returns the records of all sides, for changing them.
func allRecords(sides []Input) (all []*Sample) {
	for _, s := range sides {
		all = append(all, sliceutil.Pointers(s.Samples)...)
	}
	return all
}

// A grouping is an operation on some groups of ranks, under the name of a scope.
type grouping struct {
	op, scope            string
	nodes, groups, ranks int
}

func groupingOf(r *Sample, scope string) grouping {
	return grouping{r.Op, scope, r.Nodes, max(r.Groups, 1), r.Ranks}
}

// spanOf returns the nodes of each group in scope global, or 0 if that is unknown or the groups differ.
func spanOf(r *Sample) int {
	if r.Split == nil && r.Groups > 1 { // an imported split
		span, _ := strconv.Atoi(r.Effective[record.GroupNodes])
		return span
	}
	return r.NodesPerGroup()
}

// narrowScope returns intra or cross for a record of scope global that has the groups of that scope, and otherwise "".
func narrowScope(r *Sample) string {
	switch span := spanOf(r); {
	case r.Scope != record.GlobalScope || r.HasUnequalGroups():
		return ""
	case span == 1 && max(r.Groups, 1) == r.Nodes:
		return record.IntraScope
	case span == r.Nodes && r.Ranks == r.Nodes:
		return record.CrossScope
	}
	return ""
}

// alignScopes renames scope global where another side has the same groups only as intra or cross. A side that has measured them
// under both names keeps both.
func alignScopes(sides []Input) {
	has := sliceutil.Map(sides, func(s Input) map[grouping]bool {
		all := map[grouping]bool{}
		for i := range s.Samples {
			all[groupingOf(&s.Samples[i], s.Samples[i].Scope)] = true
		}
		return all
	})
	for side, s := range sides {
		for _, r := range sliceutil.Pointers(s.Samples) {
			global, narrow := groupingOf(r, record.GlobalScope), groupingOf(r, narrowScope(r))
			hasOnlyNarrow := func(other map[grouping]bool) bool { return other[narrow] && !other[global] }
			if narrow.scope != "" && !has[side][narrow] && slices.ContainsFunc(has, hasOnlyNarrow) {
				r.edit().Scope = narrow.scope
			}
		}
	}
}

// fillScopes gives a log that does not list all its devices the scope of another side's only group of as many ranks.
func fillScopes(sides []Input) {
	type communicator struct {
		op    string
		ranks int
	}
	isUnplaced := func(r *Sample) bool { return r.Scope == "" && r.IsOfNCCLTests() }
	if sliceutil.All(sides, func(s Input) bool { return slices.ContainsFunc(sliceutil.Pointers(s.Samples), isUnplaced) }) {
		return // they match each other as they are
	}
	single := sliceutil.Filter(allRecords(sides), func(r *Sample) bool { return r.Groups <= 1 && r.Ranks > 0 })
	for _, alike := range sliceutil.GroupBy(single, func(r *Sample) communicator { return communicator{r.Op, r.Ranks} }) {
		placed := sliceutil.Filter(alike, (*Sample).HasStandardScope)
		known := sliceutil.Distinct(sliceutil.Map(placed, func(r *Sample) grouping { return groupingOf(r, r.Scope) }))
		if len(known) != 1 {
			continue
		}
		for _, r := range sliceutil.Filter(alike, isUnplaced) {
			r.edit().Scope = known[0].scope
		}
	}
}

// alignReductions drops the reduction of an operation that does not reduce, if some record has none. sendrecv_perf prints one.
func alignReductions(sides []Input) {
	for _, ofOp := range sliceutil.GroupBy(allRecords(sides), func(r *Sample) string { return r.Op }) {
		op, err := schedule.ParseOp(ofOp[0].Op)
		if err != nil || op.Reduces() || !slices.ContainsFunc(ofOp, func(r *Sample) bool { return r.Redop == "" && r.Dtype != "" }) {
			continue
		}
		for _, r := range ofOp {
			if r.Redop != "" {
				r.edit().Redop = ""
			}
		}
	}
}

// alignSizes gives an imported record the requested size of a run that moved as many bytes. A log shows only rounded sizes, and
// 0 for all that are too small.
func alignSizes(sides []Input) {
	type buffer struct {
		op, dtype string
		ranks     int
		bytes     int64
	}
	bufferOf := func(r *Sample) buffer { return buffer{r.Op, r.Dtype, r.Ranks, r.Bytes} }
	all, asked := allRecords(sides), map[buffer]int64{}
	for _, r := range all {
		if r.Bytes == 0 && r.Asked != 0 {
			r.edit().Asked = 0
		}
		if _, isKnown := asked[bufferOf(r)]; !isKnown && !r.IsImported() {
			asked[bufferOf(r)] = r.RequestedBytes()
		}
	}
	for _, r := range all {
		if size := asked[bufferOf(r)]; size > 0 && r.IsImported() && size != r.Asked {
			r.edit().Asked = size
		}
	}
}
