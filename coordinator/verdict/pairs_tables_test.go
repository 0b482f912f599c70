package verdict

import (
	"testing"

	"busbw/coordinator/pairs"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

func tableThatEnds(v record.Verdict) PairTable {
	var e PairTable
	e.Table, e.Pairs, e.End.Verdict = &pairs.Table{}, &pairs.Report{}, v
	return e
}

func TestTheWorstTableGivesTheVerdict(t *testing.T) {
	worstFirst := []record.Verdict{record.Fail, record.Warn, record.Unknown, record.Pass}
	for i, a := range worstFirst {
		for k, b := range worstFirst {
			if got := OfPairs([]PairTable{tableThatEnds(a), tableThatEnds(b)}).Verdict; got != worstFirst[min(i, k)] {
				t.Errorf("%s and %s give %s", a, b, got)
			}
		}
	}
}

func TestASupplementWithEnoughNodesCanLeaveThemUnknown(t *testing.T) {
	supplement := tableThatEnds(record.Unknown)
	supplement.isSupplement = true
	if got := OfPairs([]PairTable{tableThatEnds(record.Pass), supplement}).Verdict; got != record.Unknown {
		t.Errorf("the verdict is %s", got)
	}
}

func TestASupplementInheritsWhatThePortsShowed(t *testing.T) {
	for link, path := range map[string]conclusion.Path{record.LinkVerbs: conclusion.OverRDMA, record.LinkTCP: conclusion.OverTCP} {
		main := tableThatEnds(record.Pass)
		main.Results = pairTest("run", func(r *record.Result) { r.Link = link })
		main.Pairs.Levels, main.Pairs.Sharing = make([]pairs.Level, 1), &pairs.Sharing{}
		var l pairs.Limits
		if main.inform(&l); l.UnlikeRails || l.Tested != path || (l.Shared != nil) != (path == conclusion.OverRDMA) {
			t.Errorf("over %s: %+v", link, l)
		}
	}
}

func TestAnIncompleteTableKeepsWholeOnesFromSucceeding(t *testing.T) {
	for _, whole := range []record.Verdict{record.Pass, record.Warn, record.Unknown, record.Fail} {
		for place := range 3 {
			all := []PairTable{tableThatEnds(whole), tableThatEnds(whole), tableThatEnds(whole)}
			all[place] = tableThatEnds(record.Pass)
			all[place].End.MarkIncomplete("it was interrupted")
			if got := OfPairs(all); got.OK() || !got.Incomplete {
				t.Errorf("at %d among tables that end with %s: %+v", place, whole, got)
			}
		}
	}
}
