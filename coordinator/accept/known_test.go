package accept

import (
	"math"
	"slices"
	"testing"

	"busbw/collectives"
	"busbw/coordinator/pairs"
	"busbw/reports/findingid"
	"busbw/reports/record"
)

// Each rule applies to the values of inside, and not to those of outside.
func TestThresholdsOfRules(t *testing.T) {
	hasCause := func(want cause) func(float64) bool {
		return func(gbps float64) bool {
			got, _ := (&diagnosis{gbps: gbps, healthyGbps: 1000_000, culprit: new(pairs.Culprit)}).causeFromRate()
			return got == want
		}
	}
	loopback := func(gbps, line float64) *record.Result {
		return new(loopbackResult("n0", "mlx5_0", record.MemoryHost, gbps, line))
	}
	ports := &Profile{GPUs: &GPUs{NVLinks: 18, DomainNodes: 16}, NICs: &NICs{Gbps: 400}, Limits: []Limit{{Test: loopbackTest, AtLeast: 40}}}
	for name, c := range map[string]struct {
		applies         func(float64) bool
		inside, outside []float64
	}{
		"half of the lanes":      {hasCause(halfWidth), []float64{421e3, 599e3}, []float64{419e3, 601e3}},
		"a quarter of the lanes": {hasCause(quarterWidth), []float64{211e3, 289e3}, []float64{209e3, 291e3}},
		"a setting": {func(x float64) bool {
			return (&diagnosis{gbps: x, healthyGbps: 100, checks: []record.Finding{{ID: findingid.PCIeACS}}}).setting() != nil
		}, []float64{1, 96.9}, []float64{97.1}},
		"without NVLink": {func(x float64) bool {
			f := record.Finding{ID: findingid.Limit, Measured: record.Measured{Value: x, Limit: 400}}
			return (&Input{Profile: ports}).diagnoseLimit(&problem{finding: f, places: []place{{Device: record.Device{Class: record.GPUs}}}}) != nil
		}, []float64{0.5, 49.9}, []float64{0, 50.1}},
		"above the line rate": {func(x float64) bool {
			table := &pairs.Table{Nodes: []string{"a", "b"}, Bandwidth: []pairs.Sample{{B: 1, Value: x}}}
			in := Input{Profile: ports, Table: table, indexed: &index{pairKind: pairs.TestKind{Link: record.LinkVerbs}}}
			return in.aboveLineRate() != nil
		}, []float64{51.01}, []float64{50.99}},
		"a faster port": {func(x float64) bool {
			return commonBottleneck(loopback(10, 20), []*record.Result{loopback(10, x)}) > 0
		}, []float64{30.1}, []float64{29.9}},
		"a port of the profile": {func(x float64) bool { return ports.DeviceLimit(loopback(10, x)) != nil }, []float64{380.1}, []float64{379.9}},
		"full domains":          {func(x float64) bool { return ports.areFullDomains([]int{16, int(x)}) }, []float64{12}, []float64{11}},
		"enough for two memories": {func(x float64) bool {
			_, ok := memoryTestOf(&record.Result{Bytes: int64(x), Seconds: []float64{1}})
			return ok
		}, []float64{1 << 20}, []float64{1<<20 - 1}},
		"sizes": {func(x float64) bool {
			return (&Limit{Bytes: 1024, MaxBytes: 4096}).coversSize(int64(x))
		}, []float64{1022, 1024, 4096}, []float64{1021, 4097}},
		"nodes": {func(x float64) bool { return (&Limit{Nodes: 2, MaxNodes: 4}).coversNodes(int(x)) }, []float64{2, 4}, []float64{1, 5}},
		"a straggler among ranks": {func(x float64) bool {
			times := append(slices.Repeat([]float64{1}, int(x)-1), 2)
			r := record.Result{Scope: record.IntraScope, Groups: 1, Hosts: []string{"a"}, Ranks: int(x), RankP50: times, Start: "x", Bytes: 1 << 20}
			return (&Input{Results: []record.Result{r}}).slowRank() != nil
		}, []float64{4}, []float64{3}},
	} {
		for _, x := range slices.Concat(c.inside, c.outside) {
			if want := slices.Contains(c.inside, x); c.applies(x) != want {
				t.Errorf("%s at %g: want %t", name, x, want)
			}
		}
	}
}

func TestKnownLimitsOfCollectives(t *testing.T) {
	for _, c := range []struct {
		limit          Limit
		slowdown, want float64
	}{
		{Limit{AtLeast: 100}, 1, 100}, {Limit{AtLeast: 100}, 1.5, 66.7}, {Limit{AtLeast: 100, PerRank: true}, 0, 200},
		{Limit{AtLeast: 100, Latency: 15000}, 0, 50}, {Limit{AtLeast: 100, Latency: 1000, RankLatency: 1000}, 0, 75},
	} {
		g := measurement{result: &record.Result{Ranks: 4}, op: collectives.AllReduce, nodes: 2, bytes: 1e9, slowdown: c.slowdown}
		if got := c.limit.at(&g); math.Abs(got.value()-c.want) > 1e-9 {
			t.Errorf("%+v: %g", c, got.value())
		}
	}
	l := Limit{Mean: true, Bytes: 1024, MaxBytes: 4096}
	all := []measurement{{bytes: 512, gbps: 99}, {bytes: 1024, gbps: 10}, {bytes: 2048, gbps: 5}, {bytes: 2048, gbps: 20}, {bytes: 4092, gbps: 60}}
	if mean, complete := meanAt(all, l.sizes()); mean.gbps != 30 || !complete {
		t.Errorf("mean of all sizes: %g, %t", mean.gbps, complete)
	}
	if _, complete := meanAt(all[:4], l.sizes()); complete {
		t.Error("a mean without its largest size")
	}
}

func TestKnownSizesOfBlocks(t *testing.T) {
	for _, c := range []struct {
		limit       Limit
		domains     []int
		nodes, want int
	}{
		{Limit{Nodes: 4}, nil, 3, 0}, {Limit{Nodes: 4}, nil, 4, 4}, {Limit{}, nil, 1, 0}, {Limit{}, nil, 2, 2},
		{Limit{MaxNodes: 4}, nil, 9, 4}, {Limit{Scope: record.IntraScope}, nil, 9, 1},
		{Limit{Domain: InsideDomain}, []int{3, 6}, 9, 6}, {Limit{Domain: InsideDomain, Nodes: 7}, []int{3, 6}, 9, 0},
		{Limit{Domain: BetweenDomains}, []int{9}, 9, 0}, {Limit{Domain: BetweenDomains}, []int{3, 6}, 9, 9},
		{Limit{Domain: BetweenDomains, MaxNodes: 6}, []int{3, 6}, 9, 0}, {Limit{Domain: BetweenDomains, MaxNodes: 7}, []int{3, 6}, 9, 7},
	} {
		if got := c.limit.blockNodes(c.nodes, c.domains); got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}

func TestKnownUseOfNVLS(t *testing.T) {
	for _, c := range []struct {
		algorithms, enable, dtype, op string
		excluded, ran                 bool
	}{
		{"", "", "", "", false, false}, {"", "0", "", "", true, false}, {"Ring", "", "", "", true, false},
		{"^NVLS", "", "", "", true, false}, {"^Tree", "", "", "", false, false}, {"Ring,NVLS", "", "", "", false, false},
		{"NVLS,NVLSTree", "", "float", "sum", false, true}, {"", "", "float", "max", true, false}, {"", "", "int8", "sum", true, false},
		{"", "", "half", "min", false, false}, {"", "", "half", "max", false, false}, {"", "", "half", "prod", true, false},
	} {
		r := &record.Result{Dtype: c.dtype, Redop: c.op, Config: map[string]string{"NCCL_ALGO": c.algorithms, "NCCL_NVLS_ENABLE": c.enable}}
		if excludesNVLS(r) != c.excluded || ranNVLS(r) != c.ran {
			t.Errorf("%+v: excluded %t, ran %t", c, excludesNVLS(r), ranNVLS(r))
		}
	}
}

func TestKnownPartners(t *testing.T) {
	if PartnersFor(1) != minPartners || PartnersFor(10) != 20 {
		t.Errorf("partners: %d and %d", PartnersFor(1), PartnersFor(10))
	}
}
