package render

import (
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/reports/conclusion"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

// junitNames returns the names of a report, its suites and its cases, in sorted order.
func junitNames(t *testing.T, suites junitSuites) []string {
	t.Helper()
	if err := suites.write(io.Discard); err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, suite := range suites.Suites {
		for _, c := range suite.Cases {
			names = append(names, suites.Name+"/"+suite.Name+"/"+c.Class+"/"+c.Name)
		}
	}
	slices.Sort(names)
	return names
}

func TestJUnitCasesAreUnique(t *testing.T) {
	for seed := range uint64(50) {
		random := rand.New(rand.NewPCG(seed, 0))
		cases := make([]junitCase, 1+random.IntN(30))
		for i := range cases {
			cases[i].Name = []string{"port", "port (2)", "port (2) (2)", "link"}[random.IntN(4)]
		}
		before := slices.Clone(cases)
		if names := junitNames(t, junitSuites{Suites: []junitSuite{{Cases: cases}}}); len(slices.Compact(names)) != len(cases) {
			t.Errorf("seed %d: %q for %d cases", seed, names, len(cases))
		}
		for i, c := range before {
			if isFirst := slices.Index(before, c) == i; isFirst && cases[i] != c {
				t.Errorf("seed %d: the first %q is renamed to %q", seed, c.Name, cases[i].Name)
			}
		}
	}
}

// A failure has another subject and device than the pass, may be one of several, and may name a node where the pass named none.
func TestJUnitNamesDoNotDependOnTheOutcome(t *testing.T) {
	for seed := range uint64(50) {
		random := rand.New(rand.NewPCG(seed, 0))
		var passed []record.Finding
		nodes := 1 + random.IntN(4)
		for n := range nodes {
			for _, id := range []string{findingid.Pairs, findingid.PCIeLink, findingid.GPUXid} {
				passed = append(passed, record.Finding{ID: id, Node: fmt.Sprint("n", n), Subject: "all", Verdict: record.Pass})
			}
		}
		passed = append(passed, record.Finding{ID: findingid.NodesEqual, Subject: "driver", Verdict: record.Pass})
		at := random.IntN(len(passed))
		fault := passed[at]
		fault.Verdict, fault.Subject, fault.Device = record.Fail, "the part", record.PortDevice("mlx5_3")
		fault.Node = cmp.Or(fault.Node, "n0")
		if fault.ID == findingid.GPUXid {
			fault.ID = findingid.KernelMCE
		}
		failed := slices.Replace(slices.Clone(passed), at, at+1, slices.Repeat([]record.Finding{fault}, 1+random.IntN(3))...)
		good, bad := junitFindings(passed), junitFindings(failed)
		if want, got := junitNames(t, good), junitNames(t, bad); !slices.Equal(got, want) || good.Failures != 0 || bad.Failures != 2 {
			t.Errorf("seed %d: %d failures in %q; expected the check and the node among %q", seed, bad.Failures, got, want)
		}
	}
}

func TestOutcomeOfAJUnitCase(t *testing.T) {
	check := func(v record.Verdict) record.Finding { return record.Finding{ID: findingid.Pairs, Verdict: v} }
	accepted := func(v record.Verdict) record.Finding { return record.Finding{ID: findingid.Acceptance, Verdict: v} }
	for _, c := range []struct {
		findings                 []record.Finding
		failure, broken, skipped bool
	}{
		{findings: []record.Finding{check(record.NA), check(record.Pass), check(record.Warn)}},
		{findings: []record.Finding{check(record.NA)}, skipped: true},
		{findings: []record.Finding{check(record.Pass), check(record.Unknown)}, skipped: true},
		{findings: []record.Finding{check(record.Unknown), check(record.Fail)}, failure: true},
		{findings: []record.Finding{check(record.Unknown), accepted(record.Pass)}},
		{findings: []record.Finding{check(record.Unknown), accepted(record.Unknown)}, broken: true},
		{findings: []record.Finding{accepted(record.Pass), check(record.Fail)}, failure: true},
	} {
		got := junitVerdict("node", "a", c.findings)
		if (got.Failure != nil) != c.failure || (got.Error != nil) != c.broken || (got.Skipped != nil) != c.skipped {
			t.Errorf("%+v: %+v", c, got)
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
				names = append(names, strings.TrimPrefix(suite.Name, night)+": "+c.Class+": "+c.Name)
			}
		}
		return names
	}
	first, second := namesOf("monday"), namesOf("tuesday")
	if distinct := slices.Compact(slices.Sorted(slices.Values(first))); !slices.Equal(first, second) || len(distinct) != 9 {
		t.Errorf("want the same 9 names twice:\n%q\n%q", first, second)
	}
}
