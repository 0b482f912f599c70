package measure

import (
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/compare"
)

// plantWinner makes NCCL_IB_SL=1 ten times as fast; if it is lucky, only until the confirmation.
func plantWinner(sim *simcluster.Cluster, lucky bool) *simcluster.Cluster {
	sim.EditReply = func(c simcluster.Command, _ int, reply any) any {
		if c.Spec.Settings["NCCL_IB_SL"] != "1" || lucky && strings.HasSuffix(c.Spec.Run, "-confirm") {
			return reply
		}
		switch r := reply.(type) {
		case launch.CaseReply:
			r.Effective = map[string]string{"pieces": "7"}
			return r
		case launch.BatchReply:
			for i := range r.Seconds {
				r.Seconds[i] /= 10
			}
		}
		return reply
	}
	return sim
}

// Whatever ends a sweep, it reads back as it ended, recommends nothing unconfirmed, and resumes to the outcome.
func TestHistoriesOfConfirmation(t *testing.T) {
	forEachHistory(t, func(simcluster.History) time.Duration { return 24 * 4 * time.Second }, func(t *testing.T, h simcluster.History) {
		h.Events = slices.DeleteFunc(h.Events, func(e simcluster.Event) bool {
			return e.Kind != simcluster.Interrupt && !slices.Contains(losses, e.Kind)
		})
		o, lucky, want := newSweepOptions(t), h.Seed%2 == 0, compare.Confirmed
		if lucky {
			want = compare.Refuted
		}
		o.Requests, o.Manifest.Variants, o.Manifest.AALaunches, o.Margin = o.Requests[:2], o.Manifest.Variants[:2], 0, 0.02
		for _, req := range o.Requests {
			req.Sizes = req.Sizes[:1]
		}
		sim, ctx, stop := h.Start(t.Context(), filepath.Dir(o.Dir))
		live, end := Sweep(ctx, setupOn(plantWinner(sim, lucky), io.Discard), o)
		stop()
		if live == nil {
			return
		}
		judge := func(s *SweepResult, err error) (outcome compare.Outcome, next string) {
			if err != nil {
				t.Fatal(err)
			}
			tuning, err := s.Compare(o.Margin)
			if err != nil {
				t.Fatal(err)
			}
			if tuning == nil || tuning.Advice == nil {
				return compare.Pending, ""
			}
			return tuning.Advice.Outcome, tuning.Conclude().Next
		}
		outcome, next := judge(live, nil)
		waits := end != nil && outcome == compare.Pending
		if stored, again := judge(storedSweep(o.Dir)); stored != outcome || again != next || outcome != want && !waits {
			t.Fatalf("%s (%s), stored as %s (%s); expected %s: %v", outcome, next, stored, again, want, end)
		}
		o.Manifest, o.Resume = live.Manifest, true
		setup := Setup{Errs: io.Discard} // a complete sweep needs no cluster
		if waits {
			setup = setupOn(plantWinner(repaired(t, h), lucky), io.Discard)
		}
		if outcome, _ = judge(Sweep(t.Context(), setup, o)); outcome != want {
			t.Errorf("after --resume: %s, expected %s", outcome, want)
		}
		if got := len(readResults(t, filepath.Join(o.Dir, "confirm-01", "01-advice.jsonl.zst"))); got != 6 {
			t.Errorf("%d results of the advice, expected 6", got)
		}
	})
}
