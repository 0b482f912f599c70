package compare

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

// listed joins values by spaces. It rounds numbers to four decimals, and writes - for what is absent.
func listed(values ...any) string {
	var words []string
	for _, value := range values {
		word := ""
		switch v := value.(type) {
		case float64:
			word = fmt.Sprint(math.Round(v*1e4)/1e4 + 0) // adding 0 drops the sign of −0
		case *float64:
			if v != nil {
				word = listed(*v)
			}
		case *[2]float64:
			if v != nil {
				word = listed(v[0]) + ".." + listed(v[1])
			}
		default:
			word = fmt.Sprint(v)
		}
		words = append(words, cmp.Or(word, "-"))
	}
	return strings.Join(words, " ")
}

func expectListed(t *testing.T, name, want string, got ...any) {
	t.Helper()
	if listed(got...) != want {
		t.Errorf("%s: got %s, want %s", name, listed(got...), want)
	}
}

// numbersOf returns the numbers that stand alone in lines.
func numbersOf(lines ...string) string {
	return strings.Join(regexp.MustCompile(`\b\d+(\.\d+)?\b`).FindAllString(strings.Join(lines, " "), -1), " ")
}

type (
	records    = []record.Result
	recordEdit = func(*record.Result)
	stringMap  = map[string]string
)

// taking returns an all_reduce of 40 GB on eight ranks, whose busbw is 70 GB over its time.
func taking(seconds float64, edits ...recordEdit) record.Result {
	r := recordtest.Sample(record.CrossScope, "ring", 8, 40e9, seconds)
	for _, edit := range edits {
		edit(&r)
	}
	return r
}

func unedited(*record.Result)      {}
func asFailed(r *record.Result)    { r.Seconds, r.Error = nil, "refused" }
func asUntimed(r *record.Result)   { r.Seconds = nil }
func asPredicted(r *record.Result) { r.Seconds, r.Predicted = nil, &r.Seconds[0] }
func asInPlace(r *record.Result)   { r.InPlace = true }
func asNCCL(r *record.Result)      { r.Engine = record.NCCLEngine }
func asMPI(r *record.Result)       { r.Engine = record.MPIEngine }
func asTree(r *record.Result)      { r.Algorithm = "tree" }

func ofOp(op string) recordEdit        { return func(r *record.Result) { r.Op = op } }
func ofScope(scope string) recordEdit  { return func(r *record.Result) { r.Scope = scope } }
func ofBytes(n int64) recordEdit       { return func(r *record.Result) { r.Bytes = n } }
func ofRanks(n int) recordEdit         { return func(r *record.Result) { r.Ranks = n } }
func ofRoot(n int) recordEdit          { return func(r *record.Result) { r.Root = &n } }
func ofRun(run string) recordEdit      { return func(r *record.Result) { r.Run = run } }
func ofLaunch(n int) recordEdit        { return func(r *record.Result) { r.Launch = n } }
func ofHosts(all ...string) recordEdit { return func(r *record.Result) { r.Hosts = all } }
func ofConfig(m stringMap) recordEdit  { return func(r *record.Result) { r.Config = m } }
func logging(m stringMap) recordEdit   { return func(r *record.Result) { r.Effective = m } }
func wrongIn(n int64) recordEdit       { return func(r *record.Result) { r.Wrong = &n } }

func stating(busbw float64) recordEdit {
	return func(r *record.Result) { r.Stated = &record.Stated{Busbw: &busbw} }
}

func limitedTo(name string, gbps float64) recordEdit {
	return func(r *record.Result) { r.Limit = &record.Limit{Name: name, GBps: gbps} }
}

func TestKnownCells(t *testing.T) {
	atLeast := func(r *record.Result) { r.AtLeast = true }
	mean := func(r *record.Result) { r.Seconds, r.Average = []float64{1, 2, 12}, record.AverageMean }
	modelled := func(r *record.Result) { r.Predicted = new(7.0) }
	for name, c := range map[string]struct {
		results records
		want    string // launches, runs, time, busbw, verdict, and the numbers of its reason
	}{
		"nothing":                      {nil, "0 0 - - - -"},
		"busbw at the median time":     {records{taking(1), taking(3, ofLaunch(1))}, "2 1 2 35 - -"},
		"records of one launch":        {records{taking(1), taking(7), taking(2)}, "1 1 2 35 - -"},
		"two runs":                     {records{taking(1), taking(7, ofRun("b")), taking(5, ofLaunch(1))}, "3 2 5 14 - -"},
		"the mean, with -a":            {records{taking(1, mean)}, "1 1 5 14 - -"},
		"a time of zero is left out":   {records{taking(0), taking(2)}, "1 1 2 35 - -"},
		"one rank has no busbw":        {records{taking(2, ofRanks(1))}, "1 1 2 - - -"},
		"nor a speed beside others":    {records{taking(7, ofRanks(1)), taking(2, ofLaunch(1), ofRanks(2))}, "1 1 2 20 - -"},
		"a stated busbw alone":         {records{taking(1, asUntimed, stating(0.5))}, "1 1 - 0.5 - -"},
		"the median of stated ones":    {records{taking(1, asUntimed, stating(3)), taking(1, asUntimed, stating(5), ofLaunch(1))}, "2 1 - 4 - -"},
		"a time outranks them":         {records{taking(2, stating(9))}, "1 1 2 35 - -"},
		"an unknown operation":         {records{taking(2, ofOp("other"), stating(9))}, "1 1 2 9 - -"},
		"a stated zero is unknown":     {records{taking(2, ofOp("other"), stating(0))}, "1 1 2 - - -"},
		"nothing is stated":            {records{taking(2, ofOp("other"), func(r *record.Result) { r.Stated = &record.Stated{} })}, "1 1 2 - - -"},
		"a prediction":                 {records{taking(1, asUntimed), taking(0, asPredicted), taking(0.5, asPredicted)}, "0 0 0.5 140 forecast -"},
		"a measurement outranks it":    {records{taking(2, modelled)}, "1 1 2 35 - -"},
		"so does a failure":            {records{taking(2, modelled, asFailed)}, "0 0 - - FAILED -"},
		"one of three failed":          {records{taking(1, asFailed), taking(2, ofLaunch(1)), taking(2, ofLaunch(2))}, "2 1 2 35 - 1 3"},
		"one wrong element":            {records{taking(2, wrongIn(1))}, "1 1 2 35 WRONG 1"},
		"wrong elements add up":        {records{taking(2, wrongIn(3)), taking(2, wrongIn(0), atLeast), taking(2, wrongIn(4))}, "1 1 2 35 WRONG 7"},
		"a lower bound is not a count": {records{taking(2, wrongIn(1), atLeast), taking(2, wrongIn(4))}, "1 1 2 35 WRONG -"},
		"above a slow link":            {records{taking(100, limitedTo(record.LineRateLimit, 0.5))}, "1 1 100 0.7 ABOVE 0.70 0.50"},
		"a limit without a busbw":      {records{taking(2, ofRanks(1), limitedTo(record.LineRateLimit, 1))}, "1 1 2 - - -"},
	} {
		got := newRow(bySideOf([]records{c.results}), nil, CompareOptions{}).Cells[0]
		expectListed(t, name, c.want, got.Launches, got.Runs, got.Seconds, got.Busbw, got.Verdict, numbersOf(got.Why))
	}
}

// The baseline takes 2 s, which is 0.5 per second or 35 GB/s.
func TestSpeedIsBusbwOnlyWhereTimesCannotBeCompared(t *testing.T) {
	for name, c := range map[string]struct {
		other record.Result
		want  string
	}{
		"equal ranks":       {taking(1, stating(70)), "0.5"},
		"other ranks":       {taking(1, ofRanks(4)), "35"},
		"unknown ranks":     {taking(1, ofRanks(0)), "35"},
		"only a bandwidth":  {taking(1, asUntimed, stating(0.5)), "35"},
		"a bandwidth of 0":  {taking(1, asUntimed, stating(0)), "0.5"},
		"a failed import":   {taking(1, asFailed, stating(70)), "0.5"},
		"nothing is stated": {taking(1, asUntimed, func(r *record.Result) { r.Stated = &record.Stated{} }), "0.5"},
	} {
		expectListed(t, name, c.want, newRow(bySideOf([]records{{c.other}, {taking(2), taking(2)}}), nil, CompareOptions{}).Cells[1].speeds[0])
	}
}

func TestARowIsNamedByItsFirstRecord(t *testing.T) {
	split := func(r *record.Result) { r.Split = &record.Split{Rule: "DIV 16"} }
	r := newRow(bySideOf([]records{nil, {taking(1, ofRoot(3), asInPlace, split)}, {taking(1, asTree)}}), []string{"algorithm", "ranks"},
		CompareOptions{})
	expectListed(t, "row", "all_reduce cross float sum 3 true 40000000000 map[algorithm:ring ranks:8] DIV 16 false 3",
		r.Op, r.Scope, r.Dtype, r.Redop, *r.Root, r.InPlace, r.Bytes, r.With, r.split, r.unsized, len(r.Cells))
}

// A tree on two nodes and NVLS send each buffer across once, and a ring of eight ranks 1.75 times.
func TestKnownRatedLimits(t *testing.T) {
	rated := func(gbps float64) recordEdit { return limitedTo(record.LineRateLimit, gbps) }
	for name, c := range map[string]struct {
		results records
		wire    float64
		want    string // the limit, and the factor in its name
	}{
		"the lowest":            {records{taking(1, rated(50)), taking(1, rated(48)), taking(1), taking(1, rated(49))}, 0, "48 -"},
		"a limit before --wire": {records{taking(1, rated(50))}, 20, "50 -"},
		"not a measured one":    {records{taking(1, limitedTo(record.LoopbackLimit, 5))}, 20, "20 -"},
		"a tree over the wire":  {records{taking(1, asTree)}, 20, "35 1.75"},
		"a tree's own limit":    {records{taking(1, asTree, rated(40))}, 0, "40 -"},
		"NVLS over a limit":     {records{taking(1, rated(40), asNCCL, func(r *record.Result) { r.Algorithm = "nvls" })}, 0, "70 -"},
	} {
		gbps, limit := lowestRatedLimit(samplesOf(c.results), CompareOptions{Wire: c.wire})
		expectListed(t, name, c.want, gbps, numbersOf(limit))
	}
}

func TestKnownCountsOfSides(t *testing.T) {
	got := mustCompare(t, []Side{
		{"a", records{taking(1), taking(1, ofLaunch(1)), taking(1, ofRun("other")), taking(1, ofBytes(8))}},
		{"b", records{taking(1), taking(1, ofBytes(16)), taking(1, ofBytes(32)), taking(1, ofBytes(64))}},
		{"c", records{taking(1, ofBytes(64))}},
	}, CompareOptions{})
	expectListed(t, "results, launches, runs and own cases; rows", "[{a 4 3 2 1 <nil>} {b 4 1 1 2 <nil>} {c 1 1 1 0 <nil>}] 1",
		got.Sides, len(got.Rows))
}
