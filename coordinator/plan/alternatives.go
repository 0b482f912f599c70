package plan

import (
	"slices"
	"strings"

	"busbw/collectives/schedule"
	"busbw/reports/base/sliceutil"
	"busbw/reports/conclusion/scaling"
	"busbw/reports/record"
)

// An Alternative is a table of the measurements that a plan does not extend, because its hardware, settings or placement differ.
type Alternative struct {
	Title        string
	Ops          []schedule.Op // those of the request that were measured in the same way
	Files        []string      // that select it; nil if no choice of files does
	CrossesNodes bool
}

// alternatives returns the title of the table that s extends, and the other tables of the requested operations. The title is ""
// if there are none.
func (q *Request) alternatives(s *sample, engine string) (title string, all []Alternative) {
	left := sliceutil.Filter(s.others, func(t *scaling.Table) bool {
		return indexOfOp(q.Ops, t) >= 0 && slices.ContainsFunc(t.Cells, (*scaling.Cell).Valid)
	})
	if len(left) == 0 {
		return "", nil
	}
	leads := []*scaling.Table{s.tables[0]}
	for _, t := range left {
		if !slices.ContainsFunc(leads, t.HasSetupOf) {
			leads = append(leads, t)
		}
	}
	fileOf := map[*record.Result]string{}
	for i, file := range q.LikeFiles {
		fileOf[&s.all[i]] = file
	}
	for _, lead := range leads[1:] {
		tables := sliceutil.Filter(slices.Concat(s.others, s.tables), func(t *scaling.Table) bool { return t.HasSetupOf(lead) })
		a := Alternative{Title: lead.TitleAmong(leads), CrossesNodes: lead.CrossesNodes()}
		a.Ops = sliceutil.Filter(q.Ops, func(op schedule.Op) bool {
			return slices.ContainsFunc(tables, func(t *scaling.Table) bool { return t.Op == op.String() })
		})
		isUsed := map[string]bool{}
		for _, r := range repeatsOf(tables) {
			isUsed[fileOf[r]] = true
		}
		for _, file := range q.filesOfOnlyPairTests() {
			isUsed[file] = true
		}
		if !isUsed["-"] && q.selects(isUsed, lead, engine, a.Ops, s) {
			a.Files = sliceutil.Filter(sliceutil.Distinct(q.LikeFiles), func(file string) bool { return isUsed[file] })
		}
		all = append(all, a)
	}
	return leads[0].TitleAmong(leads), all
}

func (q *Request) filesOfOnlyPairTests() []string {
	hasOthers := map[string]bool{}
	for i, file := range q.LikeFiles {
		hasOthers[file] = hasOthers[file] || !isLinkOrDeviceTest(&q.Like[i])
	}
	return sliceutil.Filter(slices.Compact(slices.Clone(q.LikeFiles)), func(file string) bool { return !hasOthers[file] })
}

// selects reports whether a plan from just some files would fit a table of s.
func (q *Request) selects(files map[string]bool, t *scaling.Table, engine string, ops []schedule.Op, s *sample) bool {
	isOfTable := map[*record.Result]bool{}
	for _, r := range repeatsOf([]*scaling.Table{t}) {
		isOfTable[r] = true
	}
	var results []record.Result
	var wanted []int
	for i, file := range q.LikeFiles {
		if !files[file] {
			continue
		}
		if isOfTable[&s.all[i]] {
			wanted = append(wanted, len(results))
		}
		results = append(results, q.Like[i])
	}
	chosen, isFitted := newSample(results, engine, ops), map[*record.Result]bool{}
	for _, c := range chosen.cells {
		for _, r := range c.Repeats {
			isFitted[r] = c.Column.Nodes > 0
		}
	}
	return slices.ContainsFunc(wanted, func(i int) bool { return isFitted[&chosen.all[i]] })
}

// LikeArgument returns files as the value of --like, which is a line of CSV.
func LikeArgument(files []string) string {
	return strings.Join(sliceutil.Map(files, func(name string) string {
		if strings.ContainsAny(name, ",\"\n") {
			return `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
		}
		return name
	}), ",")
}
