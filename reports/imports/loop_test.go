package imports

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// testOfLoop returns the lines of a test of one size, with two ranks.
func testOfLoop(size int, hosts [2]string, start string) []string {
	half := fmt.Sprintf("1000.0 %.2f %[1]f 0", float64(size)/1e6)
	return []string{
		start,
		fmt.Sprintf("# nThread 1 nGpus 1 minBytes %d maxBytes %[1]d step: 2(factor) warmup iters: 5 iters: 20 validation: 1 graph: 0", size),
		"# Using devices",
		fmt.Sprintf("#  Rank  0 Group  0 Pid 100 on %s device  0 [0x10] NVIDIA H100\n"+
			"#  Rank  1 Group  0 Pid 100 on %s device  1 [0x11] NVIDIA H100", hosts[0], hosts[1]),
		"#  size  count  type  redop  root  time  algbw  busbw  #wrong  time  algbw  busbw  #wrong",
		fmt.Sprintf("  %d %d float sum -1 %s %[3]s", size, size/4, half),
		fmt.Sprintf("# Out of bounds values : 0 OK\n# Avg bus bandwidth    : %f", float64(size)/1e6),
	}
}

// Wherever a test of a loop stops, the others keep their results, sizes and hosts.
func TestInterruptedTestSpoilsNoOther(t *testing.T) {
	type test struct {
		size  int
		hosts [2]string
	}
	loops := map[string]func(i int) test{
		"sizes":   func(i int) test { return test{1 << (20 + i), [2]string{"a", "a"}} },
		"repeats": func(int) test { return test{1 << 20, [2]string{"a", "a"}} },
		"nodes":   func(i int) test { return test{1 << 20, [2]string{fmt.Sprint("n", i), fmt.Sprint("n", i)}} },
		"pairs":   func(i int) test { return test{1 << 20, [2]string{"a", fmt.Sprint("n", i)}} },
	}
	for name, loop := range loops {
		for _, start := range []string{"#", "# Collective test starting: all_reduce_perf"} {
			for _, stopped := range [][]int{{0}, {1}, {1, 2}, {3}} {
				for kept := 2; kept <= 5; kept++ {
					var lines, want, got []string
					for i := range 4 {
						own := testOfLoop(loop(i).size, loop(i).hosts, start)
						if slices.Contains(stopped, i) {
							own = own[:kept]
						} else {
							hosts := loop(i).hosts
							want = append(want, fmt.Sprint(loop(i).size, slices.Compact(hosts[:])))
						}
						lines = append(lines, own...)
					}
					text, results := importText(t, strings.Join(lines, "\n")+"\n")
					for _, r := range results {
						if r.Error == "" && r.InPlace {
							got = append(got, fmt.Sprint(r.Bytes, r.Hosts))
						}
					}
					isSplit := slices.ContainsFunc(text.Findings, func(f record.Finding) bool {
						return f.ID == findingid.SeparateWorlds && f.Verdict == record.Fail
					})
					if !slices.Equal(got, want) || isSplit || len(text.Runs) != 4 || !text.Bad() {
						t.Errorf("%s after %q, tests %v stop after part %d: %d runs, results %v, want %v; findings %+v",
							name, start, stopped, kept, len(text.Runs), got, want, text.Findings)
					}
				}
			}
		}
	}
}
