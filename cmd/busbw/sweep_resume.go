package main

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"busbw/coordinator/bench"
)

// testFlagSet returns the flags that select a sweep's cases and their timing.
func testFlagSet() *pflag.FlagSet {
	fl := pflag.NewFlagSet("", pflag.ContinueOnError)
	new(caseFlags).addCaseFlags(fl)
	return fl
}

// givenTestFlags returns those of testFlagSet that the command line sets. A timeout changes no test.
func givenTestFlags(fl *pflag.FlagSet) (given []string) {
	testFlagSet().VisitAll(func(f *pflag.Flag) {
		if fl.Changed(f.Name) && f.Name != "timeout" {
			given = append(given, "--"+f.Name)
		}
	})
	return given
}

// checkSameTests returns an error if the given flags make a resumed sweep measure other tests than it began with. It compares
// requests, not flags, so that the same tests may be spelled in another way.
func (f *sweepFlags) checkSameTests(given []string) error {
	if !f.Resume || len(given) == 0 {
		return nil
	}
	began, err := f.storedRequests()
	if err != nil {
		return fmt.Errorf("%s: %w", f.Dir, err)
	}
	if !slices.EqualFunc(began, f.Requests, isSameTest) {
		return fmt.Errorf("--resume %s keeps the sweep's cases and timing: omit %s, or start a new sweep", f.Dir, strings.Join(given, ", "))
	}
	return nil
}

// storedRequests returns the requests that the manifest of a resumed sweep gives by itself.
func (f *sweepFlags) storedRequests() ([]*bench.Request, error) {
	stored := &sweepFlags{caseFlags: newCaseFlags()}
	fl, tests := stored.newCommand().Flags(), testFlagSet()
	stored.placeFlags, stored.Manifest, stored.workloadTests = f.placeFlags, f.Manifest, f.Manifest.Workload
	stored.Manifest.Flags = maps.Clone(f.Manifest.Flags)
	maps.DeleteFunc(stored.Manifest.Flags, func(name string, _ []string) bool { return tests.Lookup(name) == nil })
	if err := restoreFlags(&stored.Manifest, fl); err != nil {
		return nil, err
	}
	if !fl.Changed("split") { // whatever the environment says now
		if err := fl.Set("split", noSplit); err != nil {
			return nil, err
		}
	}
	if err := cmp.Or(stored.applyAs(fl), stored.checkNCCLTests(fl), stored.resolveSplit(fl)); err != nil {
		return nil, err
	}
	err := stored.buildRequests(fl)
	return stored.Requests, err
}

func isSameTest(x, y *bench.Request) bool {
	other := *y
	other.Timeout, other.Notes, other.MayLowerSizes, other.NamesGPUs = x.Timeout, x.Notes, x.MayLowerSizes, x.NamesGPUs
	return reflect.DeepEqual(*x, other)
}
