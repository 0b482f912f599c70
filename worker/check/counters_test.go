package check

import (
	"fmt"
	"testing"
	"testing/fstest"
	"time"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/node"
	"busbw/worker/topo"
)

func TestGPUCountersAreReadTwice(t *testing.T) {
	withReplays := func(n int) *node.Node {
		return parseMachine(t, fmt.Sprintf(`gpu {"vendor": "nvidia", "nvlinks": [{"link": 5, "errors": {"replay": %d}}]}`, n))
	}
	for _, c := range []struct {
		name string
		o    Options
		want record.Verdict
	}{
		{"steady", Options{Watch: time.Millisecond, Reread: func() *node.Node { return withReplays(7) }}, record.Pass},
		{"rising", Options{Watch: time.Millisecond, Reread: func() *node.Node { return withReplays(8) }}, record.Fail},
		{"steady under load", Options{Since: ReadCounters(withReplays(7), Options{})}, record.Pass},
		{"risen under load", Options{Since: ReadCounters(withReplays(6), Options{})}, record.Fail},
	} {
		var got []record.Verdict
		for _, f := range Run(t.Context(), withReplays(7), c.o) {
			if f.ID == findingid.GPUNVLinkErrors {
				got = append(got, f.Verdict)
			}
		}
		if len(got) != 1 || got[0] != c.want {
			t.Errorf("%s: %v, want %s", c.name, got, c.want)
		}
	}
}

func TestOnlyTheLastBootIsJudged(t *testing.T) {
	const xid, boot = `kernel: NVRM: Xid (PCI:0000:13:00): 79, GPU has fallen off the bus.\n`, `kernel: [    0.000000] Linux version 6.8.0\n`
	for log, want := range map[string]record.Verdict{xid + boot: record.Pass, xid + boot + xid: record.Fail, xid: record.Fail} {
		found := checkKernelLog(takeSnapshot(parseMachine(t, "gpu {}\nvar/log/kern.log: "+log), Options{}))
		if len(found) != 1 || found[0].Verdict != want {
			t.Errorf("%s: %+v, want %s", log, found, want)
		}
	}
}

// Just after a load, a card that has lowered its link's speed must not be compared with those that have yet to.
func TestNoGPUIsIdleAfterALoad(t *testing.T) {
	for _, since := range []*Reading{nil, {}} {
		s := takeSnapshot(&node.Node{Root: fstest.MapFS{}}, Options{Since: since})
		if d := s.readGPU(topo.Device{}, record.GPU{UtilisationPct: new(0)}); (d.Busy == nil) != (since != nil) {
			t.Errorf("after a load: %t; known to be idle: %t", since != nil, d.Busy != nil)
		}
	}
}
