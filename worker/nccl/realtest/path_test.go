package realtest

import (
	"fmt"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/record/ncclpath"
)

// A site is a set of nodes, and what NCCL must find there.
type site struct {
	name                  string
	nodes, gpus, rackGPUs int
	setting               string

	domains int
	mnnvl   bool
}

// machines returns the site with the real NCCL and with the fake one.
func (s site) machines(t *testing.T) map[string]machine {
	const ports = 2 // with eight, NCCL searches the topology of a rack for minutes
	genuine := newMachine(t, newest, fmt.Sprint("REALNCCL_RACK=", s.rackGPUs), fmt.Sprint("REALNCCL_PORTS=", ports))
	clitest.WriteFile(t, genuine.path("topology.xml"), topology(ports))
	knobs := []string{"FAKENCCL_IB=1", "FAKENCCL_NVLS=1", fmt.Sprint("FAKENCCL_TRAY=", s.gpus)}
	if s.rackGPUs > 0 {
		knobs = append(knobs, "FAKENCCL_MNNVL=1", fmt.Sprint("FAKENCCL_RACK=", s.rackGPUs))
	}
	return map[string]machine{"real": genuine, "fake": newFakeMachine(t, newest, knobs...)}
}

// The real NCCL, the fake one and the simulator must show the same path.
func TestPathOfEachAlgorithm(t *testing.T) {
	for _, s := range []site{
		{name: "one node", nodes: 1, gpus: 4, domains: 1},
		{name: "two nodes", nodes: 2, gpus: 4, domains: 2},
		{name: "one rack", nodes: 2, gpus: 2, rackGPUs: 4, domains: 1, mnnvl: true},
		{name: "two racks", nodes: 4, gpus: 2, rackGPUs: 4, domains: 2, mnnvl: true},
		{name: "NVLink off", nodes: 2, gpus: 4, rackGPUs: 8, setting: "NCCL_MNNVL_ENABLE=0", domains: 2},
	} {
		nvls := "NVLS" // NCCL refuses it between domains without CollNet, and NVLSTree within one
		if s.domains > 1 {
			nvls = "NVLSTree"
		}
		for _, algorithm := range []string{nvls, "Ring", "Tree"} {
			t.Run(s.name+"/"+algorithm, func(t *testing.T) {
				if !s.mnnvl || algorithm != nvls {
					skipShort(t)
				}
				s.expectPath(t, algorithm, algorithm == nvls)
			})
		}
	}
}

func (s site) expectPath(t *testing.T, algorithm string, multicast bool) {
	want := ncclpath.Path{Peer: !multicast, Multicast: multicast, NVLink: s.mnnvl, NoNVLink: !s.mnnvl,
		MinDomains: s.domains, MaxDomains: s.domains, RDMA: s.domains > 1, GPUDirect: s.domains > 1}
	simulated := simcluster.Communicator{Ranks: s.nodes * s.gpus, Domains: s.domains, MNNVL: s.mnnvl, Network: "IB",
		Multicast: multicast, PeerChannels: !multicast}
	logs := map[string]map[string]string{"simulated": simulated.Log()}
	line := fmt.Sprintf("%s NCCL_ALGO=%s NCCL_MAX_CTAS=2 NCCL_NET_PLUGIN=rails run --local %dx%d --scope global --op all_reduce --sizes 1M",
		s.setting, algorithm, s.nodes, s.gpus)
	for name, m := range s.machines(t) {
		logs[name] = m.measure(1, line)[0].Effective
	}
	for name, log := range logs {
		want.Plugin = want.RDMA && name == "real" // its network is testdata/net
		if got := ncclpath.Of(log); got != want {
			t.Errorf("%s NCCL:\ngot  %+v\nwant %+v\nfrom %v", name, got, want, log)
		}
	}
}
