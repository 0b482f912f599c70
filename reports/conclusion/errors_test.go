package conclusion

import (
	"testing"

	"busbw/reports/record"
)

func TestResumeOnlyWhereItCanHelp(t *testing.T) {
	result := func(scope, err, kind string) record.Result {
		return record.Result{Scope: scope, Nodes: 2, Ranks: 2, Memory: "cuda", Error: err, ErrorKind: kind}
	}
	goodInside, goodBetween := result(record.IntraScope, "", ""), result(record.CrossScope, "", "")
	hungInside, hungBetween := result(record.IntraScope, "x", record.ErrorHang), result(record.CrossScope, "x", record.ErrorHang)
	refused, reset := result(record.IntraScope, "x", record.ErrorRefused), result(record.CrossScope, "x", "")
	hungAgain := hungInside
	hungAgain.Config = map[string]string{record.P2PDisableName: "1"}
	for name, c := range map[string]struct {
		results           []record.Result
		whole, endedEarly string
	}{
		"within a node":             {[]record.Result{hungBetween, hungInside}, NextWithoutP2P, NextWithoutP2P},
		"after following that":      {[]record.Result{hungAgain}, NextSelftest, NextSelftest},
		"the network never works":   {[]record.Result{goodInside, hungBetween}, record.SuspectNetwork, record.SuspectNetwork},
		"the network has worked":    {[]record.Result{goodBetween, hungBetween}, NextResume, NextResume},
		"refused":                   {[]record.Result{goodInside, refused}, NextCorrect, NextResume},
		"refused, and another lost": {[]record.Result{refused, reset}, NextResume, NextResume},
	} {
		_, whole := StepAfterErrors(c.results)
		if _, early := StepAfterEarlyEnd(c.results); whole != c.whole || early != c.endedEarly {
			t.Errorf("%s: %q and %q, expected %q and %q", name, whole, early, c.whole, c.endedEarly)
		}
	}
}

func TestResumeIsNotProposedWhereItIsRefused(t *testing.T) {
	result := func(release string, planned int, failure string) record.Result {
		return record.Result{Run: release, Source: "busbw " + release, Planned: planned, Error: failure}
	}
	for name, c := range map[string]struct {
		results []record.Result
		want    string
	}{
		"interrupted in 0.14":       {[]record.Result{result("0.14", 2, "")}, NextRepeat},
		"failed in 0.14":            {[]record.Result{result("0.14", 1, "connection reset")}, NextRepeat},
		"interrupted in 0.15":       {[]record.Result{result("0.15", 2, "")}, NextResume},
		"beside a complete old run": {[]record.Result{result("0.14", 1, ""), result("0.15", 2, "")}, NextResume},
	} {
		if _, got := StepAfterEarlyEnd(c.results); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
