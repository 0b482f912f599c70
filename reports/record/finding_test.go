package record_test

import (
	"testing"

	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

func TestWorst(t *testing.T) {
	for _, c := range []struct {
		fs   []record.Finding
		want record.Verdict
	}{{nil, record.Unknown}, {recordtest.Findings, record.Fail}, {recordtest.Findings[:1], record.Pass}, {recordtest.Findings[2:4], record.Unknown}, {recordtest.Findings[3:4], record.NA}, {recordtest.Findings[2:], record.Warn}} {
		if got := record.Worst(c.fs); got != c.want {
			t.Errorf("%d findings: %s, want %s", len(c.fs), got, c.want)
		}
	}
	if got := record.Tally(recordtest.Findings); got != "1 fail, 1 warn, 1 unknown, 1 pass, 1 n/a" {
		t.Error(got)
	}
}
