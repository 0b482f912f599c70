//go:build linux && cgo

package rdma

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// See testdata/preempted for the arguments. Without a pause, the round takes 10 ms.
func TestUnseenPreemptionOnFakeVerbs(t *testing.T) {
	program := filepath.Join(t.TempDir(), "preempted")
	if out, err := exec.Command("gcc", "-o", program, "testdata/preempted/main.c").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for args, want := range map[string]struct{ took, unseen int }{
		"16 poll preempted 8500 4000": {12500, 4000},
		"16 poll preempted 5500 4000": {10000, 0},    // back in time
		"2 poll preempted 2500 4000":  {12500, 4000}, // the send queue ran empty
		"6 poll preempted 2500 4000":  {10000, 0},
		"2 post preempted 2500 4000":  {12000, 0},
		"16 poll asleep 8500 4000":    {12500, 0},
		"16 poll working 8500 4000":   {12500, 0},
		"16 poll stolen 8500 4000":    {12500, 0},
	} {
		out, err := exec.Command(program, strings.Fields(args)...).Output()
		if err != nil {
			t.Fatal(err)
		}
		var took, unseen int
		if _, err := fmt.Sscan(string(out), &took, &unseen); err != nil || took != want.took || unseen != want.unseen {
			t.Errorf("%s: %d µs with %d unseen, want %d with %d; %v", args, took, unseen, want.took, want.unseen, err)
		}
	}
}

func TestWhichEndSpoilsARound(t *testing.T) {
	end := func(seen, unseen int) sendTime {
		return sendTime{took: time.Duration(seen+unseen) * time.Second, unseen: time.Duration(unseen) * time.Second}
	}
	for name, c := range map[string]struct {
		active, passive sendTime
		want            Preemption
	}{
		"under 1 %":                     {active: end(1000, 9)},
		"over 1 %":                      {active: end(1000, 11), want: Preemption{Active: true, MinSeconds: 250}},
		"the passive end":               {end(1000, 0), end(800, 400), Preemption{Passive: true, MinSeconds: 250}},
		"both":                          {end(600, 600), end(800, 400), Preemption{Active: true, Passive: true, MinSeconds: 200}},
		"the other direction is slower": {active: end(800, 400), passive: end(2000, 0)},
	} {
		if got := preemptionOf(c.active, c.passive, 4); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
