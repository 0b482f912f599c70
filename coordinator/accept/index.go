package accept

import (
	"strings"

	"busbw/coordinator/pairs"
	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// An index finds the evidence about one node or device without a search through that of all nodes.
type index struct {
	hardware  map[string]*record.Topology // by node
	devices   []judgedDevice
	loopbacks map[loopback]*judgedDevice // those that were measured
	ports     map[string][]string        // by node and rail of the pair tests: "mlx5_0:1"
	onNCCL    map[string]ncclRates       // by node
	pairKind  pairs.TestKind
	inHost    []pairs.Sample // pairs that were measured again in host memory

	peerSettings   map[string]conclusion.PeerSettings // by node
	commonSettings conclusion.PeerSettings            // of all nodes
}

type loopback struct {
	node, port string
	inGPU      bool
}

// index returns the index of the input, which must not change afterwards. So exported functions call it only on their
// own copy of an Input.
func (in *Input) index() *index {
	if in.indexed != nil {
		return in.indexed
	}
	x := newPairIndex(in.Results)
	x.loopbacks = map[loopback]*judgedDevice{}
	x.peerSettings = map[string]conclusion.PeerSettings{}
	for _, own := range sliceutil.GroupBy(in.Findings, func(f record.Finding) string { return f.Node }) {
		x.peerSettings[own[0].Node] = conclusion.PeerSettingsOf(own)
	}
	x.commonSettings = conclusion.PeerSettingsOf(in.Findings)
	x.devices = mergedDevices(in.Profile, in.Results, x.peerSettings)
	x.onNCCL = ncclRatesByNode(in.Results)
	x.hardware = map[string]*record.Topology{}
	for i := range in.Topologies {
		x.hardware[in.Topologies[i].Node] = &in.Topologies[i]
	}
	for i := range x.devices {
		if d := &x.devices[i]; d.result.Op == record.NICLoopback && d.gbps > 0 {
			x.loopbacks[loopback{d.finding.Node, d.result.Config[record.DeviceName], d.result.InGPU()}] = d
		}
	}
	in.indexed = x
	return x
}

// newPairIndex returns an index of only the pair tests.
func newPairIndex(results []record.Result) *index {
	return &index{ports: record.PairPortNames(results), pairKind: pairs.KindOf(results), inHost: pairs.InHostMemory(results)}
}

func isProblem(f *record.Finding) bool {
	return f.Verdict == record.Fail || f.Verdict == record.Warn
}

// portName returns the RDMA port ("mlx5_0:1") of a node's rail in the pair tests, or "" if unknown.
func (in *Input) portName(node string, rail int) string {
	if ports := in.index().ports[node]; rail < len(ports) {
		return ports[rail]
	}
	return ""
}

// pairLoopback returns the loopback test of a port in the memory of the pair tests, or nil. A healthy port may pass in host
// memory at a low rate. Its test in GPU memory then shows better what it can reach.
func (in *Input) pairLoopback(node, port string) *judgedDevice {
	inHost, inGPU := in.index().loopbacks[loopback{node, port, false}], in.index().loopbacks[loopback{node, port, true}]
	isFasterInGPU := inHost != nil && inGPU != nil && !isProblem(&inHost.finding) && inGPU.gbps > inHost.gbps
	if profile.InGPU(in.memory()) || isFasterInGPU {
		return inGPU
	}
	return inHost
}

// identify adds the name, address and class of a device from its node's topology. The address decides, because CUDA and
// the driver may number the GPUs differently.
func (in *Input) identify(node string, d record.Device) record.Device {
	t := in.index().hardware[node]
	if t == nil {
		return d
	}
	for _, g := range t.GPUs {
		gpu := record.GPUDevice(g.Index, g.PCI)
		gpu.Class = record.GPUs
		if (d.PCI != "" && d.Card() == gpu.Card()) || (d.PCI == "" && d.Name == gpu.Name) {
			return gpu
		}
	}
	for _, n := range t.NICs {
		nic := record.Device{Name: n.Name, Port: d.Port, PCI: n.PCI, Class: record.NICs}
		if d.Name == n.Name || (d.Name == "" && d.PCI != "" && strings.EqualFold(d.PCI, n.PCI)) {
			return nic
		}
	}
	return d
}
