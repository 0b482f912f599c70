package imports

import (
	"fmt"
	"strings"
	"testing"

	"busbw/reports/record"
)

// wrongGather returns a test with wrong data, in the layout of hypercube_perf if redop is blank, or else of all_gather_perf.
func wrongGather(redop string, ranks, perThread int) string {
	const size, algbw = 1 << 30, 400.0
	busbw := algbw * float64(ranks-1) / float64(ranks)
	printed := algbw
	if redop == "" {
		printed = busbw
	}
	half := fmt.Sprintf(" %.1f %.2f %.2f 6.35164e+06", size/algbw/1e3, printed, busbw)
	return fmt.Sprintf(`# nThread %d nGpus %d minBytes %d maxBytes %[3]d step: 2(factor) warmup iters: 5 iters: 20 validation: 1
# size count type redop root time algbw busbw #wrong time algbw busbw #wrong
%[3]d %d float %s -1%s%[6]s
# Out of bounds values : 2 FAILED
# Avg bus bandwidth : %g
`, ranks/perThread, perThread, size, size/4/ranks, redop, half, busbw)
}

const (
	mpirunExit = "mpirun detected that one or more processes exited with non-zero status, thus causing\n" +
		"  Process name: [[10057,1],0]\n  Exit code:    1\n"
	srunExit = "srun: error: a: task 0: Exited with exit code 7\nsrun: error: b: tasks 1-2: Terminated\n"
)

func TestHypercubeFailsItsOwnCheck(t *testing.T) {
	for _, name := range []string{"", "# Collective test starting: hypercube_perf\n", "%%% hypercube_perf %%%\n", "./all_gather_perf\n"} {
		for _, exit := range []string{"", mpirunExit, srunExit} {
			for _, c := range []struct {
				ranks, perThread int
				fails            bool
			}{{8, 8, false}, {4, 2, false}, {8, 1, true}, {2, 2, true}} {
				log := name + wrongGather("", c.ranks, c.perThread) + exit + plainLog
				text, results := importText(t, log)
				isValidated := results[0].Wrong != nil
				if text.Bad() != c.fails || record.HasWrongData(results) != c.fails || isValidated != c.fails || results[0].Op != "hypercube" {
					t.Errorf("%s is bad: %t, validated: %t; expected %t\n%s", results[0].Op, text.Bad(), isValidated, c.fails, log)
				}
				var ends Ends
				ends.Add(text)
				if data := ends.Conclude(results).Data; strings.Contains(data, "-g 1") == c.fails {
					t.Errorf("%+v: %s", c, data)
				}
			}
		}
	}
}

func TestHypercubeExcusesNothingElse(t *testing.T) {
	excused := "./hypercube_perf -g 8\n" + wrongGather("", 8, 8)
	for name, rest := range map[string]string{
		"an unnamed test":       wrongGather("none", 8, 8),
		"a later test's exit":   plainLog + srunExit,
		"a later command":       "srun ./all_reduce_perf\n" + srunExit,
		"a second exit":         mpirunExit + mpirunExit,
		"a crash":               "srun: error: a: task 0: Segmentation fault\n",
		"an error of CUDA":      "a: Test CUDA failure common.cu:9 'unspecified launch failure'\n" + mpirunExit,
		"the exit code of NCCL": "srun: error: a: task 0: Exited with exit code 3\n",
		"the same from mpirun":  strings.Replace(mpirunExit, "  1\n", "  3\n", 1),
	} {
		if text, _ := importText(t, excused+rest); !text.Bad() {
			t.Errorf("%s is excused", name)
		}
	}
}
