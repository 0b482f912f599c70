package verdict

import (
	"fmt"
	"strings"
	"testing"

	"busbw/collectives/schedule"
	"busbw/coordinator/measure"
	"busbw/coordinator/profile"
	"busbw/reports/conclusion"
	"busbw/reports/imports"
	"busbw/reports/record"
)

func withPorts(n int) *profile.Profile {
	return profile.NewAuto().WithNetwork(record.Network{Ports: n, Gbps: 400})
}

func TestALowShareOfTheUsablePortsHasAStep(t *testing.T) {
	for _, c := range []struct {
		op          schedule.Op
		model       string
		gpus, ports int
		fullGBps    float64
	}{
		{schedule.SendRecv, modelH100, 1, 8, 50},
		{schedule.SendRecv, modelH100, 8, 8, 50},
		{schedule.SendRecv, modelH100, 8, 1, 50},
		{schedule.SendRecv, modelH20, 8, 16, 100},
		{schedule.Gather, modelH100, 8, 8, 93.75},
		{schedule.AllToAll, modelH100, 4, 8, 87.5},
		{schedule.Broadcast, modelH100, 4, 4, 200},
		{schedule.AllReduce, modelH20, 8, 8, 400},
		{schedule.AllReduce, modelH20, 1, 8, 50},
		{schedule.AllGather, modelH20, 2, 8, 100},
	} {
		for percent, next := range map[float64]string{59: conclusion.NextAccept, 61: ""} {
			got := byYardsticks(t, withPorts(c.ports), loggedAt(c.fullGBps*percent/100, c.op, c.model, c.gpus, "a", "b"))
			if got.Next != next || !strings.Contains(got.Note, fmt.Sprint(percent, " %")) {
				t.Errorf("%s on %d × %s, %d ports, at %g %%: %q, next %q", c.op, c.gpus, c.model, c.ports, percent, got.Note, got.Next)
			}
		}
	}
}

func TestWhatExcusesALowShare(t *testing.T) {
	on := func(nodes int, op schedule.Op, gbps float64) record.Result {
		return loggedAt(gbps, op, modelH100, 8, []string{"a", "b", "c"}[:nodes]...)
	}
	small := on(2, schedule.SendRecv, 10)
	small.Bytes = 512 << 20
	type results = []record.Result
	for name, c := range map[string]struct {
		results results
		isSlow  bool
	}{
		"a small size":          {results{small}, false},
		"a limit applies":       {results{on(2, schedule.AllGather, 10)}, false},
		"a scatter on one port": {results{on(2, schedule.Scatter, 90)}, false},
		"a scatter on half":     {results{on(2, schedule.Scatter, 45)}, true},
		"few channels":          {results{on(3, schedule.SendRecv, 15), on(3, schedule.AllReduce, 330)}, false},
		"less than one channel": {results{on(3, schedule.SendRecv, 12), on(3, schedule.AllReduce, 330)}, true},
		"two nodes":             {results{on(2, schedule.SendRecv, 15), on(2, schedule.AllReduce, 330)}, true},
		"other nodes are fast":  {results{on(3, schedule.SendRecv, 15), on(2, schedule.AllReduce, 330)}, true},
	} {
		if got := byYardsticks(t, withPorts(8), c.results...); got.Slow != c.isSlow {
			t.Errorf("%s: slow is %t: %s", name, got.Slow, got.Note)
		}
	}
}

// curve returns a test on two nodes with eight H20, which have no limit. Its sizes double up to last.
func curve(op schedule.Op, last int64, gbps ...float64) (results []record.Result) {
	for i, rate := range gbps {
		r := loggedAt(rate, op, modelH20, 8, "a", "b")
		size := last >> (len(gbps) - 1 - i)
		r.Seconds[0] *= float64(size) / float64(r.Bytes)
		r.Bytes = size
		results = append(results, r)
	}
	return results
}

func TestTheShareIsThatOfTheLastSizeIfItShowsBandwidth(t *testing.T) {
	for name, c := range map[string]struct {
		last int64
		gbps []float64
		slow string // the share, if the test is slow
	}{
		"a collapse":                {8 << 30, []float64{368, 368, 100}, "25 %"},
		"a dip":                     {8 << 30, []float64{368, 100, 368}, ""},
		"still rising at 1 GiB":     {1 << 30, []float64{50, 100, 200}, "50 %"},
		"still rising":              {512 << 20, []float64{100, 110, 111}, ""},
		"risen by 9 %":              {512 << 20, []float64{100, 105, 109}, "27 %"},
		"flat only since the half":  {512 << 20, []float64{50, 100, 100}, ""},
		"fallen from a small size":  {128 << 20, []float64{100, 20, 40, 80}, "20 %"},
		"flat at 16 MiB":            {16 << 20, []float64{40, 40, 40}, "10 %"},
		"flat at 8 MiB":             {8 << 20, []float64{40, 40, 40}, ""},
		"no size up to the quarter": {128 << 20, []float64{40, 40}, ""},
		"flat and fast":             {128 << 20, []float64{300, 300, 300}, ""},
	} {
		got := byYardsticks(t, withPorts(8), curve(schedule.AllGather, c.last, c.gbps...)...)
		if got.Slow != (c.slow != "") || got.Slow && !strings.Contains(got.Note, "reaches "+c.slow) {
			t.Errorf("%s: slow is %t: %s", name, got.Slow, got.Note)
		}
	}
}

func TestFewChannelsExcuseASmallSendRecvDownToOneChannel(t *testing.T) {
	for gbps, isSlow := range map[float64]bool{15: false, 12: true} {
		results := curve(schedule.SendRecv, 128<<20, gbps, gbps, gbps)
		for i := range results {
			results[i].Nodes, results[i].Ranks, results[i].Hosts = 3, 24, []string{"a", "b", "c"}
		}
		if got := byYardsticks(t, withPorts(8), results...); got.Slow != isSlow {
			t.Errorf("%g GB/s: slow is %t: %s", gbps, got.Slow, got.Note)
		}
	}
}

// The rates of 2 and 540 nodes that are not slow are those of argonne-lcf/alcf-nccl-tests.
func TestNodesWithFewGPUsHaveTheShareOfTheirPorts(t *testing.T) {
	for _, c := range []struct {
		nodes  int
		gbps   float64
		isSlow bool
	}{{2, 36.8, false}, {2, 20, true}, {540, 29.1, false}, {540, 18.7, true}} {
		var hosts []string
		for i := range c.nodes {
			hosts = append(hosts, fmt.Sprint("n", i))
		}
		r := loggedAt(c.gbps, schedule.AllReduce, "NVIDIA A100-SXM4-40GB", 4, hosts...)
		r.Bytes, r.Seconds[0] = r.Bytes/8, r.Seconds[0]/8
		p := profile.NewAuto().WithNetwork(record.Network{Ports: 2, Gbps: 200})
		got := OfFiles([]string{"log"}, &imports.Loaded{Records: []record.Result{r}}, p)
		want := map[bool]conclusion.StepKind{true: conclusion.StepSlowPorts}[c.isSlow]
		if got.Step().Kind != want || !got.OK() {
			t.Errorf("%g GB/s on %d nodes: %s, next %q", c.gbps, c.nodes, got.Conclusion.Verdict, got.Next)
		}
	}
}

func TestARunWithALowShareHasTheSameStep(t *testing.T) {
	results, p := []record.Result{loggedAt(10, schedule.SendRecv, modelH100, 8, "a", "b")}, withPorts(8)
	run := Run{Profile: p, Word: func(step conclusion.Step) string { return step.Text }}
	if c := OfRun(measure.Outcome{Results: results}, run, nil); c.Next != conclusion.NextAccept {
		t.Errorf("next is %q", c.Next)
	}
}

func TestOnlyTheAutomaticNativeAlgorithmMustFillThePorts(t *testing.T) {
	for _, isAuto := range []bool{true, false} {
		r := loggedAt(10, schedule.Broadcast, modelH100, 8, "a", "b")
		r.Source, r.Verb, r.Engine, r.Auto = "busbw", record.RunVerb, record.NativeEngine, isAuto
		if got := byYardsticks(t, withPorts(8), r); got.Slow != isAuto {
			t.Errorf("automatic %t: slow is %t: %s", isAuto, got.Slow, got.Note)
		}
	}
}

func TestGPUsThatUseMorePortsThanTheirOwnHaveTheShareOfAll(t *testing.T) {
	for gbps, want := range map[float64]string{270: "90 %", 320: "80 %"} { // six ports carry 300 GB/s, and eight 400
		if got := byYardsticks(t, withPorts(8), loggedAt(gbps, schedule.Broadcast, modelH20, 6, "a", "b")); !strings.Contains(got.Note, want) {
			t.Errorf("%g GB/s: %q, expected %s", gbps, got.Note, want)
		}
	}
}
