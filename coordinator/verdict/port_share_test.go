package verdict

import (
	"fmt"
	"strings"
	"testing"

	"busbw/collectives"
	"busbw/coordinator/measure"
	"busbw/coordinator/profile"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

func withPorts(n int) *profile.Profile {
	return profile.NewAuto().WithNetwork(record.Network{Ports: n, Gbps: 400})
}

func TestALowShareOfTheUsablePortsHasAStep(t *testing.T) {
	for _, c := range []struct {
		op          collectives.Op
		model       string
		gpus, ports int
		fullGBps    float64
	}{
		{collectives.SendRecv, modelH100, 1, 8, 50},
		{collectives.SendRecv, modelH100, 8, 8, 50},
		{collectives.SendRecv, modelH100, 8, 1, 50},
		{collectives.SendRecv, modelH20, 8, 16, 100},
		{collectives.Gather, modelH100, 8, 8, 93.75},
		{collectives.AllToAll, modelH100, 4, 8, 87.5},
		{collectives.Broadcast, modelH100, 4, 4, 200},
		{collectives.AllReduce, modelH20, 8, 8, 400},
		{collectives.AllReduce, modelH20, 1, 8, 50},
		{collectives.AllGather, modelH20, 2, 8, 100},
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
	on := func(nodes int, op collectives.Op, gbps float64) record.Result {
		return loggedAt(gbps, op, modelH100, 8, []string{"a", "b", "c"}[:nodes]...)
	}
	small := on(2, collectives.SendRecv, 10)
	small.Bytes = 512 << 20
	type results = []record.Result
	for name, c := range map[string]struct {
		results results
		isSlow  bool
	}{
		"a small size":          {results{small}, false},
		"a limit applies":       {results{on(2, collectives.AllGather, 10)}, false},
		"a scatter on one port": {results{on(2, collectives.Scatter, 90)}, false},
		"a scatter on half":     {results{on(2, collectives.Scatter, 45)}, true},
		"few channels":          {results{on(3, collectives.SendRecv, 15), on(3, collectives.AllReduce, 330)}, false},
		"less than one channel": {results{on(3, collectives.SendRecv, 12), on(3, collectives.AllReduce, 330)}, true},
		"two nodes":             {results{on(2, collectives.SendRecv, 15), on(2, collectives.AllReduce, 330)}, true},
		"other nodes are fast":  {results{on(3, collectives.SendRecv, 15), on(2, collectives.AllReduce, 330)}, true},
	} {
		if got := byYardsticks(t, withPorts(8), c.results...); got.Slow != c.isSlow {
			t.Errorf("%s: slow is %t: %s", name, got.Slow, got.Note)
		}
	}
}

func TestARunWithALowShareHasTheSameStep(t *testing.T) {
	results, p := []record.Result{loggedAt(10, collectives.SendRecv, modelH100, 8, "a", "b")}, withPorts(8)
	run := Run{Profile: p, Word: func(step conclusion.Step) string { return step.Text }}
	if c := OfRun(measure.Outcome{Results: results}, run, nil); c.Next != conclusion.NextAccept {
		t.Errorf("next is %q", c.Next)
	}
}

func TestOnlyTheAutomaticNativeAlgorithmMustFillThePorts(t *testing.T) {
	for _, isAuto := range []bool{true, false} {
		r := loggedAt(10, collectives.Broadcast, modelH100, 8, "a", "b")
		r.Source, r.Verb, r.Engine, r.Auto = "busbw", record.RunVerb, record.NativeEngine, isAuto
		if got := byYardsticks(t, withPorts(8), r); got.Slow != isAuto {
			t.Errorf("automatic %t: slow is %t: %s", isAuto, got.Slow, got.Note)
		}
	}
}

func TestGPUsThatUseMorePortsThanTheirOwnHaveTheShareOfAll(t *testing.T) {
	for gbps, want := range map[float64]string{270: "90 %", 320: "80 %"} { // six ports carry 300 GB/s, and eight 400
		if got := byYardsticks(t, withPorts(8), loggedAt(gbps, collectives.Broadcast, modelH20, 6, "a", "b")); !strings.Contains(got.Note, want) {
			t.Errorf("%g GB/s: %q, expected %s", gbps, got.Note, want)
		}
	}
}
