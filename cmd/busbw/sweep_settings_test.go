package main

import (
	"slices"
	"strings"
	"testing"
)

func TestSizesOfASweep(t *testing.T) {
	for args, want := range map[string]int{"--engine nccl": 21, "--engine nccl -e 4M": 13, "--engine nccl -f 32": 5, "": 5} {
		f, resumed := &sweepFlags{caseFlags: newCaseFlags()}, &sweepFlags{caseFlags: newCaseFlags()}
		fl, again := f.newCommand().Flags(), resumed.newCommand().Flags()
		if err := fl.Parse(strings.Fields(args + " --local 1x2 --env NCCL_ALGO=Tree")); err != nil {
			t.Fatal(err)
		}
		if err := f.plan(fl); err != nil {
			t.Fatal(err)
		}
		resumed.Manifest, resumed.Resume = f.Manifest, true
		if err := restoreFlags(&f.Manifest, again); err != nil {
			t.Fatal(err)
		}
		if err := resumed.plan(again); err != nil {
			t.Fatal(err)
		}
		if sizes := f.Requests[0].Sizes; len(sizes) != want || !slices.Equal(sizes, resumed.Requests[0].Sizes) {
			t.Errorf("%q: sizes %v, resumed %v; expected %d", args, sizes, resumed.Requests[0].Sizes, want)
		}
	}
}
