package profile

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
)

// publishedTable is a table of nccl-tests, or of a benchmark like it.
type publishedTable struct {
	profiles     string
	op           string
	nodes, ranks int
	firstMiB     int64     // the sizes double from here
	busbw        []float64 // GB/s; 0 for a size that is not published
	source       string
}

// publishedTables returns the tables of the platforms that have a profile. Left out are:
//   - runs that their authors call faulty: ranks bound to one core, GPUDirect off, a wrong interface;
//   - sendrecv, and the alltoall of MI300X, for which no profile has a limit;
//   - platforms without a profile: Slingshot, TCPXO, GH200 and MI355X.
func publishedTables() []publishedTable {
	const (
		h100, h200, a100 = "hgx-h100-ndr hgx-h100-roce aws-p5-efa", "hgx-h200-ndr hgx-h200-roce", "hgx-a100-hdr hgx-a100-roce"
		mle, coreweave   = "stas00/ml-engineering network/README.md", "coreweave/nccl-tests README.md"
		oci, ten         = "oracle-quickstart/oci-gpu-quickstarts@6a0abdc", "xxrjun/nccl-tests-cluster"
		oke, cre         = "oracle-quickstart/oci-hpc-oke@61d210a", "NVIDIA/cluster-readiness-engine@0efef83"
	)
	return []publishedTable{
		{a100, "all_reduce", 1, 8, 1024, []float64{229, 0, 0, 0, 234.9}, mle},
		{a100, "all_reduce", 1, 8, 4096, []float64{232.5}, "NVIDIA/nccl-tests#175"},
		{a100, "all_reduce", 2, 16, 1024, []float64{184.9, 0, 188.4, 189.6}, oke},
		{a100, "all_reduce", 2, 16, 8192, []float64{192}, "NVIDIA/nccl#812, without a size"},
		{h100, "all_reduce", 1, 8, 4096, []float64{477.2, 480.2, 479.9}, "NVIDIA/dgxc-benchmarking nccl/README.md"},
		{h100, "all_reduce", 1, 8, 8192, []float64{479.7}, "Voltage Park"},
		{h100, "all_reduce", 2, 16, 1024, []float64{449.5, 461.6, 467.4, 469.8, 471.2}, "oracle-quickstart/oci-hpc@b5285a68"},
		{h100, "all_reduce", 2, 16, 1024, []float64{436.9, 443.7, 465.9, 479.3, 487.1}, "aws-samples/awsome-distributed-training@7217859f"},
		{h100, "all_gather", 2, 16, 16384, []float64{338.6}, cre},
		{h100, "alltoall", 2, 16, 16384, []float64{79.1}, cre},
		{h100, "all_reduce", 4, 32, 8192, []float64{330.9}, "Voltage Park"},
		{h100, "all_reduce", 12, 96, 512, []float64{356, 366, 381, 383, 387}, coreweave},
		{h100, "all_reduce", 10, 80, 512, []float64{319, 345, 337, 314, 316, 321}, ten},
		{h100, "all_gather", 10, 80, 512, []float64{219, 265, 304, 313, 317, 324}, ten},
		{h100, "reduce_scatter", 10, 80, 512, []float64{214, 280, 312, 314, 316, 323}, ten},
		{h100, "alltoall", 10, 80, 512, []float64{50, 50, 50, 50, 51, 50}, ten},
		{h100, "all_reduce", 10, 40, 512, []float64{176, 195, 196, 194, 196, 196}, ten},
		{h100, "all_gather", 10, 40, 512, []float64{190, 193, 195, 195, 194, 194}, ten},
		{h100, "reduce_scatter", 10, 40, 512, []float64{190, 193, 195, 195, 196, 195}, ten},
		{h100, "alltoall", 10, 40, 512, []float64{49, 49, 50, 49, 50, 50}, ten},
		{h200, "all_reduce", 1, 8, 1024, []float64{463.6, 469.2, 473.1, 477.5, 482.3}, mle},
		{h200, "all_gather", 1, 8, 16384, []float64{361.4}, mle},
		{h200, "reduce_scatter", 1, 8, 16384, []float64{362.9}, mle},
		{h200, "all_reduce", 4, 32, 4096, []float64{364.9}, mle},
		{"hgx-b200-ndr", "all_reduce", 1, 8, 1024, []float64{723.3, 735.0, 740.6, 839.1, 845.7}, mle},
		{"hgx-b200-ndr", "all_reduce", 4, 32, 1024, []float64{362.0, 372.4, 377.3, 380.4, 381.8}, mle},
		{"hgx-b300", "all_reduce", 1, 8, 8192, []float64{834.8}, oci},
		{"hgx-b300", "all_reduce", 2, 16, 8192, []float64{766.5, 766.8}, oci},
		{"hgx-b300", "alltoall", 1, 8, 8192, []float64{675.6}, oci},
		{"hgx-b300", "alltoall", 2, 16, 8192, []float64{181.0}, oci},
		{"gb200-nvl72", "all_reduce", 1, 4, 4096, []float64{657.3, 663.3}, oci},
		{"gb200-nvl72", "all_reduce", 16, 64, 4096, []float64{856.0, 891.6}, oci},
		{"gb200-nvl72", "all_reduce", 32, 128, 4096, []float64{753.5, 799.8}, oci},
		{"gb200-nvl72", "all_reduce", 48, 192, 4096, []float64{703.1, 748.9}, oci},
		{"gb200-nvl72", "alltoall", 1, 4, 4096, []float64{611.5, 615.3}, oci},
		{"gb200-nvl72", "alltoall", 2, 8, 8192, []float64{657.8, 662.3}, oci},
		{"gb200-nvl72", "alltoall", 16, 64, 4096, []float64{566.3, 622.9}, oci},
		{"gb200-nvl72", "alltoall", 32, 128, 4096, []float64{88.6, 89.7}, oci},
		{"gb200-nvl72", "alltoall", 48, 192, 4096, []float64{60.9, 62.5}, oci},
		{"gb200-nvl72", "all_reduce", 18, 72, 512, []float64{586, 681, 758, 839, 835}, coreweave},
		{"gb200-nvl72", "all_reduce", 36, 144, 512, []float64{494, 596, 680, 743, 793, 810}, coreweave},
		{"gb200-nvl72", "all_reduce", 360, 1440, 512, []float64{151, 219, 287, 346, 381, 406}, coreweave},
		{"gb200-nvl72", "all_gather", 8, 32, 1024, []float64{458.6, 0, 481.5, 482.2}, "docs.cloud.google.com, test-gke-custom-a4x"},
		{"gb300-nvl72", "all_reduce", 1, 4, 8192, []float64{681.0, 685.2}, oci},
		{"gb300-nvl72", "all_reduce", 2, 8, 8192, []float64{838.4, 841.6}, oci},
		{"gb300-nvl72", "all_reduce", 16, 64, 8192, []float64{897.5, 930.5}, oci},
		{"gb300-nvl72", "all_reduce", 32, 128, 8192, []float64{708.8, 738.4}, oci},
		{"gb300-nvl72", "alltoall", 1, 4, 8192, []float64{625.0, 627.7}, oci},
		{"gb300-nvl72", "alltoall", 2, 8, 8192, []float64{679.7, 685.1}, oci},
		{"gb300-nvl72", "alltoall", 16, 64, 8192, []float64{649.0, 666.9}, oci},
		{"gb300-nvl72", "alltoall", 32, 128, 8192, []float64{47.3, 47.7}, oci},
		{"gb300-nvl72", "all_reduce", 18, 72, 16384, []float64{937}, "Azure/ai-infrastructure-on-azure"},
		{h200, "all_reduce", 2, 16, 1024, []float64{446.6, 463.9, 472.2, 472.3, 478.2}, "an example of Run:ai"},
		{"hgx-h100-ndr", "all_reduce", 2, 16, 512, []float64{383.8, 387.1, 390.6, 392.3, 391.5}, "an example of the MPI Operator, on NDR"},
		{"a100-pcie-bridge", "all_reduce", 1, 4, 8192, []float64{28.05}, "a log of Azure's NC96ads A100 v4"},
		{"mi300x", "all_reduce", 1, 8, 1024, []float64{313.7, 314.8, 315.3, 315.7}, "a log of AMD's AAC10 cluster"},
		{"mi300x", "all_reduce", 1, 8, 4096, []float64{312.9}, mle},
		{"mi300x", "all_reduce", 1, 8, 16384, []float64{330.1}, oci},
		{"mi300x", "all_reduce", 2, 16, 1024, []float64{350.0, 0, 355.1, 0, 358.4}, oke},
		{"mi300x", "all_reduce", 2, 16, 16384, []float64{375.2}, oci},
	}
}

// onNVLS returns the rows as from a log that shows that NVLS ran, and NVLink between the trays of a rack.
func onNVLS(rows []record.Result) []record.Result {
	rows = slices.Clone(rows)
	for i := range rows {
		rows[i].Effective = map[string]string{record.NCCLRanNVLS: "ran", record.NCCLTransports: mnnvlTransport}
	}
	return rows
}

// Each table passes without a warning and fails at 70 % of its speed, wherever it ends, with and without its nodes. If
// NVLS may have been off, or the trays in several racks, a warning is enough.
func TestPublishedTables(t *testing.T) {
	profiles := map[string]*Profile{}
	for _, name := range Names() {
		profiles[name] = builtin(t, name).For(Found{})
	}
	for _, c := range publishedTables() {
		for name := range strings.FieldsSeq(c.profiles) {
			p := profiles[name]
			for _, nodes := range []int{c.nodes, 0} {
				if nodes == 0 && c.ranks != c.nodes*p.GPUs.Count {
					continue
				}
				var whole, slow []record.Result
				for i, gbps := range c.busbw {
					bytes := c.firstMiB << (20 + i)
					if gbps == 0 {
						continue
					}
					whole = append(whole, logRow(c.op, nodes, c.ranks, bytes, gbps))
					slow = append(slow, logRow(c.op, nodes, c.ranks, bytes, 0.7*gbps))
					if bytes < 1<<30 {
						continue
					}
					what := fmt.Sprintf("%s: %s, %d ranks, %d nodes, up to %s (%s)", name, c.op, c.ranks, nodes, Size(bytes), c.source)
					if found := p.Rates(whole, nil); !slices.Equal(verdictsOf(found), []record.Verdict{record.Pass}) {
						t.Errorf("%s does not pass: %+v", what, found)
					}
					if v := record.Worst(p.Rates(slow, nil)); v != record.Fail && v != record.Warn {
						t.Errorf("%s is %s at 70 %%", what, v)
					}
					if found := p.Rates(onNVLS(slow), nil); !slices.Contains(verdictsOf(found), record.Fail) {
						t.Errorf("%s does not fail at 70 %%: %+v", what, found)
					}
				}
			}
		}
	}
}

// The rings of ml-engineering pass if the log shows that NVLS was ruled out.
func TestPublishedRings(t *testing.T) {
	for name, gbps := range map[string]float64{"hgx-h100-ndr": 370, "hgx-h200-ndr": 367.6, "hgx-b200-ndr": 682} {
		for _, config := range []map[string]string{{"NCCL_ALGO": "Ring"}, {"NCCL_ALGO": "^NVLS"}, {"NCCL_NVLS_ENABLE": "0"}} {
			for share, want := range map[float64]record.Verdict{1: record.Pass, 0.7: record.Fail} {
				r := logRow("all_reduce", 1, 8, 16<<30, share*gbps)
				r.Config = config
				if got := verdictsOf(builtin(t, name).Rates([]record.Result{r}, nil)); !slices.Equal(got, []record.Verdict{want}) {
					t.Errorf("%s, %v, at %g: %v, want %s", name, config, share, got, want)
				}
			}
		}
	}
}

// Azure's racks of GB300 reach 200 GB/s over InfiniBand alone (Azure/ai-infrastructure-on-azure).
func TestPublishedRackWithoutNVLink(t *testing.T) {
	for gbps, want := range map[float64]record.Verdict{200: record.Pass, 140: record.Fail} {
		r := logRow("all_reduce", 18, 72, 16<<30, gbps)
		r.Config = map[string]string{"NCCL_MNNVL_ENABLE": "0"}
		if got := verdictsOf(builtin(t, "gb300-nvl72").Rates([]record.Result{r}, nil)); !slices.Equal(got, []record.Verdict{want}) {
			t.Errorf("%g GB/s: %v, want %s", gbps, got, want)
		}
	}
}

// Published copies and ports pass without a warning and fail at 70 %. No port's limit is near its line rate.
func TestPublishedDevices(t *testing.T) {
	for _, c := range []struct {
		profile, op string
		gbps        float64
	}{
		{"hgx-a100-hdr", record.HostToDevice, 26.0}, {"hgx-a100-hdr", record.GPUToGPU, 276}, // NVIDIA/nvbandwidth
		{"hgx-h100-ndr", record.HostToDevice, 54.8}, {"hgx-h100-ndr", record.DeviceToHost, 46.8}, // Voltage Park
		{"hgx-h100-ndr", record.GPUToGPU, 376}, {"hgx-h200-ndr", record.GPUToGPU, 396.4}, // ml-engineering
		{"hgx-h200-roce", record.HostToDevice, 55.4}, {"hgx-h200-roce", record.DeviceToHost, 55.1}, // ml-engineering
		{"gb200-nvl72", record.GPUToGPU, 746}, {"gb200-nvl72", record.DeviceToHost, 193.5}, // ml-engineering; oci-gpu-quickstarts
		{"gb200-nvl72", "write_bw", 380.0 / 8}, {"gb300-nvl72", "write_bw", 380.0 / 8}, // oci-gpu-quickstarts
	} {
		for share, want := range map[float64]record.Verdict{1: record.Pass, 0.7: record.Fail} {
			r := record.Result{Op: c.op, Scope: record.DeviceScope, Memory: "cuda", Hosts: []string{"a"}, Bytes: 512 << 20}
			if c.op == "write_bw" {
				r.Scope, r.Memory, r.Link = record.CrossScope, record.MemoryHost, record.LinkVerbs
			}
			r.Seconds = []float64{float64(r.Bytes) / (share * c.gbps) / 1e9}
			if got := verdictsOf(builtin(t, c.profile).Rates([]record.Result{r}, nil)); !slices.Equal(got, []record.Verdict{want}) {
				t.Errorf("%s, %s at %g: %v, want %s", c.profile, c.op, share, got, want)
			}
		}
	}
	for _, name := range Names() {
		p := builtin(t, name)
		if p.NICs == nil {
			continue
		}
		for _, l := range p.Limits {
			if l.Unit == "Gb/s" && 8*p.warnLevel(&l) > 0.965*p.NICs.Gbps {
				t.Errorf("%s: %s warns up to %g Gb/s", name, l.Describe(), 8*p.warnLevel(&l))
			}
		}
		inGPU := max(p.PairLimits(record.LinkVerbs, "cuda", 16<<20).GBps, p.PairLimits(record.LinkNCCL, "cuda", 16<<20).GBps)
		if inGPU == 0 && !p.PairsInHostMemory() {
			t.Errorf("%s has no limit for pairs", name)
		}
	}
}
