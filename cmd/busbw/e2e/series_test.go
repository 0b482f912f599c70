package e2e

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/record"
	"busbw/reports/store"
)

// Only a healthy series suggests a plan. The links are limited, because a busy CPU would otherwise make a node look slow.
func TestSeriesOverSSH(t *testing.T) {
	t.Parallel()
	const rate = "100mbit"
	l := newSSHLab(t, rate, rate)
	l.on(t, l.login(), "tc qdisc add dev eth0 root tbf rate "+rate+" burst 32kb latency 200ms")
	const run = "busbw run --ssh n1,n2,n0 --ranks 2 --op all_gather --sizes 2M,4M -n 3 -w 1 --output a,b.jsonl --nodes "
	l.run(exitUsage, run+"4,1", "--nodes is 4")
	out := l.run(exitOK, run+"3,1,2")
	results, _, err := store.ReadFile(l.home(2) + "/a,b.jsonl")
	if err != nil || len(results) != 6 {
		t.Fatalf("%v; %d results, want 6\n%s", err, len(results), out)
	}
	for i, r := range results {
		if want := []string{"n1", "n2", "n0"}[:1+i/2]; !slices.Equal(r.Hosts, want) {
			t.Errorf("result %d is of %v, want %v", i, r.Hosts, want)
		}
	}
	plan := regexp.MustCompile(`busbw plan .*`).FindString(out)
	if plan == "" {
		t.Fatalf("the run suggests no plan:\n%s", out)
	}
	l.run(exitOK, plan+" --format sheet", ",12,24,")
}

// Each further node has a slower link, so a count that ran on other hosts would differ by a third or more.
func TestSeriesAgreesWithSeparateRuns(t *testing.T) {
	const tolerance = 0.1
	mbits := []float64{40, 24, 16, 10}
	var rates []string
	for _, rate := range mbits {
		rates = append(rates, fmt.Sprint(rate, "mbit"))
	}
	f := newFabric(t, append(rates, ""))
	join := f.workers(t, 1)
	run := func(nodes string) []record.Measurement {
		flags := strings.Fields("run --op all_reduce --algo ring --sizes 512K,768K -n 5 -w 1 --nodes " + nodes)
		cmd, out, errs := clitest.Command(t, slices.Insert(flags, 1, join...)...)
		f.inside(t, cmd, f.nodes-1)
		if err := cmd.Run(); err != nil {
			t.Fatalf("--nodes %s: %v\n%s%s", nodes, err, out, errs)
		}
		return record.Measurements(clitest.Results(t, cmd.Dir))
	}
	series, separate := run("2,3,4"), slices.Concat(run("2"), run("3"), run("4"))
	if len(series) != 6 || len(separate) != 6 {
		t.Fatalf("%d results in the series and %d in separate runs, want 6", len(series), len(separate))
	}
	for i, m := range series {
		got, _ := m.Busbw()
		want, _ := separate[i].Busbw()
		share := got * 8000 / mbits[m.Nodes-1]
		t.Logf("%v, %s: %.3f of the separate run, %.3f of the slowest link", m.Hosts, m.SizeText(), got/want, share)
		if !slices.Equal(m.Hosts, separate[i].Hosts) || math.Abs(got/want-1) > tolerance || share < 0.8 || share > 1+tolerance {
			t.Errorf("%v: %g GB/s; separately on %v: %g GB/s", m.Hosts, got, separate[i].Hosts, want)
		}
	}
}
