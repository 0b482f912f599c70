package main

import (
	"testing"

	"busbw/reports/record"
)

func TestOnlyManyPassesAreFolded(t *testing.T) {
	var findings []record.Finding
	for i := range maxListedPasses + 1 {
		m := record.Measured{Value: float64(50 - i)}
		findings = append(findings, record.Finding{Verdict: record.Fail, Measured: m}, record.Finding{Verdict: record.Pass, Measured: m})
	}
	if folded := foldPasses(findings); len(folded) != maxListedPasses+2 || folded[1].Measured.Value != 50-maxListedPasses {
		t.Errorf("expected every failure and the slowest pass: %+v", folded)
	}
	if few := findings[2:]; len(foldPasses(few)) != len(few) {
		t.Errorf("%d passes are folded", maxListedPasses)
	}
}
