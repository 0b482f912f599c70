package store

import (
	"strings"
	"testing"

	"busbw/reports/testkit/recordtest"
)

func TestNullIsNoSample(t *testing.T) {
	r := recordtest.Sample("intra", "ring", 2, 8, 1e-6)
	r.Notes = []string{`a",null`}
	line, err := Encode(r)
	if err != nil {
		t.Fatal(err)
	}
	for start, records := range map[string]int{"[": 1, "[null,": 0, "[1e-6, null ,": 0} {
		got, warnings, err := Read(strings.NewReader(strings.Replace(string(line), `"seconds":[`, `"seconds":`+start, 1)+"\n"), "f")
		if err != nil || len(got) != records || len(warnings) != 1-records {
			t.Errorf("%s: %d records, %q, %v; expected %d", start, len(got), warnings, err, records)
		}
	}
}
