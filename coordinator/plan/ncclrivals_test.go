package plan

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/collectives/schedule"
	"busbw/coordinator/plan/ncclmodel"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// hiddenCluster makes logs, from which a plan must find it.
type hiddenCluster struct {
	gpu    string
	ports  record.Network
	system ncclmodel.System
}

func newHiddenCluster(t *testing.T, gpu string, gpus int, innerGBps float64, ports record.Network) hiddenCluster {
	c := mustRead(t, fmt.Sprintf("{nodes: 2, gpu: %s, gpus_per_node: %d, nics_per_node: %d, nvlink: {gb_per_s: %g}, nic: {gb_per_s: %g}}",
		gpu, gpus, ports.Ports, innerGBps, ports.Gbps/8))
	return hiddenCluster{gpu: gpu, ports: ports, system: c.NCCLSystem()}
}

// seededCluster has from one port of 10 Gb/s to eight of 800. Its constants, and its algorithm on two nodes, differ from the model's.
func seededCluster(t *testing.T, random *rand.Rand) hiddenCluster {
	nodes := []struct {
		gpu  string
		gpus int
		gbps float64
	}{{"RTX 4090", 2, 8}, {"V100-PCIE", 2, 12}, {"L40S", 4, 25}, {"A100-SXM4", 4, 300}, {"A100-SXM4", 8, 300}, {"H200", 8, 450},
		{"B200", 8, 900}, {"MI300X", 8, 448}}
	n := nodes[random.IntN(len(nodes))]
	ports := record.Network{Ports: min(n.gpus, 1<<random.IntN(4)), Gbps: []float64{10, 25, 100, 200, 400, 800}[random.IntN(6)]}
	h := newHiddenCluster(t, n.gpu, n.gpus, n.gbps, ports)
	between := func(low, high float64) float64 { return low + (high-low)*random.Float64() }
	h.system = *scaled(h.system, vector{between(-0.1, 0.05), between(-0.25, 0), between(-0.3, 0.3), between(-0.3, 1), between(-0.3, 0.5)})
	h.system.OnTwo = ncclmodel.TwoDomains(random.IntN(3))
	return h
}

// logs returns runs of op from 1 KiB to 4 GiB, with 2 % of noise.
func (h hiddenCluster) logs(op schedule.Op, counts ...int) (all []record.Result) {
	random := rand.New(rand.NewPCG(3, 4))
	for _, nodes := range counts {
		for bytes := int64(1 << 10); bytes <= 4<<30; bytes *= 4 {
			r := ncclResult(op, nodes, h.system.GPUs, bytes, h.system.Estimate(op, bytes, nodes).Seconds*(1+0.02*random.NormFloat64()))
			r.Effective[record.GPUModel] = h.gpu
			all = append(all, r)
		}
	}
	return all
}

func (h hiddenCluster) withPorts(t *testing.T, logs []record.Result) *Cluster {
	t.Helper()
	c, err := (&Request{Like: logs}).MeasuredCluster(h.ports)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// From one or two logs, the truth is inside the range nine times in ten, and a rate that is called fitted is right.
func TestLikeCoversSeededClusters(t *testing.T) {
	seeds := 200
	if testing.Short() {
		seeds = 5 // one for each set of node counts
	}
	for _, statesPorts := range []bool{false, true} {
		var widths, errs []float64
		inside := 0
		for seed := range seeds {
			h := seededCluster(t, rand.New(rand.NewPCG(uint64(seed), 1)))
			counts := [][]int{{2}, {1, 2}, {4}, {2, 4}, {2}}[seed%5]
			logs := h.logs(schedule.AllReduce, counts...)
			var layout *Cluster
			if statesPorts {
				layout = h.withPorts(t, logs)
			}
			f := mustFitNCCL(t, logs, layout)
			for l := range linkCount {
				if got, want := l.gbps(&f.system), l.gbps(&h.system); f.labelOf(l) == fittedLabel && max(got/want, want/got) > openFactor {
					t.Errorf("seed %d, %s, %v, from %d: link %d is fitted as %.3g GB/s, and has %.3g", seed, h.gpu, h.ports, counts, l, got, want)
				}
			}
			for _, nodes := range slices.DeleteFunc([]int{1, 2, 4, 16}, func(n int) bool { return slices.Contains(counts, n) }) {
				for _, bytes := range []int64{1 << 20, 64 << 20, 4 << 30} {
					p, err := f.predict(schedule.AllReduce, bytes, nodes, ncclmodel.Group{})
					if err != nil {
						t.Fatal(err)
					}
					truth := h.system.Estimate(schedule.AllReduce, bytes, nodes).Seconds
					widths, errs = append(widths, p.High/p.Low), append(errs, math.Abs(p.Seconds/truth-1))
					if p.Low <= truth && truth <= p.High {
						inside++
					}
				}
			}
		}
		t.Logf("with --network %t: %d of %d inside, median error %.0f %%, median high/low %.2f",
			statesPorts, inside, len(widths), 100*stats.Median(errs), stats.Median(widths))
		if 10*inside < 9*len(widths) || stats.Median(widths) > 3 {
			t.Error("expected 90 % inside, and high/low below 3")
		}
	}
}

func TestOnlyDeterminedRatesAreFitted(t *testing.T) {
	lab := newHiddenCluster(t, "V100-PCIE", 2, 12, record.Network{Ports: 1, Gbps: 25})
	hgx := newHiddenCluster(t, "H200", 8, 450, record.Network{Ports: 8, Gbps: 100})
	for _, c := range []struct {
		hiddenCluster
		counts                     []int
		statesPorts                bool
		inner, network, bottleneck string
	}{
		{lab, []int{2}, false, unknownLabel, unknownLabel, "NIC or PCIe"},
		{lab, []int{1, 2}, false, fittedLabel, unknownLabel, "NIC"},
		{lab, []int{1, 4}, false, fittedLabel, fittedLabel, "NIC"},
		{hgx, []int{2}, false, assumedLabel, unknownLabel, "NIC"},
		{hgx, []int{2}, true, assumedLabel, fittedLabel, "NIC"},
		{hgx, []int{4}, false, assumedLabel, fittedLabel, "NIC"},
	} {
		logs := c.logs(schedule.AllReduce, c.counts...)
		var layout *Cluster
		if c.statesPorts {
			layout = c.withPorts(t, logs)
		}
		f := mustFitNCCL(t, logs, layout)
		p, err := f.predict(schedule.AllReduce, 4<<30, 8, ncclmodel.Group{})
		if err != nil || f.labelOf(innerLink) != c.inner || f.labelOf(networkLink) != c.network || p.bottleneck() != c.bottleneck {
			t.Errorf("%s from %d, ports %t: %q; bottleneck %s; %v", c.gpu, c.counts, c.statesPorts, f.constantFacts(), p.bottleneck(), err)
		}
	}
}

// 64 nodes reach 92 GB/s at 4 GiB, although most smaller sizes are much slower than modelled.
func TestPeakDecidesTheRate(t *testing.T) {
	f := mustFitNCCL(t, alpsResults(64), nil)
	near(t, "network", networkLink.gbps(&f.system), 92, 0.15)
	if label := f.labelOf(networkLink); label != fittedLabel {
		t.Errorf("the network is %s: %v GB/s", label, f.explaining[networkLink])
	}
}

// Whichever medium size dips, 4 GiB keeps its prediction, and more nodes are not faster.
func TestDipStaysAtItsSize(t *testing.T) {
	h := newHiddenCluster(t, "B300", 8, 900, record.Network{Ports: 16, Gbps: 400})
	for _, dip := range []int64{4 << 20, 16 << 20, 64 << 20} {
		logs := h.logs(schedule.AllReduce, 1, 2)
		even := mustFitNCCL(t, logs, h.withPorts(t, logs))
		logs[slices.IndexFunc(logs, func(r record.Result) bool { return r.Nodes == 2 && r.Bytes == dip })].Seconds[0] *= 2.5
		dipped, fewer := mustFitNCCL(t, logs, h.withPorts(t, logs)), 0.0
		for _, nodes := range []int{4, 16, 64} {
			got, want := dipped.mustPredict(t, schedule.AllReduce, 4<<30, nodes), even.mustPredict(t, schedule.AllReduce, 4<<30, nodes)
			near(t, fmt.Sprintf("dip at %d B, %d nodes", dip, nodes), got.Seconds, want.Seconds, 0.03)
			if got.Seconds < fewer {
				t.Errorf("dip at %d B: %d nodes take %g s, and fewer %g s", dip, nodes, got.Seconds, fewer)
			}
			fewer = got.Seconds
		}
	}
}

// With more ranks than were measured, NCCL may halve its channels. That costs nothing on a port slower than one channel.
func TestSendRecvMayLoseAChannel(t *testing.T) {
	for _, c := range []struct {
		gbps     float64
		nodes    int
		mayHalve bool
	}{{400, 8, true}, {400, 4, false}, {25, 8, false}} {
		h := newHiddenCluster(t, "H200", 8, 450, record.Network{Ports: 8, Gbps: c.gbps})
		logs := h.logs(schedule.SendRecv, 2, 4)
		p := mustFitNCCL(t, logs, h.withPorts(t, logs)).mustPredict(t, schedule.SendRecv, 4<<30, c.nodes)
		if mayHalve := p.High > 1.9*p.Seconds; mayHalve != c.mayHalve {
			t.Errorf("%+v: %g s, at most %g s", c, p.Seconds, p.High)
		}
	}
}

// Eight groups of scope cross divide one port, and ranks that take turns in a pair test do not multiply it.
func TestNCCLFitCountsASharedPortOnce(t *testing.T) {
	h := newHiddenCluster(t, "H200", 8, 450, record.Network{Ports: 1, Gbps: 400})
	cross := newHiddenCluster(t, "H200", 1, 450, record.Network{Ports: 1, Gbps: 50}).logs(schedule.AllReduce, 4)
	for i := range cross {
		cross[i].Scope, cross[i].Groups = record.CrossScope, 8
	}
	near(t, "from scope cross", networkLink.gbps(&mustFitNCCL(t, cross, h.withPorts(t, cross)).system), 49.5, 0.05)
	pairs := acceptance(record.NCCLEngine, "nccl")[:2]
	for i := range pairs {
		pairs[i].PairPorts = &record.PairPorts{Count: 2, Shared: true}
	}
	near(t, "from pair tests", networkLink.gbps(&mustFitNCCL(t, pairs, nil).system), 2*48, 0.05)
}

// A published log that is cut at a small size still covers what its large sizes measured.
func TestRisingCurveBoundsTheRateFromBelow(t *testing.T) {
	for _, nodes := range []int{2, 8, 64} {
		for _, largest := range []int64{1 << 20, 8 << 20, 32 << 20} {
			f := mustFitNCCL(t, slices.DeleteFunc(alpsResults(nodes), func(r record.Result) bool { return r.Bytes > largest }), nil)
			p, took := f.mustPredict(t, schedule.AllReduce, 4<<30, nodes), alpsMicroseconds()[nodes][29]*1e-6
			if took < p.Low || took > p.High || f.labelOf(networkLink) != unknownLabel {
				t.Errorf("%d nodes up to %d B: took %g s, predicted %g to %g; %s", nodes, largest, took, p.Low, p.High, f.labelOf(networkLink))
			}
		}
	}
}

func TestStatedPortsThatExplainNothing(t *testing.T) {
	h := newHiddenCluster(t, "H200", 8, 450, record.Network{Ports: 1, Gbps: 25})
	logs := h.logs(schedule.AllReduce, 2)
	for gbps, want := range map[float64]bool{25: false, 400: true} {
		h.ports.Gbps = gbps
		if f := mustFitNCCL(t, logs, h.withPorts(t, logs)); f.missesStatedPorts() != want || (f.labelOf(networkLink) == unknownLabel) != want {
			t.Errorf("%g Gb/s: %q", gbps, f.constantFacts())
		}
	}
}

// With only its ports stated, the measured design has a share of its rate between GPUs only if their name gives that rate.
func TestWhatIfTakesNoShareOfAGuessedRate(t *testing.T) {
	lab := newHiddenCluster(t, "RTX 4090", 2, 8, record.Network{Ports: 1, Gbps: 25})
	hgx := newHiddenCluster(t, "H200", 8, 450, record.Network{Ports: 8, Gbps: 100})
	for _, c := range []struct {
		hiddenCluster
		described, warns bool
	}{
		{hiddenCluster: lab, described: true, warns: true},
		{hiddenCluster: lab},
		{hiddenCluster: hgx, described: true},
	} {
		logs := c.logs(schedule.AllReduce, 1, 2)
		q := allReduceOn(c.withPorts(t, logs), 4)
		q.Like, q.Sizes, q.WhatIf = logs, []int64{4 << 30}, mustRead(t, statedH100)
		if !c.described {
			q.WhatIf, _ = q.Cluster.WithNetwork(record.Network{Ports: 1, Gbps: 100})
		}
		r, err := q.Run(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if carriesOver := r.Designs[1].like.original != nil; carriesOver == c.warns || (r.Warnings != nil) != c.warns {
			t.Errorf("%s, described %t: %q; warnings %q", c.gpu, c.described, r.Designs[1].basis, r.Warnings)
		}
	}
}

func TestPortsThatTheResultsExceed(t *testing.T) {
	h := newHiddenCluster(t, "RTX 4090", 2, 8, record.Network{Ports: 1, Gbps: 25})
	logs := h.logs(schedule.AllReduce, 2)
	h.ports.Gbps = 10
	q := allReduceOn(h.withPorts(t, logs), 4)
	q.Like = logs
	_, err := q.Run(t.Context())
	if !errors.Is(err, ErrRequest) || !strings.Contains(err.Error(), "for the measured nodes with 1x10 ports") {
		t.Error(err)
	}
}

// One run that has reached its rate shows the network, although another ends early.
func TestShortRunLeavesNoShownRateOpen(t *testing.T) {
	h := newHiddenCluster(t, "H200", 8, 450, record.Network{Ports: 8, Gbps: 100})
	logs := slices.DeleteFunc(h.logs(schedule.AllReduce, 4, 8), func(r record.Result) bool { return r.Nodes == 8 && r.Bytes > 1<<20 })
	if f := mustFitNCCL(t, logs, nil); f.labelOf(networkLink) != fittedLabel {
		t.Errorf("%q", f.constantFacts())
	}
}
