package profile

import (
	"testing"

	"busbw/reports/record"
)

func TestChannelsOf(t *testing.T) {
	network, sockets := Channels{Network: true}, Channels{Sockets: true}
	for _, c := range []struct {
		transports, provider string
		want                 Channels
	}{
		{"", "", Channels{}},
		{"P2P/CUMEM/read × 24, SHM/direct × 2", "", Channels{}},
		{"P2P/MNNVL × 32", "efa", Channels{NVLink: true}},
		{"NET/IB/0/GDRDMA × 4, P2P/MNNVL × 32", "", Channels{NVLink: true, Network: true}},
		{"NET/IB/3 × 4", "", network}, // through another GPU (PXN), or without GPUDirect
		{"NET/IBext_v8/0/GDRDMA/Shared × 4", "", network},
		{"NET/Libfabric/0/GDRDMA × 4", "efa", network},
		{"NET/AWS × 4", "", network}, // "NET/AWS Libfabric/0"
		{"NET/OFI/1 × 4", "cxi", network},
		{"NET/Libfabric/0 × 4", "tcp;ofi_rxm", sockets},
		{"NET/AWS × 4", "sockets", sockets},
		{"NET/IB/0 × 4", "tcp", network}, // the plugin was tried first
		{"NET/Socket/0 × 4", "", sockets},
		{"NET/FastSocket/0 × 4", "", sockets},
		{"NET/IB/0 × 4/NET/Socket/0 × 4", "", Channels{Network: true, Sockets: true}}, // of two nodes
	} {
		if got := ChannelsOf(map[string]string{record.NCCLTransports: c.transports, record.LibfabricProvider: c.provider}); got != c.want {
			t.Errorf("%q with %q: %+v, want %+v", c.transports, c.provider, got, c.want)
		}
	}
}

func loggedOver(transports, op string, trays int, gbps float64) record.Result {
	r := logRow(op, trays, 4*trays, 8<<30, gbps)
	r.Effective = map[string]string{record.NCCLTransports: transports}
	return r
}

// reduce_scatter has only the share of the network, which is 149 GB/s.
func TestShareOfTheNetworkOnNVLink(t *testing.T) {
	p := builtin(t, "gb200-nvl72").For(Found{})
	for _, c := range []struct {
		transports string
		gbps       float64
		want       record.Verdict
	}{
		{"P2P/MNNVL", 680, record.Unknown}, {"P2P/MNNVL", 150, record.Unknown}, {"P2P/MNNVL", 148, record.Fail},
		{"NET/IB/0, P2P/MNNVL", 190, record.Pass}, {"NET/IB/0, P2P/MNNVL", 680, record.Pass},
		{"", 199, record.Pass}, {"", 201, record.Unknown}, {"", 836, record.Unknown}, // the ports of a tray carry 200 GB/s
	} {
		if found := p.Rates([]record.Result{loggedOver(c.transports, "reduce_scatter", 2, c.gbps)}, nil); record.Worst(found) != c.want {
			t.Errorf("%+v: %+v", c, found)
		}
	}
}

// The rates are published ones of healthy trays in two racks.
func TestLogOfTwoRacksOnlyWarns(t *testing.T) {
	p := builtin(t, "gb200-nvl72").For(Found{})
	for _, c := range []struct {
		op    string
		trays int
		gbps  float64
		want  record.Verdict
	}{
		{"all_reduce", 2, 325.88, record.Warn}, {"all_gather", 4, 378.3, record.Warn}, {"alltoall", 4, 88.5, record.Warn},
		{"alltoall", 16, 82.8, record.Warn}, {"all_gather", 4, 140, record.Fail}, {"all_gather", 4, 680, record.Pass},
	} {
		found := p.Rates([]record.Result{loggedOver("NET/IB/0/GDRDMA × 4, P2P/MNNVL × 8", c.op, c.trays, c.gbps)}, nil)
		if claimsNVLink := found[len(found)-1].Subject == mnnvlSubject; record.Worst(found) != c.want || claimsNVLink != (c.want == record.Pass) {
			t.Errorf("%+v: %+v", c, found)
		}
	}
}

func TestPairOverNVLinkMeetsNoLimitOfPorts(t *testing.T) {
	l := Limit{Test: PairTest, Percent: Share{Network: 22.5}, AtLeast: 11}
	for transports, want := range map[string]int{"P2P/MNNVL": 0, "NET/Libfabric/0": 2} {
		r := record.Result{Scope: record.PairScope, Bytes: 1 << 24, Root: new(0), Hosts: []string{"a", "b"}, Pairs: []record.Pair{{B: 1}},
			RankP50: []float64{1e-3, 1e-3}, Effective: map[string]string{record.NCCLTransports: transports}}
		if got := len(l.portMeasurements(&r)); got != want {
			t.Errorf("%s: %d ports, want %d", transports, got, want)
		}
	}
}

func TestLearnKeepsTheNetworkFromNVLink(t *testing.T) {
	nvlink, network := loggedOver("P2P/MNNVL", "all_gather", 2, 680), loggedOver("NET/IB/0", "all_gather", 2, 190)
	network.Config = map[string]string{MNNVLVariable: "0"}
	for _, r := range []*record.Result{&nvlink, &network} {
		r.Seconds, r.Source = []float64{1}, "busbw"
	}
	both, alone := largestSizes([]record.Result{network, nvlink}), largestSizes([]record.Result{network})
	if len(both) != 1 || len(both[0]) != 1 || !ChannelsOf(both[0][0].Effective).NVLink || len(alone) != 1 {
		t.Errorf("from both %v, and from the network alone %v", both, alone)
	}
}
