package measure

import (
	"fmt"
	"io"
	"testing"

	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/record"
)

// The fastest setting is never advised if it corrupts data, even at only one size in only one of its launches.
func TestSweepValidatesEveryLaunch(t *testing.T) {
	for _, c := range []struct {
		bytes int64 // 0: no corruption
		nth   int
	}{{0, 0}, {1 << 10, 1}, {4 << 10, 3}, {16 << 10, 6}} {
		simulate(t, fmt.Sprint(c), func(t *testing.T) {
			sim, o := plantWinner(newCluster(t, 2, 1), false), newSweepOptions(t)
			o.Margin = 0.02
			for _, req := range o.Requests {
				req.Iterations, req.Warmup = 0, -1
			}
			speedUp, seen := sim.EditReply, 0
			sim.EditReply = func(cmd simcluster.Command, node int, reply any) any {
				if cmd.Kind == launch.KindCheck && node == 0 && cmd.Spec.Settings["NCCL_IB_SL"] == "1" && 4*cmd.Case.Count == c.bytes {
					if seen++; seen == c.nth {
						return launch.CheckReply{Wrong: 1}
					}
				}
				return speedUp(cmd, node, reply)
			}
			s, err := Sweep(t.Context(), setupOn(sim, io.Discard), o)
			if err != nil {
				t.Fatal(err)
			}
			var wrong []record.Result
			for _, f := range s.files {
				for _, r := range f.results {
					if r.Wrong == nil {
						t.Fatalf("%d B in launch %d was not validated", r.Bytes, r.Launch)
					}
					if r.HasWrongData() {
						wrong = append(wrong, r)
					}
				}
			}
			tuning, err := s.Compare(o.Margin)
			if err != nil {
				t.Fatal(err)
			}
			isCaught := len(wrong) == 1 && wrong[0].Bytes == c.bytes
			if corrupts := c.bytes > 0; isCaught != corrupts || (tuning.Advice == nil) != corrupts {
				t.Errorf("%d results have wrong data, and the advice is %+v", len(wrong), tuning.Advice)
			}
		})
	}
}
