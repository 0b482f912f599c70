package profile

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"busbw/collectives/schedule"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
)

// trayInClique returns a node in an NVLink domain.
func trayInClique(node string, clique int) record.Topology {
	f := &record.Fabric{State: record.FabricCompleted, ClusterUUID: "0a", CliqueID: &clique}
	return record.Topology{Node: node, GPUs: []record.GPU{{Fabric: f}}}
}

// blockResult returns an all_reduce on NCCL over equal blocks of the hosts, each at its own busbw.
func blockResult(hosts []string, perNode int, bytes int64, gbps ...float64) record.Result {
	k := len(hosts) / len(gbps)
	r := record.Result{Op: "all_reduce", Scope: record.BlockScope, Engine: record.NCCLEngine, Memory: "cuda", Hosts: hosts,
		Nodes: len(hosts), Ranks: k * perNode, Groups: len(gbps), Bytes: bytes}
	factor, _ := schedule.AllReduce.BusFactor(r.Ranks)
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

func nvlsAndRingLimits(scope string) *Profile {
	return &Profile{Limits: []Limit{
		{Test: "all_reduce", Scope: scope, NVLS: true, AtLeast: 450, Unit: "GB/s", Bytes: 1 << 30, Engine: record.NCCLEngine},
		{Test: "all_reduce", Scope: scope, AtLeast: 330, Unit: "GB/s", Bytes: 1 << 30},
	}}
}

// board returns a node whose GPUs have 18 NVLinks, and whose NICs are each on a card of their own.
func board(model string, gpus, nics int, gbps float64) record.Topology {
	var t record.Topology
	for i := range gpus {
		t.GPUs = append(t.GPUs, record.GPU{Index: i, Vendor: record.NVIDIA, Name: model,
			NVLinks: slices.Repeat([]record.NVLink{{Up: new(true)}}, 18)})
		t.Use = append(t.Use, record.Affinity{GPU: i, Path: "PIX"})
	}
	for i := range nics {
		t.NICs = append(t.NICs, record.NIC{Name: fmt.Sprint("mlx5_", i), PCI: fmt.Sprintf("0000:%02x:00.0", i), RDMA: true, Up: new(true),
			Gbps: new(gbps), Layer: naming.InfiniBand})
	}
	return t
}

const (
	h100Model  = "NVIDIA H100 80GB HBM3"
	b300Model  = "NVIDIA B300 SXM6 AC"
	gb300Model = "NVIDIA GB300"
)

// variantOf returns a copy of v after a change, which may be nil.
func variantOf[T any](v T, change func(*T)) T {
	if change != nil {
		change(&v)
	}
	return v
}

// loopbackResult returns the loopback result of a port. The rates are in Gb/s.
func loopbackResult(node, device, memory string, gbps, line float64) record.Result {
	r := record.Result{Op: "nic_loopback", Scope: "devices", Link: "verbs", Memory: memory, Ranks: 1, Nodes: 1, Groups: 1, Bytes: 8 << 20,
		Hosts:  []string{node},
		Config: map[string]string{"device": device, "kind": "MT4129"}, Limit: &record.Limit{Name: "NIC line rate", GBps: line / 8}}
	for range 6 {
		r.Seconds = append(r.Seconds, float64(8<<20)/(gbps/8*1e9))
	}
	return r
}

func hostToDeviceResult(node string, gpu int, gbps float64) record.Result {
	r := loopbackResult(node, fmt.Sprintf("GPU %d (NVIDIA H100 80GB HBM3, 0000:1%d:00.0)", gpu, gpu), "cuda", 8*gbps, 0)
	r.Op, r.Link, r.Limit, r.Config["kind"] = "host_to_device", "pcie", nil, "NVIDIA H100 80GB HBM3"
	r.Bytes *= 64
	for i := range r.Seconds {
		r.Seconds[i] *= 64
	}
	return r
}

// loopbacksAt returns a test of node a for each rate in GB/s; 0 is a failed test. line is in GB/s too, or 0 if unknown.
func loopbacksAt(line float64, gbps ...float64) (out []record.Result) {
	for i, v := range gbps {
		r := record.Result{Op: record.NICLoopback, Scope: record.DeviceScope, Memory: record.MemoryHost, Bytes: 1e9, Hosts: []string{"a"},
			Config: map[string]string{record.DeviceName: fmt.Sprintf("mlx5_%d:1", i)}, Error: "lost"}
		if v > 0 {
			r.Seconds, r.Error = []float64{1 / v}, ""
		}
		if line > 0 {
			r.Limit = &record.Limit{GBps: line}
		}
		out = append(out, r)
	}
	return out
}

// expectThat compares values with want, in which spaces separate them. rule names the case.
func expectThat(t *testing.T, rule, want string, values ...any) {
	t.Helper()
	if got := strings.Join(strings.Fields(fmt.Sprintln(values...)), " "); got != want {
		t.Errorf("%s:\ngot  %s\nwant %s", rule, got, want)
	}
}

// foundAs is valuesOf for findings that should have an id. It adds any other id.
func foundAs(id string, found ...record.Finding) string {
	words := valuesOf(found)
	for i, f := range found {
		if f.ID != id {
			words[i] += "@" + f.ID
		}
	}
	return strings.Join(words, " ")
}

// numbersOfText returns the numbers of a text, so that a test does not depend on its wording.
func numbersOfText(text string) (numbers []float64) {
	for _, digits := range regexp.MustCompile(`\d+(\.\d+)?`).FindAllString(text, -1) {
		v, _ := strconv.ParseFloat(digits, 64)
		numbers = append(numbers, v)
	}
	return numbers
}

// logRow returns a record as from a log that names no hosts. nodes may be 0.
func logRow(name string, nodes, ranks int, bytes int64, gbps float64) record.Result {
	op, _ := schedule.ParseOp(name)
	factor, _ := op.BusFactor(ranks)
	r := record.Result{Run: "log", Op: name, Engine: record.NCCLEngine, Memory: "cuda", Ranks: ranks, Nodes: nodes, Groups: 1,
		Bytes: bytes - bytes%int64(16*ranks), Source: record.ImportedSource + "nccl-tests"}
	r.Seconds = []float64{factor * float64(r.Bytes) / gbps / 1e9}
	switch {
	case nodes == 1:
		r.Scope = record.IntraScope
	case nodes > 1:
		r.Scope = record.GlobalScope
	}
	return r
}

func builtin(t *testing.T, name string) *Profile {
	t.Helper()
	p, err := Builtin(name)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func verdictsOf(found []record.Finding) []record.Verdict {
	var out []record.Verdict
	for _, f := range found {
		out = append(out, f.Verdict)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// expectValues is expectThat for a case without a name.
func expectValues(t *testing.T, want string, values ...any) {
	t.Helper()
	expectThat(t, "values", want, values...)
}

// valuesOf returns the node and verdict of each finding, and its value and limit if it has them: "n0:fail:40/45".
func valuesOf(found []record.Finding) (words []string) {
	for _, f := range found {
		words = append(words, strings.TrimSuffix(fmt.Sprintf("%s:%s:%.4g/%.4g", f.Node, f.Verdict, f.Measured.Value, f.Measured.Limit), ":0/0"))
	}
	return words
}

// twoRails returns a pair test of 1 MB from a to b, with these rates on its two rails.
func twoRails(first, second float64, ports ...string) record.Result {
	return record.Result{Op: naming.WriteBandwidth, Scope: record.PairScope, Link: record.LinkVerbs, Bytes: 1e6, Root: new(0),
		Hosts: []string{"a", "b"}, Pairs: []record.Pair{{B: 1}, {B: 1, Rail: 1}}, Verbs: &record.Verbs{Rails: ports},
		RankP50: []float64{1e-3 / first, 1e-9, 1e-9, 1e-3 / second}}
}
