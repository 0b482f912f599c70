package main

import (
	"io"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"busbw/coordinator/profile"
	"busbw/reports/record"
)

// sampleLogs returns the logs of other benchmarks that the repository has.
func sampleLogs(t *testing.T) (files []string) {
	t.Helper()
	for _, pattern := range []string{"reports/imports/testdata/*.txt", "docs/examples/*.log", "docs/examples/series/*.log"} {
		found, err := filepath.Glob("../../" + pattern)
		if err != nil || len(found) == 0 {
			t.Fatalf("%s: no logs (%v)", pattern, err)
		}
		files = append(files, found...)
	}
	return files
}

// rowsOf returns the text of the rows of a conclusion that have one of some labels, in one line.
func rowsOf(end, labels string) string {
	rows := regexp.MustCompile(`(?m)^(`+labels+`) .*(\n .*)*`).FindAllString(end, -1)
	return strings.Join(strings.Fields(strings.Join(rows, " ")), " ")
}

func TestReportEndsAsImportDoes(t *testing.T) {
	withPorts := profile.NewAuto().WithNetwork(record.Network{Ports: 8, Gbps: 400})
	for _, log := range sampleLogs(t) {
		for _, p := range []*profile.Profile{nil, withPorts} {
			var imported, reported, stored strings.Builder
			records := filepath.Join(t.TempDir(), "stored.jsonl")
			want := statusOf(importFiles(&imported, io.Discard, []string{log}, "table", records, p))
			got := statusOf(renderWithProfile(&reported, io.Discard, []string{log}, "table", false, p))
			end := closingLines(imported.String())
			if got != want || strings.TrimSpace(closingLines(reported.String())) != strings.TrimSpace(end) {
				t.Errorf("%s: report has status %d and\n%s\nimport has %d and\n%s", log, got, closingLines(reported.String()), want, end)
			}
			if strings.Contains(end, "ready for tests") {
				t.Errorf("%s: its findings count as checks:\n%s", log, end)
			}
			if renderWithProfile(&stored, io.Discard, []string{records}, "table", false, p); stored.Len() == 0 {
				continue // the log has no record
			}
			const labels = "expected|next"
			if got := strings.ReplaceAll(rowsOf(closingLines(stored.String()), labels), records, log); got != rowsOf(end, labels) {
				t.Errorf("%s: its records end with %q, expected %q", log, got, rowsOf(end, labels))
			}
		}
	}
}
