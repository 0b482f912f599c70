package render

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"busbw/reports/conclusion"
	"busbw/reports/findingid"
	"busbw/reports/record"
	"busbw/reports/recordtest"
)

func TestJUnitCasesAreUnique(t *testing.T) {
	for seed := range uint64(50) {
		random := rand.New(rand.NewPCG(seed, 0))
		findings, uses := make([]record.Finding, 1+random.IntN(30)), map[[2]string]int{}
		for i := range findings {
			subjects := []string{"port", "port (n0)", "port (n0) 2", "link"}
			f := record.Finding{ID: fmt.Sprint("id", random.IntN(3)), Node: fmt.Sprint("n", random.IntN(2))}
			f.Subject = subjects[random.IntN(len(subjects))]
			findings[i] = f
			uses[[2]string{f.ID, f.Subject}]++
		}
		suites, got := junitFindings(findings), map[[2]string]bool{}
		if err := suites.write(io.Discard); err != nil {
			t.Fatal(err)
		}
		for _, suite := range suites.Suites {
			for _, c := range suite.Cases {
				got[[2]string{c.Class, c.Name}] = true
			}
		}
		if len(got) != len(findings) {
			t.Errorf("seed %d: %d names for %d cases", seed, len(got), len(findings))
		}
		for id, n := range uses {
			if n == 1 && !got[id] {
				t.Errorf("seed %d: %q was unique, and is renamed", seed, id)
			}
		}
	}
}

// Two nights differ in the ids of their runs, and in the name of their only node.
func TestJUnitNamesAreTheSameInEveryRun(t *testing.T) {
	namesOf := func(night string) (names []string) {
		var results []record.Result
		for i := range 6 {
			r := recordtest.Sample(record.IntraScope, "ring", 2, 1024, 1)
			r.Run, r.Hosts = fmt.Sprint(night, i/4), []string{night}
			if i < 2 {
				r.Scope = record.DeviceScope
			}
			r.Config = map[string]string{record.DeviceName: fmt.Sprint("GPU ", i)}
			results = append(results, r)
		}
		port := record.Finding{ID: findingid.RDMAPortState, Node: night, Subject: "port"}
		name := record.Finding{ID: findingid.HostName, Node: night, Subject: "host name " + night}
		suites := junitReport(results, &conclusion.Attachments{Findings: []record.Finding{port, port, name}})
		if err := suites.write(io.Discard); err != nil {
			t.Fatal(err)
		}
		for _, suite := range suites.Suites {
			for _, c := range suite.Cases {
				names = append(names, c.Class+": "+c.Name)
			}
		}
		return names
	}
	first, second := namesOf("monday"), namesOf("tuesday")
	if distinct := slices.Compact(slices.Sorted(slices.Values(first))); !slices.Equal(first, second) || len(distinct) != 9 {
		t.Errorf("want the same 9 names twice:\n%q\n%q", first, second)
	}
}
