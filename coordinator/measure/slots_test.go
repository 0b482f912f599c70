package measure

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/coordinator/pairs"
	"busbw/coordinator/profile"
	"busbw/reports/hardware"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
	"busbw/reports/testkit/skiptest"
)

// slottedNodes have an L40S for each NIC of 400 Gb/s. The NICs are in PCIe 5 slots.
type slottedNodes struct {
	lanes     []int   // that each slot is built for
	nearGPUs  bool    // the pairs then run in GPU memory
	slow      int     // a port of gpu001
	share     float64 // of its healthy rate
	isTrained bool    // it is slow because its link has trained down
}

func (s slottedNodes) cluster(t *testing.T, nodes int) (*simcluster.Cluster, AcceptOptions) {
	n := nodeType{"NVIDIA L40S", len(s.lanes), 25, len(s.lanes), 400, naming.InfiniBand, 1, false}
	built := func(port int) float64 { return hardware.SlotGbps(5, s.lanes[port]) }
	share := func(node, port int) float64 {
		if node == 1 && port == s.slow {
			return s.share * min(1, built(port)/400)
		}
		return min(1, built(port)/400)
	}
	sim, o := n.cluster(t, nodes, share)
	sim.Loopback = func(node, port int) float64 { return simcluster.LineRate * share(node, port) }
	sim.TopologyOf = func(host string) record.Topology {
		topology := n.topology(host)
		for port, lanes := range s.lanes {
			x := &topology.NICs[port]
			if x.TrainedDown = s.isTrained && host == "gpu001" && port == s.slow; x.TrainedDown {
				lanes /= 2
			}
			x.PCIeGen, x.PCIeWidth, x.PathGbps = new(5), &lanes, hardware.PCIeGbps(hardware.PCIeSpeed(5), lanes)
			if s.nearGPUs {
				topology.Use = append(topology.Use, record.Affinity{GPU: port, Path: record.PathPIX})
			}
		}
		return topology
	}
	edit := sim.EditReply
	sim.EditReply = func(c simcluster.Command, node int, reply any) any {
		if r, ok := reply.(launch.DevicesReply); ok {
			for i := range r.Tests {
				for port := range s.lanes {
					if test := &r.Tests[i]; test.Test == record.NICLoopback && test.Devices[0].Name == simcluster.NIC(port).Name {
						test.SlotGbps = built(port)
					}
				}
			}
		}
		return edit(c, node, reply)
	}
	return sim, o
}

func slottedCases() (all []slottedNodes) {
	for _, lanes := range [][]int{{16, 8}, {16, 8, 8}} {
		for _, s := range []slottedNodes{{share: 1}, {share: 0.55}, {share: 0.55, isTrained: true}, {slow: 1, share: 0.5, isTrained: true}} {
			s.lanes, s.nearGPUs = lanes, len(lanes) == 2
			all = append(all, s)
		}
	}
	return all
}

// A port in a narrow slot passes at the rate of that slot, and a port in a wide one does not.
func TestAutoProfileOnUnequalSlots(t *testing.T) {
	for _, s := range skiptest.First(2, slottedCases()) {
		for _, nodes := range skiptest.First(1, []int{3, 5}) {
			simulate(t, fmt.Sprintf("%d nodes %+v", nodes, s), func(t *testing.T) {
				sim, o := s.cluster(t, nodes)
				got := mustAccept(t, sim, o)
				if s.share < 1 {
					expectVerdict(t, got, record.Fail, "gpu001")
				} else if len(got.Passing()) != nodes || got.Verdict == record.Fail {
					expectVerdict(t, got, record.Pass, "")
				}
			})
		}
	}
}

// The stored pair tests are judged by the same limits.
func TestStoredPairsKeepTheirSlots(t *testing.T) {
	for _, s := range skiptest.First(6, slottedCases()) {
		simulate(t, fmt.Sprintf("%+v", s), func(t *testing.T) {
			sim, _ := s.cluster(t, 3)
			o := newPairOptions(t)
			o.Profile = profile.NewAuto()
			if _, err := Pairs(t.Context(), setupOn(sim, t.Output()), o); err != nil {
				t.Fatal(err)
			}
			stored := readResults(t, o.Output)
			p, kind := profile.NewAuto().For(profile.FoundInResults(stored)), pairs.KindOf(stored)
			table, _, err := pairs.FromResults(stored)
			if err != nil {
				t.Fatal(err)
			}
			r, err := pairs.Judge(table, o.Limits(p, kind.Link, kind.Memory))
			if err != nil {
				t.Fatal(err)
			}
			for _, lv := range r.Levels {
				want := 0.9 * min(400, hardware.SlotGbps(5, s.lanes[append(lv.Rails, 0)[0]])) / 8
				if lv.Direction == pairs.OneWay && math.Abs(lv.Absolute/want-1) > 0.005 {
					t.Errorf("the limit of rails %v is %g GB/s, expected %g", lv.Rails, lv.Absolute, want)
				}
			}
			var got, want []string
			for _, c := range r.Culprits {
				got = append(got, fmt.Sprint(c.Verdict, " ", c.Kind, c.Nodes, c.Rails))
			}
			if s.share < 1 {
				want = []string{fmt.Sprintf("fail %s[gpu001] [%d]", pairs.Port, s.slow)}
			}
			if !slices.Equal(got, want) || len(r.Good()) != 3-len(want) {
				t.Errorf("%q, expected %q; good: %v", got, want, r.Good())
			}
			for _, f := range p.Rates(stored, nil) {
				if (f.Verdict == record.Fail) != (s.share < 1 && f.Node == "gpu001") {
					t.Errorf("as a report: %+v", f)
				}
			}
		})
	}
}
