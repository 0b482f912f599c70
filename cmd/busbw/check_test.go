package main

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"busbw/reports"
)

// checkLog returns the findings of busbw check --from on a text, and the table that it prints.
func checkLog(t *testing.T, text string) (found []reports.Finding, table string) {
	t.Helper()
	f := &checkFlags{from: []string{"-"}, format: reports.TableFormat}
	found, err := f.checkCaptures(strings.NewReader(text), io.Discard)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	var out bytes.Buffer
	if err := f.print(&out, found); err != nil {
		t.Fatal(err)
	}
	return found, strings.Join(strings.Fields(out.String()), " ")
}

func TestCheckDoesNotClearBenchmarks(t *testing.T) {
	const (
		passes   = "ulimit -l: unlimited\n"
		warns    = "NCCL_P2P_LEVEL=LOC\n"
		perftest = " #bytes     #iterations    BW peak[Gb/sec]    BW average[Gb/sec]   MsgRate[Mpps]\n 65536 5000 1.00 1.00 0.001907\n"
	)
	for _, other := range []string{passes, warns} {
		for _, benchmark := range []string{"", logHeader, logRow + "# Out of bounds values : 2 FAILED\n", perftest} {
			_, table := checkLog(t, other+benchmark)
			none := benchmark == ""
			if strings.Contains(table, "ready for tests") != none || strings.Contains(table, "busbw import") == none ||
				!none && strings.Contains(table, "findings none") {
				t.Errorf("%s%s gives\n%s", other, benchmark, table)
			}
		}
	}
}
