package accept

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"busbw/collectives"
	"busbw/reports/record"
)

// blockResult returns an all_reduce on NCCL over equal blocks of the hosts, each at its own busbw.
func blockResult(hosts []string, perNode int, bytes int64, gbps ...float64) record.Result {
	k := len(hosts) / len(gbps)
	r := record.Result{Op: "all_reduce", Scope: record.BlockScope, Engine: record.NCCLEngine, Memory: "cuda", Hosts: hosts,
		Nodes: len(hosts), Ranks: k * perNode, Groups: len(gbps), Bytes: bytes}
	factor, _ := collectives.AllReduce.BusFactor(r.Ranks)
	for g, v := range gbps {
		var block []int
		for n := range k {
			block = append(block, g*k+n)
		}
		r.Blocks = append(r.Blocks, block)
		r.RankP50 = append(r.RankP50, slices.Repeat([]float64{factor * float64(bytes) / v / 1e9}, r.Ranks)...)
	}
	r.Seconds = []float64{slices.Max(r.RankP50)}
	if len(gbps) == 1 {
		r.Scope, r.Blocks = record.GlobalScope, nil
	}
	return r
}

func subjectsWith(v record.Verdict, found []record.Finding) (out []string) {
	for _, f := range found {
		if f.Verdict == v {
			out = append(out, strings.TrimSpace(f.Node+" "+f.Subject))
		}
	}
	return out
}

// A limit for two nodes judges each block by its mean and names the slow one. It does not judge the whole set.
func TestLimitForTwoNodes(t *testing.T) {
	in := Input{Nodes: strings.Fields("a b c d e f"), Profile: builtin(t, "hgx-h100-roce")}
	for i, gbps := range []float64{436.9, 443.7, 465.9, 479.3, 487.1} {
		in.Results = append(in.Results, blockResult(in.Nodes, 8, 1<<(30+i), gbps, 0.9*gbps, gbps))
	}
	in.Results = append(in.Results, blockResult(in.Nodes, 8, 8<<30, 330))
	want := []string{"all_reduce, global, device, nccl, 16 ranks, 2 nodes, mean of 1 GiB to 16 GiB over c, d"}
	if got := subjectsWith(record.Fail, in.limitFindings()); !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
	failed := slices.DeleteFunc(JudgeBlocks(in), func(b Block) bool { return !b.Failed })
	if len(failed) != 1 || !slices.Equal(failed[0].Hosts, []string{"c", "d"}) {
		t.Errorf("failed blocks: %+v", failed)
	}
}

// Without the new keys, nodes and bytes are minima, and the limit is for the whole set.
func TestStoredLimitKeepsItsMeaning(t *testing.T) {
	p := &Profile{Limits: []Limit{{Test: "all_reduce", Scope: record.GlobalScope, Nodes: 2, Bytes: 1 << 20, AtLeast: 100, Unit: "GB/s"}}}
	hosts := strings.Fields("a b c d")
	for gbps, want := range map[float64]record.Verdict{90: record.Fail, 102: record.Warn, 110: record.Pass} {
		in := Input{Nodes: hosts, Profile: p, Results: []record.Result{blockResult(hosts, 8, 1<<30, 1, 1), blockResult(hosts, 8, 1<<30, gbps)}}
		if got := verdictsOf(in.limitFindings()); !slices.Equal(got, []record.Verdict{want}) {
			t.Errorf("%g GB/s: %v, want %s", gbps, got, want)
		}
	}
}

func TestCollectivesOfProfile(t *testing.T) {
	for _, c := range []struct {
		profile string
		nodes   int
		domains []int
		want    []string
	}{
		{"hgx-h100-ndr", 1, nil, []string{"1  [8 16]"}},
		{"hgx-h100-ndr", 64, nil, []string{"1  [8 16]", "2  [8]", "64  [8]"}},
		{"hgx-h100-roce", 64, nil, []string{"1  [1 2 4 8 16]", "2  [1 2 4 8 16]", "64  [8]"}},
		{"gb200-nvl72", 36, []int{18, 18}, []string{"1  [8]", "18 inside [8]", "36 between [8]", "36  [8]"}},
		{"gb200-nvl72", 20, []int{18, 2}, []string{"1  [8]", "18 inside [8]", "20  [8]"}},
		{"mi300x", 2, nil, nil},
	} {
		var got []string
		for _, x := range builtin(t, c.profile).Collectives(c.nodes, c.domains) {
			for i := range x.Sizes {
				x.Sizes[i] >>= 30
			}
			if x.Op == collectives.AllReduce {
				got = append(got, fmt.Sprint(x.Nodes, " ", x.Domain, " ", x.Sizes))
			}
		}
		if !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s, %d nodes: %q, want %q", c.profile, c.nodes, got, c.want)
		}
	}
}

func TestRack(t *testing.T) {
	for _, c := range []struct {
		name, transports string
		gbps             float64
		want             []string // what the subjects of the failures contain
	}{
		{"healthy", "P2P/MNNVL × 32", 835, nil},
		{"half speed", "P2P/MNNVL × 32", 417, []string{"inside an NVLink domain, with NVLS", "inside an NVLink domain"}},
		{"over the NICs", "NET/IB/0/GDRDMA × 8, P2P/CUMEM × 24", 190, []string{"with NVLS", "inside an NVLink domain", mnnvlSubject}},
	} {
		in := Input{Profile: builtin(t, "gb200-nvl72")}
		for n := range 18 {
			in.Nodes = append(in.Nodes, fmt.Sprint("tray", n))
			fabric := &record.Fabric{State: record.FabricCompleted, ClusterUUID: "ab-cd", CliqueID: new(7)}
			in.Topologies = append(in.Topologies, record.Topology{Node: in.Nodes[n], GPUs: []record.GPU{{Fabric: fabric}}})
		}
		r := blockResult(in.Nodes, 4, 8<<30, c.gbps)
		r.Effective = map[string]string{record.NCCLTransports: c.transports}
		in.Results = []record.Result{r}
		found := in.limitFindings()
		if got := subjectsWith(record.Fail, found); !slices.EqualFunc(got, c.want, strings.Contains) {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
		if got := subjectsWith(record.Warn, found); len(got) > 0 {
			t.Errorf("%s: warnings %q", c.name, got)
		}
	}
}

// Only the node whose port is slow with every partner misses a limit on latency.
func TestPairLatency(t *testing.T) {
	in := Input{Nodes: strings.Fields("a b c"), Profile: builtin(t, "hgx-h100-ndr")}
	for _, pair := range []record.Pair{{A: 0, B: 1}, {A: 0, B: 2}, {A: 1, B: 2}} {
		p99 := 3e-6
		if pair.B == 2 {
			p99 = 6e-6
		}
		in.Results = append(in.Results, record.Result{Op: "write_lat", Scope: record.PairScope, Link: record.LinkVerbs, Bytes: 8,
			Memory: record.MemoryHost, Hosts: in.Nodes, Pairs: []record.Pair{pair}, RankP50: []float64{2e-6, 2e-6}, RankP99: []float64{p99, p99}})
	}
	found := in.limitFindings()
	if got := subjectsWith(record.Fail, found); !slices.Equal(got, []string{"c pair latency, verbs, p99"}) {
		t.Errorf("failures: %q", got)
	}
	if got := subjectsWith(record.Pass, found); len(got) != 2 {
		t.Errorf("passes: %q", got)
	}
}

// A test that reaches its limit at one size and collapses at larger ones gets a warning.
func TestCollapseAtLargeSizes(t *testing.T) {
	hosts := strings.Fields("a b c d")
	for gbps, want := range map[float64]record.Verdict{330: record.Pass, 46: record.Warn} {
		found := builtin(t, "hgx-h100-ndr").Rates([]record.Result{blockResult(hosts, 8, 1<<30, 340), blockResult(hosts, 8, 8<<30, gbps)}, nil)
		if len(found) == 0 || record.Worst(found) != want {
			t.Errorf("%g GB/s at 8 GiB: %+v, want %s", gbps, found, want)
		}
	}
}
