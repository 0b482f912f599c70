package measure

import (
	"io"
	"path/filepath"
	"testing"
	"time"

	"busbw/coordinator/measure/simcluster"
	"busbw/reports/record"
)

// A suspension is no load, whether the launch survives it or not.
func TestSoakCountsOnlyLoad(t *testing.T) {
	const soak = 2 * time.Minute
	for _, stall := range []time.Duration{0, 12 * time.Second, 3 * time.Minute} {
		simulate(t, stall.String(), func(t *testing.T) {
			h := simcluster.History{Nodes: 3, Ranks: 1}
			for _, at := range []time.Duration{70 * time.Second, 90*time.Second + stall} {
				h.Events = append(h.Events, simcluster.Event{Kind: simcluster.Stall, At: at, For: stall})
			}
			sim, ctx, stop := h.Start(t.Context(), "")
			defer stop()
			o := newAcceptOptions(t)
			o.Soak, o.MinGBps, o.MinBothGBps = soak, 40, 40
			got, err := Accept(ctx, setupOn(sim, io.Discard), o)
			if err != nil {
				t.Fatal(err)
			}
			stated := time.Duration(got.SoakSeconds * float64(time.Second))
			if !got.OK() || stated < soak || stated > sim.Load[0]+time.Second || sim.Load[0] > soak+30*time.Second {
				t.Errorf("%s after %s under load; the report says %s", got.Verdict, sim.Load[0], stated)
			}
		})
	}
}

func TestSoakSize(t *testing.T) {
	for _, c := range []struct {
		name           string
		memory         string
		gpuBytes, want int64
	}{
		{"default", "", GPUCollectiveBytes, 1 << 30},
		{"--bytes", "", 0, 16 << 20},
		{"host memory", record.MemoryHost, GPUCollectiveBytes, 16 << 20},
	} {
		simulate(t, c.name, func(t *testing.T) {
			sim, o := gpuAcceptance(t, 2, 2, "")
			o.Soak, o.Memory, o.GPUBytes = time.Second, c.memory, c.gpuBytes
			mustAccept(t, sim, o)
			for _, r := range readResults(t, filepath.Join(o.Out, "soak.jsonl.zst"))[:2] { // within the nodes, and over all
				if r.Bytes != c.want {
					t.Errorf("%s %s of %d bytes, expected %d", r.Scope, r.Op, r.Bytes, c.want)
				}
			}
		})
	}
}
