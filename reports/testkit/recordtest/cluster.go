package recordtest

import (
	"fmt"
	"slices"

	"busbw/collectives/schedule"
	"busbw/reports/record"
)

// GPUCluster generates the records of `busbw run` on GPU nodes with a 400 Gb/s port for each GPU.
type GPUCluster struct {
	Model       string
	nodes, GPUs int
	nvlink      float64 // GB/s of one GPU in each direction
	mnnvl       bool    // NCCL uses NVLink between nodes
}

// HGXH100 returns a cluster of HGX H100 nodes.
func HGXH100(nodes int) GPUCluster {
	return GPUCluster{Model: "NVIDIA H100 80GB HBM3", nodes: nodes, GPUs: 8, nvlink: 450}
}

// NVL72 returns a GB200 NVL72 rack.
func NVL72() GPUCluster {
	return GPUCluster{Model: "NVIDIA GB200", nodes: 18, GPUs: 4, nvlink: 900, mnnvl: true}
}

const portGBps = 49.68

// Run returns all_reduce results of all three scopes from 8 B to 1 GiB.
func (c GPUCluster) Run(engines ...string) []record.Result {
	var all []record.Result
	for _, scope := range []string{record.IntraScope, record.CrossScope, record.GlobalScope} {
		for _, engine := range engines {
			for _, bytes := range []int64{8, 1 << 20, 256 << 20, 1 << 30} {
				all = append(all, c.Result(scope, engine, bytes))
			}
		}
	}
	return all
}

// Result returns one all_reduce result.
func (c GPUCluster) Result(scope, engine string, bytes int64) record.Result {
	r := Sample(scope, "ring", 0, bytes)
	r.Engine, r.Memory, r.Nodes, r.Wrong = engine, "cuda", c.nodes, new(int64(0))
	r.Effective = map[string]string{record.GPUModel: c.Model}
	for i := range c.nodes {
		r.Hosts = append(r.Hosts, fmt.Sprintf("gpu-%02d", i+1))
	}
	nvlink := record.Limit{Name: "NVLink", GBps: c.nvlink, Rate: c.nvlink, Each: "rank", How: "18 links"}
	nic := record.Limit{Name: "NIC line rate", GBps: portGBps, Rate: portGBps * float64(c.GPUs), Each: "node", How: "400 Gb/s"}
	var busbw float64
	var channels string
	switch scope {
	case record.IntraScope:
		r.Ranks, r.Groups, r.Link, r.Limit = c.GPUs, c.nodes, "cuda", &nvlink
		busbw, channels = 0.8*c.nvlink, "P2P/CUMEM × 24"
	case record.CrossScope:
		r.Ranks, r.Groups, r.Link, r.Limit = c.nodes, c.GPUs, "verbs", &nic
		busbw, channels = 48, "NET/IB/0/GDRDMA × 4"
	case record.GlobalScope:
		r.Ranks, r.Link, r.Algorithm, r.Limit = c.nodes*c.GPUs, "cuda+verbs", "hierarchical", &nic
		nic.GBps = nic.Rate
		if c.nodes == 2 {
			nvlink.GBps, nvlink.Line = nvlink.GBps+portGBps, record.LineRate{GBps: nic.Rate}
			r.Limit = &nvlink
		}
		busbw, channels = 42*float64(c.GPUs), "NET/IB/0/GDRDMA × 16, P2P/CUMEM × 16"
	}
	if engine == record.NCCLEngine {
		busbw *= 1.02
		if c.mnnvl && scope != record.IntraScope {
			busbw, channels, r.Limit = 0.75*c.nvlink, "P2P/MNNVL × 32", nil
		}
		r.Algorithm, r.Link, r.Layout = record.NCCLEngine, record.LinkNCCL, record.Processes
		r.Effective[record.NCCLAlgorithm], r.Effective[record.NCCLTransports], r.Effective[record.NCCLVersion] = "Ring",
			channels, "2.28.3"
	} else if scope != record.IntraScope {
		r.Staged = new(0.0)
		r.Effective[record.GPURegistration] = "dma-buf"
	}
	factor, _ := schedule.AllReduce.BusFactor(r.Ranks)
	r.Seconds = slices.Repeat([]float64{max(20e-6, float64(bytes)*factor/busbw/1e9)}, 20)
	return r
}

// HGXTopology returns a node with eight GPUs on NVSwitches and four NICs.
func HGXTopology(node string) record.Topology {
	t := record.Topology{Node: node}
	for i := range 8 {
		t.GPUs = append(t.GPUs, record.GPU{Index: i, Vendor: "nvidia", Name: "NVIDIA H100 80GB HBM3"})
		for j := range i {
			t.Bonds = append(t.Bonds, record.GPULink{A: j, B: i, Links: 18, Generation: 4, GBps: new(450.0), Switch: true})
		}
	}
	for i := range 4 {
		t.NICs = append(t.NICs, record.NIC{Name: fmt.Sprintf("mlx5_%d", i), RDMA: true})
	}
	for i := range 12 {
		var row []string
		for j := range 12 {
			path := "SYS"
			switch numa := func(d int) int { return d%8/4*(1-d/8) + d/8*((d-8)/2) }; {
			case i == j:
				path = "X"
			case i < 8 && j < 8:
				path = "NV18"
			case i >= 8 && j >= 8 && numa(i) == numa(j):
				path = "NODE"
			case i%8/2 == j-8 || j%8/2 == i-8:
				path = "PXB"
			case numa(i) == numa(j):
				path = "NODE"
			}
			row = append(row, path)
		}
		t.Paths = append(t.Paths, row)
	}
	for i := range 8 {
		t.Use = append(t.Use, record.Affinity{GPU: i, CPUs: fmt.Sprintf("%d-%d", i/4*48, i/4*48+47), NICs: []int{i / 2}, Path: "PXB"})
	}
	return t
}
