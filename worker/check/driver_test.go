package check

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/node"
)

func TestCountersThatMayHaveRestarted(t *testing.T) {
	alive, dead := node.StartHold(t.Context(), []string{"sh", "-c", "echo; exec cat"}), node.StartHold(t.Context(), []string{"true"})
	defer alive.Close()
	<-dead.Done()
	const on, off, unknown = "true", "false", "null"
	for _, c := range []struct {
		hold             *node.Hold
		atFirst, atLast  string // persistence mode
		before, after    int
		counters, excuse record.Verdict
	}{
		{alive, off, off, 0, 0, record.Pass, ""},
		{dead, on, on, 0, 0, record.Pass, ""},
		{dead, off, off, 0, 0, "", record.Unknown},
		{dead, off, on, 0, 0, "", record.Unknown},
		{dead, on, off, 0, 0, "", record.Unknown},
		{dead, unknown, unknown, 0, 0, "", record.Unknown},
		{dead, off, off, 0, 1, record.Fail, record.Unknown},
		{dead, on, on, 2, 0, "", record.Unknown}, // the GPU was reset
	} {
		read := func(mode string, replays int) *node.Node {
			n := parseMachine(t, fmt.Sprintf(`gpu {"vendor": "nvidia", "persistence": %s, "nvlinks": [{"errors": {"replay": %d}}]}`, mode, replays))
			return new(Options).ReadLive(t.Context(), c.hold, func(context.Context) *node.Node { return n })
		}
		var counters, excuse record.Verdict
		for _, f := range Run(t.Context(), read(c.atLast, c.after), Options{Since: ReadCounters(read(c.atFirst, c.before), Options{})}) {
			if f.ID == findingid.GPUNVLinkErrors {
				counters = f.Verdict
			} else if f.ID == findingid.GPUPersistence && f.Verdict == record.Unknown {
				excuse = f.Verdict
			}
		}
		if counters != c.counters || excuse != c.excuse {
			t.Errorf("held: %t, persistence %s and %s, %d → %d: %q and %q",
				c.hold == alive, c.atFirst, c.atLast, c.before, c.after, counters, excuse)
		}
	}
}

func TestOnlyAStateThatLastsIsJudged(t *testing.T) {
	states := map[string]record.GPU{
		"ok":          {Throttle: []record.Throttle{}},
		"slow":        {Throttle: []record.Throttle{record.ThrottleHardware, record.ThrottlePowerCap}},
		"hot":         {Throttle: []record.Throttle{record.ThrottleHardware, record.ThrottleHardwareHeat}},
		"registering": {Fabric: &record.Fabric{State: record.FabricInProgress}},
		"silent":      {},
	}
	for readings, want := range map[string]string{ // each is exactly what has to be read
		"ok": "ok", "hot": "hot", "slow ok": "ok", "slow slow": "slow", "slow hot": "hot", "slow silent ok": "ok",
		"registering registering registering ok": "ok", "registering registering registering registering": "registering",
		"registering slow ok": "ok", "registering silent silent silent": "registering",
	} {
		left := strings.Fields(readings)
		query := func(context.Context) *node.Node {
			g, neighbor := states[left[0]], states["slow"]
			if len(left) == len(strings.Fields(readings)) {
				neighbor = states["ok"]
			}
			g.Name, neighbor.PCI, left = left[0], "0000:2a:00.0", left[1:]
			return &node.Node{Root: fstest.MapFS{}, GPUs: []record.GPU{g, neighbor}}
		}
		n := query(t.Context())
		settle(t.Context(), n, Options{}, query, make([]time.Duration, 3))
		gpus := n.GPUs
		if gpus[0].Name != want || len(left) > 0 || slices.Contains(gpus[1].Throttle, record.ThrottleHardware) {
			t.Errorf("%s: judged %s, did not read %q; its neighbor has %q", readings, gpus[0].Name, left, gpus[1].Throttle)
		}
	}
}

func TestCountersOfADriverThatFailsAfterTheLoad(t *testing.T) {
	before := parseMachine(t, `gpu {"vendor": "nvidia", "persistence": true, "nvlinks": [{"errors": {"replay": 0}}]}`)
	var got []string
	for _, f := range Run(t.Context(), parseMachine(t, `gpu {"vendor": "nvidia"}`), Options{Since: ReadCounters(before, Options{})}) {
		if f.ID == findingid.GPUNVLinkErrors || f.ID == findingid.GPUPersistence {
			got = append(got, f.ID+" "+string(f.Verdict))
		}
	}
	if !slices.Equal(got, []string{"gpu-persistence unknown"}) {
		t.Errorf("got %q", got)
	}
}
