package main

import (
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
)

func TestNodesOfRunTakesAList(t *testing.T) {
	for value, want := range map[string][]int{"4": {4}, "0": {0}, "4,4": {4}, "8, 1,2": {1, 2, 8}, "0,2": nil, "2,": nil, "1-4": nil} {
		f := &runFlags{caseFlags: newCaseFlags()}
		fl := f.newCommand().Flags()
		err := fl.Set("nodes", value)
		if (err != nil) != (want == nil) || !slices.Equal(f.Counts, want) || err == nil && neededNodes(fl) != slices.Max(want) {
			t.Errorf("--nodes %s: %v; counts %v on %d nodes", value, err, f.Counts, neededNodes(fl))
		}
	}
}

func TestSeriesIsRefusedBeforeWorkersStart(t *testing.T) {
	for _, line := range []string{"run --nodes 1,3", "run --nodes 1,2 --soak 1s", "run --nodes 1,2 -N 0", "sweep --nodes 1,2"} {
		_, errs, status := clitest.Run(t, strings.Fields(line+" --ssh 127.0.0.2,127.0.0.3 --ssh-command false")...)
		if status != exitUsage || !strings.Contains(errs, "--nodes") {
			t.Errorf("%s: status %d: %s", line, status, errs)
		}
	}
}
