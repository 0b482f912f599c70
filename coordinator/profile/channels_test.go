package profile

import (
	"testing"

	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

const mnnvlTransport = "P2P/MNNVL"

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
	network.Config = map[string]string{conclusion.MNNVLVariable: "0"}
	for _, r := range []*record.Result{&nvlink, &network} {
		r.Seconds, r.Source = []float64{1}, "busbw"
	}
	both, alone := largestSizes([]record.Result{network, nvlink}), largestSizes([]record.Result{network})
	if len(both) != 1 || len(both[0]) != 1 || !ncclpath.Of(both[0][0].Effective).NVLink || len(alone) != 1 {
		t.Errorf("from both %v, and from the network alone %v", both, alone)
	}
}
