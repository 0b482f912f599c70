package store

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/reports/record"
)

func roundsOf(verb string, n int) (all []record.Result) {
	for i := range n {
		all = append(all, record.Result{Op: "write_bw", Ranks: 2, Verb: verb, Launch: i, Hosts: []string{"a", "b"}})
	}
	return all
}

func launchesOf(records []record.Result) (launches []int) {
	for _, r := range records {
		launches = append(launches, r.Launch)
	}
	return launches
}

func encoded(t *testing.T, name string, records []record.Result) *bytes.Buffer {
	var b bytes.Buffer
	e := newLineEncoder(&b, name)
	if err := e.writeResults(records); err != nil || e.close() != nil {
		t.Fatal(err)
	}
	return &b
}

func TestHalveKeepsWhatStillHolds(t *testing.T) {
	want := []int{0, 1, 2, 4, 6, 8}
	for _, verb := range []string{record.WatchVerb, record.RunVerb} {
		all := roundsOf(verb, 16)
		all[2].Wrong, all[3].Error, all[4].Error = new(int64(1)), "earlier", "later"
		all[6] = record.NewIncident(record.NodesGone, time.Now(), "silent", "c")
		all[6].Launch = 6
		all[5].Readings = []record.Reading{{Node: "a", Name: "clock", Value: 1}, {Node: "c", Name: "clock", Value: 3}}
		all[7].Readings = []record.Reading{{Node: "a", Name: "clock", Value: 2}, {Node: "a", Name: "errors", Value: 9, Counts: true}}
		kept := Halve(all)
		if got := launchesOf(kept); !slices.Equal(got, append(want, 9, 10, 11, 12, 13, 14, 15)) {
			t.Fatalf("%s: kept %v", verb, got)
		}
		if got := kept[len(want)-1].Readings; !slices.Equal(got, []record.Reading{{Node: "a", Name: "clock", Value: 2}}) {
			t.Errorf("%s: carried %v", verb, got)
		}
	}
}

func TestOnlyRoundsMakeRoom(t *testing.T) {
	for _, verb := range []string{record.WatchVerb, record.RunVerb, record.AcceptVerb} {
		p := parser{budget: MemoryBudget{records: maxRecords - 8}}
		err := p.parse(encoded(t, "F", roundsOf(verb, 10)), "F")
		isHalved := slices.Equal(launchesOf(p.results), []int{0, 4, 5, 6, 7, 8, 9}) && slices.Equal(p.warnings, []string{UnreadText("F", 3)})
		if opens := verb == record.WatchVerb; (err == nil) != opens || isHalved != opens {
			t.Errorf("%s: %v, %q, launches %v", verb, err, p.warnings, launchesOf(p.results))
		}
	}
}

// The same list of ports in each record must neither look like a decompression bomb nor fill the budget.
func TestRepetitiveRecords(t *testing.T) {
	all, verbs := roundsOf(record.WatchVerb, 600), &record.Verbs{}
	for i := range 512 {
		verbs.Rails = append(verbs.Rails, fmt.Sprintf("mlx5_%d:1 GID 3: 10.%[1]d.0.%d v2", i%8, i/8))
	}
	for i := range all {
		all[i].Verbs = verbs
	}
	text, packed := encoded(t, "F", all), encoded(t, "F.zst", all)
	if ratio := text.Len() / packed.Len(); ratio < 100 || ratio >= 250 {
		t.Errorf("compressed %d times", ratio)
	}
	read, warnings, err := Read(packed, "F")
	if err != nil || len(warnings) > 0 || len(read) != len(all) || read[0].Verbs != read[len(all)-1].Verbs {
		t.Fatalf("%d records, %q, %v", len(read), warnings, err)
	}
	if writer, reader := BudgetOf(all).bytes, BudgetOf(read).bytes; writer != reader || reader > text.Len()/10 {
		t.Errorf("the writer counts %d bytes, and the reader %d", writer, reader)
	}
}

func TestGaugesOf2000NodesFitARecord(t *testing.T) {
	all := roundsOf(record.AcceptVerb, 1)
	all[0].Readings = slices.Repeat([]record.Reading{{Node: "a", Name: "t", Unit: "°C"}}, 2000*36)
	if read, warnings, err := Read(encoded(t, "F", all), "F"); err != nil || len(read) != 1 {
		t.Errorf("%v: %s", err, strings.Join(warnings, "; "))
	}
}
