package realtest

import (
	"fmt"
	"testing"
)

// Comparing runs of 10 and 20 iterations leaves out the warm-up.
func TestTimingFlags(t *testing.T) {
	for flags, replays := range map[string]int{
		"-z 0":       1,
		"-z 2 -y 1":  1,
		"-z 0 -m 4":  1, // a group is one kernel
		"-z 0 -G 20": 20,
	} {
		t.Run(flags, func(t *testing.T) {
			const ops, ranks = 2, 2
			m := newMachine(t, newest)
			var events []map[string]int
			for _, n := range []int{10, 20} {
				for _, r := range m.measure(ops, fmt.Sprint("run --local 1x2 --scope global --op all_reduce,broadcast --sizes 1K -n ", n, " ", flags)) {
					if choiceOf(r).algorithm == "" {
						t.Errorf("%s: no choice in %v", r.Op, r.Effective)
					}
				}
				events = append(events, m.traced())
			}
			if more := events[1]["run"] - events[0]["run"]; more != ops*ranks*10*replays {
				t.Errorf("%v, expected %d more kernels per rank and operation", events, 10*replays)
			}
			if replayed := events[1]["run"] > events[1]["launch"]; replayed != (replays > 1) {
				t.Errorf("only a graph runs a kernel again: %v", events)
			}
			if events[0]["choice"] == 0 || events[1]["choice"] != events[0]["choice"] {
				t.Errorf("NCCL must log its choices, but not in timed iterations: %v", events)
			}
		})
	}
}
