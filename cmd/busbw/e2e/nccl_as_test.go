//go:build linux && cgo

package e2e

import (
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/record"
)

// --as prints the rows of nccl-tests from one batch each, in a process for each GPU, and has no difference to note.
func TestAsAProgramOfNCCLTests(t *testing.T) {
	t.Parallel()
	if !onNCCL(t, "FAKECUDA_MEM=32") {
		return
	}
	cmd, out, errs := clitest.Command(t, "run", "--as", "./build/all_gather_perf", "-b", "16", "-e", "64", "-f", "2", "-n", "3")
	if err := cmd.Run(); err != nil || strings.Contains(errs.String(), "nccl-tests") {
		t.Fatalf("%v\n%s\n%s", err, out, errs)
	}
	var sizes []string
	for line := range strings.Lines(out.String()) {
		if fields := strings.Fields(line); len(fields) == 13 && fields[0] != "#" {
			sizes = append(sizes, fields[0])
		}
	}
	all := clitest.Results(t, cmd.Dir)
	if !slices.Equal(sizes, []string{"0", "0", "64"}) || len(all) != 6 {
		t.Errorf("rows %v of %d results\n%s", sizes, len(all), out)
	}
	for _, r := range all {
		if !r.EndsOnly || r.Batch != 3 || len(r.Seconds) != 1 || len(r.RankP50) != 4 || r.Layout != record.Processes || *r.Wrong != 0 {
			t.Errorf("%+v", r)
		}
	}
}

// The banner has the threads that ran. A note explains a flag only if busbw does something else than it says.
func TestNotesOfAsConcernGivenFlags(t *testing.T) {
	t.Parallel()
	if !onNCCL(t, "FAKECUDA_MEM=32") {
		return
	}
	for flags, hasNotes := range map[string]bool{"-t 2 -z 1": false, "-g 2 -w 0": true} {
		cmd, out, errs := clitest.Command(t, strings.Fields("run --as all_reduce_perf -b 64 -e 64 -n 3 "+flags)...)
		if err := cmd.Run(); err != nil || !strings.Contains(out.String(), "# nThread 2 nGpus 1 ") {
			t.Errorf("%s: %v\n%s\n%s", flags, err, out, errs)
		}
		for _, subject := range []string{"nccl-tests", "-g 2", "-w 0"} {
			if strings.Contains(errs.String(), subject) != hasNotes {
				t.Errorf("%s: want a note about %s: %t\n%s", flags, subject, hasNotes, errs)
			}
		}
	}
}
